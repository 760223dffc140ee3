// SPDX-License-Identifier: Apache-2.0
#include "selection.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>

#include "binds.h"
#include "data_only.h"
#include "pb_list.h"
#include "proto/model/data_mount.h"
#include "proto/model/microvm.h"
#include "scheduler/features/snapshots/state/swaps.h"
#include "scheduler/state/apps/leftovers.h"
#include "scheduler/state/apps/names.h"
#include "scheduler/state/data/data_inventory.h"
#include "scheduler/state/data/data_losses.h"
#include "scheduler/state/data/data_mounts.h"
#include "scheduler/state/data/volname.h"
#include "scheduler/state/release/release.h"
#include "scheduler/state/rules.h"

void selection_note_omission(struct choice *c, const char *fmt, ...) {
    char text[ERR_TEXT_MAX] = "and more";
    va_list args;
    va_start(args, fmt);
    if (c->snap.n_left_out < SELECTION_NOTES_MAX) vsnprintf(text, sizeof text, fmt, args);
    va_end(args);
    str_make_printable(text, "");
    PB_LIST_ADD_WORD(&c->arena, &c->snap, left_out, text);
}

static bool is_excluded_from_backup(const struct choice *c, const char *service) {
    const struct spec_service *def = c->flags & SELECT_BACKUP ? spec_find(c->spec, service) : NULL;
    return def && data_has_backups_off(def->def);
}

static bool is_replica_selected(const struct choice *c, const char *service, uint32_t slot) {
    if (c->flags & SELECT_VOLUMES || is_excluded_from_backup(c, service)) return false;
    return !c->snap.n_services ||
           (map_get(&c->services, service) && (!c->snap.slot || c->snap.slot == slot));
}

/* Returns NULL if memory runs out. */
static Orlop__CaptureRequest *request_for_node(struct choice *c, const struct node *n) {
    Orlop__CaptureRequest *q = map_get(&c->nodes, n->name);
    if (q || !(q = pb_new(&c->arena, capture_request))) return q;
    q->app = c->snap.app;
    return map_set(&c->nodes, n->name, q) < 0 ? NULL : q;
}

int selection_add_capture_target(struct choice *c, const struct node *n, Orlop__SnapPlace what,
                                 const char *task) {
    Orlop__CaptureRequest *q = request_for_node(c, n);
    Orlop__CapturePlace *p = pb_new(&c->arena, capture_place);
    if (!q || !p || !(p->place = arena_copy(&c->arena, &what.base)) ||
        !(p->task = arena_strdup(&c->arena, task)))
        return -ENOMEM;
    PB_LIST_ADD(&c->arena, q, places, p);
    c->n_places++;
    return 0;
}

/* A snapshot fails for data that is unavailable. A backup saves the rest. */
static int fail_or_skip_unavailable(struct choice *c, const struct err *cause, struct err *why) {
    if (!(c->flags & SELECT_BACKUP)) return err_say(why, cause->code, "%s", cause->text);
    if (!c->unavailable.code) c->unavailable = *cause;
    return 0;
}

static int fail_or_skip_down_node(struct choice *c, const struct node *n, const char *what,
                                  const char *name, struct err *why) {
    struct err cause = {0};
    err_say(&cause, -EHOSTDOWN, "node %s is down, and has %s %s; start the node first", n->name,
            what, name);
    return fail_or_skip_unavailable(c, &cause, why);
}

static bool is_written_volume(const struct choice *c, const char *name) {
    for (size_t i = 0; i < c->spec->app->n_services; i++) {
        const Orlop__Service *def = c->spec->app->services[i];
        for (size_t k = 0; k < def->n_mounts; k++) {
            const Orlop__Mount *m = def->mounts[k];
            const Orlop__Volume *v = volname_mounted(c->spec, m);
            if (v && !m->read_only && !data_mount_has_backups_off(def, m) &&
                volname_expands_to(c->spec, v, name))
                return true;
        }
    }
    return false;
}

static void mark_volume_unsaved(struct choice *c, const char *name) {
    if (!(c->flags & SELECT_BACKUP) || c->unavailable.code || c->snap.data_only) return;
    if (is_written_volume(c, name))
        err_say(&c->unavailable, -ENODATA,
                "volume %.64s is not saved, because driver options store it in a host path; use a "
                "bind mount instead, or set `backup: false`",
                tenant_bare(name));
}

