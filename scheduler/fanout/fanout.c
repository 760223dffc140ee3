// SPDX-License-Identifier: Apache-2.0
#include "fanout.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#include "proto/base/clock.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/model/fair_share.h"
#include "proto/validate/check.h"
#include "scheduler/api/method.h"
#include "scheduler/api/task_report.h"
#include "scheduler/core/cpu_budget.h"
#include "scheduler/session/agents.h"
#include "scheduler/state/members.h"

enum {
    ANSWERS_BUDGET_BYTES = 128 << 20,
    PLAIN_BUDGET_BYTES = 32 << 20, /* of that, for one plain node */
    PART_SMALL_BYTES = 1 << 20,    /* of a list: such a one is not left out for its size */
    LIST_BYTES = BUS_FRAME_MAX - (256 << 10), /* route_kind.finish adds to it */
};

static const struct bus_stream_ops nobody = {0};

const char *forward_local_node(const struct sched *s, struct bus_stream *stream) {
    const struct bus_peer p = bus_conn_peer(bus_stream_conn(stream));
    if (p.role == ROLE_SCHEDULER) { /* it passes on what people ask on its machine */
        const struct node *n = state_node(&s->state, p.name);
        return n ? n->name : NULL;
    }
    return p.role == ROLE_NONE ? agents_own_node(s->agents) : NULL;
}

static const struct method *row_of(const struct sched *s, uint32_t method) {
    const struct method *m = method_find(s->methods, method);
    ensure(m && m->node != NODE_NONE);
    return m;
}

/* A node that is not there yet: we may have just started, or its agent has. Who asks tries again, but
 * for those whose input may be a pipe. */
static int unheard(const struct sched *s, const struct node *n, uint32_t method) {
    return n->up && row_of(s, method)->node != NODE_ONCE ? -EAGAIN : -ENOTCONN;
}

static void fail_unheard(const struct sched *s, struct bus_stream *stream, uint32_t method) {
    int code = -ENOTCONN;
    void *value;
    for (size_t i = 0; map_next(&s->state.nodes, &i, NULL, &value);)
        if (unheard(s, value, method) == -EAGAIN) code = -EAGAIN;
    bus_fail(stream, code, "no node is connected: is an agent running?");
}

/* --- one ------------------------------------------------------------------------------------- */

bool forward_is_trusted(const struct sched *s, const char *node) {
    const char *own = agents_own_node(s->agents);
    return (own && str_eq(own, node)) || state_member_on(&s->state, node);
}

/* For who is on no machine of ours: the leader's own node, one on another scheduler's machine, or, where it does no
 * harm, any. */
static const char *any_node(const struct sched *s, bool trusted) {
    const char *best = agents_own_node(s->agents);
    void *value;
    for (size_t i = 0; !best && map_next(&s->state.nodes, &i, NULL, &value);) {
        const char *name = ((const struct node *) value)->name;
        if (agents_conn(s->agents, name) && forward_is_trusted(s, name)) best = name;
    }
    for (size_t i = 0; !best && !trusted && map_next(&s->state.nodes, &i, NULL, &value);) {
        const char *name = ((const struct node *) value)->name;
        if (agents_conn(s->agents, name)) best = name;
    }
    return best;
}

const char *forward_trusted_node(const struct sched *s) {
    return any_node(s, true);
}

/* A node that is connected: NODE, or "": the client's own, else any. NULL: STREAM was told why. */
static const char *choose(const struct sched *s, struct bus_stream *stream, const char *node,
                          uint32_t method) {
    if (*node && agents_conn(s->agents, node)) return node;
    if (*node) {
        const struct node *n = state_node(&s->state, node);
        char down[TASK_REPORT_TEXT_MAX];
        if (n && task_report_down(n, clock_unix_ms(), down))
            bus_fail(stream, unheard(s, n, method),
                     "node %s, so its containers and files are unreachable. Start the node; `orlop "
                     "status` shows what to do if it is lost",
                     down);
        else
            bus_fail(stream, n ? unheard(s, n, method) : -ENOENT,
                     n ? "node %s is not connected: is its agent running?" : "no such node: %s",
                     node);
        return NULL;
    }
    const char *own = forward_local_node(s, stream);
    if (!own || !agents_conn(s->agents, own))
        own = any_node(s, row_of(s, method)->by == BY_TRUSTED_NODE);
    if (!own) fail_unheard(s, stream, method);
    return own;
}

