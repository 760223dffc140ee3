// SPDX-License-Identifier: Apache-2.0
#include "rollback.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>

#include "binds.h"
#include "data_only.h"
#include "info.h"
#include "pb_list.h"
#include "proto/model/microvm.h"
#include "proto/model/revision.h"
#include "proto/model/shared_ns.h"
#include "proto/model/upgrade.h"
#include "rollback_internal.h"
#include "scheduler/features/snapshots/state/swaps.h"
#include "scheduler/features/tenants/state/quota_disk.h"
#include "scheduler/features/tenants/state/tenants.h"
#include "scheduler/state/apply/apply.h"
#include "scheduler/state/apps/leftovers.h"
#include "scheduler/state/data/data_inventory.h"
#include "scheduler/state/data/locality.h"
#include "scheduler/state/data/volname.h"
#include "scheduler/state/placement/rules_place.h"
#include "scheduler/state/release/release.h"
#include "scheduler/state/release/restrictions.h"
#include "scheduler/state/rules.h"
#include "selection.h"
#include "subset.h"

enum { ROLLBACK_NOTES_MAX = 64, ROLLBACK_TEXT_MAX = 2048 };

void rollback__note(struct rollback *b, const char *fmt, ...) {
    char text[ROLLBACK_TEXT_MAX] = "and more";
    va_list args;
    va_start(args, fmt);
    if (b->swap->n_notes < ROLLBACK_NOTES_MAX) vsnprintf(text, sizeof text, fmt, args);
    va_end(args);
    str_make_printable(text, "");
    PB_LIST_ADD_WORD(b->arena, b->swap, notes, text);
}

Orlop__SwapFill *rollback__add_part_restore(struct rollback *b, const Orlop__SnapPlace *place,
                                            const struct node *n, const Orlop__SnapPart *p) {
    Orlop__SwapFill *f = pb_new(b->arena, swap_fill);
    if (!f || !(f->place = arena_copy(b->arena, &place->base))) return NULL;
    f->node = n->name;
    if (p) {
        f->tree = p->tree;
        f->bytes = p->bytes;
        f->from = p->nodes;
        f->n_from = p->n_nodes;
    }
    PB_LIST_ADD(b->arena, b->swap, fills, f);
    return f;
}

int rollback__fail_part_unavailable(const struct rollback *b, const Orlop__SnapPart *p,
                                    struct err *why) {
    char name[TENANT_FULL_MAX];
    bool is_lost = true;
    for (size_t i = 0; i < p->n_nodes; i++) is_lost &= snaps_is_former_disk(p->nodes[i]);
    if (b->snap->n_copies && !snap_live_node_with_part(b->s, p, NULL))
        return err_say(
            why, -EHOSTDOWN,
            "no running node has %.60s of this snapshot; download its copy from %.40s, and run "
            "`orlop restore --from FILE`",
            snap_describe_place(b->snap->app, p->place, name), b->snap->copies[0]);
    if (is_lost)
        return err_say(
            why, -EHOSTDOWN,
            "the snapshot has lost %.120s: node %s was removed, or its disk was replaced",
            snap_describe_place(b->snap->app, p->place, name), p->node);
    snap_describe_place(b->snap->app, p->place, name);
    if (snap_live_node_with_part(
            b->s, p, NULL)) /* a global service's part can only return to its own node */
        return err_say(why, -EHOSTDOWN, "cannot restore %.120s while node %s is not up", name,
                       p->node);
    return snap_fail_part_unavailable(b->s, name, p->nodes, p->n_nodes, why);
}

/* --- volumes --------------------------------------------------------------------------------- */

static bool volume_has_per_node_copies(const struct rollback *b, const Orlop__SnapPart *p) {
    for (size_t i = 0; i < b->snap->n_parts; i++)
        if (b->snap->parts[i] != p && str_eq(b->snap->parts[i]->place->volume, p->place->volume))
            return true;
    return false;
}

