// SPDX-License-Identifier: Apache-2.0
#include "fanout.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#include "node_call.h"
#include "proto/base/clock.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/model/fair_share.h"
#include "proto/validate/check.h"
#include "scheduler/core/cpu_budget.h"
#include "scheduler/core/method.h"
#include "scheduler/core/task_report.h"
#include "scheduler/session/agents.h"
#include "scheduler/state/identity/members.h"

enum {
    ANSWERS_BUDGET_BYTES = 128 << 20,
    WORKER_BUDGET_BYTES = 32 << 20, /* the share of one worker node */
    PART_SMALL_BYTES = 1 << 20,     /* a part of a list up to this size is never omitted */
    LIST_BYTES = BUS_FRAME_MAX - (256 << 10), /* fanout_ops.finish adds to it */
};

static const struct bus_stream_ops no_callbacks = {0};

const char *forward_local_node(const struct sched *s, struct bus_stream *stream) {
    const struct bus_peer p = bus_conn_peer(bus_stream_conn(stream));
    if (p.role == ROLE_SCHEDULER) { /* a follower forwards the requests of its local clients */
        const struct node *n = state_node(&s->state, p.name);
        return n ? n->name : NULL;
    }
    return p.role == ROLE_NONE ? agents_own_node(s->agents) : NULL;
}

static const struct method *node_method(uint32_t method) {
    const struct method *m = method_lookup(method);
    ensure(m && m->node != NODE_NONE);
    return m;
}

/* A node that is up reconnects soon after a restart of its agent or of this scheduler, so the client should retry.
 * It cannot if it has already consumed piped input. */
static int disconnected_error(const struct node *n, uint32_t method) {
    return n->up && node_method(method)->node != NODE_ONCE ? -EAGAIN : -ENOTCONN;
}

static void fail_without_nodes(const struct sched *s, struct bus_stream *stream, uint32_t method) {
    int code = -ENOTCONN;
    void *value;
    for (size_t i = 0; map_next(&s->state.nodes, &i, NULL, &value);)
        if (disconnected_error(value, method) == -EAGAIN) code = -EAGAIN;
    bus_fail(stream, code, "no node is connected: is an agent running?");
}

/* --- one node -------------------------------------------------------------------------------- */

bool forward_is_scheduler_node(const struct sched *s, const char *node) {
    const char *own = agents_own_node(s->agents);
    return (own && str_eq(own, node)) || state_member_on(&s->state, node);
}

/* Prefers the leader's node, then that of another scheduler. Unless TRUSTED is set, a worker node is the last resort. */
static const char *pick_connected_node(const struct sched *s, bool trusted) {
    const char *best = agents_own_node(s->agents);
    void *value;
    for (size_t i = 0; !best && map_next(&s->state.nodes, &i, NULL, &value);) {
        const char *name = ((const struct node *) value)->name;
        if (agents_conn(s->agents, name) && forward_is_scheduler_node(s, name)) best = name;
    }
    for (size_t i = 0; !best && !trusted && map_next(&s->state.nodes, &i, NULL, &value);) {
        const char *name = ((const struct node *) value)->name;
        if (agents_conn(s->agents, name)) best = name;
    }
    return best;
}

const char *forward_pick_scheduler_node(const struct sched *s) {
    return pick_connected_node(s, true);
}

/* Returns NODE or, for "", the client's node or any other. Fails STREAM and returns NULL if it is not connected. */
static const char *choose_node(const struct sched *s, struct bus_stream *stream, const char *node,
                               uint32_t method) {
    if (*node && agents_conn(s->agents, node)) return node;
    if (*node) {
        const struct node *n = state_node(&s->state, node);
        char down[TASK_REPORT_TEXT_MAX];
        if (n && task_report_node_down(n, clock_unix_ms(), down))
            bus_fail(stream, disconnected_error(n, method),
                     "node %s, so its containers and files are unreachable. Start the node; `orlop "
                     "status` shows what to do if it is lost",
                     down);
        else
            bus_fail(stream, n ? disconnected_error(n, method) : -ENOENT,
                     n ? "node %s is not connected: is its agent running?" : "no such node: %s",
                     node);
        return NULL;
    }
    const char *own = forward_local_node(s, stream);
    if (!own || !agents_conn(s->agents, own))
        own = pick_connected_node(s, node_method(method)->by == BY_TRUSTED_NODE);
    if (!own) fail_without_nodes(s, stream, method);
    return own;
}

