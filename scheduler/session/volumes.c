// SPDX-License-Identifier: Apache-2.0
#include "volumes.h"

#include <errno.h>

#include "bus.pb-c.h"
#include "proto/base/clock.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/model/upgrade.h"
#include "scheduler/state/apply/apply.h"
#include "scheduler/state/data/data_records.h"
#include "scheduler/state/data/locality.h"

enum { VOLUMES_BUDGET_BYTES = 32 << 20 };
static_assert((int) STATE_HOMES_MAX <= (int) APPLY_ENTRIES_MAX,
              "all lost volumes fit into one proposal");

static void on_found_volumes_applied(void *ctx, int status, uint64_t) {
    struct session *s = ctx;
    if (status < 0) s->volumes_asked = false;
    session_unref(s);
}

static Orlop__Entry *new_volume_entry(struct session *s, const char *volume, struct arena *a) {
    Orlop__Entry *e = arena_alloc(a, sizeof *e);
    Orlop__EntryVolume *found = arena_alloc(a, sizeof *found);
    if (!e || !found) return NULL;
    orlop__entry__init(e);
    orlop__entry_volume__init(found);
    found->volume = volume;
    found->node = s->agent->name;
    e->what_case = ORLOP__ENTRY__WHAT_VOLUME;
    e->volume = found;
    return e;
}

/* Deduplicated and sent as one proposal, so that a node cannot fill the shared proposal queue. */
static int propose_found_volumes(struct session *s, const Orlop__VolumeListAnswer *m,
                                 struct arena *a) {
    struct sched *sched = s->agents->sched;
    struct map seen = {0};
    Orlop__Entry **list = arena_alloc(a, (m->n_volumes + 1) * sizeof *list);
    size_t n = 0;
    int r = list ? 0 : -ENOMEM;
    for (size_t i = 0; !r && i < m->n_volumes; i++) {
        const char *volume = m->volumes[i]->name;
        if (!locality_is_lost(&sched->state, volume) || map_get(&seen, volume) ||
            !str_eq(locality_node(&sched->state, volume), s->agent->name))
            continue;
        if (locality_is_missing(&sched->state, volume)) continue; /* it may be an empty one */
        log_info("volume.found", "node=\"%s\" volume=\"%s\"", s->agent->name, volume);
        list[n] = new_volume_entry(s, volume, a);
        r = list[n++] ? map_set(&seen, volume, s) : -ENOMEM;
    }
    map_fini(&seen);
    if (r < 0 || !n) return r;
    r = sched_propose(sched, list, n, on_found_volumes_applied, s);
    if (r == 0) s->refs++;
    return r;
}

static void on_volumes(void *ctx, struct bus_stream *stream, const uint8_t *body, size_t len) {
    struct session *s = ctx;
    struct arena a;
    bus_cancel(stream); /* accept only one response */
    if (session_over(s) || !session_within_rate(s, AGENTS_SHARE_MESSAGES, len)) return;
    arena_init(&a, VOLUMES_BUDGET_BYTES);
    const Orlop__VolumeListAnswer *m =
        arena_unpack(&a, &orlop__volume_list_answer__descriptor, body, len);
    if (!m || propose_found_volumes(s, m, &a) < 0) s->volumes_asked = false;
    arena_fini(&a);
}

static void on_volumes_closed(void *ctx, struct bus_stream *, const struct err *err) {
    struct session *s = ctx;
    s->volumes = NULL;
    if (err->code && err->code != -ECANCELED) s->volumes_asked = false;
    session_unref(s);
}

void session_search_lost_volumes(struct session *s) {
    static const struct bus_stream_ops ops = {.data = on_volumes, .closed = on_volumes_closed};
    static const Orlop__VolumeListRequest all = ORLOP__VOLUME_LIST_REQUEST__INIT;
    if (s->volumes_asked || s->volumes || session_over(s)) return;
    const struct node *n = state_node(&s->agents->sched->state, s->agent->name);
    if (!n || !n->has_lost) return;
    s->volumes_asked = bus_request_pb(bus_stream_conn(s->stream), ORLOP__METHOD__VOLUME_LIST,
                                      &all.base, &ops, s, &s->volumes) == 0;
    if (s->volumes_asked) s->refs++;
}

/* --- volumes that the node reports ----------------------------------------------------------- */

