// SPDX-License-Identifier: Apache-2.0
#include "move.h"

#include <errno.h>
#include <stdio.h>

#include "binds.h"
#include "pb_list.h"
#include "proto/model/shared_ns.h"
#include "scheduler/features/snapshots/state/swaps.h"
#include "scheduler/state/data/data_inventory.h"
#include "scheduler/state/data/data_list.h"
#include "scheduler/state/data/data_mounts.h"
#include "scheduler/state/data/locality.h"
#include "scheduler/state/placement/rules_place.h"
#include "selection.h"
#include "target_fit.h"

enum { MOVE_NOTES_MAX = 16 };

struct moving {
    struct arena *arena;
    const struct state *s;
    const struct app *app;
    const struct node *to;
    bool binds;         /* bind mounts are copied too */
    struct map volumes; /* full names of those that move */
    struct map taken;   /* reservations; see target_fit.h */
    struct map mounted; /* volume -> struct tie: the services that mount it */
    struct map leaned;  /* service -> struct tie: the services that must move with it */
    struct map going;   /* the `services` of the swap */
    Orlop__Swap *swap;  /* its `services` list is also the work queue */
};

struct tie {
    const struct service *svc;
    const struct tie *next;
};

/* Adds a source and a destination SwapFill. Returns the latter, or NULL if memory runs out. */
static Orlop__SwapFill *plan_source_and_destination(struct moving *m, const Orlop__SnapPlace *place,
                                                    const struct node *from) {
    Orlop__SwapFill *f = NULL;
    for (int i = 0; i < 2; i++) {
        f = pb_new(m->arena, swap_fill);
        if (!f || !(f->place = arena_copy(m->arena, &place->base))) return NULL;
        f->was_here = i == 0;
        f->node = f->was_here ? from->name : m->to->name;
        PB_LIST_ADD(m->arena, m->swap, fills, f);
    }
    return f;
}

static struct data_mount mounts_of(const struct service *svc) {
    return data_mounts(svc, state_spec_of(svc), rule_wanted(svc), 0);
}

/* --- services that move together -------------------------------------------------------------- */

static int add_colocation_link(struct moving *m, struct map *ties, const char *to,
                               const struct service *svc) {
    const struct tie *last = map_get(ties, to);
    if (last && last->svc == svc) return 0;
    struct tie *t = arena_alloc(m->arena, sizeof *t);
    if (!t) return -ENOMEM;
    *t = (struct tie){svc, last};
    return map_set(ties, to, t);
}

/* SVC runs in the namespaces of the service NAME, or on its anonymous volumes. */
static int link_colocated_services(struct moving *m, const struct service *svc, const char *name) {
    const struct service *other = map_get(&m->app->services, name);
    if (!other || other->oneoff || !rule_wanted(other)) return 0;
    int r = add_colocation_link(m, &m->leaned, other->name, svc);
    return r < 0 ? r : add_colocation_link(m, &m->leaned, svc->name, other);
}

static int index_service_colocation(struct moving *m, const struct service *svc,
                                    const Orlop__Service *def) {
    const char *joined[SHARED_NS_MAX];
    int r = 0;
    for (size_t n = shared_ns_services(def, joined); !r && n > 0; n--)
        r = link_colocated_services(m, svc, joined[n - 1]);
    for (size_t i = 0; !r && i < def->n_mounts; i++)
        r = link_colocated_services(m, svc, def->mounts[i]->of_service);
    for (struct data_mount d = mounts_of(svc); !r && data_mounts_next(&d);)
        if (d.volume && locality_node(m->s, d.name))
            r = add_colocation_link(m, &m->mounted, d.name, svc);
    return r;
}

/* Built once, because a move can include a thousand services. Ties are prepended, so iterating
 * backwards keeps the app's order. */
static int index_app_colocation(struct moving *m) {
    int r = 0;
    for (size_t i = m->app->spec->app->n_services; !r && i--;) {
        const struct service *svc =
            map_get(&m->app->services, m->app->spec->app->services[i]->name);
        r = index_service_colocation(m, svc, rule_wanted(svc)->def);
    }
    return r;
}

static int include_in_move(struct moving *m, const struct tie *t) {
    for (; t; t = t->next) {
        if (map_get(&m->going, t->svc->name)) continue;
        if (map_set(&m->going, t->svc->name, m) < 0) return -ENOMEM;
        PB_LIST_ADD(m->arena, m->swap, services, t->svc->name);
    }
    return 0;
}

/* --- volumes --------------------------------------------------------------------------------- */

