// SPDX-License-Identifier: Apache-2.0
/* An app's revisions and their differences: the methods of history.proto. */
#include <errno.h>
#include <inttypes.h>

#include "app_diff.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/model/revision.h"
#include "proto/model/tenant.h"
#include "scheduler/api/consent.h"
#include "scheduler/api/handlers.h"
#include "scheduler/fanout/fanout.h"
#include "scheduler/features/descriptors.h"
#include "scheduler/state/apps/checkout.h"
#include "scheduler/state/consequences/consequences.h"
#include "scheduler/state/release/app_history.h"
#include "scheduler/state/release/draft.h"
#include "scheduler/state/release/serving.h"
#include "scheduler/state/rollback/rollback.h"

static const struct app *find_app(const struct sched *s, struct bus_stream *stream,
                                  const char *name) {
    const struct app *a = state_app(&s->state, name);
    if (!a) bus_fail(stream, -ENOENT, "no such app: %s", tenant_bare(name));
    return a;
}

static void respond(struct bus_stream *stream, const struct arena *arena,
                    const ProtobufCMessage *m) {
    if (m)
        bus_respond_pb(stream, m);
    else if (arena->over)
        bus_fail(stream, -E2BIG, "the app's revisions are too large to compare");
    else
        bus_fail(stream, -ENOMEM, "out of memory");
}

static bool add_revision_cause(const struct spec *p, struct arena *arena, Orlop__RevisionInfo *m) {
    static char causes[][sizeof "rollback"] = {[SPEC_ROLLBACK] = "rollback",
                                               [SPEC_RESTORE] = "restore",
                                               [SPEC_REVERT] = "revert",
                                               [SPEC_REVERT_SETTINGS] = "revert",
                                               [SPEC_ACCEPT] = "accept"};
    m->cause = causes[p->cause];
    auto_free char *changes = mem_printf("%s: %s", m->cause, m->changes);
    m->changes = changes ? arena_strdup(arena, changes) : NULL;
    return m->changes != NULL;
}

static bool service_is_listed_as_failed(const Orlop__RevisionInfo *m, const char *service) {
    for (size_t i = 0; i < m->n_failed; i++)
        if (str_eq(m->failed[i], service)) return true;
    return false;
}

static bool awaits_failed_migration(const Orlop__Service *def, const Orlop__RevisionInfo *m) {
    for (size_t i = 0; i < def->n_depends_on; i++) {
        const Orlop__Dependency *d = def->depends_on[i];
        if (d->condition == ORLOP__DEPENDENCY__CONDITION__COMPLETED && !d->optional &&
            service_is_listed_as_failed(m, d->service))
            return true;
    }
    return false;
}

/* `failed` keeps these services, because clients use it to recognize a revision that was never accepted. */
static void set_if_all_failures_superseded(const struct spec *p, Orlop__RevisionInfo *m) {
    for (size_t i = 0; i < m->n_failed; i++)
        if (!spec_find(p, m->failed[i])->superseded) return;
    m->superseded = m->failed;
    m->n_superseded = m->n_failed;
}

/* Services that waited for a failed migration never started, so they are omitted. */
static bool list_failures(const struct app *a, const struct spec *p, struct arena *arena,
                          Orlop__RevisionInfo *m) {
    size_t n = 0;
    m->failed = app_history_list_failed_services(a, p, false, arena, &m->n_failed);
    const char **causes = arena_alloc(arena, (m->n_failed + 1) * sizeof *causes);
    if (!m->failed || !causes) return false;
    set_if_all_failures_superseded(p, m);
    for (size_t i = 0; i < m->n_failed; i++) {
        const struct spec_service *def = spec_find(p, m->failed[i]);
        const bool only_followed = def->superseded && (!m->n_superseded || def->def->schedule);
        if (!only_followed && (*p->revert_reason || !awaits_failed_migration(def->def, m)))
            causes[n++] = m->failed[i];
    }
    m->failed = causes;
    m->n_failed = n;
    return true;
}

