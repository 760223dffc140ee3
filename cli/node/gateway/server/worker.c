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
#include "proto/base/text.h"
#include "proto/base/timer.h"
#include "runtime/confine/confine.h"

enum { CONNECT_MS = 5000, IDLE_CHECK_MS = 10000, DRAIN_TIMEOUT_MS = 2000, DRAIN_POLL_MS = 20 };

struct worker {
    uv_loop_t loop;
    struct timer timer;
    struct bus *bus;
    struct orlop orlop;
    struct err err; /* the last connection error */
    unsigned quiet_ms;
    bool lost;
};

#if defined __SANITIZE_ADDRESS__ || defined __SANITIZE_THREAD__
enum { HAS_SHADOW = true }; /* sanitizer shadow memory exceeds any limit */
#else
enum { HAS_SHADOW = false };
#endif

/* Parsed JSON takes up to 80 times the size of its text, and many bodies are held at once, so a
 * per-request limit is not enough. Thread stacks count towards RLIMIT_DATA, and the bus has one
 * thread per CPU, so they are made small. */
int worker_limit_memory(size_t mib, struct err *err) {
    enum { STACK_BYTES = 256 << 10 };
    const struct rlimit limit = {mib << 20, mib << 20};
    pthread_attr_t threads;
    if (HAS_SHADOW) return 0;
    (void) pthread_attr_init(&threads); /* neither call can fail */
    (void) pthread_attr_setstacksize(&threads, STACK_BYTES);
    int r = -pthread_setattr_default_np(&threads);
    (void) pthread_attr_destroy(&threads);
    /* EPERM means that the limit is already lower. */
    if (r == 0 && setrlimit(RLIMIT_DATA, &limit) < 0 && errno != EPERM) r = -errno;
    return r < 0 ? err_set(err, r, "cannot set the memory limit") : 0;
}

/* Without /dev/urandom, jansson seeds its hash from the time. A client that guesses the seed could
 * stall the event loop with colliding keys. */
static void seed_json_hash(void) {
    size_t seed = 0;
    (void) !getrandom(&seed, sizeof seed, 0); /* small reads are never short */
    json_object_seed(seed | 1);
}

int worker_confine(const char *api, struct err *err) {
    const struct confinement c = {
        .calls =
            (const char *const[]){
                /* sockets; `.socket` restricts which ones */
                "accept4", "connect", "getpeername", "getsockname", "getsockopt", "recvfrom",
                "recvmsg", "sendmsg", "sendto", "setsockopt", "shutdown", "socketpair",
                /* file descriptors; no file can be opened */
                "close", "dup", "dup2", "dup3", "epoll_create1", "epoll_ctl", "epoll_pwait",
                "epoll_wait", "eventfd2", "fcntl", "fstat", "ioctl", "newfstatat", "pipe2", "poll",
                "ppoll", "read", "readv", "sendfile", "write", "writev",
                /* memory, threads, time, exit */
                "brk", "clock_gettime", "clock_nanosleep", "exit", "exit_group", "futex", "getpid",
                "getrandom", "gettid", "gettimeofday", "madvise", "mmap", "mprotect", "mremap",
                "munmap", "prctl", "prlimit64", "restart_syscall", "rseq", "rt_sigaction",
                "rt_sigprocmask", "rt_sigreturn", "sched_getaffinity", "sched_yield",
                "set_robust_list", "sigaltstack", "sysinfo", "tgkill", "uname", NULL},
        .socket = api};
    auto_fd int log = fcntl(STDERR_FILENO, F_DUPFD_CLOEXEC, 3);
    seed_json_hash();
    text_preload(); /* for uploaded env files */
    int r = confine_self(&c, err);
    if (r == 0 && log >= 0) (void) dup2(log, STDERR_FILENO); /* restore the worker's own log */
    return r;
}

/* --- Orlop ------------------------------------------------------------------------------------- */

/* The worker cannot reconnect: a restarted scheduler creates a new socket, which is not in the
 * sandbox's root. */
static void on_scheduler_disconnected(void *ctx, struct bus_conn *, const struct err *why) {
    struct worker *w = ctx;
    log_info("http.lost", "err=\"%s\" next=\"restart for the next client\"", why->text);
    w->lost = true;
}

static void on_dial_failed(void *ctx, struct bus_conn *, const struct err *why) {
    struct worker *w = ctx;
    w->err = *why;
}

static int dial(struct worker *w, const char *url, struct err *err) {
    static const struct bus_conn_ops ops = {NULL, on_scheduler_disconnected, NULL, on_dial_failed};
    int r = bus_new(&w->loop, &w->bus);
    if (r < 0) return err_set(err, r, "cannot create a connection");
    w->orlop.loop = &w->loop;
    list_init(&w->orlop.execs);
    list_init(&w->orlop.consoles);
    list_init(&w->orlop.readers);
    (void) !getrandom(w->orlop.id, sizeof w->orlop.id, 0); /* small reads are never short */
    return bus_dial(w->bus, url, &ops, w, &w->orlop.conn, err);
}

static void on_deadline(void *ctx) {
    struct worker *w = ctx;
    w->lost = true;
}

static int connect_to_scheduler(struct worker *w, const char *url, struct err *err) {
    int r = dial(w, url, err);
    if (r < 0) return r;
    timer_start(&w->timer, &w->loop, CONNECT_MS, on_deadline, w);
    while (!bus_conn_is_up(w->orlop.conn) && !w->lost) (void) uv_run(&w->loop, UV_RUN_ONCE);
    if (!w->lost) return 0;
    if (w->err.code) return err_say(err, w->err.code, "%s", w->err.text);
    return err_say(err, -ETIMEDOUT, "the scheduler is not responding");
}

/* --- shutdown ---------------------------------------------------------------------------------- */

static void on_idle_check(void *ctx) {
    struct worker *w = ctx;
    w->quiet_ms = http_server_connections(w->orlop.server) ? 0 : w->quiet_ms + IDLE_CHECK_MS;
    (void) malloc_trim(0); /* release the memory that past clients used */
}

/* Lets pending requests receive their errors. New connections wait for the next worker. */
static void drain_connections(struct worker *w) {
    int64_t deadline = clock_mono_ms() + DRAIN_TIMEOUT_MS;
    http_server_quiesce(w->orlop.server);
    timer_repeat(&w->timer, &w->loop, DRAIN_POLL_MS, DRAIN_POLL_MS, on_idle_check, w);
    while (http_server_connections(w->orlop.server) && clock_mono_ms() < deadline)
        (void) uv_run(&w->loop, UV_RUN_ONCE);
}

int worker_run(int listener, int door, const struct http_ops *ops, const char *url,
               struct err *err) {
    static struct worker w; /* lives until the process exits */
    int r = uv_loop_init(&w.loop);
    if (r < 0) return err_set(err, r, "cannot create an event loop");
    w.orlop.door = door;
    w.orlop.of_service = door < 0;
    r = connect_to_scheduler(&w, url, err);
    if (r < 0) return r;
    r = http_server_new(&w.loop, listener, ops, &w.orlop, &w.orlop.server, err);
    if (r < 0) return r;
    timer_repeat(&w.timer, &w.loop, IDLE_CHECK_MS, IDLE_CHECK_MS, on_idle_check, &w);
    while (!w.lost && w.quiet_ms < WORKER_IDLE_S * 1000) (void) uv_run(&w.loop, UV_RUN_ONCE);
    if (w.lost) drain_connections(&w);
    return 0;
}
