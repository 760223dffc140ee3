// SPDX-License-Identifier: Apache-2.0
#include "sender.h"

#include <errno.h>
#include <signal.h>
#include <sys/mman.h>
#include <sys/socket.h>

#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/platform/helper.h"

struct sender {
    struct helper process;
    uv_poll_t poll;
    sender_result_cb heard;
    void *ctx;
};

static void on_control_closed(uv_handle_t *h) {
    struct sender *s = h->data;
    fd_close(&s->process.control);
    (void) helper_watch(h->loop, s->process.pid, NULL, NULL, NULL);
    mem_free(s);
}

void sender_end(struct sender *s) {
    if (!s) return;
    (void) kill(s->process.pid, SIGTERM);
    uv_close((uv_handle_t *) &s->poll, on_control_closed);
}

/* The helper has parsed an untrusted response, so its error text is terminated and sanitized. */
static void on_helper_result(uv_poll_t *poll, int status, int) {
    struct sender *s = poll->data;
    struct webhook_result r;
    ssize_t n = recv(s->process.control, &r, sizeof r, MSG_DONTWAIT | MSG_TRUNC);
    if (n < 0 && errno == EAGAIN && status == 0) return;
    bool whole = n == (ssize_t) sizeof r;
    r.err.text[whole ? sizeof r.err.text - 1 : 0] = '\0';
    str_make_printable(r.err.text, "");
    s->heard(s->ctx, whole ? &r : NULL);
}

int sender_start(uv_loop_t *loop, sender_result_cb heard, void *ctx, struct sender **ret,
                 struct err *err) {
    auto_free struct sender *s = mem_zalloc(sizeof *s);
    if (!s) return err_set(err, -ENOMEM, "cannot start orlop-fetch");
    int r = helper_start(&s->process, (const char *[]){"orlop-fetch", "webhook", NULL}, -1, err);
    if (r < 0) return r;
    s->heard = heard;
    s->ctx = ctx;
    ensure(uv_poll_init(loop, &s->poll, s->process.control) == 0);
    s->poll.data = s;
    ensure(uv_poll_start(&s->poll, UV_READABLE, on_helper_result) == 0);
    *ret = steal_ptr(&s);
    return 0;
}

int sender_post(struct sender *s, const struct webhook_post *post, struct err *err) {
    if (send(s->process.control, post, sizeof *post, MSG_DONTWAIT | MSG_NOSIGNAL) >= 0) return 0;
    return err_set(err, -errno, "cannot send a request to orlop-fetch");
}

/* The socket's buffer is still empty, so this does not block. */
int sender_post_with_ca(struct sender *s, const struct webhook_post *post, const char *ca,
                        struct err *err) {
    auto_fd int file = memfd_create("ca", MFD_CLOEXEC);
    int r = file < 0 ? -errno : fd_pwrite_all(file, ca, strlen(ca), 0);
    if (r >= 0) r = helper_send(s->process.control, post, sizeof *post, file);
    return r < 0 ? err_set(err, r, "cannot send a request to orlop-fetch") : 0;
}
