// SPDX-License-Identifier: Apache-2.0
#include "list.h"

#include "list_images.h"
#include "proto/base/clock.h"
#include "proto/codec/list_limit.h"
#include "scheduler/fanout/operation.h"
#include "scheduler/features/backups/state/contents.h"
#include "scheduler/features/backups/state/coverage.h"
#include "scheduler/features/descriptors.h"
#include "scheduler/features/sandboxes/state/table.h"
#include "scheduler/features/snapshots/state/pb_list.h"
#include "scheduler/features/snapshots/state/standbys.h"
#include "scheduler/features/snapshots/state/swaps.h"
#include "scheduler/state/data/removed_clones.h"
#include "scheduler/state/data/volname.h"
#include "scheduler/state/release/app_history.h"
#include "scheduler/state/rows.h"

enum {
    LIST_ENTRIES_MAX = 16000,
    LIST_MOUNTS_MAX = 500,
    MEASURE_NODES = 16,
    MEASURE_MS = 10000,
    MEASURE_REQUESTS_MAX = 16, /* tenants get half; beyond that, sizes are unknown */
    MEASURE_RESPONSE_BYTES = 4 << 20,
};

struct data_listing {
    struct operation op;
    Orlop__DataListRequest *request;
    struct data_list data;
    Orlop__DataList response; /* starts with the entries of `data`, in their order */
    struct map requests;      /* node -> DataSizesRequest */
    struct map saved;         /* contents_index_last_backup(), while the entries are described */
    size_t next_request;
    int64_t deadline_ms; /* 0: no node is asked */
    struct node_call *calls[MEASURE_NODES];
};

/* --- entries from the cluster state --- */

static const char *entry_state(const struct state *s, const Orlop__DataEntry *e) {
    const struct node *n = state_node(s, e->node);
    if (e->failed_over || (e->lost && !e->diverged && n && locality_is_missing(s, e->name)))
        return "missing";
    if (e->lost) return "lost";
    if (e->diverged) return e->unsaved ? "unsaved" : "diverged";
    if (!n || !n->up) return "node down";
    return data_deployed_app(s, e->app) && *e->service ? "in use" : "unused";
}

static void add_snapshot_count_and_copies(struct arena *a, const struct state *s,
                                          const Orlop__DataEntry *e, const Orlop__Snap *snap,
                                          Orlop__DataInfo *m) {
    const Orlop__SnapPart *p = NULL;
    bool exists = snap->n_copies;
    for (size_t i = 0; !p && i < snap->n_parts; i++)
        if (data_is_in_snapshot_part(e, snap, snap->parts[i])) p = snap->parts[i];
    if (!p) return;
    for (size_t i = 0; i < p->n_nodes; i++) {
        if (!state_node(s, p->nodes[i])) continue;
        exists = true;
        if (!str_eq(p->nodes[i], e->node)) PB_LIST_ADD_WORD(a, m, copies, p->nodes[i]);
    }
    for (size_t i = 0; i < snap->n_copies; i++) PB_LIST_ADD_WORD(a, m, copies, snap->copies[i]);
    m->snapshots += exists;
}

static void add_standby_copy(struct arena *a, const struct state *s, const Orlop__DataEntry *e,
                             Orlop__DataInfo *m) {
    const Orlop__Standby *row;
    if (e->kind != DATA_KIND(VOLUME) || e->diverged) return;
    for (size_t i = 0; (row = snaps_next_standby(s, &i));)
        if (str_eq(row->primary, e->node) && standbys_find_volume_part(row->ready, e->name))
            PB_LIST_ADD(a, m, copies, backup_printf(a, "%s (standby)", row->node));
}

/* A volume without an app can be in a snapshot of any app. add_snapshots_of_unused_volumes() finds those. */
static void add_snapshots_of_app(struct arena *a, const struct state *s, const Orlop__DataEntry *e,
                                 Orlop__DataInfo *m) {
    const Orlop__Snap *snap;
    for (size_t i = 0; *e->app && (snap = snaps_next_of_app(s, e->app, &i));)
        add_snapshot_count_and_copies(a, s, e, snap, m);
}

