// SPDX-License-Identifier: Apache-2.0
/* `orlop snapshot`, `restore`, `clone` and `move`. */
#include <errno.h>
#include <sys/random.h>

#include "api.h"
#include "path_check.h"
#include "proto/codec/list_limit.h"
#include "proto/model/revision.h"
#include "proto/validate/check.h"
#include "replaced.h"
#include "scheduler/api/blocker.h"
#include "scheduler/api/write.h"
#include "scheduler/features/snapshots/create.h"
#include "scheduler/features/snapshots/snap_gc.h"
#include "scheduler/features/snapshots/state/clone.h"
#include "scheduler/features/snapshots/state/info.h"
#include "scheduler/features/snapshots/state/move.h"
#include "scheduler/features/snapshots/state/pb_list.h"
#include "scheduler/features/snapshots/state/rollback.h"
#include "scheduler/features/snapshots/state/selection.h"
#include "scheduler/features/snapshots/swapper.h"
#include "scheduler/state/apps/names.h"
#include "scheduler/state/consequences/consequences.h"
#include "temporary.h"

/* Stable across retries of a request. Returns 0 only if the request has no ID. */
static uint64_t id_of_request(const Orlop__RequestId *id) {
    return id && id->client.len ? (str_hash(id->client.data, id->client.len) + 2 * id->number) | 1
                                : 0;
}

uint64_t snapshots_new_swap_id(void) {
    uint64_t id;
    ensure(getrandom(&id, sizeof id, 0) == sizeof id); /* no short reads at this size */
    return id | 1;
}

void api__snapshot_create(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req) {
    const Orlop__SnapCreateRequest *r = (const void *) req;
    struct err why = {0};
    const char *service;
    struct create_order o = {
        .services = &service, .name = r->name, .id = id_of_request(r->request), .stream = stream};
    int e = o.id ? selection_resolve_subject(&s->state, r->app, r->subject, &o.app, &service,
                                             &o.slot, &why)
                 : err_say(&why, -EINVAL, "missing or invalid request ID");
    if (e < 0) {
        bus_fail(stream, e, "%s", why.text);
        return;
    }
    o.n_services = service != NULL;
    o.select = (r->memory ? SELECT_MEMORY : 0U) | (r->binds ? SELECT_BINDS : 0U);
    create_snapshot(snapshots_of(s), &o);
}

void api__snapshot_list(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req) {
    const Orlop__SnapListRequest *r = (const void *) req;
    Orlop__SnapListAnswer answer = ORLOP__SNAP_LIST_ANSWER__INIT;
    struct err why = {0};
    const Orlop__Snap *m = *r->name ? snap_lookup(&s->state, r->app, r->name, &why) : NULL;
    SCOPED_ARENA(a, PB_LIST_BUDGET_BYTES);
    if (m) PB_LIST_ADD(&a, &answer, snapshots, snap_info(&a, &s->state, m, true));
    const bool everybody = r->everybody && !*r->app;
    for (size_t i = 0; !*r->name && (m = snaps_next(&s->state, &i));) {
        if (m->of_sandbox || (!everybody && !names_app(r->app, m->app))) continue;
        Orlop__SnapInfo *info = snap_info(&a, &s->state, m, false);
        if (info && everybody) info->app = m->app;
        PB_LIST_ADD(&a, &answer, snapshots, info);
    }
    if (a.exhausted) err_say(&why, -ENOMEM, "out of memory");
    if (why.code) {
        bus_fail(stream, why.code, "%s", why.text);
        return;
    }
    LIST_TRUNCATE(&answer, snapshots, LIST_LAST);
    bus_respond_pb(stream, &answer.base);
}

void api__snapshot_remove(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req) {
    const Orlop__SnapRemoveRequest *r = (const void *) req;
    api__write(s, stream, ORLOP__ENTRY__WHAT_SNAP_REMOVE, req, r->request);
}

bool snapshots_has_stored_response(const struct state *s, const Orlop__RequestId *id) {
    const struct client *c = id && id->client.len == 16 ? state_client(s, id->client.data) : NULL;
    return c && c->number == id->number;
}

