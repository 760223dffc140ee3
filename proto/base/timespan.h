// SPDX-License-Identifier: Apache-2.0
/* Parses durations as Go does, with days and weeks added: "1h30m", "1.5s", "-250ms", "2w". Thread-safe. */
#ifndef ORLOP_PROTO_BASE_TIMESPAN_H
#define ORLOP_PROTO_BASE_TIMESPAN_H

#include <stdint.h>

#include "proto/base/err.h"

/* -EINVAL, or -ERANGE above 292 years. *RET_NS is unchanged on failure. */
must_use int timespan_parse(const char *s, int64_t *ret_ns, struct err *err);

#endif
