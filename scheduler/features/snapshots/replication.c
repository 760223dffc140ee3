// SPDX-License-Identifier: Apache-2.0
/* Transfers all trees to one node, which uploads them if the target is an object store, then logs EntrySnapCopy. */
#include "replication.h"

#include <errno.h>
#include <stdio.h>
#include <sys/random.h>

#include "file.h"
#include "import.h"
#include "proto/base/backoff.h"
#include "proto/base/clock.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "scheduler/core/events.h"
#include "scheduler/fanout/operation.h"
#include "scheduler/features/snapshots/state/info.h"
#include "scheduler/features/snapshots/state/pb_list.h"
#include "scheduler/state/apps/secret_store.h"
#include "snap_gc.h"
#include "tree_transfer.h"

enum { COPY_SCAN_MAX = 4096 };
enum { COPY_AGAIN_MS = 60000, COPY_AGAIN_MAX_MS = 3600000, COPY_NAME_MAX = 2 * TENANT_FULL_MAX };

/* A copy of one snapshot to one target that is running, or waiting for a retry. */
struct snap_copy {
    struct snapshots *x;
    char key[TENANT_FULL_MAX], to[TENANT_FULL_MAX];
    uint64_t id;
    struct operation *running;
    bool asked; /* requested by a client, which gets the error; not retried */
    int64_t began_ms, not_before_ms, pause_ms;
    struct err failure; /* of the last attempt */
};

struct copy_attempt {
    struct operation op;
    struct snap_copy *copy;
    const Orlop__Snap *snap;    /* for the first step */
    char node[TENANT_FULL_MAX]; /* receives the trees; its garbage collection is suspended */
    struct strv trees;          /* being copied; a partial snapshot has others, too */
    struct tree_transfer *transfer;
};

static struct copy_attempt *attempt_of(struct operation *op) {
    return container_of(op, struct copy_attempt, op);
}

static const char *format_copy_key(const char *key, const char *to,
                                   char buf[static COPY_NAME_MAX]) {
    snprintf(buf, COPY_NAME_MAX, "%s %s", key, to);
    return buf;
}

static bool is_object_store_target(const char *to) {
    return str_starts(to, SNAP_COPY_STORE);
}

const char *replication_failure(const struct snapshots *x, const Orlop__Snap *m, const char *to) {
    char key[TENANT_FULL_MAX], name[COPY_NAME_MAX];
    const struct snap_copy *c =
        map_get(&x->copies, format_copy_key(tenant_beside(m->app, m->name, key), to, name));
    return c && c->failure.code ? c->failure.text : NULL;
}

bool replication_is_running(const struct snapshots *x, const Orlop__Snap *m, const char *to) {
    char key[TENANT_FULL_MAX], name[COPY_NAME_MAX];
    const struct snap_copy *c =
        map_get(&x->copies, format_copy_key(tenant_beside(m->app, m->name, key), to, name));
    return c && c->running;
}

/* Returns NULL if the snapshot was removed. */
static const Orlop__Snap *snapshot_of_copy(const struct snap_copy *c) {
    const Orlop__Snap *m = snaps_find(&c->x->sched->state, c->key);
    return m && m->id == c->id ? m : NULL;
}

static void forget_copy(struct snap_copy *c) {
    char name[COPY_NAME_MAX];
    mem_free(map_del(&c->x->copies, format_copy_key(c->key, c->to, name)));
}

static void report_copy_failure(const struct snap_copy *c, const Orlop__Snap *m,
                                const struct err *why) {
    struct sched *s = c->x->sched;
    char text[3 * ERR_TEXT_MAX];
    snprintf(text, sizeof text, "cannot copy %.160s to %.160s: %s", m->name, c->to, why->text);
    log_warn("snapshot.copy", "app=%s error=\"%s\"", m->app, text);
    events_note(s->events, &(struct change){.kind = CHANGE_SNAP_FAILED,
                                            .time_ms = sched_now_ms(s),
                                            .app = state_app(&s->state, m->app),
                                            .tenant = "", /* tenants cannot use `copies` */
                                            .text = text});
}

