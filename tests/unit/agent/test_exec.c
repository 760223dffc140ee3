// SPDX-License-Identifier: Apache-2.0
/* EXEC of the agent over a real bus, and a keeper link that forks on the host in the place of the
 * keeper's. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <fcntl.h>
#include <pty.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include "agent/exec/exec.h"
#include "agent/exec/internal.h"
#include "api.pb-c.h"
#include "bus.pb-c.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/platform/sys.h"
#include "streams.h"
#include "tests/lib/heap.h"

struct klink { /* one process at a time */
    uv_poll_t poll;
    bool polling;
    pid_t pid;
    int pidfd;
    const struct klink_exec_ops *ops;
    void *ctx;
    uv_timer_t soon; /* callbacks never run inside a call */
    int master;
    unsigned abandoned;
    char env[256];
    int refusal;      /* what comes of the program: 0 or a negative errno */
    bool late;        /* the process has ended before anybody hears that it started */
    bool after_input; /* the start is reported once the session has received input */
};

static struct {
    struct klink klink;
    struct execs *execs;
    bool started, exited;
    bool copies;   /* the request is COPY */
    bool attaches; /* ... or ATTACH, to a task that awaits it */
    unsigned refused;
    size_t early; /* bytes of output before the word that it runs */
    int code;
    struct bus_stream *served; /* the agent's end of the last request */
    size_t typed;
} t;

/* ---- the keeper link's place ---- */

static void on_end(uv_poll_t *h, int status, int events) {
    struct klink *k = container_of(h, struct klink, poll);
    (void) status;
    (void) events;
    int wait_status = 0;
    waitpid(k->pid, &wait_status, 0);
    uv_poll_stop(&k->poll);
    k->polling = false;
    k->pid = 0;
    fd_close(&k->pidfd);
    if (k->ops) k->ops->closed(k->ctx, 0, wait_status, NULL);
    k->ops = NULL;
}

static bool runs(const struct klink *k) {
    siginfo_t s = {0};
    return waitid(P_PID, (id_t) k->pid, &s, WEXITED | WNOHANG | WNOWAIT) == 0 && s.si_pid == 0;
}

static void on_soon(uv_timer_t *h) {
    struct klink *k = container_of(h, struct klink, soon);
    const struct session *session = k->ctx;
    if ((k->late && runs(k)) || (k->after_input && !session->input.len)) {
        uv_timer_start(h, on_soon, 1, 0);
        return;
    }
    if (k->ops && k->refusal) {
        struct err err = {.code = k->refusal, .text = "nope: not found in $PATH"};
        k->ops->no_program(k->ctx, k->refusal, &err);
        return;
    }
    if (k->ops) k->ops->started(k->ctx, k->pid, steal_fd(&k->master));
    fd_close(&k->master);
    uv_poll_init(&streams.loop, &k->poll, k->pidfd);
    uv_poll_start(&k->poll, UV_READABLE, on_end);
    k->polling = true;
}

int klink_exec(struct klink *k, Orlop__KeeperExec *e, const int *fds, size_t n_fds,
               const struct klink_exec_ops *ops, void *ctx, uint64_t *ret_exec) {
    char *argv[16] = {0};
    if (n_fds > 4 || e->n_argv > 15) return -EINVAL;
    memcpy(argv, e->argv, e->n_argv * sizeof *argv);
    snprintf(k->env, sizeof k->env, "%s %s", e->n_env > 0 ? e->env[0] : "",
             e->n_env > 1 ? e->env[1] : "");
    k->master = -1;
    k->ops = ops;
    k->ctx = ctx;
    *ret_exec = 1;
    uv_timer_start(&k->soon, on_soon, 0, 0);
    if (k->refusal) return 0;
    k->pid = e->tty ? forkpty(&k->master, NULL, NULL, NULL) : fork();
    if (k->pid == 0) {
        if (!e->tty) {
            dup2(fds[e->fd_stdin], 0);
            dup2(fds[e->fd_stdout], 1);
            dup2(fds[e->fd_stderr], 2);
        }
        sys_close_range(3, ~0U, 0);
        execvp(argv[0], argv);
        _exit(127);
    }
    k->pidfd = sys_pidfd_open(k->pid, 0);
    return 0;
}

