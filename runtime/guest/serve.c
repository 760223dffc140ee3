// SPDX-License-Identifier: Apache-2.0
#include "serve.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/utsname.h>
#include <unistd.h>

#include "copy.h"
#include "idle.h"
#include "port.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/codec/arena.h"
#include "run.h"
#include "runtime/container/cgroup.h"

struct guest {
    const struct guest_ops *ops;
    struct run_line line;
    struct run runs[GUEST_PROCESSES_MAX];
    struct guest_workload workload;
    /* The workload's output FIFOs. Created before the hello message, so that VM templates include them. */
    char fifo[2][128];
    int output[2];
    bool over;  /* the workload's exit was reported */
    bool still; /* frozen for a save: send nothing until the next frame */
};

static struct run *find_run(struct guest *g, uint64_t number) {
    for (size_t i = 0; i < array_len(g->runs); i++)
        if (g->runs[i].state != RUN_NONE && g->runs[i].number == number) return &g->runs[i];
    return NULL;
}

/* The session limits the number of processes, so a slot is always free. */
static struct run *find_free_run_slot(struct guest *g) {
    size_t i = 0;
    while (g->runs[i].state != RUN_NONE) i++;
    return &g->runs[i];
}

/* --- the workload --- */

/* Opened read-write so that it never reports EOF. The process's exit ends the stream. */
static int open_fifo(const char *path, struct err *err) {
    if (mkfifo(path, 0600) < 0) return err_set(err, -errno, "cannot make %s", path);
    int fd = open(path, O_RDWR | O_NONBLOCK | O_CLOEXEC);
    return fd < 0 ? err_set(err, -errno, "cannot open %s", path) : fd;
}

static int create_output_fifos(struct guest *g, struct err *err) {
    for (int i = 0; i < 2; i++) {
        snprintf(g->fifo[i], sizeof g->fifo[i], "%s/output%d", g->ops->folder, i);
        g->output[i] = open_fifo(g->fifo[i], err);
        if (g->output[i] < 0) return g->output[i];
    }
    return 0;
}

static int handle_start(struct guest *g, const Orlop__GuestStart *s, struct arena *a) {
    const char *const fifo[2] = {g->fifo[0], g->fifo[1]}, *phase = "vm";
    struct err err = {0};
    int r = g->ops->start(s, a, fifo, &g->workload, &phase, &err);
    if (r < 0) {
        fd_close(&g->workload.input);
        g->over = true;
        return run_send_failed(&g->line, 0, -r, phase, err.text);
    }
    struct container_process *p = &g->workload.process;
    (void) !write(p->go_fd, "g", 1); /* EPIPE: the child has failed, and reports the cause */
    fd_close(&p->go_fd);
    run_begin(find_free_run_slot(g), 0, p, p->master, steal_fd(&g->workload.input), g->output);
    g->output[0] = g->output[1] = -1;
    return 0;
}

/* --- execs --- */

struct pipes {
    int in[2], out[2], err[2];
};

static void close_pipes(struct pipes *p) {
    int *const all[] = {p->in, p->out, p->err};
    for (size_t i = 0; i < array_len(all); i++) {
        fd_close(&all[i][0]);
        fd_close(&all[i][1]);
    }
}

static int open_pipes(struct pipes *p, struct err *err) {
    if (pipe2(p->in, O_CLOEXEC) < 0 || pipe2(p->out, O_CLOEXEC) < 0 || pipe2(p->err, O_CLOEXEC) < 0)
        return err_set(err, -errno, "cannot make pipes");
    return 0;
}

static int spawn_exec(struct guest *g, const Orlop__KeeperExec *e, struct pipes *p, int *ret_master,
                      struct container_process *ret, struct err *err) {
    const struct guest_workload *w = &g->workload;
    struct run *first = find_run(g, 0);
    if (!first) return err_say(err, -ESRCH, "the workload has exited");
    const int stdio[] = {p->in[0], p->out[1], p->err[1]};
    if (e->copy) return copy_spawn_process(e->copy, first->process.pid, stdio, ret, err);
    struct container_exec where = {.target_pidfd = first->process.pidfd,
                                   .target_pid = first->process.pid,
                                   .cgroup_parent = w->cgroup_parent,
                                   .cgroup = w->cgroup,
                                   .stdio = {p->in[0], p->out[1], p->err[1]},
                                   .tty = e->tty,
                                   .devpts_fd = -1};
    if (e->tty && (where.devpts_fd = container_open_devpts(where.target_pidfd, false, err)) < 0)
        return where.devpts_fd;
    Orlop__KeeperExec own = *e;
    own.fd_seccomp = e->fd_seccomp >= 0 && w->filter >= 0 ? 0 : -1;
    int r =
        container_exec(&own, &w->filter, own.fd_seccomp < 0 ? 0 : 1, &where, ret, ret_master, err);
    fd_close(&where.devpts_fd);
    return r;
}