static void finish_copy(struct operation *op) {
    struct copy_attempt *t = attempt_of(op);
    struct snap_copy *c = t->copy;
    struct sched *s = op->sched;
    const Orlop__Snap *m = snapshot_of_copy(c);
    bool made = m && snap_has_copy(&s->state, m, c->to);
    c->running = NULL;
    tree_transfer_cancel(t->transfer);
    if (*t->node) snap_gc_release(c->x, t->node, c->key, !made || is_object_store_target(c->to));
    strv_fini(&t->trees);
    if (made && op->client && import_respond_with_snapshot(s, op->client, c->key, c->id))
        op->err.code = 0;
    if (made || c->asked || !m || !s->ready) {
        forget_copy(c);
        return;
    }
    report_copy_failure(c, m, &op->err);
    c->failure = op->err;
    c->pause_ms = backoff_next(c->pause_ms, COPY_AGAIN_MS, COPY_AGAIN_MAX_MS);
    c->not_before_ms = clock_mono_ms() + c->pause_ms;
}

/* Gives the reason in case the entry was rejected. finish_copy drops it if the copy exists. */
static int after_copy_proposed(struct operation *op) {
    return err_say(&op->err, -ENOENT, "the snapshot or the node was removed");
}

static int propose_copy_entry(struct operation *op) {
    struct copy_attempt *t = attempt_of(op);
    struct snap_copy *c = t->copy;
    Orlop__EntrySnapCopy e = ORLOP__ENTRY_SNAP_COPY__INIT;
    e.name = c->key;
    e.id = c->id;
    e.trees = t->trees.v;
    e.n_trees = t->trees.n;
    *(is_object_store_target(c->to) ? &e.store : &e.node) = c->to;
    return op_propose(op, ORLOP__ENTRY__WHAT_SNAP_COPY, &e, after_copy_proposed);
}

/* ---- to a store ---- */

static int read_bucket_from_secret(const struct state *s, const char *to, struct arena *a,
                                   Orlop__Bucket *ret, struct err *why) {
    const char *name = to + strlen(SNAP_COPY_STORE);
    const struct stored_content *secret = secret_store_find(s, "", false, name);
    if (!secret)
        return err_say(why, -ENOENT, "no such secret: %s; create it with `orlop secret create`",
                       name);
    int r = snap_bucket_parse(a, secret->m->data.data, secret->m->data.len, ret, why);
    return r < 0 ? err_wrap(why, r, "secret %s", name) : 0;
}

int replication_check_target(const struct state *s, const char *to, struct err *why) {
    Orlop__Bucket bucket;
    SCOPED_ARENA(a, PB_LIST_BUDGET_BYTES);
    if (is_object_store_target(to)) return read_bucket_from_secret(s, to, &a, &bucket, why);
    return state_node(s, to) ? 0 : err_say(why, -ENOENT, "no such node: %s", to);
}

static int build_upload_target(const struct snap_copy *c, const Orlop__Snap *m, struct arena *a,
                               Orlop__Bucket *ret, struct err *why) {
    char url[1024];
    int r = read_bucket_from_secret(&c->x->sched->state, c->to, a, ret, why);
    if (r < 0) return r;
    const struct tenant_id tenant = tenant_of(m->app);
    snprintf(url, sizeof url, "%s/%s%s%s.%016llx.snapshot", ret->url, tenant.name,
             tenant.set ? "/" : "", m->name, (unsigned long long) m->id);
    ret->url = arena_strdup(a, url);
    return ret->url ? 0 : err_set(why, -ENOMEM, "snapshot");
}

static int upload_copy(struct copy_attempt *t, const Orlop__Snap *m, struct arena *a,
                       struct err *why) {
    const struct snap_copy *c = t->copy;
    struct sched *s = c->x->sched;
    Orlop__PackOrder o = ORLOP__PACK_ORDER__INIT;
    Orlop__SnapFileHead head;
    Orlop__Bucket bucket;
    uint8_t key[SNAP_FILE_KEY_BYTES];
    if (getrandom(key, sizeof key, 0) < 0) return err_set(why, -errno, "cannot generate a key");
    int r = build_upload_target(c, m, a, &bucket, why);
    if (r == 0) r = snap_file_make_header(a, &s->state, s->seal, m, key, &head, why);
    if (r < 0) return r;
    o.kind = ORLOP__PACK_ORDER__KIND__SHIP;
    o.app = m->app;
    o.key = (ProtobufCBinaryData){sizeof key, key};
    o.bucket = &bucket;
    o.head.data = snap_file_encode_header(a, &head, &o.head.len);
    bool usable = !snap_is_lost(&s->state, m);
    for (size_t i = 0; i < m->n_parts; i++)
        if (!snap_is_memory(m->parts[i]->place) &&
            !(usable && snap_part_is_lost_but_optional(&s->state, m->parts[i])))
            PB_LIST_ADD(a, &o, trees, m->parts[i]->tree);
    if (o.head.data && !a->exhausted &&
        node_call_start(s, t->node, ORLOP__PACK_METHOD__NODE_PACK, &o.base, &op_call_ops, &t->op,
                        &t->op.call) == 0)
        return op_await(&t->op, propose_copy_entry);
    return err_say(why, -EAGAIN, "cannot send a request to node %s now", t->node);
}