/* Returns the stream to NODE that STREAM is relayed to, or NULL if STREAM has failed. */
static struct bus_stream *relay_to_node(struct sched *s, struct bus_stream *stream,
                                        const char *node, uint32_t method,
                                        const ProtobufCMessage *req) {
    struct bus_stream *out = NULL;
    int r = node ? node_call_relay_client(s, node, method, req, stream, &out) : 0;
    if (r < 0) bus_fail(stream, r, "too many open requests to the node; retry");
    return out;
}

void forward_to_node(struct sched *s, struct bus_stream *stream, const char *node, uint32_t method,
                     const ProtobufCMessage *req) {
    (void) relay_to_node(s, stream, choose_node(s, stream, node, method), method, req);
}

struct listener {
    forward_observer heard;
    void *ctx;
    char node[CHECK_NAME_MAX + 1];
};

static void on_observed_data(void *ctx, struct bus_stream *, const uint8_t *body, size_t len) {
    struct listener *l = ctx;
    l->heard(l->ctx, l->node, body, len);
}

static void on_observed_close(void *ctx, struct bus_stream *, const struct err *err) {
    struct listener *l = ctx;
    (void) err;
    l->heard(l->ctx, l->node, NULL, 0);
    mem_free(l);
}

void forward_observed(struct sched *s, struct bus_stream *stream, const char *node, uint32_t method,
                      const ProtobufCMessage *req, forward_observer heard, void *ctx) {
    static const struct bus_stream_ops ops = {.data = on_observed_data,
                                              .closed = on_observed_close};
    struct listener *l = mem_alloc(sizeof *l);
    node = choose_node(s, stream, node, method);
    struct bus_stream *out = relay_to_node(s, stream, node, method, req);
    if (!out || !l) {
        heard(ctx, "", NULL, 0); /* without memory, the request continues unobserved */
        mem_free(l);
        return;
    }
    *l = (struct listener){.heard = heard, .ctx = ctx};
    snprintf(l->node, sizeof l->node, "%s", node);
    bus_observe(out, &ops, l);
}

/* --- all nodes ------------------------------------------------------------------------------- */

/* A worker node's part of a list. */
struct part {
    ProtobufCMessage *one;
    const char *node;
    size_t bytes; /* at most */
};

/* The memory that a round has charged for an untrusted node's response. */
struct kept {
    struct kept *next;
    size_t bytes;
    char key[TENANT_NAME_MAX + CHECK_NAME_MAX + 2]; /* in sched.rounds_bytes */
};

struct round {
    struct sched *sched;
    struct bus_stream *client; /* NULL once the client has disconnected or has its response */
    bool all;                  /* false if the client selected a node */
    uint32_t method;
    const struct fanout_ops *kind;
    struct fanout_ops unmerged; /* replaces KIND in a cluster of one node */
    fanout_cb then;             /* NULL: respond to the client */
    void *ctx;
    const char *by;     /* the first node that succeeded */
    struct arena arena; /* owns the request, node names and responses */
    ProtobufCMessage *req, *sum;
    const char **nodes;
    size_t n, next, answers;
    struct map seen;
    struct err err; /* the most relevant error */
    struct node_call *calls[FANOUT_CONCURRENCY];
    bool has_timeouts;
    char silent[CHECK_NAME_MAX + 1]; /* a node that timed out */
    const char *missed;              /* a node that is up, but had no session when its turn came */
    const char *down;                /* one of the N_DOWN nodes that are down */
    size_t n_down;
    struct err left_out; /* a worker node's error that does not fail the request */
    struct part *parts;  /* merged last, when the remaining space is known */
    size_t n_parts;
    char warning[ERR_TEXT_MAX]; /* the response's `left_out` */
    struct kept *kept;
    struct fair_share
        share; /* held for a tenant's list or a viewer; `app` also names who pays for CPU time */
};