static int connect_to_workload_port(struct guest *g, uint64_t number, uint32_t port) {
    const struct run *first = find_run(g, 0);
    struct err err = {0};
    int fd = first ? port_connect(first->process.pidfd, g->workload.daemon_socket, port, &err)
                   : err_say(&err, -ESRCH, "the workload has exited");
    return fd < 0 ? run_send_failed(&g->line, number, -fd, "exec", err.text)
                  : run_begin_connection(find_free_run_slot(g), &g->line, number, fd);
}

static int begin_exec(struct guest *g, uint64_t number, const Orlop__KeeperExec *e) {
    if (e->port) return connect_to_workload_port(g, number, e->port);
    struct pipes p = {{-1, -1}, {-1, -1}, {-1, -1}};
    struct container_process process;
    struct err err = {0};
    int master = -1, r = e->tty && !e->copy ? 0 : open_pipes(&p, &err);
    if (r == 0) r = spawn_exec(g, e, &p, &master, &process, &err);
    if (r == 0)
        run_begin(find_free_run_slot(g), number, &process, master, steal_fd(&p.in[1]),
                  (const int[2]){steal_fd(&p.out[0]), steal_fd(&p.err[0])});
    close_pipes(&p);
    return r < 0 ? run_send_failed(&g->line, number, -r, "exec", err.text) : 0;
}

/* --- snapshots and suspension --- */

static int report_idle(struct guest *g) {
    const struct run *first = find_run(g, 0);
    Orlop__GuestUp m = ORLOP__GUEST_UP__INIT;
    m.what_case = ORLOP__GUEST_UP__WHAT_IDLE;
    m.idle = first && idle_check_and_sync(&g->workload, first->process.pid);
    return run_queue_message_to_host(&g->line, &m);
}

static int handle_freeze(struct guest *g) {
    Orlop__GuestUp m = ORLOP__GUEST_UP__INIT;
    g->still = true;
    m.what_case = ORLOP__GUEST_UP__WHAT_STILL;
    m.still = g->ops->freeze(true);
    return run_queue_message_to_host(&g->line, &m);
}

/* The clients of saved execs and of the workload's stdin no longer exist. */
static int handle_resume(struct guest *g, const Orlop__GuestStart *s) {
    struct run *first = find_run(g, 0);
    struct err err = {0};
    for (size_t i = 0; i < array_len(g->runs); i++)
        if (&g->runs[i] != first) run_kill_and_release(&g->runs[i]);
    int r = first && g->still ? g->ops->resume(s, first->process.pidfd, &err)
                              : err_say(&err, -ESRCH, "the saved workload was not frozen");
    if (r == 0) return run_report_resumed(first, &g->line);
    if (first) run_kill_and_release(first);
    g->over = true;
    return run_send_failed(&g->line, 0, -r, "vm", err.text);
}

/* --- frames --- */

static int send_hello(struct guest *g) {
    struct utsname name;
    Orlop__GuestHello h = ORLOP__GUEST_HELLO__INIT;
    Orlop__GuestUp m = ORLOP__GUEST_UP__INIT;
    if (uname(&name) < 0) return -errno;
    h.version = GUEST_VERSION;
    h.kernel = name.release;
    m.what_case = ORLOP__GUEST_UP__WHAT_HELLO;
    m.hello = &h;
    int r = run_queue_message_to_host(&g->line, &m);
    return r < 0 ? r : guest_channel_flush(&g->line.channel);
}

static int dispatch_message(struct guest *g, const Orlop__GuestDown *m, struct arena *a,
                            struct err *err) {
    struct run *r = find_run(g, m->process);
    if (m->what_case == ORLOP__GUEST_DOWN__WHAT_GREET) return send_hello(g);
    if (m->what_case == ORLOP__GUEST_DOWN__WHAT_START) return handle_start(g, m->start, a);
    if (m->what_case == ORLOP__GUEST_DOWN__WHAT_STILL) return handle_freeze(g);
    if (m->what_case == ORLOP__GUEST_DOWN__WHAT_CHECK_IDLE) return report_idle(g);
    if (m->what_case == ORLOP__GUEST_DOWN__WHAT_RESUME) return handle_resume(g, m->resume);
    if (m->what_case == ORLOP__GUEST_DOWN__WHAT_EXEC) return begin_exec(g, m->process, m->exec);
    if (m->what_case == ORLOP__GUEST_DOWN__WHAT_RENEW) return g->ops->renew(m->renew, err);
    if (!r) return 0;
    if (m->what_case == ORLOP__GUEST_DOWN__WHAT_INPUT)
        return run_queue_stdin(r, m->input.data, m->input.len);
    if (m->what_case == ORLOP__GUEST_DOWN__WHAT_SIGNAL) run_signal(r, (int) m->signal);
    if (m->what_case == ORLOP__GUEST_DOWN__WHAT_RESIZE)
        run_resize(r, m->resize->rows, m->resize->cols);
    return 0; /* the session handles credit */
}

