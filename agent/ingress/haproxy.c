// SPDX-License-Identifier: Apache-2.0
#include "agent/ingress/haproxy.h"

#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#include "agent/ingress/config.h"
#include "agent/ingress/health.h"
#include "agent/ingress/table.h"
#include "agent/network/port_owner.h"
#include "agent/traffic/request_pipe.h"
#include "proto/base/clock.h"
#include "proto/base/fd.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/platform/program.h"
#include "proto/platform/sys.h"

enum {
    HAPROXY_ANSWER_S = 5,
    HAPROXY_START_MS = 20000,
    HAPROXY_LOOK_MS = 10,
    HAPROXY_END_MS = 2000
};
enum { HAPROXY_BACKLOG = 4096, HAPROXY_FILE_MAX = 1 << 20, HAPROXY_OUTPUT_MAX = 8192 };

void haproxy_init(struct haproxy *h, const struct paths *paths) {
    *h = (struct haproxy){.pidfd = -1, .leaving = -1};
    paths_run(paths, "routes", h->dir);
    paths_run(paths, REQUEST_PIPE_NAME, h->request_pipe);
}

void haproxy_fini(struct haproxy *h) {
    fd_close(&h->pidfd);
    fd_close(&h->leaving);
}

bool haproxy_run_dir_exists(const struct haproxy *h) {
    return access(h->dir, F_OK) == 0;
}

static bool process_exits_within(int pidfd, int ms) {
    return poll(&(struct pollfd){.fd = pidfd, .events = POLLIN}, 1, ms) > 0;
}

bool haproxy_is_running(const struct haproxy *h) {
    return h->pidfd >= 0 && !process_exits_within(h->pidfd, 0);
}

/* waitid fails harmlessly if a previous agent started the process. */
static void kill_and_reap(int *pidfd) {
    siginfo_t info;
    if (*pidfd < 0) return;
    (void) !sys_pidfd_send_signal(*pidfd, SIGKILL);
    (void) process_exits_within(*pidfd, HAPROXY_END_MS);
    (void) waitid(P_PIDFD, (id_t) *pidfd, &info, WEXITED | WNOHANG);
    fd_close(pidfd);
}

/* --- commands -------------------------------------------------------------------------------- */

static int open_dir(const struct haproxy *h) {
    int fd = open(h->dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    return fd < 0 ? -errno : fd;
}

static int connect_admin_socket(const struct haproxy *h) {
    const struct timeval patience = {.tv_sec = HAPROXY_ANSWER_S};
    struct sockaddr_un a = {.sun_family = AF_UNIX};
    if (snprintf(a.sun_path, sizeof a.sun_path, "%s/" CONFIG_SOCKET, h->dir) >=
        (int) sizeof a.sun_path)
        return -ENAMETOOLONG;
    auto_fd int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd < 0 || setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof patience) < 0 ||
        setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &patience, sizeof patience) < 0 ||
        connect(fd, (const struct sockaddr *) &a, sizeof a) < 0)
        return -errno;
    return steal_fd(&fd);
}

int haproxy_command(const struct haproxy *h, const char *command, struct buf *answer,
                    struct err *err) {
    char piece[8192];
    auto_fd int fd = connect_admin_socket(h);
    int r = fd < 0 ? fd : fd_write_all(fd, command, strlen(command));
    if (!r) r = fd_write_all(fd, "\n", 1);
    buf_reset(answer);
    for (ssize_t n = 1; !r && n;) {
        n = read(fd, piece, sizeof piece);
        r = n >= 0 ? buf_add(answer, piece, (size_t) n) : errno == EINTR ? 0 : -errno;
    }
    return r < 0 ? err_set(err, r == -EAGAIN ? -ETIMEDOUT : r, "HAProxy is not responding") : 0;
}

/* --- adopting a running HAProxy --------------------------------------------------------------- */

/* Takes the PID from SO_PEERCRED: a compromised HAProxy must not choose whom we signal. */
static void adopt_running_haproxy(struct haproxy *h) {
    struct ucred who;
    socklen_t len = sizeof who;
    auto_free char *text = NULL;
    if (haproxy_is_running(h)) return;
    if (h->pidfd >= 0) log_warn("routes.ended", "what=\"HAProxy exited\"");
    kill_and_reap(&h->pidfd);
    auto_fd int dir = open_dir(h), fd = connect_admin_socket(h);
    if (fd < 0 || getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &who, &len) < 0) return;
    int pidfd = sys_pidfd_open(who.pid, 0);
    h->pidfd = pidfd < 0 ? -1 : pidfd;
    h->http_port = h->https_port = 0;
    if (fd_read_file(dir, CONFIG_FILE, HAPROXY_FILE_MAX, &text, NULL) < 0) return;
    config_parse_ports(text, &h->http_port, &h->https_port);
    h->n_backends = config_count_backends(text);
}