/* ---- to a node ---- */

static int upload_or_record_copy(struct operation *op) {
    struct copy_attempt *t = attempt_of(op);
    const Orlop__Snap *m = snapshot_of_copy(t->copy);
    SCOPED_ARENA(a, PB_LIST_BUDGET_BYTES);
    if (!m) return err_say(&op->err, -ENOENT, "the snapshot was removed");
    return is_object_store_target(t->copy->to) ? upload_copy(t, m, &a, &op->err)
                                               : propose_copy_entry(op);
}

static void on_copy_transferred(void *ctx, const struct err *err) {
    attempt_of(ctx)->transfer = NULL;
    op_resume(ctx, err);
}

/* The uploader sees all files and the object store's credentials, so the choice must not depend on
 * what a worker reports. */
static const struct node *uploader_of(const struct state *s, const Orlop__Snap *m) {
    const struct node *n = snap_live_node_with_all_parts(s, m);
    return n ? n : snap_pick_scheduler_node(s);
}

static int transfer_copy(struct operation *op) {
    struct copy_attempt *t = attempt_of(op);
    const struct snap_copy *c = t->copy;
    const Orlop__Snap *m = steal_ptr(&t->snap);
    struct err *why = &op->err;
    struct sched *s = c->x->sched;
    bool store = is_object_store_target(c->to);
    const struct node *n = store ? uploader_of(&s->state, m) : state_node(&s->state, c->to);
    if (!n && store)
        return err_say(
            why, -EHOSTDOWN,
            "no node that is up has all the files, and no scheduler's node is up to collect them");
    if (!n) return err_say(why, -ENOENT, "no such node: %s", c->to);
    if (!n->up) return err_say(why, -EHOSTDOWN, "node %s is down", c->to);
    auto_free struct tree_transfer_item *trees = mem_array(m->n_parts + 1, sizeof *trees);
    if (!trees) return err_set(why, -ENOMEM, "snapshot");
    bool usable = !snap_is_lost(&s->state, m);
    for (size_t i = 0; i < m->n_parts; i++) {
        const Orlop__SnapPart *p = m->parts[i];
        if (usable && snap_part_is_lost_but_optional(&s->state, p)) continue;
        trees[t->trees.n] =
            (struct tree_transfer_item){p->tree, p->nodes, p->n_nodes, p->bytes, NULL};
        if (strv_add(&t->trees, p->tree) < 0) return err_set(why, -ENOMEM, "snapshot");
    }
    snprintf(t->node, sizeof t->node, "%s", n->name);
    snap_gc_hold(c->x, t->node, c->key);
    const struct tree_transfer_request o = {m->app, t->node, trees, t->trees.n, on_copy_transferred,
                                            op,     false};
    int r = tree_transfer_begin(s, &o, &t->transfer, why);
    return r < 0 ? r : r ? upload_or_record_copy(op) : op_await(op, upload_or_record_copy);
}

void replication_begin(struct snapshots *x, const Orlop__Snap *m, const char *to,
                       struct bus_stream *stream) {
    static const struct op_kind kind = {.size = sizeof(struct copy_attempt), .finish = finish_copy};
    char key[TENANT_FULL_MAX], name[COPY_NAME_MAX];
    format_copy_key(tenant_beside(m->app, m->name, key), to, name);
    struct snap_copy *c = map_get(&x->copies, name);
    if (stream && snap_has_copy(&x->sched->state, m, to) &&
        import_respond_with_snapshot(x->sched, stream, key, m->id))
        return;
    if (c && c->running) {
        if (stream) bus_fail(stream, -EBUSY, "snapshot %s is already being copied there", m->name);
        return;
    }
    if (!c && (!(c = mem_zalloc(sizeof *c)) || map_set(&x->copies, name, c) < 0))
        sched_die("out of memory");
    struct copy_attempt *t = op_new(x->sched, &kind, stream);
    *c = (struct snap_copy){.x = x,
                            .id = m->id,
                            .running = &t->op,
                            .asked = stream != NULL,
                            .began_ms = clock_mono_ms(),
                            .pause_ms = c->pause_ms,
                            .failure = c->failure};
    snprintf(c->key, sizeof c->key, "%s", key);
    snprintf(c->to, sizeof c->to, "%s", to);
    t->copy = c;
    t->snap = m;
    op_run(&t->op, transfer_copy);
}