static void mark_path_unsaved(struct choice *c, const char *path, const char *why) {
    if (c->flags & SELECT_BACKUP && !c->unavailable.code)
        err_say(&c->unavailable, -ENODATA,
                "data in %.70s is not saved (%.60s); change the mounts, or set `backup: false`",
                path, why);
}

void selection_mark_unsaved(struct choice *c, const Orlop__SnapPlace *place, const char *why) {
    if (*place->volume) mark_volume_unsaved(c, place->volume);
    if (snap_is_bind(place) && !place->project_file) mark_path_unsaved(c, place->path, why);
}

/* --- volumes --------------------------------------------------------------------------------- */

static int add_volume_target(struct choice *c, const struct node *n, const char *name,
                             struct err *why) {
    struct err lost = {0};
    if (!n->up) return fail_or_skip_down_node(c, n, "volume", tenant_bare(name), why);
    if (locality_check_volume_not_lost(n->state, name, &lost) < 0 &&
        locality_is_on(n->state, name, n->name))
        return fail_or_skip_unavailable(c, &lost, why);
    Orlop__SnapPlace place = ORLOP__SNAP_PLACE__INIT;
    place.kind = ORLOP__SNAP_PLACE__KIND__VOLUME;
    place.volume = name;
    return map_set(&c->volumes, name, c) < 0 ? -ENOMEM
                                             : selection_add_capture_target(c, n, place, "");
}

static int add_shared_volume(struct choice *c, const struct node *n, const char *name,
                             struct err *why);

static bool saves_shared_volumes(const struct choice *c) {
    return !(c->flags & SELECT_VOLUMES) && !c->snap.data_only;
}

static int add_volume(struct choice *c, const struct data_mount *d, const struct node *n,
                      struct err *why) {
    const struct app *other;
    const enum data_omission omission = data_mount_backup_exclusion(d, &other);
    if (omission == DATA_STORED_ELSEWHERE) {
        selection_note_omission(c, "volume %s, which driver_opts stores elsewhere",
                                tenant_bare(d->name));
        if (data_mount_bound_path(d->volume->options, d->volume->n_options))
            mark_volume_unsaved(c, d->name);
        return 0;
    }
    if (!n) return 0;
    return omission == DATA_SHARED ? add_shared_volume(c, n, d->name, why)
                                   : add_volume_target(c, n, d->name, why);
}

/* --- host paths ------------------------------------------------------------------------------ */

static bool wants_bind(const struct choice *c, const struct data_mount *d) {
    const Orlop__Service *def = d->def->def;
    const struct app *other;
    if (data_mount_backup_exclusion(d, &other)) return false;
    if (c->flags & SELECT_BACKUP || binds_is_in_snapshot_policy(def, d->mount)) return true;
    if (d->kind != DATA_KIND(BIND)) return false;
    return !data_mount_has_backups_off(def, d->mount) ||
           (c->flags & SELECT_BINDS && binds_is_in_project(d->svc->app, def, d->mount));
}

static bool is_of_other_app(const struct choice *c, const struct task *t) {
    return !str_eq(t->service->app->name, c->snap.app);
}

static bool is_unfrozen_path_sharer(const struct choice *c, const struct task *t,
                                    const char *path) {
    return t->holds && is_of_other_app(c, t) && !map_get(&c->tasks, t->id) &&
           binds_writes_data_at(t->def->def, path);
}

static int add_frozen_task(struct choice *c, const struct task *t);

/* A cluster restore may give every app this app's copy of PATH, so the copy must be consistent for all of them. */
static int freeze_path_sharers(struct choice *c, const struct node *n, const char *path) {
    list_each_entry (const struct task, t, &n->tasks, node_link)
        if (is_unfrozen_path_sharer(c, t, path) && add_frozen_task(c, t) < 0) return -ENOMEM;
    return 0;
}

static void list_excluded_paths(struct choice *c, Orlop__CaptureRequest *q) {
    for (size_t i = 0; i < c->spec->app->n_services; i++) {
        const Orlop__Service *def = c->spec->app->services[i];
        for (size_t k = 0; k < def->n_mounts; k++)
            if (binds_is_host_path(def, def->mounts[k]) &&
                data_mount_has_backups_off(def, def->mounts[k]))
                PB_LIST_ADD_WORD(&c->arena, q, excluded_paths, def->mounts[k]->source);
    }
}

