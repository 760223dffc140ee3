// SPDX-License-Identifier: Apache-2.0
#include "volumes.h"

#include <errno.h>

#include "bus.pb-c.h"
#include "runtime/base/log.h"
#include "runtime/base/str.h"
#include "scheduler/state/stay.h"

enum { VOLUMES_BUDGET_BYTES = 32 << 20 };

static void found_applied(void *ctx, int status, uint64_t idx) {
    struct session *s = ctx;
    (void) idx;
    if (status < 0) s->volumes_asked = false;
    session_unref(s);
}

static int propose_found(struct session *s, char *volume) {
    struct sched *sched = s->agents->sched;
    Orlop__EntryVolume e = ORLOP__ENTRY_VOLUME__INIT;
    if (!stay_is_lost(&sched->state, volume) ||
        !str_eq(stay_node(&sched->state, volume), s->agent->name))
        return 0;
    e.volume = volume;
    e.node = s->agent->name;
    log_info("volume.found", "node=\"%s\" volume=\"%s\"", e.node, e.volume);
    int r = sched_propose_one(sched, ORLOP__ENTRY__WHAT_VOLUME, &e, found_applied, s);
    if (r == 0) s->refs++;
    return r;
}

static void on_volumes(void *ctx, struct bus_stream *stream, const uint8_t *body, size_t len) {
    struct session *s = ctx;
    struct arena a;
    if (session_over(s)) return;
    arena_init(&a, VOLUMES_BUDGET_BYTES);
    const Orlop__VolumeListAnswer *m =
        arena_unpack(&a, &orlop__volume_list_answer__descriptor, body, len);
    int r = m ? 0 : -EBADMSG;
    for (size_t i = 0; !r && i < m->n_volumes; i++) r = propose_found(s, m->volumes[i]->name);
    arena_fini(&a);
    bus_cancel(stream); /* one answer is all that it may give */
    if (r < 0) s->volumes_asked = false;
}

static void on_volumes_closed(void *ctx, struct bus_stream *stream, const struct err *err) {
    struct session *s = ctx;
    (void) stream;
    if (err->code && err->code != -ECANCELED) s->volumes_asked = false;
    session_unref(s);
}

void session_find_volumes(struct session *s) {
    static const struct bus_stream_ops ops = {.data = on_volumes, .closed = on_volumes_closed};
    static const Orlop__VolumeListRequest all = ORLOP__VOLUME_LIST_REQUEST__INIT;
    struct bus_stream *stream;
    if (s->volumes_asked || session_over(s)) return;
    const struct node *n = state_node(&s->agents->sched->state, s->agent->name);
    if (!n || !n->has_lost) return;
    s->volumes_asked = bus_request_pb(bus_stream_conn(s->stream), ORLOP__METHOD__VOLUME_LIST,
                                      &all.base, &ops, s, &stream) == 0;
    if (s->volumes_asked) s->refs++;
}
