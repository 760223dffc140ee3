// SPDX-License-Identifier: Apache-2.0
#include "mailbox.h"

#include <errno.h>

#include "proto/base/clock.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/platform/os.h"

/* --- lanes ---------------------------------------------------------------------------------- */

static size_t lane_number(const struct mailbox *mb, const void *sender, size_t len) {
    return (size_t) (str_hash(sender, len) * (mb->salt | 1) >> (64 - MAILBOX_LANE_BITS));
}

struct mail_lane *mailbox_lane_of_name(struct mailbox *mb, const char *name) {
    return &mb->lanes[MAILBOX_LANES / 2 + lane_number(mb, name, strlen(name))];
}

struct mail_lane *mailbox_lane_of_address(struct mailbox *mb, struct host_ip ip) {
    return &mb->lanes[host_is_v6(&ip) ? lane_number(mb, ip.v6, sizeof ip.v6 / 2)
                                      : lane_number(mb, &ip.v4, sizeof ip.v4)];
}

void mailbox_count(const struct mailbox *mb, struct mail_census *c, const struct mail_lane *l) {
    unsigned n = ++c->n[l - mb->lanes];
    if (n <= c->most) return;
    c->most = n;
    c->lane = l;
}

static void line_up(struct mailbox *mb, struct mail *m) {
    struct mail_lane *l = m->lane;
    if (m->overtakes && l->first) {
        m->next = l->first;
        l->first = m;
        return;
    }
    m->next = NULL;
    if (l->first) {
        l->last->next = m;
    } else {
        l->first = m;
        list_add_tail(&mb->due, &l->link);
    }
    l->last = m;
}

static void serve_lanes(struct mailbox *mb) {
    int64_t until_ms = clock_mono_ms() + MAILBOX_LANES_MS;
    do {
        struct mail_lane *l = list_entry(mb->due.next, struct mail_lane, link);
        struct mail *m = l->first;
        list_del(&l->link);
        l->first = m->next;
        if (l->first) list_add_tail(&mb->due, &l->link);
        m->deliver(m);
    } while (!list_empty(&mb->due) && clock_mono_ms() < until_ms);
    if (!list_empty(&mb->due)) os_event_set(mb->fd); /* the rest in the next turn */
}

/* --- the box -------------------------------------------------------------------------------- */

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
    (void) events;
    ensure(status == 0);
    (void) os_event_clear(mb->fd); /* first: who pushes after take_all wakes us again */
    for (struct mail *m = take_all(mb), *next; m; m = next) {
        next = m->next;
        if (m->lane)
            line_up(mb, m);
        else
            m->deliver(m);
    }
    if (!list_empty(&mb->due)) serve_lanes(mb);
    mb->drained(mb);
}

int mailbox_init(struct mailbox *mb, uv_loop_t *loop, void (*drained)(struct mailbox *)) {
    memset(mb, 0, sizeof *mb);
    mb->drained = drained;
    mb->tail = &mb->head;
    list_init(&mb->due);
    mb->salt = os_random_nonblocking();
    auto_fd int fd = os_event_open();
    int r = fd < 0 ? fd : uv_mutex_init(&mb->lock);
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
    os_event_set(mb->fd);
    mb->waking--;
}

void mailbox_close(struct mailbox *mb, uv_close_cb closed) {
    ensure(mb->users == 0 && mb->waking == 0 && !mb->head);
    uv_mutex_destroy(&mb->lock);
    uv_close((uv_handle_t *) &mb->poll, closed);
    fd_close(&mb->fd);
}
