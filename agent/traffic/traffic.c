// SPDX-License-Identifier: Apache-2.0
#include "agent/traffic/traffic.h"

#include <errno.h>
#include <unistd.h>

#include "agent/core/pending_call.h"
#include "agent/traffic/log_writer.h"
#include "agent/traffic/request_log.h"
#include "agent/traffic/request_pipe.h"
#include "agent/traffic/route_history.h"
#include "proto/base/clock.h"
#include "proto/base/fd.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"

enum {
    INPUT_BYTES = 64 << 10,
    READS_PER_TURN = 16,
    /* Under load the FIFO is read on a timer: a wakeup for each line would slow the proxy down. */
    READ_PAUSE_MS = 20,
    RESPONSE_BYTES = 32 << 20,
};

struct traffic {
    struct core *core;
    struct meters meters;
    uint64_t services_stored, services_dropped; /* the store's counts that METERS reflects */
    struct log_writer writer;
    struct route_history history;
    int pipe; /* -1: this node has not been a route node */
    uv_poll_t poll;
    struct timer pause;
    char *input;
    size_t partial; /* bytes of an incomplete line at the start of INPUT */
};

/* --- the FIFO -------------------------------------------------------------------------------- */

static void handle_line(struct traffic *t, struct span text) {
    char id[REQUEST_LINE_MAX];
    struct request_line line;
    struct request_owner owner;
    if (text.len <= REQUEST_LINE_MAX && span_copy(span_next_word(&text), id, sizeof id) &&
        request_line_parse(text, &line) && meters_count_request(&t->meters, id, &line, &owner))
        log_writer_add(&t->writer, &owner, text);
}

/* Returns whether there was input. */
static bool read_lines(struct traffic *t) {
    for (int i = 0; i < READS_PER_TURN; i++) {
        size_t room = INPUT_BYTES - t->partial;
        ssize_t n = read(t->pipe, t->input + t->partial, room);
        if (n <= 0) return i > 0;
        const char *at = t->input, *end = t->input + t->partial + n;
        for (const char *newline; (newline = memchr(at, '\n', (size_t) (end - at)));
             at = newline + 1)
            handle_line(t, (struct span){at, (size_t) (newline - at)});
        t->partial = end - at <= REQUEST_LINE_MAX ? (size_t) (end - at) : 0;
        memmove(t->input, at, t->partial);
        if ((size_t) n < room) break;
    }
    return true;
}

static void on_pipe_readable(uv_poll_t *poll, int status, int events);

static void on_pause_over(void *ctx) {
    struct traffic *t = ctx;
    if (read_lines(t)) return;
    timer_stop(&t->pause);
    ensure(uv_poll_start(&t->poll, UV_READABLE, on_pipe_readable) == 0);
}

static void on_pipe_readable(uv_poll_t *poll, int, int) {
    struct traffic *t = poll->data;
    (void) uv_poll_stop(poll);
    timer_repeat(&t->pause, t->core->loop, READ_PAUSE_MS, READ_PAUSE_MS, on_pause_over, t);
}

static void start_reading(struct traffic *t) {
    char path[PATHS_FULL_MAX];
    int fd = request_pipe_open(paths_run(&t->core->paths, REQUEST_PIPE_NAME, path));
    if (fd < 0) {
        log_warn("requests.open", "path=\"%s\" err=\"%s\" next=\"retry with the next view\"", path,
                 err_text(fd));
        return;
    }
    t->pipe = fd;
    route_history_start(&t->history, t->core, &t->meters);
    t->input = core_require_alloc(mem_alloc(INPUT_BYTES));
    ensure(uv_poll_init(t->core->loop, &t->poll, fd) == 0);
    t->poll.data = t;
    ensure(uv_poll_start(&t->poll, UV_READABLE, on_pipe_readable) == 0);
}

/* --- the view -------------------------------------------------------------------------------- */

