// SPDX-License-Identifier: Apache-2.0
#include "restore_plan.h"

#include <errno.h>
#include <inttypes.h>

#include "backups.h"
#include "coverage.h"
#include "data_snapshots.h"
#include "proto/base/mem.h"
#include "proto/base/subpath.h"
#include "proto/model/constraint.h"
#include "proto/model/microvm.h"
#include "sandbox_disks.h"
#include "scheduler/features/snapshots/state/pb_list.h"
#include "scheduler/state/admission/only_copy.h"
#include "scheduler/state/data/data_list.h"
#include "scheduler/state/data/locality.h"
#include "scheduler/state/persist/state_codec.h"
#include "scheduler/state/placement/rules_place.h"
#include "scheduler/state/policy.h"
#include "scheduler/state/rules.h"
#include "scheduler/state/state_feature.h"

#define ADD_LINE(p, list, ...)                                                                     \
    PB_LIST_ADD((p)->arena, &(p)->plan, list, backup_printf((p)->arena, __VA_ARGS__))

const char *restore_plan_lookup_value(Orlop__KeyValue *const *pairs, size_t n, const char *key) {
    for (size_t i = 0; i < n; i++)
        if (str_eq(pairs[i]->key, key)) return pairs[i]->value;
    return NULL;
}

static ProtobufCBinaryData pack_in(struct arena *a, const ProtobufCMessage *m) {
    uint8_t *data = arena_alloc(a, protobuf_c_message_get_packed_size(m) + 1);
    return (ProtobufCBinaryData){data ? protobuf_c_message_pack(m, data) : 0, data};
}

/* --- nodes ----------------------------------------------------------------------------------- */

static bool can_take_data(const struct node *n) {
    return n && n->up && n->mode == ORLOP__NODE_MODE__NODE_ACTIVE;
}

static const char *add_mapping(struct restore_plan *p, const char *old, const char *name) {
    Orlop__KeyValue *m = pb_new(p->arena, key_value);
    if (!m || !(m->value = arena_strdup(p->arena, name))) return old;
    m->key = old;
    PB_LIST_ADD(p->arena, &p->plan, nodes, m);
    return m->value;
}

/* The usable node that replaces the fewest old ones; NULL if there is none. */
static const struct node *node_with_fewest_mappings(const struct restore_plan *p) {
    const struct node *best = NULL;
    size_t fewest = SIZE_MAX;
    map_each_while (fewest, const struct node, n, &p->present->nodes) {
        size_t count = 0;
        for (size_t k = 0; k < p->plan.n_nodes; k++)
            count += str_eq(p->plan.nodes[k]->value, n->name);
        if (!can_take_data(n) || count >= fewest) continue;
        best = n;
        fewest = count;
    }
    return best;
}

/* Chooses a replacement on first use. */
static const char *map_to_replacement_node(struct restore_plan *p, const char *old) {
    const char *name = restore_plan_lookup_value(p->plan.nodes, p->plan.n_nodes, old);
    const struct node *n = name ? NULL : node_with_fewest_mappings(p);
    return name ? name : add_mapping(p, old, n ? n->name : old);
}

static Orlop__SnapshotNode *find_node_in_snapshot(const Orlop__Snapshot *m, const char *name) {
    for (size_t i = 0; i < m->n_nodes; i++)
        if (str_eq(m->nodes[i]->name, name)) return m->nodes[i];
    return NULL;
}

static int map_explicit_and_same_name_nodes(struct restore_plan *p, struct err *why) {
    if (!node_with_fewest_mappings(p)) return err_say(why, -EHOSTDOWN, "no node is up and active");
    for (size_t i = 0; i < p->request->n_nodes; i++) {
        const Orlop__KeyValue *m = p->request->nodes[i];
        if (!find_node_in_snapshot(p->state, m->key))
            return err_say(why, -EINVAL, "the backup has no node %.64s", m->key);
        if (restore_plan_lookup_value(p->plan.nodes, p->plan.n_nodes, m->key))
            return err_say(why, -EINVAL, "node %.64s is mapped twice", m->key);
        if (!can_take_data(state_node(p->present, m->value)))
            return err_say(why, -EINVAL, "this cluster has no active node %.64s", m->value);
        add_mapping(p, m->key, m->value);
    }
    for (size_t i = 0; i < p->state->n_nodes; i++) {
        const char *name = p->state->nodes[i]->name;
        if (can_take_data(state_node(p->present, name)) &&
            !restore_plan_lookup_value(p->plan.nodes, p->plan.n_nodes, name))
            add_mapping(p, name, name);
    }
    return 0;
}

