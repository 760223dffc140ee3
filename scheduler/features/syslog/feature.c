// SPDX-License-Identifier: Apache-2.0
/* The cluster's syslog server. The leader passes the setting to every node, and the agents forward the logs
 * (agent/logs/syslog_forward.h). See deploy/manual/syslog.md */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "proto/base/str.h"
#include "proto/identity/client_tls.h"
#include "proto/model/logging.h"
#include "reports.h"
#include "scheduler/api/write.h"
#include "scheduler/features/descriptors.h"
#include "scheduler/problems/derive.h"
#include "scheduler/state/rows.h"

enum { STATUS_BUDGET = 16 << 20, FAILING_PROBLEM_MS = 60000 };

static int check_pem_texts(const Orlop__SyslogServer *m, struct err *why) {
    int r = *m->ca ? client_tls_check_certificates(m->ca, "CA certificate", why) : 0;
    if (r == 0 && *m->certificate)
        r = client_tls_check_certificates(m->certificate, "client certificate", why);
    if (r == 0 && *m->certificate && *m->key) r = client_tls_check_key(m->certificate, m->key, why);
    return r;
}

static void syslog_set(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req) {
    const Orlop__SyslogSetRequest *r = (const void *) req;
    struct err why = {0};
    if (r->server && check_pem_texts(r->server, &why) < 0)
        bus_fail(stream, why.code, "%s", why.text);
    else
        api__write(s, stream, ORLOP__ENTRY__WHAT_SYSLOG_SET, req, r->request);
}

static const char *node_state(const struct agents_syslog *report) {
    if (!report) return "unknown";
    return *report->error ? "failing" : "sending";
}

/* NULL: out of memory. */
static Orlop__SyslogNodeStatus *describe_node(const struct sched *s, const struct node *n,
                                              struct arena *a) {
    const struct agents_syslog *from = syslog_report_of(s, n);
    Orlop__SyslogNodeStatus m = ORLOP__SYSLOG_NODE_STATUS__INIT;
    Orlop__SyslogReport report = ORLOP__SYSLOG_REPORT__INIT;
    m.node = n->name;
    m.state = node_state(from);
    if (from) {
        report.sent_lines = from->sent_lines;
        report.dropped_lines = from->dropped_lines;
        report.dropped_more = from->dropped_more;
        report.error = from->error;
        m.report = &report;
    }
    return arena_copy(a, &m.base);
}

static int describe_status(const struct sched *s, struct arena *a, Orlop__SyslogStatus *out) {
    struct logging_address to;
    struct err ignored = {0};
    if (logging_tls_address(s->state.syslog->address, &to, &ignored) < 0) return -EINVAL;
    char address[sizeof to.host + sizeof to.port + 2];
    snprintf(address, sizeof address, strchr(to.host, ':') ? "[%s]:%s" : "%s:%s", to.host, to.port);
    out->address = arena_strdup(a, address);
    out->nodes = arena_alloc(a, (map_len(&s->state.nodes) + 1) * sizeof(void *));
    if (!out->address || !out->nodes) return -ENOMEM;
    map_each (const struct node, n, &s->state.nodes)
        if (!(out->nodes[out->n_nodes++] = describe_node(s, n, a))) return -ENOMEM;
    return 0;
}

static void syslog_status(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *) {
    Orlop__SyslogStatus status = ORLOP__SYSLOG_STATUS__INIT;
    struct arena a;
    arena_init(&a, STATUS_BUDGET);
    int r = s->state.syslog ? describe_status(s, &a, &status) : 0;
    if (r < 0)
        bus_fail(stream, r, "cannot describe the syslog status: %s", err_text(r));
    else
        bus_respond_pb(stream, &status.base);
    arena_fini(&a);
}

static void report_failing_nodes(struct sched *s, const struct problem_sink *to) {
    map_each_while (s->state.syslog, const struct node, n, &s->state.nodes) {
        const struct agents_syslog *report = syslog_report_of(s, n);
        struct finding f = {
            .kind = PROBLEM_SYSLOG_FAILING, .node = n->name, .delay_ms = FAILING_PROBLEM_MS};
        if (report && *report->error) {
            problem_report(to, f, "node %s cannot send logs to %s: %s", n->name,
                           s->state.syslog->address, report->error);
        }
    }
}

static uint64_t view_version(const struct state *s) {
    return s->syslog_idx;
}

static int view_node(const struct node *node, struct arena *, Orlop__Wanted *out) {
    out->syslog = node->state->syslog;
    return 0;
}

static const struct method_binding methods[] = {
    {ORLOP__SYSLOG_METHOD__SYSLOG_SET, .handler = syslog_set},
    {ORLOP__SYSLOG_METHOD__SYSLOG_STATUS, .handler = syslog_status},
    {0},
};

const struct feature syslog_feature = {
    .methods = methods,
    .cluster_problems = report_failing_nodes,
    .view_version = view_version,
    .view_node = view_node,
};
