// SPDX-License-Identifier: Apache-2.0
/* The tenants feature: tenant methods, request limits and admission of apps. */

#include <errno.h>
#include <stdio.h>

#include "proto/base/str.h"
#include "proto/model/defaults.h"
#include "proto/model/microvm.h"
#include "request_limit.h"
#include "scheduler/api/api.h"
#include "scheduler/api/scope.h"
#include "scheduler/features/descriptors.h"
#include "scheduler/features/tenants/state/quota.h"
#include "scheduler/problems/limits.h"
#include "scheduler/session/agents.h"
#include "scheduler/state/identities.h"
#include "scheduler/state/rules.h"
#include "state/tenants.h"
#include "state/untrusted.h"

static Orlop__Tenant *current_usage(struct sched *s, struct arena *a, const char *tenant) {
    struct quota_use u;
    Orlop__Tenant *m = pb_new(a, tenant);
    if (!m) return NULL;
    if (quota_total_usage(&s->state, tenant, &u) < 0) return NULL;
    m->cpu_millis = u.cpu_millis;
    m->memory_bytes = u.memory_bytes;
    m->disk_bytes = u.disk_bytes;
    m->tasks = (uint32_t) u.tasks;
    m->volumes = (uint32_t) u.volumes;
    m->ports = (uint32_t) u.ports;
    m->requests = request_limit_used_last_second(s, tenant);
    feature_each (f, tenant_counts) f->tenant_counts(&s->state, tenant, m);
    return m;
}

/* Returns a copy of T with defaults for its unset limits. */
static Orlop__Tenant *wanted(struct arena *a, const Orlop__Tenant *t) {
    Orlop__Tenant *m = arena_alloc(a, sizeof *m);
    if (!m) return NULL;
    *m = *t;
    m->requests = request_limit_of(t);
    if (!m->connections) m->connections = DEFAULT_TENANT_CONNECTIONS;
    return m;
}

/* Whether A has plain containers, or would start some after a restart. */
static bool has_non_vm_containers(const struct app *a) {
    map_each (const struct service, svc, &a->services) {
        const struct spec_service *wanted = rule_wanted(svc);
        const struct spec_service *newest = wanted ? spec_find(a->spec, svc->name) : NULL;
        if (wanted && !microvm_wanted(wanted->def)) return true;
        if (newest && !microvm_wanted(newest->def)) return true; /* its update may be retried */
        list_each_entry (const struct task, t, &svc->tasks, service_link)
            if (t->holds && !microvm_wanted(t->def->def)) return true;
    }
    return false;
}

static int add_app_and_user_names(const struct state *s, struct arena *a, Orlop__TenantInfo *m) {
    const Orlop__StoredPrincipal *p;
    void *value;
    m->apps = arena_alloc(a, (map_len(&s->apps) + 1) * sizeof *m->apps);
    m->people = arena_alloc(a, (map_len(&s->identities.principals) + 1) * sizeof *m->people);
    m->apps_on_shared_kernel = arena_alloc(a, (map_len(&s->apps) + 1) * sizeof *m->apps);
    if (!m->apps || !m->people || !m->apps_on_shared_kernel) return -ENOMEM;
    for (size_t i = 0; map_next(&s->apps, &i, NULL, &value);) {
        const Orlop__App *app = ((const struct app *) value)->spec->app;
        if (!str_eq(app->tenant, m->wanted->name)) continue;
        m->apps[m->n_apps++] = app->name;
        if (str_eq(m->wanted->isolation, "microvm") && has_non_vm_containers(value))
            m->apps_on_shared_kernel[m->n_apps_on_shared_kernel++] = app->name;
    }
    for (size_t i = 0; (p = identities_next(&s->identities.principals, &i));)
        if (!p->removed_unix_ms && str_eq(p->tenant, m->wanted->name))
            m->people[m->n_people++] = p->name;
    return 0;
}

static Orlop__TenantInfo *build_tenant_info(struct sched *s, struct arena *a,
                                            const Orlop__Tenant *t) {
    Orlop__TenantInfo *m = pb_new(a, tenant_info);
    if (!m) return NULL;
    m->wanted = wanted(a, t);
    m->used = current_usage(s, a, t->name);
    m->image_bytes = agents_image_bytes(s->agents, t->name);
    return m->wanted && m->used && add_app_and_user_names(&s->state, a, m) == 0 ? m : NULL;
}