static int plan_volume_move(struct moving *m, const struct data_mount *d, struct err *why) {
    const char *name = d->name;
    const struct home *home = map_get(&m->s->homes, name);
    const struct node *from = home ? data_mount_node(d) : NULL;
    const struct app *other;
    if (home && home->lost) return locality_check_volume_not_lost(m->s, name, why);
    if (!from || from == m->to || map_get(&m->volumes, name)) return 0;
    const enum data_omission omission = data_mount_backup_exclusion(d, &other);
    if (omission == DATA_STORED_ELSEWHERE)
        return err_say(why, -EINVAL, "volume %s cannot move: driver_opts stores it elsewhere",
                       tenant_bare(name));
    if (omission == DATA_SHARED)
        return err_say(why, -EBUSY, "volume %s cannot move: app %s also uses it", tenant_bare(name),
                       tenant_bare(other->name));
    if (!from->up)
        return err_say(why, -EHOSTDOWN, "node %s is down, and has volume %s; start the node first",
                       from->name, tenant_bare(name));
    if (m->to->mode != ORLOP__NODE_MODE__NODE_ACTIVE) /* even if no container moves */
        return err_say(why, -ENOSPC,
                       "node %s is cordoned or draining; run `orlop node activate %s`", m->to->name,
                       m->to->name);
    Orlop__SnapPlace place = ORLOP__SNAP_PLACE__INIT;
    place.kind = ORLOP__SNAP_PLACE__KIND__VOLUME;
    place.volume = d->name;
    Orlop__SwapFill *f = plan_source_and_destination(m, &place, from);
    if (!f) return -ENOMEM;
    f->limit_bytes =
        home->size_bytes > d->volume->size_bytes ? home->size_bytes : d->volume->size_bytes;
    m->swap->fills[m->swap->n_fills - 2]->limit_bytes = f->limit_bytes; /* for an undo */
    return map_set(&m->volumes, name, m) < 0 ? -ENOMEM
                                             : include_in_move(m, map_get(&m->mounted, name));
}

static int plan_volume_moves(struct moving *m, const struct service *svc, struct err *why) {
    int r = 0;
    for (struct data_mount d = mounts_of(svc); !r && data_mounts_next(&d);)
        if (d.volume && d.node_local) r = plan_volume_move(m, &d, why);
    return r;
}

/* --- bind mounts ----------------------------------------------------------------------------- */

static bool writes_overlapping_host_path(const struct service *svc, const char *path) {
    for (struct data_mount d = mounts_of(svc); data_mounts_next(&d);)
        if (!d.volume && !d.mount->read_only &&
            (subpath_of(d.name, path) || subpath_of(path, d.name)))
            return true;
    return false;
}

/* Services that only read a path can each have their own copy. */
static int include_services_sharing_bind(struct moving *m, const Orlop__Mount *mount) {
    int r = 0;
    for (size_t i = 0; !r && i < m->app->spec->app->n_services; i++) {
        const struct service *svc =
            map_get(&m->app->services, m->app->spec->app->services[i]->name);
        const Orlop__Service *def = rule_wanted(svc)->def;
        if (mount->read_only ? writes_overlapping_host_path(svc, mount->source)
                             : binds_can_access_path(def, mount->source))
            r = include_in_move(m, &(struct tie){.svc = svc});
    }
    return r;
}

static int plan_bind_move(struct moving *m, const Orlop__Mount *mount, const struct node *from,
                          struct err *why) {
    Orlop__SnapPlace place = ORLOP__SNAP_PLACE__INIT;
    if (!from->up)
        return err_say(why, -EHOSTDOWN,
                       "node %s is down, and has host path %.100s; start the node first",
                       from->name, mount->source);
    int r = mount->read_only ? 0 : binds_check_unshared(from, m->app->name, mount->source, why);
    if (!r) r = include_services_sharing_bind(m, mount);
    if (r < 0) return r;
    for (size_t i = 0; i < m->swap->n_fills; i++)
        if (str_eq(m->swap->fills[i]->place->path, mount->source)) return 0;
    place.kind = ORLOP__SNAP_PLACE__KIND__BIND;
    place.path = mount->source;
    PB_LIST_ADD_WORD(m->arena, m->swap, notes,
                     "bind mounts are copied to the same host paths; the old node keeps its files");
    return plan_source_and_destination(m, &place, from) ? 0 : -ENOMEM;
}

static int plan_bind_moves(struct moving *m, const struct service *svc, struct err *why) {
    bool any = false;
    int r = 0;
    for (struct data_mount d = mounts_of(svc); !r && data_mounts_next(&d);) {
        const struct node *from = !d.volume && d.node_local ? data_mount_node(&d) : NULL;
        if (!from || from == m->to) continue;
        r = plan_bind_move(m, d.mount, from, why);
        any = true;
    }
    if (!r && any) binds_plan_service_node(m->arena, m->swap, svc->name, m->to);
    return r;
}

