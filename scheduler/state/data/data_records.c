// SPDX-License-Identifier: Apache-2.0
#include "data_records.h"

#include <errno.h>

#include "bind_mounts.h"
#include "data_apps.h"
#include "data_policy.h"
#include "proto/base/subpath.h"
#include "proto/model/microvm.h"
#include "removed_clones.h"
#include "scheduler/state/rows.h"
#include "scheduler/state/rules.h"
#include "scheduler/state/swap_locks.h"
#include "volname.h"

enum { DATA_RECORDS_MAX = STATE_HOMES_MAX, DATA_ROW_BYTES = 1 << 20 };

static Orlop__DataEntry volume_entry(const char *volume, const char *node) {
    Orlop__DataEntry e = ORLOP__DATA_ENTRY__INIT;
    e.kind = DATA_KIND(VOLUME);
    e.name = volume;
    e.node = node;
    return e;
}

bool data_records_has_volume(const struct state *s, const char *volume, const char *node) {
    char key[DATA_KEY_MAX];
    const Orlop__DataEntry e = volume_entry(volume, node);
    return map_get(&s->data_records, data_key(&e, key)) || map_get(&s->data_diverged, key);
}

const Orlop__DataEntry *data_records_diverged_volume(const struct state *s, const char *volume,
                                                     const char *node) {
    char key[DATA_KEY_MAX];
    const Orlop__DataEntry e = volume_entry(volume, node);
    return map_get(&s->data_diverged, data_key(&e, key));
}

const struct node *data_records_bind_node(const struct state *s, const char *app,
                                          const char *path) {
    map_each (const Orlop__DataEntry, e, &s->data_records)
        if (e->kind != DATA_KIND(VOLUME) && str_eq(e->app, app) && subpath_of(e->name, path))
            return state_node(s, e->node);
    return NULL;
}

/* --- adding and removing --- */

int data_records_put(struct state *s, const Orlop__DataEntry *e) {
    char key[DATA_KEY_MAX];
    void *row;
    if (row_new(&e->base, DATA_ROW_BYTES, "a data record", &row, NULL) < 0) return -ENOMEM;
    struct map *table = e->diverged ? &s->data_diverged : &s->data_records;
    row_free(map_del(&s->data_records, data_key(row, key)));
    row_free(map_del(&s->data_diverged, key));
    if (map_set(table, key, row) == 0) return 0;
    row_free(row);
    return -ENOMEM;
}

static int add_record(struct state *s, const Orlop__DataEntry *e) {
    size_t limit = tenant_of(e->app).set ? DATA_RECORDS_MAX / 2 : DATA_RECORDS_MAX;
    return map_len(e->diverged ? &s->data_diverged : &s->data_records) < limit
               ? data_records_put(s, e)
               : 0;
}

int data_records_add_global(struct state *s, const char *volume, const struct node *n) {
    Orlop__DataEntry e = volume_entry(volume, n->name);
    e.per_node = true;
    if (s->rules < RULES_DATA_RECORDS || data_records_has_volume(s, volume, n->name)) return 0;
    return add_record(s, &e);
}

/* A copy that a container uses is that of a global service, or is reported as a second copy (volume_groups.h). */
bool data_records_is_unrecorded_copy(const struct node *n, const char *volume) {
    const struct state *s = n->state;
    if (strchr(volume, '/') || !locality_node(s, volume) || locality_is_on(s, volume, n->name))
        return false;
    if (data_records_has_volume(s, volume, n->name) || snaps_swap_of_volume(s, volume))
        return false;

    list_each_entry (const struct task, t, &n->tasks, node_link)
        if (t->holds && volname_is_mounted_by_task(t, volume)) return false;
    return true;
}

static bool service_has_standby(const struct state *s, const Orlop__DataEntry *e) {
    const struct app *a = data_deployed_app(s, e->app);
    const struct spec_service *def = a ? spec_find(a->spec, e->service) : NULL;
    return def && def->def->standby;
}