void klink_exec_leave(struct klink *k, uint64_t exec) {
    (void) k, (void) exec;
}

uint64_t klink_losses(const struct klink *k) {
    (void) k;
    return 0;
}

int klink_attach(struct klink *k, Orlop__KeeperAttach *e, const int *fds, size_t n_fds,
                 const struct klink_exec_ops *ops, void *ctx, uint64_t *ret_attach) {
    (void) k, (void) e, (void) fds, (void) n_fds, (void) ops, (void) ctx, (void) ret_attach;
    return -ENOTCONN;
}

int klink_exec_signal(struct klink *k, uint64_t exec, int signal) {
    (void) exec;
    return kill(k->pid, signal) < 0 ? -errno : 0;
}

void klink_exec_abandon(struct klink *k, uint64_t exec) {
    (void) exec;
    k->ops = NULL;
    k->abandoned++;
    if (k->pid) kill(k->pid, SIGKILL);
}

static int resolve(void *ctx, const Orlop__ExecRequest *req, struct arena *arena,
                   Orlop__KeeperExec *exec, int *ret_seccomp, struct err *err) {
    (void) ctx;
    *ret_seccomp = -1;
    if (str_eq(req->task, "9.9.9")) return err_say(err, -ESRCH, "task 9.9.9 does not run");
    exec->task = req->task;
    exec->n_env = 2;
    exec->env = arena_alloc(arena, 2 * sizeof *exec->env);
    if (!exec->env) return -ENOMEM;
    exec->env[0] = arena_strdup(arena, "A=old");
    exec->env[1] = arena_strdup(arena, "B=task");
    return 0;
}

static int files(void *ctx, const char *task, struct copy_files *ret, struct err *err) {
    (void) ctx, (void) task, (void) err;
    *ret = (struct copy_files){.pid = getpid()};
    return 0;
}

static const char *app_of(void *ctx, const char *task) {
    (void) ctx;
    return str_eq(task, "1.1.2") ? "acme@one" : str_eq(task, "1.1.3") ? "acme@two" : "shop";
}

static int look(void *ctx, const char *task, bool *ret_awaits, struct err *err) {
    (void) ctx, (void) task, (void) err;
    *ret_awaits = true;
    return 0;
}

static void client_came(void *ctx, const char *task) {
    (void) ctx, (void) task;
}

static const struct execs_ops execs_ops = {
    .app = app_of, .resolve = resolve, .look = look, .client_came = client_came, .files = files};

static void serve(struct bus_stream *s, const uint8_t *body, size_t len) {
    t.served = s;
    if (t.copies)
        copy_handle_request(t.execs, s, body, len);
    else if (t.attaches)
        attach_handle_request(t.execs, s, body, len);
    else
        execs_handle_request(t.execs, s, body, len);
}

/* ---- the client ---- */

static void on_exec(void *ctx, struct bus_stream *s, const uint8_t *body, size_t len) {
    (void) ctx;
    streams_take(s, len);
    Orlop__ExecOutput *m = orlop__exec_output__unpack(NULL, len, body);
    if (!m) return;
    if (m->what_case == ORLOP__EXEC_OUTPUT__WHAT_OUT) streams_append(m->out.data, m->out.len);
    if (m->what_case == ORLOP__EXEC_OUTPUT__WHAT_ERR) streams_append(m->err.data, m->err.len);
    if (m->what_case == ORLOP__EXEC_OUTPUT__WHAT_STARTED) {
        t.started = true;
        t.early = streams.out_len;
    }
    if (m->what_case == ORLOP__EXEC_OUTPUT__WHAT_EXIT) {
        t.exited = true;
        t.code = m->exit->code;
    }
    orlop__exec_output__free_unpacked(m, NULL);
}
static const struct bus_stream_ops exec_client = {
    .data = on_exec, .end = streams_on_end, .closed = streams_on_closed};

static bool is_started(void) {
    return t.started;
}
static bool process_gone(void) {
    return t.klink.pid == 0;
}