static void inherit_labels(struct arena *a, Orlop__SnapshotNode *to,
                           const Orlop__SnapshotNode *from) {
    Orlop__SnapshotNode merged = ORLOP__SNAPSHOT_NODE__INIT;
    for (size_t i = 0; i < to->n_labels; i++) PB_LIST_ADD(a, &merged, labels, to->labels[i]);
    for (size_t i = 0; i < from->n_labels && merged.n_labels < STATE_LABELS_MAX; i++)
        if (!restore_plan_lookup_value(to->labels, to->n_labels, from->labels[i]->key))
            PB_LIST_ADD(a, &merged, labels, from->labels[i]);
    to->labels = merged.labels;
    to->n_labels = merged.n_labels;
}

static int replace_nodes(struct restore_plan *p) {
    Orlop__Snapshot *m = p->state;
    auto_free uint8_t *data = NULL;
    size_t len;
    if (state_encode(p->present, &data, &len) < 0) return -ENOMEM;
    const Orlop__Snapshot *present =
        arena_unpack(p->arena, &orlop__snapshot__descriptor, data, len);
    if (!present) return -ENOMEM;
    for (size_t i = 0; i < m->n_nodes; i++) {
        Orlop__SnapshotNode *to =
            find_node_in_snapshot(present, map_to_replacement_node(p, m->nodes[i]->name));
        if (to) inherit_labels(p->arena, to, m->nodes[i]);
    }
    m->nodes = present->nodes;
    m->n_nodes = present->n_nodes;
    m->next_node = present->next_node;
    m->members = present->members;
    m->n_members = present->n_members;
    m->next_member = present->next_member;
    if (present->n_cas && m->n_cas && !str_eq(present->cas[0]->cert, m->cas[0]->cert))
        ADD_LINE(p, warnings,
                 "this cluster keeps its own CA: users and API clients need new tokens");
    return 0;
}

/* A != constraint stays: after two nodes have merged, it could exclude the node with the data. */
static bool remap_node_in_constraint(struct arena *a, Orlop__KeyValue *const *nodes, size_t n,
                                     const char **text) {
    struct constraint c;
    if (constraint_parse(*text, &c, NULL) < 0 || c.differs ||
        (!str_eq(c.key, "node.hostname") && !str_eq(c.key, "node.id")))
        return false;
    const char *name = restore_plan_lookup_value(nodes, n, c.value);
    char *renamed = name && !str_eq(name, c.value) ? backup_printf(a, "node.id == %s", name) : NULL;
    if (renamed) *text = renamed;
    return renamed;
}

size_t restore_plan_remap_constraints(struct arena *a, Orlop__KeyValue *const *nodes, size_t n,
                                      Orlop__App *app) {
    size_t changed = 0;
    for (size_t i = 0; i < app->n_services; i++) {
        const Orlop__Placement *placement = app->services[i]->placement;
        for (size_t k = 0; placement && k < placement->n_constraints; k++)
            changed += remap_node_in_constraint(a, nodes, n, &placement->constraints[k]);
    }
    return changed;
}

/* --- data ------------------------------------------------------------------------------------ */

static bool is_global_service(const Orlop__App *app, const char *service) {
    for (size_t i = 0; i < app->n_services; i++)
        if (str_eq(app->services[i]->name, service))
            return spec_is_global(&(struct spec_service){.def = app->services[i]});
    return false;
}

bool restore_plan_add_part(struct arena *a, const Orlop__BackupApp *app,
                           const Orlop__SnapPart *part, const struct node *node,
                           Orlop__Snap *snap) {
    Orlop__SnapPart *copy = arena_copy(a, &part->base);
    if (!copy || !(copy->node = arena_strdup(a, node->name))) return false;
    Orlop__SnapPlace *place = copy->place;
    copy->nodes = &copy->node;
    copy->n_nodes = 1;
    if (is_global_service(app->manifest, place->service)) place->slot = node->number;
    for (size_t i = 0; i < snap->n_parts; i++) {
        const Orlop__SnapPlace *other = snap->parts[i]->place;
        if (str_eq(snap->parts[i]->node, node->name) && str_eq(other->volume, place->volume) &&
            str_eq(other->path, place->path) && str_eq(other->service, place->service) &&
            other->slot == place->slot && other->kind == place->kind)
            return false;
    }
    PB_LIST_ADD(a, snap, parts, copy);
    return true;
}