/* Returns M's string field NAME, or NULL. */
static char **string_field(const ProtobufCMessage *m, const char *name) {
    const ProtobufCFieldDescriptor *f =
        protobuf_c_message_descriptor_get_field_by_name(m->descriptor, name);
    bool is = f && f->type == PROTOBUF_C_TYPE_STRING && f->label != PROTOBUF_C_LABEL_REPEATED;
    return is ? (char **) ((uintptr_t) m + f->offset) : NULL;
}

static void release_response_memory(struct round *r) {
    struct map *all = &r->sched->rounds_bytes;
    for (const struct kept *k = r->kept; k; k = k->next) {
        uintptr_t left = (uintptr_t) map_get(all, k->key) - k->bytes;
        if (left)
            ensure(map_set(all, k->key, (void *) left) ==
                   0); /* the key exists, so this allocates nothing */
        else
            (void) map_del(all, k->key);
    }
    if (!map_len(all)) map_fini(all);
}

static void round_free(struct round *r) {
    node_calls_cancel(r->calls, FANOUT_CONCURRENCY);
    fair_share_release(&r->share);
    release_response_memory(r);
    map_fini(&r->seen);
    arena_fini(&r->arena);
    mem_free(r);
}

/* Whether NODE is a worker node that the client did not select. It may be compromised. */
static bool is_untrusted(const struct round *r, const char *node) {
    return r->all && !forward_is_scheduler_node(r->sched, node);
}

/* The node lacks the object, or has disconnected. */
static bool is_not_found_or_disconnected(int code) {
    return code == -ENOENT || code == -ECONNRESET || code == -ENOTCONN;
}

/* Any other error takes precedence over "not found". */
static void keep_most_relevant_error(struct round *r, const struct err *err) {
    if (!err->code || (r->err.code && is_not_found_or_disconnected(err->code))) return;
    if (!r->err.code || is_not_found_or_disconnected(r->err.code)) r->err = *err;
}

/* A worker node's error fails a write, which is then incomplete. A read returns the other nodes' results. */
static void record_node_error(struct round *r, const char *node, const struct err *err) {
    struct err named = {0};
    if (!err->code || is_not_found_or_disconnected(err->code) || !is_untrusted(r, node)) {
        keep_most_relevant_error(r, err);
        return;
    }
    (void) err_say(&named, err->code, "node %s: %s", node, err->text);
    if (node_method(r->method)->effect == METHOD_WRITES) {
        keep_most_relevant_error(r, &named);
        return;
    }
    log_warn("route.left_out", "node=\"%s\" method=%u error=%d", node, r->method, err->code);
    r->left_out = named;
}

/* Recorded at once, because the node can reconnect before the other nodes have responded. */
static int record_disconnected_node(struct round *r, const char *node) {
    const struct node *n = state_node(&r->sched->state, node);
    if (!r->all || !n) return 0;
    const char **first = n->up ? &r->missed : &r->down;
    r->n_down += !n->up;
    if (!*first) *first = arena_strdup(&r->arena, node);
    return *first ? 0 : err_say(&r->err, -ENOMEM, "out of memory");
}

/* A false "not found" would make the client pull an image, possibly a newer one, that a node already has. */
static bool fail_if_node_missing(struct round *r) {
    if (!r->missed || r->answers || (r->err.code && !is_not_found_or_disconnected(r->err.code)))
        return false;
    (void) err_say(&r->err, -EAGAIN,
                   "not found on any connected node, and %s has not reconnected yet; retry",
                   r->missed);
    return true;
}