/* --- containers ------------------------------------------------------------------------------ */

const struct task *move_source_task(const struct service *svc, uint32_t slot,
                                    Orlop__SnapPlace__Kind kind) {
    const struct task *newest = swaps_placed_task(svc, slot);
    const struct spec_service *def = rule_wanted(svc);
    if (!newest || !def) return newest;

    const struct saved_replica replica = selection_tasks_with_replica_data(newest, def);
    if (!replica.root) return newest;
    const bool has_inherited =
        kind == ORLOP__SNAP_PLACE__KIND__ANONYMOUS && replica.anonymous->node == replica.root->node;
    return has_inherited ? replica.anonymous : replica.root;
}

/* Skips the writable layer of an outdated task, which the update would discard anyway. */
static int plan_container_files_move(struct moving *m, const struct task *t,
                                     const struct spec_service *def, struct err *why) {
    char name[STATE_NAME_MAX];
    Orlop__SnapPlace place = ORLOP__SNAP_PLACE__INIT;
    uint64_t root_bytes = def->def->resources ? def->def->resources->root_bytes : 0;
    if (!t->node->up)
        return err_say(why, -EHOSTDOWN, "node %s is down, and has %s; start the node first",
                       t->node->name, state_task_name(t, name));
    place.service = t->service->name;
    place.slot = t->slot;
    place.kind = ORLOP__SNAP_PLACE__KIND__ANONYMOUS;
    Orlop__SwapFill *f = plan_source_and_destination(m, &place, t->node);
    if (f && m->app->owner.set) f->limit_bytes = root_bytes;
    place.kind = ORLOP__SNAP_PLACE__KIND__ROOT;
    if (f && str_eq(t->def->hash, def->hash) &&
        (f = plan_source_and_destination(m, &place, t->node)) != NULL)
        f->limit_bytes = root_bytes;
    return f ? 0 : -ENOMEM;
}

static int plan_container_moves(struct moving *m, const struct service *svc,
                                const struct spec_service *def, struct err *why) {
    uint32_t coming = 0;
    int r = 0;
    PB_LIST_ADD(m->arena, m->swap, only, svc->name);
    for (uint32_t slot = 1; !r && slot <= rule_replicas(svc); slot++) {
        const struct task *t = move_source_task(svc, slot, ORLOP__SNAP_PLACE__KIND__ROOT);
        if (t && t->node == m->to) continue;
        r = rule_check_node_constraints(m->to, svc, def, coming++, why);
        if (!r) r = target_fit_reserve(m->arena, &m->taken, m->to, def, why);
        if (!r && t) r = plan_container_files_move(m, t, def, why);
    }
    return r;
}

/* --- services -------------------------------------------------------------------------------- */

/* A stopped or completed service is not restarted just because another one moves. The exception is
 * one with anonymous volumes, which only move when the container starts. */
static bool can_stay_stopped(const struct service *svc) {
    for (uint32_t slot = 1; slot <= rule_replicas(svc); slot++) {
        const struct task *t = rule_container(svc->app->state, svc, slot);
        if (rule_wants(svc, slot) && !(t && rule_over(t))) return false;
        if (t && swaps_has_anonymous(t)) return false;
    }
    return true;
}

static int check_movable(const struct moving *m, const struct spec_service *def, struct err *why) {
    char what[LOCALITY_TEXT_MAX];
    if (spec_is_global(def))
        return err_say(why, -EINVAL, "%s is global and cannot move", def->def->name);
    Orlop__Service without_mounts = *def->def;
    without_mounts.n_mounts = 0;
    if (locality_needs_host_resource(&without_mounts, what))
        return err_say(why, -EINVAL, "%s cannot move: %s stays on its node", def->def->name, what);
    if (!m->binds && locality_needs_host_resource(def->def, what))
        return err_say(why, -EINVAL, "%s cannot move: %s stays on its node, unless you add --binds",
                       def->def->name, what);
    if (shared_ns_any_container(def->def))
        return err_say(why, -EINVAL,
                       "%s cannot move: it shares a namespace with another app's container",
                       def->def->name);
    return rule_allows(m->to, def, why);
}