static void update_all_meters(struct traffic *t) {
    void *value;
    route_history_collect(&t->history); /* while the removed routes still have their counts */
    meters_begin_route_update(&t->meters);
    for (size_t i = 0; map_next(astore_services(t->core->store), &i, NULL, &value);) {
        const Orlop__ViewService *s = ((const struct astore_object *) value)->message;
        if (s->n_routes && meters_add_service_routes(&t->meters, s) < 0)
            core_fatal("out of memory", -ENOMEM);
    }
    meters_remove_stale_routes(&t->meters);
}

/* False: the set of routes may have changed. */
static bool update_changed_meters(struct traffic *t) {
    const struct astore *store = t->core->store;
    if (astore_info(store)->services_dropped != t->services_dropped) return false;
    map_each (const struct astore_object, o, astore_services(store)) {
        int r = o->serial > t->services_stored ? meters_update_service(&t->meters, o->message) : 0;
        if (r == -EAGAIN) return false;
        if (r < 0) core_fatal("out of memory", r);
    }
    return true;
}

void traffic_update_routes_from_view(struct traffic *t) {
    const struct astore_info *info = astore_info(t->core->store);
    if (t->pipe >= 0)
        (void) read_lines(t); /* while their routes and containers are still known */
    else if (info->proxy.http_port)
        start_reading(t);
    if (t->pipe < 0) return;

    if (!update_changed_meters(t)) update_all_meters(t);
    t->services_stored = info->services_stored;
    t->services_dropped = info->services_dropped;
}

/* --- requests -------------------------------------------------------------------------------- */

static void respond_unless_arena_exhausted(struct bus_stream *s, const struct arena *a,
                                           const ProtobufCMessage *m) {
    if (a->exhausted)
        bus_fail(s, ENOMEM, "out of memory");
    else
        bus_respond_pb(s, m);
}

struct step_coverage {
    protobuf_c_boolean measured[REQUEST_STEPS], incomplete[REQUEST_STEPS];
};

/* The last hour is only in memory, so the steps before this process began to count are unknown, not idle. */
static void mark_measured_steps(const struct traffic *t, int64_t now_ms,
                                struct step_coverage *ret) {
    const int64_t first_step = now_ms / REQUEST_STEP_MS - (REQUEST_STEPS - 1);
    const int64_t start_step = t->history.started_ms / REQUEST_STEP_MS;
    for (int i = 0; i < REQUEST_STEPS; i++) {
        ret->measured[i] = t->pipe >= 0 && first_step + i >= start_step;
        ret->incomplete[i] = t->pipe >= 0 && first_step + i == start_step;
    }
}

static void serve_stats(struct traffic *t, struct bus_stream *s, const uint8_t *body, size_t len) {
    SCOPED_ARENA(a, RESPONSE_BYTES);
    const Orlop__RouteStatsRequest *q =
        arena_unpack(&a, &orlop__route_stats_request__descriptor, body, len);
    if (!q) {
        bus_fail(s, EBADMSG, "malformed request");
        return;
    }
    if (q->hours) {
        if (t->pipe >= 0) (void) read_lines(t);
        route_history_serve(&t->history, q, s);
        return;
    }
    Orlop__RouteStatsList m = meters_stats(&t->meters, q->app, q->history ? q->now_unix_ms : 0, &a);
    struct step_coverage coverage;
    if (q->history) {
        mark_measured_steps(t, q->now_unix_ms, &coverage);
        m.step_measured = coverage.measured;
        m.step_incomplete = coverage.incomplete;
        m.n_step_measured = m.n_step_incomplete = REQUEST_STEPS;
    }
    respond_unless_arena_exhausted(s, &a, &m.base);
}

static void serve_canary_counts(struct traffic *t, struct bus_stream *s) {
    SCOPED_ARENA(a, RESPONSE_BYTES);
    const Orlop__NodeCanaries m = meters_canary_counts(&t->meters, &a);
    respond_unless_arena_exhausted(s, &a, &m.base);
}

