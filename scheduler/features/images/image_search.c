// SPDX-License-Identifier: Apache-2.0
#include "image_search.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "bus.pb-c.h"
#include "proto/base/mem.h"
#include "scheduler/session/agents.h"

enum { NODE_MAX = 65 };

struct ask {
    struct image_search *find;
    struct bus_stream *stream; /* NULL: it has answered */
    char node[NODE_MAX];
};

struct image_search {
    struct sched *sched;
    const struct bus_conn *except;
    const struct image_search_ops *ops; /* NULL: nobody wants to know any more */
    void *ctx;
    char digest[IMAGE_SEARCH_DIGEST_MAX];
    char last[NODE_MAX];
    struct ask asks[IMAGE_SEARCH_AT_ONCE];
    unsigned open;
    uv_timer_t silence; /* of those who are asked now */
};

static struct bus_conn *conn_of(const struct image_search *f, const char *node) {
    struct bus_conn *c = agents_conn(f->sched->agents, node);
    return c == f->except ? NULL : c;
}

static void on_has_it(void *ctx, struct bus_stream *stream, const uint8_t *body, size_t len) {
    struct ask *a = ctx;
    struct image_search *f = a->find;
    (void) stream;
    (void) body;
    (void) len;
    if (f->ops && conn_of(f, a->node) && f->ops->found(f->ctx, a->node)) image_search_stop(f);
}

static void ask_more(struct image_search *f);

static void on_timer_closed(uv_handle_t *h) {
    mem_free(h->data);
}

static void find_free(struct image_search *f) {
    uv_close((uv_handle_t *) &f->silence, on_timer_closed);
}

static void cancel_all(struct image_search *f) {
    for (size_t i = 0; i < IMAGE_SEARCH_AT_ONCE; i++)
        if (f->asks[i].stream) bus_cancel(f->asks[i].stream);
}

static void on_silence(uv_timer_t *t) {
    cancel_all(t->data);
}

static void on_answered(void *ctx, struct bus_stream *stream, const struct err *err) {
    struct ask *a = ctx;
    struct image_search *f = a->find;
    (void) stream;
    (void) err;
    a->stream = NULL;
    if (--f->open) return;
    if (f->ops) ask_more(f);
    if (f->open) return;
    if (f->ops) f->ops->over(f->ctx);
    find_free(f);
}

static bool ask(struct image_search *f, struct ask *a, const char *name) {
    static const struct bus_stream_ops ops = {.data = on_has_it, .closed = on_answered};
    Orlop__ImageRef ref = ORLOP__IMAGE_REF__INIT;
    ref.name = f->digest;
    a->find = f;
    snprintf(a->node, sizeof a->node, "%s", name);
    return bus_request_pb(conn_of(f, name), ORLOP__METHOD__IMAGE_RESOLVE, &ref.base, &ops, a,
                          &a->stream) == 0;
}

/* The next one that is connected; NULL: that was all. */
static const struct node *next_node(const struct image_search *f) {
    const struct node *next = NULL;
    void *value;
    for (size_t i = 0; map_next(&f->sched->state.nodes, &i, NULL, &value);) {
        const struct node *n = value;
        if (strcmp(n->name, f->last) > 0 && (!next || strcmp(n->name, next->name) < 0) &&
            conn_of(f, n->name))
            next = n;
    }
    return next;
}

static void ask_more(struct image_search *f) {
    const struct node *n;
    while (f->open < IMAGE_SEARCH_AT_ONCE && (n = next_node(f))) {
        snprintf(f->last, sizeof f->last, "%s", n->name);
        if (ask(f, &f->asks[f->open], n->name)) f->open++;
    }
    (void) uv_timer_start(&f->silence, on_silence, IMAGE_SEARCH_TIMEOUT_MS, 0);
}

int image_search_begin(struct sched *s, const char *digest, const struct bus_conn *except,
                       const struct image_search_ops *ops, void *ctx, struct image_search **ret) {
    struct image_search *f =
        strlen(digest) < IMAGE_SEARCH_DIGEST_MAX ? mem_zalloc(sizeof *f) : NULL;
    if (!f) return -ENOMEM;
    *f = (struct image_search){.sched = s, .except = except, .ops = ops, .ctx = ctx};
    snprintf(f->digest, sizeof f->digest, "%s", digest);
    f->silence.data = f;
    (void) uv_timer_init(s->loop, &f->silence); /* cannot fail, nor can its start */
    ask_more(f);
    if (f->open) {
        *ret = f;
        return 0;
    }
    find_free(f);
    return -ENOENT;
}

void image_search_stop(struct image_search *f) {
    if (!f) return;
    f->ops = NULL;
    cancel_all(f);
}
