// SPDX-License-Identifier: Apache-2.0
/* Exec and attach endpoints. Docker creates and starts an exec in separate requests; exec records are kept in memory
 * and lost when the worker exits. */
#include <arpa/inet.h>
#include <errno.h>
#include <stdio.h>
#include <sys/random.h>

#include "bus.pb-c.h"
#include "cli/client/container.h"
#include "cli/core/cli.h"
#include "cli/docker/create_parts.h"
#include "cli/docker/detach_keys.h"
#include "cli/docker/event.h"
#include "docker.h"
#include "proto/base/hex.h"
#include "proto/base/mem.h"

enum { EXECS_MAX = 1024, FOLLOWED_MAX = 64, ID_BYTES = 32, HOLD_MS = 30000, ACTION_MAX = 1024 };

struct exec {
    struct list link; /* the newest first */
    char id[2 * ID_BYTES + 1], *task;
    json_t *config, *actor; /* ACTOR is the container's docker_event_actor() */
    struct call *call;      /* NULL if no client is connected */
    struct orlop *follows;  /* set while a stream waits for a detached exec to exit */
    bool started, ended;
    int code, pid;
};

/* The client side of an EXEC or ATTACH stream. */
struct console {
    const Orlop__TaskInspectAnswer *found;
    struct exec *exec; /* NULL for attach */
    struct buf input;  /* not yet sent to the scheduler */
    struct list link;  /* in orlop.consoles, for attach */
    struct call *call;
    char *container, *before; /* container ID; its old task, if it was not running */
    uint64_t seen;
    bool waits;    /* waiting for the container to start */
    bool expected; /* the container's start waits for this client */
    bool tty, eof;
    bool raw;                /* the output has no frames */
    bool streams[3];         /* 0 stdin, 1 stdout, 2 stderr */
    struct detach_keys keys; /* only with a terminal */
};

static void free_exec(struct exec *e) {
    list_del(&e->link);
    json_decref(e->config);
    mem_free(e->task);
    json_decref(e->actor);
    mem_free(e);
}

static struct exec *find_exec(struct call *c) {
    list_each_entry (struct exec, e, &c->orlop->execs, link)
        if (str_eq(e->id, c->name)) return e;
    call_refuse(c, 404, "No such exec instance: %s", c->name);
    return NULL;
}

/* Emits an action such as "exec_start: sh -c true". */
static void emit_exec_event(struct orlop *o, const struct exec *e, const char *what) {
    char action[ACTION_MAX];
    size_t n = (size_t) snprintf(action, sizeof action, "%s:", what), i;
    json_t *word;
    json_array_foreach(json_object_get(e->config, "Cmd"), i, word) {
        if (n < sizeof action)
            n += (size_t) snprintf(action + n, sizeof action - n, " %s", json_string_value(word));
    }
    str_make_printable(action, "\n\t");
    docker_emit_actor_event(o, e->actor, action, json_pack("{s:s}", "execID", e->id));
}

static void record_exit(struct orlop *o, struct exec *e, int code) {
    if (e->ended) return; /* a node may report the exit repeatedly */
    e->ended = true;
    e->code = code;
    docker_emit_actor_event(
        o, e->actor, "exec_die",
        json_pack("{s:s, s:o}", "execID", e->id, "exitCode", json_sprintf("%d", code)));
}

json_t *docker_active_exec_ids(struct orlop *o, const char *container) {
    json_t *ids = NULL;
    list_each_entry (const struct exec, e, &o->execs, link) {
        bool over = e->ended || (e->started && !e->call && !e->follows);
        if (over || !str_eq(schema_text(e->actor, "ID"), container)) continue;
        if (!ids) ids = need(json_array());
        create_push(ids, json_string(e->id));
    }
    return ids ? ids : json_null();
}

static void fini(struct call *c) {
    struct console *k = c->data;
    if (k->exec && k->exec->call == c) k->exec->call = NULL;
    if (k->container) list_del(&k->link);
    mem_free(k->container);
    mem_free(k->before);
    buf_fini(&k->input);
    mem_free(k);
}

