// SPDX-License-Identifier: Apache-2.0
#include "data_losses.h"

#include <errno.h>

#include "bind_mounts.h"
#include "data_policy.h"
#include "data_records.h"
#include "proto/base/subpath.h"
#include "proto/model/microvm.h"
#include "scheduler/state/rules.h"
#include "scheduler/state/swap_locks.h"

const Orlop__DataEntry *data_losses_find(const struct state *s) {
    map_each (const Orlop__DataEntry, e, &s->data_diverged)
        if (data_is_loss(e) && !e->failed_over) return e;
    return NULL;
}

/* --- recording --- */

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
static int record_loss(struct state *s, Orlop__DataEntry e, bool awaited) {
    char key[DATA_KEY_MAX];
    e.awaited = awaited;
    e.task = "";
    e.node_away = false;
    e.lost = e.diverged = true;
    e.since_unix_ms = s->now_ms;
    return map_get(&s->data_diverged, data_key(&e, key)) ? 0 : data_records_add(s, &e);
}

int data_losses_on_node_disk_lost(struct state *s, const struct data_list *before) {
    int r = 0;
    for (size_t i = 0; !r && s->rules >= RULES_DATA_RECORDS && i < before->n; i++) {
        Orlop__DataEntry e = *before->v[i];
        const bool on_host = e.kind == DATA_KIND(BIND) || e.kind == DATA_KIND(PROJECT_FILE);
        e.task = "";
        e.node_away = false;
        if (data_is_loss(&e)) e.swap = 0; /* a running restore has lost its files too */
        /* Host paths are outside the state directory, so they stay in the inventory. */
        if (data_is_loss(&e) || (on_host && (e.diverged || !data_deployed_app(s, e.app))))
            r = data_records_add(s, &e);
        /* They usually survive, as when a state backup is restored on a reinstalled Orlop, so their node decides whether a
         * service can start. */
        if (!r && needs_loss_record(before->v[i]))
            r = record_loss(s, *before->v[i], !on_host && service_waits_for(s, before->v[i]));
    }
    return r;
}

int data_losses_on_node_removed(struct state *s, const struct node *n) {
    auto_data_list struct data_list list = {0};
    int r = data_list(s, (struct data_filter){.node = n->name}, &list);
    for (size_t i = 0; !r && i < list.n; i++)
        if (needs_loss_record(list.v[i]) && service_waits_for(s, list.v[i]))
            r = record_loss(s, *list.v[i], true);
    return r;
}

/* --- restoring --- */

static bool swap_replaces_loss(const Orlop__Swap *w, const Orlop__DataEntry *e) {
    const Orlop__SnapPlace__Kind kind = e->kind == DATA_KIND(VM_DISK)
                                            ? ORLOP__SNAP_PLACE__KIND__ROOT
                                            : ORLOP__SNAP_PLACE__KIND__ANONYMOUS;
    for (size_t i = 0; data_is_loss(e) && !e->failed_over && i < w->n_fills; i++) {
        const Orlop__SwapFill *f = w->fills[i];
        const Orlop__SnapPlace *p = f->place;
        if (!*f->tree || f->if_missing) continue;
        if (e->kind == DATA_KIND(BIND)) {
            if (data_records_fill_overwrites(f, e) &&
                (str_eq(f->node, e->node) || (!e->per_node && str_eq(w->app, e->app))))
                return true;
            continue;
        }
        if (!f->bytes || *f->subpath) continue;
        if (e->kind == DATA_KIND(VOLUME)
                ? data_records_fill_overwrites(f, e) && str_eq(f->node, e->node)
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

void data_losses_swap_begun(struct state *s, const Orlop__Swap *w, const Orlop__Snap *source) {
    if (!source || w->kind != ORLOP__SWAP__KIND__ROLLBACK) return;
    map_each (Orlop__DataEntry, e, &s->data_diverged)
        if (swap_replaces_loss(w, e))
            e->swap = is_saved_before(source, e->since_unix_ms) ? w->id : 0;
}

static bool is_restored_loss(const Orlop__DataEntry *e, const void *swap) {
    const Orlop__Swap *w = swap;
    return e->swap && e->swap == w->id && swap_replaces_loss(w, e);
}

void data_losses_swap_done(struct state *s, const Orlop__Swap *w) {
    if (data_losses_find(s)) data_records_remove(s, is_restored_loss, w);

    /* The source was newer than the loss. That stays on record, but the service has data again. */
    map_each (Orlop__DataEntry, e, &s->data_diverged)
        if (swap_replaces_loss(w, e)) e->awaited = false;
}

/* The target of the move W was removed, and the undo has put the source's files back. */
static bool is_loss_of_move_target(const Orlop__DataEntry *e, const void *swap) {
    const Orlop__Swap *w = swap;
    return e->awaited && w->kind == ORLOP__SWAP__KIND__MOVE && swap_replaces_loss(w, e);
}

void data_losses_swap_undone(struct state *s, const Orlop__Swap *w) {
    if (data_losses_find(s)) data_records_remove(s, is_loss_of_move_target, w);
}

/* --- waiting --- */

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

bool data_losses_may_include_path(const struct task *t, const char *path) {
    const struct state *s = t->service->app->state;
    map_each (const Orlop__DataEntry, e, &s->data_diverged)
        if (data_is_loss(e) && e->kind == DATA_KIND(BIND) && !e->per_node &&
            str_eq(e->name, path) && str_eq(e->node, t->node->name) && task_uses_entry(t, e) &&
            !is_being_restored(s, e))
            return true;
    return false;
}

int data_losses_check_task(const struct task *t, struct err *why) {
    const struct state *s = t->service->app->state;
    map_each (const Orlop__DataEntry, e, &s->data_diverged) {
        if (!e->awaited || !task_uses_entry(t, e) || is_being_restored(s, e)) continue;

        char what[DATA_TEXT_MAX];
        Orlop__DataEntry shown = *e;
        if (e->kind != DATA_KIND(BIND)) shown.name = tenant_bare(e->name);
        return err_say(
            why, -ENODATA,
            "lost %.100s with node %.64s: use `orlop restore APP SERVICE --from SOURCE`, or the "
            "`orlop data rm` command that `orlop status` shows",
            data_describe(&shown, what), e->node);
    }
    return 0;
}
