// SPDX-License-Identifier: Apache-2.0
/* bench_up_floor LOWER STATE CGROUP SECCOMP - the floor (floor.h) of tests/bench/up.
 * Starts three web servers, each when the previous one has been executed, and then removes them in reverse order. Prints
 * the microseconds until the last one responds, and those of the removal. It stores nothing, has no firewall, DNS or published
 * port, and leaves the links to the kernel. The caller provides a new network namespace with the address 10.99.0.1. */
#include <arpa/inet.h>
#include <errno.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "floor.h"
#include "floor_int.h"

enum { SERVICES = 3, FIRST_ADDRESS = 10 << 24 | 99 << 16 | 2, TIMEOUT_S = 60 };

static void start(struct floor_box *b, int k) {
    char program[] = "/bin/httpd", options[] = "-fh/etc", byte;
    *b = (struct floor_box){.address = FIRST_ADDRESS + (uint32_t) k};
    floor_box_make(b, k);
    floor_box_start(b, program, options, STDERR_FILENO);
    CK(read(b->status, &byte, 1));
}

static bool responds(uint32_t address) {
    static const char request[] = "GET /passwd HTTP/1.0\r\n\r\n";
    const struct sockaddr_in to = {
        .sin_family = AF_INET, .sin_port = htons(80), .sin_addr.s_addr = htonl(address)};
    char response[4] = {0};
    int fd = (int) CK(socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0));
    int r = connect(fd, (const struct sockaddr *) &to, sizeof to);
    if (r == 0 || errno != ECONNREFUSED) {
        CK(r);
        CK(write(fd, request, sizeof request - 1));
        CK(recv(fd, response, sizeof response, MSG_WAITALL));
    }
    close(fd);
    return memcmp(response, "HTTP", sizeof response) == 0;
}

static void stop(struct floor_box *b) {
    CK(kill(b->pid, SIGKILL));
    floor_box_reap(b, SIGKILL);
    floor_box_remove(b);
}

int main(int argc, char **argv) {
    struct floor_box boxes[SERVICES];
    if (argc != 5) return 2;
    alarm(TIMEOUT_S);
    floor_init(argv[1], argv[2], argv[3], argv[4]);
    int64_t began = floor_now_ns();
    for (int k = 0; k < SERVICES; k++) start(&boxes[k], k);
    while (!responds(boxes[SERVICES - 1].address)) sched_yield();
    int64_t up = floor_now_ns();
    for (int k = SERVICES - 1; k >= 0; k--) stop(&boxes[k]);
    int64_t down = floor_now_ns();
    floor_fini();
    printf("%lld %lld\n", (long long) (up - began) / 1000, (long long) (down - up) / 1000);
    return 0;
}
