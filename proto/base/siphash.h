// SPDX-License-Identifier: Apache-2.0
/* SipHash-1-3, for hash tables with untrusted keys. Thread-safe. It makes no system call, so it works under every
 * seccomp filter. */
#ifndef ORLOP_PROTO_BASE_SIPHASH_H
#define ORLOP_PROTO_BASE_SIPHASH_H

#include <stddef.h>
#include <stdint.h>

enum { SIPHASH_KEY_LEN = 16 };

uint64_t siphash(const uint8_t key[static SIPHASH_KEY_LEN], const void *p, size_t n);
/* Uses a per-process key. Never store, send, display or sort by the result. */
uint64_t siphash_with_process_key(const void *p, size_t n);

#endif
