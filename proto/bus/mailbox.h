// SPDX-License-Identifier: Apache-2.0
/* proto/bus/mailbox.h - the one way from nng's threads to the loop.
 *
 * Role     an intrusive queue under a mutex, and an eventfd that wakes the loop when it was empty.
 *          Not a uv_async: a loop that is woken on the sender's processor spins in libuv until the
 *          sender, which it has just put aside, is out of uv_async_send.
 *          What comes from those whom nobody trusts may be made to take long, and by the thousand. It waits in a lane for
 *          each sender; the lanes take turns, until MAILBOX_LANES_MS of a turn of the loop are over.
 * Thread   mailbox_push: [any]; the rest [loop].
 * Owns     nothing of what is pushed. A mail is in the queue at most once: it is pushed again only
 *          after it was delivered (one outstanding nng_aio per mail sees to that).
 * Limits   as many mails as there are aios.
 */
#ifndef ORLOP_PROTO_BUS_MAILBOX_H
#define ORLOP_PROTO_BUS_MAILBOX_H

#include <stdatomic.h>
#include <uv.h>

#include "runtime/base/err.h"
#include "runtime/base/host.h"
#include "runtime/base/list.h"

/* Senders share a lane by chance, but one with an address never that of one with a name. */
enum { MAILBOX_LANE_BITS = 8, MAILBOX_LANES = 2 << MAILBOX_LANE_BITS, MAILBOX_LANES_MS = 10 };

struct mail {
    struct mail *next;
    void (*deliver)(struct mail *m); /* [loop]; may free what M is in */
    struct mail_lane *lane;          /* [loop]; NULL: it waits for nobody */
    bool overtakes;                  /* [loop]; those of its lane */
};

struct mail_lane {
    struct list link; /* mailbox->due, while it has some */
    struct mail *first, *last;
};

struct mailbox {
    uv_mutex_t lock;
    struct mail *head, **tail; /* under lock */
    int fd;
    uv_poll_t poll;
    atomic_uint waking; /* threads between the unlock and the end of their write to fd */
    size_t users;       /* [loop] objects that may still push */
    void (*drained)(struct mailbox *mb); /* after each round of deliveries */
    struct list due;
    uint64_t salt; /* nobody chooses whose lane he shares */
    struct mail_lane lanes[MAILBOX_LANES];
};

must_use int mailbox_init(struct mailbox *mb, uv_loop_t *loop, void (*drained)(struct mailbox *));
void mailbox_push(struct mailbox *mb, struct mail *m);
struct mail_lane *mailbox_lane_of_name(struct mailbox *mb, const char *name);
/* Of IPv6 a /64 is one sender. */
struct mail_lane *mailbox_lane_of_address(struct mailbox *mb, struct host_ip ip);

/* Who has most of something. Zeros begin it. */
struct mail_census {
    unsigned n[MAILBOX_LANES], most;
    const struct mail_lane *lane; /* that has so many */
};
void mailbox_count(const struct mailbox *mb, struct mail_census *c, const struct mail_lane *l);

/* Only when no user is left. CLOSED runs later and frees. */
void mailbox_close(struct mailbox *mb, uv_close_cb closed);

#endif
