// SPDX-License-Identifier: Apache-2.0
/* Long-polls the app's status while following its logs, also after reconnecting. Exits are printed immediately,
 * except the final one, which follows the last log lines. */
#include "attached.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <unistd.h>

#include "attached_rules.h"
#include "cli/client/client.h"
#include "cli/output/render.h"
#include "cli/output/sink.h"
#include "lifecycle.h"
#include "proto/base/map.h"
#include "proto/base/mem.h"
#include "proto/base/timer.h"
#include "proto/platform/os.h"
#include "wait_started.h"

/* PAUSE_MS lets a container's last log lines arrive before its exit is printed. */
enum { HOLD_MS = 60000, RETRY_MS = 500, PAUSE_MS = 250 };

struct run {
    struct logview_hooks beside;
    const struct attached *a;
    struct cli *cli;
    const struct usage *usage;
    struct sink *sink;
    struct bus_stream *stream; /* the status request */
    struct buf answer;
    struct timer retry;
    uv_poll_t pressed;
    uint64_t seen_mark, seen_idx;
    struct map told;    /* tasks whose exit was printed */
    struct map blocked; /* services whose blocker was printed */
    bool interrupted;
    int code;
    struct err final_error; /* of the last status request */
};

static void request_status(struct run *x);

/* --- output ----------------------------------------------------------------------------------- */

static void print_exits(struct run *x, struct sink *s, const Orlop__AppStatusAnswer *now) {
    for (size_t i = 0; i < now->n_services; i++)
        for (size_t k = 0; k < now->services[i]->n_tasks; k++) {
            const Orlop__TaskInfo *t = now->services[i]->tasks[k];
            if (!strv_has(x->a->shown, t->service) || !t->newest || !attached_has_ended(t) ||
                started_task_exited_before_up(x->a->before, t) || map_get(&x->told, t->task))
                continue;
            ensure(map_set(&x->told, t->task, x) == 0);
            const char *name = t->name;
            size_t n = strlen(x->a->app);
            if (x->a->how.short_names && str_starts(name, x->a->app) && name[n] == '-')
                name += n + 1;
            if (t->status->exit_known)
                logview_message(s, "%s exited with code %d", name, t->status->exit_code);
            else
                logview_message(s, "%s ended: %s", name, t->status->reason);
        }
}

/* Like `logs -f`, an attached `up` keeps waiting. It prints why nothing happens. */
static void print_blockers(struct run *x, const Orlop__AppStatusAnswer *now) {
    for (size_t i = 0; i < now->n_services; i++) {
        const Orlop__ServiceStatus *s = now->services[i];
        if (str_empty(s->blocker)) {
            map_del(&x->blocked, s->service);
        } else if (strv_has(x->a->services, s->service) && !map_get(&x->blocked, s->service)) {
            ensure(map_set(&x->blocked, s->service, x) == 0);
            render_message("orlop: service %s is blocked: %s", s->service, s->blocker);
        }
    }
}

static void handle_status(struct run *x, const Orlop__AppStatusAnswer *now) {
    x->seen_mark = now->mark;
    x->seen_idx = now->version ? now->version->idx : 0;
    if (attached_should_exit(x->a, now, &x->code)) {
        sink_stop(x->sink);
        return;
    }
    print_exits(x, x->sink, now);
    print_blockers(x, now);
}

/* --- status polling --------------------------------------------------------------------------- */

static void on_data(void *ctx, struct bus_stream *s, const uint8_t *body, size_t len) {
    struct run *x = ctx;
    if (buf_add(&x->answer, body, len) < 0) bus_cancel(s);
}

static void on_status_delay_elapsed(void *ctx) {
    struct run *x = ctx;
    struct arena a;
    arena_init(&a, CLIENT_ARENA_MAX);
    const Orlop__AppStatusAnswer *now =
        arena_unpack(&a, &orlop__app_status_answer__descriptor,
                     (const uint8_t *) buf_str(&x->answer), x->answer.len);
    if (now && x->answer.len) handle_status(x, now);
    arena_fini(&a);
    if (!x->sink->stopped) request_status(x);
}

static void on_closed(void *ctx, struct bus_stream *, const struct err *err) {
    struct run *x = ctx;
    x->stream = NULL;
    if (!x->sink) return;
    if (err->code) buf_reset(&x->answer);
    timer_start(&x->retry, client_loop(x->sink->client), err->code ? RETRY_MS : PAUSE_MS,
                on_status_delay_elapsed, x);
}

static void request_status(struct run *x) {
    static const struct bus_stream_ops ops = {on_data, NULL, NULL, on_closed};
    Orlop__AppStatusRequest q = ORLOP__APP_STATUS_REQUEST__INIT;
    q.app = x->a->app;
    q.hold_ms = HOLD_MS;
    q.seen_mark = x->seen_mark;
    q.seen_idx = x->seen_idx;
    buf_reset(&x->answer);
    if (client_request(x->sink->client, ORLOP__METHOD__APP_STATUS, &q.base, &ops, x, &x->stream) <
        0)
        timer_start(&x->retry, client_loop(x->sink->client), RETRY_MS, on_status_delay_elapsed, x);
}

/* --- log viewer hooks ------------------------------------------------------------------------- */

