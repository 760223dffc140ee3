// SPDX-License-Identifier: Apache-2.0
/* Registers snapshots with the state machine. */
#include "apply_snap.h"
#include "binds.h"
#include "removed_keep.h"
#include "scheduler/state/admission/only_copy.h"
#include "scheduler/state/consequences/consequences.h"
#include "scheduler/state/state_feature.h"
#include "snaps.h"
#include "swaps.h"

static int apply_snapshots_entry(struct state *s, const Orlop__Entry *e, struct buf *,
                                 struct err *why) {
    if (e->what_case == ORLOP__ENTRY__WHAT_SNAP_ADD) return apply__snap_add(s, e->snap_add, why);
    if (e->what_case == ORLOP__ENTRY__WHAT_SNAP_COPY) return apply__snap_copy(s, e->snap_copy, why);
    if (e->what_case == ORLOP__ENTRY__WHAT_SNAP_REMOVE)
        return apply__snap_remove(s, e->snap_remove, why);
    if (e->what_case == ORLOP__ENTRY__WHAT_SWAP_BEGIN)
        return apply__swap_begin(s, e->swap_begin, why);
    if (e->what_case == ORLOP__ENTRY__WHAT_SWAP_STEP) return apply__swap_step(s, e->swap_step, why);
    if (e->what_case == ORLOP__ENTRY__WHAT_SNAP_VERIFIED)
        return apply__snap_verified(s, e->snap_verified);
    return ENTRY_NOT_HANDLED;
}

static int admit_snapshots_write(const struct state *s, Orlop__Entry__WhatCase what,
                                 const void *request, struct err *why) {
    if (what == ORLOP__ENTRY__WHAT_SNAP_REMOVE) return apply__check_snap_removal(s, request, why);
    if (what == ORLOP__ENTRY__WHAT_SWAP_BEGIN) return apply__check_swap_request(s, request, why);
    return 0;
}

static void snapshot_entry_owner(const Orlop__Entry *e, const char **tenant, const char **app) {
    if (e->what_case == ORLOP__ENTRY__WHAT_SNAP_REMOVE) *tenant = e->snap_remove->tenant;
    if (e->what_case == ORLOP__ENTRY__WHAT_SWAP_BEGIN && e->swap_begin->swap)
        *app = e->swap_begin->swap->app;
}

static int load_snapshots(struct state *s, const Orlop__Snapshot *m, struct err *why) {
    int r = m->snaps ? snaps_load_state(s, m->snaps, why) : 0;
    if (!r) r = snaps_load_keys(s, m->snapshot_keys);
    return state_load_result(r, "a snapshot of an app", why);
}

static int on_app_removing(struct state *s, const char *app, bool volumes) {
    snaps__delete_verification(s, app);
    if (volumes) binds_forget_service_nodes(s, app);
    return apply__end_swap_on_app_removal(s, app, volumes);
}

static int clamp_swap_timestamps(struct state *s) {
    const Orlop__Swap *w;
    int r = 0;
    for (size_t i = 0; !r && (w = snaps_next_swap(s, &i));) {
        if (w->since_unix_ms <= s->now_ms) continue;
        Orlop__Swap changed = *w;
        changed.since_unix_ms = s->now_ms;
        r = snaps__set_swap(s, &changed);
    }
    return r;
}

/* Deletes the swaps of TENANT, which a later tenant of that name must not see. NULL: all swaps. */
static void delete_swaps(struct state *s, const char *tenant) {
    char app[TENANT_FULL_MAX];
    const Orlop__Swap *w;
    for (size_t i = 0; (w = snaps_next_swap(s, &i));) {
        if (tenant && !str_eq(tenant_of(w->app).name, tenant)) continue;
        snprintf(app, sizeof app, "%s", w->app);
        snaps__delete_swap(s, app);
    }
}

/* A copy on a node that is down still counts: removing that node gets the same check. */
static bool is_only_on(const struct node *n, const Orlop__SnapPart *p) {
    bool here = false;
    for (size_t i = 0; i < p->n_nodes; i++) {
        if (str_eq(p->nodes[i], n->name))
            here = true;
        else if (state_node(n->state, p->nodes[i]))
            return false;
    }
    return here;
}

static bool is_lost_with_node(const struct node *n, const Orlop__Snap *m) {
    for (size_t i = 0; n && i < m->n_parts; i++)
        if (is_only_on(n, m->parts[i])) return true;
    return false;
}

