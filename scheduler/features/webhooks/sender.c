// SPDX-License-Identifier: Apache-2.0
#include "sender.h"

#include <errno.h>
#include <signal.h>
#include <sys/socket.h>
#include <sys/wait.h>

#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/base/timer.h"
#include "proto/platform/program.h"

enum { SENDER_REAP_MS = 20 };

struct sender {
    pid_t pid;
    int control;
    uv_poll_t poll;
    struct timer reap;
    sender_result_cb heard;
    void *ctx;
};

static void on_reap(void *ctx) {
    struct sender *s = ctx;
    if (waitpid(s->pid, NULL, WNOHANG) == 0) return;
    timer_stop(&s->reap);
    mem_free(s);
}

static void on_control_closed(uv_handle_t *h) {
    struct sender *s = h->data;
    fd_close(&s->control);
    timer_repeat(&s->reap, h->loop, SENDER_REAP_MS, SENDER_REAP_MS, on_reap, s);
}

void sender_end(struct sender *s) {
    if (!s) return;
    (void) kill(s->pid, SIGTERM);
    uv_close((uv_handle_t *) &s->poll, on_control_closed);
}

/* It has read what a stranger has sent: its words are bounded, and no more than words. */
static void on_control(uv_poll_t *poll, int status, int events) {
    struct sender *s = poll->data;
    struct webhook_result r;
    (void) events;
    ssize_t n = recv(s->control, &r, sizeof r, MSG_DONTWAIT | MSG_TRUNC);
    if (n < 0 && errno == EAGAIN && status == 0) return;
    bool whole = n == (ssize_t) sizeof r;
    r.err.text[whole ? sizeof r.err.text - 1 : 0] = '\0';
    str_make_printable(r.err.text, "");
    s->heard(s->ctx, whole ? &r : NULL);
}

int sender_start(uv_loop_t *loop, sender_result_cb heard, void *ctx, struct sender **ret,
                 struct err *err) {
    static char program[] = "orlop-fetch", job[] = "webhook";
    char path[PROGRAM_PATH_MAX];
    int pair[2];
    auto_free struct sender *s = mem_zalloc(sizeof *s);
    int r = s ? program_find(program, "../runtime/fetch", path, err)
              : err_set(err, -ENOMEM, "start %s", program);
    if (!s || r < 0) return r;
    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, pair) < 0)
        return err_set(err, -errno, "start %s", program);
    r = program_spawn(path, (char *const[]){program, job, NULL},
                      &(struct program_fd){pair[1], WEBHOOK_CONTROL}, 1, false, &s->pid);
    fd_close(&pair[1]);
    if (r < 0) {
        fd_close(&pair[0]);
        return err_set(err, r, "start %s", path);
    }
    s->control = pair[0];
    s->heard = heard;
    s->ctx = ctx;
    ensure(uv_poll_init(loop, &s->poll, s->control) == 0);
    s->poll.data = s;
    ensure(uv_poll_start(&s->poll, UV_READABLE, on_control) == 0);
    *ret = steal_ptr(&s);
    return 0;
}

int sender_post(struct sender *s, const struct webhook_post *post, struct err *err) {
    if (send(s->control, post, sizeof *post, MSG_DONTWAIT | MSG_NOSIGNAL) >= 0) return 0;
    return err_set(err, -errno, "send a request to orlop-fetch");
}