static void plan_restore_of_upload(struct restore_plan *p, const Orlop__BackupApp *app,
                                   const Orlop__BackupUpload *u, Orlop__Snap *placed) {
    char size[BACKUP_SIZE_MAX];
    const struct node *node = state_node(p->present, map_to_replacement_node(p, u->node));
    if (p->source && !data_snapshots_find(p->source->data, app, u))
        ADD_LINE(p, warnings,
                 "%s will not start, because the repository lacks its data from node %s",
                 app->status->app, u->node);
    for (size_t i = 0; node && i < u->n_parts; i++) {
        const Orlop__SnapPlace *place = u->parts[i]->place;
        const char *kind = *place->volume                                 ? "volume"
                           : *place->path                                 ? "host path"
                           : place->kind == ORLOP__SNAP_PLACE__KIND__ROOT ? "the disk of"
                                                                          : "anonymous volumes of";
        const char *name = *place->volume ? tenant_bare(place->volume)
                           : *place->path ? place->path
                                          : place->service;
        if (restore_plan_add_part(p->arena, app, u->parts[i], node, placed))
            ADD_LINE(p, steps, "%s: restore %s %s (%s) on %s", app->status->app, kind, name,
                     backup_format_size(u->parts[i]->bytes, size), node->name);
        else
            ADD_LINE(p, warnings,
                     "%s: %s %s of node %s is not restored, because %s gets another node's copy",
                     app->status->app, kind, name, u->node, node->name);
    }
}

static void plan_app_data(struct restore_plan *p, const Orlop__BackupApp *app) {
    Orlop__Snap placed = ORLOP__SNAP__INIT;
    for (size_t i = 0; i < app->n_uploads; i++)
        plan_restore_of_upload(p, app, app->uploads[i], &placed);
    if (!app->n_uploads)
        ADD_LINE(p, warnings, "%s will not start, because its data could not be backed up: %s",
                 app->status->app, app->status->error);
    else if (app->backup != p->catalog->info->number)
        ADD_LINE(p, warnings, "%s: its data is older, from backup %" PRIu64, app->status->app,
                 app->backup);
}

static void plan_sandbox_disks(struct restore_plan *p, const Orlop__BackupApp *batch) {
    char size[BACKUP_SIZE_MAX];
    const Orlop__BackupUpload *u = batch->uploads[0];
    if (p->source && !data_snapshots_find(p->source->data, batch, u))
        ADD_LINE(p, warnings, "%s: the repository lacks disks (%zu) from node %s",
                 batch->status->app, u->n_parts, u->node);
    else
        ADD_LINE(p, steps, "%s: restore disks (%zu, %s) on %s", batch->status->app, u->n_parts,
                 backup_format_size(batch->status->bytes, size),
                 map_to_replacement_node(p, u->node));
}

static bool upload_overlaps(const Orlop__BackupUpload *u, const char *name) {
    for (size_t i = 0; *name && i < u->n_parts; i++) {
        const Orlop__SnapPlace *place = u->parts[i]->place;
        if (str_eq(place->volume, name) || subpath_of(name, place->path) ||
            subpath_of(place->path, name))
            return true;
    }
    return false;
}

/* Whether the plan writes to the volume or host path NAME on NODE, a node of this cluster. */
static bool restore_plan_overwrites(const struct restore_plan *p, const char *node,
                                    const char *name) {
    for (size_t i = 0; i < p->catalog->n_apps; i++)
        for (size_t k = 0; k < p->catalog->apps[i]->n_uploads; k++) {
            const Orlop__BackupUpload *u = p->catalog->apps[i]->uploads[k];
            if (!upload_overlaps(u, name)) continue;
            const char *target = restore_plan_lookup_value(p->plan.nodes, p->plan.n_nodes, u->node);
            if (target && str_eq(target, node)) return true;
        }
    return false;
}

/* --- the state ------------------------------------------------------------------------------- */

static bool has_host_path(const Orlop__BackupApp *data, const char *path) {
    for (size_t i = 0; data && i < data->n_uploads; i++)
        for (size_t k = 0; k < data->uploads[i]->n_parts; k++)
            if (str_eq(data->uploads[i]->parts[k]->place->path, path)) return true;
    return false;
}

