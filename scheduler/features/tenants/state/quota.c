// SPDX-License-Identifier: Apache-2.0
#include "quota.h"

#include <errno.h>
#include <stdio.h>

#include "proto/base/str.h"
#include "proto/model/microvm.h"
#include "proto/model/template.h"
#include "quota_disk.h"
#include "quota_lingering.h"
#include "quota_math.h"
#include "quota_stopped.h"
#include "quota_volumes.h"
#include "scheduler/state/apps/job_state.h"
#include "scheduler/state/release/legacy.h"
#include "scheduler/state/release/release.h"
#include "scheduler/state/rules.h"
#include "scheduler/state/shares.h"
#include "scheduler/state/swap_locks.h"
#include "tenants.h"

/* STOPPED may be NULL. */
static void add_service_usage(const struct state *s, struct quota_use *u, const Orlop__Service *d,
                              size_t nodes, const struct quota_stopped *stopped) {
    static const Orlop__Resources none = ORLOP__RESOURCES__INIT;
    const Orlop__Resources *r = d->resources ? d->resources : &none;
    uint64_t replicas = quota_replicas(d, nodes);
    uint64_t running =
        replicas - (stopped ? quota_stopped_count_replicas(stopped, d, replicas) : 0);
    quota_add(&u->tasks, 1, replicas);
    quota_add(&u->cpu_millis, r->cpu_limit_millis, running);
    quota_add(&u->memory_bytes, r->memory_limit_bytes, running);
    quota_add(&u->disk_bytes, quota_disk_of_task(s, d), replicas);
    quota_add(&u->ports, d->n_ports, 1);
    if (s->rules >= RULES_ROUTES) quota_add(&u->routed, d->n_routes, replicas);
    for (size_t i = 0; i < d->n_mounts; i++)
        if (d->mounts[i]->kind == ORLOP__MOUNT__KIND__VOLUME && !*d->mounts[i]->source)
            quota_add(&u->volumes, 1, replicas);
}

/* A volume whose name has the slot placeholder counts once per replica. */
static uint64_t count_volume_instances(const Orlop__App *a, const Orlop__Volume *v, size_t nodes) {
    uint64_t n = 0;
    if (v->external || !template_has(v->name, TEMPLATE_TASK_SLOT)) return !v->external;
    for (size_t i = 0; i < a->n_services; i++) {
        const Orlop__Service *d = a->services[i];
        for (size_t k = 0; k < d->n_mounts; k++)
            if (d->mounts[k]->kind == ORLOP__MOUNT__KIND__VOLUME &&
                str_eq(d->mounts[k]->source, v->key)) {
                n += quota_replicas(d, nodes);
                break;
            }
    }
    return n;
}

/* Older state versions count the volumes that manifests declare, instead of those on nodes. */
static bool counts_declared_volumes(const struct state *s) {
    return s->rules < RULES_VOLUMES_ON_NODES;
}

static void add_app_usage(const struct state *s, struct quota_use *u, const Orlop__App *a,
                          struct quota_stopped stopped) {
    size_t nodes = map_len(&s->nodes);
    u->apps += s->rules < RULES_SANDBOX_RECIPES || !sandbox_is_app(a);
    for (size_t i = 0; i < a->n_services; i++)
        add_service_usage(s, u, a->services[i], nodes, &stopped);
    for (size_t i = 0; counts_declared_volumes(s) && i < a->n_volumes; i++) {
        uint64_t n = count_volume_instances(a, a->volumes[i], nodes);
        u->volumes += n;
        quota_add(&u->disk_bytes, quota_disk_of_volume(a, a->volumes[i], n, nodes), 1);
    }
    for (size_t i = 0; i < a->n_networks; i++) u->networks += !a->networks[i]->external;
}

static void raise_to(uint64_t *value, uint64_t least) {
    if (*value < least) *value = least;
}

/* Counts the largest of A's claims for each resource, so that its candidate can be accepted. The containers of the
 * accepted release count as lingering ones. */
