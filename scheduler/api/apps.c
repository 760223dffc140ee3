// SPDX-License-Identifier: Apache-2.0
/* Apps: writes go to the log, reads come from the state. */
#include <errno.h>
#include <stdio.h>

#include "app_state.h"
#include "consent.h"
#include "describe.h"
#include "handlers.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/model/microvm.h"
#include "proto/model/settings.h"
#include "proto/model/tenant.h"
#include "redact.h"
#include "rollout_consequences.h"
#include "scheduler/core/feature.h"
#include "scheduler/core/task_report.h"
#include "scheduler/fanout/fanout.h"
#include "scheduler/session/agents.h"
#include "scheduler/state/admission/credentials_extract.h"
#include "scheduler/state/apps/leftovers.h"
#include "scheduler/state/apps/names.h"
#include "scheduler/state/credentials.h"
#include "scheduler/state/network/net_macvlan.h"
#include "scheduler/state/policy.h"
#include "scheduler/state/release/app_history.h"
#include "scheduler/state/release/legacy.h"
#include "scheduler/state/release/order.h"
#include "scheduler/state/release/release.h"
#include "scheduler/state/release/serving.h"
#include "scheduler/state/rules.h"
#include "write.h"

/* What the log does not ask again. */
static int admit_app(const struct sched *s, const Orlop__App *app, const char *const *only,
                     size_t n_only, struct arena *a, struct err *why) {
    int r = 0;
    if (!app) return 0;
    feature_each (f, admit_images) r = r ? r : f->admit_images(s, app, only, n_only, why);
    feature_each (f, prepare_app) r = r ? r : f->prepare_app(&s->state, app, a, why);
    microvm_set_page_table_reservations(app);
    return r;
}

/* An administrator's registry credentials are not stored with a tenant's app, where they would serve the revisions
 * that the tenant deploys. Nodes get the images that the administrator has pulled from each other. */
static int take_logins(const struct sched *s, Orlop__App *app, Orlop__RegistryLogin ***ret,
                       size_t *ret_n, struct err *why) {
    if (*app->tenant && s->for_another) app->n_logins = 0;
    return credentials_extract(&s->state, app, ret, ret_n, why);
}

/* Sends C's stored response with the rollout's consequences, which `up` prints before anything is stopped. False: there are none. */
static bool respond_with_consequences(const struct state *s, const char *app,
                                      const struct client *c, struct bus_stream *stream) {
    const struct app *of = state_app(s, app);
    SCOPED_ARENA(a, DESCRIBE_BUDGET_BYTES);
    struct consequences list = {.arena = &a};
    Orlop__AppApplyAnswer *m =
        arena_unpack(&a, &orlop__app_apply_answer__descriptor, c->answer, c->answer_len);
    if (!m || !m->changed || !of) return false;

    rollout_list_consequences(of, &list);
    consent_fill_response(&m->base, &list);
    if (list.n) bus_respond_pb(stream, &m->base);
    return list.n > 0;
}

void api__app_apply(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req) {
    Orlop__AppApplyRequest r = *(const Orlop__AppApplyRequest *) (const void *) req;
    const char *here = forward_local_node(s, stream);
    static const char nowhere[] = "";
    struct err why = {0};
    Orlop__App app;
    SCOPED_ARENA(arena, SPEC_BUDGET_BYTES);
    int e = macvlan_admit_app(&s->state, &r.app, &arena, &why);
    if (e == 0) e = admit_app(s, r.app, r.only, r.n_only, &arena, &why);
    if (r.app && e == 0) {
        app = *r.app;
        r.app = &app;
        e = take_logins(s, &app, &r.logins, &r.n_logins, &why);
    }
    if (e < 0) {
        bus_fail(stream, why.code, "%s", why.text);
        return;
    }
    char key[TENANT_FULL_MAX];
    const struct app *a = r.app ? state_app(&s->state, state_app_key(&s->state, r.app, key)) : NULL;
    if (a) order_lists_like_old_manifest(&r, a->spec->app);
    /* A source runs on whichever node leads, and the app's host paths must not follow it, nor a rollback. */
    const bool keeps_origin = r.restricted || r.commit || r.rollback_to;
    r.origin = here && !keeps_origin ? here : nowhere;
    api__propose_app_apply(s, stream, &r, respond_with_consequences);
}

