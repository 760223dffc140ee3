// SPDX-License-Identifier: Apache-2.0
/* Stores task assignments (Wanted), one write at a time; those that arrive meanwhile are batched. A multi-part
 * assignment is atomic. Stale or foreign ones are dropped, and a gap in the deltas triggers a full resync. */
#include <errno.h>
#include <inttypes.h>
#include <malloc.h>

#include "agent/network/view.h"
#include "agent/session/internal.h"
#include "proto/base/log.h"

enum { TOGETHER_BYTES = 1 << 20 }; /* larger assignments are stored one by one */
enum { TRIM_DELAY_MS = 10000 };

static void store_next_assignment(struct asession *s);

void assignments_clear_queue(struct asession *s) {
    while (!list_empty(&s->sets.waiting)) {
        struct down *x = list_entry(s->sets.waiting.next, struct down, node);
        list_del(&x->node);
        session__free_received_message(x);
    }
    s->sets.bytes = 0;
}

static struct down *first_queued_message(const struct asession *s) {
    ensure(!list_empty(&s->sets.waiting));
    return list_entry(s->sets.waiting.next, struct down, node);
}

static void drop_first_queued_message(struct asession *s) {
    struct down *x = first_queued_message(s);
    list_del(&x->node);
    s->sets.bytes -= x->bytes;
    session__free_received_message(x);
}

static bool has_complete_assignment(const struct asession *s) {
    list_each (it, &s->sets.waiting)
        if (!list_entry(it, struct down, node)->message->wanted->more) return true;
    return false;
}

static void drop_first_assignment(struct asession *s) {
    for (bool more = true; more;) {
        more = first_queued_message(s)->message->wanted->more;
        drop_first_queued_message(s);
    }
}

/* A deployment leaves free blocks in the middle of the heap, which glibc would keep. */
static void trim_heap(void *) {
    (void) malloc_trim(0);
}

static void on_stored(void *ctx) {
    struct asession *s = ctx;
    struct core *core = s->core;
    bool full = s->sets.storing_full;
    s->sets.storing = false;
    if (s->closing) return;
    bool synced = full && s->stage == S_REPORTED;
    if (synced) s->stage = S_SYNCED;
    log_info("wanted.stored", "idx=%" PRIu64 " full=%d", astore_info(core->store)->idx, full);
    aview_changed(s->view); /* first, so that the event can start tasks at once */
    core_event(core, &(struct rec_event){.kind = REC_EV_SET});
    /* Renew now: the lease may be close to expiry after a leader change. */
    if (synced) session_send_heartbeat(s);
    timer_start(&s->sets.trim, s->core->loop, TRIM_DELAY_MS, trim_heap, NULL);
    store_next_assignment(s);
}

static int stage_first_assignment(struct asession *s, uint64_t *idx, struct err *err) {
    int r = 0;
    *idx = first_queued_message(s)->message->wanted->to->idx;
    for (bool more = true; r == 0 && more;) {
        more = first_queued_message(s)->message->wanted->more;
        r = astore_stage_wanted(s->core->store, first_queued_message(s)->message->wanted, err);
        drop_first_queued_message(s);
    }
    return r;
}

/* Adds the queued deltas that continue from IDX without a gap to the same write. */
static int stage_consecutive_deltas(struct asession *s, uint64_t idx, struct err *err) {
    int r = 0;
    while (r == 0 && s->sets.bytes <= TOGETHER_BYTES && has_complete_assignment(s)) {
        const Orlop__AgentDown *d = first_queued_message(s)->message;
        const Orlop__Version *from = d->wanted->from, *to = d->wanted->to;
        if (d->wanted->full || !from || !to || from->inc != d->inc || to->inc != d->inc ||
            from->idx != idx || to->idx <= idx)
            break; /* handled after this batch is stored */
        r = stage_first_assignment(s, &idx, err);
    }
    return r;
}

static void store_next_assignment(struct asession *s) {
    struct err err = {0};
    while (!s->sets.storing && has_complete_assignment(s)) {
        const Orlop__AgentDown *d = first_queued_message(s)->message;
        int r = astore_check_wanted(s->core->store, d->inc, d->wanted);
        if (r < 0) {
            log_info("wanted.refused", "why=\"%s\" full=%d to=%" PRIu64 " have=%" PRIu64,
                     r == -EAGAIN ? "gap" : "stale or foreign", d->wanted->full,
                     d->wanted->to ? d->wanted->to->idx : 0, astore_info(s->core->store)->idx);
            if (r == -EAGAIN) s->resync_due = true;
            drop_first_assignment(s);
            continue;
        }
        s->sets.storing = true;
        s->sets.storing_full = d->wanted->full;
        uint64_t idx;
        r = stage_first_assignment(s, &idx, &err);
        if (r == 0) r = stage_consecutive_deltas(s, idx, &err);
        if (r == 0) r = writer_kick(s->core->writer, on_stored, s);
        if (r < 0) core_fatal(err.code ? err.text : "cannot store the assigned tasks", r);
    }
    session__send_pending_messages(s);
}

void assignments_receive(struct asession *s, struct down *d) {
    s->sets.bytes += d->bytes;
    list_add_tail(&s->sets.waiting, &d->node);
    if (s->sets.bytes > SESSION_WANTED_BYTES) {
        assignments_clear_queue(s);
        bus_fail(s->leader->stream, -EFBIG,
                 "more than %d bytes of task assignments are waiting to be stored",
                 SESSION_WANTED_BYTES);
        return;
    }
    store_next_assignment(s);
}
