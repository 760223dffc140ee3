// SPDX-License-Identifier: Apache-2.0
/* Completion queue from nng's threads to the event loop: an intrusive list, a mutex and an eventfd.
 * uv_async is not used, because a loop woken on the sender's CPU spins until the preempted sender leaves
 * uv_async_send.
 * Untrusted peers can cause many expensive completions. Theirs wait in per-sender queues (lanes), which are served
 * round-robin for MAILBOX_LANES_MS per loop iteration.
 * mailbox_push is thread-safe; the rest runs on the loop. The caller owns each entry, and must not push it again
 * before delivery. One entry per nng_aio ensures that and bounds the queue. */
#ifndef ORLOP_PROTO_BUS_MAILBOX_H
#define ORLOP_PROTO_BUS_MAILBOX_H

#include <stdatomic.h>
#include <uv.h>

#include "proto/base/err.h"
#include "proto/base/host.h"
#include "proto/base/list.h"

/* Senders are hashed to lanes. Addresses and names use separate sets of lanes. */
enum { MAILBOX_LANE_BITS = 8, MAILBOX_LANES = 2 << MAILBOX_LANE_BITS, MAILBOX_LANES_MS = 10 };

/* One completion. */
struct mail {
    struct mail *next;
    void (*deliver)(struct mail *m); /* [loop]; may free what M is in */
    struct mail_lane *lane;          /* [loop]; NULL: not throttled */
    bool overtakes;                  /* [loop]; goes to the front of its lane */
};

struct mail_lane {
    struct list link; /* in mailbox->due while not empty */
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
    struct list due;                     /* non-empty lanes */
    uint64_t salt;                       /* prevents chosen lane collisions */
    struct mail_lane lanes[MAILBOX_LANES];
};

must_use int mailbox_init(struct mailbox *mb, uv_loop_t *loop, void (*drained)(struct mailbox *));
void mailbox_push(struct mailbox *mb, struct mail *m);
struct mail_lane *mailbox_lane_of_name(struct mailbox *mb, const char *name);
/* An IPv6 /64 counts as one sender. */
struct mail_lane *mailbox_lane_of_address(struct mailbox *mb, struct host_ip ip);

/* Finds the lane with the highest count. Initialize to zeros. */
struct mail_census {
    unsigned n[MAILBOX_LANES], most;
    const struct mail_lane *lane; /* the lane with `most` */
};
void mailbox_count(const struct mailbox *mb, struct mail_census *c, const struct mail_lane *l);

/* Only when no user is left. CLOSED runs later and frees. */
void mailbox_close(struct mailbox *mb, uv_close_cb closed);

#endif