static bool was_rejected(const struct spec *p) {
    return *p->revert_reason && p->cause < SPEC_REVERT;
}

/* What the revision at INDEX replaced. Of a rejected one, only the services that had joined were left by then. NULL: that
 * is no longer known, or ARENA is exhausted. */
static const Orlop__App *replaced_manifest(const struct app *a, size_t index, struct arena *arena) {
    const struct spec *base = app_history_at(a, index + 1);
    if (!base) return NULL;
    if (!was_rejected(base) || app_history_at(a, index)->cause >= SPEC_REVERT) return base->app;

    size_t at = index + 1;
    while (was_rejected(base) && app_history_at(a, at + 1)) base = app_history_at(a, ++at);

    struct draft d;
    draft_init(&d, base->app, arena);
    while (--at > index) {
        const struct spec *p = app_history_at(a, at);
        for (size_t i = 0; i < p->app->n_services; i++)
            if (!p->services[i].failed && !spec_has_alike(base, &p->services[i]))
                draft_import_service(&d, p, p->services[i].def);
    }

    Orlop__App *manifest = arena_alloc(arena, sizeof *manifest), result;
    if (draft_finish(&d, &result) < 0 || !manifest) return NULL;
    *manifest = result;
    return manifest;
}

static bool list_revisions(const struct app *a, struct arena *arena, Orlop__AppHistory *ret) {
    const struct spec *serving = serving_of(a).revision;
    struct spec *p;
    ret->revisions = arena_alloc(arena, (a->n_history + 1) * sizeof(void *));
    for (size_t i = 0; ret->revisions && (p = app_history_at(a, i)); i++) {
        SCOPED_ARENA(scratch, SPEC_BUDGET_BYTES);
        const Orlop__App *before = replaced_manifest(a, i, &scratch);
        Orlop__RevisionInfo *m = revisions_summarize(before, p->app, p->revision, arena);
        if (!m || scratch.exhausted) return false;
        m->time_unix_ms = p->created_ms;
        m->rollback_to = p->rollback_to;
        m->candidate = app_history_is_candidate(a, p);
        m->serving = p == serving;
        m->commit =
            (Orlop__Commit *) (uintptr_t) (p->cause == SPEC_ROLLBACK ? serving_commit_of(a, p)
                                                                     : p->commit);
        if (p->cause && !add_revision_cause(p, arena, m)) return false;
        m->user = !*p->author && p->cause >= SPEC_REVERT ? "(automatic)" : p->author;
        if (!list_failures(a, p, arena, m)) return false;
        ret->revisions[ret->n_revisions++] = m;
    }
    return ret->revisions != NULL;
}

static void handle_history(struct sched *s, struct bus_stream *stream,
                           const ProtobufCMessage *req) {
    const struct app *a = find_app(s, stream, ((const Orlop__AppHistoryRequest *) req)->app);
    if (!a) return;
    Orlop__AppHistory m = ORLOP__APP_HISTORY__INIT;
    SCOPED_ARENA(arena, API_BUDGET_BYTES);
    const struct spec *target = app_history_rollback_target(a);
    m.rollback_revision = target ? target->revision : 0;
    m.images_listed = !tenant_of(a->name).set;
    respond(stream, &arena, list_revisions(a, &arena, &m) ? &m.base : NULL);
}

/* REVISION 0 selects the newest one below LIMIT. */
static const struct spec *find_revision(const struct app *a, struct bus_stream *stream,
                                        uint64_t revision, uint64_t limit) {
    const struct spec *p;
    for (size_t i = 0; (p = app_history_at(a, i)); i++)
        if (revision ? p->revision == revision : p->revision < limit) return p;
    bus_fail(stream, -ENOENT,
             "app %s has no revision %s%" PRIu64
             "; 'orlop app history' lists the retained revisions",
             tenant_bare(a->name), revision ? "" : "before ", revision ? revision : limit);
    return NULL;
}