/* On a node that is down, a task that was stopped keeps its resources. */
static const struct task *find_volume_user_of_other_app(const struct rollback *b,
                                                        const char *name) {
    map_each (const struct node, n, &b->s->nodes) {
        list_each_entry (const struct task, t, &n->tasks, node_link) {
            if (t->service->app != b->app && (n->up ? t->holds : rule_lives(t)) &&
                volname_is_mounted_by_task(t, name))
                return t;
        }
    }
    return NULL;
}

/* A swap stops only the services of its own app. */
static int check_other_apps_allow_restore(struct rollback *b, const char *name, struct err *why) {
    const struct app *other = volname_user(b->s, name, b->app);
    if (!other) return 0;
    const struct task *t = find_volume_user_of_other_app(b, name);
    if (t)
        return err_say(why, -EBUSY, "app %s now uses volume %s; run `orlop -p %s stop` first",
                       tenant_bare(t->service->app->name), tenant_bare(name),
                       tenant_bare(t->service->app->name));
    rollback__note(b, "app %s also uses volume %s, and gets the restored data",
                   tenant_bare(other->name), tenant_bare(name));
    return 0;
}

int rollback__plan_volume_restore(struct rollback *b, const Orlop__SnapPart *p, struct err *why) {
    const char *name = p->place->volume,
               *at = volume_has_per_node_copies(b, p) ? p->node : locality_node(b->s, name);
    const struct node *home = at ? state_node(b->s, at) : NULL,
                      *holder = snap_live_node_with_part(b->s, p, state_node(b->s, p->node));
    int r = check_other_apps_allow_restore(b, name, why);
    if (r < 0) return r;
    if (!holder || (volume_has_per_node_copies(b, p) && !(home && home->up)))
        return rollback__fail_part_unavailable(b, p, why);
    Orlop__SwapFill *f =
        rollback__add_part_restore(b, p->place, home && home->up ? home : holder, p);
    if (!f) return -ENOMEM;
    f->was_here = home && home->up;
    f->was_lost = !volume_has_per_node_copies(b, p) && locality_is_lost(b->s, name);
    if (f->was_lost || (home && !home->up)) f->awaited = at;
    for (size_t i = 0; i < b->spec->app->n_volumes; i++)
        if (volname_expands_to(b->spec, b->spec->app->volumes[i], name))
            f->limit_bytes = b->spec->app->volumes[i]->size_bytes;
    /* Lowering `size` deletes no data, so the limit must cover the previous size. External volumes
     * and those older than the quota have no size. */
    uint64_t had = locality_size_on(b->s, name, f->node),
             usual = quota_disk_default_size(b->s, b->spec->app->tenant);
    if ((f->limit_bytes || usual) && had > f->limit_bytes) f->limit_bytes = had;
    if (!f->limit_bytes) f->limit_bytes = usual;
    return map_set(&b->volumes, name, f);
}

/* --- containers ------------------------------------------------------------------------------ */

static bool is_same_replica(const Orlop__SnapPlace *a, const Orlop__SnapPlace *b) {
    return a->slot == b->slot && str_eq(a->service, b->service);
}

static const struct task *current_replica_task(const struct rollback *b,
                                               const Orlop__SnapPlace *p) {
    const struct service *svc = b->app ? map_get(&b->app->services, p->service) : NULL;
    return svc ? swaps_placed_task(svc, p->slot) : NULL;
}

static bool node_accepts(const struct node *n, const struct spec_service *def) {
    return n->up && n->mode == ORLOP__NODE_MODE__NODE_ACTIVE && rule_allows(n, def, NULL) == 0;
}

/* Host paths, devices and shared namespaces decide the node of a container. */
static bool may_relocate(const struct spec_service *def) {
    char what[LOCALITY_TEXT_MAX];
    const char *joined[SHARED_NS_MAX];
    return !locality_needs_host_resource(def->def, what) && !def->sharers &&
           !shared_ns_services(def->def, joined);
}