static int add_bind_target(struct choice *c, const struct node *n, const char *path, bool is_data,
                           struct err *why) {
    if (!n->up) return fail_or_skip_down_node(c, n, "host path", path, why);
    Orlop__CaptureRequest *q = request_for_node(c, n);
    if (!q) return -ENOMEM;
    for (size_t i = 0; i < q->n_places; i++)
        if (str_eq(q->places[i]->place->path, path)) return 0;
    Orlop__SnapPlace place = ORLOP__SNAP_PLACE__INIT;
    place.kind = ORLOP__SNAP_PLACE__KIND__BIND;
    place.path = path;
    place.project_file = !is_data;
    int r = is_data && !strv_has(&c->binds, path) ? strv_add(&c->binds, path) : 0;
    if (!r) r = selection_add_capture_target(c, n, place, "");
    if (!r && !is_data && !c->arena.exhausted)
        q->places[q->n_places - 1]->max_bytes = SELECTION_PROJECT_FILES_BYTES;
    if (r < 0 || !is_data || !(c->flags & SELECT_BACKUP)) return r;

    if (!q->n_excluded_paths) list_excluded_paths(c, q);
    return freeze_path_sharers(c, n, path);
}

static int add_bind(struct choice *c, const struct data_mount *d, const struct node *n,
                    struct err *why) {
    const bool is_data = d->kind == DATA_KIND(BIND);
    if (n && wants_bind(c, d) && (is_data || n->up))
        return add_bind_target(c, n, d->name, is_data, why);
    if (!(c->flags & SELECT_BACKUP) || d->node_local || !d->mount->read_only)
        selection_note_omission(c, "%s: the bind mount at %s (host path %s)", d->svc->name,
                                d->mount->target, d->name);
    if (n && !d->mount->read_only && binds_is_app_path(d->def->def, d->mount))
        mark_path_unsaved(c, d->name,
                          subpath_is_clean_absolute(d->name) ? "the cluster is being upgraded"
                                                             : "the path is not normalized");
    return 0;
}

/* The key in choice.visited. */
static const char *visit_key(const char *name, const char *node, char buf[static DATA_KEY_MAX]) {
    snprintf(buf, DATA_KEY_MAX, "%s %s", node, name);
    return buf;
}

static int add_mounts(struct choice *c, const struct service *svc, const struct spec_service *def,
                      uint32_t slot, struct err *why) {
    char key[DATA_KEY_MAX];
    int r = 0;
    for (struct data_mount d = data_mounts(svc, c->spec, def, slot); !r && data_mounts_next(&d);) {
        if (c->flags & SELECT_BACKUP && data_mount_has_backups_off(def->def, d.mount)) {
            selection_note_omission(c, "%s: the mount at %s, which has `backup: false`", svc->name,
                                    d.mount->target);
            continue;
        }
        const struct node *n = data_mount_node(&d);
        visit_key(d.name, n ? n->name : "", key);
        if (d.volume && map_get(&c->visited, key)) continue;
        r = map_set(&c->visited, key, c);
        if (!r) r = d.volume ? add_volume(c, &d, n, why) : add_bind(c, &d, n, why);
    }
    return r;
}

/* --- containers ------------------------------------------------------------------------------ */

/* T, or a predecessor whose data T has not inherited yet; NULL: neither has data. */
static const struct task *data_holder_on_node(const struct task *t) {
    for (const struct task *holder = t; holder; holder = holder->older)
        if (holder->node == t->node && data_in_task(holder)) return holder;
    return NULL;
}

/* The returned task may have ended, because a restore stops both tasks before it saves their files. */
static const struct task *find_overlapping_older_task(const struct task *t,
                                                      const struct spec_service *def) {
    for (const struct task *old = t->older; old; old = old->older)
        if (str_eq(old->def->hash, def->hash) && old->node && old->node->up && !old->forget &&
            !old->superseded && !rule_forgotten(old) &&
            (!rule_final(old) || old->ended_ms > t->created_ms))
            return old;
    return NULL;
}

struct saved_replica selection_tasks_with_replica_data(const struct task *newest,
                                                       const struct spec_service *def) {
    const struct task *root =
        str_eq(newest->def->hash, def->hash) ? newest : find_overlapping_older_task(newest, def);
    /* A task inherits anonymous volumes only on the same node. */
    const bool kept_volumes =
        root && root->node != newest->node &&
        (data_in_anonymous_volumes(root) || !data_in_anonymous_volumes(newest));
    return (struct saved_replica){.root = root, .anonymous = kept_volumes ? root : newest};
}

