// SPDX-License-Identifier: Apache-2.0
/* APP_STATUS: responds immediately, or waits until the app's status changes. */
#include "status.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "blocker.h"
#include "describe.h"
#include "handlers.h"
#include "long_poll.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/model/tenant.h"
#include "scheduler/core/feature.h"
#include "scheduler/plan/release.h"
#include "scheduler/session/agents.h"
#include "scheduler/state/apps/leftovers.h"
#include "scheduler/state/release/app_history.h"
#include "scheduler/state/release/release.h"
#include "scheduler/state/release/trial.h"
#include "scheduler/state/rules.h"

struct status_options {
    bool without_values, last_good;
    uint64_t written; /* the revision that the client deployed; 0: none */
};

/* An app's status, computed for a response or only for its hash. */
struct app_status {
    struct describe d;
    struct blockers blockers;
    Orlop__Version version;
    Orlop__AppStatusAnswer m;
    struct status_options options;
    struct verdict verdict;      /* on its candidate */
    const char *release_blocker; /* NULL: not computed yet */
};

/* --- the status ------------------------------------------------------------------------------ */

/* A deleted app is reported as existing until every node has removed its networks. */
static bool deletion_is_unacknowledged(const struct sched *s, const struct sched_deleted *d) {
    return agents_acked_idx(s->agents) < d->idx;
}

static bool same_service(const struct spec *a, const struct spec *b, const char *name) {
    const struct spec_service *x = spec_find(a, name), *y = spec_find(b, name);
    return x && y ? str_eq(x->hash, y->hash) : x == y;
}

/* Returns the revision that replaced SVC's definition of revision WRITTEN. 0: none did, or WRITTEN has left the history. */
static uint64_t superseding_revision(const struct service *svc, uint64_t written) {
    const struct app *a = svc->app;
    const struct spec *newest = app_history_at(a, 0), *first = newest, *mine = NULL;
    for (size_t i = 0; i < a->n_history && !mine; i++)
        if (a->history[i]->revision == written) mine = a->history[i];
    if (!mine || same_service(mine, newest, svc->name)) return 0;
    for (size_t i = 0; same_service(a->history[i], newest, svc->name); i++) first = a->history[i];
    return first->cause == SPEC_REVERT_SETTINGS || first->cause == SPEC_ACCEPT ? 0
                                                                               : first->revision;
}

static void add_blockers(struct app_status *l, const struct service *svc, Orlop__ServiceStatus *s) {
    size_t i = 0;
    if (!*s->blocker) s->blocker = blocker_of_service(&l->blockers, svc, s); /* or a feature's */
    list_each (it, &svc->tasks)
        s->tasks[i++]->blocker =
            blocker_of_task_node(&l->blockers, list_entry(it, struct task, service_link));
}

/* A node closes connections to a published port until it has applied the service's endpoints. Only the nodes that run
 * SVC count, so that one slow node does not delay every deployment. */
static bool endpoints_pending(const struct describe *d, const struct service *svc) {
    const struct spec_service *wanted = rule_wanted(svc);
    if (!wanted || !wanted->def->n_ports || d->acked_idx >= svc->ver) return false;
    list_each_entry (const struct task, t, &svc->tasks, service_link) {
        if (!t->node || !t->node->up) continue;
        const struct agents_info info = agents_info_of(d->agents, t->node->name);
        if (info.connected && info.acked_idx < svc->ver) return true;
    }
    return false;
}

/* What keeps the candidate undecided until an operator acts, or "". NULL: out of memory. */
static const char *blocker_of_release(struct app_status *l) {
    const struct service *svc = l->verdict.service;
    if (l->verdict.what == VERDICT_REFUSED) return l->verdict.reason;
    if (trial_is_stopped(svc))
        return describe_printf(&l->d, "its release waits for %s, which is stopped", svc->name);

    const Orlop__ServiceStatus *s = describe_service(&l->d, svc, false);
    if (!s) return NULL;
    const char *text = blocker_of_service(&l->blockers, svc, s);
    return *text ? describe_printf(&l->d, "its release waits for %s: %s", svc->name, text) : text;
}

