// SPDX-License-Identifier: Apache-2.0
/* GET /events merges cluster events with the worker's own (exec, copy, attach). The worker keeps its recent ones,
 * and replays both kinds in time order. */
#include "bus.pb-c.h"
#include "cli/core/cli.h"
#include "cli/core/duration.h"
#include "cli/docker/create_parts.h"
#include "cli/docker/event.h"
#include "cli/node/gateway/server/draining.h"
#include "docker.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"
#include "proto/base/timer.h"

enum { WORKER_EVENTS_MAX = 256 };

struct events {
    struct list link; /* in orlop.readers, after the replay */
    struct call *call;
    json_t *filters;
    int64_t since_ns, until_ns; /* 0 means from now; 0 means no end */
    uint64_t next;              /* sequence number of the next worker event to send */
    const Orlop__EventBatch *nothing;
    struct timer end;
};

bool docker_parse_time_query(struct call *c, const char *name, int64_t *ret_ns) {
    const char *text = http_query(c->http, name);
    *ret_ns = 0;
    if (str_empty(text)) return true;
    /* A bare number is a Unix time, however small. The `orlop` CLI would read it as an age. */
    if (!text[strspn(text, "0123456789.")] && duration_parse(text, ret_ns) == 0) return true;
    if (duration_parse_time(text, clock_unix_ns(), ret_ns) == 0) return true;
    call_refuse(c, 400, "%s: '%s' is neither a duration nor a time", name, text);
    return false;
}

/* The filters `container`, `network` and `volume` match only events of their own type. */
static bool actor_matches(const json_t *f, const char *kind, const json_t *m) {
    const json_t *actor = json_object_get(m, "Actor");
    if (!str_eq(schema_text(m, "Type"), kind)) return !json_object_get(f, kind);
    return endpoint_filter_equals(f, kind,
                                  schema_text(json_object_get(actor, "Attributes"), "name")) ||
           endpoint_filter_matches_prefix(f, kind, schema_text(actor, "ID"));
}

static bool image_matches(const json_t *f, const json_t *m) {
    const json_t *actor = json_object_get(m, "Actor"), *more = json_object_get(actor, "Attributes");
    bool image = str_eq(schema_text(m, "Type"), "image");
    return !json_object_get(f, "image") ||
           endpoint_filter_equals(f, "image", schema_text(actor, "ID")) ||
           endpoint_filter_matches_image(f, "image", schema_text(more, image ? "name" : "image"));
}

/* The filter "health_status" also matches "health_status: healthy". */
static bool action_matches(const json_t *f, const char *action) {
    auto_free char *bare = need(mem_strndup(action, strcspn(action, ":")));
    return endpoint_filter_equals(f, "event", action) || endpoint_filter_equals(f, "event", bare);
}

static bool matches_filters(const json_t *f, const json_t *m) {
    const json_t *actor = json_object_get(m, "Actor"), *more = json_object_get(actor, "Attributes");
    return endpoint_filter_equals(f, "type", schema_text(m, "Type")) &&
           endpoint_filter_equals(f, "scope", "local") &&
           action_matches(f, schema_text(m, "Action")) && actor_matches(f, "container", m) &&
           actor_matches(f, "network", m) && actor_matches(f, "volume", m) && image_matches(f, m) &&
           endpoint_filter_matches_labels(f, more);
}

static void write_if_filters_match(const struct events *ev, json_t *m) {
    if (matches_filters(ev->filters, m)) call_write_json(ev->call, json_incref(m), "\n");
}

static void write_worker_events(struct events *ev, int64_t before_ns) {
    const struct orlop *o = ev->call->orlop;
    uint64_t first = o->n_told - json_array_size(o->told);
    for (ev->next = ev->next > first ? ev->next : first; ev->next < o->n_told; ev->next++) {
        json_t *m = json_array_get(o->told, (size_t) (ev->next - first));
        int64_t ns = schema_integer(m, "timeNano");
        if (ns >= before_ns) return;
        if (ns >= ev->since_ns && (!ev->until_ns || ns <= ev->until_ns))
            write_if_filters_match(ev, m);
    }
}

void docker_emit_actor_event(struct orlop *o, const json_t *actor, const char *action,
                             json_t *more) {
    if (!o->told) o->told = need(json_array());
    if (json_array_size(o->told) == WORKER_EVENTS_MAX) (void) json_array_remove(o->told, 0);
    create_push(o->told, docker_actor_message(actor, action, more, clock_unix_ns()));
    o->n_told++;
    list_each (it, &o->readers) write_worker_events(list_entry(it, struct events, link), INT64_MAX);
}