/* Otherwise a service would start on an empty directory in place of a path that the backup lacks. */
static void forbid_creating_unsaved_binds(const struct restore_plan *p, const Orlop__App *app) {
    char name[TENANT_FULL_MAX];
    const Orlop__BackupApp *data =
        backup_catalog_find_app(p->catalog, tenant_full(app->tenant, app->name, name));
    for (size_t i = 0; i < app->n_services; i++)
        for (size_t k = 0; k < app->services[i]->n_mounts; k++) {
            Orlop__Mount *m = app->services[i]->mounts[k];
            if (m->create_host_path && !locality_is_system_mount(m))
                m->create_host_path = has_host_path(data, m->source);
        }
}

/* Returns whether a constraint has changed. */
static bool rewrite_revision(struct restore_plan *p, Orlop__App *app) {
    forbid_creating_unsaved_binds(p, app);
    return restore_plan_remap_constraints(p->arena, p->plan.nodes, p->plan.n_nodes, app);
}

/* `snapshot.copies` targets are not renamed: after two nodes have merged, a copy could be on the
 * same node as its original. */
static void warn_of_copy_targets(struct restore_plan *p, const Orlop__App *app) {
    for (size_t i = 0; i < app->n_services; i++) {
        const Orlop__SnapshotPolicy *policy = app->services[i]->snapshot;
        for (size_t k = 0; policy && k < policy->n_copies; k++) {
            const char *target = policy->copies[k];
            if (!str_starts(target, "s3:") && !state_node(p->present, target))
                ADD_LINE(p, warnings,
                         "%s: `snapshot.copies` of %s still names node %s; update its Compose file",
                         app->name, app->services[i]->name, target);
        }
    }
}

/* The restored state has no tasks, so services that had completed run again. */
static void warn_of_reruns(struct restore_plan *p) {
    const Orlop__Snapshot *m = p->state;
    struct map completed = {0};
    char key[2 * TENANT_FULL_MAX];
    for (size_t i = 0; i < m->n_tasks; i++) {
        Orlop__SnapshotTask *t = m->tasks[i];
        if (t->want != ORLOP__WANT__WANT_RUN || !t->status ||
            t->status->state != ORLOP__TASK_STATE__COMPLETE)
            continue;
        snprintf(key, sizeof key, "%s/%s", t->app, t->service);
        if (map_set(&completed, key, t) < 0) p->arena->exhausted = true;
    }
    for (size_t i = 0; i < m->n_services; i++) {
        snprintf(key, sizeof key, "%s/%s", m->services[i]->app, m->services[i]->service);
        if (map_get(&completed, key))
            ADD_LINE(p, warnings, "%s: the one-shot service %s runs again on the restored data",
                     m->services[i]->app, m->services[i]->service);
    }
    map_fini(&completed);
}

/* A healthy task may be the only evidence that its service has worked, and the restored state has no tasks. */
static void mark_working_services(struct restore_plan *p) {
    const Orlop__Snapshot *m = p->state;
    struct map working = {0};
    char key[2 * TENANT_FULL_MAX];
    for (size_t i = 0; i < m->n_tasks; i++) {
        Orlop__SnapshotTask *t = m->tasks[i];
        if (t->want != ORLOP__WANT__WANT_RUN || !t->ready_unix_ms || !t->status ||
            t->status->state != ORLOP__TASK_STATE__RUNNING)
            continue;
        snprintf(key, sizeof key, "%s/%s", t->app, t->service);
        if (map_set(&working, key, t) < 0) p->arena->exhausted = true;
    }
    for (size_t i = 0; i < m->n_services; i++) {
        Orlop__SnapshotService *svc = m->services[i];
        snprintf(key, sizeof key, "%s/%s", svc->app, svc->service);
        if (!svc->update && !svc->trial && !svc->accepted_revision && map_get(&working, key))
            svc->proven = true;
    }
    map_fini(&working);
}