int data_records_add_found_copy(struct state *s, const char *volume, const struct node *n) {
    if (!n || !data_records_is_unrecorded_copy(n, volume)) return 0;

    auto_data_list struct data_list current = {0};
    int r = data_list(s, (struct data_filter){.node = locality_node(s, volume)}, &current);
    for (size_t i = 0; !r && i < current.n; i++) {
        const Orlop__DataEntry *original = current.v[i];
        if (original->kind != DATA_KIND(VOLUME) || !str_eq(original->name, volume)) continue;

        Orlop__DataEntry e = volume_entry(volume, n->name);
        e.app = original->app;
        e.service = original->service;
        e.diverged = true;
        e.since_unix_ms = s->now_ms;
        /* The copy would block a failover to N, so it becomes a snapshot like the one that a failover leaves behind. */
        e.salvage = service_has_standby(s, original);
        e.swap = e.salvage ? str_hash(volume, strlen(volume)) ^ s->applied_idx : 0;
        return add_record(s, &e);
    }
    return r;
}

static void remove_unneeded_project_files(struct state *s, const char *app) {
    char key[DATA_KEY_MAX];
    map_each (const Orlop__DataEntry, e, &s->data_records)
        if (e->kind != DATA_KIND(PROJECT_FILE) && str_eq(e->app, app)) return;
    map_each (const Orlop__DataEntry, e, &s->data_records)
        if (str_eq(e->app, app)) row_free(map_del(&s->data_records, data_key(e, key)));
}

static void remove_record(struct state *s, const Orlop__DataEntry *e) {
    char key[DATA_KEY_MAX];
    Orlop__DataEntry *row = map_del(&s->data_records, data_key(e, key));
    if (row && *row->app && !tenant_of(row->app).set) remove_unneeded_project_files(s, row->app);
    row_free(row);
    row_free(map_del(&s->data_diverged, key));
}

void data_records_remove(struct state *s,
                         bool (*matches)(const Orlop__DataEntry *e, const void *ctx),
                         const void *ctx) {
    map_each (const Orlop__DataEntry, e, &s->data_records)
        if (matches(e, ctx)) remove_record(s, e);
    map_each (const Orlop__DataEntry, e, &s->data_diverged)
        if (matches(e, ctx)) remove_record(s, e);
    data_apps_prune(s);
}

static bool is_volume_named(const Orlop__DataEntry *e, const void *name) {
    return e->kind == DATA_KIND(VOLUME) && str_eq(e->name, name);
}

void data_records_forget_volume(struct state *s, const char *volume, const char *node) {
    const Orlop__DataEntry e = volume_entry(volume, node);
    if (node) {
        remove_record(s, &e);
        data_apps_prune(s);
    } else {
        data_records_remove(s, is_volume_named, volume);
    }
}

/* --- losses --- */

const Orlop__DataEntry *data_records_find_loss(const struct state *s) {
    map_each (const Orlop__DataEntry, e, &s->data_diverged)
        if (data_is_loss(e)) return e;
    return NULL;
}

static bool swap_replaces_loss(const Orlop__Swap *w, const Orlop__DataEntry *e);

static bool task_uses_entry(const struct task *t, const Orlop__DataEntry *e) {
    const Orlop__Service *def = t->def->def;
    if (!str_eq(e->app, t->service->app->name)) return false;
    if (e->kind != DATA_KIND(BIND))
        return e->slot == t->slot && str_eq(e->service, t->service->name);

    for (size_t i = 0; i < def->n_mounts; i++)
        if (binds_is_host_path(def, def->mounts[i]) && subpath_of(def->mounts[i]->source, e->name))
            return true;
    return false;
}

static bool is_being_restored(const struct state *s, const Orlop__DataEntry *e) {
    const Orlop__Swap *w = snaps_find_app_swap(s, e->app);
    return w && w->phase == ORLOP__SWAP__PHASE__STARTING && !w->back && swap_replaces_loss(w, e);
}

int data_records_check_no_awaited_loss(const struct task *t, struct err *why) {
    const struct state *s = t->service->app->state;
    map_each (const Orlop__DataEntry, e, &s->data_diverged) {
        if (!e->awaited || !task_uses_entry(t, e) || is_being_restored(s, e)) continue;

        char what[DATA_TEXT_MAX];
        Orlop__DataEntry shown = *e;
        if (e->kind != DATA_KIND(BIND)) shown.name = tenant_bare(e->name);
        return err_say(why, -ENODATA,
                       "lost %.100s with node %.64s: use `orlop restore --from SOURCE`, or the "
                       "`orlop data rm` command that `orlop status` shows",
                       data_describe(&shown, what), e->node);
    }
    return 0;
}