static Orlop__DataInfo *describe_entry(struct data_listing *x, const Orlop__DataEntry *e) {
    static char kinds[][12] = {[DATA_KIND(VOLUME)] = "volume",
                               [DATA_KIND(BIND)] = "bind",
                               [DATA_KIND(ANONYMOUS)] = "anonymous",
                               [DATA_KIND(VM_DISK)] = "vm-disk"};
    const struct state *s = &x->op.sched->state;
    const bool for_tenant = tenant_of(x->request->app).set;
    char command[ERR_TEXT_MAX];
    struct arena *a = &x->op.arena;
    Orlop__DataInfo *m = pb_new(a, data_info);
    if (!m) return NULL;
    m->name =
        arena_strdup(a, for_tenant && e->kind != DATA_KIND(BIND) ? tenant_bare(e->name) : e->name);
    m->app = arena_strdup(a, for_tenant ? tenant_bare(e->app) : e->app);
    m->kind = kinds[e->kind];
    m->node = e->node;
    m->task = e->task;
    m->excluded = e->excluded;
    m->state = arena_strdup(a, entry_state(s, e));
    add_standby_copy(a, s, e, m);
    add_snapshots_of_app(a, s, e, m);
    const Orlop__BackupEntry *saved = contents_find_in_index(&x->saved, e);
    m->backup_known = saved || *e->excluded || (contents_are_known(s) && !data_is_loss(e));
    if (!saved) return m;

    m->backup = saved->backup;
    m->backup_unix_ms = saved->time_unix_ms;
    contents_format_restore_command(s, e, saved, command);
    m->restore = arena_strdup(a, command);
    return m;
}

/* One of the entries that have the same volume, on different nodes. */
struct unused_volume {
    struct unused_volume *next;
    const Orlop__DataEntry *entry;
    Orlop__DataInfo *info;
    const Orlop__Snap *counted; /* the last snapshot that was examined for it */
};

static int index_unused_volumes(struct data_listing *x, struct map *ret) {
    for (size_t i = 0; i < x->data.n; i++) {
        const Orlop__DataEntry *e = x->data.v[i];
        if (*e->app) continue;
        struct unused_volume *v = arena_alloc(&x->op.arena, sizeof *v);
        if (!v) return -ENOMEM;
        *v = (struct unused_volume){map_get(ret, e->name), e, x->response.entries[i], NULL};
        if (map_set(ret, e->name, v) < 0) return -ENOMEM;
    }
    return 0;
}

/* Visits the snapshots once for all such volumes. */
static int add_snapshots_of_unused_volumes(struct data_listing *x) {
    const struct state *s = &x->op.sched->state;
    const Orlop__Snap *snap;
    struct map volumes = {0};
    const int r = index_unused_volumes(x, &volumes);
    for (size_t i = 0; !r && map_len(&volumes) && (snap = snaps_next(s, &i));)
        for (size_t k = 0; k < snap->n_parts; k++)
            for (struct unused_volume *v = map_get(&volumes, snap->parts[k]->place->volume); v;
                 v = v->next) {
                if (v->counted == snap) continue;
                add_snapshot_count_and_copies(&x->op.arena, s, v->entry, snap, v->info);
                v->counted = snap;
            }
    map_fini(&volumes);
    return r;
}

/* Volumes whose node is gone have no entry that could name their standby. */
static void add_standby_only_volumes(struct data_listing *x) {
    static const char kind[] = "volume", state[] = "standby";
    const struct state *s = &x->op.sched->state;
    const char *app = x->request->app, *node = x->request->node;
    const bool for_tenant = tenant_of(app).set;
    struct arena *a = &x->op.arena;
    const Orlop__Standby *row;
    for (size_t i = 0; (row = snaps_next_standby(s, &i));) {
        if (standbys_primary_status(s, row) != SOURCE_LOST || (*node && !str_eq(node, row->node)) ||
            (*app && !(*tenant_bare(app) ? str_eq(app, row->app) : tenant_same(app, row->app))))
            continue;
        for (size_t k = 0; k < row->ready->n_parts; k++) {
            const Orlop__SnapPart *p = row->ready->parts[k];
            Orlop__DataInfo *m = pb_new(a, data_info);
            if (!m) return;
            m->name =
                arena_strdup(a, for_tenant ? tenant_bare(p->place->volume) : p->place->volume);
            m->app = arena_strdup(a, for_tenant ? tenant_bare(row->app) : row->app);
            m->node = arena_strdup(a, row->node);
            m->kind = kind;
            m->state = state;
            m->size_known = true;
            m->size_bytes = p->bytes;
            PB_LIST_ADD(a, &x->response, entries, m);
        }
    }
}

