// SPDX-License-Identifier: Apache-2.0
/* The Prometheus endpoint /metrics. The scheduler generates the text. */
#include "bus.pb-c.h"
#include "cli/core/cli.h"
#include "handlers.h"

static void on_scraped_text(struct call *c, const uint8_t *body, size_t len) {
    if (!http_has_responded(c->http))
        call_begin_streamed_response(c, "text/plain; version=0.0.4; charset=utf-8");
    http_write(c->http, body, len);
}

static void on_metrics_stream_end(struct call *c, const struct err *err) {
    if (err->code) {
        call_fail(c, err);
        return;
    }
    on_scraped_text(c, NULL, 0);
    http_end(c->http);
}

void scrape_metrics(struct call *c, const struct api_call *, ProtobufCMessage *request) {
    call_open_scheduler_stream(c, ORLOP__METHOD__METRICS, request, on_scraped_text,
                               on_metrics_stream_end);
}

/* Every target uses the address that Prometheus connected to. INSTANCE distinguishes them. */
static void add_target(json_t *all, const char *host, const char *instance, const char *parameter,
                       const char *value) {
    json_t *one = json_pack("{s:[s], s:{s:s, s:s}}", "targets", host, "labels", "instance",
                            instance, parameter, value);
    ensure(json_array_append_new(all, one) == 0);
}

static void reply_targets(struct call *c) {
    const Orlop__NodeListAnswer *m = c->data;
    const char *header = http_header(c->http, "Host");
    const char *host = header && str_is_utf8(header, strlen(header)) ? header : "";
    json_t *all = need(json_array());
    add_target(all, host, host, "__param_cluster", "true");
    for (size_t i = 0; i < m->n_nodes; i++)
        add_target(all, host, m->nodes[i]->name, "__param_node", m->nodes[i]->name);
    call_respond(c, 200, all);
}

void scrape_targets(struct call *c, const struct api_call *, ProtobufCMessage *request) {
    call_request_untyped(c, ORLOP__METHOD__NODE_LIST, request, &c->data);
    call_then(c, reply_targets);
}
