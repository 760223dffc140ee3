// SPDX-License-Identifier: Apache-2.0
/* Decodes and validates requests on keeper.sock and proxy.sock: ranges, string counts and descriptor indices. Later
 * code does not check again. Messages are valid until budget_reset. */
#ifndef ORLOP_KEEPER_REQUEST_H
#define ORLOP_KEEPER_REQUEST_H

#include <stddef.h>

#include "keeper.pb-c.h"
#include "proto/base/budget.h"
#include "proto/base/err.h"

/* *ret lives in B. -EBADMSG: not a message, or over budget (*ret is NULL); -EINVAL or -EOPNOTSUPP:
 * a value out of range, *ret is set, so that its id can be answered. */
must_use int request_decode(struct budget *b, const void *data, size_t len, size_t n_fds,
                            Orlop__KeeperRequest **ret, struct err *err);
must_use int proxy_want_decode(struct budget *b, const void *data, size_t len,
                               Orlop__ProxyWant **ret, struct err *err);

#endif