/* The source of a move keeps its files until the service has run on the target. */
static void add_previous_copies(struct data_listing *x) {
    const struct state *s = &x->op.sched->state;
    const size_t n_current = x->data.n;
    struct arena *a = &x->op.arena;
    for (size_t i = 0; i < n_current; i++) {
        const Orlop__DataEntry *e = x->data.v[i];
        const Orlop__Swap *w =
            e->kind == DATA_KIND(VOLUME) && !e->diverged ? snaps_find_app_swap(s, e->app) : NULL;
        const char *node = w ? swaps_node_with_previous_copy(w, e->name) : NULL;
        Orlop__DataInfo *m = node && !*x->request->node ? pb_new(a, data_info) : NULL;
        if (!m) continue;

        const Orlop__DataInfo *current = x->response.entries[i];
        m->name = current->name;
        m->app = current->app;
        m->kind = current->kind;
        m->node = arena_strdup(a, node);
        m->state = "previous";
        m->excluded = "it is a previous copy";
        m->backup_known = true;
        PB_LIST_ADD(a, &x->response, entries, m);
    }
}

/* The record has only one status for all of a tenant's disks. After an error, it does not tell which were saved. */
static void set_backup_of_sandbox(const struct state *s, const Orlop__Snap *snap,
                                  Orlop__DataInfo *m) {
    char name[TENANT_FULL_MAX];
    const Orlop__BackupState *backups = backups_get(s);
    (void) sandbox_backup_name(tenant_of(snap->app).name, name);
    for (size_t i = 0; backups && i < backups->record->n_apps; i++) {
        const Orlop__BackupAppStatus *status = backups->record->apps[i];
        if (!str_eq(status->app, name) || !status->with_sandboxes ||
            status->time_unix_ms < snap->moment_unix_ms)
            continue;
        m->backup_known = !*status->error;
        if (m->backup_known) m->backup = status->backup;
        if (m->backup_known) m->backup_unix_ms = snap->moment_unix_ms;
    }
}

/* A paused sandbox has no app; a snapshot holds its disk and memory. Viewers must not see its whole ID. */
static void add_paused_sandbox(struct data_listing *x, const Orlop__Sandbox *sandbox) {
    const struct state *s = &x->op.sched->state;
    const Orlop__Snap *snap = sandbox_find_snapshot(s, sandbox->tenant, sandbox->snapshot);
    const int saved = sandbox_check_saved_disk(s, sandbox->tenant, sandbox->snapshot, NULL);
    const char *owner = tenant_of(x->request->app).set ? "" : sandbox->tenant;
    struct arena *a = &x->op.arena;
    Orlop__DataInfo *m = pb_new(a, data_info);
    if (!m) return;
    m->name =
        backup_printf(a, "%s%s%.*s", owner, *owner ? "@" : "", SANDBOX_SHORT_ID_LEN, sandbox->id);
    m->kind = "sandbox";
    m->state = saved == 0 ? "paused" : saved == -EHOSTDOWN ? "node down" : "lost";
    m->backup_known = m->size_known = true;
    if (snap) set_backup_of_sandbox(s, snap, m);
    for (size_t i = 0; snap && i < snap->n_parts; i++) {
        const Orlop__SnapPart *p = snap->parts[i];
        m->size_bytes += p->bytes;
        for (size_t k = 0; k < p->n_nodes; k++) {
            if (!state_node(s, p->nodes[k])) continue;
            if (!*m->node) m->node = arena_strdup(a, p->nodes[k]);
            if (!m->node) return;
            if (!str_eq(m->node, p->nodes[k])) PB_LIST_ADD_WORD(a, m, copies, p->nodes[k]);
        }
    }
    if (!*x->request->node || str_eq(x->request->node, m->node))
        PB_LIST_ADD(a, &x->response, entries, m);
}

static void add_paused_sandboxes(struct data_listing *x) {
    const struct tenant_id tenant = tenant_of(x->request->app);
    if (*tenant_bare(x->request->app)) return;
    map_each (const Orlop__Sandbox, m, &x->op.sched->state.sandboxes)
        if (m->phase == SANDBOX_PAUSED && (!tenant.set || str_eq(tenant.name, m->tenant)))
            add_paused_sandbox(x, m);
}

/* --- sizes from the nodes --- */

