// SPDX-License-Identifier: Apache-2.0
#include "image_search.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "bus.pb-c.h"
#include "proto/base/mem.h"
#include "scheduler/fanout/node_call.h"
#include "scheduler/session/agents.h"

enum { NODE_MAX = 65 };

struct image_search {
    struct sched *sched;
    const struct bus_conn *except;
    const struct image_search_ops *ops;
    void *ctx;
    char digest[IMAGE_SEARCH_DIGEST_MAX];
    char last[NODE_MAX];
    struct node_call *calls[IMAGE_SEARCH_AT_ONCE];
};

static struct bus_conn *searchable_node_conn(const struct image_search *f, const char *node) {
    struct bus_conn *c = agents_conn(f->sched->agents, node);
    return c == f->except ? NULL : c;
}

static void on_image_found(void *ctx, struct node_call *call, const void *) {
    struct image_search *f = ctx;
    if (searchable_node_conn(f, call->node) && f->ops->found(f->ctx, call->node))
        image_search_stop(f);
}

static node_calls_next query_next_node;

static void on_node_searched(void *ctx, const struct node_call *, const struct err *err) {
    struct image_search *f = ctx;
    (void) err;
    if (node_calls_start_in_free_slots(f->calls, IMAGE_SEARCH_AT_ONCE, query_next_node, f)) return;
    f->ops->over(f->ctx);
    mem_free(f);
}

/* Returns the next connected node in name order, or NULL. */
static const struct node *next_node(const struct image_search *f) {
    const struct node *next = NULL;
    map_each (const struct node, n, &f->sched->state.nodes) {
        if (strcmp(n->name, f->last) > 0 && (!next || strcmp(n->name, next->name) < 0) &&
            searchable_node_conn(f, n->name))
            next = n;
    }
    return next;
}

static bool query_next_node(void *ctx, struct node_call **handle) {
    static const struct node_call_ops ops = {.response = on_image_found, .done = on_node_searched};
    struct image_search *f = ctx;
    Orlop__ImageRef ref = ORLOP__IMAGE_REF__INIT;
    const struct node *n = next_node(f);
    if (!n) return false;
    snprintf(f->last, sizeof f->last, "%s", n->name);
    ref.name = f->digest;
    if (node_call_start(f->sched, n->name, ORLOP__METHOD__IMAGE_RESOLVE, &ref.base, &ops, f,
                        handle) == 0)
        node_call_set_timeout(f->sched, *handle, IMAGE_SEARCH_TIMEOUT_MS);
    return true;
}

int image_search_begin(struct sched *s, const char *digest, const struct bus_conn *except,
                       const struct image_search_ops *ops, void *ctx, struct image_search **ret) {
    struct image_search *f =
        strlen(digest) < IMAGE_SEARCH_DIGEST_MAX ? mem_zalloc(sizeof *f) : NULL;
    if (!f) return -ENOMEM;
    *f = (struct image_search){.sched = s, .except = except, .ops = ops, .ctx = ctx};
    snprintf(f->digest, sizeof f->digest, "%s", digest);
    if (node_calls_start_in_free_slots(f->calls, IMAGE_SEARCH_AT_ONCE, query_next_node, f)) {
        *ret = f;
        return 0;
    }
    mem_free(f);
    return -ENOENT;
}

void image_search_stop(struct image_search *f) {
    if (f) node_calls_cancel(f->calls, IMAGE_SEARCH_AT_ONCE);
    mem_free(f);
}