static void list_tenants(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req) {
    const Orlop__TenantListRequest *r = (const void *) req;
    Orlop__TenantListAnswer m = ORLOP__TENANT_LIST_ANSWER__INIT;
    Orlop__Snapshot all = ORLOP__SNAPSHOT__INIT;
    struct arena a;
    const char *only = *r->name ? r->name : r->tenant;
    bool others = *r->tenant && !str_eq(only, r->tenant);
    if (*only && (others || !state_tenant(&s->state, only))) {
        bus_fail(stream, -ENOENT, "no such tenant: %.64s", only);
        return;
    }
    arena_init(&a, API_BUDGET_BYTES);
    m.own = *r->tenant != 0;
    m.tenants = arena_alloc(&a, (map_len(&s->state.tenants) + 1) * sizeof *m.tenants);
    bool ok = m.tenants && tenants_save_state(&a, &s->state, &all) == 0;
    for (size_t i = 0; ok && i < all.n_tenants; i++) {
        if (*only && !str_eq(only, all.tenants[i]->name)) continue;
        m.tenants[m.n_tenants] = build_tenant_info(s, &a, all.tenants[i]);
        ok = m.tenants[m.n_tenants++] != NULL;
    }
    if (ok)
        bus_respond_pb(stream, &m.base);
    else
        bus_fail(stream, -ENOMEM, "out of memory");
    arena_fini(&a);
}

static int admit_images(const struct sched *, const Orlop__App *app, const char *const *only,
                        size_t n_only, struct err *why) {
    return tenants_check_images_pinned(app, only, n_only, why);
}

static int prepare_app(const struct state *s, const Orlop__App *app, struct arena *a,
                       struct err *why) {
    int r = untrusted_check_app_egress(s, app, why);
    if (!r) r = tenants_enforce_isolation(s, app, why);
    if (!r && tenants_set_default_limits(s, app, a) < 0) r = err_set(why, -ENOMEM, "app");
    return r;
}

static int check_unlocked(const struct state *s, const char *tenant, struct err *why) {
    const Orlop__Tenant *t = state_tenant(s, tenant);
    if (!t || !t->locked) return 0;
    return err_say(why, -EPERM, "tenant %s is locked; an administrator can unlock it", t->name);
}

static int admit_request(struct sched *s, const struct scope *q, bool writes, struct err *why) {
    int r = q->own ? check_unlocked(&s->state, q->tenant, why) : 0;
    return r < 0 ? r : request_limit_admit(s, q, writes, why);
}

static int check_client_tenant_unlocked(void *state, const char *asker, struct err *why) {
    char tenant[TENANT_NAME_MAX];
    if (!str_ends(asker, SCOPE_TENANT_SUFFIX)) return 0;
    snprintf(tenant, sizeof tenant, "%.*s", (int) strcspn(asker, SCOPE_TENANT_SUFFIX), asker);
    return check_unlocked(state, tenant, why);
}

static bool has_locked_tenant(const struct state *s) {
    const char *name;
    for (size_t i = 0; map_next(&s->tenants, &i, &name, NULL);)
        if (state_tenant(s, name)->locked) return true;
    return false;
}

/* Ends the sessions that were open before a lock, such as `exec` and `logs --follow`. */
static void close_streams_of_locked_tenants(struct sched *s, bool) {
    if (s->bus && has_locked_tenant(&s->state))
        bus_check_askers(s->bus, check_client_tenant_unlocked, &s->state);
}

static int add_tenant_limits_to_task(const struct task *t, struct arena *, Orlop__TaskSpec *out) {
    const Orlop__Tenant *tenant = state_tenant(t->service->app->state, t->spec->app->tenant);
    if (!tenant) return 0;
    out->device_bytes = tenant->device_bytes;
    out->id_range = tenant->id_range;
    out->disk_bytes = tenant->disk_bytes;
    out->cpuset = tenant->cpuset;
    return 0;
}

static const struct method_binding methods[] = {
    {ORLOP__METHOD__TENANT_SET, .entry = ORLOP__ENTRY__WHAT_TENANT_SET},
    {ORLOP__METHOD__TENANT_REMOVE, .entry = ORLOP__ENTRY__WHAT_TENANT_REMOVE},
    {ORLOP__METHOD__TENANT_LIST, .handler = list_tenants},
    {0},
};

static void check_tenant_limit(struct sched *s, const struct problem_sink *to) {
    static const struct limit_def limit = {"tenants", "tenants",
                                           "remove unused ones with `orlop tenant rm`"};
    limit_check(to, &limit, (struct limit_usage){map_len(&s->state.tenants), TENANTS_MAX});
}

const struct feature tenants_feature = {
    .methods = methods,
    .data_size = sizeof(struct map), /* request_limit.c */
    .fini = request_limit_fini,
    .tick = close_streams_of_locked_tenants,
    .admit_request = admit_request,
    .admit_images = admit_images,
    .prepare_app = prepare_app,
    .cluster_problems = check_tenant_limit,
    .view_task = add_tenant_limits_to_task,
};