static struct console *init_console(struct call *c) {
    struct console *k = c->data = need(mem_zalloc(sizeof *k));
    c->fini = fini;
    k->call = c;
    buf_init(&k->input, HTTP_BODY_MAX);
    return k;
}

/* --- streams ----------------------------------------------------------------------------------- */

/* Returns false if the scheduler cannot accept more input now. */
static bool flush_input(struct call *c) {
    struct console *k = c->data;
    Orlop__ExecInput m = ORLOP__EXEC_INPUT__INIT;
    if (k->waits) return false;
    if (k->input.len) {
        m.what_case = ORLOP__EXEC_INPUT__WHAT_DATA;
        m.data = (ProtobufCBinaryData){.len = k->input.len, .data = (uint8_t *) k->input.data};
        if (call_send(c, &m.base) == -EAGAIN) return false;
        buf_reset(&k->input);
    }
    if (!k->eof) return true;
    orlop__exec_input__init(&m);
    m.what_case = ORLOP__EXEC_INPUT__WHAT_EOF;
    m.eof = true;
    if (call_send(c, &m.base) == -EAGAIN) return false;
    k->eof = false;
    return true;
}

static bool on_input(void *ctx, const char *data, size_t n) {
    struct call *c = ctx;
    struct console *k = c->data;
    if (!k->streams[0]) return true; /* stdin is not attached */
    if (!n) {
        k->eof = true;
    } else if (!k->tty) {
        (void) buf_add(&k->input, data, n); /* one chunk always fits */
    } else if (detach_keys_filter_input(&k->keys, data, n, &k->input) && c->feed) {
        k->streams[0] = false;
        (void) flush_input(c);
        call_cancel_scheduler_stream(c);
        http_end(c->http);
        return true;
    }
    return flush_input(c);
}

static void on_writable(struct call *c) {
    if (flush_input(c)) http_resume_input(c->http);
}

static void write_output(struct call *c, unsigned stream, const ProtobufCBinaryData *b) {
    const struct console *k = c->data;
    const uint32_t head[2] = {htonl(stream << 24), htonl((uint32_t) b->len)};
    if (!k->streams[stream]) return;
    if (!k->raw) http_write(c->http, head, sizeof head);
    http_write(c->http, b->data, b->len);
}

static void on_message(struct call *c, const uint8_t *body, size_t len) {
    struct console *k = c->data;
    struct arena a;
    arena_init(&a, CALL_ARENA_MAX);
    const Orlop__ExecOutput *m = arena_unpack(&a, &orlop__exec_output__descriptor, body, len);
    if (m && m->pid && k->exec) k->exec->pid = m->pid;
    if (m && m->what_case == ORLOP__EXEC_OUTPUT__WHAT_OUT) write_output(c, 1, &m->out);
    if (m && m->what_case == ORLOP__EXEC_OUTPUT__WHAT_ERR) write_output(c, 2, &m->err);
    if (m && m->what_case == ORLOP__EXEC_OUTPUT__WHAT_EXIT) {
        if (k->exec) record_exit(c->orlop, k->exec, m->exit->code);
        call_send_end(c);
    }
    arena_fini(&a);
}

/* The HTTP status has already been sent, so an error is written to the stderr stream. */
static void on_stream_closed(struct call *c, const struct err *err) {
    struct console *k = c->data;
    if (err->code && !(k->exec && k->exec->ended)) {
        auto_free char *text =
            need(mem_printf("%s\r\n", err->text[0] ? err->text : err_text(err->code)));
        const ProtobufCBinaryData b = {.len = strlen(text), .data = (uint8_t *) text};
        if (k->exec) record_exit(c->orlop, k->exec, 126);
        k->streams[2] = true;
        write_output(c, 2, &b);
    }
    http_end(c->http);
}

static void upgrade(struct call *c) {
    const struct console *k = c->data;
    c->writable = on_writable;
    call_upgrade(c,
                 k->raw ? "application/vnd.docker.raw-stream"
                        : "application/vnd.docker.multiplexed-stream",
                 on_input);
}

