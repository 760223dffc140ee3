// SPDX-License-Identifier: Apache-2.0
#include "volume_format.h"

#include <errno.h>

#include "proto/model/defaults.h"
#include "proto/model/microvm.h"
#include "scheduler/state/data/locality.h"
#include "scheduler/state/data/volname.h"
#include "scheduler/state/policy.h"
#include "scheduler/state/rules.h"

#define MIGRATION_HELP "see `orlop help microvms`"

/* --- named volumes --- */

struct last_use {
    const struct task *task;
    const Orlop__Volume *volume; /* as that task's revision defines it */
};

struct uses {
    struct arena *arena;
    struct map by_name; /* expanded name -> struct last_use */
};

static int record_uses(struct uses *all, const struct task *t) {
    for (size_t i = 0; i < t->def->def->n_mounts; i++) {
        char buf[TEMPLATE_VOLUME_MAX];
        const Orlop__Volume *v = volname_mounted(t->spec, t->def->def->mounts[i]);
        if (!v) continue;
        const char *name = volname_of(v, t->def->def, t->slot, buf);
        /* An exited task may outlive its volume. Those of global services have no recorded location. */
        if (rule_final(t) && !spec_is_global(t->def) && !locality_node(t->node->state, name))
            continue;
        struct last_use *use = map_get(&all->by_name, name);
        if (use && use->task->assigned_idx > t->assigned_idx) continue;
        if (!use) use = arena_alloc(all->arena, sizeof *use);
        if (!use || map_set(&all->by_name, name, use) < 0) return -ENOMEM;
        *use = (struct last_use){t, v};
    }
    return 0;
}

static int record_app_uses(struct uses *all, const struct app *a) {
    map_each (const struct service, svc, &a->services)
        list_each_entry (const struct task, t, &svc->tasks, service_link)
            if (t->node && rule_started(t) && record_uses(all, t) < 0) return -ENOMEM;
    return 0;
}

/* An unchanged size is accepted: after a rollback, a service runs with a larger disk than it requests. */
static int check_disk_not_shrunk(const struct state *s, const char *name, const Orlop__Volume *v,
                                 const struct last_use *use, struct err *why) {
    if (!v->size_bytes || (use && use->volume->size_bytes == v->size_bytes)) return 0;
    const struct home *home = map_get(&s->homes, name);
    uint64_t bytes = home ? home->size_bytes : 0;
    if (!bytes && use && !use->volume->external)
        bytes =
            use->volume->size_bytes ? use->volume->size_bytes : (uint64_t) DEFAULT_DISK_GIB << 30;
    if (v->size_bytes >= bytes) return 0;
    return err_say(why, -EEXIST,
                   "volume %.60s is a micro-VM disk of %llu MiB, which cannot shrink: keep that "
                   "`size`, or copy the data to a new volume; " MIGRATION_HELP,
                   tenant_bare(name), (unsigned long long) ((bytes + (1 << 20) - 1) >> 20));
}

static int check_named_volume_format(const struct state *s, const Orlop__AppApplyRequest *r,
                                     const struct uses *all, const Orlop__Service *d,
                                     const Orlop__Volume *v, struct err *why) {
    const bool vm = microvm_wanted(d), is_rollback = r->skip_canary;
    const bool global =
        d->mode == ORLOP__SERVICE__MODE__GLOBAL || d->mode == ORLOP__SERVICE__MODE__GLOBAL_JOB;
    const uint32_t slots = volname_count_expansions(v, global        ? s->last_number
                                                       : d->replicas ? d->replicas
                                                                     : 1);
    int e = 0;
    for (uint32_t slot = 1; !e && slot <= slots; slot++) {
        char buf[TEMPLATE_VOLUME_MAX], full[TENANT_FULL_MAX];
        const char *name = volname_of(v, d, slot, buf);
        if (*r->app->tenant) name = tenant_full(r->app->tenant, tenant_bare(name), full);
        const struct last_use *use = map_get(&all->by_name, name);
        if (use && microvm_wanted(use->task->def->def) != vm)
            return err_say(why, -EEXIST,
                           "service %.40s cannot mount volume %.60s in a %s, because %s have used "
                           "it: copy the data to a new volume; " MIGRATION_HELP,
                           d->name, tenant_bare(name), vm ? "micro-VM" : "container",
                           vm ? "containers" : "micro-VMs");
        if (vm && !is_rollback) e = check_disk_not_shrunk(s, name, v, use, why);
    }
    return e;
}

