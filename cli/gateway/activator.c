// SPDX-License-Identifier: Apache-2.0
/* orlop-socket holds RUN/docker.sock but reads no requests. On a connection it starts an unprivileged worker, which
 * exits when idle. A worker crash drops its connections but not the socket. It also starts a builder per build. Both
 * run orlop-http, whose libraries would cost 2 MiB while idle. */
#include <errno.h>
#include <grp.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#include "cli/gateway/docker/builder.h"
#include "proto/base/clock.h"
#include "proto/base/fd.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/paths.h"
#include "proto/base/str.h"
#include "proto/platform/helper.h"
#include "proto/platform/program.h"

enum {
    BACKLOG = 1024,
    API_MS = 10000, /* a scheduler that died is there again within this */
    API_LOOK_MS = 100,
    BROKEN_MS = 1000, /* a worker that fails sooner would fail again at once */
};

struct holder {
    struct paths paths;
    char api[PATHS_FULL_MAX], own[PATHS_FULL_MAX]; /* sockets */
    int listener, signals;
    char *orlop;  /* the program */
    pid_t worker; /* 0: none */
    int status;   /* of the last one */
    bool end;     /* SIGTERM */
};

/* --- sockets ----------------------------------------------------------------------------------- */

static struct sockaddr_un address_of(const char *path) {
    struct sockaddr_un a = {.sun_family = AF_UNIX};
    memcpy(a.sun_path, path, strnlen(path, sizeof a.sun_path - 1)); /* it fits: paths_init */
    return a;
}

/* Of the group `orlop`, whose members use api.sock; -1: there is none. */
static gid_t group_of_users(void) {
    static const char name[] = "orlop";
    gid_t found = (gid_t) -1;
    FILE *f = fopen("/etc/group", "re");
    for (struct group *g; f && found == (gid_t) -1 && (g = fgetgrent(f));)
        if (str_eq(g->gr_name, name)) found = g->gr_gid;
    if (f) (void) fclose(f); /* nothing was written */
    return found;
}

/* Who may use api.sock may use this one: it does the same. */
static int listen_here(const struct holder *h, struct err *err) {
    const char *path = h->own;
    struct sockaddr_un a = address_of(path);
    gid_t users = group_of_users();
    auto_fd int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (fd < 0) return err_set(err, -errno, "cannot create a socket");
    (void) unlink(path); /* one of before: its lock is ours */
    mode_t before = umask(0177);
    int r = bind(fd, (const struct sockaddr *) &a, sizeof a) < 0 ? -errno : 0;
    (void) umask(before);
    if (r == 0 && users != (gid_t) -1 &&
        (chown(path, (uid_t) -1, users) < 0 || chmod(path, 0660) < 0))
        r = -errno;
    if (r == 0 && listen(fd, BACKLOG) < 0) r = -errno;
    return r < 0 ? err_set(err, r, "cannot listen at %s", path) : steal_fd(&fd);
}

/* Where clients look unless they are told. A socket there is another engine's, though that may not run now. */
static const char usual[] = "/var/run/docker.sock";

static bool is_ours(const struct holder *h) {
    char to[PATHS_FULL_MAX] = "";
    return readlink(usual, to, sizeof to - 1) > 0 && str_eq(to, h->own);
}

/* An Orlop with a run directory of its own is one of several. */
static void take_usual(const struct holder *h) {
    if (!str_eq(h->own, "/run/orlop/docker.sock") || symlink(h->own, usual) == 0) return;
    int why = errno;
    if (!is_ours(h))
        log_info("http.usual", "path=%s err=\"%s\" next=\"clients need DOCKER_HOST\"", usual,
                 err_text(why));
}

static bool api_answers(const struct holder *h) {
    struct sockaddr_un a = address_of(h->api);
    auto_fd int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    return fd >= 0 && connect(fd, (const struct sockaddr *) &a, sizeof a) == 0;
}

/* All who wait. Clients show the sentence. */
static void refuse_clients(const struct holder *h) {
    static const char body[] = "{\"message\":\"Orlop's scheduler is not running here\"}\n";
    char answer[512];
    int n = snprintf(answer, sizeof answer,
                     "HTTP/1.1 503 Service Unavailable\r\nContent-Type: application/json\r\n"
                     "Content-Length: %zu\r\nConnection: close\r\n\r\n%s",
                     sizeof body - 1, body);
    for (;;) {
        auto_fd int fd = accept4(h->listener, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);
        if (fd < 0) return;
        (void) !send(fd, answer, (size_t) n, MSG_NOSIGNAL); /* who has left needs none */
        (void) shutdown(fd, SHUT_WR);
    }
}

/* --- the worker -------------------------------------------------------------------------------- */

/* orlop-http MODE WORD, with FIRST and SECOND (-1: none) as 3 and 4, which are ours otherwise. 0: it has logged why not. */
static pid_t start(const char *mode, const char *word, int first, int second) {
    const char *const argv[] = {"orlop-http", mode, word, NULL};
    const struct program_fd fds[] = {{first, 3}, {second, 4}};
    struct err err = {0};
    pid_t pid = 0;
    int r = helper_spawn(argv, fds, second < 0 ? 1 : 2, &pid, &err);
    if (r < 0) log_error("http.worker", "err=\"%s\"", err.code ? err.text : err_text(r));
    return r < 0 ? 0 : pid;
}