/* The next node that can run DEF, in round-robin order so that replicas spread. NULL: none can. */
static const struct node *next_accepting_node(struct rollback *b, const struct spec_service *def) {
    for (uint32_t i = 0; i < b->s->last_number; i++) {
        b->last_node = b->last_node % b->s->last_number + 1;
        const struct node *n = state_node_numbered(b->s, b->last_node);
        if (n && node_accepts(n, def) && rule_fits(n, def, NULL) == 0) return n;
    }
    return NULL;
}

/* Returns NULL if the container cannot be restored on any node. */
static const struct node *node_for_container(struct rollback *b, const Orlop__SnapPart *p,
                                             const struct spec_service *def) {
    const struct task *now = current_replica_task(b, p->place);
    const struct node *holder = snap_live_node_with_part(b->s, p, now ? now->node : NULL);
    const Orlop__SwapFill *volume =
        swaps_lookup_mounted_volume(b->spec, def->def, p->place->slot, &b->volumes);
    if (!holder) return NULL;
    if (spec_is_global(def)) {
        const struct node *own = state_node_numbered(b->s, p->place->slot);
        return own && own->up ? own : NULL;
    }
    for (size_t i = 0; i < b->swap->n_fills; i++)
        if (is_same_replica(b->swap->fills[i]->place, p->place))
            return state_node(b->s, b->swap->fills[i]->node);
    if (volume) return state_node(b->s, volume->node);
    const struct node *with_binds = map_get(&b->bind_nodes, def->def->name);
    if (with_binds) return with_binds;
    /* A move may have taken its bind mounts away from the node with the snapshot. */
    char what[LOCALITY_TEXT_MAX];
    if (now && now->node->up && locality_needs_host_resource(def->def, what)) return now->node;
    if (node_accepts(holder, def)) return holder;
    if (now && node_accepts(now->node, def)) return now->node;
    const struct node *other = may_relocate(def) ? next_accepting_node(b, def) : NULL;
    if (other) return other;
    return now && now->node->up ? now->node : holder;
}

/* An unavailable writable layer is only a warning, since any rescheduled container loses it too.
 * Unavailable anonymous volumes are an error. */
static int plan_container_restore(struct rollback *b, const Orlop__SnapPart *p, struct err *why) {
    const struct spec_service *def = spec_find(b->spec, p->place->service);
    char name[TENANT_FULL_MAX];
    bool is_root = p->place->kind == ORLOP__SNAP_PLACE__KIND__ROOT;
    if (!def) return err_say(why, -EINVAL, "the snapshot is damaged");
    const struct node *n = node_for_container(b, p, def);
    if (!n && !is_root) return rollback__fail_part_unavailable(b, p, why);
    if (!n) {
        rollback__note(b, "%s cannot be restored: no available node has them",
                       snap_describe_place(b->snap->app, p->place, name));
        return 0;
    }
    Orlop__SwapFill *f = rollback__add_part_restore(b, p->place, n, p);
    if (!f) return -ENOMEM;
    if (f->place->machine != microvm_wanted(def->def))
        return err_say(why, -EINVAL, "the isolation mode of %s has changed since the snapshot",
                       def->def->name);
    if (def->def->resources && (is_root || tenant_of(b->snap->app).set))
        f->limit_bytes = def->def->resources->root_bytes;
    return 0;
}

/* Whether the node that captured P was removed or lost its disk. A node with that name is then a
 * different machine. */
static bool source_node_replaced(const Orlop__SnapPart *p) {
    for (size_t i = 0; i < p->n_nodes; i++)
        if (snaps_is_former_disk_of(p->nodes[i], p->node)) return true;
    return false;
}

/* A memory image is only valid with the container's saved files. Except for a micro-VM, it is
 * loaded as root without validation, so it is only restored on the node that captured it. */
