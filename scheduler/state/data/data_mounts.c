// SPDX-License-Identifier: Apache-2.0
#include "data_mounts.h"

#include "bind_mounts.h"
#include "locality.h"
#include "proto/base/str.h"
#include "scheduler/state/rules.h"
#include "scheduler/state/swap_locks.h"
#include "system_paths.h"

static bool next_replica(struct data_mount *d) {
    if (d->only_slot || !d->volume ||
        d->slot >= volname_count_expansions(d->volume, rule_replicas(d->svc)))
        return false;
    d->slot++;
    return true;
}

static bool next_mount(struct data_mount *d) {
    const Orlop__Service *def = d->def->def;
    d->slot = d->only_slot ? d->only_slot : 1;
    while (d->next < def->n_mounts) {
        d->mount = def->mounts[d->next++];
        d->volume = volname_mounted(d->spec, d->mount);
        if (d->volume || binds_is_host_path(def, d->mount)) return true;
    }
    return false;
}

bool data_mounts_next(struct data_mount *d) {
    if (!next_replica(d) && !next_mount(d)) return false;
    if (d->volume) {
        d->kind = DATA_KIND(VOLUME);
        d->name = volname_of(d->volume, d->def->def, d->slot, d->buf);
        d->node_local = !locality_is_remote(d->volume);
    } else {
        d->kind = binds_is_data(d->def->def, d->mount) ? DATA_KIND(BIND) : DATA_KIND(PROJECT_FILE);
        d->name = d->mount->source;
        d->node_local = !locality_is_system_mount(d->mount);
    }
    return true;
}

const struct task *swaps_placed_task(const struct service *svc, uint32_t slot) {
    return swaps_last_assigned(rule_container(svc->app->state, svc, slot));
}

const struct node *swaps_bind_node(const struct service *svc, uint32_t slot) {
    char what[LOCALITY_TEXT_MAX];
    const struct task *t = swaps_placed_task(svc, slot);
    const struct spec_service *def = rule_wanted(svc);
    if (t) return t->node;
    return def ? locality_required_node(svc->app->state, svc, state_spec_of(svc), def, slot, what)
               : NULL;
}

const struct node *data_mount_node(const struct data_mount *d) {
    const struct state *s = d->svc->app->state;
    if (!d->volume) return swaps_bind_node(d->svc, d->slot);
    const char *home = spec_is_global(d->def) ? NULL : locality_node(s, d->name);
    if (home) return state_node(s, home);
    const struct task *t = swaps_placed_task(d->svc, d->slot);
    return t ? t->node : NULL;
}

bool data_mount_has_backups_off(const Orlop__Service *def, const Orlop__Mount *m) {
    for (size_t i = 0; def->snapshot && i < def->snapshot->n_no_backup_mounts; i++)
        if (str_eq(def->snapshot->no_backup_mounts[i], m->target)) return true;
    return data_has_backups_off(def);
}

static enum data_omission host_path_exclusion(const struct app *a, const struct data_mount *d) {
    if (binds_is_backed_up(a, d->def->def, d->mount)) return DATA_INCLUDED;
    return system_paths_contain(d->name) ? DATA_SYSTEM_PATH : DATA_OUTSIDE_PROJECT;
}

enum data_omission data_mount_backup_exclusion(const struct data_mount *d,
                                               const struct app **ret_other) {
    const struct app *a = d->svc->app;
    *ret_other = NULL;
    if (!d->volume) return host_path_exclusion(a, d);
    if (d->volume->n_options) return DATA_STORED_ELSEWHERE;
    *ret_other = volname_user(a->state, d->name, a);
    return *ret_other ? DATA_SHARED : DATA_INCLUDED;
}