/* A service waits for any other volume (locality.h). The scheduler cannot tell whether a host path has survived. */
static bool needs_loss_record(const Orlop__DataEntry *e) {
    return !e->diverged && !e->lost && !*e->excluded &&
           (*e->task || e->kind == DATA_KIND(BIND) ||
            (e->kind == DATA_KIND(VOLUME) && e->per_node));
}

/* Caches and the copies of a global service start empty, and a sandbox returns to its last pause. */
static bool service_waits_for(const struct state *s, const Orlop__DataEntry *e) {
    if (!locality_awaits_losses(s) || e->per_node) return false;
    const struct task *t = state_task(s, e->task);
    return !t || !(data_policy_is_cache(t) || sandbox_is_app(t->spec->app) ||
                   rule_is_oneshot(t->service));
}

/* An unresolved earlier loss keeps its time. */
static int record_loss(struct state *s, Orlop__DataEntry e) {
    char key[DATA_KEY_MAX];
    e.awaited = service_waits_for(s, &e);
    e.task = "";
    e.node_away = false;
    e.lost = e.diverged = true;
    e.since_unix_ms = s->now_ms;
    return map_get(&s->data_diverged, data_key(&e, key)) ? 0 : add_record(s, &e);
}

int data_records_on_node_disk_lost(struct state *s, const struct data_list *before) {
    int r = 0;
    for (size_t i = 0; !r && s->rules >= RULES_DATA_RECORDS && i < before->n; i++) {
        Orlop__DataEntry e = *before->v[i];
        const bool on_host = e.kind == DATA_KIND(BIND) || e.kind == DATA_KIND(PROJECT_FILE);
        e.task = "";
        e.node_away = false;
        if (data_is_loss(&e)) e.swap = 0; /* a running restore has lost its files too */
        /* Host paths are outside the state directory, so they stay in the inventory. */
        if (data_is_loss(&e) || (on_host && (e.diverged || !data_deployed_app(s, e.app))))
            r = add_record(s, &e);
        if (!r && needs_loss_record(before->v[i])) r = record_loss(s, *before->v[i]);
    }
    return r;
}

int data_records_on_node_removed(struct state *s, const struct node *n) {
    auto_data_list struct data_list list = {0};
    int r = data_list(s, (struct data_filter){.node = n->name}, &list);
    for (size_t i = 0; !r && i < list.n; i++)
        if (needs_loss_record(list.v[i]) && service_waits_for(s, list.v[i]))
            r = record_loss(s, *list.v[i]);
    return r;
}

/* --- removed apps --- */

static bool is_container_loss_of(const Orlop__DataEntry *e, const void *app) {
    return data_is_loss(e) && str_eq(e->app, app) &&
           (e->kind == DATA_KIND(ANONYMOUS) || e->kind == DATA_KIND(VM_DISK));
}

static bool is_host_path_loss_of(const Orlop__DataEntry *e, const void *app) {
    return data_is_loss(e) && e->kind == DATA_KIND(BIND) && str_eq(e->app, app);
}

static bool is_host_path_of(const Orlop__DataEntry *e, const void *app) {
    return e->kind != DATA_KIND(VOLUME) && !e->diverged && str_eq(e->app, app);
}

/* The bind mounts of a standalone container belong to no project. */
static bool outlives_app(const Orlop__DataEntry *e, const struct app *a) {
    return !*e->task && !e->diverged && (e->kind == DATA_KIND(VOLUME) || a->files || !*e->excluded);
}

/* NULL: P does not mount VOLUME. */
static const char *mounted_subpath(const struct spec *p, const char *volume) {
    const char *shortest = NULL;
    for (size_t i = 0; i < p->app->n_services; i++)
        for (size_t k = 0; k < p->app->services[i]->n_mounts; k++) {
            const Orlop__Mount *m = p->app->services[i]->mounts[k];
            const Orlop__Volume *v = volname_mounted(p, m);
            if (!v || !str_eq(v->name, volume)) continue;
            if (!shortest || strlen(m->subpath) < strlen(shortest)) shortest = m->subpath;
        }
    return shortest;
}

const char *data_records_cloned_subpath(const struct state *s, const char *app,
                                        const char *volume) {
    const struct app *a = state_app(s, app);
    const char *mounted = a ? mounted_subpath(a->spec, volume) : NULL;
    if (mounted) return mounted;

    map_each (const Orlop__DataEntry, e, &s->data_records)
        if (is_volume_named(e, volume)) return e->subpath;
    return "";
}

