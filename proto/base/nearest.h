// SPDX-License-Identifier: Apache-2.0
/* "Did you mean" suggestions for misspelled names. Thread-safe. */
#ifndef ORLOP_PROTO_BASE_NEAREST_H
#define ORLOP_PROTO_BASE_NEAREST_H

#include <stddef.h>

/* Returns the name most similar to KEY, or NULL if none is close. */
const char *nearest_name(const char *key, const char *const *names, size_t n);

#endif