void api__app_run(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req) {
    Orlop__AppRunRequest r = *(const Orlop__AppRunRequest *) (const void *) req;
    const char *const only[] = {tenant_bare(r.service)};
    struct err why = {0};
    Orlop__App app;
    SCOPED_ARENA(arena, SPEC_BUDGET_BYTES);
    int e = macvlan_admit_app(&s->state, &r.app, &arena, &why);
    if (e == 0) e = admit_app(s, r.app, only, array_len(only), &arena, &why);
    if (r.app && e == 0) {
        app = *r.app;
        r.app = &app;
        e = take_logins(s, &app, &r.logins, &r.n_logins, &why);
    }
    if (e < 0) {
        bus_fail(stream, why.code, "%s", why.text);
        return;
    }
    api__write(s, stream, ORLOP__ENTRY__WHAT_APP_RUN, &r.base, r.request);
}

static void no_memory(struct bus_stream *stream) {
    bus_fail(stream, -ENOMEM, "out of memory");
}

/* --- list ------------------------------------------------------------------------------------ */

/* A one-shot replica that has completed, such as a migration, is not missing. */
static uint32_t replicas_to_run(const struct service *svc) {
    uint32_t replicas = rule_replicas(svc), completed = 0;
    if (!rule_is_oneshot(svc)) return replicas;
    for (uint32_t slot = 1; slot <= replicas; slot++) {
        const struct task *t = rule_newest(svc->app->state, svc, slot);
        completed += t && t->status.state == ORLOP__TASK_STATE__COMPLETE;
    }
    return replicas - completed;
}

Orlop__AppSummary *api__app_summary(struct describe *d, const struct app *a) {
    Orlop__AppSummary *m = arena_alloc(&d->arena, sizeof *m);
    if (!m) return NULL;
    orlop__app_summary__init(m);
    m->name = tenant_bare(a->name);
    m->revision = state_revision(a);
    m->services = (uint32_t) a->spec->app->n_services;
    m->updated_unix_ms = a->updated_ms;
    if (a->files) m->files = a->files;
    m->state = describe_app_state(d, a);
    const struct serving serving = serving_of(a);
    m->serving_revision = serving.revision ? serving.revision->revision : 0;
    m->commit = (Orlop__Commit *) (uintptr_t) serving.commit;
    void *value;
    for (size_t i = 0; map_next(&a->services, &i, NULL, &value);) {
        const struct service *svc = value;
        if (svc->oneoff) continue;
        m->tasks_wanted += replicas_to_run(svc);
        list_each (it, &svc->tasks) {
            const struct task *t = list_entry(it, struct task, service_link);
            if (t->status.state == ORLOP__TASK_STATE__RUNNING && t->node && t->node->up &&
                !task_report_predates_restore(t))
                m->tasks_running++;
        }
    }
    return m;
}

void api__app_list(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req) {
    const Orlop__AppListRequest *r = (const void *) req;
    struct describe d;
    describe_init(&d, s);
    Orlop__AppListAnswer m = ORLOP__APP_LIST_ANSWER__INIT;
    m.apps = arena_alloc(&d.arena, (map_len(&s->state.apps) + 1) * sizeof(void *));
    bool ok = m.apps != NULL;
    bool everybody = r->everybody && !tenant_of(r->app).set;
    void *value;
    for (size_t i = 0; ok && map_next(&s->state.apps, &i, NULL, &value);) {
        const struct app *a = value;
        if ((!everybody && !names_app(r->app, a->name)) || leftovers_only(a) ||
            sandbox_is_app(a->spec->app))
            continue;
        Orlop__AppSummary *one = api__app_summary(&d, a);
        ok = one != NULL;
        if (ok && everybody) one->name = a->name;
        m.apps[m.n_apps++] = one;
    }
    if (ok)
        bus_respond_pb(stream, &m.base);
    else
        no_memory(stream);
    arena_fini(&d.arena);
}

/* --- specs -------------------------------------------------------------------------------------- */

/* All but logins, which the app keeps, and what is in the store's secrets; who applies it again gets that from there. Shallow, with
 * a list of its own in A. */
static bool without_stored(const Orlop__App *app, struct arena *a, Orlop__App *ret) {
    *ret = *app;
    ret->n_logins = 0;
    ret->secrets = arena_alloc(a, (app->n_secrets + 1) * sizeof *ret->secrets);
    for (size_t i = 0; ret->secrets && i < app->n_secrets; i++) {
        Orlop__Content *c = arena_alloc(a, sizeof *c);
        if (!c) return false;
        *c = *app->secrets[i];
        if (*c->external) c->data = (ProtobufCBinaryData){0, NULL};
        ret->secrets[i] = c;
    }
    return ret->secrets != NULL;
}

