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
#include "scheduler/fanout/node_call.h"
#include "scheduler/features/snapshots/state/info.h"
#include "scheduler/features/snapshots/state/pb_list.h"
#include "scheduler/state/secret_store.h"
#include "snap_gc.h"
#include "tree_transfer.h"

enum { COPY_AGAIN_MS = 60000, COPY_AGAIN_MAX_MS = 3600000, COPY_NAME_MAX = 2 * TENANT_FULL_MAX };

/* Of one snapshot to one place: under way, or failed and not to be tried yet. */
struct snap_copy {
    struct snapshots *x;
    char key[TENANT_FULL_MAX], to[TENANT_FULL_MAX];
    uint64_t id, lead;
    char node[TENANT_FULL_MAX]; /* whose sweeps wait; "": it is not under way */
    struct strv trees;          /* being copied; a partial snapshot has others, too */
    struct tree_transfer *bringing;
    struct node_call *ship;
    struct bus_stream *client;
    bool asked; /* by a client, who hears of a failure */
    int64_t began_ms, not_before_ms, pause_ms;
    struct err failure; /* of the last attempt */
};

static const struct bus_stream_ops nobody_listens = {0};

static const char *copy_name(const char *key, const char *to, char buf[static COPY_NAME_MAX]) {
    snprintf(buf, COPY_NAME_MAX, "%s %s", key, to);
    return buf;
}

static bool is_to_store(const char *to) {
    return str_starts(to, SNAP_COPY_STORE);
}

const char *replication_failure(const struct snapshots *x, const Orlop__Snap *m, const char *to) {
    char key[TENANT_FULL_MAX], name[COPY_NAME_MAX];
    const struct snap_copy *c =
        map_get(&x->copies, copy_name(tenant_beside(m->app, m->name, key), to, name));
    return c && c->failure.code ? c->failure.text : NULL;
}

/* NULL: it is gone. */
static const Orlop__Snap *row_of_copy(const struct snap_copy *c) {
    const Orlop__Snap *m = snaps_find(&c->x->sched->state, c->key);
    return m && m->id == c->id ? m : NULL;
}

static void forget_copy(struct snap_copy *c) {
    char name[COPY_NAME_MAX];
    mem_free(map_del(&c->x->copies, copy_name(c->key, c->to, name)));
}

static void tell_copy_failed(const struct snap_copy *c, const Orlop__Snap *m,
                             const struct err *why) {
    struct sched *s = c->x->sched;
    char text[3 * ERR_TEXT_MAX];
    snprintf(text, sizeof text, "cannot copy %.160s to %.160s: %s", m->name, c->to, why->text);
    log_warn("snapshot.copy", "app=%s error=\"%s\"", m->app, text);
    events_note(s->events, &(struct change){.kind = CHANGE_SNAP_FAILED,
                                            .time_ms = sched_now_ms(s),
                                            .app = state_app(&s->state, m->app),
                                            .tenant = "", /* theirs have no `copies` */
                                            .text = text});
}

/* WHY counts unless the row has the copy. */
static void end_copy(struct snap_copy *c, const struct err *why) {
    struct sched *s = c->x->sched;
    const Orlop__Snap *m = row_of_copy(c);
    bool made = m && snap_has_copy(&s->state, m, c->to);
    if (*c->node) snap_gc_release(c->x, c->node, c->key, !made || is_to_store(c->to));
    *c->node = 0;
    strv_fini(&c->trees);
    if (c->client) {
        bus_stream_accept(c->client, &nobody_listens, NULL);
        if (!made || !import_answer(s, c->client, c->key, c->id))
            bus_fail(c->client, why->code, "%s", why->text);
    }
    if (made || c->asked || !m || !s->ready) {
        forget_copy(c);
        return;
    }
    tell_copy_failed(c, m, why);
    c->failure = *why;
    c->pause_ms = backoff_next(c->pause_ms, COPY_AGAIN_MS, COPY_AGAIN_MAX_MS);
    c->not_before_ms = clock_mono_ms() + c->pause_ms;
}

static void on_copy_applied(void *ctx, int status, uint64_t idx) {
    struct err why = {0};
    (void) idx;
    err_say(&why, status < 0 ? -EAGAIN : -ENOENT, "%s",
            status < 0 ? "cannot record the copy of the snapshot in the cluster state"
                       : "the snapshot or the node was removed");
    end_copy(ctx, &why);
}

static int note_copy(struct snap_copy *c, struct err *why) {
    struct sched *s = c->x->sched;
    Orlop__EntrySnapCopy e = ORLOP__ENTRY_SNAP_COPY__INIT;
    e.name = c->key;
    e.id = c->id;
    e.trees = c->trees.v;
    e.n_trees = c->trees.n;
    *(is_to_store(c->to) ? &e.store : &e.node) = c->to;
    if (s->ready && s->started_idx + s->restores == c->lead &&
        sched_propose_one(s, ORLOP__ENTRY__WHAT_SNAP_COPY, &e, on_copy_applied, c) == 0)
        return 0;
    return err_say(why, -EAGAIN, "cannot record the copy of the snapshot in the cluster state");
}