static int set_up(void **state) {
    (void) state;
    memset(&t, 0, sizeof t);
    t.klink.pidfd = t.klink.master = -1;
    if (streams_open(serve) < 0) return -1;
    uv_timer_init(&streams.loop, &t.klink.soon);
    return execs_new(&streams.loop, &t.klink, &execs_ops, NULL, &t.execs);
}

static int tear_down(void **state) {
    (void) state;
    execs_close(t.execs);
    if (t.klink.pid) streams_run_until(process_gone);
    if (t.klink.poll.loop) uv_close((uv_handle_t *) &t.klink.poll, NULL);
    uv_close((uv_handle_t *) &t.klink.soon, NULL);
    return streams_close();
}

static void ask_exec(const char *script, bool tty, bool stdin_open) {
    Orlop__ExecRequest r = ORLOP__EXEC_REQUEST__INIT;
    char sh[] = "sh", c[] = "-c", s[512], task[] = "1.1.1", env[] = "A=new";
    snprintf(s, sizeof s, "%s", script);
    const char *argv[] = {sh, c, s}, *envs[] = {env};
    r.task = task;
    r.argv = argv;
    r.n_argv = 3;
    r.env = envs;
    r.n_env = 1;
    r.tty = tty;
    r.stdin_open = stdin_open;
    r.rows = 24;
    r.cols = 80;
    assert_int_equal(bus_request_pb(streams.conn, ORLOP__METHOD__EXEC, &r.base, &exec_client, NULL,
                                    &streams.stream),
                     0);
}

static void send_input(Orlop__ExecInput__WhatCase what, const char *data, uint32_t cols,
                       int signal) {
    Orlop__ExecInput m = ORLOP__EXEC_INPUT__INIT;
    Orlop__ExecWindow w = ORLOP__EXEC_WINDOW__INIT;
    m.what_case = what;
    if (what == ORLOP__EXEC_INPUT__WHAT_DATA)
        m.data = (ProtobufCBinaryData){.len = strlen(data), .data = mem_dup(data, strlen(data))};
    if (what == ORLOP__EXEC_INPUT__WHAT_EOF) m.eof = true;
    if (what == ORLOP__EXEC_INPUT__WHAT_SIGNAL) m.signal = signal;
    if (what == ORLOP__EXEC_INPUT__WHAT_WINDOW) {
        w.rows = 50;
        w.cols = cols;
        m.window = &w;
    }
    assert_int_equal(bus_send_pb(streams.stream, &m.base), 0);
    if (what == ORLOP__EXEC_INPUT__WHAT_DATA) mem_free(m.data.data);
}

static void test_exec_output_and_exit_code(void **state) {
    (void) state;
    ask_exec("echo out; echo err >&2; exit 7", false, false);
    streams_run_until(streams_closed);
    assert_int_equal(streams.err.code, 0);
    assert_true(t.started && t.exited);
    assert_int_equal(t.code, 7);
    assert_non_null(strstr(streams.out, "out\n"));
    assert_non_null(strstr(streams.out, "err\n"));
    assert_string_equal(t.klink.env, "A=new B=task");
}

/* Output that waited for room was overwritten by the word that it runs. */
static void test_exec_output_comes_after_the_start(void **state) {
    (void) state;
    t.klink.late = true;
    ask_exec("echo out", false, true);
    send_input(ORLOP__EXEC_INPUT__WHAT_EOF, NULL, 0, 0);
    streams_run_until(streams_closed);
    assert_true(t.started);
    assert_int_equal(t.early, 0);
    assert_string_equal(streams.out, "out\n");
}

static void test_exec_input_and_its_end_reach_the_process(void **state) {
    (void) state;
    ask_exec("cat; echo end", false, true);
    send_input(ORLOP__EXEC_INPUT__WHAT_DATA, "hello ", 0, 0); /* before it has started */
    streams_run_until(is_started);
    send_input(ORLOP__EXEC_INPUT__WHAT_DATA, "world ", 0, 0);
    send_input(ORLOP__EXEC_INPUT__WHAT_EOF, NULL, 0, 0);
    streams_run_until(streams_closed);
    assert_string_equal(streams.out, "hello world end\n");
    assert_int_equal(t.code, 0);
}

