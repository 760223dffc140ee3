// SPDX-License-Identifier: Apache-2.0
/* Container and service logs. A followed log must end when its container exits, but Orlop's log
 * stream continues with a replacement. check_exited() therefore watches the container, and the
 * remaining lines are read afterwards. */
#include <arpa/inet.h>
#include <stdio.h>

#include "bus.pb-c.h"
#include "cli/client/container.h"
#include "cli/core/cli.h"
#include "cli/core/duration.h"
#include "cli/docker/log_details.h"
#include "cli/docker/service.h"
#include "cli/output/log_cursor.h"
#include "docker.h"
#include "proto/base/clock.h"
#include "proto/base/map.h"
#include "proto/base/mem.h"

enum { HOLD_MS = 30000, EARLY_MAX = 32 << 20 };

struct logs {
    const Orlop__TaskInspectAnswer *found;
    const char *app, *name;
    struct map places; /* task -> struct log_place */
    int64_t since_ns, until_ns;
    int32_t tail;
    uint64_t seen; /* TaskInspectAnswer.mark */
    bool follow, stamps, tty, attached;
    bool streams[3]; /* requested: 1 stdout, 2 stderr */
    bool within[3];  /* the stream is in the middle of a line */
    char *details;   /* prefix of each container log line, or NULL */
    /* For service logs with `details`, where each line names its node, service and task. */
    char service[SWARM_ID_MAX];
    json_t *nodes; /* task -> its node */
    const Orlop__TaskListAnswer *tasks;
    struct buf early; /* batches deferred while NODES is refreshed */
    bool over;        /* the log stream has ended */
};

static void fini(struct call *c) {
    struct logs *l = c->data;
    const char *task;
    void *place;
    for (size_t i = 0; map_next(&l->places, &i, &task, &place);) mem_free(place);
    map_fini(&l->places);
    json_decref(l->nodes);
    buf_fini(&l->early);
    mem_free(l->details);
    mem_free(str_writable(l->app));
    mem_free(str_writable(l->name));
    mem_free(l);
}

/* --- lines ------------------------------------------------------------------------------------- */

static bool advance_cursor_if_new_line(struct logs *l, const Orlop__LogLine *line) {
    struct log_place *p = map_get(&l->places, line->task);
    if (!p) {
        p = need(mem_zalloc(sizeof *p));
        ensure(map_set(&l->places, line->task, p) == 0);
    }
    return log_cursor_is_new(p, line);
}

/* Docker's frame: the stream, three zeros, the length in network order. A terminal has one stream, and no frames. */
static void write_line(struct call *c, const Orlop__LogLine *line) {
    struct logs *l = c->data;
    unsigned stream = line->stream == 2 ? 2 : 1;
    char stamp[DURATION_STAMP_MAX + 2] = "";
    if (!l->streams[stream]) return;
    if (l->stamps && !l->within[stream]) {
        duration_stamp(line->time_unix_ns, stamp);
        stamp[strlen(stamp)] = ' '; /* the rest of the buffer is zeroed */
    }
    auto_free char *swarm_details =
        l->nodes ? need(mem_printf("com.docker.swarm.node.id=%s,com.docker.swarm.service.id=%s,com."
                                   "docker.swarm.task.id=%s ",
                                   schema_text(l->nodes, line->task), l->service, line->task))
                 : NULL;
    const char *details = swarm_details ? swarm_details : l->within[stream] ? NULL : l->details;
    /* Service logs need the prefix in every frame. */
    l->within[stream] = line->partial && !l->nodes;
    size_t n = strlen(stamp), more = details ? strlen(details) : 0;
    const uint32_t head[2] = {htonl(stream << 24), htonl((uint32_t) (n + more + line->text.len))};
    if (!l->tty) http_write(c->http, head, sizeof head);
    http_write(c->http, stamp, n);
    if (details) http_write(c->http, details, more);
    http_write(c->http, line->text.data, line->text.len);
}

/* Drops the batch's notes, which Docker's format cannot carry. Returns false without writing if a
 * task's node is unknown, unless NODES_REFRESHED. */