static void add_claimed_usage(const struct app *a, struct quota_use *u,
                              struct quota_stopped stopped) {
    const struct quota_use others = *u;
    const struct spec *p;
    for (size_t i = 0; (p = release_claim(a, i)); i++) {
        if (p != a->spec && p == a->release.accepted) continue;
        struct quota_use with = others;
        add_app_usage(a->state, &with, p->app, stopped);
        raise_to(&u->cpu_millis, with.cpu_millis);
        raise_to(&u->memory_bytes, with.memory_bytes);
        raise_to(&u->disk_bytes, with.disk_bytes);
        raise_to(&u->tasks, with.tasks);
        raise_to(&u->volumes, with.volumes);
        raise_to(&u->networks, with.networks);
        raise_to(&u->apps, with.apps);
        raise_to(&u->routed, with.routed);
        if (i == 0) u->ports = with.ports; /* quota_lingering_ports() has the rest */
    }

    if ((p = legacy_requested(a->spec))) {
        struct quota_use with = others;
        add_app_usage(a->state, &with, p->app, stopped);
        raise_to(&u->routed, with.routed);
    }
}

static bool has_volume(const struct spec *p, const char *name) {
    for (size_t i = 0; i < p->app->n_volumes; i++)
        if (str_eq(p->app->volumes[i]->name, name)) return true;
    return false;
}

/* Searches the manifest directly, because P may not be sealed yet. */
static const Orlop__Service *find_service(const struct spec *p, const char *name) {
    for (size_t i = 0; i < p->app->n_services; i++)
        if (str_eq(p->app->services[i]->name, name)) return p->app->services[i];
    return NULL;
}

/* P is the one-off's revision. Volumes that it shares with its app are not counted twice. */
static void add_oneoff_usage(struct quota_use *u, const struct app *a, const struct spec *p,
                             const char *service) {
    const Orlop__Service *d = find_service(p, service);
    if (d) add_service_usage(a->state, u, d, 1, NULL);
    for (size_t i = 0; counts_declared_volumes(a->state) && i < p->app->n_volumes; i++) {
        const Orlop__Volume *v = p->app->volumes[i];
        if (v->external || has_volume(a->spec, v->name)) continue;
        u->volumes++;
        quota_add(&u->disk_bytes, v->size_bytes, 1);
    }
}

static void add_all_oneoff_usage(struct quota_use *u, const struct app *a) {
    map_each (const struct service, svc, &a->services)
        if (svc->oneoff && !svc->removed && !rule_oneoff_over(svc))
            add_oneoff_usage(u, a, svc->oneoff, svc->name);
}

/* The swap of an administrator's test restore into APP, or NULL. A tenant can set App.verification, but not this. */
static const Orlop__Swap *test_restore_of(const struct state *s, const Orlop__App *app) {
    char key[TENANT_FULL_MAX];
    const Orlop__Swap *w =
        app->verification ? snaps_find_app_swap(s, tenant_full(app->tenant, app->name, key)) : NULL;
    return w && w->verification && !snaps_swap_is_over(w) ? w : NULL;
}

/* As quota_sum(), after the request STARTING (may be NULL). */
static void sum_apps(const struct state *s, const char *tenant, const struct app *but,
                     const struct starting *starting, struct quota_use *ret) {
    *ret = (struct quota_use){0};
    map_each (const struct app, a, &s->apps) {
        if (a->removing || !str_eq(a->spec->app->tenant, tenant)) continue;
        const Orlop__Swap *test = test_restore_of(s, a->spec->app);
        if (a != but && !(test && test->revision == state_revision(a)))
            add_claimed_usage(a, ret, quota_stopped_context(a, starting));
        add_all_oneoff_usage(ret, a);
    }
    list_each (it, &s->standing)
        ret->networks += str_eq(list_entry(it, struct network, app_link)->tenant, tenant);
}

void quota_sum(const struct state *s, const char *tenant, const struct app *but,
               struct quota_use *ret) {
    sum_apps(s, tenant, but, NULL, ret);
}

