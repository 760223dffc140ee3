// SPDX-License-Identifier: Apache-2.0
#include "helper.h"

#include <errno.h>
#include <signal.h>
#include <sys/socket.h>
#include <unistd.h>

#include "fd_pass.h"
#include "proto/base/fd.h"
#include "proto/base/str.h"

static const char *helper_dir_in_build_tree(const char *name) {
    if (str_eq(name, "orlop-fetch")) return "../runtime/fetch";
    if (str_eq(name, "orlop-import")) return "../runtime/image/archive";
    if (str_eq(name, "orlop-mount")) return "../runtime/mount";
    if (str_eq(name, "orlop-nft")) return "../runtime/nft";
    if (str_eq(name, "orlop-http")) return "../cli/gateway";
    return ".";
}

int helper_spawn(const char *const argv[], const struct program_fd *fds, size_t n, pid_t *ret,
                 struct err *err) {
    char path[PROGRAM_PATH_MAX];
    int r = program_find(argv[0], helper_dir_in_build_tree(argv[0]), path, err);
    if (r < 0) return r;
    r = program_spawn(path, argv, fds, n, false, ret);
    return r < 0 ? err_set(err, r, "cannot start %s", path) : 0;
}

int helper_start(struct helper *h, const char *const argv[], int in, struct err *err) {
    int pair[2];
    pid_t pid = 0;
    *h = (struct helper){.control = -1};
    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, pair) < 0)
        return err_set(err, -errno, "cannot start %s", argv[0]);
    auto_fd int ours = pair[0], theirs = pair[1];
    /* IN comes first, because its number may be HELPER_CONTROL. */
    const struct program_fd fds[] = {{in, STDIN_FILENO}, {theirs, HELPER_CONTROL}};
    int r = helper_spawn(argv, in < 0 ? fds + 1 : fds, in < 0 ? 1 : 2, &pid, err);
    if (r == 0) *h = (struct helper){pid, steal_fd(&ours)};
    return r;
}

int helper_stop(struct helper *h, int sig) {
    pid_t pid = h->pid;
    if (!pid) return 0;
    h->pid = 0;
    fd_close(&h->control);
    if (sig) (void) kill(pid, sig);
    return program_wait(pid);
}

int helper_send(int control, const void *message, size_t n, int fd) {
    ssize_t r = fd_send(control, message, n, &fd, fd >= 0, 0);
    return r < 0 ? (int) r : 0;
}

int helper_recv(int control, void *message, size_t n, int *ret_fd) {
    *ret_fd = -1;
    ssize_t r = fd_recv(control, message, n, ret_fd, &(size_t){1}, 0);
    if (r == (ssize_t) n) return (int) r;
    fd_close(ret_fd);
    if (r == -ECONNRESET) return 0;
    return r > 0 || r == -EMSGSIZE ? -EPROTO : (int) r;
}
