// SPDX-License-Identifier: Apache-2.0
#include "bus.pb-c.h"
#include "cli/cli.h"
#include "cli/docker/event.h"
#include "cli/duration.h"
#include "docker.h"
#include "draining.h"
#include "runtime/base/clock.h"
#include "runtime/base/mem.h"

struct events {
    json_t *filters;
    int64_t until_ns; /* 0: for ever */
    uv_timer_t end;
};

bool docker_time(struct call *c, const char *name, int64_t *ret_ns) {
    const char *text = http_query(c->http, name);
    *ret_ns = 0;
    if (str_empty(text) || str_eq(text, "0")) return true;
    if (duration_parse_time(text, clock_unix_ns(), ret_ns) == 0) return true;
    call_refuse(c, 400, "%s: '%s' is neither a duration nor a time", name, text);
    return false;
}

static int add_text(const char *text, size_t n, void *http) {
    http_write(http, text, n);
    return 0;
}

/* The filters `container` and `network` are each for events of that type alone. */
static bool is_about(const json_t *f, const char *kind, const json_t *m) {
    const json_t *actor = json_object_get(m, "Actor");
    if (!str_eq(shape_text(m, "Type"), kind)) return !json_object_get(f, kind);
    return route_allows(f, kind, shape_text(json_object_get(actor, "Attributes"), "name")) ||
           route_allows(f, kind, shape_text(actor, "ID"));
}

/* "health_status: healthy" is meant by "health_status", too. */
static bool is_action(const json_t *f, const char *action) {
    auto_free char *bare = need(mem_strndup(action, strcspn(action, ":")));
    return route_allows(f, "event", action) || route_allows(f, "event", bare);
}

static bool is_meant(const json_t *f, const json_t *m) {
    const json_t *actor = json_object_get(m, "Actor"), *more = json_object_get(actor, "Attributes");
    return route_allows(f, "type", shape_text(m, "Type")) && route_allows(f, "scope", "local") &&
           is_action(f, shape_text(m, "Action")) && is_about(f, "container", m) &&
           is_about(f, "network", m) && route_allows(f, "image", shape_text(more, "image")) &&
           route_allows_labels(f, more);
}

/* M is taken; NULL: there is none. */
static void write_message(struct call *c, json_t *m) {
    const struct events *ev = c->data;
    if (m && is_meant(ev->filters, m)) {
        (void) json_dump_callback(m, add_text, c->http, JSON_COMPACT);
        http_write(c->http, "\n", 1);
    }
    json_decref(m);
}

static void write_event(struct call *c, const Orlop__Event *e) {
    json_t *all = docker_events(e), *each;
    size_t i;
    json_array_foreach(all, i, each) {
        write_message(c, docker_event_message(each, e));
    }
    json_decref(all);
    write_message(c, docker_network_message(e));
    if (c->orlop->of_service) write_message(c, draining_message(e));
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

static void on_over(struct call *c, const struct err *err) {
    if (err->code)
        http_break(c->http);
    else
        http_end(c->http);
}

static void on_end(uv_timer_t *t) {
    struct call *c = t->data;
    call_feed_stop(c);
    http_end(c->http);
}

static void on_timer_closed(uv_handle_t *h) {
    mem_free(container_of((uv_timer_t *) h, struct events, end));
}

static void fini(struct call *c) {
    struct events *ev = c->data;
    json_decref(ev->filters);
    uv_close((uv_handle_t *) &ev->end, on_timer_closed);
}

static const char known[] = ",container,event,image,label,network,scope,type,";

/* Who asks for other types alone would wait for ever. */
static bool types_are_told(struct call *c, const json_t *filters) {
    if (route_allows(filters, "type", "container") || route_allows(filters, "type", "network"))
        return true;
    call_refuse(c, 400, "filter 'type': Orlop tells of containers and networks alone");
    return false;
}

/* Events tell of no other labels, so that a filter for them would hide all in silence. */
static bool labels_are_known(struct call *c, const json_t *filters) {
    json_t *each;
    size_t i;
    json_array_foreach(json_object_get(filters, "label"), i, each) {
        const char *text = json_string_value(each);
        if (str_starts(text, "com.docker.compose.project=") ||
            str_starts(text, "com.docker.compose.service="))
            continue;
        call_refuse(c, 400,
                    "filter 'label': events are found by com.docker.compose.project=NAME and "
                    "com.docker.compose.service=NAME alone");
        return false;
    }
    return true;
}

void docker_follow_events(struct call *c) {
    Orlop__EventsRequest q = ORLOP__EVENTS_REQUEST__INIT;
    struct events *ev = c->data = need(mem_zalloc(sizeof *ev));
    int64_t now = clock_unix_ns(), since;
    ensure(uv_timer_init(c->orlop->loop, &ev->end) == 0);
    ev->end.data = c;
    c->fini = fini;
    ev->filters = call_filters(c, known);
    if (!ev->filters || !types_are_told(c, ev->filters) || !labels_are_known(c, ev->filters) ||
        !docker_time(c, "since", &since) || !docker_time(c, "until", &ev->until_ns))
        return;
    q.since_unix_ms = (since ? since : now) / 1000000;
    q.follow = !ev->until_ns || ev->until_ns > now;
    call_stream(c, "application/json");
    if (ev->until_ns && q.follow)
        (void) uv_timer_start(&ev->end, on_end, (uint64_t) ((ev->until_ns - now) / 1000000), 0);
    call_feed(c, ORLOP__METHOD__EVENTS, &q.base, on_message, on_over);
}