static Orlop__DataInfo *add_nested_mount_entry(struct data_listing *x, const Orlop__DataInfo *bind,
                                               const char *path) {
    struct arena *a = &x->op.arena;
    if (x->response.n_entries >= x->data.n + LIST_MOUNTS_MAX) {
        x->response.omitted++;
        return NULL;
    }
    Orlop__DataInfo *m = pb_new(a, data_info);
    if (!m) return NULL;
    m->name = backup_printf(a, "%s/%s", bind->name, path);
    m->kind = "mount";
    m->app = bind->app;
    m->node = bind->node;
    m->state = bind->state;
    m->excluded = "it is another file system below a bind mount";
    m->backup_known = true;
    PB_LIST_ADD(a, &x->response, entries, m);
    return m;
}

/* The node lists the sizes in the order of the request. */
static void on_sizes(void *ctx, struct node_call *call, const void *message) {
    struct data_listing *x = ctx;
    const Orlop__DataSizes *sizes = message;
    for (size_t i = 0, entry = 0, k = 0; sizes && i < x->data.n; i++) {
        const Orlop__DataEntry *e = x->data.v[i];
        if (!str_eq(e->node, call->node) || data_is_loss(e)) continue;
        for (; k < sizes->n_sizes && sizes->sizes[k]->entry == entry; k++) {
            const Orlop__DataSize *size = sizes->sizes[k];
            Orlop__DataInfo *m = x->response.entries[i];
            if (*size->mount)
                m = e->kind == DATA_KIND(BIND) ? add_nested_mount_entry(x, m, size->mount) : NULL;
            if (!m) continue;
            m->size_known = size->known;
            m->size_bytes = size->bytes;
            if (size->missing && !e->lost && !e->diverged && !*e->excluded) m->state = "missing";
        }
        entry++;
    }
}

static node_calls_next measure_next_node;

static void on_measured(void *ctx, const struct node_call *, const struct err *err) {
    struct data_listing *x = ctx;
    (void) err; /* on failure, the node's sizes stay unknown */
    if (!node_calls_start_in_free_slots(x->calls, MEASURE_NODES, measure_next_node, x))
        op_resume(&x->op, &(struct err){0});
}

static bool measure_next_node(void *ctx, struct node_call **handle) {
    static const struct node_call_ops ops = {.type = &orlop__data_sizes__descriptor,
                                             .decode_bytes = MEASURE_RESPONSE_BYTES,
                                             .response = on_sizes,
                                             .done = on_measured};
    struct data_listing *x = ctx;
    const int64_t left_ms = x->deadline_ms - clock_mono_ms();
    const char *node;
    void *request;
    if (left_ms <= 0 || !map_next(&x->requests, &x->next_request, &node, &request)) return false;
    if (node_call_start(x->op.sched, node, ORLOP__DATA_METHOD__NODE_DATA_SIZES, request, &ops, x,
                        handle) == 0)
        node_call_set_timeout(x->op.sched, *handle, left_ms);
    return true;
}

static int add_entry_to_size_request(struct data_listing *x, const Orlop__DataEntry *e) {
    char owner[TENANT_FULL_MAX];
    if (data_is_loss(e)) return 0;
    Orlop__DataSizesRequest *q = map_get(&x->requests, e->node);
    if (!q && !(q = pb_new(&x->op.arena, data_sizes_request))) return -ENOMEM;
    if (!q->n_entries)
        q->owner = arena_strdup(&x->op.arena, tenant_beside(x->request->app, "", owner));
    PB_LIST_ADD(&x->op.arena, q, entries, e);
    return map_set(&x->requests, e->node, q);
}

/* --- the request --- */

static bool was_volume_of(const struct app *a, const char *volume) {
    const struct spec *p;
    for (size_t i = 0; (p = app_history_at(a, i)); i++)
        if (volname_is_in_spec(p, volume)) return true;

    /* `down` has ended that history. */
    map_each (const Orlop__DataEntry, e, &a->state->data_records)
        if (str_eq(e->name, volume) && str_eq(e->app, a->name)) return true;
    return false;
}

