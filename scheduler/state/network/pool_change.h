// SPDX-License-Identifier: Apache-2.0
/* Applies changes of the cluster's address pools. Deterministic; no I/O. */
#ifndef ORLOP_SCHEDULER_STATE_NETWORK_POOL_CHANGE_H
#define ORLOP_SCHEDULER_STATE_NETWORK_POOL_CHANGE_H

#include "api.pb-c.h"
#include "scheduler/state/state.h"

/* Changes the pools, which requires that no network exists. Setting the current values always succeeds. */
must_use int apply__pools(struct state *s, const struct pools *p, struct err *why);
/* The same, but while networks exist it lets the network pool grow. */
must_use int apply__pools_set(struct state *s, const Orlop__PoolsRequest *r, struct err *why);

#endif