void docker_emit_container_event(struct call *c, const Orlop__TaskInfo *t, const char *action,
                                 json_t *more) {
    json_auto_t *actor = docker_event_actor(t);
    docker_emit_actor_event(c->orlop, actor, action, more);
}

static void write_event(struct call *c, const Orlop__Event *e) {
    struct events *ev = c->data;
    json_t *all = docker_event_messages(e), *each;
    json_t *draining = c->orlop->of_service ? draining_health_event(e) : NULL;
    size_t i;
    if (draining) create_push(all, draining);
    write_worker_events(ev, e->time_unix_ms * 1000000);
    json_array_foreach(all, i, each) {
        write_if_filters_match(ev, each);
    }
    json_decref(all);
}

static void on_message(struct call *c, const uint8_t *body, size_t len) {
    const struct events *ev = c->data;
    struct arena a;
    arena_init(&a, CALL_ARENA_MAX);
    const Orlop__EventBatch *batch = arena_unpack(&a, &orlop__event_batch__descriptor, body, len);
    for (size_t i = 0; batch && i < batch->n_events; i++)
        if (!ev->until_ns || batch->events[i]->time_unix_ms <= ev->until_ns / 1000000)
            write_event(c, batch->events[i]);
    arena_fini(&a);
}

static void on_stream_closed(struct call *c, const struct err *err) {
    struct events *ev = c->data;
    write_worker_events(ev, INT64_MAX);
    ev->until_ns = -1; /* suppress further events */
    if (err->code)
        http_abort_connection(c->http);
    else
        http_end(c->http);
}

static void on_until_reached(void *ctx) {
    struct call *c = ctx;
    call_cancel_scheduler_stream(c);
    on_stream_closed(c, &(struct err){0});
}

static void fini(struct call *c) {
    struct events *ev = c->data;
    list_del(&ev->link);
    json_decref(ev->filters);
    timer_stop(&ev->end);
    mem_free(ev);
}

static const char known_filters[] = ",container,event,image,label,network,scope,type,volume,";

/* Rejects a filter with only unsupported types, since the client would wait forever. */
static bool check_type_filter(struct call *c, const json_t *filters) {
    static const char *const types[] = {"container", "image", "network", "volume"};
    for (size_t i = 0; i < array_len(types); i++)
        if (endpoint_filter_equals(filters, "type", types[i])) return true;
    call_refuse(c, 400, "filter 'type': expected container, image, network or volume");
    return false;
}

static void subscribe_to_worker_events(struct call *c) {
    struct events *ev = c->data;
    write_worker_events(ev, INT64_MAX);
    list_add_tail(&c->orlop->readers, &ev->link);
}

/* The scheduler does not mark the end of the replay. A second request that matches no event acts as
 * a barrier: its response follows the replayed events. */
static void await_replay(struct call *c) {
    Orlop__EventsRequest q = ORLOP__EVENTS_REQUEST__INIT;
    q.since_unix_ms = INT64_MAX;
    call_request(c, ORLOP__METHOD__EVENTS, &q, &((struct events *) c->data)->nothing);
    call_then(c, subscribe_to_worker_events);
}

void docker_follow_events(struct call *c) {
    Orlop__EventsRequest q = ORLOP__EVENTS_REQUEST__INIT;
    struct events *ev = c->data = need(mem_zalloc(sizeof *ev));
    int64_t now = clock_unix_ns();
    list_init(&ev->link);
    ev->call = c;
    c->fini = fini;
    ev->filters = call_parse_filters(c, known_filters);
    if (!ev->filters || !check_type_filter(c, ev->filters) ||
        !docker_parse_time_query(c, "since", &ev->since_ns) ||
        !docker_parse_time_query(c, "until", &ev->until_ns))
        return;
    q.since_unix_ms = (ev->since_ns ? ev->since_ns : now) / 1000000;
    ev->next = ev->since_ns ? 0 : c->orlop->n_told;
    q.follow = !ev->until_ns || ev->until_ns > now;
    call_begin_streamed_response(c, "application/json");
    if (ev->until_ns && q.follow)
        timer_start(&ev->end, c->orlop->loop, (ev->until_ns - now) / 1000000, on_until_reached, c);
    call_open_scheduler_stream(c, ORLOP__METHOD__EVENTS, &q.base, on_message, on_stream_closed);
    if (q.follow && c->feed) (ev->since_ns ? await_replay : subscribe_to_worker_events)(c);
}
