// SPDX-License-Identifier: Apache-2.0
/* Garbage collection of this node. Only the leader knows which images are held, so the agent asks for a collection in its
 * heartbeat, and the leader sends IMAGE_PRUNE with `until_roomy`. collection_run() has the order in which space is freed.
 * Event loop only, except where noted. */
#ifndef ORLOP_AGENT_IMAGES_COLLECTION_H
#define ORLOP_AGENT_IMAGES_COLLECTION_H

#include "agent/images/images.h"
#include "api.pb-c.h"
#include "proto/base/timer.h"

/* When the next collection is due. */
struct collection_schedule {
    int64_t last_ms;       /* monotonic */
    size_t arrivals;       /* images since then */
    size_t held;           /* images that the leader listed then */
    unsigned running;      /* collections */
    bool has_run;          /* since the agent started */
    bool needs_space;      /* a pull or an import has failed for lack of it */
    uint64_t needed_bytes; /* the least free space that would help one of those; 0: unknown */
    struct list waiters;   /* struct space_waiter */
};

struct space_waiter {
    struct list link;
    struct timer timeout;
    void (*done)(void *ctx);
    void *ctx;
};

void collection_schedule_init(struct collection_schedule *s);
/* Call when a pull, an import or a transfer has ended. NEEDED_BYTES is the free space that it needs after -ENOSPC, or 0 if
 * that is unknown. A tenant's failures free nothing, because any tenant could cause them. */
void collection_record_arrival(struct agent_images *a, int result, uint64_t needed_bytes,
                               bool is_of_tenant);
/* Calls DONE once, after a collection that has freed all it can, or a timeout. Follows an arrival that gave -ENOSPC. */
void collection_await_space(struct agent_images *a, struct space_waiter *w, void (*done)(void *ctx),
                            void *ctx);
/* Calls W's DONE soon, if it is waiting. */
void collection_stop_waiting(struct agent_images *a, struct space_waiter *w);

/* One collection. Zero it, and call the three functions in order. */
struct collection {
    const Orlop__ImagePruneRequest *request;
    int64_t requested_unix_ms;
    bool needs_space;
    uint64_t needed_bytes;
    Orlop__Reclaimed reclaimed;
};
void collection_begin(struct collection *c, struct agent_images *a,
                      const Orlop__ImagePruneRequest *q);
/* [pool] P selects the images that may go, and REMOVED is extended. */
must_use int collection_run(struct collection *c, const struct agent_images *a,
                            const struct image_prune *p, struct image_removed *removed,
                            struct err *err);
void collection_end(const struct collection *c, struct agent_images *a);

#endif