static int plan_memory_restore(struct rollback *b, const Orlop__SnapPart *p) {
    char name[TENANT_FULL_MAX];
    const struct node *n = NULL;
    for (size_t i = 0; i < b->swap->n_fills; i++) {
        const Orlop__SwapFill *f = b->swap->fills[i];
        if (f->place->kind == ORLOP__SNAP_PLACE__KIND__ROOT && is_same_replica(f->place, p->place))
            n = state_node(b->s, f->node);
    }
    bool is_there = n && snap_live_node_with_part(b->s, p, NULL);
    bool gone = source_node_replaced(p);
    if (is_there && (p->place->machine || (str_eq(n->name, p->node) && !gone)))
        return rollback__add_part_restore(b, p->place, n, p) ? 0 : -ENOMEM;
    rollback__note(b, "%s is not restored: %s%s", snap_describe_place(b->snap->app, p->place, name),
                   !is_there ? "no available node has it, or its files"
                   : gone    ? "it needs the former disk of node "
                             : "it is valid only on node ",
                   is_there ? p->node : "");
    return 0;
}

/* The snapshot may be from a cluster backup, which has the definition of SERVICE but not its data. */
static bool backup_may_omit_service(const struct rollback *b, const char *service) {
    const struct spec_service *def = b->snap->imported ? spec_find(b->spec, service) : NULL;
    return def && def->def->snapshot && def->def->snapshot->no_backup;
}

static int check_selected_are_saved(const struct rollback *b, struct err *why) {
    for (size_t i = 0; i < b->options->n_services; i++) {
        const struct spec_service *def = spec_find(b->spec, b->options->services[i]);
        bool saved = !backup_may_omit_service(b, def->def->name);
        for (size_t k = 0; !saved && k < b->snap->n_parts; k++)
            saved = subset_service_uses_place(b->spec, def, b->snap->parts[k]->place);
        if (!saved)
            return err_say(why, -ENOENT, "no data of %s was saved: it has `backup: false`",
                           def->def->name);
    }
    return 0;
}

static int plan_keep_files_for_undo(struct rollback *b, const struct task *t,
                                    Orlop__SnapPlace__Kind kind) {
    Orlop__SnapPlace place = ORLOP__SNAP_PLACE__INIT;
    Orlop__SwapFill *f = NULL;
    place.kind = kind;
    place.service = t->service->name;
    place.slot = t->slot;
    for (size_t i = 0; i < b->swap->n_fills; i++) {
        Orlop__SwapFill *other = b->swap->fills[i];
        if (other->place->kind == kind && is_same_replica(other->place, &place) &&
            str_eq(other->node, t->node->name))
            f = other;
    }
    if (!f && pb_list_has(b->snap->unreachable, b->snap->n_unreachable, place.service)) return 0;
    if (!f && kind == ORLOP__SNAP_PLACE__KIND__ANONYMOUS &&
        (!swaps_has_anonymous(t) || b->snap->of_removal ||
         backup_may_omit_service(b, place.service)))
        return 0;
    if (!f && !(f = rollback__add_part_restore(b, &place, t->node, NULL))) return -ENOMEM;
    f->was_here = true;
    if (kind == ORLOP__SNAP_PLACE__KIND__ROOT && t->newer &&
        !(f->root = arena_strdup(b->arena, task_root(t))))
        return -ENOMEM;
    return 0;
}

/* An undo returns to the accepted release, so it needs the files of that release's replica. The replica restarts on
 * one node, and its anonymous volumes decide which. */
static int plan_keep_replica_for_undo(struct rollback *b, const struct task *newest) {
    const struct service *svc = newest->service;
    const struct spec_service *def = spec_find(release_accepted_spec_of(svc), svc->name);
    struct saved_replica replica =
        selection_tasks_with_replica_data(newest, def ? def : newest->def);
    if (!replica.root || replica.root->node != replica.anonymous->node)
        replica.root = replica.anonymous;
    const int r = plan_keep_files_for_undo(b, replica.root, ORLOP__SNAP_PLACE__KIND__ROOT);
    return r < 0
               ? r
               : plan_keep_files_for_undo(b, replica.anonymous, ORLOP__SNAP_PLACE__KIND__ANONYMOUS);
}

