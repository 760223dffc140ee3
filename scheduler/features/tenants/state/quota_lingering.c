// SPDX-License-Identifier: Apache-2.0
#include "quota_lingering.h"

#include "proto/base/str.h"
#include "quota_disk.h"
#include "quota_math.h"
#include "scheduler/state/rules.h"
#include "tenants.h"

/* What the quota already counts for a service: its slots up to `last`, and the resources of each. */
struct places {
    uint32_t last;
    bool each_node; /* also one slot per node, for a global service */
    uint64_t cpu_millis, memory_bytes, disk_bytes;
};

static void raise_allowance(struct places *p, const struct state *s, const Orlop__Service *d,
                            uint32_t last) {
    const Orlop__Resources *r = d->resources;
    uint64_t disk_bytes = quota_disk_of_task(s, d);
    if (last > p->last) p->last = last;
    if (r && r->cpu_limit_millis > p->cpu_millis) p->cpu_millis = r->cpu_limit_millis;
    if (r && r->memory_limit_bytes > p->memory_bytes) p->memory_bytes = r->memory_limit_bytes;
    if (disk_bytes > p->disk_bytes) p->disk_bytes = disk_bytes;
}

/* The allowance is the larger of NEXT's and the newest revision's, even while an older revision is
 * serving. */
static struct places allowance_of(const struct service *svc, const Orlop__App *next) {
    const struct state *s = svc->app->state;
    struct places p = {0};
    const bool gaps_count = s->rules >= RULES_SHARES_HOLD;
    uint32_t last_node = gaps_count ? 0 : state_nodes_max(s);
    bool is_wanted = !svc->removed && !svc->app->removing && !rule_oneoff_over(svc);
    const struct spec_service *w = is_wanted ? spec_find(state_newest_spec(svc), svc->name) : NULL;
    p.each_node = w && rule_slots_are_nodes(svc);
    if (w) raise_allowance(&p, s, w->def, p.each_node ? 0 : rule_replicas(svc));
    if (rule_reverted_def(svc))
        raise_allowance(&p, s, rule_reverted_def(svc)->def,
                        0); /* counted by add_rollback_excess() */
    for (size_t i = 0; next && i < next->n_services; i++) {
        const Orlop__Service *d = next->services[i];
        if (!str_eq(d->name, svc->name)) continue;
        bool everywhere = quota_is_global(d) && d->replicas;
        p.each_node |= everywhere && gaps_count;
        raise_allowance(&p, s, d, everywhere ? last_node : d->replicas);
    }
    return p;
}

static void add_task_usage(struct quota_lingering *l, const struct task *t, uint64_t tasks,
                           uint64_t cpu_millis, uint64_t memory_bytes) {
    if (!tasks && !cpu_millis && !memory_bytes) return;
    if (*t->def->def->sandbox) {
        l->sandbox_cpu_millis += cpu_millis;
        l->sandbox_memory_bytes += memory_bytes;
    }
    l->tasks += tasks;
    l->cpu_millis += cpu_millis;
    quota_add(&l->memory_bytes, memory_bytes, 1);
    quota_add(&l->disk_bytes, quota_disk_of_task(t->service->app->state, t->def->def), tasks);
    if (!l->n++ || strcmp(t->id, l->one->id) < 0) l->one = t; /* deterministic choice */
}

static uint64_t excess(uint64_t has, uint64_t may) {
    return has > may ? has - may : 0;
}

static bool occupies_resources(const struct task *t) {
    return (!rule_final(t) || t->holds) && (!t->node || t->node->up);
}

bool quota_lingering_replica_is_full(const struct task *t) {
    enum { CONTAINERS_PER_REPLICA = 3 };
    size_t n = 0;
    for (const struct task *o = t->older; o; o = o->older) n += o->holds && occupies_resources(o);
    return n >= CONTAINERS_PER_REPLICA && t->service->app->owner.set;
}

/* After a rollback every desired replica has the definition BACK, whether it exists yet or not.
 * Adds what that needs beyond the newest definition. */
static void add_rollback_excess(struct quota_lingering *l, const struct service *svc,
                                const Orlop__Service *back, const Orlop__App *next) {
    const struct state *s = svc->app->state;
    const Orlop__App *app = next ? next : svc->app->spec->app;
    for (size_t i = 0; i < app->n_services; i++) {
        const Orlop__Service *d = app->services[i];
        struct places is = {0}, counted = {0};
        if (!str_eq(d->name, svc->name)) continue;
        uint64_t n = quota_replicas(d, map_len(&s->nodes));
        raise_allowance(&is, s, back, 0);
        raise_allowance(&counted, s, d, 0);
        quota_add(&l->cpu_millis, excess(is.cpu_millis, counted.cpu_millis), n);
        quota_add(&l->memory_bytes, excess(is.memory_bytes, counted.memory_bytes), n);
        quota_add(&l->disk_bytes, excess(is.disk_bytes, counted.disk_bytes), n);
    }
}

uint64_t quota_lingering_oneoff_disk_bytes(const struct service *svc) {
    const struct task *t = rule_oneoff_over(svc) ? state_newest(svc, 1) : NULL;
    if (!t || !t->node || !t->node->up || occupies_resources(t) ||
        !state_version_at_least(svc, RULES_ENDED_COUNT))
        return 0;
    return quota_disk_of_task(svc->app->state, t->def->def);
}

/* A node keeps a task's root and logs while the task is in the state, and lowering a limit frees no
 * data. */