static void handle_diff(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req) {
    const Orlop__AppDiffRequest *r = (const void *) req;
    const struct app *a = find_app(s, stream, r->app);
    const struct spec *to = a ? find_revision(a, stream, r->to, UINT64_MAX) : NULL;
    const struct spec *from = to ? find_revision(a, stream, r->from, to->revision) : NULL;
    if (!from) return;
    Orlop__AppDiff m = ORLOP__APP_DIFF__INIT;
    SCOPED_ARENA(arena, API_BUDGET_BYTES);
    m.from = from->revision;
    m.to = to->revision;
    int e = app_diff_compute(from->app, to->app, r->show_values && !r->without_values, &arena, &m);
    respond(stream, &arena, e < 0 ? NULL : &m.base);
}

static void handle_checkout(struct sched *s, struct bus_stream *stream,
                            const ProtobufCMessage *req) {
    Orlop__AppCheckout m = ORLOP__APP_CHECKOUT__INIT;
    m.relation = checkout_relation(&s->state, (const void *) req, forward_local_node(s, stream));
    bus_respond_pb(stream, &m.base);
}

static void handle_rollback_plan(struct sched *s, struct bus_stream *stream,
                                 const ProtobufCMessage *req) {
    const Orlop__AppRollbackRequest *r = (const void *) req;
    struct rollback rollback;
    struct err why = {0};
    SCOPED_ARENA(arena, SPEC_BUDGET_BYTES);
    if (rollback_prepare(&s->state, r, &arena, &rollback, &why) < 0 ||
        consequences_of_write(&s->state, ORLOP__ENTRY__WHAT_APP_APPLY, &rollback.apply,
                              &rollback.notes, &why) < 0) {
        bus_fail(stream, why.code, "%s", why.text);
        return;
    }

    const struct spec *newest = app_history_at(state_app(&s->state, r->app), 0);
    Orlop__AppDiff diff = ORLOP__APP_DIFF__INIT;
    diff.from = rollback.plan.revision;
    diff.to = rollback.plan.to;
    rollback.plan.diff = &diff;
    consent_fill_response(&rollback.plan.base, &rollback.notes);
    const int e = app_diff_compute(newest->app, rollback.manifest, false, &arena, &diff);
    respond(stream, &arena, e < 0 ? NULL : &rollback.plan.base);
}

static void handle_removed_apps_query(struct sched *s, struct bus_stream *stream,
                                      const ProtobufCMessage *req) {
    const Orlop__AppInstances *r = (const void *) req;
    Orlop__AppInstances m = ORLOP__APP_INSTANCES__INIT;
    SCOPED_ARENA(arena, API_BUDGET_BYTES);
    m.apps = arena_alloc(&arena, (r->n_apps + 1) * sizeof(void *));
    for (size_t i = 0; m.apps && i < r->n_apps; i++) {
        const struct app *a = state_app(&s->state, r->apps[i]->app);
        if (!a || a->removing || a->instance != r->apps[i]->instance)
            m.apps[m.n_apps++] = r->apps[i];
    }
    respond(stream, &arena, m.apps ? &m.base : NULL);
}

static const struct method_binding methods[] = {
    {ORLOP__HISTORY_METHOD__APP_HISTORY, .handler = handle_history},
    {ORLOP__HISTORY_METHOD__APP_DIFF, .handler = handle_diff},
    {ORLOP__HISTORY_METHOD__APP_CHECKOUT, .handler = handle_checkout},
    {ORLOP__HISTORY_METHOD__APP_ROLLBACK, .handler = api__app_rollback},
    {ORLOP__HISTORY_METHOD__APP_ROLLBACK_PLAN, .handler = handle_rollback_plan},
    {ORLOP__HISTORY_METHOD__REMOVED_APPS, .handler = handle_removed_apps_query},
    {0},
};

const struct feature history_feature = {.methods = methods};