static int add_container_files(struct choice *c, struct saved_replica replica,
                               const struct spec_service *def, struct err *why) {
    const struct task *t = replica.anonymous, *root = replica.root;
    char name[STATE_NAME_MAX];
    Orlop__SnapPlace place = ORLOP__SNAP_PLACE__INIT;
    bool memory = c->flags & SELECT_MEMORY;
    const char *what = memory ? "the memory and the writable layer" : "the writable layer";
    const struct task *holder = data_holder_on_node(t);
    const bool has_disk = holder && def->def->suspend_after_ms;
    if (c->flags & SELECT_BACKUP && !swaps_has_anonymous(t) && !has_disk) return 0;
    state_task_name(t, name);
    if (!t->node->up && c->flags & SELECT_BACKUP)
        PB_LIST_ADD_WORD(&c->arena, &c->snap, unreachable, t->service->name);
    if (!t->node->up && holder)
        return fail_or_skip_down_node(c, t->node, has_disk ? "the disk of" : "anonymous volumes of",
                                      name, why);
    if (!t->node->up)
        selection_note_omission(c, "%s of %s, whose node %s is down", what, name, t->node->name);
    if (!t->node->up) return 0;
    place.service = t->service->name;
    place.slot = t->slot;
    place.kind = ORLOP__SNAP_PLACE__KIND__ANONYMOUS;
    int r = selection_add_capture_target(c, t->node, place, t->id);
    if (c->flags & SELECT_BACKUP && !has_disk) return r;
    place.kind = ORLOP__SNAP_PLACE__KIND__ROOT;
    if (!root) {
        selection_note_omission(c, "%s of %s, which is at revision %llu", what, name,
                                (unsigned long long) t->spec->revision);
        return r;
    }
    if (r == 0) r = selection_add_capture_target(c, root->node, place, root->id);
    place.kind = ORLOP__SNAP_PLACE__KIND__MEMORY;
    return r < 0 || !memory ? r : selection_add_capture_target(c, root->node, place, root->id);
}

static int check_part_count(const struct choice *c, struct err *why) {
    if (c->n_places <= SNAPS_PARTS_MAX) return 0;
    return err_say(why, -E2BIG,
                   "a snapshot has at most %d parts, %s for each container and one for each "
                   "volume; snapshot the services separately",
                   SNAPS_PARTS_MAX, c->flags & SELECT_MEMORY ? "three" : "two");
}

/* The node of such a replica's last container no longer has that container's files. */
static bool replica_awaits_lost_data(const struct service *svc, uint32_t slot, struct err *why) {
    const struct task *t = state_newest(svc, slot);
    return t && !t->node && data_losses_check_task(t, why) < 0;
}

/* A job has no replicas, but uses the volumes of slot 1. A global service has a slot for every
 * node, but data only where it has a container. */
static int add_service(struct choice *c, const struct service *svc, const struct spec_service *def,
                       struct err *why) {
    uint32_t replicas = rule_replicas(svc);
    if (!spec_is_global(def) && def->def->replicas > replicas) replicas = def->def->replicas;
    int r = 0;
    if (is_excluded_from_backup(c, svc->name))
        selection_note_omission(c, "%s, which has `backup: false`", svc->name);
    for (uint32_t slot = 1; !r && (slot <= replicas || slot == 1); slot++) {
        const struct task *t = slot <= replicas ? swaps_placed_task(svc, slot) : NULL;
        if ((!t && slot > 1 && spec_is_global(def)) || !is_replica_selected(c, svc->name, slot))
            continue;
        r = add_mounts(c, svc, def, slot, why);
        struct err lost = {0};
        if (!r && replica_awaits_lost_data(svc, slot, &lost))
            r = fail_or_skip_unavailable(c, &lost, why);
        else if (!r && t)
            r = add_container_files(c, selection_tasks_with_replica_data(t, def), def, why);
        if (!r) r = check_part_count(c, why);
    }
    return r;
}