/* Adds the nodes that gave no usable response to the error, because they may have the object. */
static void explain_missing_nodes(struct round *r) {
    const struct err others = r->err;
    if (r->left_out.code && !others.code && !r->answers) {
        r->err = r->left_out;
        return;
    }
    if (r->left_out.code && others.code == -ENOENT)
        (void) err_say(&r->err, others.code, "%s; %s", others.text, r->left_out.text);
    if (*r->silent && !others.code && !r->answers)
        (void) err_say(&r->err, -ENOTCONN, "node %s is not responding", r->silent);
    if (*r->silent && others.code == -ENOENT)
        (void) err_say(&r->err, others.code, "%s; node %s is not responding", others.text,
                       r->silent);
}

void *fanout_grow_array(struct arena *a, const void *list, size_t n, size_t n_more) {
    void **v = arena_alloc(a, (n + n_more + 1) * sizeof *v);
    if (v && n) memcpy(v, list, n * sizeof *v);
    return v;
}

/* An upper bound after merging, which may add the node's name to each row. */
static size_t max_bytes_after_merge(const ProtobufCMessage *one, const char *node) {
    enum { AROUND_NAME = 8 };
    size_t rows = 0;
    for (unsigned i = 0; i < one->descriptor->n_fields; i++) {
        const ProtobufCFieldDescriptor *f = &one->descriptor->fields[i];
        if (f->label == PROTOBUF_C_LABEL_REPEATED)
            rows += *(const size_t *) ((uintptr_t) one + f->quantifier_offset);
    }
    return protobuf_c_message_get_packed_size(one) + rows * (strlen(node) + AROUND_NAME);
}

static int by_bytes(const void *a, const void *b) {
    size_t x = ((const struct part *) a)->bytes, y = ((const struct part *) b)->bytes;
    return (x > y) - (x < y);
}

/* Merges the smallest first, and omits large parts that no longer fit. Too many small ones fail the whole list. */
static int merge_worker_responses(struct round *r) {
    int e = 0;
    qsort(r->parts, r->n_parts, sizeof *r->parts, by_bytes);
    for (const struct part *p = r->parts; !e && p < r->parts + r->n_parts; p++) {
        if (p->bytes <= PART_SMALL_BYTES ||
            protobuf_c_message_get_packed_size(r->sum) + p->bytes <= LIST_BYTES)
            e = r->kind->merge(&r->arena, &r->seen, r->sum, p->one, p->node);
        else
            record_node_error(
                r, p->node,
                &(struct err){.code = -EFBIG, .text = "its response is too large to list"});
    }
    return e;
}

/* Returns why a list is incomplete, or "". Tenants may not list nodes, so they get no names of unreachable ones. */
static char *describe_left_out(struct round *r) {
    char **tenant = string_field(r->req, "tenant"), *ret = r->warning;
    const char *node = r->down ? r->down : *r->silent ? r->silent : r->missed;
    const char *state = r->down ? "down" : "not responding";
    if (r->left_out.code || !node)
        snprintf(ret, ERR_TEXT_MAX, "%s", r->left_out.text);
    else if (tenant && **tenant)
        snprintf(ret, ERR_TEXT_MAX, "a node is %s", state);
    else if (r->n_down > 1)
        snprintf(ret, ERR_TEXT_MAX, "%zu nodes are down, including %s", r->n_down, node);
    else
        snprintf(ret, ERR_TEXT_MAX, "node %s is %s", node, state);
    return ret;
}