/* Until FD (-1: none) can be read, MS have passed, or we are to end. */
static void wait_for(struct holder *h, int fd, int ms) {
    struct pollfd f[] = {{.fd = h->signals, .events = POLLIN}, {.fd = fd, .events = POLLIN}};
    struct signalfd_siginfo info;
    if (poll(f, array_len(f), ms) <= 0 || !f[0].revents) return;
    while (read(h->signals, &info, sizeof info) == sizeof info)
        if (info.ssi_signo != SIGCHLD) h->end = true;
    int status;
    for (pid_t pid; (pid = waitpid(-1, &status, WNOHANG)) > 0;) {
        if (pid != h->worker) continue; /* a builder */
        h->worker = 0;
        h->status = status;
    }
}

/* False: the worker has closed DOOR. */
static bool start_builder(const struct holder *h, int door) {
    auto_fd int socket = builder_accept(door);
    if (socket >= 0) (void) start("--builder", h->orlop, socket, -1); /* else a hang-up */
    return socket != -EPIPE;
}

static void run_worker(struct holder *h) {
    int64_t began = clock_mono_ms();
    int ends[2] = {-1, -1};
    bool paired = socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) == 0;
    if (!paired) log_error("http.worker", "err=\"%s\"", err_text(errno));
    pid_t pid = paired ? start("--own", h->api, h->listener, ends[1]) : 0;
    fd_close(&ends[1]);
    auto_fd int door = ends[0];
    for (h->worker = pid; h->worker;) {
        wait_for(h, door, -1);
        if (door >= 0 && !start_builder(h, door)) fd_close(&door);
        if (h->end && h->worker) (void) kill(pid, SIGTERM);
    }
    if (h->end || (pid > 0 && h->status == 0)) return;
    if (pid > 0)
        log_warn("http.worker", "status=0x%x next=\"restart for the next client\"",
                 (unsigned) h->status);
    if (clock_mono_ms() - began < BROKEN_MS) wait_for(h, -1, BROKEN_MS);
}

static void serve(struct holder *h) {
    int64_t deadline = clock_mono_ms() + API_MS;
    while (!h->end && !api_answers(h) && clock_mono_ms() < deadline) wait_for(h, -1, API_LOOK_MS);
    if (h->end) return;
    if (api_answers(h))
        run_worker(h);
    else
        refuse_clients(h);
}

static int set_up(struct holder *h, struct err *err) {
    char path[PATHS_FULL_MAX];
    struct rlimit files;
    static int lock; /* to the end */
    int r = paths_init(&h->paths, NULL, NULL, err);
    if (r == 0) r = fd_lock_file(paths_run(&h->paths, "http.lock", path), &lock, err);
    if (r < 0) return r;
    if (getrlimit(RLIMIT_NOFILE, &files) == 0) {
        files.rlim_cur = files.rlim_max;
        (void) setrlimit(RLIMIT_NOFILE, &files); /* fewer: fewer clients */
    }
    builder_clean_up(&h->paths);
    paths_run(&h->paths, "api.sock", h->api);
    paths_run(&h->paths, "docker.sock", h->own);
    h->listener = listen_here(h, err);
    return h->listener < 0 ? h->listener : 0;
}

static int catch_signals(void) {
    sigset_t set;
    sigemptyset(&set);
    sigaddset(&set, SIGTERM);
    sigaddset(&set, SIGINT);
    sigaddset(&set, SIGCHLD);
    (void) sigprocmask(SIG_SETMASK, &set, NULL);
    return signalfd(-1, &set, SFD_CLOEXEC | SFD_NONBLOCK);
}

int main(int argc, char *argv[]) {
    struct holder h = {.listener = -1};
    struct err err = {0};
    fd_fill_standard();
    if (argc != 2) {
        (void) fputs("orlop-socket is started by Orlop, when ORLOP_DOCKER_API=1 is set\n", stderr);
        return 2;
    }
    h.orlop = argv[1];
    log_init("http");
    mem_tune_daemon();
    h.signals = catch_signals();
    int r = h.signals < 0 ? err_set(&err, -errno, "cannot catch signals") : set_up(&h, &err);
    if (r < 0) {
        log_error("http.start", "err=\"%s\"", err.text);
        return EXIT_FAILURE;
    }
    take_usual(&h);
    log_info("http.start", "socket=%s", h.own);
    while (!h.end) {
        wait_for(&h, h.listener, -1);
        struct pollfd f = {.fd = h.listener, .events = POLLIN};
        if (!h.end && poll(&f, 1, 0) > 0) serve(&h);
    }
    if (is_ours(&h)) (void) unlink(usual);
    (void) unlink(h.own);            /* clients hear that nobody is there */
    while (wait(NULL) > 0) continue; /* builders, which have heard the worker hang up */
    return EXIT_SUCCESS;
}
