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

#include "cli/node/gateway/docker/builder.h"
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
    API_WAIT_MS = 10000, /* long enough for a crashed scheduler to restart */
    API_POLL_MS = 100,
    CRASH_BACKOFF_MS = 1000, /* a worker that fails within this is restarted after this delay */
};

struct activator {
    struct paths paths;
    char api[PATHS_FULL_MAX], own[PATHS_FULL_MAX]; /* paths of api.sock and docker.sock */
    int listener, signals;
    char *orlop;   /* path of the executable */
    pid_t worker;  /* 0: none */
    int status;    /* wait status of the last worker */
    bool stopping; /* SIGTERM or SIGINT was received */
};

/* --- sockets ----------------------------------------------------------------------------------- */

static struct sockaddr_un address_of(const char *path) {
    struct sockaddr_un a = {.sun_family = AF_UNIX};
    /* paths_init checked the length. */
    memcpy(a.sun_path, path, strnlen(path, sizeof a.sun_path - 1));
    return a;
}

/* Members of the group `orlop` may use api.sock. Returns -1 if the group does not exist. */
static gid_t orlop_group_id(void) {
    static const char name[] = "orlop";
    gid_t found = (gid_t) -1;
    FILE *f = fopen("/etc/group", "re");
    for (struct group *g; f && found == (gid_t) -1 && (g = fgetgrent(f));)
        if (str_eq(g->gr_name, name)) found = g->gr_gid;
    if (f) (void) fclose(f); /* the file was only read */
    return found;
}

/* docker.sock grants the same access as api.sock, so it gets the same permissions. */
static int open_listener(const struct activator *h, struct err *err) {
    const char *path = h->own;
    struct sockaddr_un a = address_of(path);
    gid_t users = orlop_group_id();
    auto_fd int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (fd < 0) return err_set(err, -errno, "cannot create a socket");
    (void) unlink(path); /* a stale socket: this process holds http.lock */
    mode_t before = umask(0177);
    int r = bind(fd, (const struct sockaddr *) &a, sizeof a) < 0 ? -errno : 0;
    (void) umask(before);
    if (r == 0 && users != (gid_t) -1 &&
        (chown(path, (uid_t) -1, users) < 0 || chmod(path, 0660) < 0))
        r = -errno;
    if (r == 0 && listen(fd, BACKLOG) < 0) r = -errno;
    return r < 0 ? err_set(err, r, "cannot listen at %s", path) : steal_fd(&fd);
}

/* The default path of Docker clients. An existing socket is never replaced: it belongs to another
 * engine, even if that is stopped. */
static const char default_socket[] = "/var/run/docker.sock";

static bool owns_default_socket(const struct activator *h) {
    char to[PATHS_FULL_MAX] = "";
    return readlink(default_socket, to, sizeof to - 1) > 0 && str_eq(to, h->own);
}

/* A node with a custom run directory may share the host with others, so it creates no link. */
static void link_default_socket(const struct activator *h) {
    if (!str_eq(h->own, "/run/orlop/docker.sock") || symlink(h->own, default_socket) == 0) return;
    int why = errno;
    if (!owns_default_socket(h))
        log_info("http.usual", "path=%s err=\"%s\" next=\"clients need DOCKER_HOST\"",
                 default_socket, err_text(why));
}

static bool api_is_listening(const struct activator *h) {
    struct sockaddr_un a = address_of(h->api);
    auto_fd int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    return fd >= 0 && connect(fd, (const struct sockaddr *) &a, sizeof a) == 0;
}

/* Sends 503 to every pending connection. Docker clients print the message. */
static void refuse_clients(const struct activator *h) {
    static const char body[] = "{\"message\":\"Orlop's scheduler is not running here\"}\n";
    char answer[512];
    int n = snprintf(answer, sizeof answer,
                     "HTTP/1.1 503 Service Unavailable\r\nContent-Type: application/json\r\n"
                     "Content-Length: %zu\r\nConnection: close\r\n\r\n%s",
                     sizeof body - 1, body);
    for (;;) {
        auto_fd int fd = accept4(h->listener, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);
        if (fd < 0) return;
        (void) !send(fd, answer, (size_t) n, MSG_NOSIGNAL); /* the client may have disconnected */
        (void) shutdown(fd, SHUT_WR);
    }
}

/* --- the worker -------------------------------------------------------------------------------- */

/* Runs `orlop-http MODE WORD` with FIRST and SECOND (-1: none) as descriptors 3 and 4. Returns the
 * pid, or 0 after logging the error. */
static pid_t spawn_http(const char *mode, const char *word, int first, int second) {
    const char *const argv[] = {"orlop-http", mode, word, NULL};
    const struct program_fd fds[] = {{first, 3}, {second, 4}};
    struct err err = {0};
    pid_t pid = 0;
    int r = helper_spawn(argv, fds, second < 0 ? 1 : 2, &pid, &err);
    if (r < 0) log_error("http.worker", "err=\"%s\"", err.code ? err.text : err_text(r));
    return r < 0 ? 0 : pid;
}

