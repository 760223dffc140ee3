// SPDX-License-Identifier: Apache-2.0
#include "tenants.h"

#include <errno.h>

#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/model/docker_socket.h"
#include "proto/model/egress.h"
#include "proto/model/microvm.h"
#include "proto/model/value.h"
#include "proto/validate/check.h"
#include "proto/validate/route.h"
#include "scheduler/state/apps/leftovers.h"
#include "scheduler/state/apps/secret_store.h"
#include "scheduler/state/changes.h"
#include "scheduler/state/identities.h"
#include "scheduler/state/network_admin/net_standalone.h"
#include "scheduler/state/state_feature.h"
#include "untrusted.h"
#include "userns.h"

struct tenant {
    Orlop__Tenant m; /* first, for state_tenant(); its strings are below */
    char name[TENANT_NAME_MAX], isolation[16], cpuset[VALUE_CPUSET_MAX];
    char egress[EGRESS_POLICY_MAX], app[CHECK_NAME_MAX + 1];
    const char *hosts[]; /* the strings follow the array */
};

int tenants_prefix_volume_names(const struct state *s, struct spec *p) {
    char full[TENANT_FULL_MAX];
    if (!*p->app->tenant || !state_tenant(s, p->app->tenant)) return 0;
    for (size_t i = 0; i < p->app->n_volumes; i++) {
        Orlop__Volume *v = p->app->volumes[i];
        v->name = arena_strdup(&p->arena, tenant_full(p->app->tenant, tenant_bare(v->name), full));
        if (!v->name) return -ENOMEM;
    }
    return 0;
}

static void hide_host_docker_socket(const Orlop__Service *d) {
    static char nowhere[] = DOCKER_SOCKET_NOWHERE;
    for (size_t i = 0; i < d->n_mounts; i++) {
        if (!docker_socket_is(d, d->mounts[i])) continue;
        d->mounts[i]->source = nowhere;
        d->mounts[i]->is_socket = true;
    }
}

static int refuse_isolation(const Orlop__Tenant *t, const Orlop__Service *d, const char *isolation,
                            struct err *why) {
    return err_say(why, -EPERM, "service %s: tenant %s must not have isolation: %s, but %s",
                   d->name, t->name, isolation, t->isolation);
}

int tenants_enforce_isolation(const struct state *s, const Orlop__App *app, struct err *why) {
    const Orlop__Tenant *t = *app->tenant ? state_tenant(s, app->tenant) : NULL;
    if (*app->tenant) pb_forget_unknown((ProtobufCMessage *) (uintptr_t) &app->base);
    for (size_t i = 0; *app->tenant && i < app->n_services; i++)
        hide_host_docker_socket(app->services[i]);
    for (size_t i = 0; t && *t->isolation && i < app->n_services; i++) {
        Orlop__Service *d = app->services[i];
        if (*d->isolation && !str_eq(d->isolation, t->isolation))
            return refuse_isolation(t, d, d->isolation, why);
        d->isolation = t->isolation;
    }
    tenant_userns_apply_to_services(t, app);
    return 0;
}

/* A default above the quota would fit no service, and a limit below the reservation is invalid. */
static uint64_t default_limit(uint64_t value, uint64_t quota, uint64_t reservation) {
    if (quota && value > quota) value = quota;
    return value && reservation > value ? reservation : value;
}

int tenants_set_default_limits(const struct state *s, const Orlop__App *app, struct arena *a) {
    const Orlop__Tenant *t = *app->tenant ? state_tenant(s, app->tenant) : NULL;
    if (!t || (!t->default_cpu_millis && !t->default_memory_bytes)) return 0;
    for (size_t i = 0; i < app->n_services; i++) {
        Orlop__Service *d = app->services[i];
        Orlop__Resources *r = d->resources ? d->resources : arena_alloc(a, sizeof *r);
        if (!r) return -ENOMEM;
        if (!d->resources) orlop__resources__init(d->resources = r);
        if (!r->cpu_limit_millis)
            r->cpu_limit_millis =
                default_limit(t->default_cpu_millis, t->cpu_millis, r->cpu_reservation_millis);
        if (!r->memory_limit_bytes)
            r->memory_limit_bytes = default_limit(t->default_memory_bytes, t->memory_bytes,
                                                  r->memory_reservation_bytes);
    }
    return 0;
}

