// SPDX-License-Identifier: Apache-2.0
/* Stores the records of the inventory, and applies `orlop data rm`. */
#include <stdlib.h>

#include "proto/validate/check.h"
#include "scheduler/features/backups/state/contents.h"
#include "scheduler/state/apply/apply_internal.h"
#include "scheduler/state/data/data_apps.h"
#include "scheduler/state/data/data_inventory.h"
#include "scheduler/state/data/data_left_behind.h"
#include "scheduler/state/data/data_losses.h"
#include "scheduler/state/data/data_records.h"
#include "scheduler/state/data/data_unsaved.h"
#include "scheduler/state/data/removed_clones.h"
#include "scheduler/state/rows.h"
#include "scheduler/state/state_feature.h"

/* --- removal --- */

static bool is_requested(const Orlop__DataEntry *e, const Orlop__DataRemoveRequest *r) {
    char full[TENANT_FULL_MAX];
    return str_eq(e->name, *r->tenant ? tenant_full(r->tenant, r->name, full) : r->name) ||
           (*e->task && str_eq(e->task, r->name));
}

static int check_removable(const struct state *s, const Orlop__DataEntry *e, struct err *why) {
    if (e->kind == DATA_KIND(VOLUME) && !data_is_loss(e))
        return err_say(why, -EINVAL, "%s is a named volume; use `orlop volume rm`",
                       tenant_bare(e->name));
    if (e->diverged || !data_deployed_app(s, e->app)) return 0;
    return err_say(why, -EBUSY,
                   "app %s uses this data; only a diverged copy, or a bind mount of an app that is "
                   "down, can be removed",
                   tenant_bare(e->app));
}

/* Whether E is all that keeps a replica waiting for a node that is down. */
static bool blocks_replica(const struct state *s, const Orlop__DataEntry *e) {
    const struct task *t = e->kind == DATA_KIND(ANONYMOUS) ? state_task(s, e->task) : NULL;
    return t && data_replica_waits_for(t->service, t->slot) == t;
}

/* Accepting a loss must not also remove the current data of that name. */
static void keep_only_losses_if_any(struct data_list *list) {
    size_t n = 0;
    for (size_t i = 0; i < list->n; i++)
        if (data_is_loss(list->v[i])) list->v[n++] = list->v[i];
    if (n) list->n = n;
}

/* Leaves in LIST the entries that R removes. */
static int select_entries_to_remove(const struct state *s, const Orlop__DataRemoveRequest *r,
                                    struct data_list *list, struct err *why) {
    char owner[TENANT_FULL_MAX];
    struct err refusal = {0};
    size_t n = 0;
    if (data_list(s,
                  (struct data_filter){.app = tenant_full(r->tenant, "", owner),
                                       .node = r->node,
                                       .losses = true,
                                       .unsaved = true},
                  list) < 0)
        return err_set(why, -ENOMEM, "cannot list the data");
    err_say(&refusal, -ENOENT, "no such data: %.120s; see `orlop data ls`", r->name);
    for (size_t i = 0; i < list->n; i++)
        if (is_requested(list->v[i], r) && check_removable(s, list->v[i], &refusal) == 0)
            list->v[n++] = list->v[i];
    /* A copy of the same name comes first: removing that must not make the replica start empty. */
    for (size_t i = 0; !n && i < list->n; i++)
        if (is_requested(list->v[i], r) && blocks_replica(s, list->v[i])) list->v[n++] = list->v[i];
    list->n = n;
    keep_only_losses_if_any(list);
    return n ? 0 : err_say(why, refusal.code, "%s", refusal.text);
}

/* Leaves in LIST the entries that backups no longer save, and for which R accepts that. R then removes nothing. */
static int select_no_longer_backed_up(const struct state *s, const Orlop__DataRemoveRequest *r,
                                      struct data_list *list, struct err *why) {
    char owner[TENANT_FULL_MAX];
    const struct data_filter filter = {
        .app = tenant_full(r->tenant, "", owner), .node = r->node, .project_files = true};
    size_t n = 0;
    if (data_list(s, filter, list) < 0) return err_set(why, -ENOMEM, "cannot list the data");
    for (size_t i = 0; i < list->n; i++)
        if (is_requested(list->v[i], r) && contents_is_no_longer_saved(s, list->v[i]))
            list->v[n++] = list->v[i];
    list->n = n;
    return 0;
}

static bool is_same_entry(const Orlop__DataEntry *e, const void *other) {
    return data_compare(&e, &other) == 0;
}

/* Lets the replica of HOLDER start on another node. A successor on HOLDER's node may have inherited the volumes. */
static int leave_volumes_behind(struct state *s, struct task *holder) {
    for (struct task *t = holder; t; t = t->newer) {
        if (t->node != holder->node) continue;
        const int r = t->holds && t->want != ORLOP__WANT__WANT_STOP ? apply__stop_task(s, t) : 0;
        if (r < 0) return r;
        data__leave_behind(t);
    }
    state__touch_service(s, holder->service);
    return apply__settle_ended(s, holder->service, holder->slot);
}

static int remove_entry(struct state *s, const Orlop__DataEntry *e) {
    struct task *t = state_task(s, e->task);
    char key[LOCALITY_COPY_MAX];
    if (blocks_replica(s, e)) return leave_volumes_behind(s, t);
    if (!e->diverged) locality_forget(s, locality_bind_key(e->app, e->service, key));
    data_records_remove(s, is_same_entry, e);
    if (!t) return 0;
    if (e->unsaved)
        return apply__release_data(
            s, t, e->kind == DATA_KIND(VM_DISK) ? UNSAVED_DISK : UNSAVED_ANONYMOUS);
    t->forget = true;
    return apply__release_data(s, t, UNSAVED_ALL);
}

