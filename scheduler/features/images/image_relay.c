// SPDX-License-Identifier: Apache-2.0
/* Relays an image through the scheduler when a direct transfer (distribute.c) is impossible. The source is a node that
 * runs the image, else one that image_search.c locates; without any, the result is ENOENT. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "bus.pb-c.h"
#include "distribute.h"
#include "image_authz.h"
#include "image_search.h"
#include "leader.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "scheduler/fanout/node_call.h"
#include "scheduler/session/agents.h"
#include "scheduler/state/spec.h"

struct search {
    struct list link; /* images_leader.searches */
    struct sched *sched;
    struct bus_stream *stream; /* the requester's stream */
    struct image_search *find;
    char node[CERT_NAME_MAX + 1]; /* the requesting node; "" if local */
    char digest[IMAGE_SEARCH_DIGEST_MAX];
};

static const struct bus_stream_ops no_callbacks = {0};

/* Removes CLIENT's callbacks also on failure, because the search is freed before CLIENT closes. */
static void relay_image_from_node(struct sched *s, const char *node, struct bus_stream *client,
                                  const char *digest) {
    Orlop__ImageRef ref = ORLOP__IMAGE_REF__INIT;
    ref.name = digest;
    bus_stream_accept(client, &no_callbacks, NULL);
    if (node_call_relay_client(s, node, ORLOP__METHOD__IMAGE_FETCH, &ref.base, client, NULL) < 0)
        bus_fail(client, -EAGAIN, "too many open requests to the node that has the image; retry");
}

static const char *find_node_running_image(const struct sched *s, const char *digest,
                                           struct bus_stream *client) {
    map_each (const struct task, t, &s->state.tasks) {
        if (!t->node || t->status.state != ORLOP__TASK_STATE__RUNNING ||
            !image_authz_task_uses(t, digest))
            continue;
        struct bus_conn *c = agents_conn(s->agents, t->node->name);
        if (c && c != bus_stream_conn(client)) return t->node->name;
    }
    return NULL;
}

/* ---- the search ---- */

static void search_free(struct search *q) {
    list_del(&q->link);
    mem_free(q);
}

static size_t count_searches(const struct sched *s, const char *node) {
    size_t n = 0;
    list_each (it, &images_leader(s)->searches)
        n += str_eq(list_entry(it, struct search, link)->node, node);
    return n;
}

static bool on_found(void *ctx, const char *node) {
    struct search *q = ctx;
    relay_image_from_node(q->sched, node, q->stream, q->digest);
    search_free(q);
    return true;
}

static void fail_not_found(struct bus_stream *stream, const char *digest) {
    bus_stream_accept(stream, &no_callbacks, NULL);
    bus_fail(stream, -ENOENT, "no available node has image %s", digest);
}

static void on_not_found(void *ctx) {
    struct search *q = ctx;
    fail_not_found(q->stream, q->digest);
    search_free(q);
}

static void on_client_closed(void *ctx, struct bus_stream *, const struct err *err) {
    struct search *q = ctx;
    (void) err;
    image_search_stop(q->find);
    search_free(q);
}

void image_relay_request(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req) {
    static const struct bus_stream_ops ops = {.closed = on_client_closed};
    static const struct image_search_ops find_ops = {on_found, on_not_found};
    const Orlop__ImageRef *ref = (const void *) req;
    if (!image_authz_peer_may_fetch(s, bus_stream_conn(stream), ref->name)) {
        bus_fail(stream, -EPERM, "no container on the requesting node needs image %s", ref->name);
        return;
    }
    const char *node = find_node_running_image(s, ref->name, stream);
    if (node) {
        relay_image_from_node(s, node, stream, ref->name);
        return;
    }
    const struct bus_peer peer = bus_conn_peer(bus_stream_conn(stream));
    if (*peer.name && count_searches(s, peer.name) >= IMAGE_SEARCH_PER_NODE) {
        bus_fail(stream, -EAGAIN, "%d image searches are already in progress; retry",
                 IMAGE_SEARCH_PER_NODE);
        return;
    }
    struct search *q = strlen(ref->name) < IMAGE_SEARCH_DIGEST_MAX ? mem_zalloc(sizeof *q) : NULL;
    if (!q) {
        bus_fail(stream, -EINVAL, "invalid image digest");
        return;
    }
    q->sched = s;
    q->stream = stream;
    memcpy(q->node, peer.name, sizeof q->node);
    list_add_tail(&images_leader(s)->searches, &q->link);
    snprintf(q->digest, sizeof q->digest, "%s", ref->name);
    if (image_search_begin(s, q->digest, bus_stream_conn(stream), &find_ops, q, &q->find) < 0) {
        fail_not_found(stream, q->digest);
        search_free(q);
        return;
    }
    bus_stream_accept(stream, &ops, q);
}