static void respond_with_merged_result(struct round *r, struct bus_stream *client) {
    char **left_out = string_field(r->sum, "left_out");
    if (merge_worker_responses(r) < 0) (void) err_say(&r->err, -ENOMEM, "out of memory");
    if (left_out) *left_out = describe_left_out(r);
    explain_missing_nodes(r);
    bool failed = r->err.code && (!is_not_found_or_disconnected(r->err.code) || !r->answers);
    bool absent = failed && is_not_found_or_disconnected(r->err.code);
    if (fail_if_node_missing(r)) failed = true;
    if (absent && r->kind->nobody && r->kind->nobody(r->sched, client, r->req, &r->err)) return;
    int e = !failed && r->kind->finish ? r->kind->finish(r->sched, &r->arena, r->sum) : 0;
    if (!failed && e >= 0 && r->kind->mark) e = r->kind->mark(r->sched, r->req, r->sum);
    if (failed)
        bus_fail(client, r->err.code, "%s", r->err.text);
    else if (e < 0)
        bus_fail(client, e, "out of memory");
    else
        bus_respond_pb(client, r->sum);
}

static struct err why_inconclusive(const struct round *r) {
    struct err why =
        r->err.code && !is_not_found_or_disconnected(r->err.code) ? r->err : r->left_out;
    if (!why.code && *r->silent)
        (void) err_say(&why, -ENOTCONN, "node %s is not responding", r->silent);
    return why;
}

static void finish_round(struct round *r) {
    struct bus_stream *client = r->client;
    r->client = NULL;
    bus_stream_accept(client, &no_callbacks, NULL);
    if (!r->then) {
        respond_with_merged_result(r, client);
    } else if (r->kind->first && fail_if_node_missing(r)) {
        bus_fail(client, r->err.code, "%s", r->err.text);
        r->then(r->ctx, NULL, &(struct fanout_result){0});
    } else {
        r->then(r->ctx, client,
                &(struct fanout_result){r->by, r->sum, r->err, why_inconclusive(r)});
    }
}

/* Decodes into a separate arena, so that an oversized response cannot exhaust the round's. 0: malformed or too large. */
static size_t decoded_bytes(const struct round *r, const uint8_t *body, size_t len) {
    SCOPED_ARENA(trial, WORKER_BUDGET_BYTES);
    size_t bytes = arena_unpack(&trial, r->kind->answer, body, len) ? trial.used : 0;
    return bytes;
}

/* A compromised node can hold rounds open, and start more through a container's docker.sock. So its responses count across
 * all rounds. They count per client, so that one client cannot make the node disappear from the lists of others. */
static int charge_response(struct round *r, const char *node, const uint8_t *body, size_t len,
                           struct err *why) {
    struct map *all = &r->sched->rounds_bytes;
    struct kept *k = arena_alloc(&r->arena, sizeof *k);
    if (!k) return err_say(why, -ENOMEM, "out of memory");
    snprintf(k->key, sizeof k->key, "%.*s/%.*s", TENANT_NAME_MAX, r->share.app, CHECK_NAME_MAX,
             node);
    uintptr_t before = (uintptr_t) map_get(all, k->key);
    if (before >= WORKER_BUDGET_BYTES)
        return err_say(why, -EAGAIN, "too many of its responses are buffered; retry");
    k->bytes = decoded_bytes(r, body, len);
    if (!k->bytes) return err_say(why, -EBADMSG, "malformed response");
    if (map_set(all, k->key, (void *) (before + k->bytes)) < 0)
        return err_say(why, -ENOMEM, "out of memory");
    k->next = r->kept;
    r->kept = k;
    return 0;
}

