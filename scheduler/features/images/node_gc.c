// SPDX-License-Identifier: Apache-2.0
#include "node_gc.h"

#include <string.h>

#include "image_names.h"
#include "node_resources.h"
#include "proto/base/mem.h"
#include "scheduler/session/agents.h"

enum {
    UNUSED_MS = 3600 * 1000, /* an image that has just arrived may be about to be deployed */
    RESPONSE_BYTES_MAX = 4 << 20,
};

struct collection {
    struct sched *sched;
    bool answered;
    char node[];
};

static void on_response(void *ctx, struct bus_stream *stream, const uint8_t *body, size_t len) {
    static const Orlop__ImagePruneRequest request = ORLOP__IMAGE_PRUNE_REQUEST__INIT;
    struct collection *c = ctx;
    struct arena a;
    (void) stream;
    if (c->answered || !c->sched->ready || c->sched->closing) return;
    c->answered = true;
    arena_init(&a, RESPONSE_BYTES_MAX);
    const ProtobufCMessage *m =
        arena_unpack(&a, &orlop__image_remove_answer__descriptor, body, len);
    if (m) image_names_removed(c->sched, &request.base, m, c->node);
    arena_fini(&a);
}

static void on_closed(void *ctx, struct bus_stream *stream, const struct err *err) {
    (void) stream, (void) err;
    mem_free(ctx);
}

void node_gc_start(struct sched *s, const char *node) {
    static const struct bus_stream_ops ops = {.data = on_response, .closed = on_closed};
    Orlop__ImagePruneRequest q = ORLOP__IMAGE_PRUNE_REQUEST__INIT;
    struct bus_conn *conn = agents_conn(s->agents, node);
    struct collection *c = conn ? mem_zalloc(sizeof *c + strlen(node) + 1) : NULL;
    struct bus_stream *stream;
    struct arena a;
    if (!c) return;
    c->sched = s;
    memcpy(c->node, node, strlen(node) + 1);
    q.unused_ms = UNUSED_MS;
    q.until_roomy = true;
    arena_init(&a, API_BUDGET_BYTES);
    if (api__images_to_keep(&a, s, &q) == 0 &&
        bus_request_pb(conn, ORLOP__METHOD__IMAGE_PRUNE, &q.base, &ops, c, &stream) == 0)
        bus_end(stream);
    else
        mem_free(c);
    arena_fini(&a);
}