static const Orlop__RemovedClone *find_removed_clone(const struct state *s,
                                                     const Orlop__DataRemoveRequest *r) {
    char key[TENANT_FULL_MAX];
    if (!check_is_name(r->clone, CHECK_NAME_MAX)) return NULL;
    return map_get(&s->removed_clones, tenant_full(r->tenant, r->clone, key));
}

static int apply_data_entry(struct state *s, const Orlop__Entry *e, struct buf *, struct err *why) {
    if (e->what_case != ORLOP__ENTRY__WHAT_DATA_REMOVE) return ENTRY_NOT_HANDLED;
    const Orlop__RemovedClone *clone = find_removed_clone(s, e->data_remove);
    if (clone) removed_clones_forget(s, clone->app);
    if (*e->data_remove->clone) return 0;

    auto_data_list struct data_list dropped = {0}, list = {0};
    int r = select_no_longer_backed_up(s, e->data_remove, &dropped, why);
    for (size_t i = 0; i < dropped.n; i++) contents_forget_backup_entry(s, dropped.v[i]);
    if (!r && !dropped.n) r = select_entries_to_remove(s, e->data_remove, &list, why);
    for (size_t i = 0; !r && i < list.n; i++) r = remove_entry(s, list.v[i]);
    return r;
}

static int admit_data_write(const struct state *s, Orlop__Entry__WhatCase what, const void *request,
                            struct err *why) {
    if (what != ORLOP__ENTRY__WHAT_DATA_REMOVE || find_removed_clone(s, request)) return 0;
    auto_data_list struct data_list dropped = {0}, list = {0};
    if (*((const Orlop__DataRemoveRequest *) request)->clone)
        return err_say(why, -ENOENT, "no such clone");
    int r = select_no_longer_backed_up(s, request, &dropped, why);
    return r < 0 || dropped.n ? r : select_entries_to_remove(s, request, &list, why);
}

static void data_entry_owner(const Orlop__Entry *e, const char **tenant, const char **) {
    if (e->what_case == ORLOP__ENTRY__WHAT_DATA_REMOVE) *tenant = e->data_remove->tenant;
}

/* --- tables --- */

static int save_data(struct arena *a, const struct state *s, Orlop__Snapshot *out) {
    out->data = arena_alloc(a, (map_len(&s->data_records) + map_len(&s->data_diverged) + 1) *
                                   sizeof *out->data);
    out->data_apps = rows_list(a, &s->data_apps, &out->n_data_apps);
    out->removed_clones = rows_list(a, &s->removed_clones, &out->n_removed_clones);
    if (!out->data || !out->data_apps || !out->removed_clones) return -ENOMEM;
    map_each (Orlop__DataEntry, e, &s->data_records) out->data[out->n_data++] = e;
    map_each (Orlop__DataEntry, e, &s->data_diverged) out->data[out->n_data++] = e;
    qsort(out->data, out->n_data, sizeof(Orlop__DataEntry *), data_compare);
    return 0;
}

static bool is_valid_record(const Orlop__DataEntry *e) {
    return !*e->task && protobuf_c_message_get_packed_size(&e->base) < (size_t) 2 * DATA_KEY_MAX &&
           (e->kind == DATA_KIND(VOLUME) || e->kind == DATA_KIND(BIND) ||
            e->kind == DATA_KIND(PROJECT_FILE) ||
            (data_is_loss(e) &&
             (e->kind == DATA_KIND(ANONYMOUS) || e->kind == DATA_KIND(VM_DISK))));
}

static int load_data(struct state *s, const Orlop__Snapshot *m, struct err *why) {
    int r = 0;
    for (size_t i = 0; !r && i < m->n_data; i++)
        r = is_valid_record(m->data[i]) ? data_records_put(s, m->data[i]) : -EINVAL;
    for (size_t i = 0; !r && i < m->n_data_apps; i++) {
        r = check_app_stored(m->data_apps[i], why);
        if (!r) r = data_apps_keep_removed_manifest(s, m->data_apps[i]);
    }
    for (size_t i = 0; !r && i < m->n_removed_clones; i++) {
        const Orlop__RemovedClone *clone = m->removed_clones[i];
        const bool is_valid =
            strlen(clone->app) < TENANT_FULL_MAX && check_is_name(clone->original, CHECK_NAME_MAX);
        r = is_valid ? removed_clones_put(s, clone) : -EINVAL;
    }
    return state_load_result(r, "a data record", why);
}

static void free_data(struct state *s) {
    rows_fini(&s->data_records, row_free);
    rows_fini(&s->data_diverged, row_free);
    rows_fini(&s->data_apps, row_free);
    rows_fini(&s->removed_clones, row_free);
}

/* A record of lost data stays after its node is removed, because it keeps the last complete backup from expiring. */
static bool is_on_node(const Orlop__DataEntry *e, const void *node) {
    return !data_is_loss(e) && str_eq(e->node, node);
}

static int forget_node_data(struct state *s, const struct node *n) {
    data_records_remove(s, is_on_node, n->name);
    return 0;
}

static bool is_of_tenant(const Orlop__DataEntry *e, const void *tenant) {
    return str_eq(tenant_of(*e->app ? e->app : e->name).name, tenant);
}

static void forget_tenant_data(struct state *s, const char *tenant) {
    data_records_remove(s, is_of_tenant, tenant);
    removed_clones_forget_tenant(s, tenant);
}

const struct state_feature data_state = {
    .apply = apply_data_entry,
    .admit = admit_data_write,
    .entry_owner = data_entry_owner,
    .save = save_data,
    .load = load_data,
    .fini = free_data,
    .check_task_data = data_losses_check_task,
    .disk_lost = forget_node_data,
    .tenant_removed = forget_tenant_data,
};