static void answer_spec(struct sched *s, struct bus_stream *stream, const Orlop__AppSpecRequest *r,
                        bool (*shown)(const Orlop__App *app, struct arena *a, Orlop__App *ret)) {
    const struct app *a = state_app(&s->state, r->app);
    if (!a) {
        bus_fail(stream, -ENOENT, "no such app: %s", tenant_bare(r->app));
        return;
    }
    const struct spec *p = r->revision ? app_history_find(a, r->revision) : app_history_at(a, 0);
    if (!p || p->variant) {
        bus_fail(stream, -ENOENT,
                 "app %s has no revision %lu; 'orlop app history' lists the retained revisions",
                 tenant_bare(a->name), (unsigned long) r->revision);
        return;
    }
    if (r->as_accepted) p = legacy_as_accepted(a, p);
    Orlop__AppSpecAnswer m = ORLOP__APP_SPEC_ANSWER__INIT;
    auto_free uint64_t *kept = mem_array(a->n_history + 1, sizeof *kept);
    const bool rejected =
        !r->revision && (r->accepted || (r->as_accepted && app_history_is_rejected(a)));
    struct spec *accepted = kept && rejected ? release_pin_accepted(a) : NULL;
    if (accepted) p = accepted;
    if (!kept || (rejected && !accepted)) {
        no_memory(stream);
        return;
    }
    kept[0] = state_revision(a);
    for (size_t i = 0; i < a->n_history; i++) kept[i + 1] = a->history[i]->revision;
    Orlop__App app;
    struct arena arena;
    arena_init(&arena, API_BUDGET_BYTES);
    m.app = &app;
    m.revision = p->revision;
    m.passed_over = app_history_rollback_skips(a, p);
    m.kept = kept;
    m.n_kept = a->n_history + 1;
    m.failed = app_history_list_failed_services(a, p, true, &arena, &m.n_failed);
    if (m.failed && shown(p->app, &arena, &app))
        bus_respond_pb(stream, &m.base);
    else
        no_memory(stream);
    arena_fini(&arena);
    spec_unpin(accepted);
}

void api__app_spec(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req) {
    answer_spec(s, stream, (const void *) req, without_stored);
}

void api__app_outline(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req) {
    answer_spec(s, stream, (const void *) req, redact_app);
}

/* --- tasks ----------------------------------------------------------------------------------- */

/* Without an app, services of all apps are meant too. */
static bool listed(const struct state *s, const Orlop__TaskListRequest *r,
                   const struct names *names, const struct task *t) {
    const Orlop__OneOff *of = t->def->def->oneoff;
    if (rule_final(t) && !r->all) return false;
    if (t->service->app->removing && leftovers_is_task_on_dead_node(t)) return false;
    if (names_match(s, r->app, names, t)) return true;
    if (!names_app(r->app, t->service->app->name)) return false;
    if (!r->n_services) return !of || of->run || r->all;
    return (of && r->all && names_has(names, of->service)) ||
           (!*tenant_bare(r->app) && names_has(names, t->service->name));
}

static bool has_service(const struct state *s, const char *of, const char *name) {
    void *value;
    for (size_t i = 0; map_next(&s->apps, &i, NULL, &value);) {
        const char *app = ((const struct app *) value)->name;
        if (names_app(of, app) && state_service(s, app, name)) return true;
    }
    return false;
}

void api__task_list(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req) {
    const Orlop__TaskListRequest *r = (const void *) req;
    struct err why = {0};
    if (r->containers && !r->n_services) {
        api__container_list(s, stream, r);
        return;
    }
    for (size_t i = 0; i < r->n_services && !why.code; i++)
        if (*tenant_bare(r->app) || !has_service(&s->state, r->app, r->services[i]))
            (void) names_check(&s->state, r->app, r->services[i], &why);
    if (why.code) {
        bus_fail(stream, why.code, "%s", why.text);
        return;
    }
    struct describe d;
    describe_init(&d, s);
    d.without_values = r->without_values;
    Orlop__TaskListAnswer m = ORLOP__TASK_LIST_ANSWER__INIT;
    m.nodes = (uint32_t) map_len(&s->state.nodes);
    m.tasks = arena_alloc(&d.arena, (map_len(&s->state.tasks) + 1) * sizeof(void *));
    struct names names;
    bool ok = names_init(&names, r->services, r->n_services) == 0 && m.tasks;
    void *value;
    for (size_t i = 0; ok && map_next(&s->state.tasks, &i, NULL, &value);) {
        if (!listed(&s->state, r, &names, value)) continue;
        m.tasks[m.n_tasks] = describe_task(&d, value);
        ok = m.tasks[m.n_tasks++] != NULL;
    }
    names_fini(&names);
    if (ok)
        bus_respond_pb(stream, &m.base);
    else
        describe_fail(&d, stream);
    arena_fini(&d.arena);
}