static int check_swap_gc_backlog(struct sched *s, const Orlop__Swap *w, struct err *why) {
    struct map asked = {0};
    int r = 0;
    for (size_t i = 0; !r && i < w->n_fills; i++) {
        const char *node = w->fills[i]->node;
        if (map_get(&asked, node)) continue;
        if (map_set(&asked, node, s) < 0) sched_die("out of memory");
        r = snap_gc_admit_operation(snapshots_of(s), node, w->app, why);
    }
    map_fini(&asked);
    return r;
}

static int check_pre_restore_snapshot_name(const struct state *s, const char *app, const char *name,
                                           struct err *why) {
    char key[TENANT_FULL_MAX];
    if (!check_is_name(name, SNAPS_NAME_MAX))
        return err_say(why, -EINVAL, "invalid snapshot name '%.60s'", name);
    if (snaps_find(s, tenant_beside(app, name, key)))
        return err_say(why, -EEXIST, "snapshot %s already exists", name);
    return 0;
}

static int plan_rollback(struct arena *a, const struct state *s, const Orlop__Snap *m,
                         const Orlop__SnapRollbackRequest *r, Orlop__SwapBeginRequest *ret,
                         struct err *why) {
    const struct rollback_options o = {r->services, r->n_services, r->path,
                                       r->binds ? ROLLBACK_BINDS_OVERWRITE : ROLLBACK_BINDS_LEAVE};
    int e = rollback_plan_with(a, s, m, &o, ret, why);
    ret->consent = r->consent;
    if (e == 0) ret->swap->keep_optional = r->keep_optional;
    if (e < 0 || !*r->keep_as) return e;
    ret->swap->keep_as = r->keep_as;
    return check_pre_restore_snapshot_name(s, m->app, r->keep_as, why);
}

/* The plan's own warnings are about the swap, and stay. */
static void list_restore_consequences(struct arena *a, const struct state *s,
                                      const Orlop__SwapBeginRequest *begin,
                                      Orlop__SnapRollbackPlan *plan, struct err *why) {
    struct consequences list = {.arena = a};
    if (consequences_of_write(s, ORLOP__ENTRY__WHAT_SWAP_BEGIN, begin, &list, why) < 0) return;
    plan->consequences = list.v;
    plan->n_consequences = list.n;
    plan->plan = list.plan;
}

void api__snapshot_rollback_plan(struct sched *s, struct bus_stream *stream,
                                 const ProtobufCMessage *req) {
    const Orlop__SnapRollbackRequest *r = (const void *) req;
    Orlop__SwapBeginRequest begin = ORLOP__SWAP_BEGIN_REQUEST__INIT;
    Orlop__SnapRollbackPlan plan = ORLOP__SNAP_ROLLBACK_PLAN__INIT;
    struct err why = {0};
    SCOPED_ARENA(a, PB_LIST_BUDGET_BYTES);
    const Orlop__Snap *m = snap_lookup(&s->state, r->app, r->snapshot, &why);
    if (m) temporary_reset_idle_deadline(snapshots_of(s), m);
    if (m && plan_rollback(&a, &s->state, m, r, &begin, &why) == 0) {
        plan.moment_unix_ms = m->moment_unix_ms;
        rollback_describe(&a, &s->state, &begin, &plan);
        list_restore_consequences(&a, &s->state, &begin, &plan, &why);
        replaced_plan_pre_restore_snapshot(s, &a, begin.swap, &plan);
    }
    if (a.exhausted) err_say(&why, -ENOMEM, "out of memory");
    if (why.code)
        bus_fail(stream, why.code, "%s", why.text);
    else if (r->check_path && *r->path)
        path_check_respond(s, stream, begin.swap, &plan);
    else
        bus_respond_pb(stream, &plan.base);
}

