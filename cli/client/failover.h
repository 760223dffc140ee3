// SPDX-License-Identifier: Apache-2.0
/* Selects a scheduler of a context that can serve requests. Connection attempts overlap, as in RFC 8305, so a dead
 * host costs a fraction of a second. A scheduler qualifies if it is in contact with a leader. If none is, any that
 * responds is selected, to explain the outage.
 * Connections stay open until the bus is closed, because streams may still use an earlier selection. */
#ifndef ORLOP_CLI_CLIENT_FAILOVER_H
#define ORLOP_CLI_CLIENT_FAILOVER_H

#include "agent.pb-c.h"
#include "proto/bus/bus.h"

enum { FAILOVER_POLL_MS = 50 };

struct failover;

/* SCHEDULERS: at least one, in order of preference. Their addresses are copied. */
struct failover *failover_new(struct bus *bus, const Orlop__Members *schedulers);
void failover_free(struct failover *f); /* after the bus is closed; NULL allowed */

/* Starts a selection. Then call failover_poll after each turn of the loop, and at least every FAILOVER_POLL_MS. */
void failover_start(struct failover *f);
/* 0: *RET is selected. -EINPROGRESS: not decided yet. Otherwise no scheduler responds. */
must_use int failover_poll(struct failover *f, struct bus_conn **ret, struct err *err);

#endif
