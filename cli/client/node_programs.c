// SPDX-License-Identifier: Apache-2.0
#include "node_programs.h"

#include <stdio.h>

#include "programs.pb-c.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/base/timer.h"

enum { PROGRAMS_TIMEOUT_MS = 10000, PROGRAMS_PARALLEL = 16, PROGRAMS_RESPONSE_BYTES = 64 << 10 };

struct node_query {
    Orlop__ProgramsRequest request;
    struct bus_stream *stream; /* NULL: finished */
    bool responded;
};

static void warn_about_node(const char *node, const char *problem, const char *remedy) {
    auto_free char *text = need(mem_printf("%s%s: %s%s%s", *node ? "node " : "this node", node,
                                           problem, *remedy ? "; to fix it: " : "", remedy));
    str_make_printable(text, "");
    fprintf(stderr, "orlop: warning: %s\n", text);
}

static void on_programs_response(void *ctx, struct bus_stream *, const uint8_t *body, size_t len) {
    struct node_query *q = ctx;
    SCOPED_ARENA(a, PROGRAMS_RESPONSE_BYTES);
    const Orlop__ProgramsResponse *r =
        arena_unpack(&a, &orlop__programs_response__descriptor, body, len);
    if (!r || q->responded) return;
    q->responded = true;
    for (size_t i = 0; i < r->n_missing && i < HOST_PROGRAMS_MAX; i++) {
        const struct host_program *p = host_program_named(r->missing[i]->name);
        if (!p) continue; /* of a newer release */
        const struct program_advice advice = host_program_install_advice(
            p, r->missing[i]->version, package_manager_named(r->package_manager));
        warn_about_node(q->request.node, advice.problem, advice.remedy);
    }
    if (!r->lacks_dns_provider) return;
    auto_free char *problem =
        need(mem_printf("lego lacks the DNS provider %s", q->request.dns_provider));
    warn_about_node(q->request.node, problem,
                    "check the name, or put the lego project's own build into /usr/local/bin");
}

static void on_query_closed(void *ctx, struct bus_stream *, const struct err *err) {
    (void) err;
    ((struct node_query *) ctx)->stream = NULL;
}

static void cancel_queries(void *ctx) {
    struct node_query *queries = ctx;
    for (size_t i = 0; i < PROGRAMS_PARALLEL; i++)
        if (queries[i].stream) bus_cancel(queries[i].stream);
}

static void warn_of_missing_programs(struct client *c, const char *const *nodes, size_t n,
                                     const char *feature, const char *dns_provider) {
    static const struct bus_stream_ops ops = {.data = on_programs_response,
                                              .closed = on_query_closed};
    for (size_t next = 0; next < n && client_conn(c) && !client_interrupted(c);) {
        struct node_query queries[PROGRAMS_PARALLEL] = {0};
        struct timer timeout = {0};
        for (size_t i = 0; i < PROGRAMS_PARALLEL && next < n; i++) {
            struct node_query *q = &queries[i];
            orlop__programs_request__init(&q->request);
            q->request.node = nodes[next++];
            q->request.feature = feature;
            q->request.dns_provider = dns_provider;
            if (client_request(c, ORLOP__PROGRAMS_METHOD__NODE_PROGRAMS, &q->request.base, &ops, q,
                               &q->stream) < 0)
                q->stream = NULL;
        }
        /* The timer repeats, because the loop may block again in the iteration that closes the streams. */
        timer_repeat(&timeout, client_loop(c), PROGRAMS_TIMEOUT_MS, 100, cancel_queries, queries);
        for (size_t i = 0; i < PROGRAMS_PARALLEL; i++)
            while (queries[i].stream) client_run_once(c);
        timer_stop(&timeout);
    }
}

static void list_connected_nodes(struct client *c, bool only_schedulers, struct strv *ret) {
    static const Orlop__Empty request = ORLOP__EMPTY__INIT;
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    const Orlop__NodeListAnswer *list;
    if (client_try(c, ORLOP__METHOD__NODE_LIST, &request, &a, &list, NULL) < 0) return;
    for (size_t i = 0; i < list->n_nodes; i++) {
        const Orlop__NodeInfo *n = list->nodes[i];
        if (n->connected && (!only_schedulers || *n->scheduler || list->n_nodes == 1))
            ensure(strv_add(ret, n->name) == 0);
    }
}

void node_programs_warn_missing(struct client *c, const char *node, const char *feature) {
    warn_of_missing_programs(c, &node, 1, feature, "");
}

void node_programs_warn_backups(struct client *c) {
    auto_strv struct strv nodes = {0};
    list_connected_nodes(c, false, &nodes);
    warn_of_missing_programs(c, nodes.v, nodes.n, PROGRAMS_FOR_BACKUPS, "");
}

void node_programs_warn_sops(struct client *c) {
    auto_strv struct strv schedulers = {0};
    list_connected_nodes(c, true, &schedulers);
    warn_of_missing_programs(c, schedulers.v, schedulers.n, PROGRAMS_FOR_SOPS, "");
}

void node_programs_warn_routes(struct client *c, const Orlop__Routing *routing) {
    auto_strv struct strv schedulers = {0};
    warn_of_missing_programs(c, routing->nodes, routing->n_nodes, PROGRAMS_FOR_ROUTES, "");
    if (!routing->acme_dns) return;
    list_connected_nodes(c, true, &schedulers);
    warn_of_missing_programs(c, schedulers.v, schedulers.n, PROGRAMS_FOR_DNS,
                             routing->acme_dns->provider);
}