int tenants_check_isolation(const struct state *s, const char *tenant, const Orlop__Service *d,
                            const Orlop__Service *old, struct err *why) {
    const Orlop__Tenant *t = *tenant ? state_tenant(s, tenant) : NULL;
    const bool machine = microvm_wanted(d);
    if (!t || !*t->isolation || s->rules < RULES_ISOLATION_HOLDS) return 0;
    if (machine == str_eq(t->isolation, "microvm") || (old && machine == microvm_wanted(old)))
        return 0;
    return refuse_isolation(t, d, machine ? "microvm" : "container", why);
}

int tenants_for_each_image(const Orlop__App *app, const char *const *only, size_t n_only,
                           tenants_image ask, void *ctx, struct err *why) {
    int r = 0;
    for (size_t i = 0; r == 0 && i < app->n_services; i++) {
        const Orlop__Service *d = app->services[i];
        bool selected = n_only == 0;
        for (size_t k = 0; k < n_only; k++) selected |= str_eq(only[k], d->name);
        if (!selected) continue;
        r = ask(ctx, d, d->image, d->image_digest, why);
        for (size_t k = 0; r == 0 && k < d->n_mounts; k++)
            if (d->mounts[k]->kind == ORLOP__MOUNT__KIND__IMAGE)
                r = ask(ctx, d, d->mounts[k]->source, d->mounts[k]->image_digest, why);
    }
    return r;
}

static int check_pinned(void *ctx, const Orlop__Service *d, const char *image, const char *digest,
                        struct err *why) {
    const Orlop__App *app = ctx;
    if (*digest) return 0;
    return err_say(why, -EPERM,
                   "service %s: tenant %s must pin image %.200s by digest: deploy with `orlop up`, "
                   "which does that",
                   d->name, app->tenant, image);
}

int tenants_check_images_pinned(const Orlop__App *app, const char *const *only, size_t n_only,
                                struct err *why) {
    void *ctx = (void *) (uintptr_t) app;
    return *app->tenant ? tenants_for_each_image(app, only, n_only, check_pinned, ctx, why) : 0;
}

/* --- writes ---------------------------------------------------------------------------------- */

static int validate_tenant(const Orlop__Tenant *m, struct err *why) {
    if (!check_is_app_name(m->name))
        return err_say(why, -EINVAL,
                       "invalid tenant name \"%.80s\": use lower-case letters, digits, - and _",
                       m->name);
    if (*m->isolation && !str_eq(m->isolation, "container") && !str_eq(m->isolation, "microvm"))
        return err_say(why, -EINVAL, "isolation \"%.40s\" is not microvm, container or any",
                       m->isolation);
    if (*m->app && !check_is_app_name(m->app))
        return err_say(why, -EINVAL, "invalid app name \"%.80s\"", m->app);
    if (*m->cpuset &&
        (strlen(m->cpuset) >= VALUE_CPUSET_MAX || !value_cpuset_is_within(m->cpuset, m->cpuset)))
        return err_say(why, -EINVAL, "invalid cpuset \"%.40s\": use a list such as 0-2,5, or all",
                       m->cpuset);
    if (m->paused_ttl_ms > INT32_MAX * UINT64_C(1000))
        return err_say(why, -EINVAL, "the lifetime of paused sandboxes is too long");
    if (m->n_hosts > ROUTE_TENANT_HOSTS_MAX)
        return err_say(why, -EINVAL, "a tenant has at most %d hosts", ROUTE_TENANT_HOSTS_MAX);
    int r = egress_check(m->egress, why);
    for (size_t i = 0; !r && i < m->n_hosts; i++) r = route_check_host_pattern(m->hosts[i], why);
    return r;
}

static struct tenant *new_tenant(const Orlop__Tenant *m) {
    size_t bytes = sizeof(struct tenant);
    for (size_t i = 0; i < m->n_hosts; i++) bytes += sizeof(char *) + strlen(m->hosts[i]) + 1;
    struct tenant *t = mem_zalloc(bytes);
    if (!t) return NULL;
    char *text = (char *) &t->hosts[m->n_hosts];
    for (size_t i = 0; i < m->n_hosts; i++) {
        t->hosts[i] = text;
        text = mempcpy(text, m->hosts[i], strlen(m->hosts[i]) + 1);
    }
    return t;
}

