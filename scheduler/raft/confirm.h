// SPDX-License-Identifier: Apache-2.0
/* Batched leadership confirmation for linearizable reads. Each round asks the voters whether they know a newer term.
 * If a quorum does not, no other leader was elected before the round began. Requests that arrive during a round wait
 * for the next. No I/O: the owner sends and receives, on the loop thread. */
#ifndef ORLOP_SCHEDULER_RAFT_CONFIRM_H
#define ORLOP_SCHEDULER_RAFT_CONFIRM_H

#include <stddef.h>
#include <stdint.h>

#include "proto/base/err.h"
#include "proto/base/list.h"

enum { CONFIRM_VOTERS_MAX = 16 };

typedef void (*confirm_cb)(void *ctx, int status);

struct confirm {
    struct list asked, waiting; /* requests in this round, and for the next */
    uint64_t round;
    uint64_t said[CONFIRM_VOTERS_MAX]; /* voters that know of no newer term */
    size_t n_said;
};

void confirm_init(struct confirm *c);
must_use int confirm_queue_leader_check(struct confirm *c, confirm_cb cb, void *ctx); /* -ENOMEM */
/* Starts a round if none is open and a request is waiting. True: send `round` to the voters. */
bool confirm_start_round(struct confirm *c);
static inline bool confirm_is_open(const struct confirm *c) {
    return !list_empty(&c->asked);
}
/* Records the response of voter ID in ROUND. */
void confirm_record_voter_ack(struct confirm *c, uint64_t round, uint64_t id);
bool confirm_voter_has_acked(const struct confirm *c, uint64_t id);
void confirm_finish_round(struct confirm *c, int status); /* of this round */
void confirm_end_all(struct confirm *c, int status);

#endif
