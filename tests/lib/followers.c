// SPDX-License-Identifier: Apache-2.0
/* followers SOCKET APP COUNT [SERVICE] - connects COUNT times, asks each time to follow the logs of
 * SERVICE in APP, and never gives credit for what comes: followers that stall, but are alive (they
 * answer PING). Prints "asked N" when all have asked, a line "refused N lost N batches N TEXT" so
 * far at SIGUSR1 (TEXT: the last refusal's sentence), and holds what it has until SIGTERM.
 *
 * Plain sockets and no bus: thousands of them in one process, and connect(2) that waits for its
 * turn. */
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "api.pb-c.h"
#include "bus.pb-c.h"
#include "proto/bus/frame.h"

enum { SMALL = 1024, CHUNK = 64 * 1024, EVENTS = 64 };

struct follower {
    int fd;
    uint8_t frame[SMALL]; /* the one that is coming, if it is small */
    size_t have, skip;    /* SKIP: of a large one */
};

static unsigned long refused, lost, batches;
static char sentence[ERR_TEXT_MAX];
static volatile sig_atomic_t told, ended;

static void on_signal(int sig) {
    if (sig == SIGTERM) ended = 1;
    told = 1;
}

static void tell(void) {
    told = 0;
    printf("refused %lu lost %lu batches %lu %s\n", refused, lost, batches, sentence);
    fflush(stdout);
}

static int put(int fd, const struct frame *f) {
    uint8_t out[FRAME_HEAD_MAX + SMALL];
    size_t n = frame_head(f, out);
    if (f->len > SMALL) return -1;
    if (f->len) memcpy(out + n, f->body, f->len);
    return send(fd, out, n + f->len, MSG_NOSIGNAL) == (ssize_t) (n + f->len) ? 0 : -1;
}

static void take(struct follower *f) {
    struct frame in;
    if (frame_decode(f->frame + FRAME_PREFIX, f->have - FRAME_PREFIX, &in) < 0) exit(2);
    if (in.kind == ORLOP__ENVELOPE__KIND__PING)
        (void) put(f->fd, &(struct frame){.kind = ORLOP__ENVELOPE__KIND__PONG});
    if (in.kind == ORLOP__ENVELOPE__KIND__DATA) batches++;
    if (in.kind != ORLOP__ENVELOPE__KIND__ERROR) return;
    refused++;
    snprintf(sentence, sizeof sentence, "%.*s", (int) in.text_len, in.text);
}

/* One step through N bytes at P: how many of them it took. */
static size_t feed(struct follower *f, const uint8_t *p, size_t n) {
    size_t len = 0;
    if (f->skip) {
        size_t part = n < f->skip ? n : f->skip;
        f->skip -= part;
        return part;
    }
    if (f->have >= FRAME_PREFIX && frame_length(f->frame, &len) < 0) exit(2);
    if (f->have >= FRAME_PREFIX && len > SMALL - FRAME_PREFIX) {
        batches++;
        f->skip = len;
        f->have = 0;
        return 0;
    }
    size_t want = (f->have < FRAME_PREFIX ? FRAME_PREFIX : FRAME_PREFIX + len) - f->have;
    size_t part = n < want ? n : want;
    memcpy(f->frame + f->have, p, part);
    f->have += part;
    if (f->have < FRAME_PREFIX || frame_length(f->frame, &len) < 0) return part;
    if (f->have < FRAME_PREFIX + len) return part;
    take(f);
    f->have = 0;
    return part;
}

static void receive(struct follower *f) {
    static uint8_t chunk[CHUNK];
    ssize_t n = recv(f->fd, chunk, sizeof chunk, MSG_DONTWAIT);
    if (n < 0 && errno == EAGAIN) return;
    if (n <= 0) {
        lost++;
        close(f->fd);
        return;
    }
    for (size_t at = 0; at < (size_t) n;) at += feed(f, chunk + at, (size_t) n - at);
}

static void turn(int epoll, int timeout_ms) {
    struct epoll_event e[EVENTS];
    int n = epoll_wait(epoll, e, EVENTS, timeout_ms);
    for (int i = 0; i < n; i++) receive(e[i].data.ptr);
    if (told) tell();
    if (ended) exit(0);
}

static void ask(struct follower *f, int epoll, const char *path, const struct frame *open) {
    struct sockaddr_un addr = {.sun_family = AF_UNIX};
    snprintf(addr.sun_path, sizeof addr.sun_path, "%s", path);
    f->fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    int r = f->fd < 0 ? -1 : connect(f->fd, (struct sockaddr *) &addr, sizeof addr);
    struct epoll_event e = {.events = EPOLLIN, .data.ptr = f};
    if (r == 0) r = epoll_ctl(epoll, EPOLL_CTL_ADD, f->fd, &e);
    if (r == 0) r = put(f->fd, open);
    if (r == 0) return;
    perror("followers");
    exit(2);
}

int main(int argc, char **argv) {
    if (argc < 4) {
        fprintf(stderr, "usage: followers SOCKET APP COUNT [SERVICE]\n");
        return 2;
    }
    struct rlimit files;
    getrlimit(RLIMIT_NOFILE, &files);
    files.rlim_cur = files.rlim_max;
    setrlimit(RLIMIT_NOFILE, &files);
    struct sigaction action = {.sa_handler = on_signal, .sa_flags = SA_RESTART};
    sigaction(SIGTERM, &action, NULL);
    sigaction(SIGUSR1, &action, NULL);
    Orlop__LogsRequest request = ORLOP__LOGS_REQUEST__INIT;
    request.app = argv[2];
    request.follow = true;
    request.tail = -1;
    request.services = (const char **) (void *) (argv + 4);
    request.n_services = (size_t) argc - 4;
    uint8_t body[SMALL];
    if (protobuf_c_message_get_packed_size(&request.base) > sizeof body) return 2;
    struct frame open = {.kind = ORLOP__ENVELOPE__KIND__OPEN,
                         .stream = 1,
                         .method = ORLOP__METHOD__LOGS,
                         .body = body,
                         .len = protobuf_c_message_pack(&request.base, body)};
    unsigned long count = strtoul(argv[3], NULL, 10);
    int epoll = epoll_create1(EPOLL_CLOEXEC);
    struct follower *followers = epoll < 0 ? NULL : calloc(count, sizeof *followers);
    if (!followers) return 2;
    for (unsigned long i = 0; i < count; i++) {
        ask(&followers[i], epoll, argv[1], &open);
        turn(epoll, 0);
    }
    printf("asked %lu\n", count);
    fflush(stdout);
    for (;;) turn(epoll, -1);
}
