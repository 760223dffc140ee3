// SPDX-License-Identifier: Apache-2.0
/* runtime/base/siphash.h - SipHash-1-3, for tables whose keys strangers choose.
 *
 * Thread   [any]. No system call, so it works under every filter of ours.
 */
#ifndef ORLOP_BASE_SIPHASH_H
#define ORLOP_BASE_SIPHASH_H

#include <stddef.h>
#include <stdint.h>

enum { SIPHASH_KEY_LEN = 16 };

uint64_t siphash(const uint8_t key[static SIPHASH_KEY_LEN], const void *p, size_t n);
/* With a key of this process. The result is never stored, sent or shown, and nothing is ordered by it. */
uint64_t siphash_secret(const void *p, size_t n);

#endif