/* These do not keep a node or a tenant from being removed in apply, because they expire. */
static void list_deleted_snapshots(const struct state *s, const char *tenant, const struct node *n,
                                   struct consequences *list) {
    const Orlop__Snap *m;
    for (size_t i = 0; (m = snaps_next_in(s, SNAPS_AUTOMATIC, &i));) {
        const struct tenant_id owner = tenant_of(m->app);
        if (m->n_copies || !(tenant ? str_eq(owner.name, tenant) : is_lost_with_node(n, m)))
            continue;
        consequence_add(list, CONSEQUENCE_DATA_LOSS, tenant ? tenant : n->name,
                        "save it with `orlop snapshot export`",
                        "this deletes the data of removed containers in snapshot %s%s%s", m->name,
                        owner.set ? " of tenant " : "", owner.name);
    }
}

static bool has_container(const struct service *svc) {
    list_each_entry (const struct task, t, &svc->tasks, service_link)
        if (!t->forget) return true;
    return false;
}

/* Only a new container can take over anonymous volumes or a disk, and a move ends when it has run. A failover is
 * exempt: starting the service is its purpose. */
static void list_started_services(const struct state *s, const Orlop__SwapBeginRequest *r,
                                  struct consequences *list) {
    const Orlop__Swap *w = r->swap;
    const struct app *a = state_app(s, w->app);
    const bool moves = w->kind == ORLOP__SWAP__KIND__MOVE;
    if (!a || a->removing || w->failover || (!moves && w->kind != ORLOP__SWAP__KIND__ROLLBACK))
        return;
    map_each (const struct service, svc, &a->services) {
        if (!swaps_service_was_stopped(svc) || !swaps_starts_service(w, svc->name)) continue;
        if (!moves && !has_container(svc)) continue; /* the restore brings back what `rm` removed */
        consequence_add(list, CONSEQUENCE_STARTS_STOPPED, svc->name,
                        moves ? NULL : "name only the other services, or its named volumes",
                        "%s is stopped, and the %s has to start it to give it its data", svc->name,
                        moves ? "move" : "restore");
    }
}

static void list_undone_moves(const struct state *s, const char *node, struct consequences *list) {
    const Orlop__Swap *w;
    for (size_t i = 0; (w = snaps_next_swap(s, &i));) {
        const char *target = swaps_unproven_target(w);
        if (target && str_eq(target, node))
            consequence_add(list, CONSEQUENCE_DATA_LOSS, node, NULL,
                            "app %s returns to the files from before its move to %s, and loses any "
                            "writes since",
                            w->app, node);
    }
}

static void list_snapshot_consequences(const struct state *s, Orlop__Entry__WhatCase what,
                                       const void *request, struct consequences *list) {
    if (what == ORLOP__ENTRY__WHAT_TENANT_REMOVE)
        list_deleted_snapshots(s, ((const Orlop__TenantRemoveRequest *) request)->name, NULL, list);
    if (what == ORLOP__ENTRY__WHAT_NODE_REMOVE) {
        const char *node = ((const Orlop__NodeRemoveRequest *) request)->node;
        list_deleted_snapshots(s, NULL, state_node(s, node), list);
        list_undone_moves(s, node, list);
    }

    const Orlop__SwapBeginRequest *r = what == ORLOP__ENTRY__WHAT_SWAP_BEGIN ? request : NULL;
    if (r && r->swap) list_started_services(s, r, list);
    if (r && r->swap && r->swap->keep_optional)
        consequence_add(list, CONSEQUENCE_DATA_LOSS, tenant_bare(r->swap->app),
                        "make room for it, or discard it with --no-snapshot",
                        "the restore overwrites the current data of %s, and may be unable to keep "
                        "it as a snapshot",
                        tenant_bare(r->swap->app));

    const bool restores = r && r->manifest && r->swap->kind == ORLOP__SWAP__KIND__ROLLBACK;
    const struct app *a = restores ? state_app(s, r->swap->app) : NULL;
    if (a && !a->removing)
        consequences_of_restore(a, r->manifest,
                                &(struct strv){.v = r->swap->only, .n = r->swap->n_only}, list);
}

static void forget_tenant(struct state *s, const char *tenant) {
    char key[TENANT_FULL_MAX];
    const Orlop__Snap *m;
    delete_swaps(s, tenant);
    for (size_t i = 0; (m = snaps_next_in(s, SNAPS_AUTOMATIC, &i));)
        if (str_eq(tenant_of(m->app).name, tenant))
            ensure(snaps__delete(s, tenant_beside(m->app, m->name, key)) == 0);
}