static void test_exec_signal_gives_128_plus_n(void **state) {
    (void) state;
    ask_exec("exec sleep 1000", false, false);
    streams_run_until(is_started);
    send_input(ORLOP__EXEC_INPUT__WHAT_SIGNAL, NULL, 0, SIGTERM);
    streams_run_until(streams_closed);
    assert_int_equal(t.code, 128 + SIGTERM);
}

static void test_exec_of_no_program_exits_as_in_a_shell(void **state) {
    (void) state;
    static const struct {
        int error, code;
        bool tty;
        const char *line;
    } cases[] = {
        {-ENOENT, 127, false, "orlop: nope: not found in $PATH\n"},
        {-EACCES, 126, false, "orlop: nope: not found in $PATH\n"},
        {-ENOEXEC, 126, false, "orlop: nope: not found in $PATH\n"},
        {-ENOENT, 127, true, "orlop: nope: not found in $PATH\r\n"},
    };
    for (size_t i = 0; i < array_len(cases); i++) {
        streams.closed = t.exited = false;
        streams.out_len = 0;
        memset(streams.out, 0, 64);
        t.klink.refusal = cases[i].error;
        ask_exec("", cases[i].tty, true);
        streams_run_until(streams_closed);
        assert_int_equal(streams.err.code, 0);
        assert_true(t.exited && !t.started);
        assert_int_equal(t.code, cases[i].code);
        assert_string_equal(streams.out, cases[i].line);
    }
}

static void test_exec_client_gone_kills_the_process(void **state) {
    (void) state;
    ask_exec("exec sleep 1000", false, false);
    streams_run_until(is_started);
    bus_cancel(streams.stream);
    streams_run_until(process_gone);
    assert_int_equal(t.klink.abandoned, 1);
}

static void test_exec_much_output_waits_for_a_slow_client(void **state) {
    (void) state;
    streams.hold = true;
    ask_exec("head -c 4000000 /dev/zero", false, false);
    streams_run_until(streams_held_a_window);
    for (int i = 0; i < 20; i++) uv_run(&streams.loop, UV_RUN_NOWAIT);
    assert_false(t.exited);
    streams.hold = false;
    bus_consumed(streams.stream, streams.held);
    streams_run_until(streams_closed);
    assert_int_equal(streams.out_len, 4000000);
    assert_true(t.exited);
}

static void test_exec_terminal_has_a_window_and_its_end(void **state) {
    (void) state;
    ask_exec("trap 'stty size; exit 3' WINCH; echo ready; while :; do read line; done", true, true);
    streams_run_until(streams_have_output);
    send_input(ORLOP__EXEC_INPUT__WHAT_WINDOW, NULL, 132, 0);
    streams_run_until(streams_closed);
    assert_non_null(strstr(streams.out, "50 132"));
    assert_int_equal(t.code, 3);
}

static void test_exec_resize_before_the_start_is_applied(void **state) {
    (void) state;
    t.klink.after_input = true;
    ask_exec("read line; stty size", true, true);
    send_input(ORLOP__EXEC_INPUT__WHAT_WINDOW, NULL, 132, 0);
    send_input(ORLOP__EXEC_INPUT__WHAT_DATA, "\n", 0, 0);
    streams_run_until(streams_closed);
    assert_non_null(strstr(streams.out, "50 132"));
}

static bool output_has_no_credit(void) {
    static const uint8_t nothing[1024];
    for (size_t n = sizeof nothing; n; n /= 2)
        while (bus_send(t.served, nothing, n) == 0) continue;
    return streams.held >= BUS_WINDOW;
}

static bool two_windows_are_typed(void) {
    static char text[32 << 10];
    memset(text, 'x', sizeof text - 1);
    for (; streams.stream && bus_may_send(streams.stream, 2 * sizeof text); t.typed += sizeof text)
        send_input(ORLOP__EXEC_INPUT__WHAT_DATA, text, 0, 0);
    return t.typed > 2 * BUS_WINDOW;
}

/* A terminal that has hung up is always ready: who waited for room in it would never rest. No read finds that out
 * while the client takes no output. */
static void test_input_for_a_terminal_that_nobody_has_is_dropped(void **state) {
    (void) state;
    streams.hold = true;
    ask_exec("stty raw -echo; printf a; head -c 1; exec sleep 99 <&- >&- 2>&-", true, true);
    streams_run_until(streams_have_output);
    streams_run_until(output_has_no_credit);
    streams_run_until(two_windows_are_typed);
}