/* Once attached, SIGINT and SIGTERM stop the containers. An event descriptor records a signal that
 * arrives before the loop runs, or on any thread. */
static int pressed = -1;

static void on_signal(int) {
    os_event_set(pressed);
}

static void catch_signals(bool caught) {
    static const int signals[] = {SIGINT, SIGTERM};
    const struct sigaction how = {.sa_handler = caught ? on_signal : SIG_DFL,
                                  .sa_flags = SA_RESTART};
    if (pressed < 0) pressed = os_event_open();
    ensure(pressed >= 0);
    for (size_t i = 0; i < array_len(signals); i++) ensure(sigaction(signals[i], &how, NULL) == 0);
}

static void on_interrupt_event(uv_poll_t *p, int, int) {
    struct run *x = p->data;
    if (!os_event_clear(pressed)) return;
    x->interrupted = true;
    sink_stop(x->sink);
}

static void on_log_viewer_connected(struct logview_hooks *b, struct sink *s) {
    struct run *x = container_of(b, struct run, beside);
    uv_loop_t *loop = client_loop(s->client);
    x->sink = s;
    x->seen_mark = x->seen_idx = 0;
    ensure(uv_poll_init(loop, &x->pressed, pressed) == 0);
    x->pressed.data = x;
    ensure(uv_poll_start(&x->pressed, UV_READABLE, on_interrupt_event) == 0);
    request_status(x);
}

static void on_log_viewer_disconnecting(struct logview_hooks *b) {
    struct run *x = container_of(b, struct run, beside);
    x->sink = NULL;
    timer_stop(&x->retry);
    uv_close((uv_handle_t *) &x->pressed, NULL);
}

static int stop_or_kill_services(struct run *x, Orlop__LifeVerb verb) {
    const struct life l = {.verb = verb,
                           .timeout = verb == ORLOP__LIFE_VERB__LIFE_STOP ? x->a->timeout : NULL};
    const struct args names = {.operands = x->a->services->v, .n = (int) x->a->services->n};
    return lifecycle_run(x->cli, x->usage, &l, &names);
}

static int stop_services_on_exit(struct logview_hooks *b) {
    struct run *x = container_of(b, struct run, beside);
    if (x->interrupted)
        fprintf(stderr, "Gracefully stopping... (press Ctrl+C again to force)\n");
    else if (x->a->end != ATTACHED_ALL)
        fprintf(stderr, "Aborting on container exit...\n");
    else
        return EXIT_OK;
    x->a->before_stop(x->a->ctx);
    int r = stop_or_kill_services(x, ORLOP__LIFE_VERB__LIFE_STOP);
    return r == EXIT_INTERRUPTED ? stop_or_kill_services(x, ORLOP__LIFE_VERB__LIFE_KILL) : r;
}

static void print_final_exits(struct logview_hooks *b, struct sink *s) {
    struct run *x = container_of(b, struct run, beside);
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    Orlop__AppStatusRequest q = ORLOP__APP_STATUS_REQUEST__INIT;
    q.app = x->a->app;
    const Orlop__AppStatusAnswer *now;
    if (client_try(s->client, ORLOP__METHOD__APP_STATUS, &q, &a, &now, &x->final_error) == 0) {
        x->final_error = (struct err){0};
        print_exits(x, s, now);
        for (size_t i = 0; x->a->code_from && i < now->n_services; i++)
            for (size_t k = 0; k < now->services[i]->n_tasks; k++) {
                const Orlop__TaskInfo *t = now->services[i]->tasks[k];
                if (t->newest && str_eq(t->service, x->a->code_from) && attached_has_ended(t))
                    x->code = attached_task_exit_code(t);
            }
    }
}

static void print_attached(const struct attached *a) {
    fputs("Attaching to ", stdout);
    for (size_t i = 0; i < a->names->n; i++) printf("%s%s", i ? ", " : "", a->names->v[i]);
    putchar('\n');
    fflush(stdout);
}

int attached_run(struct cli *cli, const struct usage *u, const struct attached *a) {
    struct run x = {.beside = {on_log_viewer_connected, on_log_viewer_disconnecting,
                               stop_services_on_exit, print_final_exits},
                    .a = a,
                    .cli = cli,
                    .usage = u};
    Orlop__LogsRequest q = ORLOP__LOGS_REQUEST__INIT;
    struct logview how = a->how;
    how.beside = &x.beside;
    q.app = a->app;
    q.services = a->shown->v;
    q.n_services = a->shown->n;
    q.follow = true;
    q.tail = LOGVIEW_ALL;
    q.since_unix_ns = a->since_unix_ns;
    buf_init(&x.answer, CLIENT_RESPONSE_MAX);
    catch_signals(true);
    print_attached(a);
    int r = logview_run(cli, how, &q);
    catch_signals(false);
    buf_fini(&x.answer);
    map_fini(&x.blocked);
    map_fini(&x.told);
    if (r) return r;
    if (a->code_from && x.final_error.code && !x.interrupted)
        return cli_fail(cli_exit_of(x.final_error.code), "the exit code of %s is unknown: %s",
                        a->code_from, x.final_error.text);
    cli->code_is_the_commands = x.code != 0;
    return x.interrupted ? EXIT_INTERRUPTED : x.code;
}
