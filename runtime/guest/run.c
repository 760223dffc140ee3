// SPDX-License-Identifier: Apache-2.0
#include "run.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/platform/sys.h"

/* Output is not read while more than QUEUE_MAX bytes are queued for the host. */
enum { QUEUE_MAX = 256 << 10, CREDIT_BATCH = GUEST_WINDOW / 4 };

static int set_nonblocking(int fd) {
    int flags = fd < 0 ? -1 : fcntl(fd, F_GETFL);
    if (flags >= 0) (void) fcntl(fd, F_SETFL, flags | O_NONBLOCK);
    return fd;
}

void run_begin(struct run *r, uint64_t number, const struct container_process *p, int master,
               int input, const int output[static 2]) {
    *r = (struct run){.state = RUN_STARTING,
                      .number = number,
                      .process = *p,
                      .input = set_nonblocking(input),
                      .output = {set_nonblocking(output[0]), set_nonblocking(output[1])}};
    if (master >= 0) {
        r->output[0] = set_nonblocking(master);
        r->input = fcntl(master, F_DUPFD_CLOEXEC, 3);
        r->terminal = true;
    }
    buf_init(&r->unread, GUEST_CREDIT_MAX);
}

static void release_run(struct run *r) {
    fd_close(&r->process.pidfd);
    fd_close(&r->process.status_fd);
    fd_close(&r->input);
    fd_close(&r->output[0]);
    fd_close(&r->output[1]);
    buf_fini(&r->unread);
    r->state = RUN_NONE;
}

void run_kill_and_release(struct run *r) {
    if (r->state == RUN_NONE) return;
    if (!r->reaped) container_exec_undo(&r->process);
    release_run(r);
}

/* --- messages --- */

int run_queue_message_to_host(struct run_line *l, const Orlop__GuestUp *m) {
    struct err err;
    ensure(guest_session_check_guest_frame(&l->session, m, &err) == 0);
    return guest_channel_queue_frame(&l->channel, &m->base);
}

int run_send_failed(struct run_line *l, uint64_t number, int error, const char *phase,
                    const char *text) {
    char name[32], message[ERR_TEXT_MAX];
    Orlop__KeeperFailure f = ORLOP__KEEPER_FAILURE__INIT;
    Orlop__GuestUp m = ORLOP__GUEST_UP__INIT;
    snprintf(name, sizeof name, "%s", phase);
    snprintf(message, sizeof message, "%s", text);
    str_make_printable(message,
                       ""); /* truncation may split a character, and the host requires UTF-8 */
    f.error = error > 0 ? error : EIO;
    f.phase = name;
    f.text = message;
    m.process = number;
    m.what_case = ORLOP__GUEST_UP__WHAT_FAILED;
    m.failed = &f;
    return run_queue_message_to_host(l, &m);
}

static int send_started_or_credit(struct run_line *l, uint64_t process,
                                  Orlop__GuestUp__WhatCase what, uint32_t number) {
    Orlop__GuestUp m = ORLOP__GUEST_UP__INIT;
    m.process = process;
    m.what_case = what;
    if (what == ORLOP__GUEST_UP__WHAT_STARTED)
        m.started = number;
    else
        m.credit = number;
    return run_queue_message_to_host(l, &m);
}

int run_begin_connection(struct run *r, struct run_line *l, uint64_t number, int socket) {
    static const struct container_process none = {.pidfd = -1, .status_fd = -1};
    run_begin(r, number, &none, -1, fcntl(socket, F_DUPFD_CLOEXEC, 3), (const int[2]){socket, -1});
    r->state = RUN_RUNNING;
    r->connection = r->reaped = true;
    return send_started_or_credit(l, number, ORLOP__GUEST_UP__WHAT_STARTED, (uint32_t) getpid());
}

int run_send_ended(struct run *r, struct run_line *l, bool out_of_memory) {
    Orlop__GuestEnd e = ORLOP__GUEST_END__INIT;
    Orlop__GuestUp m = ORLOP__GUEST_UP__INIT;
    e.wait_status = r->wait_status;
    e.out_of_memory = out_of_memory;
    m.process = r->number;
    m.what_case = ORLOP__GUEST_UP__WHAT_ENDED;
    m.ended = &e;
    release_run(r);
    return run_queue_message_to_host(l, &m);
}