static void add_excess_disk_usage(struct quota_lingering *l, const struct task *t,
                                  struct places *counted) {
    uint64_t bytes = quota_disk_of_task(t->service->app->state, t->def->def);
    if (!t->node || !t->node->up || rule_forgotten(t) || bytes <= counted->disk_bytes) return;
    quota_add(&l->disk_bytes, bytes - counted->disk_bytes, 1);
    counted->disk_bytes = bytes;
    if (!l->larger || strcmp(t->id, l->larger->id) < 0) l->larger = t;
}

/* Returns true if T needs more than was already COUNTED for its replica. */
static bool add_excess_cpu_and_memory(struct quota_lingering *l, const struct task *t,
                                      const Orlop__Resources *r, struct places *counted) {
    uint64_t cpu = excess(r->cpu_limit_millis, counted->cpu_millis);
    uint64_t memory = excess(r->memory_limit_bytes, counted->memory_bytes);
    add_task_usage(l, t, 0, cpu, memory);
    counted->cpu_millis += cpu;
    counted->memory_bytes += memory;
    return cpu || memory;
}

/* Counts the tasks of one slot. T is the newest. */
static void add_slot_lingering_usage(struct quota_lingering *l, const struct task *t,
                                     struct places p, bool piles) {
    static const Orlop__Resources none = ORLOP__RESOURCES__INIT;
    const bool is_wanted =
        t->slot <= p.last || (p.each_node && state_node_numbered(t->service->app->state, t->slot));
    const bool largest = state_version_at_least(t->service, RULES_LARGEST_COUNTS);
    bool has_newest = false, has_ending = false, has_larger = false;
    for (; t; t = t->older) {
        const Orlop__Resources *r = t->def->def->resources ? t->def->def->resources : &none;
        bool has_place = is_wanted && (!has_newest || rule_lives(t) || !has_ending);
        if (occupies_resources(t) && !has_place) {
            if (!piles || is_wanted)
                add_task_usage(l, t, 1, r->cpu_limit_millis, r->memory_limit_bytes);
            continue;
        }
        if (is_wanted && !piles && largest) add_excess_disk_usage(l, t, &p);
        if (!occupies_resources(t)) continue;
        has_ending |= has_newest && !rule_lives(t);
        has_newest = true;
        if (!piles && (largest || !has_larger)) has_larger = add_excess_cpu_and_memory(l, t, r, &p);
    }
}

static void add_service_lingering_usage(struct quota_lingering *l, const struct service *svc,
                                        const Orlop__App *next, bool piles) {
    const struct places p = allowance_of(svc, next);
    if (!piles && rule_reverted_def(svc))
        add_rollback_excess(l, svc, rule_reverted_def(svc)->def, next);
    if (!piles && quota_lingering_oneoff_disk_bytes(svc)) {
        quota_add(&l->disk_bytes, quota_lingering_oneoff_disk_bytes(svc), 1);
        if (!l->ended || svc->id < l->ended->service->id) l->ended = state_newest(svc, 1);
    }
    list_each_entry (const struct task, t, &svc->tasks, service_link)
        if (!t->newer) add_slot_lingering_usage(l, t, p, piles);
}

/* Unsaved data has its own allowance, so that a tenant at its quota can replace a container. */
static uint64_t unsaved_bytes_over_quota(const struct state *s, const char *name) {
    const Orlop__Tenant *tenant = state_tenant(s, name);
    uint64_t bytes = 0;
    map_each_while (tenant, const struct task, t, &s->unsaved_tasks)
        if (str_eq(t->service->app->spec->app->tenant, name))
            quota_add(&bytes, quota_disk_of_task(s, t->def->def), 1);
    return tenant ? excess(bytes, tenant->disk_bytes) : 0;
}

void quota_lingering(const struct state *s, const char *tenant, const Orlop__App *next, bool piles,
                     struct quota_lingering *ret) {
    void *app, *svc;
    *ret = (struct quota_lingering){.disk_bytes = piles ? 0 : unsaved_bytes_over_quota(s, tenant)};
    for (size_t i = 0; map_next(&s->apps, &i, NULL, &app);) {
        const struct app *a = app;
        if (!str_eq(a->spec->app->tenant, tenant)) continue;
        bool is_next = next && str_eq(a->spec->app->name, next->name);
        for (size_t k = 0; map_next(&a->services, &k, NULL, &svc);)
            add_service_lingering_usage(ret, svc, is_next ? next : NULL, piles);
    }
}

/* Counts the ports that A's rollback revisions publish beyond those of APP. */
static uint64_t count_extra_rollback_ports(const struct app *a, const Orlop__App *app) {
    uint64_t n = 0;
    for (size_t i = 0; i < app->n_services; i++) {
        const struct service *svc = map_get(&a->services, app->services[i]->name);
        const struct spec_service *back =
            svc && svc->update.good ? spec_find(svc->update.good, svc->name) : NULL;
        if (back) n += excess(back->def->n_ports, app->services[i]->n_ports);
    }
    return n;
}

uint64_t quota_lingering_ports(const struct state *s, const char *tenant, const Orlop__App *next) {
    uint64_t n = 0;
    if (s->rules < RULES_BACK_IN_QUOTA) return 0;
    map_each (const struct app, a, &s->apps) {
        const Orlop__App *app = a->spec->app;
        if (str_eq(app->tenant, tenant))
            n += count_extra_rollback_ports(a, next && str_eq(app->name, next->name) ? next : app);
    }
    return n;
}
