// SPDX-License-Identifier: Apache-2.0
#include "create.h"

#include <errno.h>
#include <stdio.h>
#include <time.h>

#include "import.h"
#include "proto/base/clock.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/model/state_version.h"
#include "proto/model/write_outcome.h"
#include "retention.h"
#include "scheduler/core/events.h"
#include "scheduler/features/snapshots/state/info.h"
#include "scheduler/features/snapshots/state/pb_list.h"
#include "scheduler/features/snapshots/state/snaps_quota.h"
#include "scheduler/features/snapshots/state/swaps.h"
#include "scheduler/state/shares.h"
#include "snap_capture.h"
#include "snap_gc.h"

struct creation {
    struct snapshots *x;
    struct choice choice;
    Orlop__EntrySnapAdd entry;
    struct bus_stream *stream;   /* NULL: nobody waits */
    struct snap_capture *taking; /* NULL: it is in the log, or over */
    uint64_t lead;               /* another leader may have swept its trees */
    create_failed_fn *failed;
    int64_t began_ms;
    bool had_turn; /* a schedule's, for CREATE_TURN_MS */
    bool over;
};

static void tell_failure(struct snapshots *x, struct bus_stream *stream, const char *app,
                         const char *schedule, create_failed_fn *failed, const struct err *why) {
    struct sched *s = x->sched;
    const struct tenant_id tenant = tenant_of(app);
    if (stream) bus_fail(stream, why->code, "%s", why->text);
    if (!*schedule) return;
    if (failed) failed(x, app, schedule, why);
    log_warn("snapshot.failed", "app=%s error=\"%s\"", app, why->text);
    events_note(s->events, &(struct change){.kind = CHANGE_SNAP_FAILED,
                                            .time_ms = sched_now_ms(s),
                                            .app = state_app(&s->state, app),
                                            .tenant = tenant.name,
                                            .text = why->text});
}

/* False: there is no such row. */
static bool answer_with_row(struct sched *s, struct bus_stream *stream, const char *app,
                            uint64_t id) {
    const Orlop__Snap *m;
    char key[TENANT_FULL_MAX];
    for (size_t i = 0; (m = snaps_next(&s->state, &i));)
        if (m->id == id && str_eq(m->app, app)) break;
    return m && (!stream || import_answer(s, stream, tenant_beside(app, m->name, key), id));
}

static void free_creation(struct creation *c) {
    selection_fini(&c->choice);
    mem_free(c);
}

/* WHY counts unless the row is there. */
static void end_creation(struct creation *c, const struct err *why) {
    const Orlop__Snap *m = &c->choice.snap;
    const char *node;
    bool there = answer_with_row(c->x->sched, c->stream, m->app, m->id);
    if (!there) tell_failure(c->x, c->stream, m->app, m->schedule, c->failed, why);
    for (size_t i = 0; map_next(&c->choice.nodes, &i, &node, NULL);)
        snap_gc_release(c->x, node, m->app, !there);
    map_del(&c->x->creations, m->app);
    c->over = true;
    if (!c->stream) free_creation(c);
}

static int check_entry(const struct state *s, const Orlop__EntrySnapAdd *e, uint64_t *ret_room,
                       struct err *why) {
    char key[TENANT_FULL_MAX];
    int r = snaps_check(e->snap, why);
    if (!r && snaps_find(s, tenant_beside(e->snap->app, e->snap->name, key)))
        r = err_say(why, -EEXIST, "snapshot %s already exists", e->snap->name);
    return r < 0 ? r : snaps_quota_check(s, e, ret_room, why);
}

static void on_row_applied(void *ctx, int status, uint64_t idx) {
    struct creation *c = ctx;
    struct err why = {0};
    (void) idx;
    if (status == -ENOSPC)
        err_say(&why, status, "the disk with the scheduler's log is full; no snapshot was saved");
    else if (status < 0 || check_entry(&c->x->sched->state, &c->entry, NULL, &why) == 0)
        err_say(&why, -EAGAIN, WRITE_OUTCOME_TEXT);
    end_creation(c, &why);
}

