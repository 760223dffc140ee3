// SPDX-License-Identifier: Apache-2.0
/* Collects the `service.update` events of a deployment, so that a chat gets one message for all its services. No I/O. */
#ifndef ORLOP_SCHEDULER_FEATURES_WEBHOOKS_DIGEST_H
#define ORLOP_SCHEDULER_FEATURES_WEBHOOKS_DIGEST_H

#include "scheduler/state/state.h"

struct digests {
    struct map apps; /* full name -> struct digest */
};

/* E stands for the events from FIRST_IDX to E->idx. */
typedef void digest_send(void *ctx, const Orlop__Event *e, uint64_t first_idx);
/* -ENOMEM. */
must_use int digests_add(struct digests *d, const struct state *s, const Orlop__Event *e,
                         digest_send *send, void *ctx);
/* Calls SEND with one borrowed event for each deployment that has ended. */
void digests_flush(struct digests *d, const struct state *s, digest_send *send, void *ctx);
void digests_fini(struct digests *d);

#endif