/* A volume that has left the Compose file belongs to no app, but users look for it in the app's list. */
static int add_former_volumes(struct data_listing *x) {
    const struct state *s = &x->op.sched->state;
    const struct app *a = data_deployed_app(s, x->request->app);
    char owner[TENANT_FULL_MAX];
    if (!a) return 0;

    auto_data_list struct data_list unused = {0};
    const struct data_filter filter = {.app = tenant_beside(a->name, DATA_NO_APP, owner),
                                       .node = x->request->node};
    const int r = data_list(s, filter, &unused);
    if (r < 0 || !unused.n) return r;

    Orlop__DataEntry **all = arena_alloc(&x->data.arena, (x->data.n + unused.n) * sizeof *all);
    if (!all) return -ENOMEM;
    memcpy(all, x->data.v, x->data.n * sizeof *all);
    x->data.v = all;
    for (size_t i = 0; i < unused.n; i++) {
        if (!was_volume_of(a, unused.v[i]->name)) continue;
        if (!(all[x->data.n] = arena_copy(&x->data.arena, &unused.v[i]->base))) return -ENOMEM;
        x->data.n++;
    }
    return 0;
}

/* Images come last, so that they displace no other entry. */
static int send_listing(struct operation *op) {
    struct data_listing *x = container_of(op, struct data_listing, op);
    const size_t max_entries = x->response.n_entries + LIST_ENTRIES_MAX;
    if (data_list_add_images(op->sched, x->request, max_entries, &op->arena, &x->response) < 0 ||
        op->arena.exhausted)
        return err_say(&op->err, -ENOMEM, "out of memory");
    LIST_TRUNCATE(&x->response, entries, LIST_FIRST);
    bus_respond_pb(op->client, &x->response.base);
    return OP_DONE;
}

static int start_listing(struct operation *op) {
    struct data_listing *x = container_of(op, struct data_listing, op);
    struct data_leader *leader = feature_data(op->sched, &data_feature);
    const Orlop__DataListRequest *q = x->request;
    if (!q) return err_say(&op->err, -ENOMEM, "out of memory");
    int r = data_list(
        &op->sched->state,
        (struct data_filter){.app = q->app, .node = q->node, .losses = true, .unsaved = true},
        &x->data);
    if (!r) r = add_former_volumes(x);
    if (!r && *q->node && !x->data.n && !state_node(&op->sched->state, q->node))
        return err_say(&op->err, -ENOENT, "no such node: %.64s", q->node);
    orlop__data_list__init(&x->response);
    x->response.removed_clone = !state_app(&op->sched->state, q->app) &&
                                removed_clones_original_of(&op->sched->state, q->app);
    if (x->data.n > LIST_ENTRIES_MAX)
        x->response.omitted = (uint32_t) (x->data.n - LIST_ENTRIES_MAX);
    x->data.n -= x->response.omitted;
    if (!r) r = contents_index_last_backup(&op->sched->state, &x->saved);
    for (size_t i = 0; !r && i < x->data.n; i++) {
        PB_LIST_ADD(&op->arena, &x->response, entries, describe_entry(x, x->data.v[i]));
        r = add_entry_to_size_request(x, x->data.v[i]);
    }
    if (!r && !op->arena.exhausted) r = add_snapshots_of_unused_volumes(x);
    if (!r && !op->arena.exhausted) add_previous_copies(x);
    add_standby_only_volumes(x);
    add_paused_sandboxes(x);
    if (r < 0 || op->arena.exhausted) return err_say(&op->err, -ENOMEM, "out of memory");
    size_t limit = tenant_of(q->app).set ? MEASURE_REQUESTS_MAX / 2 : MEASURE_REQUESTS_MAX;
    if (!q->sizes || leader->n_measuring >= limit) return send_listing(op);
    leader->n_measuring++;
    x->deadline_ms = clock_mono_ms() + MEASURE_MS;
    return node_calls_start_in_free_slots(x->calls, MEASURE_NODES, measure_next_node, x)
               ? op_await(op, send_listing)
               : send_listing(op);
}

static void finish_listing(struct operation *op) {
    struct data_listing *x = container_of(op, struct data_listing, op);
    struct data_leader *leader = feature_data(op->sched, &data_feature);
    if (x->deadline_ms) leader->n_measuring--;
    node_calls_cancel(x->calls, MEASURE_NODES);
    map_fini(&x->requests);
    map_fini(&x->saved);
    data_list_fini(&x->data);
}

void api__data_list(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req) {
    static const struct op_kind kind = {.size = sizeof(struct data_listing),
                                        .arena_bytes = PB_LIST_BUDGET_BYTES,
                                        .finish = finish_listing};
    struct data_listing *x = op_new(s, &kind, stream);
    x->request = arena_copy(&x->op.arena, req);
    op_run(&x->op, start_listing);
}