/* --- copies from snapshot policies ------------------------------------------------------------ */

bool replication_start_if_needed(struct snapshots *x, const Orlop__Snap *m, const char *to) {
    char key[TENANT_FULL_MAX], name[COPY_NAME_MAX];
    if (snap_has_copy(&x->sched->state, m, to)) return false;
    const struct snap_copy *c =
        map_get(&x->copies, format_copy_key(tenant_beside(m->app, m->name, key), to, name));
    if (c && (c->running || clock_mono_ms() < c->not_before_ms)) return false;
    replication_begin(x, m, to, NULL);
    return true;
}

/* Starts at most ROOM copies of M, and returns their number. */
static size_t start_policy_copies(struct snapshots *x, const Orlop__Snap *m, size_t room) {
    const Orlop__App *app = snaps_manifest(&x->sched->state, m->manifest);
    size_t begun = 0;
    for (size_t i = 0; !m->imported && i < app->n_services; i++) {
        const Orlop__SnapshotPolicy *p = app->services[i]->snapshot;
        if (!p || !p->n_copies) continue;
        if (m->n_services && !pb_list_has(m->services, m->n_services, app->services[i]->name))
            continue;
        for (size_t k = 0; k < p->n_copies && begun < room; k++)
            begun += replication_start_if_needed(x, m, p->copies[k]);
    }
    return begun;
}

static bool counts_toward_copy_limit(const struct snap_copy *c, int64_t mono_ms) {
    return mono_ms - c->began_ms < (c->pause_ms ? REPLICATION_LATER_TURN_MS : REPLICATION_TURN_MS);
}

/* Adds MORE to APP's count of running copies, and returns the new count. */
static size_t add_to_app_copy_count(struct map *apps, const char *app, size_t more) {
    uintptr_t n = (uintptr_t) map_get(apps, app) + more;
    if (more && map_set(apps, app, (void *) n) < 0) sched_die("out of memory");
    return n;
}

/* Examines up to COPY_SCAN_MAX snapshots, so that a tick is short however many there are. The search stays on one part
 * of the table for as long as that has copies to start. */
static void start_due_copies(struct snapshots *x, struct map *apps, size_t busy) {
    const size_t busy_before = busy;
    const Orlop__Snap *m = NULL;
    size_t at = x->copy_scan_at;
    if (busy >= REPLICATION_AT_ONCE) return;

    for (size_t n = 0; n < COPY_SCAN_MAX && busy < REPLICATION_AT_ONCE; n++) {
        if (!(m = snaps_next(&x->sched->state, &at))) break;
        size_t own = add_to_app_copy_count(apps, m->app, 0);
        if (own >= REPLICATION_AT_ONCE) continue;
        size_t begun = start_policy_copies(x, m, REPLICATION_AT_ONCE - (own > busy ? own : busy));
        add_to_app_copy_count(apps, m->app, begun);
        busy += begun;
    }
    if (busy == busy_before) x->copy_scan_at = m ? at : 0;
}

void replication_tick(struct snapshots *x, int64_t mono_ms) {
    const Orlop__Snap *m;
    struct map apps = {0};
    size_t busy = 0;
    map_each (struct snap_copy, c, &x->copies) {
        m = snapshot_of_copy(c);
        if (!m && c->running) {
            op_cancel(c->running, -ENOENT, "the snapshot was removed");
        } else if (!m) {
            forget_copy(c);
        } else if (c->running && !c->asked) {
            busy += counts_toward_copy_limit(c, mono_ms);
            add_to_app_copy_count(&apps, m->app, 1);
        }
    }
    start_due_copies(x, &apps, busy);
    map_fini(&apps);
}

void replication_forget_failed_copies(struct snapshots *x) {
    map_each (struct snap_copy, c, &x->copies)
        if (!c->running) forget_copy(c);
}
