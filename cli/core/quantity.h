// SPDX-License-Identifier: Apache-2.0
/* Parses CPU and memory quantities. Thread-safe. Invalid input returns -EINVAL. */
#ifndef ORLOP_CLI_CORE_QUANTITY_H
#define ORLOP_CLI_CORE_QUANTITY_H

#include <stdint.h>

#include "proto/base/err.h"

must_use int quantity_cpus(const char *s, uint64_t *ret_millis); /* "2", "0.5"; a million at most */
must_use int quantity_bytes(const char *s, uint64_t *ret);       /* "512m", "4g" */

#endif
