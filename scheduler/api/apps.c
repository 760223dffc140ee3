// SPDX-License-Identifier: Apache-2.0
/* Apps: writes go to the log, reads come from the state. */
#include <errno.h>
#include <stdio.h>

#include "app_state.h"
#include "describe.h"
#include "handlers.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/model/microvm.h"
#include "proto/model/settings.h"
#include "proto/model/tenant.h"
#include "redact.h"
#include "scheduler/core/feature.h"
#include "scheduler/core/task_report.h"
#include "scheduler/fanout/fanout.h"
#include "scheduler/plan/plan.h"
#include "scheduler/session/agents.h"
#include "scheduler/state/admission/credentials_extract.h"
#include "scheduler/state/apps/leftovers.h"
#include "scheduler/state/apps/names.h"
#include "scheduler/state/credentials.h"
#include "scheduler/state/data/data_inventory.h"
#include "scheduler/state/data/data_unsaved.h"
#include "scheduler/state/data/volname.h"
#include "scheduler/state/network/net_macvlan.h"
#include "scheduler/state/policy.h"
#include "scheduler/state/release/app_history.h"
#include "scheduler/state/release/canary.h"
#include "scheduler/state/release/legacy.h"
#include "scheduler/state/release/network_change.h"
#include "scheduler/state/release/order.h"
#include "scheduler/state/release/release.h"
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

/* The one replica of SVC that serves, if it is to be replaced. */
static const struct task *last_one(const struct service *svc) {
    const struct task *last = NULL;
    list_each (it, &svc->tasks) {
        const struct task *t = list_entry(it, struct task, service_link);
        if (!rule_serving(t)) continue;
        if (last) return NULL;
        last = t;
    }
    return last && !rule_current(last) && rule_wants(svc, last->slot) ? last : NULL;
}

static char *gap_of(const struct state *s, const struct service *svc, size_t *steps,
                    struct arena *a) {
    const struct task *t = last_one(svc);
    struct err why = {0};
    char text[ERR_TEXT_MAX + 200];
    int r = t && describe_may_search(t, steps) ? plan_successor(s, t, &why) : 0;
    if (r == 0) return NULL;
    snprintf(text, sizeof text,
             r == -ENOSPC ? "%s is not updated: no node can run the new replica: %s"
                          : "%s is unavailable while it is replaced: %s",
             svc->name, why.text);
    return arena_strdup(a, text);
}

static char *stops_first(const struct service *svc, struct arena *a) {
    char text[STATE_NAME_MAX + 120];
    const struct spec_service *was = spec_find(release_accepted_spec_of(svc), svc->name);
    if (!svc->removed || svc->oneoff || !was || was->once || !was->def->replicas) return NULL;

    snprintf(text, sizeof text, "%s stops first, because it cannot run beside the new release",
             svc->name);
    return arena_strdup(a, text);
}

static char *skipped_canary(const struct service *svc, struct arena *a) {
    const struct app *app = svc->app;
    struct err warning = {0};
    const struct spec *newest = app_history_at(app, 0);
    const bool skips =
        newest->cause == SPEC_DEPLOY &&
        canary_is_bypassed(release_accepted_spec_of(svc), newest, svc->name, &warning);
    return skips ? arena_strdup(a, warning.text) : NULL;
}

static char *replaced_vm_disk(const struct service *svc, struct arena *a) {
    char name[STATE_NAME_MAX], text[STATE_NAME_MAX + 120];
    list_each (it, &svc->tasks) {
        const struct task *t = list_entry(it, struct task, service_link);
        if ((!rule_lives(t) && t->newer) || !data_update_replaces_vm_disk(t)) continue;
        snprintf(
            text, sizeof text, "the update replaces the disk of micro-VM %s%s%s",
            state_task_name(t, name), rule_replicas(svc) > 1 ? " and of its other replicas" : "",
            unsaved_data_kinds_of_task(t, true) & UNSAVED_DISK ? "; a snapshot keeps the old one"
                                                               : "");
        return arena_strdup(a, text);
    }
    return NULL;
}