/* A service needs a limit for each resource that has a quota, or its usage cannot be summed. */
static int check_required_limits_are_set(const struct state *s, const Orlop__Tenant *t,
                                         const Orlop__Service *d, struct err *why) {
    const Orlop__Resources *r = d->resources;
    if (t->disk_bytes && s->rules >= RULES_SHARES && !(r && r->root_bytes))
        return err_say(
            why, -EDQUOT,
            "service %s predates the disk quota of tenant %s: run `orlop up` to give it a limit",
            d->oneoff ? d->oneoff->service : d->name, t->name);
    const char *what = t->cpu_millis && (!r || !r->cpu_limit_millis)       ? "cpus"
                       : t->memory_bytes && (!r || !r->memory_limit_bytes) ? "memory"
                                                                           : NULL;
    if (!what) return 0;
    return err_say(why, -EDQUOT,
                   "service %s has no %s limit, which the quota of tenant %s requires: set "
                   "deploy.resources.limits.%s",
                   d->oneoff ? d->oneoff->service : d->name, what, t->name, what);
}

/* A tenant's usage after a proposed change (`wants`) and before it (`has`). */
struct balance {
    const Orlop__Tenant *t;
    struct quota_use wants, has;
    struct quota_lingering left;        /* the lingering part of `has` */
    struct quota_volumes volumes, next; /* before and after the change */
    uint32_t rules;
    uint64_t yielded_bytes; /* disk space of old job runs, which can be reclaimed */
    bool adds_nothing;      /* allow unchanged or lower usage, even over quota */
    /* A service or the volumes grow. An unchanged total is then not exempt: the resources that are
     * given up linger for a while, so repeating such changes would raise the real usage. */
    bool grows;
};

/* One quota. */
struct line {
    const char *what;
    uint64_t wants, may, has;
    uint64_t unit;
    const char *unit_name;
    bool is_held; /* lingering containers count towards it */
};

static double in_display_units(const struct line *l, uint64_t n) {
    uint64_t whole = n / l->unit;
    return l->unit == 1000 ? (double) n / 1000 : (double) whole;
}

/* Writes a clause for the error message about usage beyond the apps' desired state, or "". */
static void describe_lingering_usage(const struct balance *b, const struct line *l, char *ret,
                                     size_t size) {
    char name[STATE_NAME_MAX], more[32] = "";
    const struct quota_lingering *left = &b->left;
    bool disk = str_eq(l->what, "disk"), volumes = str_eq(l->what, "volumes");
    const char *unused = disk                                        ? b->volumes.sized
                         : volumes && b->rules >= RULES_VOLUMES_LEFT ? b->volumes.one
                                                                     : NULL;
    const char *key = unused ? unused : disk ? b->next.shrunk : NULL;
    const char *volume = key ? tenant_bare(key) : "";
    *ret = 0;
    if (left->n > 1) snprintf(more, sizeof more, " and %zu more", left->n - 1);
    if (key)
        snprintf(ret, size, ", including volume %.*s, which %s", (int) strcspn(volume, "/"), volume,
                 unused ? "no app uses" : "was larger before");
    else if (disk && left->ended)
        snprintf(ret, size, ", including %s, which has exited: `orlop rm` removes it",
                 state_task_name(left->ended, name));
    else if (disk && left->larger)
        snprintf(ret, size, ", including older files of %s: `orlop stop` and `rm` remove them",
                 state_task_name(left->larger, name));
    else if (left->n && l->is_held)
        snprintf(ret, size, ", including %s%s, still being removed",
                 state_task_name(left->one, name), more);
}

static int report_exceeded(const struct balance *b, const struct line *l, struct err *why) {
    char by[STATE_NAME_MAX + 64];
    describe_lingering_usage(b, l, by, sizeof by);
    return err_say(why, -EDQUOT,
                   "this would exceed the quota of %s of tenant %s: %.10g of %.10g%s; %.10g%s in "
                   "use%s",
                   l->what, b->t->name, in_display_units(l, l->wants), in_display_units(l, l->may),
                   l->unit_name, in_display_units(l, l->has), l->unit_name, by);
}

