// SPDX-License-Identifier: Apache-2.0
#include "data_records.h"

#include <errno.h>

#include "bind_mounts.h"
#include "data_apps.h"
#include "proto/base/subpath.h"
#include "removed_clones.h"
#include "scheduler/state/rows.h"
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

const Orlop__DataEntry *data_records_volume_on_absent_disk(const struct state *s,
                                                           const char *volume, const char *node) {
    char key[DATA_KEY_MAX];
    Orlop__DataEntry e = volume_entry(volume, node);
    e.lost = e.diverged = true;
    const Orlop__DataEntry *loss = map_get(&s->data_diverged, data_key(&e, key));
    return loss && loss->failed_over ? loss : NULL;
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

int data_records_add(struct state *s, const Orlop__DataEntry *e) {
    size_t limit = tenant_of(e->app).set ? DATA_RECORDS_MAX / 2 : DATA_RECORDS_MAX;
    return map_len(e->diverged ? &s->data_diverged : &s->data_records) < limit
               ? data_records_put(s, e)
               : 0;
}

int data_records_add_global(struct state *s, const char *volume, const struct node *n) {
    Orlop__DataEntry e = volume_entry(volume, n->name);
    e.per_node = true;
    if (s->rules < RULES_DATA_RECORDS || data_records_has_volume(s, volume, n->name)) return 0;
    return data_records_add(s, &e);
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

    char key[DATA_KEY_MAX];
    const Orlop__DataEntry *absent = data_records_volume_on_absent_disk(s, volume, n->name);
    if (absent) row_free(map_del(&s->data_diverged, data_key(absent, key)));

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
        return data_records_add(s, &e);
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
    const bool is_standalone = binds_include_all_writable(a->state) && a->spec->app->ports_at_run;
    if (*e->task || e->diverged) return false;
    return e->kind == DATA_KIND(VOLUME) || a->files || (!*e->excluded && !is_standalone);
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
        if (outlives_app(&e, a)) r = data_records_add(s, &e);
    }
    remove_unneeded_project_files(s, a->name);
    return r;
}

/* --- swaps --- */

bool data_records_fill_overwrites(const Orlop__SwapFill *f, const Orlop__DataEntry *e) {
    if (e->kind == DATA_KIND(VOLUME)) return str_eq(f->place->volume, e->name);
    const char *rest = e->kind == DATA_KIND(BIND) ? subpath_of(e->name, f->place->path) : NULL;
    return rest && (!*f->subpath || subpath_of(rest, f->subpath));
}

int data_records_check_swap(const struct state *s, const Orlop__Swap *w, struct err *why) {
    map_each (const Orlop__DataEntry, e, &s->data_diverged)
        for (size_t k = 0; k < w->n_fills; k++)
            if (!e->lost && str_eq(w->fills[k]->node, e->node) &&
                data_records_fill_overwrites(w->fills[k], e))
                return err_say(why, -EBUSY,
                               "this would overwrite the diverged copy of %.100s on node %.64s; "
                               "see `orlop status`",
                               e->kind == DATA_KIND(VOLUME) ? tenant_bare(e->name) : e->name,
                               e->node);
    return 0;
}

/* Records the copy of E that the fill F has left behind on a node that is down, or on a disk that has failed. */
static int record_diverged(struct state *s, const Orlop__Swap *w, const Orlop__SwapFill *f,
                           Orlop__DataEntry e) {
    if (e.diverged || e.per_node || !data_records_fill_overwrites(f, &e)) return 0;
    if (f->was_lost && !(w->failover && locality_awaits_losses(s))) return 0;
    if (e.kind == DATA_KIND(VOLUME)) e.node = w->failover ? w->failover->from : f->awaited;
    const struct node *n = state_node(s, e.node);
    if (!n || str_eq(e.node, f->node) || (e.kind == DATA_KIND(BIND) && n->up)) return 0;
    if (w->kind == ORLOP__SWAP__KIND__MOVE && n->up)
        return 0; /* the source node has removed its copy */
    e.diverged = true;
    e.lost = e.failed_over = f->was_lost;
    e.salvage = w->failover && !e.lost;
    e.swap = e.lost ? 0 : w->id;
    e.since_unix_ms = s->now_ms;
    return data_records_add(s, &e);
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
    return !*e.name || map_get(&s->data_records, data_key(&e, key)) ? 0 : data_records_add(s, &e);
}

static bool diverged_in_swap(const Orlop__DataEntry *e, const void *swap) {
    const Orlop__Swap *w = swap;
    return e->diverged && !e->lost && e->swap == w->id && str_eq(e->app, w->app);
}

int data_records_on_swap_applied(struct state *s, const Orlop__Swap *w) {
    auto_data_list struct data_list list = {0};
    int r = 0;
    if (w->back) data_records_remove(s, diverged_in_swap, w);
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