/* Returns 1 if it handled a frame. */
static int handle_next_frame(struct guest *g, struct err *err) {
    struct arena a;
    Orlop__GuestDown *m;
    arena_init(&a, GUEST_DOWN_BUDGET);
    int r = guest_channel_next(&g->line.channel, &orlop__guest_down__descriptor, &a, &m, err);
    if (r == 1) {
        r = guest_session_check_host_frame(&g->line.session, m, err);
        if (r == 0) r = dispatch_message(g, m, &a, err);
        if (g->still &&
            m->what_case != ORLOP__GUEST_DOWN__WHAT_STILL) { /* thaw after the clock update */
            g->still = false;
            (void) g->ops->freeze(false);
        }
        r = r == 0 || r == -ESRCH ? 1 : r; /* ESRCH: the process has already exited */
    }
    arena_fini(&a);
    return r;
}

static int handle_frames(struct guest *g, struct err *err) {
    int r = guest_channel_read(&g->line.channel);
    if (r == -EAGAIN) return 0;
    if (r == -EPIPE)
        return g->ops->lost(g->line.channel.fd)
                   ? 0
                   : err_set(err, r, "lost the connection to the host");
    if (r < 0) return err_set(err, r, "cannot read from the host");
    while ((r = handle_next_frame(g, err)) == 1) {
    }
    return r;
}

/* --- the loop --- */

static int report_exit(struct guest *g, struct run *r) {
    struct cgroup_usage u = {0};
    if (r->number == 0) {
        g->over = true;
        (void) cgroup_read_usage(g->workload.cgroup_parent, g->workload.cgroup, &u);
        g->ops->ended();
    }
    return run_send_ended(r, &g->line, u.oom_kills > 0);
}

static int pump_processes_and_flush(struct guest *g, struct err *err) {
    for (size_t i = 0; !g->still && i < array_len(g->runs); i++) {
        struct run *r = &g->runs[i];
        if (r->state == RUN_NONE) continue;
        bool first = r->number == 0;
        int e = run_pump_io_and_reap(r, &g->line);
        if (e == 1) e = report_exit(g, r);
        if (e < 0) return err_set(err, e, "cannot answer the host");
        if (first && r->state == RUN_NONE) g->over = true;
    }
    int e = guest_channel_flush(&g->line.channel);
    return e < 0 ? err_set(err, e, "cannot write to the host") : 0;
}

static void wait_for_events(struct guest *g) {
    static struct pollfd p[1 + GUEST_PROCESSES_MAX * RUN_POLLS];
    size_t n = 1;
    bool rest = guest_channel_pending(&g->line.channel) > 0;
    p[0] = (struct pollfd){.fd = g->line.channel.fd,
                           .events = (short) (POLLIN | (rest ? POLLOUT : 0))};
    for (size_t i = 0; !g->still && i < array_len(g->runs); i++)
        if (g->runs[i].state != RUN_NONE) n += run_fill_pollfds(&g->runs[i], &g->line, p + n);
    (void) poll(p, n, -1);
}

int guest_serve(int channel, const struct guest_ops *ops, struct err *err) {
    struct guest *g = mem_zalloc(sizeof *g);
    if (!g) return err_set(err, -ENOMEM, "serve");
    g->ops = ops;
    g->workload.filter = g->workload.input = g->output[0] = g->output[1] = -1;
    guest_channel_init(&g->line.channel, channel, GUEST_DOWN_MAX);
    int r = create_output_fifos(g, err);
    if (r == 0 && (r = send_hello(g)) < 0)
        (void) err_set(err, r, "cannot send the hello message to the host");
    while (r == 0 && !(g->over && guest_channel_pending(&g->line.channel) == 0)) {
        wait_for_events(g);
        r = handle_frames(g, err);
        if (r == 0) r = pump_processes_and_flush(g, err);
    }
    for (size_t i = 0; i < array_len(g->runs); i++) run_kill_and_release(&g->runs[i]);
    fd_close(&g->output[0]);
    fd_close(&g->output[1]);
    fd_close(&g->workload.filter);
    guest_channel_fini(&g->line.channel);
    mem_free(g);
    return r;
}