static void rewrite_apps(struct restore_plan *p) {
    Orlop__Snapshot *m = p->state;
    size_t kept = 0;
    for (size_t i = 0; i < m->n_apps; i++) {
        Orlop__SnapshotApp *app = m->apps[i];
        if (*app->origin) app->origin = map_to_replacement_node(p, app->origin);
        for (size_t k = 0; k < app->n_history; k++) rewrite_revision(p, app->history[k]);
        for (size_t k = 0; app->release && k < app->release->n_variants; k++)
            rewrite_revision(p, app->release->variants[k]);
        if (app->spec) warn_of_copy_targets(p, app->spec);
        if (app->spec && rewrite_revision(p, app->spec))
            ADD_LINE(p, warnings,
                     "%s: its placement constraints will name the new nodes; update its Compose "
                     "file too",
                     app->spec->name);
    }
    for (size_t i = 0; i < m->n_data_apps; i++) rewrite_revision(p, m->data_apps[i]);
    for (size_t i = 0; i < m->n_services; i++)
        if (!m->services[i]->oneoff && !m->services[i]->removed)
            m->services[kept++] = m->services[i];
    m->n_services = kept;
    warn_of_reruns(p);
    if (m->rules >= RULES_PROVEN) mark_working_services(p);
    m->n_tasks = m->n_facts = m->n_clients = m->n_resting = m->n_volumes_gone = 0;
    m->snaps = NULL;
}

/* Diverged copies stay behind on the old nodes. A loss still keeps the last backup with its data from expiring. */
static void rewrite_data_records(struct restore_plan *p) {
    Orlop__Snapshot *m = p->state;
    char what[DATA_TEXT_MAX];
    size_t kept = 0;
    for (size_t i = 0; i < m->n_data; i++) {
        Orlop__DataEntry *e = m->data[i];
        if (e->failed_over || (e->diverged && !data_is_loss(e))) continue;
        if (data_is_loss(e))
            ADD_LINE(
                p, warnings,
                "the loss of %s on node %s was unresolved; an earlier backup may have that data",
                data_describe(e, what), e->node);
        e->node = map_to_replacement_node(p, e->node);
        e->swap = 0; /* the restored state has no swaps */
        m->data[kept++] = e;
    }
    m->n_data = kept;
}

static void remap_data_and_route_nodes(struct restore_plan *p) {
    Orlop__Snapshot *m = p->state;
    Orlop__Routing *routing = m->routing ? m->routing->routing : NULL;
    size_t kept = 0;
    for (size_t i = 0; i < m->n_homes; i++) {
        Orlop__SnapshotHome *home = m->homes[i];
        home->node = map_to_replacement_node(p, home->node);
        home->lost = !strchr(home->volume, '/');
        home->missing = false; /* otherwise the new node would return it by not reporting it */
        if (home->lost || locality_is_bind_key(home->volume)) m->homes[kept++] = home;
    }
    m->n_homes = kept;
    rewrite_data_records(p);
    for (size_t i = 0; i < m->n_images; i++)
        m->images[i]->node = arena_strdup(p->arena, p->image_node);
    if (!routing) return;
    kept = 0;
    for (size_t i = 0; i < routing->n_nodes; i++) {
        const char *name = map_to_replacement_node(p, routing->nodes[i]);
        if (pb_list_has(routing->nodes, kept, name)) continue;
        routing->nodes[kept++] = name;
        ADD_LINE(p, steps, "serve routes on %s; point your DNS records to it", name);
    }
    routing->n_nodes = kept;
}

