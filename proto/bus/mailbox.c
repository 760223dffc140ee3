// SPDX-License-Identifier: Apache-2.0
#include "mailbox.h"

#include <errno.h>
#include <stdbool.h>
#include <sys/eventfd.h>

#include "runtime/base/fd.h"
#include "runtime/base/mem.h"

static struct mail *take_all(struct mailbox *mb) {
    uv_mutex_lock(&mb->lock);
    struct mail *all = mb->head;
    mb->head = NULL;
    mb->tail = &mb->head;
    uv_mutex_unlock(&mb->lock);
    return all;
}

static void on_mail(uv_poll_t *poll, int status, int events) {
    struct mailbox *mb = container_of(poll, struct mailbox, poll);
    eventfd_t n;
    (void) events;
    ensure(status == 0);
    (void) eventfd_read(mb->fd, &n); /* first: who pushes after take_all wakes us again */
    for (struct mail *m = take_all(mb), *next; m; m = next) {
        next = m->next;
        m->deliver(m);
    }
    mb->drained(mb);
}

int mailbox_init(struct mailbox *mb, uv_loop_t *loop, void (*drained)(struct mailbox *)) {
    *mb = (struct mailbox){.drained = drained};
    mb->tail = &mb->head;
    auto_fd int fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    int r = fd < 0 ? -errno : uv_mutex_init(&mb->lock);
    if (r < 0) return r;
    r = uv_poll_init(loop, &mb->poll, fd);
    if (r < 0) {
        uv_mutex_destroy(&mb->lock);
        return r;
    }
    mb->fd = steal_fd(&fd);
    (void) uv_poll_start(&mb->poll, UV_READABLE, on_mail); /* fails if another has this fd */
    return 0;
}

void mailbox_push(struct mailbox *mb, struct mail *m) {
    m->next = NULL;
    uv_mutex_lock(&mb->lock);
    bool was_empty = !mb->head;
    *mb->tail = m;
    mb->tail = &m->next;
    if (was_empty) mb->waking++;
    uv_mutex_unlock(&mb->lock);
    if (!was_empty) return;
    /* Outside the lock, which is the first thing that the loop wants. The mailbox is still there:
     * its users free their aios first, and nng_aio_free waits for the callback that we are in. */
    (void) eventfd_write(mb->fd, 1); /* fails at 2^64 */
    mb->waking--;
}

void mailbox_close(struct mailbox *mb, uv_close_cb closed) {
    ensure(mb->users == 0 && mb->waking == 0 && !mb->head);
    uv_mutex_destroy(&mb->lock);
    uv_close((uv_handle_t *) &mb->poll, closed);
    fd_close(&mb->fd);
}