static bool write_batch(struct call *c, const uint8_t *body, size_t len, bool nodes_refreshed) {
    struct logs *l = c->data;
    struct arena a;
    bool known = true;
    arena_init(&a, CALL_ARENA_MAX);
    const Orlop__LogBatch *batch = arena_unpack(&a, &orlop__log_batch__descriptor, body, len);
    for (size_t i = 0; batch && l->nodes && !nodes_refreshed && i < batch->n_lines; i++)
        known &= json_object_get(l->nodes, batch->lines[i]->task) != NULL;
    for (size_t i = 0; batch && known && i < batch->n_lines; i++)
        if (advance_cursor_if_new_line(l, batch->lines[i])) write_line(c, batch->lines[i]);
    arena_fini(&a);
    return known;
}

static void flush_deferred_batches(struct call *c) {
    struct logs *l = c->data;
    json_object_clear(l->nodes);
    for (size_t i = 0; l->tasks && i < l->tasks->n_tasks; i++)
        ensure(json_object_set_new(l->nodes, l->tasks->tasks[i]->task,
                                   json_string(l->tasks->tasks[i]->node)) == 0);
    call_reset_arena(c);
    /* Concatenated protobuf messages parse as one, with their repeated fields joined. */
    (void) write_batch(c, (const uint8_t *) buf_str(&l->early), l->early.len, true);
    if (buf_error(&l->early)) {
        call_cancel_scheduler_stream(c);
        http_abort_connection(c->http);
    } else if (l->over) {
        http_end(c->http);
    }
    buf_reset(&l->early);
}

static void on_message(struct call *c, const uint8_t *body, size_t len) {
    struct logs *l = c->data;
    Orlop__TaskListRequest q = ORLOP__TASK_LIST_REQUEST__INIT;
    bool refreshing = l->early.len > 0;
    if (!refreshing && write_batch(c, body, len, false)) return;
    (void) buf_add(&l->early, body, len);
    if (refreshing) return;
    q.app = l->app;
    q.all = true;
    call_request_optional(c, ORLOP__METHOD__TASK_LIST, &q, &l->tasks);
    call_then(c, flush_deferred_batches);
}

static void on_stream_closed(struct call *c, const struct err *err) {
    struct logs *l = c->data;
    l->over = !err->code;
    if (err->code)
        http_abort_connection(c->http);
    else if (!l->early.len)
        http_end(c->http);
}

static void request_lines(struct call *c, const char **sources, size_t n_sources,
                          Orlop__LogsRequest *q) {
    const struct logs *l = c->data;
    q->app = l->app;
    q->services = sources;
    q->n_services = n_sources;
    q->since_unix_ns = l->since_ns;
    q->until_unix_ns = l->until_ns;
    call_open_scheduler_stream(c, ORLOP__METHOD__LOGS, &q->base, on_message, on_stream_closed);
}

/* Requests the unread lines of TASK and of the tasks seen so far. It selects them by ID, because
 * earlier tasks have the same name. */
static void request_remaining_lines(struct call *c, const char *task) {
    struct logs *l = c->data;
    Orlop__LogsRequest q = ORLOP__LOGS_REQUEST__INIT;
    size_t n = map_len(&l->places), n_tasks = 0;
    Orlop__LogsRead *all = need(arena_alloc(&c->arena, (n + 1) * sizeof *all));
    const char **tasks = need(arena_alloc(&c->arena, (n + 1) * sizeof *tasks));
    const char *each;
    void *place;
    q.read = need(arena_alloc(&c->arena, (n + 1) * sizeof *q.read));
    q.tail = -1;
    if (!map_get(&l->places, task)) tasks[n_tasks++] = task;
    for (size_t i = 0; map_next(&l->places, &i, &each, &place);) {
        Orlop__LogsRead *r = q.read[q.n_read] = &all[q.n_read];
        orlop__logs_read__init(r);
        r->task = tasks[n_tasks++] = need(arena_strdup(&c->arena, each));
        r->time_unix_ns = log_cursor_resume(place);
        q.n_read++;
    }
    request_lines(c, tasks, n_tasks, &q);
}

/* --- container exit ---------------------------------------------------------------------------- */

static void check_exited(struct call *c);

static void poll_container(struct call *c) {
    struct logs *l = c->data;
    docker_poll_container(c, l->name, l->seen, HOLD_MS, &l->found);
    call_then(c, check_exited);
}

static void check_exited(struct call *c) {
    struct logs *l = c->data;
    if (!c->feed) return; /* the log stream has already ended */
    if (l->found && !container_has_ended(l->found->info)) {
        l->seen = l->found->mark;
        poll_container(c);
        return;
    }
    call_cancel_scheduler_stream(c);
    if (l->found)
        request_remaining_lines(c, l->found->info->task);
    else
        http_end(c->http); /* the container was removed */
}