static void add_response(struct round *r, const char *node, const uint8_t *body, size_t len) {
    bool untrusted = is_untrusted(r, node);
    struct err why = {0};
    if (len && !forward_is_scheduler_node(r->sched, node) &&
        charge_response(r, node, body, len, &why) < 0) {
        record_node_error(r, node, &why);
        return;
    }
    node = arena_strdup(&r->arena, node); /* the merged response refers to it */
    ProtobufCMessage *one = node ? arena_unpack(&r->arena, r->kind->answer, body, len) : NULL;
    int e = one ? 0 : -ENOMEM;
    if (one && r->kind->counts && !r->kind->counts(r->sched, r->req, one, node)) {
        struct err none = {0};
        (void) err_say(&none, -ENOENT, "the response of %s contradicts the cluster state", node);
        keep_most_relevant_error(r, &none);
        return;
    }
    if (one && untrusted && r->kind->sift) r->kind->sift(r->sched, r->req, one, node);
    if (one && r->kind->narrow) r->kind->narrow(r->req, one);
    if (one && r->kind->first)
        r->sum = one;
    else if (one && r->kind->merge && untrusted && node_method(r->method)->effect != METHOD_WRITES)
        r->parts[r->n_parts++] = (struct part){one, node, max_bytes_after_merge(one, node)};
    else if (one && r->kind->merge)
        e = r->kind->merge(&r->arena, &r->seen, r->sum, one, node);
    r->answers++;
    if (!r->by || (!untrusted && !forward_is_scheduler_node(r->sched, r->by))) r->by = node;
    if (!e && r->kind->done) r->kind->done(r->sched, r->req, one, node);
    if (e) (void) err_say(&r->err, e, "out of memory");
    if (r->kind->first || e) {
        r->err = e ? r->err : (struct err){0};
        finish_round(r);
    }
}

static void on_response(void *ctx, struct node_call *call, const uint8_t *body, size_t len) {
    struct round *r = ctx;
    struct cpu_budget_work work;
    if (!r->client) return;
    cpu_budget_begin(&work, r->share.app);
    add_response(r, call->node, body, len);
    cpu_budget_end(r->sched, &work, CPU_BUDGET_REQUESTS);
    if (!r->client) round_free(r);
}

static bool method_has_short_timeout(const struct round *r) {
    return node_method(r->method)->node == NODE_QUICK;
}

/* A timeout of a quick method counts as a disconnection. For a slow one, the client must learn that
 * the work may not be done. */
static void handle_failed_node_call(struct round *r, const struct node_call *call,
                                    const struct err *err) {
    /* A worker node could respond with ECONNRESET for ever, and so block all pulls. */
    if (!agents_conn(r->sched->agents, call->node) ||
        (err->code == -ECONNRESET && !is_untrusted(r, call->node)))
        (void) record_disconnected_node(r, call->node);
    if (call->timed_out && method_has_short_timeout(r)) {
        snprintf(r->silent, sizeof r->silent, "%s", call->node);
    } else if (err->code == -ENOENT && r->kind->lacks &&
               r->kind->lacks(r->sched, r->req, call->node)) {
        r->answers++;
        r->kind->done(r->sched, r->req, NULL, call->node);
    } else if (!call->timed_out || !call->responses) {
        record_node_error(r, call->node, err);
    }
}

static node_calls_next call_next_node;

/* May free R. If one response suffices, the first node is queried alone. */
static void advance_round(struct round *r) {
    if (r->kind->first && !r->next && call_next_node(r, &r->calls[0]) && r->calls[0]) return;
    if (node_calls_start_in_free_slots(r->calls, FANOUT_CONCURRENCY, call_next_node, r)) return;
    if (r->client) finish_round(r);
    round_free(r);
}

static void on_node_done(void *ctx, const struct node_call *call, const struct err *err) {
    struct round *r = ctx;
    struct sched *s = r->sched;
    struct cpu_budget_work work;
    if (r->client && err->code != -ECANCELED) handle_failed_node_call(r, call, err);
    cpu_budget_begin(&work, r->share.app);
    advance_round(r);
    cpu_budget_end(s, &work, CPU_BUDGET_REQUESTS);
}