void api__snapshot_rollback(struct sched *s, struct bus_stream *stream,
                            const ProtobufCMessage *req) {
    const Orlop__SnapRollbackRequest *r = (const void *) req;
    Orlop__SwapBeginRequest begin = ORLOP__SWAP_BEGIN_REQUEST__INIT;
    Orlop__Swap bare = ORLOP__SWAP__INIT;
    struct err why = {0};
    SCOPED_ARENA(a, PB_LIST_BUDGET_BYTES);
    bare.app = r->app;
    begin.request = r->request;
    begin.swap = &bare;
    begin.undo = r->undo;
    begin.accept = r->accept;
    if (r->undo + r->accept + (*r->snapshot != 0) != 1) {
        err_say(&why, -EINVAL, "a restore needs exactly one of --from, --undo and --accept");
    } else if (*r->snapshot && !snapshots_has_stored_response(&s->state, r->request)) {
        const Orlop__Snap *m = snap_lookup(&s->state, r->app, r->snapshot, &why);
        if (m && plan_rollback(&a, &s->state, m, r, &begin, &why) == 0 &&
            check_swap_gc_backlog(s, begin.swap, &why) == 0)
            begin.swap->id = snapshots_new_swap_id();
    }
    if (why.code)
        bus_fail(stream, why.code, "%s", why.text);
    else
        api__write(s, stream, ORLOP__ENTRY__WHAT_SWAP_BEGIN, &begin.base, r->request);
}

static int plan_clone(struct arena *a, const struct state *s, const Orlop__AppCloneRequest *r,
                      Orlop__SwapBeginRequest *ret, struct err *why) {
    if (!*r->snapshot) return clone_precheck(a, s, r, why);
    const Orlop__Snap *m = snap_lookup(s, r->app, r->snapshot, why);
    return m ? clone_plan(a, s, m, r, ret, why) : -ENOENT;
}

/* R is an AppCloneRequest or a ServiceMoveRequest for APP. A retried request gets its stored
 * response and is not planned again. */
static void begin_clone_or_move(struct sched *s, struct bus_stream *stream,
                                const ProtobufCMessage *r, Orlop__RequestId *id, const char *app) {
    static const Orlop__WriteAnswer nothing_done = ORLOP__WRITE_ANSWER__INIT;
    Orlop__SwapBeginRequest begin = ORLOP__SWAP_BEGIN_REQUEST__INIT;
    Orlop__Swap bare = ORLOP__SWAP__INIT;
    struct err why = {0};
    int e = 0;
    SCOPED_ARENA(a, PB_LIST_BUDGET_BYTES);
    bare.app = app;
    begin.request = id;
    if (snapshots_has_stored_response(&s->state, id))
        begin.swap = &bare;
    else if (r->descriptor == &orlop__app_clone_request__descriptor)
        e = plan_clone(&a, &s->state, (const void *) r, &begin, &why);
    else
        e = move_plan(&a, &s->state, (const void *) r, &begin, &why);
    if (!e && begin.swap) e = check_swap_gc_backlog(s, begin.swap, &why);
    if (e < 0) {
        bus_fail(stream, e, "%s", why.text);
    } else if (begin.swap) {
        begin.swap->id = snapshots_new_swap_id();
        Orlop__Consent **consent = consent_field(r);
        if (consent) begin.consent = *consent;
        api__write(s, stream, ORLOP__ENTRY__WHAT_SWAP_BEGIN, &begin.base, id);
    } else {
        bus_respond_pb(stream, &nothing_done.base);
    }
}

void api__app_clone(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req) {
    const Orlop__AppCloneRequest *r = (const void *) req;
    begin_clone_or_move(s, stream, req, r->request, r->app);
}

void api__service_move(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req) {
    const Orlop__ServiceMoveRequest *r = (const void *) req;
    begin_clone_or_move(s, stream, req, r->request, r->app);
}

void api__swap_status(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req) {
    const Orlop__SwapStatusRequest *r = (const void *) req;
    const Orlop__Swap *w = snaps_find_app_swap(&s->state, r->app);
    Orlop__SwapStatusAnswer answer = ORLOP__SWAP_STATUS_ANSWER__INIT;
    Orlop__Swap shown;
    struct describe d;
    describe_init(&d, s);
    if (w) {
        shown = *w;
        shown.n_fills = 0;
        shown.app = tenant_bare(w->app);
        shown.manifest = shown.before = protobuf_c_empty_string; /* derived from secrets */
        answer.swap = &shown;
        answer.waiting = swapper_wait_reason(snapshots_of(s), r->app);
        answer.blocker = blocker_of_swap(&d, r->app);
        rollback_report_resumes(&d.arena, &s->state, w, &answer);
    }
    bus_respond_pb(stream, &answer.base);
    arena_fini(&d.arena);
}