static void on_taken(void *ctx, const struct err *err) {
    struct creation *c = ctx;
    struct sched *s = c->x->sched;
    struct err why = *err;
    c->taking = NULL;
    if (!s->ready || s->started_idx + s->restores != c->lead)
        err_say(&why, -EAGAIN, "the leader has changed; no snapshot was saved");
    if (!why.code && check_entry(&s->state, &c->entry, NULL, &why) == 0) {
        int r = sched_propose_one(s, ORLOP__ENTRY__WHAT_SNAP_ADD, &c->entry, on_row_applied, c);
        if (r < 0)
            err_say(&why, r, "the scheduler cannot accept changes now; no snapshot was saved");
    }
    if (why.code) end_creation(c, &why);
}

static void call_off(struct creation *c, int code, const char *text) {
    struct err why;
    if (!c->taking) return;
    snap_capture_cancel(steal_ptr(&c->taking));
    err_say(&why, code, "%s", text);
    end_creation(c, &why);
}

static void on_client_gone(void *ctx, struct bus_stream *stream, const struct err *err) {
    struct creation *c = ctx;
    (void) stream;
    (void) err;
    c->stream = NULL;
    if (c->over)
        free_creation(c);
    else
        call_off(c, -ECANCELED, "cancelled by the client");
}

/* Who has asked for one sees that it does not end; of a schedule's nobody would hear. */
void creations_tick(struct snapshots *x, int64_t mono_ms) {
    char text[ERR_TEXT_MAX];
    void *value;
    for (size_t i = 0; map_next(&x->creations, &i, NULL, &value);) {
        struct creation *c = value;
        if (!c->taking || c->stream) continue;
        c->had_turn = mono_ms - c->began_ms >= CREATE_TURN_MS;
        if (mono_ms - c->began_ms < CREATE_SCHEDULED_HOURS * INT64_C(3600000)) continue;
        snprintf(text, sizeof text, "node %s timed out after %d hours; no snapshot was saved",
                 snap_capture_awaits(c->taking), CREATE_SCHEDULED_HOURS);
        call_off(c, -ETIMEDOUT, text);
    }
}

void creations_end(struct snapshots *x) {
    void *c;
    for (size_t i = 0; map_next(&x->creations, &i, NULL, &c);)
        call_off(c, -EAGAIN, "the leader has changed; no snapshot was saved");
}

/* --- the beginning --------------------------------------------------------------------------- */

struct under_way {
    size_t all, tenants, own;
};

/* Of those that are under way, the one of OTHER as APP sees it. */
static struct under_way count_one(const char *app, const char *other) {
    bool tenants = tenant_of(app).set && tenant_of(other).set;
    return (struct under_way){1, tenants, tenants && tenant_same(app, other)};
}

static bool has_place(struct under_way n, struct under_way less) {
    return n.all - less.all < CREATE_AT_ONCE &&
           n.tenants - less.tenants < shares_all(CREATE_AT_ONCE) &&
           n.own - less.own < shares_one(CREATE_AT_ONCE);
}

/* A node that does not answer may hold up the apps that run there, and no others. */
static bool find_place(struct creation *c, const char *app) {
    char text[ERR_TEXT_MAX];
    struct under_way n = {0};
    const char *other;
    void *value;
    for (size_t i = 0; map_next(&c->x->creations, &i, &other, NULL);) {
        struct under_way one = count_one(app, other);
        n = (struct under_way){n.all + one.all, n.tenants + one.tenants, n.own + one.own};
    }
    if (has_place(n, (struct under_way){0})) return true;
    for (size_t i = 0; map_next(&c->x->creations, &i, &other, &value);) {
        struct creation *old = value;
        if (!old->had_turn || !old->taking || !has_place(n, count_one(app, other))) continue;
        const char *node = snap_capture_awaits(old->taking);
        if (!*node || map_get(&c->choice.nodes, node)) continue;
        snprintf(text, sizeof text,
                 "node %s timed out after %d minutes with other snapshots waiting; no snapshot was "
                 "saved",
                 node, CREATE_TURN_MS / 60000);
        call_off(old, -ETIMEDOUT, text);
        return true;
    }
    return false;
}

static int check_turn(struct creation *c, const struct create_order *o, struct err *why) {
    const struct creation *same = map_get(&c->x->creations, o->app->name);
    if (same)
        return err_say(why, same->choice.snap.id == o->id ? -EAGAIN : -EBUSY,
                       "a snapshot of app %s is being taken", tenant_bare(o->app->name));
    if (!find_place(c, o->app->name))
        return err_say(why, -EBUSY, "too many snapshots are being taken: try again");
    return swaps_check_none(&c->x->sched->state, o->app->name, why);
}

