// SPDX-License-Identifier: Apache-2.0
/* Validates x-orlop.canary, for the Compose loader and the scheduler. Pure. */
#ifndef ORLOP_PROTO_VALIDATE_CHECK_CANARY_H
#define ORLOP_PROTO_VALIDATE_CHECK_CANARY_H

#include "manifest.pb-c.h"
#include "proto/base/err.h"

/* Up to a half, a service with several replicas always keeps an old one to compare with. */
enum { CANARY_PERCENT_MAX = 50 };

/* How many requests C must serve before it is promoted. */
static inline uint32_t canary_min_requests(const Orlop__Canary *c) {
    return c->has_min_requests ? c->min_requests : 20;
}

/* 0, or -EINVAL with a message. */
must_use int check_canary(const Orlop__Canary *c, struct err *err);

#endif
