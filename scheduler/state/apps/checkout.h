// SPDX-License-Identifier: Apache-2.0
/* Remembers which checkout, a project directory on one computer, deployed an app last, and as which revision.
 * `orlop run` reads Compose files only in that checkout. This prevents accidents and grants no permission. Pure. */
#ifndef ORLOP_SCHEDULER_STATE_CHECKOUT_H
#define ORLOP_SCHEDULER_STATE_CHECKOUT_H

#include "history.pb-c.h"
#include "scheduler/state/state.h"

/* On the leader: sets r->checkout to what the app shall store, or to "" to keep what it has. */
void checkout_admit(const struct state *s, Orlop__AppApplyRequest *r);
/* For apply and Raft snapshots. An empty ID changes nothing. */
void checkout_record(struct app *a, const char *id, uint64_t revision);

/* NODE is the client's node, or NULL for a remote client. */
Orlop__AppCheckout__Relation
checkout_relation(const struct state *s, const Orlop__AppCheckoutRequest *q, const char *node);

#endif