/* --- services -------------------------------------------------------------------------------- */

static bool restores_only_files(const struct rollback *b) {
    return !str_empty(b->options->path) || b->snap->data_only || b->by_volume;
}

/* Whether SERVICE gets the snapshot's revision and container files. */
static bool service_is_fully_restored(const struct rollback *b, const char *service) {
    return !restores_only_files(b) && snap_covers(b->snap, service);
}

static bool uses_restored_data(const struct rollback *b, const struct service *svc) {
    const struct spec_service *def = rule_wanted(svc);
    char name[TEMPLATE_VOLUME_MAX];
    for (size_t i = 0; def && i < b->host_paths.n; i++)
        if (binds_can_access_path(def->def, b->host_paths.v[i])) return true;
    for (size_t i = 0; def && i < def->def->n_mounts; i++) {
        const Orlop__Mount *m = def->def->mounts[i];
        const Orlop__Volume *v = volname_mounted(state_spec_of(svc), m);
        uint32_t last = v ? volname_count_expansions(v, rule_replicas(svc)) : 0;
        if (*m->of_service && service_is_fully_restored(b, m->of_service)) return true;
        for (uint32_t slot = 1; slot <= last; slot++)
            if (map_get(&b->volumes, volname_of(v, def->def, slot, name))) return true;
    }
    return false;
}

static bool has_accepting_node(const struct state *s, const struct spec_service *def) {
    map_each (struct node, n, &s->nodes)
        if (node_accepts(n, def)) return true;
    return false;
}

/* Only a replica with data returns to a node that is cordoned or drained (rule_check_node_constraints). */
static int check_can_restart(const struct rollback *b, const struct service *svc, struct err *why) {
    char what[LOCALITY_TEXT_MAX];
    list_each_entry (const struct task, t, &svc->tasks, service_link) {
        if (!rule_lives(t) || !t->node || !t->node->up ||
            t->node->mode == ORLOP__NODE_MODE__NODE_ACTIVE || spec_is_global(t->def))
            continue;
        if (data_required_node(b->s, svc, t->spec, t->def, t->slot, what) ||
            has_accepting_node(b->s, t->def))
            continue;
        return err_say(why, -EBUSY,
                       "%s could not start again, because node %s accepts no new containers: run "
                       "`orlop node activate %s` first",
                       svc->name, t->node->name, t->node->name);
    }
    return 0;
}

static bool restores_replica(const Orlop__Snap *m, const struct task *t) {
    for (size_t i = 0; m->of_removal && i < m->n_parts; i++)
        if (m->parts[i]->place->slot == t->slot &&
            str_eq(m->parts[i]->place->service, t->service->name))
            return true;
    return !m->of_removal && (!m->slot || m->slot == t->slot);
}

static int plan_service_stop(struct rollback *b, const struct service *svc, struct err *why) {
    int r = 0;
    if (svc->oneoff) return 0;
    if (service_is_fully_restored(b, svc->name) || uses_restored_data(b, svc)) {
        PB_LIST_ADD_WORD(b->arena, b->swap, services, svc->name);
        r = check_can_restart(b, svc, why);
    }
    for (uint32_t slot = 1;
         !r && service_is_fully_restored(b, svc->name) && slot <= rule_replicas(svc); slot++) {
        const struct task *t = swaps_placed_task(svc, slot);
        if (!t || !t->node->up || !restores_replica(b->snap, t)) continue;
        r = plan_keep_replica_for_undo(b, t);
        if (!r && b->swap->n_fills >
                      SNAPS_FILLS_MAX) /* fail early: plan_keep_files_for_undo is quadratic */
            r = err_say(why, -E2BIG,
                        "a rollback replaces at most %d parts: scale the app down first",
                        SNAPS_FILLS_MAX);
    }
    return r;
}