int data_records_app_removing(struct state *s, const struct app *a, bool volumes) {
    auto_data_list struct data_list list = {0};
    if (s->rules < RULES_DATA_RECORDS || (a->removing && !volumes)) return 0;
    data_records_remove(s, is_host_path_of, a->name);
    data_records_remove(s, is_container_loss_of, a->name);
    if (volumes) {
        data_records_remove(s, is_host_path_loss_of, a->name);
        return 0;
    }
    int r = data_list(s, (struct data_filter){.app = a->name, .project_files = true}, &list);

    /* Only a clone's copies of bind mounts need the subpath, and tenants have none. */
    const bool keeps_subpaths =
        s->rules >= RULES_CLONE_RECORDS && !a->owner.set && removed_clones_original_of(s, a->name);
    for (size_t i = 0; !r && i < list.n; i++) {
        Orlop__DataEntry e = *list.v[i];
        const char *subpath =
            keeps_subpaths && e.kind == DATA_KIND(VOLUME) ? mounted_subpath(a->spec, e.name) : NULL;
        if (subpath) e.subpath = subpath;
        if (outlives_app(&e, a)) r = add_record(s, &e);
    }
    remove_unneeded_project_files(s, a->name);
    return r;
}

/* --- swaps --- */

static bool swap_item_overwrites_entry(const Orlop__SwapFill *f, const Orlop__DataEntry *e) {
    if (e->kind == DATA_KIND(VOLUME)) return str_eq(f->place->volume, e->name);
    const char *rest = e->kind == DATA_KIND(BIND) ? subpath_of(e->name, f->place->path) : NULL;
    return rest && (!*f->subpath || subpath_of(rest, f->subpath));
}

int data_records_check_swap(const struct state *s, const Orlop__Swap *w, struct err *why) {
    map_each (const Orlop__DataEntry, e, &s->data_diverged)
        for (size_t k = 0; k < w->n_fills; k++)
            if (!e->lost && str_eq(w->fills[k]->node, e->node) &&
                swap_item_overwrites_entry(w->fills[k], e))
                return err_say(why, -EBUSY,
                               "this would overwrite the diverged copy of %.100s on node %.64s; "
                               "see `orlop status`",
                               e->kind == DATA_KIND(VOLUME) ? tenant_bare(e->name) : e->name,
                               e->node);
    return 0;
}

/* Records the copy of E that the fill F has left behind on a node that is down. */
static int record_diverged(struct state *s, const Orlop__Swap *w, const Orlop__SwapFill *f,
                           Orlop__DataEntry e) {
    if (e.diverged || e.per_node || f->was_lost || !swap_item_overwrites_entry(f, &e)) return 0;
    if (e.kind == DATA_KIND(VOLUME)) e.node = w->failover ? w->failover->from : f->awaited;
    const struct node *n = state_node(s, e.node);
    if (!n || str_eq(e.node, f->node) || (e.kind == DATA_KIND(BIND) && n->up)) return 0;
    if (w->kind == ORLOP__SWAP__KIND__MOVE && n->up)
        return 0; /* the source node has removed its copy */
    e.salvage = w->failover != NULL;
    e.diverged = true;
    e.lost = false;
    e.swap = w->id;
    e.since_unix_ms = s->now_ms;
    return add_record(s, &e);
}

/* A volume that the app does not mount is not in its list of data. */
static int record_diverged_unused_volume(struct state *s, const Orlop__Swap *w,
                                         const Orlop__SwapFill *f) {
    Orlop__DataEntry e = volume_entry(f->place->volume, f->awaited);
    if (s->rules < RULES_SECOND_COPIES || !*e.name || !*e.node ||
        data_records_diverged_volume(s, e.name, e.node))
        return 0;
    e.app = w->app;
    return record_diverged(s, w, f, e);
}

/* Records what F has restored for an app that is down. */
static int record_restored(struct state *s, const Orlop__Swap *w, const Orlop__SwapFill *f) {
    char key[DATA_KEY_MAX];
    Orlop__DataEntry e = volume_entry(f->place->volume, f->node);
    if (*f->place->path) {
        e.kind = f->place->project_file ? DATA_KIND(PROJECT_FILE) : DATA_KIND(BIND);
        e.name = f->place->path;
    }
    if (!str_eq(tenant_bare(w->app), DATA_NO_APP)) e.app = w->app;
    e.per_node = e.kind == DATA_KIND(VOLUME) && !locality_node(s, e.name);
    return !*e.name || map_get(&s->data_records, data_key(&e, key)) ? 0 : add_record(s, &e);
}

