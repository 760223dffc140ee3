// SPDX-License-Identifier: Apache-2.0
/* One-off containers (`orlop run`). Each is a service with a private revision: the planner treats it normally, while
 * `up`, `scale` and updates ignore it. It lasts until it or its app is removed. It is never replaced, even if it is
 * rejected or loses its node, and a node drain waits for it. */
#include <errno.h>

#include "apply.h"
#include "apply_internal.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/model/standby.h"
#include "proto/model/value.h"
#include "proto/validate/check.h"
#include "scheduler/state/admission/quota_bytes.h"
#include "scheduler/state/apps/secret_store.h"
#include "scheduler/state/network/net.h"
#include "scheduler/state/policy.h"
#include "scheduler/state/quota_nodes.h"
#include "scheduler/state/release/standby_owner.h"

static Orlop__Service *oneoff_of(const Orlop__AppRunRequest *r) {
    char full[TENANT_FULL_MAX];
    for (size_t i = 0; r->app && i < r->app->n_services; i++) {
        Orlop__Service *s = r->app->services[i];
        if (str_eq(tenant_full(r->app->tenant, s->name, full), r->service) && s->oneoff &&
            s->replicas == 1)
            return s;
    }
    return NULL;
}

static int check_name_and_networks(const struct state *s, const struct app *a, const struct spec *p,
                                   const Orlop__Service *def, struct err *why) {
    char full[TENANT_FULL_MAX];
    if (map_get(&a->services, def->name) ||
        state_task_named(s, tenant_beside(a->name, def->container_name, full)))
        return err_say(why, -EEXIST, "container %s already exists", def->container_name);
    for (size_t i = 0; i < def->n_networks; i++) {
        const char *key = def->networks[i]->network;
        const struct network *n = state_network_of(s, p, key);
        if (!n || n->retired)
            return err_say(why, -ENOENT, "network %s does not exist yet: `orlop up` creates it",
                           key);
    }
    return 0;
}

/* The other services are only included so that references resolve. Their ports are already
 * published. */
static void keep_own_ports(Orlop__App *app, const char *service) {
    for (size_t i = 0; i < app->n_services; i++)
        if (!str_eq(app->services[i]->name, service)) app->services[i]->n_ports = 0;
}

/* A one-off that mounts the volumes of a standby group must stop with that group. */
static void inherit_lease(const struct app *a, const Orlop__App *app, Orlop__Service *oneoff) {
    struct standby_group g;
    oneoff->standby = NULL;
    standby_set_lease(oneoff, NULL);
    map_each (struct service, svc, &a->services) {
        const struct spec_service *owner = standby_owner_def(svc);
        if (owner && standby_group(owner->app, owner->def, &g) &&
            standby_service_uses_group_volume(&g, app, oneoff))
            standby_set_lease(oneoff, owner->def->standby);
    }
}

static int make_oneoff_spec(const struct state *s, const struct app *a,
                            const Orlop__AppRunRequest *r, const Orlop__Service *def,
                            struct spec **ret, struct err *why) {
    struct arena arena;
    arena_init(&arena, SPEC_BUDGET_BYTES);
    Orlop__App app = *r->app;
    struct spec *p = NULL;
    int e = secret_store_fill(s, &arena, &app, why);
    if (!e) e = check_app_kept(&app, why);
    if (!e) e = apply__check_manifest_complexity(s, &app, why);
    if (!e) e = spec_copy(&app, 0, &p);
    arena_fini(&arena);
    if (!e) keep_own_ports(p->app, def->name);
    if (!e) e = state_policy.complete_spec(s, p);
    for (size_t i = 0; !e && s->rules >= RULES_STANDBY && i < p->app->n_services; i++)
        if (str_eq(p->app->services[i]->name, def->name))
            inherit_lease(a, p->app, p->app->services[i]);
    if (!e) e = check_name_and_networks(s, a, p, def, why);
    if (!e && !s->admitted) e = state_policy.check_oneoff(s, a, p, def->name, why);
    if (!e) e = apply__choose_ports(s, p, NULL, why);
    if (!e) e = spec_seal(p);
    if (!e) e = quota_bytes_check(s, a, p, true, why);
    if (!e) e = apply__check_ports(s, p, why);
    if (e < 0)
        spec_unref(p);
    else
        *ret = p;
    return e;
}

