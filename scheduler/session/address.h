// SPDX-License-Identifier: Apache-2.0
/* scheduler/session/address.h - by which address others reach a node: it says so itself, and must not take another's.
 *
 * Role     what a node says may differ from where its connection comes from, as where a machine has several ways to
 *          others; but then it is no address of a node that is there. Two nodes with one address would be two verdicts
 *          for one key in the rules of all, and what is meant for one would go to the other.
 * Thread   [loop].
 */
#ifndef ORLOP_SCHEDULER_SESSION_ADDRESS_H
#define ORLOP_SCHEDULER_SESSION_ADDRESS_H

#include "session.h"

/* S has said Hello: an address that is another node's is taken out of it. */
void address_check(struct session *s);
/* The log has taken a Hello of NODE. If its address has an owner by now, or a later Hello has overtaken it, NODE says Hello anew. */
void address_check_again(struct agents *a, const char *node);
/* S is in, and has its address for certain: who had it without proof says Hello anew. */
void address_claim(struct session *s);

#endif