/* If FORGIVEN, usage that does not grow counts as 0. Volumes outlive their apps, so a tenant that
 * has too many must still be able to update. */
static uint64_t zero_if_not_growing(bool forgiven, uint64_t wants, uint64_t has) {
    return forgiven && wants <= has ? 0 : wants;
}

static int check_volume_copy_limits(const struct balance *b, struct err *why) {
    const struct quota_volumes *v = &b->next;
    if (v->copies <= b->volumes.copies) return 0;
    if (v->copies > QUOTA_COPIES_MAX)
        return err_say(
            why, -EDQUOT,
            "tenant %s would have %lu volumes, with each node's copy counted; at most %d",
            b->t->name, (unsigned long) v->copies, QUOTA_COPIES_MAX);
    if (v->copies + v->of_others <= shares_all(STATE_HOMES_MAX)) return 0;
    return err_say(why, -ENOSPC, "the limit of %zu volumes for all tenants together is reached",
                   shares_all(STATE_HOMES_MAX));
}

unsigned quota_networks_max(uint32_t rules) {
    return rules >= RULES_TENANT_NETWORKS ? QUOTA_NETWORKS_MAX : 64;
}

static int check_usage_within_quotas(const struct balance *b, struct err *why) {
    const struct quota_use *u = &b->wants, *has = &b->has;
    const Orlop__Tenant *t = b->t;
    bool by_nodes = b->rules >= RULES_VOLUMES_ON_NODES;
    bool volumes_stay = by_nodes || (b->rules >= RULES_VOLUMES_LEFT && b->volumes.one);
    bool disk_stays = by_nodes && b->volumes.bytes && !b->grows;
    const struct line lines[] = {
        {"cpus", u->cpu_millis, t->cpu_millis, has->cpu_millis, 1000, "", true},
        {"memory", u->memory_bytes, t->memory_bytes, has->memory_bytes, 1 << 20, " MiB", true},
        {"disk", zero_if_not_growing(disk_stays, u->disk_bytes, has->disk_bytes), t->disk_bytes,
         has->disk_bytes, 1 << 20, " MiB", true},
        {"tasks", u->tasks, t->tasks, has->tasks, 1, "", true},
        {"volumes", zero_if_not_growing(volumes_stay, u->volumes, has->volumes), t->volumes,
         has->volumes, 1, "", false},
        {"ports", u->ports, t->ports, has->ports, 1, "", false},
        {"apps", u->apps, QUOTA_APPS_MAX, has->apps, 1, "", false},
        {"networks", u->networks, quota_networks_max(b->rules), has->networks, 1, "", false},
        {"routes times replicas", zero_if_not_growing(true, u->routed, has->routed),
         QUOTA_ROUTED_MAX, has->routed, 1, "", false},
    };
    for (const struct line *l = lines; l < lines + array_len(lines); l++)
        if (l->may && zero_if_not_growing(b->adds_nothing && !b->grows, l->wants, l->has) > l->may)
            return report_exceeded(b, l, why);
    return 0;
}

static void add_lingering(struct quota_use *u, const struct quota_lingering *l) {
    quota_add(&u->tasks, l->tasks, 1);
    quota_add(&u->cpu_millis, l->cpu_millis, 1);
    quota_add(&u->memory_bytes, l->memory_bytes, 1);
    quota_add(&u->disk_bytes, l->disk_bytes, 1);
}

static bool exceeds_any(const struct quota_use *a, const struct quota_use *b) {
    return a->tasks > b->tasks || a->cpu_millis > b->cpu_millis ||
           a->memory_bytes > b->memory_bytes || a->disk_bytes > b->disk_bytes;
}

static struct quota_use per_replica(const struct quota_use *u) {
    if (!u->tasks) return *u;
    return (struct quota_use){.cpu_millis = u->cpu_millis / u->tasks,
                              .memory_bytes = u->memory_bytes / u->tasks,
                              .disk_bytes = u->disk_bytes / u->tasks};
}