/* STREAM and one to NODE (choose) are joined: the latter. NULL: STREAM was told why not. */
static struct bus_stream *join(struct sched *s, struct bus_stream *stream, const char *node,
                               uint32_t method, const ProtobufCMessage *req) {
    struct bus_stream *out;
    if (!node) return NULL;
    int r = bus_request_pb(agents_conn(s->agents, node), method, req, &nobody, NULL, &out);
    if (r < 0) {
        bus_fail(stream, r, "too many open requests to the node; retry");
        return NULL;
    }
    bus_stream_accept(stream, &nobody, NULL);
    bus_relay(stream, out);
    return out;
}

void forward_to_node(struct sched *s, struct bus_stream *stream, const char *node, uint32_t method,
                     const ProtobufCMessage *req) {
    (void) join(s, stream, choose(s, stream, node, method), method, req);
}

struct listener {
    forward_observer heard;
    void *ctx;
    char node[CHECK_NAME_MAX + 1];
};

static void on_heard(void *ctx, struct bus_stream *stream, const uint8_t *body, size_t len) {
    struct listener *l = ctx;
    (void) stream;
    l->heard(l->ctx, l->node, body, len);
}

static void on_silence(void *ctx, struct bus_stream *stream, const struct err *err) {
    struct listener *l = ctx;
    (void) stream;
    (void) err;
    l->heard(l->ctx, l->node, NULL, 0);
    mem_free(l);
}

void forward_observed(struct sched *s, struct bus_stream *stream, const char *node, uint32_t method,
                      const ProtobufCMessage *req, forward_observer heard, void *ctx) {
    static const struct bus_stream_ops ops = {.data = on_heard, .closed = on_silence};
    struct listener *l = mem_alloc(sizeof *l);
    node = choose(s, stream, node, method);
    struct bus_stream *out = join(s, stream, node, method, req);
    if (!out || !l) {
        heard(ctx, "", NULL, 0); /* without memory nobody listens */
        mem_free(l);
        return;
    }
    *l = (struct listener){.heard = heard, .ctx = ctx};
    snprintf(l->node, sizeof l->node, "%s", node);
    bus_observe(out, &ops, l);
}

/* --- all ------------------------------------------------------------------------------------- */

struct ask {
    struct round *round;
    struct bus_stream *stream; /* NULL: free */
    const char *node;
    int64_t since_ms;
    bool plain;    /* one among all that may have been taken over */
    bool answered; /* it has one answer */
};

/* What a plain node adds to a list. */
struct part {
    ProtobufCMessage *one;
    const char *node;
    size_t bytes; /* at most */
};

/* What a round keeps of the answer of a node that is not trusted. */
struct kept {
    struct kept *next;
    size_t bytes;
    char key[TENANT_NAME_MAX + CHECK_NAME_MAX + 2]; /* in sched.rounds_bytes */
};

struct round {
    struct sched *sched;
    struct bus_stream *client; /* NULL: gone, or served */
    bool all;                  /* not one that was named */
    uint32_t method;
    const struct fanout_ops *kind;
    struct fanout_ops as_it_is; /* KIND, where there is one node */
    fanout_cb then;             /* NULL: the client is answered */
    void *ctx;
    const char *by;     /* who has done it first */
    struct arena arena; /* the request, names of nodes, answers */
    ProtobufCMessage *req, *sum;
    const char **nodes;
    size_t n, next, open, answers;
    struct map seen;
    struct err err; /* the worst */
    struct ask asks[FANOUT_CONCURRENCY];
    const char *silent;  /* a node that is not waited for any more */
    uv_timer_t look;     /* for such ones */
    struct err left_out; /* what a plain node has failed with, where that fails nobody else */
    struct part *parts;  /* they come last, when it is known what fits */
    size_t n_parts;
    struct kept *kept;
    struct fair_share share; /* of a tenant's list or an onlooker; `app` says whose any round is */
};