void haproxy_stop_gracefully(struct haproxy *h) {
    adopt_running_haproxy(h);
    if (h->leaving >= 0 && (h->pidfd >= 0 || process_exits_within(h->leaving, 0)))
        kill_and_reap(&h->leaving);
    if (h->pidfd >= 0) {
        log_info("routes.retire", "http=%u https=%u", h->http_port, h->https_port);
        (void) !sys_pidfd_send_signal(h->pidfd, SIGUSR1);
        h->leaving = steal_fd(&h->pidfd);
    }
    (void) fd_remove_tree(AT_FDCWD, h->dir);
}

void haproxy_kill(struct haproxy *h) {
    adopt_running_haproxy(h);
    kill_and_reap(&h->pidfd);
    kill_and_reap(&h->leaving);
    (void) fd_remove_tree(AT_FDCWD, h->dir);
}

/* --- starting HAProxy ------------------------------------------------------------------------- */

static int find_haproxy(char path[static PROGRAM_PATH_MAX], struct err *err) {
    if (program_in_path("haproxy", path) == 0) return 0;
    snprintf(path, PROGRAM_PATH_MAX, "/usr/sbin/haproxy");
    if (access(path, X_OK) == 0) return 0;
    return err_say(err, -ENOENT,
                   "HAProxy is not installed on the node: install the package haproxy");
}

static int port_in_use_error(uint32_t port, struct err *err) {
    char holder[PORTS_HOLDER_MAX] = "", at[PORTS_AT_MAX];
    struct port_owners all = {0};
    (void) port_owner_find(&all, IPPROTO_TCP, "", port, holder, at);
    port_owners_fini(&all);
    if (str_starts(holder, "orlop-")) snprintf(holder, sizeof holder, "an app that publishes it");
    return err_say(err, -EADDRINUSE,
                   "port %u is taken by %s: stop it, or choose other ports with `orlop route set`",
                   port, *holder ? holder : "another program");
}

/* The agent binds the port, because HAProxy would share it with another HAProxy (SO_REUSEPORT).
 * *RET is -1 on a host without IPv6. */
static int listen_on(int family, uint32_t port, int *ret, struct err *err) {
    const int yes = 1;
    const struct sockaddr_in v4 = {.sin_family = AF_INET, .sin_port = htons((uint16_t) port)};
    const struct sockaddr_in6 v6 = {.sin6_family = AF_INET6, .sin6_port = v4.sin_port};
    bool six = family == AF_INET6;
    int fd = *ret = socket(family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (fd < 0 && six && errno == EAFNOSUPPORT) return 0;
    if (fd >= 0 && setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof yes) == 0 &&
        (!six || setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &yes, sizeof yes) == 0) &&
        bind(fd, six ? (const void *) &v6 : (const void *) &v4, six ? sizeof v6 : sizeof v4) == 0 &&
        listen(fd, HAPROXY_BACKLOG) == 0)
        return 0;
    return errno == EADDRINUSE ? port_in_use_error(port, err)
                               : err_set(err, -errno, "cannot listen on port %u", port);
}

static int write_config_files(const struct haproxy *h, const struct config *c, struct err *err) {
    struct buf text;
    buf_init(&text, HAPROXY_FILE_MAX);
    config_write(c, &text);
    int r = buf_error(&text);
    if (!r) r = fd_remove_tree(AT_FDCWD, h->dir);
    if (!r) r = fd_mkdirs(AT_FDCWD, h->dir, 0700);
    auto_fd int dir = r < 0 ? r : open_dir(h);
    r = dir < 0 ? dir : fd_mkdirs(dir, "root", 0555);
    if (!r && fchmodat(dir, "root", 0555, 0) < 0) r = -errno; /* whatever the umask is */
    if (!r) r = fd_replace_file(dir, "routes", "", 0, 0600);
    for (size_t i = 0; !r && i < TABLE_MAPS; i++)
        r = fd_replace_file(dir, table_map_names[i], "", 0, 0600);
    if (!r) r = fd_replace_file(dir, CONFIG_SCRIPT, config_script, strlen(config_script), 0600);
    if (!r)
        r = fd_replace_file(dir, CONFIG_REGEX_SCRIPT, config_regex_script,
                            strlen(config_regex_script), 0600);
    if (!r)
        r = fd_replace_file(dir, "health", ROUTE_HEALTH_INITIAL, strlen(ROUTE_HEALTH_INITIAL),
                            0600);
    if (!r) r = fd_replace_file(dir, "certificates", "", 0, 0600);
    if (!r) r = fd_replace_file(dir, CONFIG_FILE, text.data, text.len, 0600);
    buf_fini(&text);
    return r < 0 ? err_set(err, r, "cannot write %s", h->dir) : 0;
}

/* A file of fixed size, because a client can make HAProxy print an alert by disconnecting during authentication. */
static int create_output_memfd(void) {
    auto_fd int fd = sys_memfd_create("haproxy-output", MFD_CLOEXEC | MFD_ALLOW_SEALING);
    if (fd >= 0 &&
        (ftruncate(fd, HAPROXY_OUTPUT_MAX) < 0 || fcntl(fd, F_ADD_SEALS, F_SEAL_GROW) < 0))
        return -errno;
    return steal_fd(&fd);
}