/* Returns false after sending an error response. */
static bool parse_detach_keys(struct call *c, const char *text) {
    if (detach_keys_parse(text, &((struct console *) c->data)->keys)) return true;
    call_refuse(c, 400, "Invalid detach keys (%.64s) provided", text);
    return false;
}

/* --- exec create ------------------------------------------------------------------------------- */

static const struct schema exec_shape[] = {
    {"AttachStdin AttachStdout AttachStderr Tty Privileged", SCHEMA_FLAG, NULL},
    {"User WorkingDir DetachKeys", SCHEMA_TEXT, NULL},
    {"Cmd Env", SCHEMA_TEXTS, NULL},
    {0}};

static void register_exec(struct call *c) {
    struct console *k = c->data;
    uint8_t id[ID_BYTES];
    if (container_has_ended(k->found->info) || k->found->info->paused) {
        call_refuse(c, 409, "container %s is %s", k->found->info->name,
                    k->found->info->paused ? "paused, unpause the container before exec"
                                           : "not running");
        return;
    }
    struct exec *e = need(mem_zalloc(sizeof *e));
    size_t n = 0;
    (void) !getrandom(id, sizeof id, 0); /* small reads are never short */
    hex_encode(id, sizeof id, e->id);
    e->task = need(mem_strdup(k->found->info->task));
    e->actor = docker_event_actor(k->found->info);
    e->config = json_incref(c->body);
    list_each_safe (it, &c->orlop->execs) {
        struct exec *old = list_entry(it, struct exec, link);
        n++;
        if (n >= EXECS_MAX / 2 && !old->call && !old->follows) free_exec(old);
    }
    list_add_head(&c->orlop->execs, &e->link);
    emit_exec_event(c->orlop, e, "exec_create");
    call_respond(c, 201, json_pack("{s:s}", "Id", e->id));
}

void docker_create_exec(struct call *c) {
    struct console *k = init_console(c);
    if (!call_parse_json_body(c, exec_shape)) return;
    if (!json_array_size(json_object_get(c->body, "Cmd"))) {
        call_refuse(c, 400, "No exec command specified");
        return;
    }
    if (!parse_detach_keys(c, schema_text(c->body, "DetachKeys"))) return;
    docker_find_container(c, &k->found);
    call_then(c, register_exec);
}

/* --- exec start -------------------------------------------------------------------------------- */

static const char **copy_string_array(struct call *c, const json_t *config, const char *key,
                                      size_t *ret_n) {
    json_t *list = json_object_get(config, key), *each;
    const char **v = need(arena_alloc(&c->arena, (json_array_size(list) + 1) * sizeof *v));
    size_t i;
    json_array_foreach(list, i, each) {
        v[i] = need(arena_strdup(&c->arena, json_string_value(each)));
    }
    *ret_n = json_array_size(list);
    return v;
}

static void respond_detached(struct call *c) {
    call_respond_text(c, 200, "application/json", "");
}

/* The first message shows that the exec has started, so a waiting client gets its response. */
static void on_tracked_exec_message(void *ctx, struct bus_stream *s, const uint8_t *body,
                                    size_t len) {
    struct exec *e = ctx;
    struct arena a;
    arena_init(&a, CALL_ARENA_MAX);
    const Orlop__ExecOutput *m = arena_unpack(&a, &orlop__exec_output__descriptor, body, len);
    if (m && m->pid) e->pid = m->pid;
    if (m && m->what_case == ORLOP__EXEC_OUTPUT__WHAT_EXIT) {
        record_exit(e->follows, e, m->exit->code);
        bus_end(s);
    }
    if (e->call && !http_has_responded(e->call->http)) respond_detached(e->call);
    arena_fini(&a);
}

static void on_tracked_exec_closed(void *ctx, struct bus_stream *, const struct err *err) {
    struct exec *e = ctx;
    e->follows->followed--;
    e->follows = NULL;
    if (e->call && !http_has_responded(e->call->http)) call_fail(e->call, err);
}

/* Discards output. call_request() would buffer it, using the memory budget that all calls share. */
static void discard_untracked_exec_output(struct call *, const uint8_t *, size_t) {
}

static void on_untracked_exec_closed(struct call *c, const struct err *err) {
    if (err->code)
        call_fail(c, err);
    else
        respond_detached(c);
}