/* M's text of that name; NULL: it has none. */
static char **text_of(const ProtobufCMessage *m, const char *name) {
    const ProtobufCFieldDescriptor *f =
        protobuf_c_message_descriptor_get_field_by_name(m->descriptor, name);
    bool is = f && f->type == PROTOBUF_C_TYPE_STRING && f->label != PROTOBUF_C_LABEL_REPEATED;
    return is ? (char **) ((uintptr_t) m + f->offset) : NULL;
}

static void go_on(struct round *r);

static void on_look_closed(uv_handle_t *h) {
    struct round *r = h->data;
    map_fini(&r->seen);
    arena_fini(&r->arena);
    mem_free(r);
}

static void forget_kept(struct round *r) {
    struct map *all = &r->sched->rounds_bytes;
    for (const struct kept *k = r->kept; k; k = k->next) {
        uintptr_t left = (uintptr_t) map_get(all, k->key) - k->bytes;
        if (left)
            ensure(map_set(all, k->key, (void *) left) == 0); /* it is there */
        else
            (void) map_del(all, k->key);
    }
    if (!map_len(all)) map_fini(all);
}

static void free_if_over(struct round *r) {
    uv_handle_t *look = (uv_handle_t *) &r->look;
    if (r->client || r->open || uv_is_closing(look)) return;
    fair_share_release(&r->share);
    forget_kept(r);
    uv_close(look, on_look_closed);
}

/* It has not what is asked for, or is gone itself. */
static bool is_absent(int code) {
    return code == -ENOENT || code == -ECONNRESET || code == -ENOTCONN;
}

/* That it is not there is no news while another has it. */
static void note_error(struct round *r, const struct err *err) {
    if (!err->code || (r->err.code && is_absent(err->code))) return;
    if (!r->err.code || is_absent(r->err.code)) r->err = *err;
}

/* What changes something has not been done everywhere then. Who only reads gets what the others have. */
static void note_error_of(const struct ask *a, const struct err *err) {
    struct round *r = a->round;
    struct err named = {0};
    if (!a->plain || !err->code || is_absent(err->code)) {
        note_error(r, err);
        return;
    }
    (void) err_say(&named, err->code, "node %s: %s", a->node, err->text);
    if (row_of(r->sched, r->method)->effect == METHOD_WRITES) {
        note_error(r, &named);
        return;
    }
    log_warn("route.left_out", "node=\"%s\" method=%u error=%d", a->node, r->method, err->code);
    r->left_out = named;
}

/* A node that was not asked, and is not known to be lost: after a restart they come one by one. */
static const struct node *is_awaited(const struct sched *s) {
    void *value;
    for (size_t i = 0; map_next(&s->state.nodes, &i, NULL, &value);) {
        const struct node *n = value;
        if (n->up && !agents_conn(s->agents, n->name)) return n;
    }
    return NULL;
}

/* Who asks for an image would pull it, maybe a newer one, although a node has it. */
static void wait_for_others(struct round *r) {
    const struct node *n = r->all && is_absent(r->err.code) ? is_awaited(r->sched) : NULL;
    if (n)
        (void) err_say(&r->err, -EAGAIN,
                       "not found on any connected node, and %s has not reconnected yet; retry",
                       n->name);
}