/* Whether a service of APP needs more than in OLD (may be NULL), in total or per replica. */
static bool grows(const struct state *s, const struct app *old, const Orlop__App *app) {
    size_t nodes = map_len(&s->nodes);
    for (size_t i = 0; i < app->n_services; i++) {
        const struct spec_service *was =
            old && !old->removing ? spec_find(old->spec, app->services[i]->name) : NULL;
        struct quota_use before = {0}, after = {0};
        if (was) add_service_usage(s, &before, was->def, nodes, NULL);
        add_service_usage(s, &after, app->services[i], nodes, NULL);
        if (exceeds_any(&after, &before)) return true;
        before = per_replica(&before);
        after = per_replica(&after);
        if (s->rules >= RULES_LARGER_IS_MORE && exceeds_any(&after, &before)) return true;
    }
    return false;
}

/* Whether WHAT starts a replica that has released its quota. */
static bool start_increases_usage(const struct starting *what) {
    const struct app *a = what->app;
    struct quota_use before = {0}, after = {0};
    if (!a) return false;
    add_app_usage(a->state, &before, a->spec->app, quota_stopped_context(a, NULL));
    add_app_usage(a->state, &after, a->spec->app, quota_stopped_context(a, what));
    return exceeds_any(&after, &before);
}

/* Whether a service of APP publishes more ports than in OLD. */
static bool publishes_more_ports(const struct app *old, const Orlop__App *app) {
    for (size_t i = 0; i < app->n_services; i++) {
        const struct spec_service *was =
            old && !old->removing ? spec_find(old->spec, app->services[i]->name) : NULL;
        if (app->services[i]->n_ports > (was ? was->def->n_ports : 0)) return true;
    }
    return false;
}

/* Adds the named volumes that quota_sum() omits. */
static int add_volume_usage(const struct state *s, const char *tenant, struct quota_change next,
                            struct quota_use *u, struct quota_volumes *ret) {
    int r = 0;
    if (counts_declared_volumes(s))
        *ret = quota_disk_undeclared_volumes(s, tenant, next.oneoff ? NULL : next.app);
    else
        r = quota_volumes_count(s, tenant, next, ret);
    if (r < 0) return r;
    quota_add(&u->disk_bytes, ret->bytes, 1);
    if (s->rules >= RULES_VOLUMES_LEFT) quota_add(&u->volumes, ret->n, 1);
    return 0;
}

static int sum_current_usage(const struct state *s, const char *tenant, struct balance *b) {
    quota_sum(s, tenant, NULL, &b->has);
    quota_lingering(s, tenant, NULL, false, &b->left);
    add_lingering(&b->has, &b->left);
    b->has.ports += quota_lingering_ports(s, tenant, NULL);
    return add_volume_usage(s, tenant, (struct quota_change){0}, &b->has, &b->volumes);
}

int quota_total_usage(const struct state *s, const char *tenant, struct quota_use *ret) {
    struct balance b = {0};
    int r = sum_current_usage(s, tenant, &b);
    if (!r) *ret = b.has;
    return r;
}

int quota_billable_usage(const struct state *s, const char *tenant, struct quota_use *ret) {
    struct balance b = {0};
    int r = sum_current_usage(s, tenant, &b);
    if (r < 0) return r;
    *ret = b.has;
    ret->cpu_millis -= b.left.sandbox_cpu_millis;
    ret->memory_bytes -= b.left.sandbox_memory_bytes;
    return 0;
}

/* B->wants must hold the apps' desired state after NEXT. Adds volumes and lingering containers,
 * then checks the quotas. */
static int check_change(const struct state *s, struct balance *b, struct quota_change next,
                        bool more, struct err *why) {
    struct quota_lingering left;
    int r = sum_current_usage(s, b->t->name, b);
    b->rules = s->rules;
    if (!r && s->rules >= RULES_SHARES) {
        r = add_volume_usage(s, b->t->name, next, &b->wants, &b->next);
        if (next.app && s->rules >= RULES_LARGER_IS_MORE)
            b->grows |= b->next.bytes > b->volumes.bytes;
        quota_lingering(s, b->t->name, next.oneoff ? NULL : next.app, !more && !b->grows, &left);
        left.disk_bytes -= b->yielded_bytes;
        add_lingering(&b->wants, &left);
    }
    if (!r) r = check_usage_within_quotas(b, why);
    return r ? r : check_volume_copy_limits(b, why);
}