int tenants_validate_and_store(struct state *s, const Orlop__Tenant *m, struct err *why) {
    int r = validate_tenant(m, why);
    if (r < 0) return r;
    struct tenant *old = map_get(&s->tenants, m->name);
    if (!old && map_len(&s->tenants) >= TENANTS_MAX)
        return err_say(why, -ENOSPC, "the limit of %d tenants is reached", TENANTS_MAX);
    struct tenant *t = new_tenant(m);
    if (!t) return -ENOMEM;
    const Orlop__Tenant fresh = ORLOP__TENANT__INIT; /* drops unknown fields from newer versions */
    snprintf(t->name, sizeof t->name, "%s", m->name);
    snprintf(t->isolation, sizeof t->isolation, "%s", m->isolation);
    snprintf(t->cpuset, sizeof t->cpuset, "%s", m->cpuset);
    snprintf(t->app, sizeof t->app, "%s", m->app);
    snprintf(t->egress, sizeof t->egress, "%s", m->egress);
    t->m = *m;
    t->m.base = fresh.base;
    t->m.name = t->name;
    t->m.userns = tenant_userns_intern(m->userns);
    t->m.isolation = t->isolation;
    t->m.cpuset = t->cpuset;
    t->m.app = t->app;
    t->m.egress = t->egress;
    t->m.hosts = t->hosts;
    r = map_set(&s->tenants, t->name, t);
    mem_free(r < 0 ? t : old);
    return r;
}

/* Marks the tenant's networks as changed, so that nodes receive its new limits and policy. */
static void mark_networks_changed(struct state *s, const char *tenant) {
    struct network *n;
    for (size_t i = 0; (n = index_next(&s->networks, &i));)
        if (str_eq(n->tenant, tenant)) state__touch_network(s, n);
}

static int set_tenant_lock(struct state *s, const Orlop__TenantSetRequest *r, struct err *why) {
    struct tenant *t = map_get(&s->tenants, r->wanted->name);
    if (!t || r->access > ORLOP__TENANT_SET_REQUEST__ACCESS__UNLOCK)
        return err_say(why, -EINVAL, "`access` must be LOCK or UNLOCK, for an existing tenant");
    t->m.locked = r->access == ORLOP__TENANT_SET_REQUEST__ACCESS__LOCK;
    return 0;
}

int apply__tenant_set(struct state *s, const Orlop__TenantSetRequest *r, struct err *why) {
    if (!r->wanted) return err_say(why, -EINVAL, "the request has no tenant");
    const Orlop__Tenant *old = state_tenant(s, r->wanted->name);
    if (old && r->create) return err_say(why, -EEXIST, "tenant %s already exists", old->name);
    if (!old && !r->create)
        return err_say(why, -ENOENT, "there is no tenant %.64s", r->wanted->name);
    if (r->access) return set_tenant_lock(s, r, why);
    int e = untrusted_check(r->wanted, old, why);
    if (e < 0) return e;
    Orlop__Tenant m = *r->wanted;
    m.locked = old && old->locked;
    m.created_unix_ms = old ? old->created_unix_ms : s->now_ms;
    tenant_userns_assign(s, old, &m);
    mark_networks_changed(s, m.name);
    return tenants_validate_and_store(s, &m, why);
}

/* Leftover volumes would be visible to a later tenant with the same name. */
static int check_tenant_has_no_volumes(const struct state *s, const char *name, struct err *why) {
    char own[TENANT_FULL_MAX];
    const char *volume, *first = NULL;
    tenant_full(name, "", own);
    for (size_t i = 0; s->rules >= RULES_TENANT_IS_EMPTY && map_next(&s->homes, &i, &volume, NULL);)
        if (tenant_same(own, volume) && (!first || strcmp(volume, first) < 0)) first = volume;
    if (!first) return 0;
    /* Strip the suffix that identifies a copy (locality.h). */
    snprintf(own, sizeof own, "%.*s", (int) strcspn(first, "/"), first);
    return state_tenant_in_use(why, name, "volumes", "volume rm", own);
}

