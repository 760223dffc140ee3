// SPDX-License-Identifier: Apache-2.0
#include "worker.h"

#include <errno.h>
#include <malloc.h>
#include <pthread.h>
#include <sys/random.h>
#include <sys/resource.h>
#include <unistd.h>

#include "call.h"
#include "proto/base/clock.h"
#include "proto/base/fd.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/timer.h"
#include "runtime/confine/confine.h"

enum { CONNECT_MS = 5000, LOOK_MS = 10000, FAREWELL_MS = 2000, FAREWELL_LOOK_MS = 20 };

struct worker {
    uv_loop_t loop;
    struct timer timer;
    struct bus *bus;
    struct orlop orlop;
    struct err err; /* why it ends before its time */
    unsigned quiet_ms;
    bool lost;
};

#if defined __SANITIZE_ADDRESS__ || defined __SANITIZE_THREAD__
enum { HAS_SHADOW = true }; /* which is larger than any limit */
#else
enum { HAS_SHADOW = false };
#endif

/* A body takes up to eighty times its size as JSON, and many are kept: no limit of each bounds them all. Stacks count,
 * too, and the bus has a thread for each processor. */
int worker_limit_memory(size_t mib, struct err *err) {
    enum { STACK_BYTES = 256 << 10 };
    const struct rlimit most = {mib << 20, mib << 20};
    pthread_attr_t threads;
    if (HAS_SHADOW) return 0;
    (void) pthread_attr_init(&threads); /* cannot fail, nor can the next */
    (void) pthread_attr_setstacksize(&threads, STACK_BYTES);
    int r = -pthread_setattr_default_np(&threads);
    (void) pthread_attr_destroy(&threads);
    if (r == 0 && setrlimit(RLIMIT_DATA, &most) < 0 && errno != EPERM) r = -errno; /* it has less */
    return r < 0 ? err_set(err, r, "cannot set the memory limit") : 0;
}

/* Without /dev/urandom jansson would take the time. Who guesses that can send keys that all collide, and stop the loop. */
static void seed_json(void) {
    size_t seed = 0;
    (void) !getrandom(&seed, sizeof seed, 0); /* so few never come short */
    json_object_seed(seed | 1);
}

int worker_confine(const char *api, struct err *err) {
    const struct confinement c = {
        .calls =
            (const char *const[]){
                /* sockets; which ones is said by `socket` */
                "accept4", "connect", "getpeername", "getsockname", "getsockopt", "recvfrom",
                "recvmsg", "sendmsg", "sendto", "setsockopt", "shutdown", "socketpair",
                /* descriptors; there are no files */
                "close", "dup", "dup2", "dup3", "epoll_create1", "epoll_ctl", "epoll_pwait",
                "epoll_wait", "eventfd2", "fcntl", "fstat", "ioctl", "newfstatat", "pipe2", "poll",
                "ppoll", "read", "readv", "sendfile", "write", "writev",
                /* memory, threads, time, its own end */
                "brk", "clock_gettime", "clock_nanosleep", "exit", "exit_group", "futex", "getpid",
                "getrandom", "gettid", "gettimeofday", "madvise", "mmap", "mprotect", "mremap",
                "munmap", "prctl", "prlimit64", "restart_syscall", "rseq", "rt_sigaction",
                "rt_sigprocmask", "rt_sigreturn", "sched_getaffinity", "sched_yield",
                "set_robust_list", "sigaltstack", "sysinfo", "tgkill", "uname", NULL},
        .socket = api};
    auto_fd int log = fcntl(STDERR_FILENO, F_DUPFD_CLOEXEC, 3);
    seed_json();
    int r = confine_self(&c, err);
    if (r == 0 && log >= 0) (void) dup2(log, STDERR_FILENO); /* ours alone */
    return r;
}

/* --- Orlop ------------------------------------------------------------------------------------- */

/* The scheduler that comes next has another socket, which is not in our root. */
static void on_down(void *ctx, struct bus_conn *c, const struct err *why) {
    struct worker *w = ctx;
    (void) c;
    log_info("http.lost", "err=\"%s\" next=\"restart for the next client\"", why->text);
    w->lost = true;
}

static void on_dial_failed(void *ctx, struct bus_conn *c, const struct err *why) {
    struct worker *w = ctx;
    (void) c;
    w->err = *why;
}

static int dial(struct worker *w, const char *url, struct err *err) {
    static const struct bus_conn_ops ops = {NULL, on_down, NULL, on_dial_failed};
    int r = bus_new(&w->loop, &w->bus);
    if (r < 0) return err_set(err, r, "cannot create a connection");
    w->orlop.loop = &w->loop;
    list_init(&w->orlop.execs);
    list_init(&w->orlop.consoles);
    list_init(&w->orlop.readers);
    (void) !getrandom(w->orlop.id, sizeof w->orlop.id, 0); /* 16 bytes never come short */
    return bus_dial(w->bus, url, &ops, w, &w->orlop.conn, err);
}

static void on_deadline(void *ctx) {
    struct worker *w = ctx;
    w->lost = true;
}

static int connect_to_orlop(struct worker *w, const char *url, struct err *err) {
    int r = dial(w, url, err);
    if (r < 0) return r;
    timer_start(&w->timer, &w->loop, CONNECT_MS, on_deadline, w);
    while (!bus_conn_is_up(w->orlop.conn) && !w->lost) (void) uv_run(&w->loop, UV_RUN_ONCE);
    if (!w->lost) return 0;
    if (w->err.code) return err_say(err, w->err.code, "%s", w->err.text);
    return err_say(err, -ETIMEDOUT, "the scheduler is not responding");
}

/* --- its end ----------------------------------------------------------------------------------- */

static void on_look(void *ctx) {
    struct worker *w = ctx;
    w->quiet_ms = http_server_connections(w->orlop.server) ? 0 : w->quiet_ms + LOOK_MS;
    (void) malloc_trim(0); /* what many clients needed, once they have left */
}

/* Who has asked hears that it is over. Who comes meanwhile is the next worker's. */
static void say_farewell(struct worker *w) {
    int64_t deadline = clock_mono_ms() + FAREWELL_MS;
    http_server_quiesce(w->orlop.server);
    timer_repeat(&w->timer, &w->loop, FAREWELL_LOOK_MS, FAREWELL_LOOK_MS, on_look, w);
    while (http_server_connections(w->orlop.server) && clock_mono_ms() < deadline)
        (void) uv_run(&w->loop, UV_RUN_ONCE);
}

int worker_run(int listener, int door, const struct http_ops *ops, const char *url,
               struct err *err) {
    static struct worker w; /* the process ends with it */
    int r = uv_loop_init(&w.loop);
    if (r < 0) return err_set(err, r, "cannot create an event loop");
    w.orlop.door = door;
    w.orlop.of_service = door < 0;
    r = connect_to_orlop(&w, url, err);
    if (r < 0) return r;
    r = http_server_new(&w.loop, listener, ops, &w.orlop, &w.orlop.server, err);
    if (r < 0) return r;
    timer_repeat(&w.timer, &w.loop, LOOK_MS, LOOK_MS, on_look, &w);
    while (!w.lost && w.quiet_ms < WORKER_IDLE_S * 1000) (void) uv_run(&w.loop, UV_RUN_ONCE);
    if (w.lost) say_farewell(&w);
    return 0;
}