static void test_exec_in_a_task_that_does_not_run_is_refused(void **state) {
    (void) state;
    Orlop__ExecRequest r = ORLOP__EXEC_REQUEST__INIT;
    char task[] = "9.9.9", word[] = "true";
    const char *argv[] = {word};
    r.task = task;
    r.argv = argv;
    r.n_argv = 1;
    assert_int_equal(bus_request_pb(streams.conn, ORLOP__METHOD__EXEC, &r.base, &exec_client, NULL,
                                    &streams.stream),
                     0);
    streams_run_until(streams_closed);
    assert_int_equal(streams.err.code, -ESRCH);
    assert_non_null(strstr(streams.err.text, "does not run"));
}

static void on_waiter(void *ctx, struct bus_stream *s, const uint8_t *body, size_t len) {
    (void) ctx, (void) s, (void) body, (void) len;
}
static void on_waiter_closed(void *ctx, struct bus_stream *s, const struct err *err) {
    (void) ctx, (void) s;
    t.refused += err && err->code == -EBUSY;
}
static bool is_refused(void) {
    return t.refused > 0;
}

static void test_clients_of_a_tenant_leave_places_to_others(void **state) {
    (void) state;
    static const struct bus_stream_ops waiter = {.data = on_waiter, .closed = on_waiter_closed};
    Orlop__AttachRequest r = ORLOP__ATTACH_REQUEST__INIT;
    struct bus_stream *s;
    t.attaches = true;
    for (int i = 0; i <= EXECS_TENANT_MAX; i++) {
        r.task = i % 2 ? (char[]){"1.1.2"} : (char[]){"1.1.3"};
        assert_int_equal(
            bus_request_pb(streams.conn, ORLOP__METHOD__ATTACH, &r.base, &waiter, NULL, &s), 0);
    }
    streams_run_until(is_refused);
    assert_int_equal(t.refused, 1);
    t.attaches = false;
    ask_exec("exit 7", false, false);
    streams_run_until(streams_closed);
    assert_int_equal(t.code, 7);
}

static void attach_with_input(char *task, size_t bytes, const struct bus_stream_ops *ops,
                              struct bus_stream **ret) {
    static uint8_t zeros[BUS_WINDOW];
    Orlop__AttachRequest r = ORLOP__ATTACH_REQUEST__INIT;
    Orlop__ExecInput m = ORLOP__EXEC_INPUT__INIT;
    r.task = task;
    m.what_case = ORLOP__EXEC_INPUT__WHAT_DATA;
    m.data = (ProtobufCBinaryData){bytes, zeros};
    assert_int_equal(bus_request_pb(streams.conn, ORLOP__METHOD__ATTACH, &r.base, ops, NULL, ret),
                     0);
    int e;
    while ((e = bus_send_pb(*ret, &m.base)) == -EAGAIN) uv_run(&streams.loop, UV_RUN_ONCE);
    assert_int_equal(e, 0);
}

static bool is_one_ended(void) {
    return t.refused > 0 || streams.closed;
}

/* Each of its sessions keeps less than the other one does. */
static void test_input_that_a_tenant_leaves_unread_ends_nobody_else(void **state) {
    (void) state;
    static const struct bus_stream_ops waiter = {.data = on_waiter, .closed = on_waiter_closed};
    struct bus_stream *s;
    t.attaches = true;
    for (int i = 0; i < EXECS_TENANT_MAX; i++)
        attach_with_input((char[]){"1.1.2"}, BUS_WINDOW - 4096, &waiter, &s);
    attach_with_input((char[]){"1.1.1"}, BUS_WINDOW - 64, &exec_client, &streams.stream);
    streams_run_until(is_one_ended);
    assert_false(streams.closed);
}

static bool is_served(void) {
    return t.served;
}