/* For a client that follows a deployment, a service that the candidate changes is finished only with the decision. */
static bool add_release_status(struct app_status *l, const struct service *svc, bool tasks,
                               Orlop__ServiceStatus *s) {
    const struct verdict *v = &l->verdict;
    const bool is_undecided = v->what == VERDICT_WAIT || v->what == VERDICT_REFUSED;
    if (!is_undecided || l->options.last_good || svc == v->service || update_has_failed(svc))
        return true;
    const bool only_waits = s->settled
                                ? s->ready + s->ended == s->replicas && release_is_pending_for(svc)
                                : trial_has_passed(svc, l->d.now_ms);
    if (!only_waits) return true;

    s->publishing |= s->settled;
    s->settled = false;
    s->detail = arena_strdup(&l->d.arena, "waits for the rest of its release");
    if (tasks && !l->release_blocker) l->release_blocker = blocker_of_release(l);
    if (tasks) s->blocker = l->release_blocker;
    return s->detail && s->blocker;
}

static bool add_service(struct app_status *l, const struct service *svc, bool tasks) {
    Orlop__ServiceStatus *s = describe_service(&l->d, svc, tasks);
    feature_each (f, service_progress) {
        if (s && f->service_progress(&l->d, svc, tasks, s) < 0) return false;
    }
    if (s)
        s->publishing =
            s->settled && (verdict_is_due(&l->verdict) || endpoints_pending(&l->d, svc));
    if (s && s->publishing) s->settled = false;
    if (s && tasks) add_blockers(l, svc, s);
    if (s && !add_release_status(l, svc, tasks, s)) return false;
    if (s) s->replaced_by = superseding_revision(svc, l->options.written);
    if (s && svc->oneoff) s->service = spec_find(svc->oneoff, svc->name)->def->container_name;
    l->m.services[l->m.n_services++] = s;
    return s != NULL;
}

/* A deployment does not wait for the snapshot of a service that it has removed. */
static bool all_tasks_await_snapshot(const struct service *svc) {
    list_each (it, &svc->tasks)
        if (!list_entry(it, struct task, service_link)->unsaved) return false;
    return !list_empty(&svc->tasks);
}

/* Lists the manifest's services in order, then those being removed. One-offs count only while the app is being removed. */
static bool add_services(struct app_status *l, const struct app *a, bool tasks) {
    l->m.services = arena_alloc(&l->d.arena, (map_len(&a->services) + 1) * sizeof(void *));
    if (!l->m.services) return false;
    plan_release_verdict(&l->d.gates, a, l->d.now_ms, &l->verdict);
    for (size_t i = 0; i < a->spec->app->n_services; i++) {
        const struct service *svc = map_get(&a->services, a->spec->app->services[i]->name);
        if (svc && !svc->removed && !add_service(l, svc, tasks)) return false;
    }
    map_each (const struct service, svc, &a->services) {
        bool shown = svc->oneoff ? a->removing
                                 : svc->removed && (a->removing || !all_tasks_await_snapshot(svc));
        if (shown && !add_service(l, svc, tasks)) return false;
    }
    return true;
}

/* A hash of the fields that clients wait for. It omits replica counts, or 500 starting replicas would cause 500 responses. */
static uint64_t status_hash(const Orlop__AppStatusAnswer *m) {
    uint64_t mark = m->exists ? 1 : 0;
    if (m->removing) mark += 2;
    if (m->has_candidate) mark += 4;
    for (size_t i = 0; i < m->n_services; i++) {
        const Orlop__ServiceStatus *s = m->services[i];
        uint64_t parts[] = {mark,
                            str_hash(s->service, strlen(s->service)),
                            s->settled ? 1 : 0,
                            s->publishing ? 1 : 0,
                            s->failed ? 1 : 0,
                            s->silent ? 1 : 0,
                            s->oneshot_done ? 1 : 0,
                            (uint64_t) s->update};
        mark = str_hash(parts, sizeof parts);
    }
    return mark << 1 | 1; /* never 0 */
}

/* A new deployment would cancel the deletion of volumes on a node that has not applied it yet. */
static bool report_as_removed(struct app_status *l, const struct app *a,
                              const struct sched_deleted *early) {
    l->m.exists = l->m.removing = l->m.removing_volumes = l->d.acked_idx < a->mod;
    l->m.revision = 0;
    l->m.volumes_kept = describe_printf(
        &l->d, "%s%snode %s is down: it removes its containers of %s when it returns",
        early ? early->volumes_kept : "", early ? "; " : "",
        leftovers_node_if_only_leftovers(a)->name, l->m.app);
    return l->m.volumes_kept != NULL;
}

static void add_releases(const struct app *a, Orlop__AppStatusAnswer *m) {
    m->revert_reason = app_history_at(a, 0)->revert_reason;
    m->accepted_revision = a->release.accepted->revision;
    m->has_candidate = a->release.candidate != NULL;
}