/* Whether that one has it is not known. */
static void tell_silent(struct round *r) {
    const struct err others = r->err;
    if (r->left_out.code && !others.code && !r->answers) {
        r->err = r->left_out;
        return;
    }
    if (r->left_out.code && others.code == -ENOENT)
        (void) err_say(&r->err, others.code, "%s; %s", others.text, r->left_out.text);
    if (r->silent && !others.code && !r->answers)
        (void) err_say(&r->err, -ENOTCONN, "node %s is not responding", r->silent);
    if (r->silent && others.code == -ENOENT)
        (void) err_say(&r->err, others.code, "%s; node %s is not responding", others.text,
                       r->silent);
}

/* Each row may get the name of its node. */
static size_t bytes_of(const ProtobufCMessage *one, const char *node) {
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

/* The smallest first. Where many small ones are too much, the list is refused as a whole. */
static int merge_parts(struct round *r) {
    int e = 0;
    qsort(r->parts, r->n_parts, sizeof *r->parts, by_bytes);
    for (const struct part *p = r->parts; !e && p < r->parts + r->n_parts; p++) {
        if (p->bytes <= PART_SMALL_BYTES ||
            protobuf_c_message_get_packed_size(r->sum) + p->bytes <= LIST_BYTES)
            e = r->kind->merge(&r->arena, &r->seen, r->sum, p->one, p->node);
        else
            note_error_of(
                &(struct ask){.round = r, .node = p->node, .plain = true},
                &(struct err){.code = -EFBIG, .text = "its response is too large to list"});
    }
    return e;
}

static void answer(struct round *r, struct bus_stream *client) {
    char **left_out = text_of(r->sum, "left_out");
    if (merge_parts(r) < 0) (void) err_say(&r->err, -ENOMEM, "out of memory");
    if (left_out) *left_out = r->left_out.text;
    tell_silent(r);
    bool failed = r->err.code && (!is_absent(r->err.code) || !r->answers);
    bool absent = failed && is_absent(r->err.code);
    if (failed) wait_for_others(r);
    if (absent && r->kind->nobody && r->kind->nobody(r->sched, client, r->req, &r->err)) return;
    int e = !failed && r->kind->finish ? r->kind->finish(r->sched, &r->arena, r->sum) : 0;
    if (!failed && e >= 0 && r->kind->mark) e = r->kind->mark(r->sched, r->sum);
    if (failed)
        bus_fail(client, r->err.code, "%s", r->err.text);
    else if (e < 0)
        bus_fail(client, e, "out of memory");
    else
        bus_respond_pb(client, r->sum);
}

static void serve(struct round *r) {
    struct bus_stream *client = r->client;
    r->client = NULL;
    bus_stream_accept(client, &nobody, NULL);
    if (r->then)
        r->then(r->ctx, client, &(struct fanout_result){r->by, r->sum, r->err});
    else
        answer(r, client);
    for (size_t i = 0; i < FANOUT_CONCURRENCY; i++)
        if (r->asks[i].stream) bus_cancel(r->asks[i].stream);
}

/* Tried apart: what it took of the round's memory would be missing for the others. 0: it cannot be read. */
static size_t bytes_when_read(const struct round *r, const uint8_t *body, size_t len) {
    struct arena trial;
    arena_init(&trial, PLAIN_BUDGET_BYTES);
    size_t bytes = arena_unpack(&trial, r->kind->answer, body, len) ? trial.used : 0;
    arena_fini(&trial);
    return bytes;
}

/* Such a node keeps a round open for as long as it may, and by a container's docker.sock it begins rounds itself. So its answers
 * are counted over all rounds; those of each asker apart, lest one has a node left out for the others. */
static int admit_answer(const struct ask *a, const uint8_t *body, size_t len, struct err *why) {
    struct round *r = a->round;
    struct map *all = &r->sched->rounds_bytes;
    struct kept *k = arena_alloc(&r->arena, sizeof *k);
    if (!k) return err_say(why, -ENOMEM, "out of memory");
    snprintf(k->key, sizeof k->key, "%.*s/%.*s", TENANT_NAME_MAX, r->share.app, CHECK_NAME_MAX,
             a->node);
    uintptr_t before = (uintptr_t) map_get(all, k->key);
    if (before >= PLAIN_BUDGET_BYTES)
        return err_say(why, -EAGAIN, "too many of its responses are buffered; retry");
    k->bytes = bytes_when_read(r, body, len);
    if (!k->bytes) return err_say(why, -EBADMSG, "malformed response");
    if (map_set(all, k->key, (void *) (before + k->bytes)) < 0)
        return err_say(why, -ENOMEM, "out of memory");
    k->next = r->kept;
    r->kept = k;
    return 0;
}

static void take_answer(struct ask *a, const uint8_t *body, size_t len) {
    struct round *r = a->round;
    struct err why = {0};
    if (len && !forward_is_trusted(r->sched, a->node) && admit_answer(a, body, len, &why) < 0) {
        note_error_of(a, &why);
        return;
    }
    ProtobufCMessage *one = arena_unpack(&r->arena, r->kind->answer, body, len);
    int e = one ? 0 : -ENOMEM;
    if (one && r->kind->counts && !r->kind->counts(r->sched, r->req, one, a->node)) {
        struct err none = {0};
        (void) err_say(&none, -ENOENT, "the response of %s contradicts the cluster state", a->node);
        note_error(r, &none);
        return;
    }
    if (one && a->plain && r->kind->sift) r->kind->sift(r->sched, r->req, one, a->node);
    if (one && r->kind->narrow) r->kind->narrow(r->req, one);
    if (one && r->kind->first)
        r->sum = one;
    else if (one && r->kind->merge && a->plain &&
             row_of(r->sched, r->method)->effect != METHOD_WRITES)
        r->parts[r->n_parts++] = (struct part){one, a->node, bytes_of(one, a->node)};
    else if (one && r->kind->merge)
        e = r->kind->merge(&r->arena, &r->seen, r->sum, one, a->node);
    r->answers++;
    if (!r->by || (!a->plain && !forward_is_trusted(r->sched, r->by))) r->by = a->node;
    if (!e && r->kind->done) r->kind->done(r->sched, r->req, one, a->node);
    if (e) (void) err_say(&r->err, e, "out of memory");
    if (r->kind->first || e) {
        r->err = e ? r->err : (struct err){0};
        serve(r);
    }
}

static void on_answer(void *ctx, struct bus_stream *stream, const uint8_t *body, size_t len) {
    struct ask *a = ctx;
    struct round *r = a->round;
    struct cpu_budget_work work;
    (void) stream;
    if (!r->client || a->answered) return;
    a->answered = true;
    cpu_budget_begin(&work, r->share.app);
    take_answer(a, body, len);
    cpu_budget_end(r->sched, &work, CPU_BUDGET_REQUESTS);
}

/* A node that is connected may never answer: it hangs, or somebody else has it. Its word is taken for that of one
 * whose connection has ended; but who has asked for work is told that it may not be done. */
static void look_for_silent(uv_timer_t *t) {
    struct round *r = t->data;
    int64_t now = clock_mono_ms();
    bool quick = row_of(r->sched, r->method)->node == NODE_QUICK;
    for (size_t i = 0; i < FANOUT_CONCURRENCY; i++) {
        struct ask *a = &r->asks[i];
        if (!a->stream || !(quick || a->plain)) continue;
        if (now - a->since_ms < (quick ? FANOUT_QUICK_MS : FANOUT_SLOW_MS)) continue;
        if (quick)
            r->silent = a->node;
        else if (!a->answered)
            note_error_of(a, &(struct err){.code = -ETIMEDOUT, .text = "not responding"});
        bus_cancel(a->stream);
    }
}

static void take_error(struct ask *a, const struct err *err) {
    struct round *r = a->round;
    if (err->code == -ENOENT && r->kind->lacks && r->kind->lacks(r->sched, r->req, a->node)) {
        r->answers++;
        r->kind->done(r->sched, r->req, NULL, a->node);
    } else {
        note_error_of(a, err);
    }
}

static void on_closed(void *ctx, struct bus_stream *stream, const struct err *err) {
    struct ask *a = ctx;
    struct round *r = a->round;
    struct cpu_budget_work work;
    (void) stream;
    a->stream = NULL;
    r->open--;
    if (r->client && err->code != -ECANCELED) take_error(a, err); /* that was us */
    cpu_budget_begin(&work, r->share.app);
    if (r->client) go_on(r);
    cpu_budget_end(r->sched, &work, CPU_BUDGET_REQUESTS);
    free_if_over(r);
}

static void ask(struct round *r, struct ask *a) {
    static const struct bus_stream_ops ops = {.data = on_answer, .closed = on_closed};
    const char *node = r->nodes[r->next++];
    struct bus_conn *c = agents_conn(r->sched->agents, node);
    *a = (struct ask){.round = r, .node = node, .since_ms = clock_mono_ms()};
    a->plain = r->all && !forward_is_trusted(r->sched, node);
    int e = c ? bus_request_pb(c, r->method, r->req, &ops, a, &a->stream) : -ENOTCONN;
    if (e == 0)
        r->open++;
    else if (e != -ENOTCONN)
        note_error_of(a, &(struct err){.code = e == -EFBIG ? e : -EAGAIN,
                                       .text = "the request cannot be sent to the node"});
}

/* Where one answer is enough, the first node is asked alone. */
static void go_on(struct round *r) {
    bool alone = r->kind->first && r->next <= 1 && r->open;
    for (size_t i = 0; i < FANOUT_CONCURRENCY && !alone; i++) {
        while (!r->asks[i].stream && r->next < r->n) ask(r, &r->asks[i]);
        alone = r->kind->first && r->next == 1 && r->open;
    }
    if (!r->open && r->client) serve(r);
}

static void client_gone(void *ctx, struct bus_stream *stream, const struct err *err) {
    struct round *r = ctx;
    (void) stream;
    (void) err;
    r->client = NULL;
    if (r->then) r->then(r->ctx, NULL, &(struct fanout_result){0});
    free_if_over(r);
}

/* ONLY, or all; the client's own first. */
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
        if ((here && str_eq(name, here)) || !agents_conn(r->sched->agents, name)) continue;
        r->nodes[r->n++] = arena_strdup(&r->arena, name);
    }
    for (size_t i = 0; i < r->n; i++)
        if (!r->nodes[i]) return -ENOMEM;
    return 0;
}