/* --- planning --------------------------------------------------------------------------------- */

static int admit_revision(const struct rollback *b, struct err *why) {
    Orlop__AppApplyRequest r = ORLOP__APP_APPLY_REQUEST__INIT;
    r.app = b->spec->app;
    r.tenant = r.app->tenant;
    r.only = b->swap->only;
    r.n_only = b->swap->n_only;
    r.remove_orphans = !r.n_only;
    return apply_admits_restore(b->s, &r, why);
}

static int plan_all_part_restores(struct rollback *b, struct err *why) {
    const Orlop__Snap *m = b->snap;
    int r = 0;
    for (size_t i = 0; !r && i < m->n_parts; i++)
        if (m->parts[i]->place->kind == ORLOP__SNAP_PLACE__KIND__VOLUME)
            r = rollback__plan_volume_restore(b, m->parts[i], why);
    if (!r) r = rollback__plan_bind_restores(b, why);
    if (!r) r = data_only_plan_project_files(b);
    for (size_t i = 0; !r && i < m->n_parts; i++)
        if (*m->parts[i]->place->service && !snap_is_memory(m->parts[i]->place))
            r = plan_container_restore(b, m->parts[i], why);
    for (size_t i = 0; !r && i < m->n_parts; i++)
        if (snap_is_memory(m->parts[i]->place)) r = plan_memory_restore(b, m->parts[i]);
    map_each_while (!r && b->app, struct service, svc, &b->app->services)
        r = plan_service_stop(b, svc, why);
    for (size_t i = 0; i < b->spec->app->n_services; i++)
        if (service_is_fully_restored(b, b->spec->app->services[i]->name))
            PB_LIST_ADD_WORD(b->arena, b->swap, services, b->spec->app->services[i]->name);
    return r;
}

static void note_if_shared(struct rollback *b, const char *service, const char *noun,
                           const char *name) {
    const struct strv only = {.v = b->snap->services, .n = b->snap->n_services};
    if (revisions_services_need(b->spec->app, &only, noun, name) &&
        revisions_resource_changed(b->app->spec->app, b->spec->app, noun, name))
        rollback__note(
            b, "%s restarts with the earlier value of %s %s, which a restored service also uses",
            service, noun, name);
}

/* A migration that has run since the snapshot does not run again by itself. */
static void note_newer_services(struct rollback *b) {
    for (size_t i = 0; b->app && b->snap->n_services && i < b->app->spec->app->n_services; i++) {
        const struct spec_service *now = &b->app->spec->services[i],
                                  *then = spec_find(b->spec, now->def->name);
        if ((then && str_eq(then->hash, now->hash)) || service_is_fully_restored(b, now->def->name))
            continue;
        const size_t n_notes = b->swap->n_notes;
        for (size_t k = 0; k < now->def->n_secrets; k++)
            note_if_shared(b, now->def->name, "secret", now->def->secrets[k]->source);
        for (size_t k = 0; k < now->def->n_configs; k++)
            note_if_shared(b, now->def->name, "config", now->def->configs[k]->source);
        if (b->swap->n_notes > n_notes && then && revisions_services_equal(then->def, now->def))
            continue;
        rollback__note(b,
                       "%s has changed since the snapshot and is not rolled back; if it needs a "
                       "newer schema, rerun your migrations with `orlop start`",
                       now->def->name);
    }
}

static int plan_full_restore(struct rollback *b, struct err *why) {
    b->swap->only = b->snap->services;
    b->swap->n_only = b->snap->n_services;
    if (!b->app) b->swap->compose_files = b->snap->compose_files;
    int r = check_selected_are_saved(b, why);
    if (!r) r = admit_revision(b, why);
    if (!r) r = plan_all_part_restores(b, why);
    if (!r) r = data_check_swap(b->s, b->swap, why);
    if (!r) note_newer_services(b);
    return r;
}