static bool call_next_node(void *ctx, struct node_call **handle) {
    static const struct node_call_ops ops = {.encoded = on_response, .done = on_node_done};
    struct round *r = ctx;
    if (!r->client || r->next == r->n) return false;
    const char *node = r->nodes[r->next++];
    int e = node_call_start(r->sched, node, r->method, r->req, &ops, r, handle);
    if (e == 0 && r->has_timeouts && (method_has_short_timeout(r) || is_untrusted(r, node)))
        node_call_set_timeout(r->sched, *handle,
                              method_has_short_timeout(r) ? FANOUT_QUICK_MS : FANOUT_SLOW_MS);
    if (e == -ENOTCONN)
        (void) record_disconnected_node(r, node);
    else if (e < 0)
        record_node_error(r, node,
                          &(struct err){.code = e == -EFBIG ? e : -EAGAIN,
                                        .text = "the request cannot be sent to the node"});
    return true;
}

/* The pending calls continue, so that they still count against the client's limits. */
static void client_gone(void *ctx, struct bus_stream *, const struct err *err) {
    struct round *r = ctx;
    (void) err;
    r->client = NULL;
    if (r->then) r->then(r->ctx, NULL, &(struct fanout_result){0});
}

/* Lists the node ONLY or, if that is NULL, all connected nodes, starting with HERE. */
static int list_nodes(struct round *r, const char *only, const char *here) {
    size_t most = only ? 1 : map_len(&r->sched->state.nodes);
    void *value;
    r->nodes = arena_alloc(&r->arena, (most + 1) * sizeof *r->nodes);
    r->parts = arena_alloc(&r->arena, (most + 1) * sizeof *r->parts);
    if (!r->nodes || !r->parts) return -ENOMEM;
    if (only) here = only;
    if (here) r->nodes[r->n++] = arena_strdup(&r->arena, here);
    for (size_t i = 0; !only && map_next(&r->sched->state.nodes, &i, NULL, &value);) {
        const char *name = ((const struct node *) value)->name;
        if (here && str_eq(name, here)) continue;
        if (agents_conn(r->sched->agents, name))
            r->nodes[r->n++] = arena_strdup(&r->arena, name);
        else if (record_disconnected_node(r, name) < 0)
            return -ENOMEM;
    }
    for (size_t i = 0; i < r->n; i++)
        if (!r->nodes[i]) return -ENOMEM;
    return 0;
}

static int prepare_round(struct round *r, const ProtobufCMessage *req, const char *only,
                         const char *here) {
    arena_init(&r->arena, ANSWERS_BUDGET_BYTES);
    r->req = arena_copy(&r->arena, req);
    r->sum = arena_alloc(&r->arena, r->kind->answer->sizeof_message);
    if (!r->req || !r->sum) return -ENOMEM;
    protobuf_c_message_init(r->kind->answer, r->sum);
    return list_nodes(r, only, here);
}

/* Applies the limits of the tenant OF. Fails STREAM if it returns false. */
static bool admit_tenant(const struct sched *s, struct bus_stream *stream,
                         const ProtobufCMessage *req, const char *of, bool is_list) {
    size_t most = is_list ? FANOUT_TENANT_LIST_BYTES : FANOUT_TENANT_BYTES;
    if (protobuf_c_message_get_packed_size(req) > most)
        bus_fail(stream, -E2BIG, "a tenant's request to all nodes is limited to %zu KiB",
                 most >> 10);
    else if (is_list && !fair_share_is_free(&s->rounds, of, FANOUT_LISTS_MAX, FANOUT_TENANT_LISTS))
        bus_fail(stream, -EAGAIN, "too many concurrent cluster-wide list requests; retry");
    else
        return true;
    return false;
}

/* Applies the limits of viewers and non-tenant containers. RET receives the name of their shared limit. */
static bool admit_viewer(const struct round *how, struct bus_stream *stream,
                         char ret[static TENANT_NAME_MAX]) {
    bool quick = method_has_short_timeout(how);
    size_t most = quick ? FANOUT_VIEWER_QUICK : FANOUT_VIEWER_SLOW;
    snprintf(ret, TENANT_NAME_MAX, "%s", quick ? "quick" : "slow");
    if (fair_share_count(&how->sched->rounds, ret).app < most) return true;
    bus_fail(stream, -EAGAIN, "too many cluster-wide requests from viewers and containers; retry");
    return false;
}