static char *removed_container_data(const struct service *svc, struct arena *a) {
    char name[STATE_NAME_MAX], text[STATE_NAME_MAX + 160];
    const struct spec_service *def = spec_find(app_history_at(svc->app, 0), svc->name);
    list_each (it, &svc->tasks) {
        const struct task *t = list_entry(it, struct task, service_link);
        const bool stays =
            def &&
            (spec_is_global(def) ||
             t->slot <= (def->def->autoscale ? def->def->autoscale->max : def->def->replicas));
        const bool saved = !stays && unsaved_data_kinds_of_task(t, true);
        if (!saved && (stays || svc->oneoff || !unsaved_would_be_lost(t))) continue;
        snprintf(
            text, sizeof text, "%s is removed; %s", state_task_name(t, name),
            saved
                ? "a snapshot keeps its data: see `orlop snapshot ls`"
                : "its data is deleted without a snapshot, because its node has not been upgraded");
        return arena_strdup(a, text);
    }
    return NULL;
}

static char *switched_volume(const struct service *svc, struct arena *a) {
    char text[VOLNAME_SWITCH_MAX];
    const struct spec *previous = svc->app->n_history ? svc->app->history[0] : NULL;
    if (release_is_trying(svc)) previous = release_accepted_spec_of(svc);
    const bool switches =
        previous && volname_describe_switch(previous, svc->app->spec, svc->name, text);
    return switches ? arena_strdup(a, text) : NULL;
}

/* A second project from the same Compose file gets the same volume if the file gives it a `name`. */
static char *volume_of_other_app(const struct app *app, struct arena *a) {
    char text[ERR_TEXT_MAX + 200];
    const struct spec *previous = app_history_at(app, 1);
    for (size_t i = 0; i < app->spec->app->n_volumes; i++) {
        const Orlop__Volume *v = app->spec->app->volumes[i];
        const bool has_own_prefix =
            str_starts(v->name, app->name) && v->name[strlen(app->name)] == '_';
        if (v->external || has_own_prefix || (previous && volname_is_in_spec(previous, v->name)))
            continue;

        const struct app *other = volname_user(app->state, v->name, app);
        if (!other) continue;
        snprintf(text, sizeof text,
                 "app %.64s also uses volume %.100s; declare it `external: true` if both shall "
                 "have the same data",
                 tenant_bare(other->name), tenant_bare(v->name));
        return arena_strdup(a, text);
    }
    return NULL;
}

static char *network_downtime(const struct app *app, struct arena *a) {
    struct err warning = {0};
    const char *key = NULL;
    void *svc;
    bool canary = false;
    for (size_t i = 0; map_next(&app->services, &i, NULL, &svc);) {
        if (!key) key = network_change_of(svc);
        canary |= canary_is_undecided(svc) && !canary_is_active(svc);
    }
    if (!key) return NULL;
    network_change_describe(key, canary, &warning);
    return arena_strdup(a, warning.text);
}

size_t api__list_warnings(const struct app *app, struct arena *a, const char ***ret) {
    static char *(*const of_service[])(const struct service *, struct arena *) = {
        replaced_vm_disk, removed_container_data, switched_volume, stops_first, skipped_canary};
    size_t most = (1 + array_len(of_service)) * map_len(&app->services) + 2, n = 0, steps = 0;
    feature_each (f, warn_of_revision) most++;
    const char **warnings = *ret = arena_alloc(a, most * sizeof *warnings);
    if (!warnings) return 0;

    void *svc;
    for (size_t i = 0; map_next(&app->services, &i, NULL, &svc);) {
        if ((warnings[n] = gap_of(app->state, svc, &steps, a))) n++;
        for (size_t k = 0; k < array_len(of_service); k++)
            if ((warnings[n] = of_service[k](svc, a))) n++;
    }
    if ((warnings[n] = network_downtime(app, a))) n++;
    if ((warnings[n] = volume_of_other_app(app, a))) n++;
    feature_each (f, warn_of_revision)
        if ((warnings[n] = f->warn_of_revision(app, a))) n++;
    return n;
}

/* Sends C's stored response with the warnings, which `up` prints before anything is stopped. False: there are none. */
static bool answer_with_warnings(const struct state *s, const char *app, const struct client *c,
                                 struct bus_stream *stream) {
    const struct app *of = state_app(s, app);
    SCOPED_ARENA(a, DESCRIBE_BUDGET_BYTES);
    Orlop__AppApplyAnswer *m =
        arena_unpack(&a, &orlop__app_apply_answer__descriptor, c->answer, c->answer_len);
    if (!m || !m->changed || !of) return false;

    m->n_warnings = api__list_warnings(of, &a, &m->warnings);
    if (m->n_warnings) bus_respond_pb(stream, &m->base);
    return m->n_warnings > 0;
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
    api__propose_app_apply(s, stream, &r, answer_with_warnings);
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
