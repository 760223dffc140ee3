// SPDX-License-Identifier: Apache-2.0
#include "agent/ingress/passwords.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "agent/ingress/password_hash.h"
#include "proto/base/fd.h"
#include "proto/base/str.h"
#include "proto/platform/program.h"
#include "runtime/confine/confine.h"

enum { LISTENER_FD = STDIN_FILENO, HAPROXY_PIDFD = 3 };
enum { REQUEST_MAX = 512, REQUEST_TIMEOUT_MS = 1000, BACKLOG = 1024 };

/* --- in the agent ---------------------------------------------------------------------------- */

/* The socket is in HAProxy's chroot, below a directory that only root can enter. */
static int new_verifier_socket(const struct haproxy *h, struct sockaddr_un *ret) {
    *ret = (struct sockaddr_un){.sun_family = AF_UNIX};
    if (snprintf(ret->sun_path, sizeof ret->sun_path, "%s/root/passwords", h->dir) >=
        (int) sizeof ret->sun_path)
        return -ENAMETOOLONG;
    int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    return fd < 0 ? -errno : fd;
}

bool passwords_verifier_is_running(const struct haproxy *h) {
    struct sockaddr_un a;
    auto_fd int fd = new_verifier_socket(h, &a);
    return fd >= 0 && (connect(fd, (const struct sockaddr *) &a, sizeof a) == 0 || errno == EAGAIN);
}

int passwords_ensure_verifier(const struct haproxy *h, struct err *err) {
    char path[PROGRAM_PATH_MAX];
    struct sockaddr_un a;
    pid_t pid;
    if (passwords_verifier_is_running(h)) return 0;
    auto_fd int fd = new_verifier_socket(h, &a);
    if (fd < 0 || (unlink(a.sun_path) < 0 && errno != ENOENT) ||
        bind(fd, (const struct sockaddr *) &a, sizeof a) < 0 || chmod(a.sun_path, 0666) < 0 ||
        listen(fd, BACKLOG) < 0)
        return err_set(err, fd < 0 ? fd : -errno, "cannot listen on %s", a.sun_path);
    const struct program_fd fds[] = {{fd, LISTENER_FD}, {h->pidfd, HAPROXY_PIDFD}};
    int r = program_find("orlop-daemon", ".", path, err);
    if (r < 0) return r;
    r = program_spawn(path, (const char *[]){path, "passwords", NULL}, fds, 2, true, &pid);
    if (r < 0) return err_set(err, r, "cannot start %s", path);
    if (program_wait(pid) == 0) return 0;
    return err_say(err, -ECHILD,
                   "cannot start the password verifier, so basic authentication returns 503");
}

/* --- in the verifier process ------------------------------------------------------------------ */

static void verify_password_request(int fd) {
    char request[REQUEST_MAX] = "", *password = request, *end = NULL;
    for (size_t len = 0;
         !end && poll(&(struct pollfd){fd, POLLIN, 0}, 1, REQUEST_TIMEOUT_MS) > 0;) {
        ssize_t n = read(fd, request + len, sizeof request - 1 - len);
        if (n <= 0) break;
        len += (size_t) n;
        end = strchr(request, '\n');
    }
    if (end) {
        *end = 0;
        const char *hash = strsep(&password, ":");
        (void) send(fd, password && password_hash_matches(hash, password) ? "1" : "0", 1,
                    MSG_NOSIGNAL);
    }
    explicit_bzero(request, sizeof request);
}

static int run_sandboxed_verifier(int ready) {
    static const char *const calls[] = {
        "accept4", "brk",   "close", "exit_group",      "futex",  "mmap",  "munmap",
        "poll",    "ppoll", "read",  "restart_syscall", "sendto", "write", NULL};
    struct pollfd fds[] = {{LISTENER_FD, POLLIN, 0}, {HAPROXY_PIDFD, POLLIN, 0}};
    struct err err;
    if (password_hash_init(&err) < 0 ||
        confine_self(&(struct confinement){.calls = calls}, &err) < 0) {
        (void) dprintf(ready, "%s", err.text);
        return EXIT_FAILURE;
    }
    (void) !write(ready, "", 1);
    while ((poll(fds, 2, -1) >= 0 || errno == EINTR) && !fds[1].revents) {
        auto_fd int fd = accept4(LISTENER_FD, NULL, NULL, SOCK_CLOEXEC);
        if (fd >= 0) verify_password_request(fd);
    }
    return EXIT_SUCCESS;
}

/* Detaches, and returns once the sandbox is set up, so that the agent learns the result and has nothing to reap. */
int passwords_verifier_main(void) {
    char failure[ERR_TEXT_MAX] = "";
    int ready[2];
    if (fcntl(HAPROXY_PIDFD, F_GETFD) < 0 || pipe2(ready, O_CLOEXEC) < 0) return EXIT_FAILURE;
    (void) prctl(PR_SET_NAME, "orlop-passwords");
    if (fork() == 0) _exit(run_sandboxed_verifier(ready[1]));
    fd_close(&ready[1]);
    if (read(ready[0], failure, sizeof failure - 1) > 0 && !*failure) return EXIT_SUCCESS;
    (void) fprintf(stderr, "the password verifier failed to start: %s\n", failure);
    return EXIT_FAILURE;
}