/* HOW has the round's initial values. Queries the node ONLY or, if that is NULL, all nodes, starting with HERE. */
static void start_round(const struct round *how, struct bus_stream *stream,
                        const ProtobufCMessage *req, const char *only, const char *here) {
    static const struct bus_stream_ops ops = {.closed = client_gone};
    char **tenant = string_field(req, "tenant"), of[TENANT_NAME_MAX + 1] = "";
    if (tenant && *sched_payer(how->sched, *tenant))
        snprintf(of, sizeof of, "%.*s@", TENANT_NAME_MAX - 1, *tenant);
    bool is_list = *of && how->kind->merge; /* a list buffers every node's response */
    bool viewer = how->sched->for_onlooker;
    if (viewer ? !admit_viewer(how, stream, of)
               : *of && !admit_tenant(how->sched, stream, req, of, is_list)) {
        if (how->then) how->then(how->ctx, NULL, &(struct fanout_result){0});
        return;
    }
    if (!here || !agents_conn(how->sched->agents, here))
        here = forward_local_node(how->sched, stream);
    if (here && !agents_conn(how->sched->agents, here)) here = NULL;
    struct round *r = mem_zalloc(sizeof *r);
    if (r) *r = *how;
    if (r && how->kind == &how->unmerged) r->kind = &r->unmerged;
    if (!r || prepare_round(r, req, only, here) < 0) {
        if (r) arena_fini(&r->arena);
        mem_free(r);
        bus_fail(stream, -ENOMEM, "out of memory");
        if (how->then) how->then(how->ctx, NULL, &(struct fanout_result){0});
        return;
    }
    fair_share_take(&r->sched->rounds, &r->share, of);
    if (!is_list && !viewer) fair_share_release(&r->share);
    r->client = stream;
    r->has_timeouts = viewer || r->kind != &r->unmerged; /* a single node delays no others */
    bus_stream_accept(stream, &ops, r);
    advance_round(r);
}

void fanout_all_starting_with(struct sched *s, struct bus_stream *stream, const char *node,
                              uint32_t method, const ProtobufCMessage *req,
                              const struct fanout_ops *kind) {
    struct round how = {.sched = s, .all = true, .method = method, .kind = kind};
    bool alone = map_len(&s->state.nodes) <= 1 && !kind->done && !kind->narrow;
    how.unmerged = (struct fanout_ops){.answer = kind->answer, .first = true, .mark = kind->mark};
    if (alone) how.kind = &how.unmerged; /* nothing to merge */
    if (alone && !kind->mark &&
        !s->for_onlooker) /* a relayed stream would escape the viewers' limit */
        forward_to_node(s, stream, "", method, req);
    else if (pick_connected_node(s, false))
        start_round(&how, stream, req, NULL, node);
    else
        fail_without_nodes(s, stream, method);
}

void fanout_all(struct sched *s, struct bus_stream *stream, uint32_t method,
                const ProtobufCMessage *req, const struct fanout_ops *kind) {
    fanout_all_starting_with(s, stream, NULL, method, req, kind);
}

void fanout_one(struct sched *s, struct bus_stream *stream, const char *node, uint32_t method,
                const ProtobufCMessage *req, const struct fanout_ops *kind) {
    const struct round how = {.sched = s, .method = method, .kind = kind};
    node = choose_node(s, stream, node, method);
    if (node) start_round(&how, stream, req, node, NULL);
}

void fanout_with_callback(struct sched *s, struct bus_stream *stream, const char *only,
                          uint32_t method, const ProtobufCMessage *req,
                          const struct fanout_ops *kind, fanout_cb then, void *ctx) {
    const struct round how = {
        .sched = s, .all = !only, .method = method, .kind = kind, .then = then, .ctx = ctx};
    if (pick_connected_node(s, false))
        start_round(&how, stream, req, only, NULL);
    else
        then(ctx, stream, &(struct fanout_result){0});
}
