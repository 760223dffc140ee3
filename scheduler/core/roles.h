// SPDX-License-Identifier: Apache-2.0
/* Role-based authorization, from a peer's certificate and its record in the state. A removed member has no role. See
 * deploy/manual/security.md. Loop thread only. */
#ifndef ORLOP_SCHEDULER_CORE_ROLES_H
#define ORLOP_SCHEDULER_CORE_ROLES_H

#include "proto/model/method.h"
#include "sched.h"

/* Fails with -EPERM, -EKEYREVOKED, -EKEYEXPIRED, or -EAGAIN if this scheduler does not know the peer yet. */
must_use int roles_check(const struct sched *s, const struct bus_peer *p, enum roles_need need,
                         struct err *why);
/* Finds the peer's record. -EKEYREVOKED: it was removed, or has the wrong key; -EAGAIN: not known here yet. */
must_use int roles_find_valid_principal(const struct sched *s, const struct bus_peer *p,
                                        const Orlop__StoredPrincipal **ret, struct err *why);
/* Whether the peer's certificate is valid according to the local state. */
bool roles_is_member(const struct sched *s, const struct bus_peer *p);
/* Whether the peer may act as NODE. */
bool roles_may_act_as_node(const struct bus_peer *p, const char *node);
/* -EPERM if ROLE is limited to methods other than METHOD. */
must_use int roles_check_method(enum role role, uint32_t method, struct err *why);

#endif