static bool diverged_in_swap(const Orlop__DataEntry *e, const void *swap) {
    const Orlop__Swap *w = swap;
    return e->diverged && !e->lost && e->swap == w->id && str_eq(e->app, w->app);
}

static bool swap_replaces_loss(const Orlop__Swap *w, const Orlop__DataEntry *e) {
    const Orlop__SnapPlace__Kind kind = e->kind == DATA_KIND(VM_DISK)
                                            ? ORLOP__SNAP_PLACE__KIND__ROOT
                                            : ORLOP__SNAP_PLACE__KIND__ANONYMOUS;
    for (size_t i = 0; data_is_loss(e) && i < w->n_fills; i++) {
        const Orlop__SwapFill *f = w->fills[i];
        const Orlop__SnapPlace *p = f->place;
        if (!*f->tree || f->if_missing) continue;
        if (e->kind == DATA_KIND(BIND)) {
            if (swap_item_overwrites_entry(f, e) &&
                (str_eq(f->node, e->node) || (!e->per_node && str_eq(w->app, e->app))))
                return true;
            continue;
        }
        if (!f->bytes || *f->subpath) continue;
        if (e->kind == DATA_KIND(VOLUME)
                ? swap_item_overwrites_entry(f, e) && str_eq(f->node, e->node)
                : p->kind == kind && p->slot == e->slot && str_eq(p->service, e->service) &&
                      str_eq(w->app, e->app))
            return true;
    }
    return false;
}

static bool is_saved_before(const Orlop__Snap *snap, int64_t time_ms) {
    for (size_t i = 0; i < snap->n_left_out; i++)
        if (str_eq(snap->left_out[i], DATA_MIXED_AGE_NOTE)) return false;
    return snap->moment_unix_ms < time_ms;
}

void data_records_swap_begun(struct state *s, const Orlop__Swap *w, const Orlop__Snap *source) {
    if (!source || w->kind != ORLOP__SWAP__KIND__ROLLBACK) return;
    map_each (Orlop__DataEntry, e, &s->data_diverged)
        if (swap_replaces_loss(w, e))
            e->swap = is_saved_before(source, e->since_unix_ms) ? w->id : 0;
}

static bool is_restored_loss(const Orlop__DataEntry *e, const void *swap) {
    const Orlop__Swap *w = swap;
    return e->swap && e->swap == w->id && swap_replaces_loss(w, e);
}

void data_records_swap_done(struct state *s, const Orlop__Swap *w) {
    if (data_records_find_loss(s)) data_records_remove(s, is_restored_loss, w);

    /* The source was newer than the loss. That stays on record, but the service has data again. */
    map_each (Orlop__DataEntry, e, &s->data_diverged)
        if (swap_replaces_loss(w, e)) e->awaited = false;
}

/* The target of the move W was removed, and the undo has put the source's files back. */
static bool is_loss_of_move_target(const Orlop__DataEntry *e, const void *swap) {
    const Orlop__Swap *w = swap;
    return e->awaited && w->kind == ORLOP__SWAP__KIND__MOVE && swap_replaces_loss(w, e);
}

int data_records_on_swap_applied(struct state *s, const Orlop__Swap *w) {
    auto_data_list struct data_list list = {0};
    int r = 0;
    if (w->back) data_records_remove(s, diverged_in_swap, w);
    if (w->back) data_records_remove(s, is_loss_of_move_target, w);
    if (w->back || (w->kind != ORLOP__SWAP__KIND__ROLLBACK && !w->failover)) return 0;
    for (size_t i = 0; !r && !data_deployed_app(s, w->app) && i < w->n_fills; i++)
        r = record_restored(s, w, w->fills[i]);
    if (!r) r = data_list(s, (struct data_filter){.app = w->app}, &list);
    for (size_t i = 0; i < list.n; i++)
        for (size_t k = 0; !r && k < w->n_fills; k++)
            r = record_diverged(s, w, w->fills[k], *list.v[i]);
    for (size_t i = 0; !r && !w->failover && i < w->n_fills; i++)
        r = record_diverged_unused_volume(s, w, w->fills[i]);
    return r;
}