/* Only FOLLOWED_MAX detached execs are tracked, because each occupies a slot on its node until it
 * exits. */
static void start_detached(struct call *c, struct exec *e, Orlop__ExecRequest *q) {
    static const struct bus_stream_ops ops = {on_tracked_exec_message, NULL, NULL,
                                              on_tracked_exec_closed};
    struct console *k = c->data;
    struct bus_stream *s;
    q->detach = true;
    q->follow = c->orlop->followed < FOLLOWED_MAX;
    if (q->follow &&
        bus_request_pb(c->orlop->conn, ORLOP__METHOD__EXEC, &q->base, &ops, e, &s) == 0) {
        e->follows = c->orlop;
        e->follows->followed++;
        e->call = c;
        k->exec = e;
        return;
    }
    q->follow = false;
    call_open_scheduler_stream(c, ORLOP__METHOD__EXEC, &q->base, discard_untracked_exec_output,
                               on_untracked_exec_closed);
}

static const struct schema start_shape[] = {
    {"Detach Tty", SCHEMA_FLAG, NULL}, {"ConsoleSize", SCHEMA_ANY, NULL}, {0}};

/* Docker reports this in the stream. `docker compose watch` starts an exec twice, and fails on an error status. */
static void refuse_second_start(struct call *c, const struct exec *e) {
    struct err err = {0};
    (void) err_say(&err, -EBUSY, "exec command %s %s", e->id,
                   e->ended ? "has already run" : "is already running");
    if (schema_flag(c->body, "Detach")) {
        call_fail(c, &err);
        return;
    }
    upgrade(c);
    on_stream_closed(c, &err);
}

void docker_start_exec(struct call *c) {
    struct console *k = init_console(c);
    struct exec *e = find_exec(c);
    if (!e) return;
    if (!call_parse_json_body(c, start_shape)) return;
    k->raw = schema_flag(c->body, "Tty");
    if (e->started) {
        refuse_second_start(c, e);
        return;
    }
    if (!parse_detach_keys(c, schema_text(e->config, "DetachKeys"))) return;
    const json_t *size = json_object_get(c->body, "ConsoleSize");
    Orlop__ExecRequest q = ORLOP__EXEC_REQUEST__INIT;
    q.task = e->task;
    q.argv = copy_string_array(c, e->config, "Cmd", &q.n_argv);
    q.env = copy_string_array(c, e->config, "Env", &q.n_env);
    q.user = call_strdup(c, schema_text(e->config, "User"));
    q.cwd = call_strdup(c, schema_text(e->config, "WorkingDir"));
    q.privileged = schema_flag(e->config, "Privileged");
    k->tty = schema_flag(e->config, "Tty");
    k->streams[0] = schema_flag(e->config, "AttachStdin") && http_wants_upgrade(c->http);
    k->streams[1] = schema_flag(e->config, "AttachStdout") || k->tty;
    k->streams[2] = schema_flag(e->config, "AttachStderr");
    e->started = true;
    emit_exec_event(c->orlop, e, "exec_start");
    if (schema_flag(c->body, "Detach")) {
        start_detached(c, e, &q);
        return;
    }
    q.rows = (uint16_t) json_integer_value(json_array_get(size, 0));
    q.cols = (uint16_t) json_integer_value(json_array_get(size, 1));
    q.tty = k->tty;
    q.stdin_open = k->streams[0];
    k->exec = e;
    e->call = c;
    upgrade(c);
    call_open_scheduler_stream(c, ORLOP__METHOD__EXEC, &q.base, on_message, on_stream_closed);
}

