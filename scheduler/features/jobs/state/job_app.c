// SPDX-License-Identifier: Apache-2.0
#include "job_app.h"

#include <errno.h>
#include <stdio.h>

#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "scheduler/state/release/legacy.h"
#include "scheduler/state/release/network_change.h"
#include "scheduler/state/release/release.h"

enum { LAST_STEP = 1 << 14 };

/* Returns the run number. Its names may be taken by a removed run or another service. A tenant can
 * occupy thousands of names and each lookup scans its services, so the step doubles to bound the
 * work. The last candidate is returned unchecked; applying the run rejects a conflict. */
static uint64_t pick_unused_names(const struct service *job, char service[static STATE_NAME_MAX],
                                  char container[static STATE_NAME_MAX]) {
    const struct app *a = job->app;
    char full[TENANT_FULL_MAX];
    for (uint64_t step = 1;; step *= 2) {
        uint64_t n = job->job.runs + step;
        snprintf(service, STATE_NAME_MAX, "run-%lu-%lu", (unsigned long) job->id,
                 (unsigned long) n);
        snprintf(container, STATE_NAME_MAX, "%.63s-%.63s-run-%lu", tenant_bare(a->name), job->name,
                 (unsigned long) n);
        if (step == LAST_STEP) return n ? n : 1;
        if (n && !map_get(&a->services, service) &&
            !state_task_named(a->state, tenant_beside(a->name, container, full)))
            return n;
    }
}

static Orlop__Service *make_run_service(const struct service *job, int64_t for_s, struct arena *a) {
    char service[STATE_NAME_MAX], container[STATE_NAME_MAX];
    Orlop__Service *s = arena_copy(a, &release_job_def(job)->def->base);
    Orlop__OneOff *of = arena_alloc(a, sizeof *of);
    if (!s || !of) return NULL;
    orlop__one_off__init(of);
    of->service = job->name;
    of->run = pick_unused_names(job, service, container);
    of->for_unix_s = for_s;
    s->name = arena_strdup(a, service);
    s->container_name = arena_strdup(a, container);
    s->oneoff = of;
    s->schedule = NULL;
    s->replicas = 1;
    s->mode = ORLOP__SERVICE__MODE__REPLICATED;
    s->update = s->rollback = NULL;
    s->no_vip = true; /* a finished run that is kept for its log would hold the address */
    for (size_t i = 0; i < s->n_networks; i++) s->networks[i]->no_service_name = true;
    return s->name && s->container_name ? s : NULL;
}

/* Compares the hashes of RUN and JOB, ignoring the fields that are specific to a run. */
int job_app_run_is_outdated(const struct service *job, const struct service *run) {
    const struct spec_service *now = release_job_def(job);
    Orlop__Service def = *spec_find(run->oneoff, run->name)->def;
    struct spec_service then = {.def = &def};
    if (!now || def.n_networks != now->def->n_networks) return 1;
    def.name = now->def->name;
    def.container_name = now->def->container_name;
    def.oneoff = now->def->oneoff;
    def.mode = now->def->mode;
    def.no_vip = now->def->no_vip;
    def.networks = now->def->networks;
    int r = spec_hash_service(run->oneoff, &then);
    return r < 0 ? r : !spec_is_alike(&then, now);
}

/* Appends ITEM unless it is NULL or present. V must have enough capacity. */
#define ADD_ONCE(v, n, item)                                                                       \
    do {                                                                                           \
        void *item_ = (void *) (uintptr_t) (item);                                                 \
        size_t at_ = 0;                                                                            \
        while (at_ < (n) && (void *) (v)[at_] != item_) at_++;                                     \
        if (item_ && at_ == (n)) (v)[(n)++] = item_;                                               \
    } while (0)

/* ADDED is indexed like P's services. It avoids a linear search, since each of a thousand services
 * may depend on all earlier ones. */
static void add_service(const struct spec *p, const struct spec_service *d, bool *added,
                        Orlop__App *to) {
    if (!d || added[d - p->services]) return;
    added[d - p->services] = true;
    to->services[to->n_services++] = (Orlop__Service *) (uintptr_t) d->def;
}

