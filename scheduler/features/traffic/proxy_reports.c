// SPDX-License-Identifier: Apache-2.0
#include "proxy_reports.h"

#include "proto/base/clock.h"
#include "proto/base/mem.h"
#include "scheduler/features/ingress/state/ingress_config.h"

enum { REPORT_BYTES = 16 << 20, REPORT_TIMEOUT_MS = 10000 };

static void on_report(void *ctx, struct node_call *, const void *message) {
    struct proxy_report *n = ctx;
    if (!message) return;
    arena_fini(&n->arena);
    arena_init(&n->arena, REPORT_BYTES);
    n->message = arena_copy(&n->arena, message);
    n->received_ms = clock_mono_ms();
}

static struct proxy_report *get_or_add_report(struct proxy_reports *r, const char *node) {
    struct proxy_report *n = map_get(&r->nodes, node);
    if (n || !(n = mem_zalloc(sizeof *n))) return n;
    arena_init(&n->arena, REPORT_BYTES);
    if (map_set(&r->nodes, node, n) == 0) return n;
    mem_free(n);
    return NULL;
}

void proxy_reports_poll(struct proxy_reports *r, struct sched *s, uint32_t method,
                        const ProtobufCMessageDescriptor *response) {
    r->ops = (struct node_call_ops){
        .type = response, .decode_bytes = REPORT_BYTES, .response = on_report};
    const Orlop__Empty request = ORLOP__EMPTY__INIT;
    const Orlop__Routing *routing = ingress_settings(&s->state)->routing;
    for (size_t i = 0; i < routing->n_nodes; i++) {
        struct proxy_report *n = get_or_add_report(r, routing->nodes[i]);
        if (n && !n->call &&
            node_call_start(s, routing->nodes[i], method, &request.base, &r->ops, n, &n->call) == 0)
            node_call_set_timeout(s, n->call, REPORT_TIMEOUT_MS);
    }
}

void proxy_reports_clear(struct proxy_reports *r) {
    map_each (struct proxy_report, n, &r->nodes) {
        node_call_cancel(n->call);
        arena_fini(&n->arena);
        mem_free(n);
    }
    map_fini(&r->nodes);
}
