// SPDX-License-Identifier: Apache-2.0
/* The calls by which a pipe's lock is held while a socket is silent. Between a socket and a pipe of its own, and the
 * socket has something to say: nobody waits. */
#include <fcntl.h>
#include <stdio.h>
#include <sys/sendfile.h>
#include <sys/socket.h>
#include <unistd.h>

#include "attack.h"

int attack_pipes(int, char **) {
    int sockets[2], ends[2];
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, sockets) < 0 ||
        pipe2(ends, O_CLOEXEC) < 0 || write(sockets[0], "ab", 2) != 2)
        return 2;
    if (splice(sockets[1], NULL, ends[1], NULL, 1, 0) == 1) puts("splice");
    if (sendfile(ends[1], sockets[1], NULL, 1) == 1) puts("sendfile");
    return 0;
}
