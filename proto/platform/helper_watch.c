// SPDX-License-Identifier: Apache-2.0
/* Separate from helper.c so that the helpers themselves do not link libuv. */
#include <signal.h>
#include <uv.h>

#include "helper.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "sys.h"

struct helper_watch {
    uv_poll_t poll;
    pid_t pid;
    int pidfd;
    helper_exit_fn *fn;
    void *ctx;
};

static void on_closed(uv_handle_t *h) {
    mem_free(h->data);
}

void helper_unwatch(struct helper_watch *w) {
    uv_close((uv_handle_t *) &w->poll, on_closed);
    fd_close(&w->pidfd);
}

static void on_exited(uv_poll_t *h, int, int) {
    struct helper_watch *w = h->data;
    int wait_status = program_wait(w->pid);
    helper_unwatch(w);
    if (w->fn) w->fn(w->ctx, wait_status);
}

int helper_watch(uv_loop_t *loop, pid_t pid, helper_exit_fn *fn, void *ctx,
                 struct helper_watch **ret) {
    struct helper_watch *w = mem_alloc(sizeof *w);
    int pidfd = w ? sys_pidfd_open(pid, 0) : -ENOMEM;
    if (w) *w = (struct helper_watch){.pid = pid, .pidfd = pidfd, .fn = fn, .ctx = ctx};
    int r = pidfd < 0 ? pidfd : uv_poll_init(loop, &w->poll, pidfd);
    if (r < 0) {
        fd_close(&pidfd);
        mem_free(w);
        (void) kill(pid, SIGKILL);
        (void) program_wait(pid);
        return r;
    }
    w->poll.data = w;
    ensure(uv_poll_start(&w->poll, UV_READABLE, on_exited) == 0);
    if (ret) *ret = w;
    return 0;
}