/* A service that followed one volume to another node would leave its other data behind. */
static int check_mounted_volumes_stay(const struct rollback *b, struct err *why) {
    for (size_t i = 0; b->app && i < b->swap->n_fills; i++) {
        const Orlop__SwapFill *f = b->swap->fills[i];
        const bool relocates = state_node(b->s, f->awaited) && !str_eq(f->awaited, f->node);
        for (size_t k = 0; relocates && k < b->app->spec->app->n_services; k++) {
            const struct spec_service *def = &b->app->spec->services[k];
            if (subset_service_uses_place(b->app->spec, def, f->place))
                return err_say(why, -EHOSTDOWN,
                               "volume %s is on node %s, which is down; restore its service %s "
                               "instead",
                               tenant_bare(f->place->volume), f->awaited, def->def->name);
        }
    }
    return 0;
}

static int plan_files_only_restore(struct rollback *b, struct err *why) {
    int r = str_empty(b->options->path) ? data_only_plan_restore(b, why)
                                        : rollback__plan_path_restore(b, why);
    if (!r && b->by_volume && !b->snap->data_only) r = check_mounted_volumes_stay(b, why);
    map_each_while (!r && b->app, struct service, svc, &b->app->services)
        r = plan_service_stop(b, svc, why);
    b->swap->only = b->swap->services;
    b->swap->n_only = b->swap->n_services;
    return r;
}

static int keep_route_restrictions(const struct rollback *b, Orlop__App **manifest) {
    if (!b->app || b->app->removing) return 0;
    struct spec *accepted = release_pin_accepted(b->app);
    const int r = accepted ? restrictions_keep_in_manifest(manifest, accepted, b->arena) : -ENOMEM;
    spec_unpin(accepted);
    return r;
}

/* Only a new container can take such data over from the swap. */
static bool restores_data_of_containers(const struct rollback *b, const char *service) {
    for (size_t i = 0; i < b->swap->n_fills; i++) {
        const Orlop__SwapFill *f = b->swap->fills[i];
        const bool is_layer = f->place->kind == ORLOP__SNAP_PLACE__KIND__ROOT && !f->place->machine;
        if (*f->tree && !is_layer && str_eq(f->place->service, service)) return true;
    }
    return false;
}

/* A service that a user has stopped, such as a mailer with an old queue, must not act on the restored data. */
static void leave_stopped_services(struct rollback *b) {
    Orlop__Swap *w = b->swap;
    if (!b->app || !upgrade_is_complete(b->s->rules)) return;
    for (size_t i = 0; i < w->n_services; i++) {
        const struct service *svc = map_get(&b->app->services, w->services[i]);
        if (!swaps_service_was_stopped(svc) || restores_data_of_containers(b, svc->name)) continue;
        PB_LIST_ADD_WORD(b->arena, w, left_stopped, svc->name);
        rollback__note(
            b, "%s stays stopped, and only its volumes are restored; `orlop start %s` starts it",
            svc->name, svc->name);
    }

    size_t kept = 0;
    for (size_t i = 0; i < w->n_fills; i++)
        if (!pb_list_has(w->left_stopped, w->n_left_stopped, w->fills[i]->place->service))
            w->fills[kept++] = w->fills[i];
    w->n_fills = kept;
}

int rollback_plan(struct arena *a, const struct state *s, const Orlop__Snap *m,
                  Orlop__SwapBeginRequest *ret, struct err *why) {
    return rollback_plan_with(a, s, m, &(struct rollback_options){0}, ret, why);
}