/* The accepted release can have a service that the candidate has removed. Its volumes still exist. */
static int add_accepted_service(struct choice *c, const struct app *a,
                                const struct spec_service *def, struct err *why) {
    const struct service *svc = map_get(&a->services, def->def->name);
    struct service removed = {
        .name = str_writable(def->def->name), .app = state_app(a->state, a->name), .removed = true};
    list_init(&removed.tasks);
    return add_service(c, svc && !svc->removed ? svc : &removed, def, why);
}

static bool must_freeze(const struct choice *c, const struct task *t) {
    const Orlop__Service *def = t->def->def;
    if (c->unfrozen || !t->node || !t->node->up || !t->holds) return false;
    if (c->flags & SELECT_VOLUMES && !map_get(&c->nodes, t->node->name)) return false;
    if (!t->service->oneoff && is_replica_selected(c, t->service->name, t->slot)) return true;
    for (size_t i = 0; i < def->n_mounts; i++)
        if (*def->mounts[i]->of_service && is_replica_selected(c, def->mounts[i]->of_service, 1))
            return true;
    for (size_t i = 0; i < c->binds.n; i++)
        if (binds_can_access_path(def, c->binds.v[i])) return true;
    return swaps_lookup_mounted_volume(t->spec, def, t->slot, &c->volumes);
}

static void note_running_migration(struct choice *c, const struct task *t) {
    char name[STATE_NAME_MAX];
    if (t->def->awaited && t->status.state == ORLOP__TASK_STATE__RUNNING &&
        !(c->flags & SELECT_BACKUP))
        selection_note_omission(
            c,
            "the remaining changes of %s, which is still running: the saved data may be "
            "partly migrated",
            state_task_name(t, name));
}

/* Hooks can change without replacing a task, so they come from the saved revision. */
static int add_frozen_task(struct choice *c, const struct task *t) {
    const struct spec *spec =
        str_eq(t->service->app->name, c->snap.app) ? c->spec : state_spec_of(t->service);
    const struct spec_service *def =
        t->service->oneoff || c->flags & SELECT_VOLUMES ? NULL : spec_find(spec, t->service->name);
    Orlop__CaptureRequest *q = request_for_node(c, t->node);
    Orlop__CaptureTask *m = pb_new(&c->arena, capture_task);
    if (!q || !m || !(m->task = arena_strdup(&c->arena, t->id))) return -ENOMEM;
    if (def && def->def->snapshot) {
        m->before = def->def->snapshot->before;
        m->after = def->def->snapshot->after;
    }
    PB_LIST_ADD(&c->arena, q, tasks, m);
    note_running_migration(c, t);
    return map_set(&c->tasks, t->id, c);
}

static int add_frozen_tasks(struct choice *c, const struct service *svc) {
    list_each_entry (const struct task, t, &svc->tasks, service_link)
        if (must_freeze(c, t) && add_frozen_task(c, t) < 0) return -ENOMEM;
    return 0;
}

/* --- omissions ------------------------------------------------------------------------------- */

static bool has_visited(const struct choice *c, const Orlop__DataEntry *e) {
    char key[DATA_KEY_MAX];
    if (e->diverged) return false;
    if (!*e->task) return map_get(&c->visited, visit_key(e->name, e->node, key));
    const Orlop__CaptureRequest *q = map_get(&c->nodes, e->node);
    for (size_t i = 0; q && i < q->n_places; i++)
        if (data_is_in_snapshot_part(
                e, &c->snap, &(Orlop__SnapPart){.place = q->places[i]->place, .node = e->node}))
            return true;
    return false;
}

/* Reports other omitted data, such as the volume of a replica removed by scaling down. A backup
 * does save it (backups/state/contents.h). */
static int note_unselected_data(struct choice *c, const struct app *a) {
    char what[DATA_TEXT_MAX];
    auto_data_list struct data_list data = {0};
    int r = data_list(a->state, (struct data_filter){.app = a->name}, &data);
    for (size_t i = 0; i < data.n; i++) {
        Orlop__DataEntry e = *data.v[i];
        if (e.lost || !is_replica_selected(c, e.service, e.slot) || has_visited(c, &e)) continue;
        if (e.kind != DATA_KIND(BIND)) e.name = tenant_bare(e.name);
        selection_note_omission(c, "%s on node %s, which %s", data_describe(&e, what), e.node,
                                e.diverged ? "is a diverged copy" : "no saved replica uses");
    }
    return r;
}

