// SPDX-License-Identifier: Apache-2.0
#include "builder_channel.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <stdio.h>
#include <unistd.h>

#include "cli/core/cli.h"
#include "cli/operations/build/channel.h"
#include "cli/operations/build/file_tree.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"

static struct {
    pthread_t thread;
    int pipe; /* its read end */
    int log;  /* the original standard error */
    bool exit_at_hangup;
    char error[1024];
} output;

int builder_channel_send(const Orlop__BuildFrame *f) {
    static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
    size_t len;
    auto_free uint8_t *body = need(pb_pack(&f->base, &len));
    uint32_t header = htonl((uint32_t) len);
    pthread_mutex_lock(&lock);
    int r = fd_write_all(BUILDER_CHANNEL, &header, sizeof header);
    if (r == 0) r = fd_write_all(BUILDER_CHANNEL, body, len);
    pthread_mutex_unlock(&lock);
    return r;
}

const Orlop__BuildFrame *builder_channel_receive(int fd, struct arena *a,
                                                 Orlop__BuildFrame__WhatCase expected) {
    uint32_t header;
    if (fd_read_full(fd, &header, sizeof header) != sizeof header) return NULL;
    size_t len = ntohl(header);
    if (len > BUILD_FRAME_MAX) return NULL;
    auto_free uint8_t *body = need(mem_alloc(len + 1));
    if (fd_read_full(fd, body, len) != (ssize_t) len) return NULL;
    const Orlop__BuildFrame *f = arena_unpack(a, &orlop__build_frame__descriptor, body, len);
    return f && f->what_case == expected ? f : NULL;
}

int builder_channel_request_objects(void *, const uint8_t *hashes, size_t n) {
    Orlop__BuildFrame f = ORLOP__BUILD_FRAME__INIT;
    f.what_case = ORLOP__BUILD_FRAME__WHAT_WANT;
    f.want = (ProtobufCBinaryData){n * FILE_TREE_HASH, (uint8_t *) (uintptr_t) hashes};
    return builder_channel_send(&f);
}

/* --- the output ------------------------------------------------------------------------------ */

static void *forward_output(void *unused) {
    struct pollfd fds[] = {
        {.fd = output.pipe, .events = POLLIN},
        {.fd = output.exit_at_hangup ? BUILDER_CHANNEL : -1, .events = POLLRDHUP}};
    Orlop__BuildFrame f = ORLOP__BUILD_FRAME__INIT;
    uint8_t block[8 << 10];
    f.what_case = ORLOP__BUILD_FRAME__WHAT_OUTPUT;
    for (;;) {
        if (poll(fds, array_len(fds), -1) < 0) continue;
        if (fds[1].revents) _exit(EXIT_INTERRUPTED); /* the next build cleans up */
        ssize_t n = read(output.pipe, block, sizeof block);
        if (n <= 0) return unused;
        f.output = (ProtobufCBinaryData){(size_t) n, block};
        if (builder_channel_send(&f) < 0 && output.exit_at_hangup) _exit(EXIT_INTERRUPTED);
    }
}

static void redirect_output(int fd) {
    fflush(stdout);
    ensure(dup2(fd, STDOUT_FILENO) >= 0 && dup2(fd, STDERR_FILENO) >= 0);
    fd_close(&fd);
}

void builder_channel_set_error(const char *text) {
    snprintf(output.error, sizeof output.error, "%s", text);
    str_make_printable(output.error, "");
}

static void keep_first_error(const char *text) {
    if (!*output.error) builder_channel_set_error(text);
}

int builder_channel_open(bool exit_at_hangup) {
    int ends[2];
    if (fcntl(BUILDER_CHANNEL, F_SETFD, FD_CLOEXEC) < 0 || pipe2(ends, O_CLOEXEC) < 0)
        return -errno;
    output.pipe = ends[0];
    output.exit_at_hangup = exit_at_hangup;
    output.log = fcntl(STDERR_FILENO, F_DUPFD_CLOEXEC, 0);
    const int r =
        output.log < 0 ? errno : pthread_create(&output.thread, NULL, forward_output, NULL);
    if (r) return -r;

    redirect_output(ends[1]);
    cli_observe_errors(keep_first_error);
    return 0;
}

void builder_channel_close(int exit_code, char *digest) {
    Orlop__BuildResult result = ORLOP__BUILD_RESULT__INIT;
    Orlop__BuildFrame f = ORLOP__BUILD_FRAME__INIT;
    redirect_output(output.log); /* closes the pipe, which ends the thread */
    pthread_join(output.thread, NULL);

    result.exit_code = (uint32_t) exit_code;
    if (exit_code)
        result.error = output.error;
    else
        result.digest = digest;
    f.what_case = ORLOP__BUILD_FRAME__WHAT_RESULT;
    f.result = &result;
    (void) builder_channel_send(&f); /* fails only if the client is gone */
}
