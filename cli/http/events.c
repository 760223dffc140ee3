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
    if (str_empty(text)) return true;
    /* A bare number is of seconds since 1970, however small: not "so long ago", as `orlop` reads it. */
    if (!text[strspn(text, "0123456789.")] && duration_parse(text, ret_ns) == 0) return true;
    if (duration_parse_time(text, clock_unix_ns(), ret_ns) == 0) return true;
    call_refuse(c, 400, "%s: '%s' is neither a duration nor a time", name, text);
    return false;
}

/* The filters `container`, `network` and `volume` are each for events of that type alone. */
static bool is_about(const json_t *f, const char *kind, const json_t *m) {
    const json_t *actor = json_object_get(m, "Actor");
    if (!str_eq(shape_text(m, "Type"), kind)) return !json_object_get(f, kind);
    return route_allows(f, kind, shape_text(json_object_get(actor, "Attributes"), "name")) ||
           route_allows_beginning(f, kind, shape_text(actor, "ID"));
}

static bool is_of_image(const json_t *f, const json_t *m) {
    const json_t *actor = json_object_get(m, "Actor"), *more = json_object_get(actor, "Attributes");
    bool image = str_eq(shape_text(m, "Type"), "image");
    return !json_object_get(f, "image") || route_allows(f, "image", shape_text(actor, "ID")) ||
           route_allows_image(f, "image", shape_text(more, image ? "name" : "image"));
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
           is_about(f, "network", m) && is_about(f, "volume", m) && is_of_image(f, m) &&
           route_allows_labels(f, more);
}

static void write_event(struct call *c, const Orlop__Event *e) {
    const struct events *ev = c->data;
    json_t *all = docker_event_messages(e), *each;
    json_t *draining = c->orlop->of_service ? draining_message(e) : NULL;
    size_t i;
    if (draining) ensure(json_array_append_new(all, draining) == 0);
    json_array_foreach(all, i, each) {
        if (!is_meant(ev->filters, each)) continue;
        auto_free char *text = need(json_dumps(each, JSON_COMPACT));
        http_write(c->http, text, strlen(text));
        http_write(c->http, "\n", 1);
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

static const char known[] = ",container,event,image,label,network,scope,type,volume,";

/* Who asks for other types alone would wait for ever. */
static bool types_are_told(struct call *c, const json_t *filters) {
    static const char *const types[] = {"container", "image", "network", "volume"};
    for (size_t i = 0; i < array_len(types); i++)
        if (route_allows(filters, "type", types[i])) return true;
    call_refuse(c, 400, "filter 'type': Orlop tells of containers, images, networks and volumes");
    return false;
}

void docker_follow_events(struct call *c) {
    Orlop__EventsRequest q = ORLOP__EVENTS_REQUEST__INIT;
    struct events *ev = c->data = need(mem_zalloc(sizeof *ev));
    int64_t now = clock_unix_ns(), since;
    ensure(uv_timer_init(c->orlop->loop, &ev->end) == 0);
    ev->end.data = c;
    c->fini = fini;
    ev->filters = call_filters(c, known);
    if (!ev->filters || !types_are_told(c, ev->filters) || !docker_time(c, "since", &since) ||
        !docker_time(c, "until", &ev->until_ns))
        return;
    q.since_unix_ms = (since ? since : now) / 1000000;
    q.follow = !ev->until_ns || ev->until_ns > now;
    call_stream(c, "application/json");
    if (ev->until_ns && q.follow)
        (void) uv_timer_start(&ev->end, on_end, (uint64_t) ((ev->until_ns - now) / 1000000), 0);
    call_feed(c, ORLOP__METHOD__EVENTS, &q.base, on_message, on_over);
}