static void serve_error_rates(struct traffic *t, struct bus_stream *s) {
    SCOPED_ARENA(a, RESPONSE_BYTES);
    const Orlop__NodeErrorRates m = meters_error_rates(&t->meters, clock_unix_ms(), &a);
    respond_unless_arena_exhausted(s, &a, &m.base);
}

struct search_call {
    struct pending_call call;
    const char *path;
    struct arena arena;
    const Orlop__RouteLogsRequest *request;
    Orlop__RouteLogs response;
    int result;
};

static void search_call_free(struct search_call *c) {
    arena_fini(&c->arena);
    mem_free(c);
}

static void run_search(void *ctx) {
    struct search_call *c = ctx;
    c->result = c->call.cancelled
                    ? -ECANCELED
                    : request_log_search(c->path, c->request, &c->arena, &c->response);
}

static void on_searched(void *ctx) {
    struct search_call *c = ctx;
    struct bus_stream *s = pending_call_detach_stream(&c->call);
    if (s && c->result < 0)
        bus_fail(s, c->result, "cannot read the request log: %s", err_text(c->result));
    else if (s)
        bus_respond_pb(s, &c->response.base);
    search_call_free(c);
}

static void serve_logs(struct traffic *t, struct bus_stream *s, const uint8_t *body, size_t len) {
    struct search_call *c = core_require_alloc(mem_zalloc(sizeof *c));
    struct err why = {.code = -EBADMSG, .text = "malformed request"};
    arena_init(&c->arena, RESPONSE_BYTES);
    c->path = t->writer.path;
    c->request = arena_unpack(&c->arena, &orlop__route_logs_request__descriptor, body, len);
    if (!c->request ||
        workq_check_queue_limit(&t->core->threads[CORE_WALKS], c->request->app, &why) < 0) {
        bus_fail(s, why.code, "%s", why.text);
        search_call_free(c);
        return;
    }
    pending_call_accept(&c->call, s);
    core_queue_job(t->core, CORE_WALKS, c->request->app, run_search, on_searched, c);
}

bool traffic_dispatch_request(struct traffic *t, struct bus_stream *s, uint32_t method,
                              const uint8_t *body, size_t len) {
    if (method == ORLOP__TRAFFIC_METHOD__ROUTE_STATS)
        serve_stats(t, s, body, len);
    else if (method == ORLOP__TRAFFIC_METHOD__ROUTE_LOGS)
        serve_logs(t, s, body, len);
    else if (method == ORLOP__TRAFFIC_METHOD__NODE_CANARIES)
        serve_canary_counts(t, s);
    else if (method == ORLOP__TRAFFIC_METHOD__NODE_ERROR_RATES)
        serve_error_rates(t, s);
    else
        return false;
    return true;
}

/* --- lifetime -------------------------------------------------------------------------------- */

int traffic_new(struct core *core, struct traffic **ret) {
    struct traffic *t = mem_zalloc(sizeof *t);
    if (!t) return -ENOMEM;
    t->core = core;
    t->pipe = -1;
    log_writer_init(&t->writer, core);
    *ret = t;
    return 0;
}

const struct meters *traffic_meters(const struct traffic *t) {
    return &t->meters;
}

static void on_poll_closed(uv_handle_t *handle) {
    struct traffic *t = handle->data;
    fd_close(&t->pipe);
    mem_free(t->input);
    mem_free(t);
}

void traffic_close(struct traffic *t) {
    if (!t) return;
    if (t->pipe >= 0) (void) read_lines(t);
    timer_stop(&t->pause);
    log_writer_close(&t->writer);
    route_history_close(&t->history);
    meters_fini(&t->meters);
    if (t->pipe >= 0)
        uv_close((uv_handle_t *) &t->poll, on_poll_closed);
    else
        mem_free(t);
}