/* Looks up the one-off's app, and builds its private revision. */
static int prepare_oneoff(const struct state *s, const Orlop__AppRunRequest *r,
                          const Orlop__Service *def, struct app **ret_app, struct spec **ret,
                          struct err *why) {
    char key[TENANT_FULL_MAX];
    struct app *a = def ? state_app(s, state_app_key(s, r->app, key)) : NULL;
    if (!def) return err_say(why, -EINVAL, "the request has no container to run");
    /* If the tenant was removed meanwhile, the key names an administrator's app. */
    if (a && *r->app->tenant && !str_eq(a->spec->app->tenant, r->app->tenant) &&
        s->rules >= RULES_GONE_MAKES_NOTHING)
        a = NULL;
    if (!a) return err_say(why, -ENOENT, "there is no app %s", r->app->name);
    if (a->removing) return err_say(why, -EBUSY, "app %s is being removed", r->app->name);
    *ret_app = a;
    return make_oneoff_spec(s, a, r, def, ret, why);
}

int apply__admits_oneoff(const struct state *s, const Orlop__AppRunRequest *r, struct err *why) {
    const Orlop__Service *def = oneoff_of(r);
    struct app *a;
    struct spec *p;
    int e = prepare_oneoff(s, r, def, &a, &p, why);
    if (e < 0) return e;
    const struct quota_nodes q = {a, p, def->name, r->logins, r->n_logins, false};
    e = apply__admit_capacity(s, &q, false, why);
    spec_unref(p);
    return e;
}

/* Quotas count a one-off as one container, so it cannot be global. Its service name is validated
 * because it becomes part of volume names. */
static int check_oneoff(const Orlop__Service *def, struct err *why) {
    if (!def) return err_say(why, -EINVAL, "the request has no container to run");
    if (def->oneoff->run) return err_say(why, -EINVAL, "only the scheduler can create job runs");
    if (def->mode != ORLOP__SERVICE__MODE__REPLICATED)
        return err_say(why, -EINVAL, "a one-off container must use replicated mode");
    return value_service(def->oneoff->service, why);
}

int apply_admits_run(const struct state *s, const Orlop__AppRunRequest *r, struct err *why) {
    int e = check_oneoff(oneoff_of(r), why);
    if (e < 0) return e;
    struct arena arena;
    arena_init(&arena, SPEC_BUDGET_BYTES);
    Orlop__App app = *r->app;
    e = secret_store_fill(s, &arena, &app, why);
    if (!e) e = check_app(&app, why);
    arena_fini(&arena);
    return e ? e : apply__admits_oneoff(s, r, why);
}

int apply__app_run(struct state *s, const Orlop__AppRunRequest *r, struct err *why) {
    const Orlop__Service *def = oneoff_of(r);
    struct app *a;
    struct spec *p;
    int e = prepare_oneoff(s, r, def, &a, &p, why);
    if (e < 0) return e;
    struct service *svc = NULL;
    struct credentials logins;
    e = credentials_merge(&a->logins, r->logins, r->n_logins, &logins, why);
    if (!e)
        e = apply__check_capacity(
            s, &(struct quota_nodes){a, p, def->name, r->logins, r->n_logins, false}, why);
    if (!e && state__add_service(s, a, def->name, &svc) < 0) e = -ENOMEM;
    if (e < 0) {
        credentials_fini(&logins);
        spec_unref(p);
        return e;
    }
    svc->oneoff = p;
    derived_index_container_names(svc->app, p);
    credentials_replace_with_merged(&a->logins, &logins);
    apply__update_quota_usage(a);
    svc->id = s->next_service++;
    state__bump(&svc->mod, &svc->mod_before, s->applied_idx);
    state__touch_service(s, svc);
    a->mod = s->applied_idx;
    state__emit(s, def->oneoff->run ? CHANGE_JOB_RUN : CHANGE_APP_RUN, a, svc, NULL,
                def->container_name);
    e = net_reserve(s, svc);
    return e < 0 ? e : net_settle_vips(s, svc);
}

int apply__drop_oneoff(struct state *s, struct service *svc) {
    svc->removed = true;
    state__bump(&svc->mod, &svc->mod_before, s->applied_idx);
    state__touch_service(s, svc);
    int r = net_settle_vips(s, svc);
    return r < 0 ? r : apply__prune_unwanted(s, svc);
}

int apply__run_remove(struct state *s, const Orlop__EntryRunRemove *e, struct err *why) {
    struct service *svc = state_service(s, e->app, e->service);
    if (!svc) return err_say(why, -ENOENT, "app %s has no service %s", e->app, e->service);
    if (!state__mod_is(svc->mod, svc->mod_before, e->mod, s->applied_idx))
        return err_say(why, -ESTALE, "service %s has changed meanwhile", svc->name);
    if (svc->removed || !rule_oneoff_over(svc))
        return err_say(why, -ECANCELED, "one-off %s has not finished", svc->name);
    return apply__drop_oneoff(s, svc);
}
