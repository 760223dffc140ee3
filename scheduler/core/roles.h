// SPDX-License-Identifier: Apache-2.0
/* scheduler/core/roles.h - what a peer may ask, by the role in its certificate (README.md has the
 * table) and by the row that it has in the state: one that was removed has no role any more.
 *
 * Thread   [loop].
 */
#ifndef ORLOP_SCHEDULER_CORE_ROLES_H
#define ORLOP_SCHEDULER_CORE_ROLES_H

#include "sched.h"

/* What a request needs. Root and our own user, on api.sock, have all but PEER. */
enum roles_need {
    NEED_NOTHING = 1, /* it proves by itself that it may: a token, an old certificate */
    NEED_NODE,        /* what a node's agent asks */
    NEED_READ,
    NEED_WRITE,  /* and what shows secrets */
    NEED_TENANT, /* the same, of what one tenant has */
    NEED_PEER,   /* what schedulers ask each other */
};

/* 0; -EPERM, -EKEYREVOKED, -EKEYEXPIRED; -EAGAIN: who asks is not known here yet. */
must_use int roles_check(const struct sched *s, const struct bus_peer *p, enum roles_need need,
                         struct err *why);
/* The row of who is at the other end. -EKEYREVOKED: it was removed, or comes with a key that is not its own;
 * -EAGAIN: it is not known here yet. */
must_use int roles_find(const struct sched *s, const struct bus_peer *p,
                        const Orlop__StoredPrincipal **ret, struct err *why);
/* Its certificate counts, as far as is known here. */
bool roles_is_member(const struct sched *s, const struct bus_peer *p);
/* May it say that it is NODE? A node speaks for itself. */
bool roles_speaks_for(const struct bus_peer *p, const char *node);

#endif
