// SPDX-License-Identifier: Apache-2.0
/* SipHash-1-3, from the paper by Aumasson and Bernstein. */
#include "siphash.h"

#include <endian.h>
#include <stdatomic.h>
#include <string.h>

#include "port.h"

/* Macros: builds without optimisation would spend their time in calls. */
#define ROTL(x, bits) ((x) << (bits) | (x) >> (64 - (bits)))
#define ROUND(a, b, c, d)                                                                          \
    ((a) += (b), (b) = ROTL(b, 13) ^ (a), (a) = ROTL(a, 32), (c) += (d), (d) = ROTL(d, 16) ^ (c),  \
     (a) += (d), (d) = ROTL(d, 21) ^ (a), (c) += (b), (b) = ROTL(b, 17) ^ (c), (c) = ROTL(c, 32))

static uint64_t load_le64(const uint8_t *p) {
    uint64_t w;
    memcpy(&w, p, sizeof w);
    return le64toh(w);
}

uint64_t siphash(const uint8_t key[static SIPHASH_KEY_LEN], const void *p, size_t n) {
    const uint8_t *at = p;
    const uint64_t k0 = load_le64(key), k1 = load_le64(key + 8);
    uint64_t a = k0 ^ 0x736f6d6570736575u, b = k1 ^ 0x646f72616e646f6du,
             c = k0 ^ 0x6c7967656e657261u, d = k1 ^ 0x7465646279746573u;
    uint64_t last = (uint64_t) n << 56;
    for (; n >= 8; n -= 8, at += 8) {
        const uint64_t w = load_le64(at);
        d ^= w;
        ROUND(a, b, c, d);
        a ^= w;
    }
    while (n-- > 0) last |= (uint64_t) at[n] << 8 * n;
    d ^= last;
    ROUND(a, b, c, d);
    a ^= last;
    c ^= 0xff;
    for (int i = 0; i < 3; i++) ROUND(a, b, c, d);
    return a ^ b ^ c ^ d;
}

uint64_t siphash_with_process_key(const void *p, size_t n) {
    static const uint8_t *_Atomic known;
    const uint8_t *key = atomic_load_explicit(&known, memory_order_relaxed);
    if (!key) {
        key = port_process_random_key();
        atomic_store_explicit(&known, key, memory_order_relaxed);
    }
    return siphash(key, p, n);
}