/* The mounts of DEF that are not its data. */
static void note_unsaved_mounts(struct choice *c, const Orlop__Service *def) {
    for (size_t i = 0; is_replica_selected(c, def->name, c->snap.slot) && i < def->n_mounts; i++) {
        const Orlop__Mount *m = def->mounts[i];
        if (m->kind == ORLOP__MOUNT__KIND__TMPFS && !(c->flags & (SELECT_MEMORY | SELECT_BACKUP)))
            selection_note_omission(c, "%s: the tmpfs at %s", def->name, m->target);
        else if (*m->of_service && !*m->source && !is_replica_selected(c, m->of_service, 1))
            selection_note_omission(c, "%s: the volume of %s at %s", def->name, m->of_service,
                                    m->target);
    }
}

/* --- selections ------------------------------------------------------------------------------ */

static int check_not_removing_or_swapping(const struct state *s, const char *app, struct err *why) {
    const struct app *a = state_app(s, app);
    const Orlop__Swap *w = snaps_find_app_swap(s, app);
    if (!a || a->removing) return err_say(why, -EBUSY, "app %s is being removed", tenant_bare(app));
    return w && w->phase == ORLOP__SWAP__PHASE__SWAPPING ? swaps_check_none_in_progress(s, app, why)
                                                         : 0;
}

int selection_make_with(struct choice *c, const struct app *a, const char *const *services,
                        size_t n, uint32_t slot, unsigned flags, struct err *why) {
    *c = (struct choice){.snap = ORLOP__SNAP__INIT, .flags = flags};
    c->spec = release_pin_accepted(a);
    arena_init(&c->arena, PB_LIST_BUDGET_BYTES);
    if (!c->spec) return err_set(why, -ENOMEM, "snapshot");
    c->snap.app = arena_strdup(&c->arena, a->name);
    c->snap.revision = c->spec->revision;
    c->snap.slot = slot;
    c->snap.of_sandbox = (flags & SELECT_SANDBOX) != 0;
    if (sandbox_is_app(a->spec->app) && !c->snap.of_sandbox)
        return err_say(why, -EPERM, "app %s runs a sandbox, which has snapshots of its own",
                       a->spec->app->name);
    if (a->files && !a->owner.set) c->snap.compose_files = arena_strdup(&c->arena, a->files);
    for (size_t i = 0; (slot || n < a->spec->app->n_services) && i < n; i++)
        PB_LIST_ADD_WORD(&c->arena, &c->snap, services, services[i]);
    int r = c->arena.exhausted ? -ENOMEM : check_not_removing_or_swapping(a->state, a->name, why);
    for (size_t i = 0; !r && i < c->snap.n_services; i++)
        r = map_set(&c->services, c->snap.services[i], c);
    for (size_t i = 0; !r && i < c->spec->app->n_services; i++)
        r = add_accepted_service(c, a, &c->spec->services[i], why);
    map_each_while (!r, struct service, svc, &a->services) r = add_frozen_tasks(c, svc);
    if (!r && !(flags & SELECT_BACKUP)) r = note_unselected_data(c, a);
    /* Last, because the number of notes is limited. */
    for (size_t i = 0; !r && i < c->spec->app->n_services; i++)
        note_unsaved_mounts(c, c->spec->app->services[i]);
    if (r == -ENOMEM || c->arena.exhausted) return err_set(why, -ENOMEM, "snapshot");
    return r;
}

int selection_make(struct choice *c, const struct app *a, const char *const *services, size_t n,
                   uint32_t slot, struct err *why) {
    return selection_make_with(c, a, services, n, slot, 0, why);
}

int selection_make_for_backup(struct choice *c, const struct app *a, struct err *why) {
    return selection_make_with(c, a, NULL, 0, 0, SELECT_BACKUP, why);
}

int selection_make_volumes(struct choice *c, const struct app *a, const struct node *n,
                           const char *const *volumes, size_t n_volumes, bool freeze,
                           struct err *why) {
    *c = (struct choice){.snap = ORLOP__SNAP__INIT, .flags = SELECT_VOLUMES, .unfrozen = !freeze};
    arena_init(&c->arena, PB_LIST_BUDGET_BYTES);
    c->snap.app = arena_strdup(&c->arena, a->name);
    int r = check_not_removing_or_swapping(a->state, a->name, why);
    for (size_t i = 0; !r && i < n_volumes; i++) r = add_volume_target(c, n, volumes[i], why);
    map_each_while (!r, struct service, svc, &a->services) r = add_frozen_tasks(c, svc);
    return r == -ENOMEM || c->arena.exhausted ? err_set(why, -ENOMEM, "snapshot") : r;
}