static int spawn_proxy(struct haproxy *h, char *path, const struct config *c, int output,
                       struct err *err) {
    static char foreground[] = "-db", in[] = "-C", from[] = "-f", file[] = CONFIG_FILE;
    const char *argv[] = {path, foreground, in, h->dir, from, file, NULL};
    auto_fd int null = open("/dev/null", O_RDONLY | O_CLOEXEC);
    if (null < 0) return err_set(err, -errno, "cannot open /dev/null");
    struct program_fd fds[4 + CONFIG_LISTENERS] = {
        {null, 0}, {output, 1}, {output, 2}, {c->log_fd, c->log_fd}};
    size_t n = 4;
    pid_t pid;
    for (size_t i = 0; i < CONFIG_LISTENERS; i++)
        if (c->fds[i] >= 0) fds[n++] = (struct program_fd){c->fds[i], c->fds[i]};
    int r = program_spawn(path, argv, fds, n, true, &pid);
    if (r < 0) return err_set(err, r, "cannot start %s", path);
    if ((r = sys_pidfd_open(pid, 0)) >= 0) {
        h->pidfd = r;
        return 0;
    }
    (void) kill(pid, SIGKILL);
    (void) program_wait(pid);
    return err_set(err, r, "cannot watch %s", path);
}

static int startup_error(int output, struct err *err) {
    char text[HAPROXY_OUTPUT_MAX + 1] = "";
    const char *alert =
        pread(output, text, HAPROXY_OUTPUT_MAX, 0) > 0 ? strstr(text, "[ALERT]") : NULL;
    if (alert && strstr(alert, ") : ")) alert = strstr(alert, ") : ") + strlen(") : ");
    if (!alert) alert = "no error was logged";
    return err_say(err, -ECHILD, "HAProxy (2.6 or newer, with Lua) failed to start: %.*s",
                   (int) strcspn(alert, "\n"), alert);
}

static int wait_until_responsive(struct haproxy *h, int output, struct err *err) {
    struct buf answer;
    bool answers = false;
    buf_init(&answer, HAPROXY_FILE_MAX);
    for (int64_t until = clock_mono_ms() + HAPROXY_START_MS;
         !answers && clock_mono_ms() < until && !process_exits_within(h->pidfd, HAPROXY_LOOK_MS);)
        answers = haproxy_command(h, "show version", &answer, NULL) == 0 && answer.len;
    buf_fini(&answer);
    if (answers) return 0;
    kill_and_reap(&h->pidfd);
    return startup_error(output, err);
}

static int start_proxy(struct haproxy *h, struct err *err) {
    char path[PROGRAM_PATH_MAX];
    auto_fd int log = request_pipe_open(h->request_pipe);
    if (log < 0) return err_set(err, log, "cannot open %s", h->request_pipe);
    auto_fd int output = create_output_memfd();
    if (output < 0) return err_set(err, output, "cannot create a file for HAProxy's output");
    struct config c = {h->http_port,     h->https_port, {-1, -1, -1, -1},
                       CONFIG_FILES_MAX, log,           h->n_backends};
    struct rlimit files;
    if (getrlimit(RLIMIT_NOFILE, &files) == 0 && files.rlim_max < c.files)
        c.files = (uint32_t) files.rlim_max;
    int r = find_haproxy(path, err);
    for (size_t i = 0; !r && i < CONFIG_LISTENERS; i++)
        r = listen_on(i % 2 ? AF_INET6 : AF_INET, i < 2 ? c.http_port : c.https_port, &c.fds[i],
                      err);
    if (!r) r = write_config_files(h, &c, err);
    if (!r) r = spawn_proxy(h, path, &c, output, err);
    for (size_t i = 0; i < CONFIG_LISTENERS; i++) fd_close(&c.fds[i]);
    if (!r) r = wait_until_responsive(h, output, err);
    if (!r) log_info("routes.start", "http=%u https=%u", c.http_port, c.https_port);
    return r;
}

int haproxy_ensure_running(struct haproxy *h, uint32_t http_port, uint32_t https_port,
                           uint32_t min_backends, struct err *err) {
    if (h->leaving >= 0 && process_exits_within(h->leaving, 0)) kill_and_reap(&h->leaving);
    adopt_running_haproxy(h);
    if (h->pidfd >= 0 && h->http_port == http_port && h->https_port == https_port &&
        h->n_backends >= min_backends)
        return 0;
    if (h->pidfd >= 0) {
        haproxy_stop_gracefully(h);
        /* Wait for it to release its ports. */
        (void) process_exits_within(h->leaving, 10 * HAPROXY_LOOK_MS);
    }
    h->n_backends = min_backends;
    h->http_port = http_port;
    h->https_port = https_port;
    return start_proxy(h, err);
}