/* Waits until FD (-1: none) is readable, MS have passed or a signal arrives. Reaps children. */
static void wait_and_handle_signals(struct activator *h, int fd, int ms) {
    struct pollfd f[] = {{.fd = h->signals, .events = POLLIN}, {.fd = fd, .events = POLLIN}};
    struct signalfd_siginfo info;
    if (poll(f, array_len(f), ms) <= 0 || !f[0].revents) return;
    while (read(h->signals, &info, sizeof info) == sizeof info)
        if (info.ssi_signo != SIGCHLD) h->stopping = true;
    int status;
    for (pid_t pid; (pid = waitpid(-1, &status, WNOHANG)) > 0;) {
        if (pid != h->worker) continue; /* a builder */
        h->worker = 0;
        h->status = status;
    }
}

/* Returns false once the worker has closed CONTROL. */
static bool start_builder(const struct activator *h, int control) {
    auto_fd int socket = builder_accept(control);
    /* On failure the worker sees EOF. */
    if (socket >= 0) (void) spawn_http("--builder", h->orlop, socket, -1);
    return socket != -EPIPE;
}

static void run_worker(struct activator *h) {
    int64_t began = clock_mono_ms();
    int ends[2] = {-1, -1};
    bool paired = socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) == 0;
    if (!paired) log_error("http.worker", "err=\"%s\"", err_text(errno));
    pid_t pid = paired ? spawn_http("--own", h->api, h->listener, ends[1]) : 0;
    fd_close(&ends[1]);
    auto_fd int control = ends[0];
    for (h->worker = pid; h->worker;) {
        wait_and_handle_signals(h, control, -1);
        if (control >= 0 && !start_builder(h, control)) fd_close(&control);
        if (h->stopping && h->worker) (void) kill(pid, SIGTERM);
    }
    if (h->stopping || (pid > 0 && h->status == 0)) return;
    if (pid > 0)
        log_warn("http.worker", "status=0x%x next=\"restart for the next client\"",
                 (unsigned) h->status);
    if (clock_mono_ms() - began < CRASH_BACKOFF_MS)
        wait_and_handle_signals(h, -1, CRASH_BACKOFF_MS);
}

static void run_worker_when_api_ready(struct activator *h) {
    int64_t deadline = clock_mono_ms() + API_WAIT_MS;
    while (!h->stopping && !api_is_listening(h) && clock_mono_ms() < deadline)
        wait_and_handle_signals(h, -1, API_POLL_MS);
    if (h->stopping) return;
    if (api_is_listening(h))
        run_worker(h);
    else
        refuse_clients(h);
}

static int lock_and_listen(struct activator *h, struct err *err) {
    char path[PATHS_FULL_MAX];
    struct rlimit files;
    static int lock; /* held until the process exits */
    int r = paths_init(&h->paths, NULL, NULL, err);
    if (r == 0) r = fd_lock_file(paths_run(&h->paths, "http.lock", path), &lock, err);
    if (r < 0) return r;
    if (getrlimit(RLIMIT_NOFILE, &files) == 0) {
        files.rlim_cur = files.rlim_max;
        (void) setrlimit(RLIMIT_NOFILE, &files); /* best effort */
    }
    builder_remove_contexts(&h->paths);
    paths_run(&h->paths, "api.sock", h->api);
    paths_run(&h->paths, "docker.sock", h->own);
    h->listener = open_listener(h, err);
    return h->listener < 0 ? h->listener : 0;
}

static int open_signalfd(void) {
    sigset_t set;
    sigemptyset(&set);
    sigaddset(&set, SIGTERM);
    sigaddset(&set, SIGINT);
    sigaddset(&set, SIGCHLD);
    (void) sigprocmask(SIG_SETMASK, &set, NULL);
    return signalfd(-1, &set, SFD_CLOEXEC | SFD_NONBLOCK);
}

int main(int argc, char *argv[]) {
    struct activator h = {.listener = -1};
    struct err err = {0};
    fd_fill_standard();
    if (argc != 2) {
        (void) fputs("orlop-socket is started by Orlop, when ORLOP_DOCKER_API=1 is set\n", stderr);
        return 2;
    }
    h.orlop = argv[1];
    log_init("http");
    mem_tune_daemon();
    h.signals = open_signalfd();
    int r =
        h.signals < 0 ? err_set(&err, -errno, "cannot catch signals") : lock_and_listen(&h, &err);
    if (r < 0) {
        log_error("http.start", "err=\"%s\"", err.text);
        return EXIT_FAILURE;
    }
    link_default_socket(&h);
    log_info("http.start", "socket=%s", h.own);
    while (!h.stopping) {
        wait_and_handle_signals(&h, h.listener, -1);
        struct pollfd f = {.fd = h.listener, .events = POLLIN};
        if (!h.stopping && poll(&f, 1, 0) > 0) run_worker_when_api_ready(&h);
    }
    if (owns_default_socket(&h)) (void) unlink(default_socket);
    (void) unlink(h.own);            /* so that new clients fail immediately */
    while (wait(NULL) > 0) continue; /* builders exit once the worker has disconnected */
    return EXIT_SUCCESS;
}