int rollback_plan_with(struct arena *a, const struct state *s, const Orlop__Snap *m,
                       const struct rollback_options *o, Orlop__SwapBeginRequest *ret,
                       struct err *why) {
    Orlop__Snap selected = *m;
    struct rollback b = {.arena = a,
                         .s = s,
                         .options = o,
                         .snap = &selected,
                         .app = leftovers_visible_app(s, m->app)};
    b.swap = ret->swap = pb_new(a, swap);
    ret->manifest = arena_copy(a, &snaps_manifest(s, m->manifest)->base);
    if (!b.swap || !ret->manifest) return err_set(why, -ENOMEM, "rollback");
    b.swap->kind = ORLOP__SWAP__KIND__ROLLBACK;
    b.swap->app = m->app;
    b.swap->snapshot = m->name;
    int r = tenants_enforce_isolation(s, ret->manifest, why);
    if (!r) r = keep_route_restrictions(&b, &ret->manifest);
    if (!r) r = spec_copy(ret->manifest, m->revision, &b.spec);
    if (!r) r = spec_seal(b.spec);
    selected.data_only |= lacks_definition(ret->manifest);
    if (!r) r = rollback__resolve_operands(&b, why);
    if (!r && o->n_services && !b.by_volume)
        r = subset_filter_by_services(a, b.spec, m, o->services, o->n_services, &selected, why);
    if (!r)
        r = restores_only_files(&b) ? plan_files_only_restore(&b, why) : plan_full_restore(&b, why);
    if (!r && restores_only_files(&b)) ret->manifest = NULL;
    if (!r) leave_stopped_services(&b);
    spec_unref(b.spec);
    map_fini(&b.volumes);
    map_fini(&b.bind_nodes);
    strv_fini(&b.host_paths);
    return r == -ENOMEM || a->exhausted ? err_set(why, -ENOMEM, "rollback") : r;
}

/* --- results of memory restores --------------------------------------------------------------- */

/* Only meaningful during the swap, because a finished swap has no fills. */
static bool restores_task_memory(const Orlop__Swap *w, const struct task *t) {
    for (size_t i = 0; i < w->n_fills; i++) {
        const Orlop__SnapPlace *p = w->fills[i]->place;
        if (snap_is_memory(p) && p->slot == t->slot && str_eq(p->service, t->service->name))
            return true;
    }
    return false;
}

static void report_memory_resume(struct arena *a, const Orlop__Swap *w, const struct task *t,
                                 Orlop__SwapStatusAnswer *ret) {
    char name[STATE_NAME_MAX], text[STATE_NAME_MAX + 2 * ERR_TEXT_MAX];
    if (!t || t->more->orders.swap != w->id || t->more->orders.swap_back) return;
    state_task_name(t, name);
    const struct node *files = snaps_swap_node(t->node->state, t->service, t->slot);
    if (files && files != t->node)
        snprintf(text, sizeof text,
                 "%s starts from its image on node %s: node %s has its restored files, but cannot "
                 "run it",
                 name, t->node->name, files->name);
    else if (t->more->resumed)
        snprintf(text, sizeof text, "%s resumed from saved memory", name);
    else if (*t->more->not_resumed)
        snprintf(text, sizeof text, "%s restarted from its files: %s", name, t->more->not_resumed);
    else if (rule_started(t) && restores_task_memory(w, t))
        snprintf(text, sizeof text, "it is not known whether %s resumed from saved memory", name);
    else
        return;
    PB_LIST_ADD_WORD(a, ret, memories, text);
}

void rollback_report_resumes(struct arena *a, const struct state *s, const Orlop__Swap *w,
                             Orlop__SwapStatusAnswer *ret) {
    const struct app *app = w->kind == ORLOP__SWAP__KIND__ROLLBACK ? state_app(s, w->app) : NULL;
    map_each_while (app, struct service, svc, &app->services)
        for (uint32_t slot = 1, n = rule_replicas(svc); slot <= n; slot++)
            report_memory_resume(a, w, swaps_placed_task(svc, slot), ret);
}