static int plan_service_move(struct moving *m, const struct service *svc, struct err *why) {
    char note[ERR_TEXT_MAX];
    const struct spec_service *def = rule_wanted(svc);
    const char *asked = m->swap->services[0];
    bool is_asked = str_eq(svc->name, asked), starts = is_asked || !can_stay_stopped(svc);
    int r = check_movable(m, def, why);
    if (!r) r = plan_volume_moves(m, svc, why);
    if (!r && m->binds) r = plan_bind_moves(m, svc, why);
    if (!r && starts) r = plan_container_moves(m, svc, def, why);
    if (r < 0 && r != -ENOMEM && !is_asked)
        return err_wrap(why, r, "%s would have to move with %s", svc->name, asked);
    if (!r) r = include_in_move(m, map_get(&m->leaned, svc->name));
    snprintf(note, sizeof note,
             starts ? "%s also moves: it shares a volume or a namespace"
                    : "%s is not running, and will follow its volumes",
             svc->name);
    if (!is_asked && m->swap->n_notes < MOVE_NOTES_MAX)
        PB_LIST_ADD_WORD(m->arena, m->swap, notes, note);
    return r;
}

/* Reports volumes that stay behind, such as that of a replica removed by scaling down. */
static int note_volumes_left(struct moving *m) {
    char note[ERR_TEXT_MAX];
    auto_data_list struct data_list data = {0};
    int r = data_list(m->s, (struct data_filter){.app = m->app->name}, &data);
    for (size_t i = 0; i < data.n && m->swap->n_notes < 2 * MOVE_NOTES_MAX; i++) {
        const Orlop__DataEntry *e = data.v[i];
        if (e->kind != DATA_KIND(VOLUME) || e->lost || !map_get(&m->going, e->service) ||
            map_get(&m->volumes, e->name) || str_eq(e->node, m->to->name))
            continue;
        snprintf(note, sizeof note, "volume %.120s stays on node %.64s: no replica uses it",
                 tenant_bare(e->name), e->node);
        PB_LIST_ADD_WORD(m->arena, m->swap, notes, note);
    }
    return r;
}

static int plan_move(struct moving *m, const struct service *svc, struct err *why) {
    m->swap->kind = ORLOP__SWAP__KIND__MOVE;
    m->swap->app = m->app->name;
    int r = index_app_colocation(m);
    if (!r) r = include_in_move(m, &(struct tie){.svc = svc});
    for (size_t i = 0; !r && i < m->swap->n_services; i++)
        r = plan_service_move(m, map_get(&m->app->services, m->swap->services[i]), why);
    if (!r && !m->swap->n_fills)
        return err_say(why, -EALREADY, "%s is on %s already, or has nothing to move", svc->name,
                       m->to->name);
    if (!r && m->swap->n_fills > 2 * SNAPS_PARTS_MAX)
        return err_say(
            why, -E2BIG,
            "a move has at most %d parts, two for each container and one for each volume",
            SNAPS_PARTS_MAX);
    if (!r) r = note_volumes_left(m);
    return r < 0 ? r : data_check_swap(m->s, m->swap, why);
}

int move_plan(struct arena *a, const struct state *s, const Orlop__ServiceMoveRequest *q,
              Orlop__SwapBeginRequest *ret, struct err *why) {
    struct moving m = {.arena = a, .s = s, .app = state_app(s, q->app), .binds = q->binds};
    const struct service *svc = state_service(s, q->app, q->service);
    if (!m.app) return err_say(why, -ENOENT, "no such app: %s", tenant_bare(q->app));
    if (!svc || svc->oneoff || !rule_wanted(svc))
        return err_say(why, -ENOENT, "app %s has no service %.100s", tenant_bare(q->app),
                       q->service);
    int r = swaps_check_none_in_progress(s, q->app, why);
    if (!r) r = target_fit_find_live_node(s, q->node, &m.to, why);
    if (r < 0) return r;
    m.swap = ret->swap = pb_new(a, swap);
    r = m.swap ? plan_move(&m, svc, why) : -ENOMEM;
    map_fini(&m.volumes);
    map_fini(&m.taken);
    map_fini(&m.mounted);
    map_fini(&m.leaned);
    map_fini(&m.going);
    return r == -ENOMEM || a->exhausted ? err_set(why, -ENOMEM, "move") : r;
}

const char *move_format_command_hint(const struct task *t, char buf[static MOVE_HINT_MAX]) {
    char what[LOCALITY_TEXT_MAX];
    if (t->service->oneoff || locality_needs_host_resource(t->def->def, what)) return "";
    const struct app *a = t->service->app;
    /* Without --tenant, the command would act on the administrator's app of that name. */
    snprintf(buf, MOVE_HINT_MAX, "; `orlop %s%s%smove -p %.64s %.64s NODE` moves it with its data",
             a->owner.set ? "--tenant " : "", a->owner.name, a->owner.set ? " " : "",
             tenant_bare(a->name), t->service->name);
    return buf;
}