static int check_app_is_down(const struct state *s, const char *app, struct err *why) {
    const Orlop__Swap *w = snaps_find_app_swap(s, app);
    if (leftovers_visible_app(s, app))
        return err_say(why, -EBUSY, "app %s is being deployed or removed", tenant_bare(app));
    return w && w->phase == ORLOP__SWAP__PHASE__SWAPPING ? swaps_check_none_in_progress(s, app, why)
                                                         : 0;
}

int selection_make_data_only(struct choice *c, const struct state *s, const char *app,
                             struct err *why) {
    struct spec *spec = NULL;
    *c = (struct choice){.snap = ORLOP__SNAP__INIT, .flags = SELECT_BACKUP};
    arena_init(&c->arena, PB_LIST_BUDGET_BYTES);
    c->snap.app = arena_strdup(&c->arena, app);
    c->snap.data_only = true;
    const Orlop__App *manifest = data_only_manifest(&c->arena, s, app);
    if (c->arena.exhausted || spec_copy(manifest, 0, &spec) < 0)
        return err_set(why, -ENOMEM, "backup");
    c->spec = spec_pin(spec);
    spec_unref(spec);
    return check_app_is_down(s, app, why);
}

static bool is_unfrozen_user(const struct choice *c, const struct task *t, const char *volume) {
    return t->node->up && t->holds && !map_get(&c->tasks, t->id) &&
           volname_is_mounted_by_task(t, volume);
}

/* The volume is saved with its owner, which freezes the other apps' containers that mount it too. */
static int add_shared_volume(struct choice *c, const struct node *n, const char *name,
                             struct err *why) {
    const struct app *owner = data_volume_backup_owner(n->state, name);
    if (owner && !str_eq(owner->name, c->snap.app)) {
        if (!(c->flags & SELECT_BACKUP))
            selection_note_omission(c, "volume %s, which is saved with app %s", tenant_bare(name),
                                    tenant_bare(owner->name));
        return 0;
    }
    list_each_entry (const struct task, t, &n->tasks, node_link)
        if (is_of_other_app(c, t) && is_unfrozen_user(c, t, name) && add_frozen_task(c, t) < 0)
            return -ENOMEM;
    return add_volume_target(c, n, name, why);
}

/* No saved replica mounts the volume NAME, but another container may, such as a one-off. */
static int add_unselected_volume(struct choice *c, const struct node *n, const char *name,
                                 struct err *why) {
    char user[STATE_NAME_MAX];
    struct err cause = {0};
    const bool shared =
        saves_shared_volumes(c) && volname_user(n->state, name, state_app(n->state, c->snap.app));
    list_each_entry (const struct task, t, &n->tasks, node_link) {
        if (!shared && is_unfrozen_user(c, t, name) &&
            (c->snap.data_only || is_of_other_app(c, t))) {
            err_say(&cause, -EBUSY, "volume %s is in use by %s, which belongs to another app",
                    tenant_bare(name), state_task_name(t, user));
            return fail_or_skip_unavailable(c, &cause, why);
        }
    }
    list_each_entry (const struct task, t, &n->tasks, node_link)
        if (!is_of_other_app(c, t) && is_unfrozen_user(c, t, name) && add_frozen_task(c, t) < 0)
            return -ENOMEM;
    return shared ? add_shared_volume(c, n, name, why) : add_volume_target(c, n, name, why);
}

static int skip_beyond_part_limit(struct choice *c, struct err *why) {
    struct err cause = {0};
    err_say(&cause, -E2BIG, "a backup saves at most %d volumes and host paths of one app",
            SNAPS_PARTS_MAX);
    return fail_or_skip_unavailable(c, &cause, why);
}