/* --- the request ------------------------------------------------------------------------------- */

static bool discard_input(void *, const char *, size_t) {
    return true;
}

static void start_response(struct call *c) {
    const struct logs *l = c->data;
    const char *type =
        l->tty ? "application/vnd.docker.raw-stream" : "application/vnd.docker.multiplexed-stream";
    if (l->attached)
        call_upgrade(c, type, discard_input);
    else
        call_begin_streamed_response(c, type);
}

static void stream_container_logs(struct call *c) {
    struct logs *l = c->data;
    const Orlop__TaskInspectAnswer *t = l->found;
    Orlop__LogsRequest q = ORLOP__LOGS_REQUEST__INIT;
    if (t->spec && t->spec->logging && str_eq(t->spec->logging->driver, "none")) {
        call_refuse(c, 501, "configured logging driver does not support reading");
        return;
    }
    if (t->spec && endpoint_parse_bool(http_query(c->http, "details"), false) &&
        !(l->details = docker_log_details(t->spec))) {
        call_refuse(c, 400, "details: the labels and variables have more than %d bytes",
                    DOCKER_DETAILS_MAX);
        return;
    }
    l->app = need(mem_strdup(t->info->app));
    l->name = need(mem_strdup(t->info->name));
    l->tty = t->spec && t->spec->tty;
    l->seen = t->mark;
    start_response(c);
    q.follow = l->follow && !container_has_ended(t->info);
    q.tail = l->tail;
    request_lines(c, &l->name, 1, &q);
    if (q.follow && c->feed) poll_container(c);
}

static bool parse_tail(struct call *c, int32_t *ret) {
    const char *text = http_query(c->http, "tail");
    uint32_t n;
    *ret = -1;
    if (str_empty(text) || str_eq(text, "all") || text[0] == '-') return true;
    if (str_to_u32(text, INT32_MAX, &n) < 0) {
        call_refuse(c, 400, "tail: '%s' is neither a number nor all", text);
        return false;
    }
    *ret = (int32_t) n;
    return true;
}

/* Returns NULL after sending an error response. */
static struct logs *read_query(struct call *c) {
    struct logs *l = c->data = need(mem_zalloc(sizeof *l));
    c->fini = fini;
    l->streams[1] = endpoint_parse_bool(http_query(c->http, "stdout"), false);
    l->streams[2] = endpoint_parse_bool(http_query(c->http, "stderr"), false);
    l->stamps = endpoint_parse_bool(http_query(c->http, "timestamps"), false);
    l->follow = endpoint_parse_bool(http_query(c->http, "follow"), false);
    if (!l->streams[1] && !l->streams[2]) {
        call_refuse(c, 400, "Bad parameters: you must choose at least one stream");
        return NULL;
    }
    if (!parse_tail(c, &l->tail) || !docker_parse_time_query(c, "since", &l->since_ns) ||
        !docker_parse_time_query(c, "until", &l->until_ns))
        return NULL;
    if (l->follow && !l->tail && !l->since_ns) l->since_ns = clock_unix_ns();
    return l;
}

void docker_read_logs(struct call *c) {
    struct logs *l = read_query(c);
    if (!l) return;
    docker_find_container(c, &l->found);
    call_then(c, stream_container_logs);
}

void docker_attach_logs(struct call *c, bool follow) {
    struct logs *l = read_query(c);
    if (!l) return;
    l->attached = true;
    l->follow = follow;
    if (!endpoint_parse_bool(http_query(c->http, "logs"), false)) l->since_ns = clock_unix_ns();
    docker_find_container(c, &l->found);
    call_then(c, stream_container_logs);
}

void docker_stream_swarm_logs(struct call *c, const struct docker_source *source) {
    struct logs *l = read_query(c);
    Orlop__LogsRequest q = ORLOP__LOGS_REQUEST__INIT;
    if (!l) return;
    l->app = need(mem_strdup(source->app));
    l->name = need(mem_strdup(source->task ? source->task : source->service));
    l->tty = source->tty;
    buf_init(&l->early, EARLY_MAX);
    swarm_service_id(source->app, source->service, l->service);
    if (endpoint_parse_bool(http_query(c->http, "details"), false)) l->nodes = need(json_object());
    start_response(c);
    q.follow = l->follow;
    q.tail = l->tail;
    request_lines(c, &l->name, 1, &q);
}
