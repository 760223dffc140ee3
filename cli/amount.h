// SPDX-License-Identifier: Apache-2.0
/* Parses CPU and memory quantities. Thread-safe. Invalid input returns -EINVAL. */
#ifndef ORLOP_CLI_AMOUNT_H
#define ORLOP_CLI_AMOUNT_H

#include <stdint.h>

#include "runtime/base/err.h"

must_use int amount_cpus(const char *s, uint64_t *ret_millis); /* "2", "0.5"; a million at most */
must_use int amount_bytes(const char *s, uint64_t *ret);       /* "512m", "4g" */

#endif