static int rewrite_backup_state(struct restore_plan *p, struct err *why) {
    const Orlop__BackupCatalog *c = p->catalog;
    Orlop__BackupRecovery restore = ORLOP__BACKUP_RECOVERY__INIT;
    Orlop__BackupState *m = arena_unpack(p->arena, &orlop__backup_state__descriptor,
                                         p->state->backups.data, p->state->backups.len);
    if (!m || !m->record || !m->settings || !m->settings->repository)
        return err_say(why, -EBADMSG, "the backup's state is damaged");
    /* The repository may have been copied to another address. */
    m->settings->repository->url = p->request->repository->url;
    m->settings->repository->credentials = p->request->repository->credentials;
    m->settings->repository->n_credentials = p->request->repository->n_credentials;
    p->repository = m->settings->repository;
    /* The nodes' key depends on the passphrase and on the repository's ID, and either may have changed. */
    if (p->source && *p->source->node_password) {
        m->settings->repository->passphrase = p->request->repository->passphrase;
        m->settings->repository->node_password = p->source->node_password;
        m->settings->repository->node_key_id = p->source->node_key_id;
    }
    const Orlop__BackupState *present = backups_get(p->present);
    m->record->paused_cluster_id = present ? backups_cluster_id(present) : NULL;
    m->record->failures = 0;
    m->record->contents = c->contents;
    m->record->images = NULL; /* the saved state has those of the backup before */
    m->record->n_apps = 0;
    if (c->info->complete) m->record->success = c->info->number;
    if (c->info->complete) m->record->success_unix_ms = c->info->time_unix_ms;
    for (size_t i = 0; i < c->n_apps; i++) {
        Orlop__BackupAppStatus *status = arena_copy(p->arena, &c->apps[i]->status->base);
        if (status) status->error = NULL; /* the error was about the old nodes */
        PB_LIST_ADD(p->arena, m->record, apps, status);
        PB_LIST_ADD(p->arena, &restore, apps, c->apps[i]->status->app);
    }
    for (size_t i = 0; i < c->n_sandbox_disks; i++)
        if (!pb_list_has(restore.apps, restore.n_apps, c->sandbox_disks[i]->status->app))
            PB_LIST_ADD(p->arena, &restore, apps, c->sandbox_disks[i]->status->app);
    restore.backup = c->info->number;
    if (p->source) restore.newest = p->source->newest;
    if (p->source) restore.owner = p->source->backups[0]->owner;
    restore.nodes = p->plan.nodes;
    restore.n_nodes = p->plan.n_nodes;
    restore.overwrite = p->request->force;
    m->recovery = &restore;
    p->state->backups = pack_in(p->arena, &m->base);
    m->recovery = NULL;
    return 0;
}

/* --- checks ---------------------------------------------------------------------------------- */

static void warn_if_unplaceable(struct restore_plan *p, const struct app *a,
                                const struct spec_service *def) {
    char what[LOCALITY_TEXT_MAX];
    const struct node *home =
        spec_is_global(def) ? NULL : locality_node_of_volumes(a->state, a->spec, def, 1, what);
    map_each (struct node, n, &a->state->nodes)
        if ((!home || n == home) && rule_allows(n, def, NULL) == 0) return;
    ADD_LINE(p, warnings, "%s: %s will wait, because its placement constraints exclude %s", a->name,
             def->def->name, home ? home->name : "every node");
}

/* A restore keeps a running sandbox that is in the backup, with its disk (persist/restore_running.h). */
static bool is_kept_sandbox(const struct restore_plan *p, const struct state *restored,
                            const Orlop__DataEntry *e) {
    const struct app *a = data_deployed_app(restored, e->app);
    const struct task *t = *e->task ? state_task(p->present, e->task) : NULL;
    return a && sandbox_is_app(a->spec->app) && t && t->want == ORLOP__WANT__WANT_RUN && !t->lost &&
           !t->forget && t->status.state == ORLOP__TASK_STATE__RUNNING && t->node &&
           state_node(restored, t->node->name);
}

/* The restored state has no snapshots that could keep this data, so the user must see what --force gives up. */
static int warn_of_discarded_data(struct restore_plan *p, const struct state *restored) {
    char what[DATA_TEXT_MAX];
    auto_data_list struct data_list data = {0};
    auto_strv struct strv snapshots = {0};
    int r = data_list(p->present, (struct data_filter){.unsaved = true}, &data);
    for (size_t i = 0; !r && i < data.n; i++) {
        const Orlop__DataEntry *e = data.v[i];
        if (is_kept_sandbox(p, restored, e)) continue;
        if (!e->lost && (*e->task || restore_plan_overwrites(p, e->node, e->name)))
            ADD_LINE(p, warnings, "current data will be lost: %s on node %s",
                     data_describe(e, what), e->node);
    }
    if (!r) r = STATE_FEATURES_CALL(list_not_in, p->present, restored, &snapshots);
    for (size_t i = 0; !r && i < snapshots.n; i++)
        ADD_LINE(p, warnings, "current data will be lost: %s", snapshots.v[i]);
    return r;
}

int restore_plan_check_quota(const struct state *s, const Orlop__BackupApp *app, struct err *why) {
    const struct tenant_id owner = tenant_of(app->status->app);
    const Orlop__Tenant *tenant = owner.set ? state_tenant(s, owner.name) : NULL;
    uint64_t bytes = 0;
    for (size_t i = 0; i < app->n_uploads; i++)
        for (size_t k = 0; k < app->uploads[i]->n_parts; k++)
            bytes += app->uploads[i]->parts[k]->bytes + app->uploads[i]->parts[k]->listing_bytes;
    if (!tenant || !tenant->disk_bytes || bytes <= tenant->disk_bytes) return 0;

    return err_say(why, -EDQUOT,
                   "its %" PRIu64 " MiB exceed the disk quota of tenant %s; once the cluster state "
                   "is restored, raise that with `orlop tenant update`, and repeat the restore",
                   (bytes >> 20) + 1, tenant->name);
}