static int prepare(struct round *r, const ProtobufCMessage *req, const char *only,
                   const char *here) {
    arena_init(&r->arena, ANSWERS_BUDGET_BYTES);
    r->req = arena_copy(&r->arena, req);
    r->sum = arena_alloc(&r->arena, r->kind->answer->sizeof_message);
    if (!r->req || !r->sum) return -ENOMEM;
    protobuf_c_message_init(r->kind->answer, r->sum);
    return list_nodes(r, only, here);
}

/* For the tenant OF. False: STREAM was told why not. */
static bool admits(const struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req,
                   const char *of, bool is_list) {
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

/* RET: under which name its place is counted. False: STREAM was told that there is none. */
static bool admits_onlooker(const struct round *how, struct bus_stream *stream,
                            char ret[static TENANT_NAME_MAX]) {
    bool quick = row_of(how->sched, how->method)->node == NODE_QUICK;
    size_t most = quick ? FANOUT_VIEWER_QUICK : FANOUT_VIEWER_SLOW;
    snprintf(ret, TENANT_NAME_MAX, "%s", quick ? "quick" : "slow");
    if (fair_share_count(&how->sched->rounds, ret).app < most) return true;
    bus_fail(stream, -EAGAIN, "too many cluster-wide requests from viewers and containers; retry");
    return false;
}

/* HOW: all that the round begins with. ONLY: one node; else HERE, if it is connected, is asked first. */
static void begin(const struct round *how, struct bus_stream *stream, const ProtobufCMessage *req,
                  const char *only, const char *here) {
    static const struct bus_stream_ops ops = {.closed = client_gone};
    char **tenant = text_of(req, "tenant"), of[TENANT_NAME_MAX + 1] = "";
    if (tenant && *sched_payer(how->sched, *tenant))
        snprintf(of, sizeof of, "%.*s@", TENANT_NAME_MAX - 1, *tenant);
    bool is_list = *of && how->kind->merge; /* it keeps what all have said until the last one has */
    bool onlooker = how->sched->for_onlooker;
    if (onlooker ? !admits_onlooker(how, stream, of)
                 : *of && !admits(how->sched, stream, req, of, is_list)) {
        if (how->then) how->then(how->ctx, NULL, &(struct fanout_result){0});
        return;
    }
    if (!here || !agents_conn(how->sched->agents, here))
        here = forward_local_node(how->sched, stream);
    if (here && !agents_conn(how->sched->agents, here)) here = NULL;
    struct round *r = mem_zalloc(sizeof *r);
    if (r) *r = *how;
    if (r && how->kind == &how->as_it_is) r->kind = &r->as_it_is;
    if (!r || prepare(r, req, only, here) < 0) {
        if (r) arena_fini(&r->arena);
        mem_free(r);
        bus_fail(stream, -ENOMEM, "out of memory");
        if (how->then) how->then(how->ctx, NULL, &(struct fanout_result){0});
        return;
    }
    fair_share_take(&r->sched->rounds, &r->share, of);
    if (!is_list && !onlooker) fair_share_release(&r->share);
    r->client = stream;
    r->look.data = r;
    (void) uv_timer_init(r->sched->loop, &r->look); /* cannot fail, nor can its start */
    if (onlooker || r->kind != &r->as_it_is)        /* the only node holds up no others' answers */
        (void) uv_timer_start(&r->look, look_for_silent, FANOUT_QUICK_MS, FANOUT_QUICK_MS / 10);
    bus_stream_accept(stream, &ops, r);
    go_on(r);
    free_if_over(r);
}

void fanout_all_from(struct sched *s, struct bus_stream *stream, const char *node, uint32_t method,
                     const ProtobufCMessage *req, const struct fanout_ops *kind) {
    struct round how = {.sched = s, .all = true, .method = method, .kind = kind};
    bool alone = map_len(&s->state.nodes) <= 1 && !kind->done && !kind->narrow;
    how.as_it_is = (struct fanout_ops){.answer = kind->answer, .first = true, .mark = kind->mark};
    if (alone) how.kind = &how.as_it_is;          /* its answer is the answer */
    if (alone && !kind->mark && !s->for_onlooker) /* joined streams are counted nowhere */
        forward_to_node(s, stream, "", method, req);
    else if (any_node(s, false))
        begin(&how, stream, req, NULL, node);
    else
        fail_unheard(s, stream, method);
}

void fanout_all(struct sched *s, struct bus_stream *stream, uint32_t method,
                const ProtobufCMessage *req, const struct fanout_ops *kind) {
    fanout_all_from(s, stream, NULL, method, req, kind);
}

void fanout_one(struct sched *s, struct bus_stream *stream, const char *node, uint32_t method,
                const ProtobufCMessage *req, const struct fanout_ops *kind) {
    const struct round how = {.sched = s, .method = method, .kind = kind};
    node = choose(s, stream, node, method);
    if (node) begin(&how, stream, req, node, NULL);
}

void fanout_then(struct sched *s, struct bus_stream *stream, const char *only, uint32_t method,
                 const ProtobufCMessage *req, const struct fanout_ops *kind, fanout_cb then,
                 void *ctx) {
    const struct round how = {
        .sched = s, .all = !only, .method = method, .kind = kind, .then = then, .ctx = ctx};
    if (any_node(s, false))
        begin(&how, stream, req, only, NULL);
    else
        then(ctx, stream, &(struct fanout_result){0});
}