void docker_inspect_exec(struct call *c) {
    struct exec *e = find_exec(c);
    if (!e) return;
    if (e->started && !e->ended && !e->call && !e->follows) {
        call_refuse(c, 404, "the exit status of detached exec %s is not tracked", e->id);
        return;
    }
    json_t *cmd = json_object_get(e->config, "Cmd"), *more = need(json_copy(cmd));
    (void) json_array_remove(more, 0);
    json_t *process = need(
        json_pack("{s:O, s:o, s:b, s:b, s:s}", "entrypoint", json_array_get(cmd, 0), "arguments",
                  more, "tty", schema_flag(e->config, "Tty"), "privileged",
                  schema_flag(e->config, "Privileged"), "user", schema_text(e->config, "User")));
    call_respond(c, 200,
                 json_pack("{s:s, s:s, s:b, s:o, s:i, s:b, s:b, s:b, s:b, s:s, s:o}", "ID", e->id,
                           "ContainerID", schema_text(e->actor, "ID"), "Running",
                           e->started && !e->ended, "ExitCode",
                           e->ended ? json_integer(e->code) : json_null(), "Pid", e->pid,
                           "OpenStdin", schema_flag(e->config, "AttachStdin"), "OpenStdout",
                           schema_flag(e->config, "AttachStdout"), "OpenStderr",
                           schema_flag(e->config, "AttachStderr"), "CanRemove", 0, "DetachKeys", "",
                           "ProcessConfig", process));
}

/* Resizes the terminal of SESSION, or responds with 409 if that is NULL. CONTAINER is NULL for an
 * exec. */
static void resize(struct call *c, struct call *session, const Orlop__TaskInfo *container,
                   const char *name) {
    const char *h = http_query(c->http, "h"), *w = http_query(c->http, "w");
    Orlop__ExecWindow size = ORLOP__EXEC_WINDOW__INIT;
    Orlop__ExecInput m = ORLOP__EXEC_INPUT__INIT;
    if (!h || !w || str_to_u32(h, UINT16_MAX, &size.rows) < 0 ||
        str_to_u32(w, UINT16_MAX, &size.cols) < 0) {
        call_refuse(c, 400, "h and w must be the terminal's rows and columns");
        return;
    }
    m.what_case = ORLOP__EXEC_INPUT__WHAT_WINDOW;
    m.window = &size;
    if (!session || call_send(session, &m.base) < 0) {
        call_refuse(c, 409, "%s %s is not running", container ? "container" : "exec", name);
        return;
    }
    if (container)
        docker_emit_container_event(c, container, "resize",
                                    json_pack("{s:s, s:s}", "height", h, "width", w));
    call_respond_text(c, 200, "application/json", "");
}

void docker_resize_exec(struct call *c) {
    struct exec *e = find_exec(c);
    if (e) resize(c, e->call, NULL, e->id);
}

/* --- the container's own process --------------------------------------------------------------- */

static void open_attach_stream(struct call *c) {
    struct console *k = c->data;
    Orlop__AttachRequest q = ORLOP__ATTACH_REQUEST__INIT;
    q.task = k->found->info->task;
    q.stdin_open = k->streams[0];
    k->waits = false;
    call_open_scheduler_stream(c, ORLOP__METHOD__ATTACH, &q.base, on_message, on_stream_closed);
    if (k->streams[0]) on_writable(c); /* send the buffered input */
}

static void await_start(struct call *c);

/* A task that expects this client stays in STARTING until it attaches. Any other must be
 * RUNNING. */
static void attach_if_started(struct call *c) {
    struct console *k = c->data;
    const Orlop__TaskInfo *t = k->found ? k->found->info : NULL;
    Orlop__TaskState state = t && t->status ? t->status->state : ORLOP__TASK_STATE__PENDING;
    bool fresh = t && !str_eq(t->task, k->before);
    if (!t || (fresh && state >= ORLOP__TASK_STATE__COMPLETE)) {
        http_end(c->http);
    } else if (state == ORLOP__TASK_STATE__RUNNING ||
               (fresh && state == ORLOP__TASK_STATE__STARTING && k->expected)) {
        open_attach_stream(c);
    } else {
        k->seen = k->found->mark;
        await_start(c);
    }
}

static void await_start(struct call *c) {
    struct console *k = c->data;
    docker_poll_container(c, k->container, k->seen, HOLD_MS, &k->found);
    call_then(c, attach_if_started);
}

static void attach_to_logs(struct call *c, bool follow) {
    if (((struct console *) c->data)->streams[0] && follow) {
        call_refuse(c, 400, "logs: earlier output cannot be replayed when stdin is attached");
        return;
    }
    fini(c);
    c->fini = NULL;
    docker_attach_logs(c, follow);
}

