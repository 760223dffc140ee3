// SPDX-License-Identifier: Apache-2.0
#include "quota_disk.h"

#include <errno.h>

#include "proto/base/str.h"
#include "proto/model/defaults.h"
#include "proto/model/microvm.h"
#include "proto/model/tenant.h"
#include "quota_math.h"
#include "scheduler/state/data/locality.h"
#include "scheduler/state/data/volname.h"
#include "scheduler/state/rules.h"
#include "tenants.h"

uint64_t quota_disk_default_size(const struct state *s, const char *tenant) {
    const Orlop__Tenant *t = *tenant ? state_tenant(s, tenant) : NULL;
    bool has_quota = t && t->disk_bytes && s->rules >= RULES_SHARES;
    return has_quota ? (uint64_t) DEFAULT_TENANT_DISK_MIB << 20 : 0;
}

int quota_disk_set_default_sizes(const struct state *s, struct spec *p) {
    const uint64_t default_bytes = quota_disk_default_size(s, p->app->tenant);
    if (!default_bytes) return 0;
    for (size_t i = 0; i < p->app->n_services; i++) {
        Orlop__Service *d = p->app->services[i];
        if (!d->resources) {
            if (!(d->resources = arena_alloc(&p->arena, sizeof *d->resources))) return -ENOMEM;
            orlop__resources__init(d->resources);
        }
        if (!d->resources->root_bytes) d->resources->root_bytes = default_bytes;
    }
    for (size_t i = 0; i < p->app->n_volumes; i++) {
        Orlop__Volume *v = p->app->volumes[i];
        if (!v->external && !v->n_options && !v->size_bytes) v->size_bytes = default_bytes;
    }
    return 0;
}

/* A log file counts as at least 1 MiB: it can exceed its limit by up to 256 KiB to finish a line,
 * and it has an index. */
static uint64_t log_bytes(const struct state *s, const Orlop__Logging *l) {
    const uint64_t least = s->rules >= RULES_SMALL_LOGS ? 1 << 20 : 0;
    uint64_t each = l && l->max_size_bytes ? l->max_size_bytes : DEFAULT_LOG_BYTES;
    if (l && str_eq(l->driver, "none")) return 0;
    return quota_mul(each > least ? each : least,
                     l && l->max_files ? l->max_files : DEFAULT_LOG_FILES);
}

/* A container's anonymous volumes share its root's limit. Those of a micro-VM are separate disks of
 * that size. */
uint64_t quota_disk_of_task(const struct state *s, const Orlop__Service *d) {
    uint64_t root = d->resources ? d->resources->root_bytes : 0, disks = 1;
    for (size_t i = 0; microvm_wanted(d) && i < d->n_mounts; i++)
        disks += d->mounts[i]->kind == ORLOP__MOUNT__KIND__VOLUME && !*d->mounts[i]->source;
    uint64_t bytes = root ? log_bytes(s, d->logging) : 0;
    quota_add(&bytes, root, disks);
    if (root && d->suspend_after_ms && !d->oneoff && s->rules >= RULES_SUSPEND)
        quota_add(&bytes, microvm_total_memory_bytes(d), 1); /* its saved memory */
    return bytes;
}

/* A global service has a copy of the volume on every node. */
uint64_t quota_disk_of_volume(const Orlop__App *a, const Orlop__Volume *v, uint64_t n,
                              size_t nodes) {
    for (size_t i = 0; i < a->n_services; i++) {
        const Orlop__Service *d = a->services[i];
        for (size_t k = 0; quota_is_global(d) && n && n < nodes && k < d->n_mounts; k++)
            if (d->mounts[k]->kind == ORLOP__MOUNT__KIND__VOLUME &&
                str_eq(d->mounts[k]->source, v->key))
                n = nodes;
    }
    return quota_mul(v->size_bytes, n);
}

static bool declares_volume(const struct spec *p, const char *volume) {
    for (size_t i = 0; i < p->app->n_volumes; i++)
        if (!p->app->volumes[i]->external && volname_expands_to(p, p->app->volumes[i], volume))
            return true;
    return false;
}

static bool app_declares_volume(const struct app *a, const char *volume) {
    if (declares_volume(a->spec, volume)) return true;
    map_each (const struct service, svc, &a->services) {
        if (svc->oneoff && !svc->removed && !rule_oneoff_over(svc) &&
            declares_volume(svc->oneoff, volume))
            return true;
    }
    return false;
}

static bool any_app_declares_volume(const struct state *s, const char *volume,
                                    const Orlop__App *next) {
    const struct spec p = {.app = (Orlop__App *) (uintptr_t) next};
    if (next && declares_volume(&p, volume)) return true;
    map_each (const struct app, a, &s->apps) {
        if (a->removing || !tenant_same(a->name, volume)) continue;
        if (!(next && str_eq(a->spec->app->name, next->name)) && app_declares_volume(a, volume))
            return true;
    }
    return false;
}

struct quota_volumes quota_disk_undeclared_volumes(const struct state *s, const char *tenant,
                                                   const Orlop__App *next) {
    char own[TENANT_FULL_MAX];
    const char *volume;
    struct quota_volumes left = {0};
    void *value;
    tenant_full(tenant, "", own);
    for (size_t i = 0; map_next(&s->homes, &i, &volume, &value);) {
        const struct home *h = value;
        if (!tenant_same(own, volume) || any_app_declares_volume(s, volume, next)) continue;
        left.n++;
        quota_add(&left.bytes, h->size_bytes, 1);
        left.one = quota_first_of(left.one, volume);
        if (h->size_bytes) left.sized = quota_first_of(left.sized, volume);
    }
    return left;
}