static void add_dependencies(const struct spec *p, const Orlop__Service *s, bool *added,
                             Orlop__App *to) {
    for (size_t i = 0; i < s->n_depends_on; i++)
        add_service(p, spec_find(p, s->depends_on[i]->service), added, to);
    for (size_t i = 0; i < s->n_mounts; i++) {
        const struct spec_service *d = spec_find(p, s->mounts[i]->of_service);
        if (d && !d->def->schedule) add_service(p, d, added, to);
    }
}

static void add_referenced_resources(const struct app *a, const struct spec *p,
                                     const Orlop__Service *s, Orlop__App *to) {
    for (size_t i = 0; i < s->n_networks; i++)
        ADD_ONCE(to->networks, to->n_networks, legacy_network_def(a, p, s->networks[i]->network));
    for (size_t i = 0; i < s->n_mounts; i++)
        if (s->mounts[i]->kind == ORLOP__MOUNT__KIND__VOLUME)
            ADD_ONCE(to->volumes, to->n_volumes, spec_volume(p, s->mounts[i]->source));
    for (size_t i = 0; i < s->n_secrets; i++)
        ADD_ONCE(to->secrets, to->n_secrets, spec_secret(p, s->secrets[i]->source));
    for (size_t i = 0; i < s->n_configs; i++)
        ADD_ONCE(to->configs, to->n_configs, spec_config(p, s->configs[i]->source));
}

/* A run only waits for its dependency S. S's static addresses may be invalid in a network that has since changed. */
static Orlop__Service *without_stale_addresses(const struct app *app, const struct spec *p,
                                               Orlop__Service *s, struct arena *a) {
    for (size_t i = 0; i < s->n_networks; i++) {
        const Orlop__ServiceNetwork *n = s->networks[i];
        if (!*n->ipv4_address && !*n->ipv6_address) continue;
        if (legacy_network_def(app, p, n->network) == spec_network(p, n->network)) continue;
        if (!(s = arena_copy(a, &s->base))) return NULL;
        s->networks[i]->ipv4_address = s->networks[i]->ipv6_address = "";
    }
    return s;
}

static void *alloc_pointers(struct arena *a, size_t n) {
    return arena_alloc(a, (n + 1) * sizeof(void *));
}

int job_app_make_run_request(const struct service *job, int64_t for_s, struct arena *a,
                             Orlop__AppRunRequest *ret, struct err *why) {
    if (!release_job_def(job))
        return err_say(why, -EBUSY, "the release that adds job %s has not been accepted",
                       job->name);
    const struct spec *p = release_job_spec(job);
    char full[TENANT_FULL_MAX];
    Orlop__App *app = arena_alloc(a, sizeof *app);
    Orlop__Service *run = make_run_service(job, for_s, a);
    auto_free bool *added = mem_zalloc(p->app->n_services * sizeof *added);
    if (!app || !run || !added) return -ENOMEM;
    orlop__app__init(app);
    app->name = p->app->name;
    app->tenant = p->app->tenant;
    app->services = alloc_pointers(a, p->app->n_services);
    app->networks = alloc_pointers(a, p->app->n_networks);
    app->volumes = alloc_pointers(a, p->app->n_volumes);
    app->secrets = alloc_pointers(a, p->app->n_secrets);
    app->configs = alloc_pointers(a, p->app->n_configs);
    if (!app->services || !app->networks || !app->volumes || !app->secrets || !app->configs)
        return -ENOMEM;
    app->services[app->n_services++] = run;
    for (size_t i = 0; i < app->n_services; i++) { /* the loop appends dependencies */
        add_dependencies(p, app->services[i], added, app);
        add_referenced_resources(job->app, p, app->services[i], app);
        if (i) app->services[i] = without_stale_addresses(job->app, p, app->services[i], a);
        if (!app->services[i]) return -ENOMEM;
    }
    orlop__app_run_request__init(ret);
    ret->app = app;
    ret->service = arena_strdup(a, tenant_full(app->tenant, run->name, full));
    return ret->service ? 0 : -ENOMEM;
}