static void warn_of_quotas(struct restore_plan *p, const struct state *restored) {
    const Orlop__BackupCatalog *c = p->catalog;
    struct err *results = arena_alloc(p->arena, (c->n_apps + 1) * sizeof *results);
    for (size_t i = 0; results && i < c->n_apps; i++) {
        results[i] = (struct err){0};
        if (restore_plan_check_quota(restored, c->apps[i], &results[i]) < 0)
            ADD_LINE(p, warnings, "%s will wait: %s", c->apps[i]->status->app, results[i].text);
    }
    p->over_quota = results;
}

static int check_new_state(struct restore_plan *p, struct err *why) {
    auto_free struct state *s = mem_zalloc(sizeof *s);
    if (!s) return -ENOMEM;
    state_init(s);
    int r = state_decode_as_of(s, p->present->applied_idx, p->packed.data, p->packed.len, why);
    if (!r)
        r = p->request->force ? warn_of_discarded_data(p, s)
                              : only_copy_check_restore(p->present, s, why);
    map_each_while (!r, const struct app, a, &s->apps)
        for (size_t k = 0; k < a->spec->app->n_services; k++)
            warn_if_unplaceable(p, a, &a->spec->services[k]);
    if (!r) warn_of_quotas(p, s);
    state_fini(s);
    return r;
}

static int check_cluster_accepts_restore(const struct restore_plan *p, struct err *why) {
    if (p->state->rules > p->present->rules)
        return err_say(why, -ENOTSUP,
                       "the backup is from a newer version of Orlop; upgrade all nodes first");
    if (!p->request->force && (map_len(&p->present->apps) || map_len(&p->present->homes)))
        return err_say(why, -EEXIST,
                       "this cluster has apps or volumes, which the restore would replace; use "
                       "--force to proceed, also for a dry run, or `orlop restore APP --from "
                       "NUMBER` for a single app");
    return 0;
}

int restore_plan_make(struct restore_plan *p, ProtobufCBinaryData saved, struct err *why) {
    const Orlop__BackupCatalog *c = p->catalog;
    orlop__backup_plan__init(&p->plan);
    p->plan.backup = c->info->number;
    p->plan.time_unix_ms = c->info->time_unix_ms;
    p->state = arena_unpack(p->arena, &orlop__snapshot__descriptor, saved.data, saved.len);
    if (!p->state) return arena_error(p->arena, "the backup's state", why);
    int r = check_cluster_accepts_restore(p, why);
    if (!r) r = map_explicit_and_same_name_nodes(p, why);
    if (r < 0) return r;
    ADD_LINE(p, steps, "replace the cluster state (apps: %zu, tenants: %zu, images: %zu)",
             p->state->n_apps, p->state->n_tenants, c->n_images);
    if (p->source && *p->source->message) ADD_LINE(p, warnings, "%s", p->source->message);
    if (p->request->force)
        ADD_LINE(p, warnings,
                 "this cluster's apps and snapshots are removed, and the volumes and host paths "
                 "above are overwritten; no snapshot keeps the replaced data");
    for (size_t i = 0; i < c->n_apps; i++)
        plan_app_data(p, c->apps[i]); /* first, to spread the data */
    for (size_t i = 0; i < c->n_sandbox_disks; i++) plan_sandbox_disks(p, c->sandbox_disks[i]);
    sandbox_disks_adjust_state(p->arena, c, p->state);
    r = replace_nodes(p);
    rewrite_apps(p);
    remap_data_and_route_nodes(p);
    for (size_t i = 0; i < c->n_not_covered; i++)
        ADD_LINE(p, warnings, "not in the backup: %s", c->not_covered[i]);
    if (!r && !p->arena->exhausted) r = rewrite_backup_state(p, why);
    if (!r && !p->arena->exhausted) p->packed = pack_in(p->arena, &p->state->base);
    if (!r && !p->arena->exhausted) r = check_new_state(p, why);
    return r == -ENOMEM || p->arena->exhausted ? err_set(why, -ENOMEM, "cannot plan the restore")
                                               : r;
}