int quota_check(const struct state *s, const struct app *old, const Orlop__App *app,
                const Orlop__AppApplyRequest *request, struct err *why) {
    const Orlop__Tenant *t = *app->tenant ? state_tenant(s, app->tenant) : NULL;
    struct balance b = {.t = t};
    int r = 0;
    if (!t) return 0;
    for (size_t i = 0; i < app->n_services && r == 0; i++)
        r = check_required_limits_are_set(s, t, app->services[i], why);
    const Orlop__Swap *test = test_restore_of(s, app);
    if (r < 0 || (test && test->phase == ORLOP__SWAP__PHASE__SWAPPING)) return r;
    quota_sum(s, t->name, old, &b.wants);
    const struct starting starting = {old, request ? quota_deployment_starts_replica : NULL,
                                      request};
    add_app_usage(s, &b.wants, app, quota_stopped_context(old, &starting));
    const struct quota_change next = {.app = app};
    bool more = grows(s, old, app);
    b.grows = more && s->rules >= RULES_LARGER_IS_MORE;
    uint64_t kept_ports =
        publishes_more_ports(old, app) ? quota_lingering_ports(s, t->name, app) : 0;
    b.wants.ports += kept_ports;
    /* A tenant whose quota was lowered may approach it in steps: allow a change that has fewer
     * replicas and increases nothing. */
    if (!more && !kept_ports && s->rules >= RULES_LESS_IS_ALLOWED) {
        struct balance less = {.t = t, .wants = b.wants, .adds_nothing = true};
        struct quota_use before = {0};
        quota_sum(s, t->name, NULL, &before);
        if (b.wants.tasks < before.tasks && check_change(s, &less, next, true, NULL) == 0) return 0;
    }
    return check_change(s, &b, next, more || start_increases_usage(&starting), why);
}

int quota_check_start(const struct starting *what, struct err *why) {
    const struct state *s = what->app->state;
    struct balance b = {.t = state_tenant(s, what->app->spec->app->tenant), .adds_nothing = true};
    if (!b.t || !start_increases_usage(what)) return 0;
    sum_apps(s, b.t->name, NULL, what, &b.wants);
    return check_change(s, &b, (struct quota_change){0}, true, why);
}

/* Returns the disk usage of the finished runs of OF's job. It counts as reclaimable, or a job's
 * history could block its next run forever. */
static uint64_t finished_job_runs_bytes(const struct app *a, const Orlop__OneOff *of) {
    uint64_t bytes = 0;
    map_each_while (of && of->run, struct service, svc, &a->services)
        if (jobs_run_of(svc) && str_eq(jobs_service_name(svc), of->service))
            quota_add(&bytes, quota_lingering_oneoff_disk_bytes(svc), 1);
    return bytes;
}

int quota_disk_excess(const struct state *s, const char *tenant, uint64_t *ret_bytes) {
    const Orlop__Tenant *t = state_tenant(s, tenant);
    struct quota_use u = {0};
    int r = t && t->disk_bytes ? quota_total_usage(s, tenant, &u) : 0;
    *ret_bytes = t && u.disk_bytes > t->disk_bytes ? u.disk_bytes - t->disk_bytes : 0;
    return r;
}

bool quota_is_exceeded(const struct state *s, const Orlop__Tenant *t) {
    struct quota_use u = {0};
    if (quota_total_usage(s, t->name, &u) < 0) return true;
    return (t->cpu_millis && u.cpu_millis > t->cpu_millis) ||
           (t->memory_bytes && u.memory_bytes > t->memory_bytes) ||
           (t->disk_bytes && u.disk_bytes > t->disk_bytes) || (t->tasks && u.tasks > t->tasks);
}