/* ---- to a store ---- */

static void on_shipped(void *ctx, const struct node_call *call, const struct err *err) {
    struct snap_copy *c = ctx;
    struct err why = *err;
    (void) call;
    if (why.code || note_copy(c, &why) < 0) end_copy(c, &why);
}

static int read_bucket(const struct state *s, const char *to, struct arena *a, Orlop__Bucket *ret,
                       struct err *why) {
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
    if (is_to_store(to)) return read_bucket(s, to, &a, &bucket, why);
    return state_node(s, to) ? 0 : err_say(why, -ENOENT, "no such node: %s", to);
}

static int find_bucket(const struct snap_copy *c, const Orlop__Snap *m, struct arena *a,
                       Orlop__Bucket *ret, struct err *why) {
    char url[1024];
    int r = read_bucket(&c->x->sched->state, c->to, a, ret, why);
    if (r < 0) return r;
    const struct tenant_id tenant = tenant_of(m->app);
    snprintf(url, sizeof url, "%s/%s%s%s.%016llx.snapshot", ret->url, tenant.name,
             tenant.set ? "/" : "", m->name, (unsigned long long) m->id);
    ret->url = arena_strdup(a, url);
    return ret->url ? 0 : err_set(why, -ENOMEM, "snapshot");
}

static int order_ship(struct snap_copy *c, const Orlop__Snap *m, struct arena *a, struct err *why) {
    static const struct node_call_ops ops = {.done = on_shipped};
    struct sched *s = c->x->sched;
    Orlop__PackOrder o = ORLOP__PACK_ORDER__INIT;
    Orlop__SnapFileHead head;
    Orlop__Bucket bucket;
    uint8_t key[SNAP_FILE_KEY_BYTES];
    if (getrandom(key, sizeof key, 0) < 0) return err_set(why, -errno, "cannot generate a key");
    int r = find_bucket(c, m, a, &bucket, why);
    if (r == 0) r = snap_file_make(a, &s->state, s->seal, m, key, &head, why);
    if (r < 0) return r;
    o.kind = ORLOP__PACK_ORDER__KIND__SHIP;
    o.app = m->app;
    o.key = (ProtobufCBinaryData){sizeof key, key};
    o.bucket = &bucket;
    o.head.data = snap_file_begin(a, &head, &o.head.len);
    bool usable = !snap_is_lost(&s->state, m);
    for (size_t i = 0; i < m->n_parts; i++)
        if (!snap_is_memory(m->parts[i]->place) &&
            !(usable && snap_part_is_omitted(&s->state, m->parts[i])))
            PB_LIST_ADD(a, &o, trees, m->parts[i]->tree);
    if (o.head.data && !a->exhausted &&
        node_call_start(s, c->node, ORLOP__PACK_METHOD__NODE_PACK, &o.base, &ops, c, &c->ship) == 0)
        return 0;
    return err_say(why, -EAGAIN, "cannot send a request to node %s now", c->node);
}

/* ---- to a node ---- */

static void on_brought(void *ctx, const struct err *err) {
    struct snap_copy *c = ctx;
    const Orlop__Snap *m = row_of_copy(c);
    struct err why = *err;
    int r = why.code;
    c->bringing = NULL;
    SCOPED_ARENA(a, PB_LIST_BUDGET_BYTES);
    if (!m)
        r = err_say(&why, -ENOENT, "the snapshot was removed");
    else if (r == 0)
        r = is_to_store(c->to) ? order_ship(c, m, &a, &why) : note_copy(c, &why);
    if (r < 0) end_copy(c, &why);
}

/* It sees all files, and the store's login: so nothing that a plain node says makes it that one. */
static const struct node *uploader_of(const struct state *s, const Orlop__Snap *m) {
    const struct node *n = snap_holder_of_all(s, m);
    return n ? n : snap_trusted_node(s);
}

static int bring_for_copy(struct snap_copy *c, const Orlop__Snap *m, struct err *why) {
    struct sched *s = c->x->sched;
    bool store = is_to_store(c->to);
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
        if (usable && snap_part_is_omitted(&s->state, p)) continue;
        trees[c->trees.n] = (struct tree_transfer_item){p->tree, p->nodes, p->n_nodes, p->bytes};
        if (strv_add(&c->trees, p->tree) < 0) return err_set(why, -ENOMEM, "snapshot");
    }
    snprintf(c->node, sizeof c->node, "%s", n->name);
    snap_gc_hold(c->x, c->node, c->key);
    const struct tree_transfer_request o = {m->app, c->node, trees, c->trees.n, on_brought, c};
    return tree_transfer_begin(s, &o, &c->bringing, why);
}

/* One that is in the log ends by itself. */
static void call_off_copy(struct snap_copy *c, int code, const char *text) {
    struct err why = {0};
    if (!c->bringing && !c->ship) return;
    tree_transfer_cancel(steal_ptr(&c->bringing));
    node_call_cancel(c->ship);
    err_say(&why, code, "%s", text);
    end_copy(c, &why);
}