int selection_add_entry(struct choice *c, const struct state *s, const Orlop__DataEntry *e,
                        struct err *why) {
    char key[DATA_KEY_MAX];
    const struct node *n = state_node(s, e->node);
    const bool visited = map_get(&c->visited, visit_key(e->name, e->node, key)) != NULL;
    int r = 0;
    if (!n || (e->kind == DATA_KIND(VOLUME) && (e->lost || visited))) return 0;
    if (c->n_places >= SNAPS_PARTS_MAX)
        return visited || e->kind == DATA_KIND(PROJECT_FILE) ? 0 : skip_beyond_part_limit(c, why);
    if (e->kind == DATA_KIND(VOLUME))
        r = add_unselected_volume(c, n, e->name, why);
    else if (e->kind == DATA_KIND(BIND) || n->up)
        r = add_bind_target(c, n, e->name, e->kind == DATA_KIND(BIND), why);
    return r == -ENOMEM || c->arena.exhausted ? err_set(why, -ENOMEM, "backup") : r;
}

void selection_fini(struct choice *c) {
    strv_fini(&c->binds);
    map_fini(&c->services);
    map_fini(&c->nodes);
    map_fini(&c->volumes);
    map_fini(&c->visited);
    map_fini(&c->tasks);
    spec_unpin(c->spec);
    arena_fini(&c->arena);
}

static bool writes_backed_up_path(const struct choice *c, const Orlop__CaptureRequest *q,
                                  const struct task *t) {
    for (size_t i = 0; c->flags & SELECT_BACKUP && i < q->n_places; i++) {
        const Orlop__SnapPlace *p = q->places[i]->place;
        if (snap_is_bind(p) && !p->project_file && binds_writes_data_at(t->def->def, p->path))
            return true;
    }
    return false;
}

/* A task of another app that uses selected data, and is not selected for freezing. */
static const struct task *find_unfrozen_sharer(const struct choice *c, const struct state *s) {
    const char *node;
    void *request;
    for (size_t i = 0; map_next(&c->nodes, &i, &node, &request);) {
        const struct node *n = state_node(s, node);
        if (!n) continue;
        list_each_entry (const struct task, t, &n->tasks, node_link) {
            if (!t->holds || !is_of_other_app(c, t) || map_get(&c->tasks, t->id)) continue;
            if (swaps_lookup_mounted_volume(t->spec, t->def->def, t->slot, &c->volumes) ||
                writes_backed_up_path(c, request, t))
                return t;
        }
    }
    return NULL;
}

int selection_check_still_valid(const struct choice *c, const struct state *s, struct err *why) {
    if (c->unfrozen) return 0; /* its app need not exist */
    char name[STATE_NAME_MAX];
    void *svc;
    if (c->snap.data_only) return check_app_is_down(s, c->snap.app, why);
    const struct task *sharer = saves_shared_volumes(c) ? find_unfrozen_sharer(c, s) : NULL;
    if (sharer)
        return err_say(why, -EBUSY, "%s started during the snapshot; retry",
                       state_task_name(sharer, name));
    int r = check_not_removing_or_swapping(s, c->snap.app, why);
    for (size_t i = 0; !r && map_next(&state_app(s, c->snap.app)->services, &i, NULL, &svc);)
        list_each_entry (const struct task, t, &((const struct service *) svc)->tasks,
                         service_link) {
            if (!map_get(&c->tasks, t->id) && must_freeze(c, t))
                return err_say(why, -EBUSY, "%s started during the snapshot; retry",
                               state_task_name(t, name));
        }
    return r;
}

int selection_resolve_subject(const struct state *s, const char *app, const char *subject,
                              const struct app **ret, const char **ret_service, uint32_t *ret_slot,
                              struct err *why) {
    char full[TENANT_FULL_MAX];
    const struct app *here = state_app(s, app);
    const struct spec_service *def = here ? spec_find(here->spec, subject) : NULL;
    *ret_service = def ? def->def->name : NULL;
    *ret_slot = 0;
    *ret = def || !*subject         ? here
           : tenant_of(subject).set ? NULL
                                    : state_app(s, tenant_beside(app, subject, full));
    if (*ret) return 0;
    if (!*subject) return err_say(why, -ENOENT, "no such app: %s", tenant_bare(app));
    const struct task *t = names_find_task(s, app, subject);
    if (!t) return err_say(why, -ENOENT, "no such app, service or container: %.100s", subject);
    if (t->service->oneoff || !spec_find(t->service->app->spec, t->service->name) ||
        t->slot > rule_replicas(t->service))
        return err_say(why, -EINVAL,
                       "%s is not a replica of a service, so it could not be restored", subject);
    *ret = t->service->app;
    *ret_service = t->service->name;
    *ret_slot = rule_replicas(t->service) > 1 ? t->slot : 0;
    return 0;
}
