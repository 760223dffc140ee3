// SPDX-License-Identifier: Apache-2.0
#include "oneoff_dependencies.h"

#include "cli/compose/pre_start.h"
#include "cli/operations/up/checkout_id.h"
#include "cli/operations/up/deploy.h"
#include "cli/output/render.h"
#include "proto/model/revision.h"

static int fetch_status(struct client *c, const char *app, struct arena *a,
                        const Orlop__AppStatusAnswer **ret) {
    Orlop__AppStatusRequest q = ORLOP__APP_STATUS_REQUEST__INIT;
    q.app = app;
    return client_call(c, ORLOP__METHOD__APP_STATUS, &q, a, ret);
}

static const Orlop__ServiceStatus *find_status(const Orlop__AppStatusAnswer *app,
                                               const char *service) {
    for (size_t i = 0; !app->removing && i < app->n_services; i++)
        if (str_eq(app->services[i]->service, service)) return app->services[i];
    return NULL;
}

static void list_dependencies(const struct oneoff *o, const Orlop__App *app, struct strv *ret) {
    for (size_t i = 0; !o->no_deps && i < app->n_services; i++) {
        const Orlop__Service *s = app->services[i];
        if (!str_eq(s->name, o->service) && !str_eq(s->pre_start_of, o->service))
            ensure(strv_add(ret, s->name) == 0);
    }
}

/* --- deploying ------------------------------------------------------------------------------- */

static size_t keep_needed(const Orlop__App *app, const struct strv *only, const char *noun,
                          Orlop__Content **contents, size_t n) {
    size_t kept = 0;
    for (size_t i = 0; i < n; i++)
        if (revisions_services_need(app, only, noun, contents[i]->name))
            contents[kept++] = contents[i];
    return kept;
}

/* A new value in the request would replace the containers of every service that mounts it. */
static void omit_contents_of_other_services(Orlop__App *app, const struct strv *only) {
    app->n_secrets = keep_needed(app, only, "secret", app->secrets, app->n_secrets);
    app->n_configs = keep_needed(app, only, "config", app->configs, app->n_configs);
    for (size_t i = 0; i < app->n_services; i++) {
        Orlop__Service *s = app->services[i];
        if (strv_has(only, s->name)) continue;
        s->n_secrets = s->n_configs = s->n_routes = 0;
        s->canary = NULL;
    }
}

/* Completes Q and sends it. */
static int apply_services(struct client *c, Orlop__AppApplyRequest q,
                          struct compose_project *project, const struct strv *only,
                          struct arena *a) {
    auto_strv struct strv keep = {0}, ranked = {0};
    ensure(compose_inactive(project, &keep) == 0);
    ensure(compose_ranked(project, &ranked) == 0);
    q.ranked = ranked.v;
    q.n_ranked = ranked.n;
    q.only = only->v;
    q.n_only = only->n;
    q.keep = keep.v;
    q.n_keep = keep.n;
    q.start = true;
    q.checkout = checkout_id(compose_directory(project), a);
    omit_contents_of_other_services(q.app, only);

    if (compose_origins(project, a, &q) < 0) return cli_fail(EXIT_MANIFEST, "the app is too large");

    /* A service without replicas is only a placeholder, so its count must not look like one from `scale`. */
    size_t kept = 0;
    for (size_t i = 0; i < q.n_origins; i++)
        if (revisions_find_service(q.app, q.origins[i]->service)->replicas)
            q.origins[kept++] = q.origins[i];
    q.n_origins = kept;
    return client_write(c, ORLOP__METHOD__APP_APPLY, &q);
}

int oneoff_dependencies_deploy(struct client *c, const struct oneoff *o,
                               struct compose_project *project, Orlop__App *app, struct arena *a) {
    const Orlop__AppStatusAnswer *status;
    int r = fetch_status(c, app->name, a, &status);
    if (r) return r;

    auto_strv struct strv only = {0};
    list_dependencies(o, app, &only);
    const size_t n_dependencies = only.n;

    /* A service that is not deployed yet gets 0 replicas, to create its networks and volumes. */
    if (!find_status(status, o->service)) {
        Orlop__Service *s = need(oneoff_find_service(o, app));
        pre_start_drop_dependencies(app, s);
        s->replicas = 0;
        s->schedule = NULL;
        s->autoscale = NULL;
        ensure(strv_add(&only, o->service) == 0);
    }
    if (!only.n && !o->remove_orphans) return 0;
    if (!only.n) ensure(strv_add(&only, "") == 0); /* selects no service */

    Orlop__AppApplyRequest q = ORLOP__APP_APPLY_REQUEST__INIT;
    q.app = app;
    q.remove_orphans = o->remove_orphans;
    r = apply_services(c, q, project, &only, a);

    const struct deploy d = {.app = app->name, .only = only.v, .n_only = n_dependencies};
    return r || !n_dependencies ? r : deploy_follow(c, &d);
}

/* --- starting -------------------------------------------------------------------------------- */

/* The serving release does not need a candidate's migration, and a failed one may be what the user wants to repair. */
static void skip_unaccepted_migrations(Orlop__Service *s, const Orlop__AppStatusAnswer *status) {
    size_t kept = 0;
    for (size_t i = 0; i < s->n_depends_on; i++) {
        const Orlop__ServiceStatus *d = find_status(status, s->depends_on[i]->service);
        const bool skips = d && d->awaited && (status->has_candidate || d->failed);
        if (!skips) s->depends_on[kept++] = s->depends_on[i];
    }
    s->n_depends_on = kept;
}

static void add_stopped_containers(const Orlop__ServiceStatus *s, struct strv *names) {
    for (size_t i = 0; i < s->n_tasks; i++)
        if (s->tasks[i]->newest && s->tasks[i]->stopped)
            ensure(strv_add(names, s->tasks[i]->name) == 0);
}

int oneoff_dependencies_start(struct client *c, const struct oneoff *o, const Orlop__App *app) {
    auto_strv struct strv services = {0}, stopped = {0};
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    const Orlop__AppStatusAnswer *status;
    if (o->remove_orphans)
        render_message("orlop: warning: --remove-orphans is ignored; use it with 'orlop up'");
    const int r = fetch_status(c, app->name, &a, &status);
    if (r) return r;
    skip_unaccepted_migrations(need(oneoff_find_service(o, app)), status);

    list_dependencies(o, app, &services);
    for (size_t i = 0; i < services.n; i++) {
        const Orlop__ServiceStatus *s = find_status(status, services.v[i]);
        if (!s)
            render_message("orlop: warning: the dependency %s is not deployed", services.v[i]);
        else if (!s->awaited)
            add_stopped_containers(s, &stopped);
    }
    if (!stopped.n) return 0;

    /* The request names containers, because starting a service also repeats its migrations. */
    Orlop__AppLifeRequest q = ORLOP__APP_LIFE_REQUEST__INIT;
    q.app = app->name;
    q.names = stopped.v;
    q.n_names = stopped.n;
    q.verb = ORLOP__LIFE_VERB__LIFE_START;
    return client_write(c, ORLOP__METHOD__APP_LIFE, &q);
}
