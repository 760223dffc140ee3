// SPDX-License-Identifier: Apache-2.0
#include "dial_stdio.h"

#include <errno.h>
#include <pthread.h>
#include <stdint.h>
#include <stdio.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "proto/base/fd.h"

static int copy_until_eof(int from, int to) {
    char block[8 << 10];
    for (;;) {
        ssize_t n = read(from, block, sizeof block);
        if (n < 0 && errno == EINTR) continue;
        if (n <= 0) return n < 0 && errno != ECONNRESET ? -errno : 0;
        int r = fd_write_all(to, block, (size_t) n);
        if (r < 0) return r;
    }
}

/* Runs in its own thread, so that neither direction blocks the other. It ends with the process. */
static void *send_input(void *socket) {
    (void) copy_until_eof(STDIN_FILENO,
                          (int) (intptr_t) socket); /* the peer reports its own errors */
    (void) shutdown((int) (intptr_t) socket, SHUT_WR);
    return NULL;
}

int dial_stdio(const char *path, const char *greeting, struct err *err) {
    struct sockaddr_un a = {.sun_family = AF_UNIX};
    pthread_t thread;
    snprintf(a.sun_path, sizeof a.sun_path, "%s", path);
    auto_fd int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd < 0 || connect(fd, (const struct sockaddr *) &a, sizeof a) < 0)
        return err_set(err, -errno, "cannot connect to %s", path);
    if (greeting) fprintf(stderr, "%s\n", greeting);
    int r = -pthread_create(&thread, NULL, send_input, (void *) (intptr_t) fd);
    if (r == 0) (void) pthread_detach(thread);
    if (r == 0) r = copy_until_eof(steal_fd(&fd), STDOUT_FILENO);
    return r < 0 ? err_set(err, r, "cannot relay data from %s", path) : 0;
}