static void on_copier_gone(void *ctx, struct bus_stream *stream, const struct err *err) {
    struct snap_copy *c = ctx;
    (void) stream;
    (void) err;
    c->client = NULL;
    call_off_copy(c, -ECANCELED, "cancelled by the client");
}

void replication_begin(struct snapshots *x, const Orlop__Snap *m, const char *to,
                       struct bus_stream *stream) {
    static const struct bus_stream_ops ops = {.closed = on_copier_gone};
    char key[TENANT_FULL_MAX], name[COPY_NAME_MAX];
    struct err why = {0};
    copy_name(tenant_beside(m->app, m->name, key), to, name);
    struct snap_copy *c = map_get(&x->copies, name);
    if (stream && snap_has_copy(&x->sched->state, m, to) &&
        import_answer(x->sched, stream, key, m->id))
        return;
    if (c && *c->node) {
        if (stream) bus_fail(stream, -EBUSY, "snapshot %s is already being copied there", m->name);
        return;
    }
    if (!c && (!(c = mem_zalloc(sizeof *c)) || map_set(&x->copies, name, c) < 0))
        sched_die("out of memory");
    *c = (struct snap_copy){.x = x,
                            .id = m->id,
                            .lead = x->sched->started_idx + x->sched->restores,
                            .client = stream,
                            .asked = stream != NULL,
                            .began_ms = clock_mono_ms(),
                            .pause_ms = c->pause_ms,
                            .failure = c->failure};
    snprintf(c->key, sizeof c->key, "%s", key);
    snprintf(c->to, sizeof c->to, "%s", to);
    if (stream) bus_stream_accept(stream, &ops, c);
    int r = bring_for_copy(c, m, &why);
    if (r != 0) on_brought(c, &why);
}

/* ---- what services say ---- */

/* How many were begun, at most ROOM. */
static size_t copy_as_said(struct snapshots *x, const Orlop__Snap *m, size_t room) {
    const Orlop__App *app = snaps_manifest(&x->sched->state, m->manifest);
    char key[TENANT_FULL_MAX], name[COPY_NAME_MAX];
    size_t begun = 0;
    for (size_t i = 0; !m->imported && i < app->n_services; i++) {
        const Orlop__SnapshotPolicy *p = app->services[i]->snapshot;
        if (!p || !p->n_copies) continue;
        if (m->n_services && !pb_list_has(m->services, m->n_services, app->services[i]->name))
            continue;
        for (size_t k = 0; k < p->n_copies && begun < room; k++) {
            if (snap_has_copy(&x->sched->state, m, p->copies[k])) continue;
            const struct snap_copy *c = map_get(
                &x->copies, copy_name(tenant_beside(m->app, m->name, key), p->copies[k], name));
            if (c && (*c->node || clock_mono_ms() < c->not_before_ms)) continue;
            replication_begin(x, m, p->copies[k], NULL);
            begun++;
        }
    }
    return begun;
}

static bool has_turn(const struct snap_copy *c, int64_t mono_ms) {
    return mono_ms - c->began_ms < (c->pause_ms ? REPLICATION_LATER_TURN_MS : REPLICATION_TURN_MS);
}

/* So many of APP are under way, with MORE. */
static size_t count_copies(struct map *apps, const char *app, size_t more) {
    uintptr_t n = (uintptr_t) map_get(apps, app) + more;
    if (more && map_set(apps, app, (void *) n) < 0) sched_die("out of memory");
    return n;
}

void replication_tick(struct snapshots *x, int64_t mono_ms) {
    const Orlop__Snap *m;
    struct map apps = {0};
    size_t busy = 0;
    void *value;
    for (size_t i = 0; map_next(&x->copies, &i, NULL, &value);) {
        struct snap_copy *c = value;
        m = row_of_copy(c);
        if (!m && *c->node) {
            call_off_copy(c, -ENOENT, "the snapshot was removed");
        } else if (!m) {
            forget_copy(c);
        } else if (*c->node && !c->asked) {
            busy += has_turn(c, mono_ms);
            count_copies(&apps, m->app, 1);
        }
    }
    for (size_t i = 0; busy < REPLICATION_AT_ONCE && (m = snaps_next(&x->sched->state, &i));) {
        size_t own = count_copies(&apps, m->app, 0);
        if (own >= REPLICATION_AT_ONCE) continue;
        size_t begun = copy_as_said(x, m, REPLICATION_AT_ONCE - (own > busy ? own : busy));
        count_copies(&apps, m->app, begun);
        busy += begun;
    }
    map_fini(&apps);
}

void replication_end(struct snapshots *x) {
    void *value;
    for (size_t i = 0; map_next(&x->copies, &i, NULL, &value);) {
        struct snap_copy *c = value;
        if (*c->node)
            call_off_copy(c, -EAGAIN, "the leader has changed; retry");
        else
            forget_copy(c);
    }
}