static void test_input_that_is_gone_keeps_no_memory(void **state) {
    (void) state;
    static const struct bus_stream_ops waiter = {.data = on_waiter, .closed = on_waiter_closed};
    static uint8_t zeros[BUS_FRAME_MAX / 2];
    Orlop__AttachRequest r = ORLOP__ATTACH_REQUEST__INIT;
    Orlop__ExecInput m = ORLOP__EXEC_INPUT__INIT;
    struct bus_stream *s;
    size_t before = heap_bytes();
    r.task = (char[]){"1.1.2"};
    m.what_case = ORLOP__EXEC_INPUT__WHAT_DATA;
    m.data = (ProtobufCBinaryData){sizeof zeros, zeros};
    t.attaches = true;
    for (int i = 0, e; i < 16; i++) {
        t.served = NULL;
        assert_int_equal(
            bus_request_pb(streams.conn, ORLOP__METHOD__ATTACH, &r.base, &waiter, NULL, &s), 0);
        streams_run_until(is_served);
        attach_on_container_started(t.execs, r.task, false);
        while ((e = bus_send_pb(s, &m.base)) == -EAGAIN) uv_run(&streams.loop, UV_RUN_ONCE);
        assert_int_equal(e, 0);
    }
    assert_in_range(heap_bytes(), 1, before + (80 << 20));
    assert_int_equal(t.refused, 0);
}

static void test_copy_without_a_thread_fails_alone(void **state) {
    (void) state;
    struct rlimit stack, huge;
    Orlop__CopyRequest r = ORLOP__COPY_REQUEST__INIT;
    char task[] = "1.1.1", path[] = "/etc";
    r.task = task;
    r.path = path;
    t.copies = true;
    assert_int_equal(getrlimit(RLIMIT_STACK, &stack), 0);
    huge = (struct rlimit){(rlim_t) 1 << 50, stack.rlim_max}; /* threads get as much */
    if (setrlimit(RLIMIT_STACK, &huge) < 0) skip();
    int e = bus_request_pb(streams.conn, ORLOP__METHOD__COPY, &r.base, &exec_client, NULL,
                           &streams.stream);
    streams_run_until(streams_closed);
    assert_int_equal(setrlimit(RLIMIT_STACK, &stack), 0);
    assert_int_equal(e, 0);
    assert_int_equal(streams.err.code, -EAGAIN);
    assert_non_null(strstr(streams.err.text, "start the copy thread"));
}

static int ends[3];

static bool pipes_are_taken(void) {
    return ends[1] >= 0 || attach_create_stdio_for_start(t.execs, "1.1.1", true, ends) == 0;
}

/* Its first ones went with a start that was not sent. */
static void test_a_client_gets_pipes_once(void **state) {
    (void) state;
    ends[1] = -1;
    t.attaches = true;
    attach_with_input((char[]){"1.1.1"}, 1, &exec_client, &streams.stream);
    streams_run_until(pipes_are_taken);
    for (size_t i = 0; i < array_len(ends); i++) fd_close(&ends[i]);
    assert_int_equal(attach_create_stdio_for_start(t.execs, "1.1.1", true, ends), -EAGAIN);
    streams_run_until(streams_closed);
    assert_int_equal(streams.err.code, -ECHILD);
}

int main(void) {
#define T(f) cmocka_unit_test_setup_teardown(f, set_up, tear_down)
    signal(SIGPIPE, SIG_IGN);
    const struct CMUnitTest tests[] = {
        T(test_exec_output_and_exit_code),
        T(test_exec_output_comes_after_the_start),
        T(test_exec_input_and_its_end_reach_the_process),
        T(test_exec_signal_gives_128_plus_n),
        T(test_exec_of_no_program_exits_as_in_a_shell),
        T(test_exec_client_gone_kills_the_process),
        T(test_exec_much_output_waits_for_a_slow_client),
        T(test_exec_terminal_has_a_window_and_its_end),
        T(test_exec_resize_before_the_start_is_applied),
        T(test_input_for_a_terminal_that_nobody_has_is_dropped),
        T(test_exec_in_a_task_that_does_not_run_is_refused),
        T(test_clients_of_a_tenant_leave_places_to_others),
        T(test_input_that_a_tenant_leaves_unread_ends_nobody_else),
        T(test_input_that_is_gone_keeps_no_memory),
        T(test_copy_without_a_thread_fails_alone),
        T(test_a_client_gets_pipes_once),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