/* --- anonymous volumes --- */

/* Unmodified anonymous volumes count too: they may hold the image's files, and the node's last scan may be stale. */
static bool hands_over_anonymous_volumes(const struct task *t) {
    return t->status.anonymous && rule_started(t) && !t->anonymous_released && !t->superseded &&
           !t->more->orders.renew_volumes && !t->forget && !rule_forgotten(t);
}

static int check_anonymous_volume_format(const struct service *svc, const Orlop__Service *d,
                                         struct err *why) {
    list_each_entry (const struct task, t, &svc->tasks, service_link) {
        if (hands_over_anonymous_volumes(t) && microvm_wanted(t->def->def) != microvm_wanted(d))
            return err_say(
                why, -EEXIST,
                "service %.40s cannot keep its anonymous volumes when its isolation changes: copy "
                "any data to a named volume, and discard them with `up -V`; " MIGRATION_HELP,
                d->name);
    }
    return 0;
}

/* --- deployments --- */

static bool is_selected(const Orlop__AppApplyRequest *r, const char *service) {
    for (size_t i = 0; i < r->n_only; i++)
        if (str_eq(r->only[i], service)) return true;
    return !r->n_only;
}

static bool has_microvm_task(const struct app *a) {
    void *value;
    for (size_t i = 0; map_next(&a->services, &i, NULL, &value);)
        list_each (it, &((const struct service *) value)->tasks)
            if (microvm_wanted(list_entry(it, struct task, service_link)->def->def)) return true;
    return false;
}

/* Without a micro-VM on either side, all volumes are directories, and their uses need not be collected. */
static bool involves_microvms(const struct state *s, const Orlop__App *app) {
    for (size_t i = 0; i < app->n_services; i++)
        if (microvm_wanted(app->services[i])) return true;
    map_each (const struct app, a, &s->apps)
        if (str_eq(a->spec->app->tenant, app->tenant) && has_microvm_task(a)) return true;
    return false;
}

int volume_format_admit(const struct state *s, const Orlop__AppApplyRequest *r, struct err *why) {
    SCOPED_ARENA(arena, SPEC_BUDGET_BYTES);
    char key[TENANT_FULL_MAX];
    const char *app = state_app_key(s, r->app, key);
    struct uses all = {.arena = &arena};
    struct map volumes = {0};
    int e = 0;
    for (size_t i = 0; !e && i < r->app->n_volumes; i++)
        e = map_set(&volumes, r->app->volumes[i]->key, r->app->volumes[i]);
    const bool needs_uses = r->app->n_volumes && involves_microvms(s, r->app);
    map_each_while (!e && needs_uses, const struct app, a, &s->apps)
        if (str_eq(a->spec->app->tenant, r->app->tenant)) e = record_app_uses(&all, a);
    for (size_t i = 0; !e && i < r->app->n_services; i++) {
        const Orlop__Service *d = r->app->services[i];
        const struct service *svc = state_service(s, app, d->name);
        if (!is_selected(r, d->name)) continue;
        for (size_t k = 0; !e && k < d->n_mounts; k++) {
            const Orlop__Volume *v = map_get(&volumes, d->mounts[k]->source);
            if (v && d->mounts[k]->kind == ORLOP__MOUNT__KIND__VOLUME)
                e = check_named_volume_format(s, r, &all, d, v, why);
        }
        if (!e && svc && !r->renew_volumes) e = check_anonymous_volume_format(svc, d, why);
    }
    map_fini(&volumes);
    map_fini(&all.by_name);
    return e;
}