static void describe_saved_data(const struct state *s, const struct app *a, struct buf *kept) {
    const Orlop__Snap *m;
    for (size_t i = 0; (m = snaps_next_of_app(s, a->name, &i));)
        if (snap_is_automatic(m) && m->moment_unix_ms >= a->updated_ms)
            buf_printf(kept,
                       "%sthe containers' data is kept as snapshot %s until `orlop snapshot prune` "
                       "(its images may be pruned sooner)",
                       kept->len ? "; " : "", m->name);
}

/* `down --rmi` and a full disk must be able to remove the images of removed containers. */
static void visit_saved_manifests(const struct state *s,
                                  void (*visit)(void *ctx, const Orlop__App *app), void *ctx) {
    const Orlop__App *app;
    for (size_t i = 0; (app = snaps_next_requested_manifest(s, &i));) visit(ctx, app);
}

/* Nodes no longer have the files of the swaps in a backup. */
static int delete_restored_swaps(struct state *s, struct replaced_state *) {
    delete_swaps(s, NULL);
    return 0;
}

static int check_tenant_has_no_snapshots(const struct state *s, const char *tenant,
                                         struct err *why) {
    const Orlop__Snap *m;
    const Orlop__Swap *w;
    for (size_t i = 0; (m = snaps_next(s, &i));)
        if (str_eq(tenant_of(m->app).name, tenant) && !snap_is_automatic(m) && !m->of_sandbox)
            return state_tenant_in_use(why, tenant, "snapshots", "snapshot rm", m->name);
    for (size_t i = 0; (w = snaps_next_swap(s, &i));)
        if (str_eq(tenant_of(w->app).name, tenant) && !snaps_swap_is_over(w))
            return state_tenant_in_use(why, tenant, "a rollback", "restore --accept", w->app);
    return 0;
}

static int list_snapshot_if_only_on(const struct node *n, const Orlop__Snap *m, struct strv *list) {
    char name[TENANT_FULL_MAX], item[ONLY_COPY_ITEM_MAX];
    bool any = false, volumes = false;
    if (m->n_copies || snap_is_automatic(m))
        return 0; /* an external store has it, or list_deleted_snapshots() names it */
    for (size_t i = 0; i < m->n_parts; i++) {
        if (!is_only_on(n, m->parts[i])) continue;
        any = true;
        volumes |= snaps_is_volume_data(m->parts[i]->place);
    }
    if (!any) return 0;
    snprintf(item, sizeof item, "snapshot %s (%s)", tenant_beside(m->app, m->name, name),
             volumes ? "volume data" : "container files");
    return strv_add(list, item);
}

static int list_snapshots_only_on(const struct node *n, struct strv *list) {
    const Orlop__Snap *m;
    int r = 0;
    for (size_t i = 0; !r && (m = snaps_next(n->state, &i));)
        r = list_snapshot_if_only_on(n, m, list);
    return r;
}

/* Nodes delete snapshots that the state does not name. */
static int list_snapshots_not_in_backup(const struct state *s, const struct state *backup,
                                        struct strv *list) {
    char name[TENANT_FULL_MAX], item[ONLY_COPY_ITEM_MAX];
    const Orlop__Snap *m;
    int r = 0;
    for (size_t i = 0; !r && (m = snaps_next(s, &i));) {
        const Orlop__Snap *kept = snaps_find(backup, tenant_beside(m->app, m->name, name));
        if (m->n_copies || (kept && kept->id == m->id)) continue;
        snprintf(item, sizeof item, "snapshot %s", name);
        r = strv_add(list, item);
    }
    return r;
}

const struct state_feature snapshots_state = {
    .apply = apply_snapshots_entry,
    .admit = admit_snapshots_write,
    .entry_owner = snapshot_entry_owner,
    .save = snaps_save_state,
    .load = load_snapshots,
    .fini = snaps_fini,
    .clamp_times = clamp_swap_timestamps,
    .backup_restored = delete_restored_swaps,
    .app_removing = on_app_removing,
    .describe_kept = describe_saved_data,
    .visit_saved_apps = visit_saved_manifests,
    .disk_lost = apply__snaps_on_disk_lost,
    .disk_found = apply__snaps_on_disk_found,
    .list_only_on = list_snapshots_only_on,
    .list_consequences = list_snapshot_consequences,
    .list_not_in = list_snapshots_not_in_backup,
    .check_tenant_removal = check_tenant_has_no_snapshots,
    .tenant_removed = forget_tenant,
};