/* Returns false if memory runs out. Call app_status_fini in either case. */
static bool compute_status(struct app_status *l, struct sched *s, const char *app, bool tasks,
                           struct status_options options) {
    *l = (struct app_status){
        .version = ORLOP__VERSION__INIT, .m = ORLOP__APP_STATUS_ANSWER__INIT, .options = options};
    describe_init(&l->d, s);
    l->blockers.d = &l->d;
    l->d.without_values = options.without_values;
    l->d.last_good = options.last_good;
    l->version.inc = s->state.inc;
    l->version.idx = s->state.applied_idx;
    l->m.version = &l->version;
    l->m.app = tenant_bare(app);
    const struct app *a = state_app(&s->state, app);
    l->m.exists = a != NULL;
    if (a) add_releases(a, &l->m);
    l->m.revision = a ? state_revision(a) : 0;
    l->m.removing = a && a->removing;
    l->m.removing_volumes = l->m.removing && a->remove_volumes;
    const struct sched_deleted *deleted = a ? NULL : sched_deleted(s, app);
    if (deleted) {
        l->m.exists = l->m.removing = deletion_is_unacknowledged(s, deleted);
        l->m.removing_volumes = l->m.removing && deleted->volumes;
        l->m.volumes_kept = deleted->volumes_kept;
    }
    if (a && !(leftovers_only(a) ? report_as_removed(l, a, sched_deleted(s, app))
                                 : add_services(l, a, tasks)))
        return false;
    l->m.mark = status_hash(&l->m);
    return true;
}

static void app_status_fini(struct app_status *l) {
    blockers_fini(&l->blockers);
    arena_fini(&l->d.arena);
}

static void respond_with_status(struct sched *s, struct bus_stream *stream, const char *app,
                                struct status_options options) {
    struct app_status l;
    if (compute_status(&l, s, app, true, options))
        bus_respond_pb(stream, &l.m.base);
    else
        describe_fail(&l.d, stream);
    app_status_fini(&l);
}

int app_status_read(struct sched *s, const char *app, app_status_reader read, void *ctx) {
    struct app_status l;
    const bool computed =
        compute_status(&l, s, app, false, (struct status_options){.without_values = true});
    if (computed) read(ctx, &l.m);
    app_status_fini(&l);
    return computed ? 0 : -ENOMEM;
}

/* --- long polling ---------------------------------------------------------------------------- */

struct app_watch {
    struct long_poll poll;
    uint64_t seen_mark, seen_idx;
    struct status_options options;
};

/* Cached for one pass over the long polls, because many clients can wait for the same app. 0: out of memory. */
static uint64_t current_status_hash(struct sched *s, const char *app, bool last_good) {
    struct app_status l;
    char key[TENANT_FULL_MAX + 2];
    snprintf(key, sizeof key, "%d%s", last_good, app);
    uint64_t mark = s->turning ? (uintptr_t) map_get(&s->marks, key) : 0;
    if (mark) return mark;
    if (compute_status(&l, s, app, false, (struct status_options){.last_good = last_good}))
        mark = l.m.mark;
    app_status_fini(&l);
    if (s->turning && mark) (void) map_set(&s->marks, key, (void *) (uintptr_t) mark);
    return mark;
}

static bool app_changed(const struct long_poll *p) {
    const struct app_watch *w = (const void *) p;
    if (p->quiet_over && p->sched->state.applied_idx != w->seen_idx) return true;
    return current_status_hash(p->sched, p->app, w->options.last_good) != w->seen_mark;
}

static void respond_to_watch(const struct long_poll *p) {
    const struct app_watch *w = (const void *) p;
    respond_with_status(p->sched, p->stream, p->app, w->options);
}

static struct status_options options_of(const Orlop__AppStatusRequest *r) {
    return (struct status_options){
        .without_values = r->without_values, .last_good = r->last_good, .written = r->revision};
}

static void start_watch(struct sched *s, struct bus_stream *stream,
                        const Orlop__AppStatusRequest *r) {
    static const struct long_poll_ops ops = {sizeof(struct app_watch), app_changed,
                                             respond_to_watch};
    struct app_watch *w = long_poll_new(s, stream, r->app, &ops);
    if (!w) return;
    w->seen_mark = r->seen_mark;
    w->seen_idx = r->seen_idx;
    w->options = options_of(r);
    long_poll_start(&w->poll, r->hold_ms);
}

void api__app_status(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req) {
    const Orlop__AppStatusRequest *r = (const void *) req;
    if (r->hold_ms && r->seen_mark)
        start_watch(s, stream, r);
    else
        respond_with_status(s, stream, r->app, options_of(r));
}