/* Returns NULL if no client of this worker is attached to T. */
static struct console *find_attached_console(struct orlop *o, const Orlop__TaskInfo *t) {
    list_each_entry (struct console, k, &o->consoles, link)
        if (str_eq(k->container, t->container)) return k;
    return NULL;
}

static void attach(struct call *c) {
    struct console *k = c->data;
    const Orlop__TaskInfo *t = k->found->info;
    bool runs = t->status && t->status->state == ORLOP__TASK_STATE__RUNNING;
    bool past = endpoint_parse_bool(http_query(c->http, "logs"), false),
         follow = endpoint_parse_bool(http_query(c->http, "stream"), !past);
    bool second = runs && !k->streams[0] && find_attached_console(c->orlop, t);
    docker_emit_container_event(c, t, "attach", NULL);
    if (second || (past && (!follow || (t->status && t->status->started_unix_ms)))) {
        attach_to_logs(c, follow);
        return;
    }
    k->raw = k->tty = k->found->spec && k->found->spec->tty;
    k->container = need(mem_strdup(t->container));
    list_add_tail(&c->orlop->consoles, &k->link);
    upgrade(c);
    if (runs) {
        open_attach_stream(c);
        return;
    }
    k->waits = true;
    k->before = need(mem_strdup(t->task));
    k->seen = k->found->mark;
    await_start(c);
}

Orlop__Client docker_claim_waiting_attach(struct orlop *o, const Orlop__TaskInfo *t,
                                          const Orlop__Service *spec) {
    list_each_entry (struct console, k, &o->consoles, link) {
        if (!k->waits || !str_eq(k->container, t->container)) continue;
        k->expected = true;
        return k->streams[0] && spec && spec->stdin_open ? ORLOP__CLIENT__CLIENT_WRITES
                                                         : ORLOP__CLIENT__CLIENT_READS;
    }
    return ORLOP__CLIENT__CLIENT_NONE;
}

static void resize_once_attached(struct call *c, const uint8_t *, size_t) {
    if (http_has_responded(c->http)) return;
    resize(c, c, ((struct console *) c->data)->found->info, c->name);
}

static void on_resize_stream_closed(struct call *c, const struct err *err) {
    if (http_has_responded(c->http)) return;
    if (err->code)
        call_fail(c, err);
    else
        call_refuse(c, 409, "container %s is not running", c->name);
}

/* Resizing needs an attach stream, so open a temporary one if no client is attached. */
static void resize_container(struct call *c) {
    const Orlop__TaskInspectAnswer *found = ((struct console *) c->data)->found;
    const struct console *other = find_attached_console(c->orlop, found->info);
    Orlop__AttachRequest q = ORLOP__ATTACH_REQUEST__INIT;
    q.task = found->info->task;
    q.stdin_open = found->spec && found->spec->tty;
    if (other || container_has_ended(found->info))
        resize(c, other ? other->call : NULL, found->info, found->info->name);
    else
        call_open_scheduler_stream(c, ORLOP__METHOD__ATTACH, &q.base, resize_once_attached,
                                   on_resize_stream_closed);
}

void docker_resize_container(struct call *c) {
    struct console *k = init_console(c);
    docker_find_container(c, &k->found);
    call_then(c, resize_container);
}

void docker_attach(struct call *c) {
    struct console *k = init_console(c);
    k->streams[0] = endpoint_parse_bool(http_query(c->http, "stdin"), false);
    k->streams[1] = endpoint_parse_bool(http_query(c->http, "stdout"), false);
    k->streams[2] = endpoint_parse_bool(http_query(c->http, "stderr"), false);
    if (!parse_detach_keys(c, http_query(c->http, "detachKeys"))) return;
    if (k->streams[0] && !http_wants_upgrade(c->http)) {
        call_refuse(c, 400, "standard input needs 'Connection: Upgrade' and 'Upgrade: tcp'");
        return;
    }
    docker_find_container(c, &k->found);
    call_then(c, attach);
}
