// SPDX-License-Identifier: Apache-2.0
/* The host's end of the guest control channel: framing, session validation and stream relaying. Single-threaded. */
#ifndef ORLOP_VM_LINK_H
#define ORLOP_VM_LINK_H

#include <poll.h>

#include "proto/guest/frame.h"
#include "proto/guest/session.h"
#include "relay.h"

struct link {
    struct guest_channel channel;
    struct guest_session session;
    bool used; /* the workload got input, or a foreground exec ended; the owner resets it */
};

/* FD becomes the link's. */
void link_init(struct link *l, int fd);
void link_fini(struct link *l);

/* Queues a frame for the guest, or drops it if its process has exited. Errors come from the guest, except -EMFILE
 * and -ESRCH for an exec. */
must_use int link_send(struct link *l, const Orlop__GuestDown *m, struct err *err);

/* Move what can be moved of R's streams, both ways. */
must_use int link_relay_stdio(struct link *l, struct relay *r, struct err *err);

/* What orlop-vm waits for. */
enum { WATCHES_MAX = 4 * GUEST_PROCESSES_MAX + 16 };
struct watches {
    struct pollfd fds[WATCHES_MAX];
    nfds_t n;
};
void watch(struct watches *w, int fd, short events); /* -1: nothing */
void link_watch(const struct link *l, struct watches *w);
void link_add_relay_poll_fds(const struct link *l, const struct relay *r, struct watches *w);

#endif
