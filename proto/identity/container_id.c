// SPDX-License-Identifier: Apache-2.0
#include "container_id.h"

#define OPENSSL_API_COMPAT 10101 /* for SHA256_Init() */
#include <openssl/sha.h>
#include <string.h>

#include "proto/base/err.h"

/* A lookup by ID calls this for every task, and the EVP interface is five times slower. */
static void digest_of(const char *root, unsigned char ret[static SHA256_DIGEST_LENGTH]) {
    SHA256_CTX c;
    ensure(SHA256_Init(&c) && SHA256_Update(&c, root, strlen(root)) && SHA256_Final(ret, &c));
}

const char *container_id_of(const char *root, char buf[static CONTAINER_ID_MAX]) {
    unsigned char digest[SHA256_DIGEST_LENGTH];
    digest_of(root, digest);
    for (size_t i = 0; i < 2 * sizeof digest; i++)
        buf[i] = "0123456789abcdef"[digest[i / 2] >> (i % 2 ? 0 : 4) & 15];
    buf[2 * sizeof digest] = '\0';
    return buf;
}

uint16_t container_id_first_16_bits(const char *root) {
    unsigned char digest[SHA256_DIGEST_LENGTH];
    digest_of(root, digest);
    return (uint16_t) (digest[0] << 8 | digest[1]);
}