/* --- process lifecycle --- */

static void reap(struct run *r) {
    siginfo_t i = {0};
    if (r->reaped || waitid(P_PIDFD, (id_t) r->process.pidfd, &i, WEXITED | WNOHANG) < 0 ||
        i.si_pid == 0)
        return;
    r->wait_status = i.si_code == CLD_EXITED ? i.si_status << 8 : i.si_status;
    r->reaped = true;
}

/* Returns 1 for a failure report, 0 at EOF (the process has exec'ed or was killed), or -EAGAIN. */
static int read_startup_failure(const struct run *r, struct container_report *ret) {
    ssize_t n = read(r->process.status_fd, ret, sizeof *ret);
    if (n < 0 && (errno == EAGAIN || errno == EINTR)) return -EAGAIN;
    if (n != sizeof *ret) return 0;
    ret->phase[sizeof ret->phase - 1] = 0;
    ret->text[sizeof ret->text - 1] = 0;
    return 1;
}

static int fail_start(struct run *r, struct run_line *l, const struct container_report *why) {
    uint64_t number = r->number;
    run_kill_and_release(r);
    return run_send_failed(l, number, why->error, why->phase, why->text);
}

/* An exec's setup process has exited. Switch to the process that it started, if there is one. */
static int adopt_exec_child(struct run *r, struct run_line *l) {
    struct container_report why;
    r->reaped = !container_exec_next(&r->process);
    if (!r->reaped) return 0;
    if (read_startup_failure(r, &why) != 1)
        why = (struct container_report){
            .error = ESRCH, .phase = "exec", .text = "the process was killed during startup"};
    return fail_start(r, l, &why);
}

static int check_started(struct run *r, struct run_line *l) {
    struct container_report why;
    int report = read_startup_failure(r, &why);
    if (report == 1) return fail_start(r, l, &why);
    if (report < 0) return 0;
    fd_close(&r->process.status_fd);
    r->state = RUN_RUNNING;
    return send_started_or_credit(l, r->number, ORLOP__GUEST_UP__WHAT_STARTED,
                                  (uint32_t) r->process.pid);
}

int run_report_resumed(struct run *r, struct run_line *l) {
    buf_reset(&r->unread);
    r->taken = 0;
    return send_started_or_credit(l, r->number, ORLOP__GUEST_UP__WHAT_STARTED,
                                  (uint32_t) r->process.pid);
}

/* --- streams --- */

int run_queue_stdin(struct run *r, const void *data, size_t n) {
    r->input_ends = n == 0;
    if (r->input < 0) r->taken += (uint32_t) n; /* stdin is closed: discard the data */
    return r->input < 0 ? 0 : buf_add(&r->unread, data, n);
}

static void write_input(struct run *r) {
    while (r->input >= 0 && r->unread.len) {
        ssize_t n = write(r->input, r->unread.data, r->unread.len);
        if (n < 0 && (errno == EAGAIN || errno == EINTR)) return;
        if (n < 0) fd_close(&r->input);
        size_t done = n < 0 ? r->unread.len : (size_t) n;
        r->taken += (uint32_t) done;
        buf_consume(&r->unread, done);
    }
    if (r->input_ends && r->connection && r->input >= 0) (void) shutdown(r->input, SHUT_WR);
    if (r->input_ends && !r->terminal) fd_close(&r->input);
}

static int send_stdin_credit(struct run *r, struct run_line *l) {
    uint32_t n = r->taken;
    if (n < CREDIT_BATCH || r->input_ends) return 0;
    r->taken = 0;
    return send_started_or_credit(l, r->number, ORLOP__GUEST_UP__WHAT_CREDIT, n);
}