int quota_check_run(const struct state *s, const struct app *a, const struct spec *p,
                    const char *service, struct err *why) {
    const Orlop__Tenant *t = *p->app->tenant ? state_tenant(s, p->app->tenant) : NULL;
    const Orlop__Service *d = find_service(p, service);
    struct balance b = {.t = t};
    if (!t || !d) return 0;
    int r = check_required_limits_are_set(s, t, d, why);
    if (r < 0) return r;
    quota_sum(s, t->name, NULL, &b.wants);
    add_oneoff_usage(&b.wants, a, p, service);
    if (d->n_ports) b.wants.ports += quota_lingering_ports(s, t->name, NULL);
    b.yielded_bytes = finished_job_runs_bytes(a, d->oneoff);
    return check_change(s, &b, (struct quota_change){.app = p->app, .oneoff = d}, true, why);
}

/* Counts the root file systems of a clone, which nothing else counts until its app exists. */
static void add_pending_clone_usage(struct quota_use *u, const char *of, const Orlop__Swap *w) {
    if (w->kind != ORLOP__SWAP__KIND__CLONE || w->phase > ORLOP__SWAP__PHASE__SWAPPING ||
        !tenant_same(of, w->app))
        return;
    for (size_t i = 0; i < w->n_fills; i++)
        if (w->fills[i]->place->kind == ORLOP__SNAP_PLACE__KIND__ROOT)
            quota_add(&u->disk_bytes, w->fills[i]->limit_bytes, 1);
}

int quota_check_swap(const struct state *s, const Orlop__Swap *next, struct err *why) {
    const struct tenant_id owner = tenant_of(next->app);
    const Orlop__Swap *w;
    struct balance b = {.t = state_tenant(s, owner.name), .adds_nothing = true};
    if (!b.t || s->admitted) return 0;
    const struct starting starting = {state_app(s, next->app), quota_swap_starts_replica, next};
    sum_apps(s, owner.name, NULL, &starting, &b.wants);
    add_pending_clone_usage(&b.wants, next->app, next);
    for (size_t i = 0; next->kind == ORLOP__SWAP__KIND__CLONE && (w = snaps_next_swap(s, &i));)
        add_pending_clone_usage(&b.wants, next->app, w);
    return check_change(s, &b, (struct quota_change){.swap = next}, true, why);
}

int quota_check_ended_task_placement(const struct task *t, const struct node *n, struct err *why) {
    const struct state *s = n->state;
    struct task *placed = (struct task *) (uintptr_t) t;
    struct balance b = {
        .t = state_tenant(s, t->spec->app->tenant), .rules = s->rules, .adds_nothing = true};
    if (!b.t || !b.t->disk_bytes || s->rules < RULES_ENDED_COUNT) return 0;
    if (!n->up) /* Usage on a node that is down would not be counted. */
        return err_say(why, -EHOSTDOWN, "node %s is down", n->name);
    placed->node = (struct node *) (uintptr_t) n;
    int r = quota_total_usage(s, b.t->name, &b.wants);
    placed->node = NULL;
    if (!r) r = sum_current_usage(s, b.t->name, &b);
    return r ? r : check_usage_within_quotas(&b, why);
}

int quota_check_update_rollback(struct service *svc, struct err *why) {
    const struct state *s = svc->app->state;
    const Orlop__Tenant *t = state_tenant(s, svc->app->spec->app->tenant);
    const Orlop__UpdatePhase phase = svc->update.phase;
    struct balance b = {.t = t, .rules = s->rules, .adds_nothing = true};
    if (!t || s->rules < RULES_BACK_IN_QUOTA) return 0;
    int r = check_required_limits_are_set(s, t, spec_find(svc->update.good, svc->name)->def, why);
    if (r < 0) return r;
    struct balance then = b;
    svc->update.phase = ORLOP__UPDATE_PHASE__UPDATE_ROLLING_BACK;
    r = sum_current_usage(s, t->name, &then);
    svc->update.phase = phase;
    if (!r) r = sum_current_usage(s, t->name, &b);
    b.wants = then.has;
    b.next = then.volumes;
    if (!r) r = check_usage_within_quotas(&b, why);
    return r ? r : check_volume_copy_limits(&b, why);
}