/* "shop-20260131-080000", in UTC; with "-2" where that is taken. */
static char *make_name(struct choice *c, const struct state *s, int64_t now_ms) {
    char name[SNAPS_NAME_MAX + 1], when[32], key[TENANT_FULL_MAX];
    struct tm tm;
    gmtime_r(&(time_t){now_ms / 1000}, &tm);
    strftime(when, sizeof when, "%Y%m%d-%H%M%S", &tm);
    size_t len = (size_t) snprintf(name, sizeof name, "%.63s%s%.48s-%s", tenant_bare(c->snap.app),
                                   c->snap.n_services == 1 ? "-" : "",
                                   c->snap.n_services == 1 ? c->snap.services[0] : "", when);
    for (unsigned i = 2; snaps_find(s, tenant_beside(c->snap.app, name, key)); i++)
        snprintf(name + len, sizeof name - len, "-%u", i);
    return arena_strdup(&c->arena, name);
}

static int fill_policy(struct creation *c, const struct create_order *o) {
    const struct state *s = &c->x->sched->state;
    c->entry.snap->schedule = o->policy->schedule; /* of the spec that the choice has */
    if (s->rules >= RULES_CLOCK_HEALS)
        return retention_choose(s, o->policy, o->elapsed_ms, &c->choice.arena, &c->entry);
    c->entry.keep_ms = o->policy->keep_ms;
    c->entry.keep_count = o->policy->keep_count;
    return 0;
}

static int fill_entry(struct creation *c, const struct create_order *o, struct err *why) {
    struct sched *s = c->x->sched;
    Orlop__Snap *m = c->entry.snap = &c->choice.snap;
    c->entry.manifest = c->choice.spec->app;
    m->id = o->id;
    m->moment_unix_ms = sched_now_ms(s);
    m->name = *o->name ? arena_strdup(&c->choice.arena, o->name)
                       : make_name(&c->choice, &s->state, m->moment_unix_ms);
    if (!m->name || (o->policy && fill_policy(c, o) < 0)) return err_set(why, -ENOMEM, "snapshot");
    return 0;
}

static int begin_creation(struct creation *c, const struct create_order *o, struct err *why) {
    struct sched *s = c->x->sched;
    uint64_t room_bytes = 0;
    const char *node;
    int r = selection_make_with(&c->choice, o->app, o->services, o->n_services, o->slot, o->select,
                                why);
    if (!r) r = check_turn(c, o, why);
    if (!r) r = fill_entry(c, o, why);
    if (!r) r = check_entry(&s->state, &c->entry, &room_bytes, why);
    if (!r && !map_len(&c->choice.nodes))
        r = err_say(why, -ENODATA,
                    "nothing to snapshot: no available node has any of its containers or volumes");
    for (size_t i = 0; !r && map_next(&c->choice.nodes, &i, &node, NULL);)
        r = snap_gc_admit(c->x, node, o->app->name, why);
    if (!r) r = snap_capture_begin(s, &c->choice, room_bytes, on_taken, c, &c->taking, why);
    if (!r && map_set(&c->x->creations, o->app->name, c) < 0) sched_die("out of memory");
    return r;
}

void create_snapshot(struct snapshots *x, const struct create_order *o) {
    static const struct bus_stream_ops ops = {.closed = on_client_gone};
    struct sched *s = x->sched;
    struct err why = {0};
    const char *node;
    if (answer_with_row(s, o->stream, o->app->name, o->id)) return;
    struct creation *c = mem_zalloc(sizeof *c);
    if (c)
        *c = (struct creation){.x = x,
                               .entry = ORLOP__ENTRY_SNAP_ADD__INIT,
                               .stream = o->stream,
                               .failed = o->failed,
                               .began_ms = clock_mono_ms(),
                               .lead = s->started_idx + s->restores};
    if ((c ? begin_creation(c, o, &why) : err_set(&why, -ENOMEM, "snapshot")) < 0) {
        tell_failure(x, o->stream, o->app->name, o->policy ? o->policy->schedule : "", o->failed,
                     &why);
        if (c) free_creation(c);
        return;
    }
    for (size_t i = 0; map_next(&c->choice.nodes, &i, &node, NULL);)
        snap_gc_hold(x, node, o->app->name);
    if (o->stream) bus_stream_accept(o->stream, &ops, c);
}
