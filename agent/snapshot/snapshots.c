// SPDX-License-Identifier: Apache-2.0
#include "agent/snapshot/snapshots.h"

#include <errno.h>

#include "agent/snapshot/capture.h"
#include "agent/snapshot/packs.h"
#include "agent/snapshot/still.h"
#include "agent/snapshot/swap.h"
#include "agent/snapshot/sweep.h"
#include "runtime/base/mem.h"

int asnapshots_new(struct core *core, struct klink *k, const struct map *volumes_going,
                   struct asnapshots **ret) {
    struct asnapshots *p = mem_zalloc(sizeof *p);
    if (!p) return -ENOMEM;
    *p = (struct asnapshots){.core = core, .klink = k, .volumes_going = volumes_going};
    list_init(&p->stills);
    list_init(&p->captures);
    list_init(&p->swaps);
    list_init(&p->packs);
    stills_resume(p);
    *ret = p;
    return 0;
}

/* One that does not know yet that it was replaced would sweep what it has not heard of. */
bool asnapshots_request(struct asnapshots *p, const struct bus_conn *leader, struct bus_stream *s,
                        uint32_t method, const uint8_t *body, size_t len) {
    void (*handler)(struct asnapshots *, struct bus_stream *, const uint8_t *, size_t) =
        method == ORLOP__SNAPSHOT_METHOD__NODE_CAPTURE ? capture_open
        : method == ORLOP__SNAPSHOT_METHOD__NODE_SWAP  ? swap_open
        : method == ORLOP__SNAPSHOT_METHOD__NODE_SWEEP ? sweep_open
                                                       : NULL;
    if (!handler) return false;
    if (p->core->stop != CORE_RUNS)
        bus_fail(s, ESHUTDOWN, "the agent is about to end");
    else if (bus_stream_conn(s) != leader)
        bus_fail(s, EAGAIN, "it follows another scheduler");
    else
        handler(p, s, body, len);
    return true;
}

void asnapshots_cancel(struct asnapshots *p) {
    if (!p) return;
    captures_cancel(p);
    swaps_cancel(p);
    packs_cancel(p);
}

void asnapshots_close(struct asnapshots *p) {
    if (p) stills_close(p);
}

void asnapshots_free(struct asnapshots *p) {
    mem_free(p);
}