/* Returns -EBUSY if the tenant still owns anything. */
static int check_tenant_owns_nothing(const struct state *s, const char *name, struct err *why) {
    void *value;
    map_each (const struct app, a, &s->apps) {
        if (!str_eq(a->spec->app->tenant, name)) continue;
        if (sandbox_is_app(a->spec->app)) continue; /* the sandboxes feature reports these */
        if (!a->removing) return state_tenant_in_use(why, name, "apps", "down -p", a->name);
        if (leftovers_only(a))
            return err_say(why, -EBUSY,
                           "tenant %s has containers on node %s, which is down: start the node, or "
                           "remove it with `orlop node rm`",
                           name, leftovers_node_if_only_leftovers(a)->name);
        return err_say(why, -EBUSY, "tenant %s has apps: %s is still being removed", name,
                       tenant_bare(a->name));
    }
    list_each_entry (const struct network, n, &s->standing, app_link) {
        if (!str_eq(n->tenant, name)) continue;
        /* The sandbox network is removed with the last sandbox, so report the sandboxes instead. */
        const bool isolated = net_definition(n) && net_definition(n)->isolated;
        int e = isolated ? STATE_FEATURES_CALL(check_tenant_removal, s, name, why) : 0;
        if (!e && isolated && s->rules >= RULES_SANDBOX_RECIPES)
            continue; /* it goes with the tenant */
        return e ? e : state_tenant_in_use(why, name, "networks", "network rm", n->name);
    }
    for (size_t i = 0; map_next(&s->contents, &i, NULL, &value);) {
        const Orlop__StoredContent *c = ((const struct stored_content *) value)->m;
        if (str_eq(c->tenant, name))
            return state_tenant_in_use(why, name, "secrets or configs",
                                       c->config ? "secret rm --config" : "secret rm", c->name);
    }
    int e = STATE_FEATURES_CALL(check_tenant_removal, s, name, why);
    return e ? e : check_tenant_has_no_volumes(s, name, why);
}

int apply__tenant_remove(struct state *s, const Orlop__TenantRemoveRequest *r, struct err *why) {
    struct tenant *t = map_get(&s->tenants, r->name);
    if (!t) return err_say(why, -ENOENT, "there is no tenant %.64s", r->name);
    int e = check_tenant_owns_nothing(s, t->name, why);
    if (!e) e = identities_forget_tenant(s, t->name);
    if (e < 0) return e;
    STATE_FEATURES_NOTIFY(tenant_removed, s, t->name);
    mem_free(map_del(&s->tenants, t->name));
    return 0;
}

/* --- snapshots ------------------------------------------------------------------------------- */

int tenants_save_state(struct arena *a, const struct state *s, Orlop__Snapshot *out) {
    void *value;
    out->tenants = arena_alloc(a, (map_len(&s->tenants) + 1) * sizeof *out->tenants);
    if (!out->tenants) return -ENOMEM;
    for (size_t i = 0; map_next(&s->tenants, &i, NULL, &value);)
        out->tenants[out->n_tenants++] = &((struct tenant *) value)->m;
    return 0;
}

int tenants_after_restore(struct state *s, struct map *before, bool with_people) {
    void *value;
    int r = 0;
    for (size_t i = 0; map_next(before, &i, NULL, &value);) {
        const Orlop__Tenant *was = &((struct tenant *) value)->m, *is = state_tenant(s, was->name);
        if (!r && with_people && !(is && is->created_unix_ms == was->created_unix_ms))
            r = identities_forget_tenant(s, was->name);
        mem_free(value);
    }
    map_fini(before);
    return r;
}

void tenants_clamp_times(struct state *s) {
    void *value;
    for (size_t i = 0; map_next(&s->tenants, &i, NULL, &value);) {
        Orlop__Tenant *t = &((struct tenant *) value)->m;
        if (t->created_unix_ms > s->now_ms) t->created_unix_ms = s->now_ms;
    }
}

void tenants_fini(struct state *s) {
    void *value;
    for (size_t i = 0; map_next(&s->tenants, &i, NULL, &value);) mem_free(value);
    map_fini(&s->tenants);
}