/* A report can be older than a move or a removal, so a copy counts only if later checks of the node find it too. */
enum { COPY_CONFIRMED_MS = 8000, COPY_FORGOTTEN_MS = 120000 };

enum { REPORTS_AT_ONCE = 256 }; /* the next heartbeat continues */

struct volume_reports {
    struct session *session;
    struct arena *arena;
    Orlop__Entry *entries[REPORTS_AT_ONCE];
    size_t n;
};

#define REPORT(name) ORLOP__ENTRY_VOLUME__REPORT__##name

static void add_report(struct volume_reports *x, const char *volume,
                       Orlop__EntryVolume__Report report) {
    char *name = x->n < REPORTS_AT_ONCE ? arena_strdup(x->arena, volume) : NULL;
    Orlop__Entry *e = name ? new_volume_entry(x->session, name, x->arena) : NULL;
    if (!e) return;

    e->volume->report = report;
    x->entries[x->n++] = e;
    log_warn(report == REPORT(MISSING)    ? "volume.missing"
             : report == REPORT(RETURNED) ? "volume.returned"
                                          : "volume.copy_found",
             "node=\"%s\" volume=\"%s\"", e->volume->node, name);
}

/* REPORTED gets the volumes that the node has named and that belong there. */
static int add_newly_missing(struct volume_reports *x, const struct node *n,
                             const Orlop__VolumeReport *m, struct map *reported) {
    for (size_t i = 0; i < m->n_missing; i++) {
        const char *volume = m->missing[i], *home = locality_node(n->state, volume);
        if (strchr(volume, '/') || !home || !str_eq(home, n->name) || map_get(reported, volume))
            continue;
        if (map_set(reported, volume, x) < 0) return -ENOMEM;
        if (!locality_is_missing(n->state, volume)) add_report(x, volume, REPORT(MISSING));
    }
    return 0;
}

static bool is_copy_confirmed(struct session *s, const char *volume) {
    const int64_t now_ms = clock_mono_ms();
    int64_t *since_ms = map_get(&s->unrecorded_copies, volume);
    if (since_ms && now_ms - *since_ms < COPY_FORGOTTEN_MS)
        return now_ms - *since_ms >= COPY_CONFIRMED_MS;

    mem_free(map_del(&s->unrecorded_copies, volume));
    since_ms = mem_dup(&now_ms, sizeof now_ms);
    if (since_ms && map_set(&s->unrecorded_copies, volume, since_ms) < 0) mem_free(since_ms);
    return false;
}

static void add_unrecorded_copies(struct volume_reports *x, const struct node *n,
                                  const Orlop__VolumeReport *m) {
    for (size_t i = 0; upgrade_is_complete(n->state->rules) && i < m->n_with_files; i++) {
        const char *volume = m->with_files[i];
        if (!data_records_is_unrecorded_copy(n, volume))
            mem_free(map_del(&x->session->unrecorded_copies, volume));
        else if (is_copy_confirmed(x->session, volume))
            add_report(x, volume, REPORT(FOUND_COPY));
    }
}

static void on_reports_applied(void *ctx, int status, uint64_t idx) {
    struct session *s = ctx;
    (void) status, (void) idx; /* the next heartbeat retries */
    s->volumes_proposed = false;
    session_unref(s);
}

void session_handle_volume_report(struct session *s, const Orlop__VolumeReport *m) {
    struct sched *sched = s->agents->sched;
    const struct node *n = state_node(&sched->state, s->agent->name);
    if (!m || !n || (!m->n_missing && !m->n_with_files && !n->has_lost)) return;
    if (s->volumes_proposed) return;

    SCOPED_ARENA(a, VOLUMES_BUDGET_BYTES);
    struct volume_reports x = {.session = s, .arena = &a};
    struct map reported = {0};
    const bool is_complete = add_newly_missing(&x, n, m, &reported) == 0 && !m->incomplete;

    const char *volume;
    for (size_t i = 0; is_complete && (volume = locality_next_missing(n, &i));)
        if (!map_get(&reported, volume)) add_report(&x, volume, REPORT(RETURNED));
    map_fini(&reported);
    add_unrecorded_copies(&x, n, m);

    s->volumes_proposed = x.n && sched_propose(sched, x.entries, x.n, on_reports_applied, s) == 0;
    if (s->volumes_proposed) s->refs++;
}