static size_t output_window(const struct run *r, const struct run_line *l) {
    const struct guest_process *p = guest_session_find(&l->session, r->number);
    if (!p || guest_channel_pending(&l->channel) > QUEUE_MAX) return 0;
    return p->output < GUEST_DATA_MAX ? p->output : GUEST_DATA_MAX;
}

/* Returns 1 if output was sent or is pending, and 0 if there is none. */
static int forward_output_to_host(struct run *r, struct run_line *l, int stream) {
    static uint8_t data[GUEST_DATA_MAX];
    size_t size = output_window(r, l);
    struct pollfd p = {.fd = r->output[stream], .events = POLLIN};
    if (p.fd < 0) return 0;
    if (size == 0) return poll(&p, 1, 0) > 0 && p.revents & POLLIN;
    ssize_t n = read(p.fd, data, size);
    if (n < 0 && (errno == EAGAIN || errno == EINTR)) return 0;
    if (n <= 0) fd_close(&r->output[stream]); /* EIO: nobody has the terminal open */
    if (n <= 0) return 0;
    Orlop__GuestUp m = ORLOP__GUEST_UP__INIT;
    m.process = r->number;
    m.what_case = stream ? ORLOP__GUEST_UP__WHAT_ERRORS : ORLOP__GUEST_UP__WHAT_OUTPUT;
    ProtobufCBinaryData bytes = {(size_t) n, data};
    if (stream)
        m.errors = bytes;
    else
        m.output = bytes;
    int e = run_queue_message_to_host(l, &m);
    return e < 0 ? e : 1;
}

/* Returns 1 when done, or 0 if the window is full. The rounds are bounded, because children of the
 * exited process may write forever; they cover the pipe's capacity. */
static int drain_output(struct run *r, struct run_line *l) {
    enum { ROUNDS = 64 };
    for (int i = 0; i < ROUNDS; i++) {
        int out = forward_output_to_host(r, l, 0),
            errors = out < 0 ? out : forward_output_to_host(r, l, 1);
        if (errors < 0) return errors;
        if (out == 0 && errors == 0) break;
        if (output_window(r, l) == 0) return 0;
    }
    return 1;
}

int run_pump_io_and_reap(struct run *r, struct run_line *l) {
    int e = 0;
    reap(r);
    if (r->reaped && r->process.handover) e = adopt_exec_child(r, l);
    if (r->state == RUN_STARTING && !r->process.handover && e == 0) e = check_started(r, l);
    if (e < 0 || r->state == RUN_NONE || r->state == RUN_STARTING) return e;
    if (r->reaped && !r->connection) return drain_output(r, l);
    write_input(r);
    e = send_stdin_credit(r, l);
    if (e == 0) e = forward_output_to_host(r, l, 0);
    if (e >= 0) e = forward_output_to_host(r, l, 1);
    return e < 0 ? e : r->connection && r->output[0] < 0;
}

size_t run_fill_pollfds(const struct run *r, const struct run_line *l,
                        struct pollfd p[static RUN_POLLS]) {
    size_t n = 0;
    bool starting = r->state == RUN_STARTING;
    if (starting && !r->process.handover)
        p[n++] = (struct pollfd){.fd = r->process.status_fd, .events = POLLIN};
    if (!r->reaped) p[n++] = (struct pollfd){.fd = r->process.pidfd, .events = POLLIN};
    if (!starting && r->unread.len) p[n++] = (struct pollfd){.fd = r->input, .events = POLLOUT};
    for (int i = 0; i < 2; i++)
        if (!starting && r->output[i] >= 0 && output_window(r, l))
            p[n++] = (struct pollfd){.fd = r->output[i], .events = POLLIN};
    return n;
}

/* --- control --- */

void run_signal(struct run *r, int signal) {
    if (r->connection) fd_close(&r->output[0]);
    if (!r->reaped) (void) sys_pidfd_send_signal(r->process.pidfd, signal);
}

void run_resize(struct run *r, unsigned rows, unsigned cols) {
    struct winsize w = {.ws_row = (unsigned short) rows, .ws_col = (unsigned short) cols};
    if (r->terminal) (void) ioctl(r->output[0], TIOCSWINSZ, &w);
}
