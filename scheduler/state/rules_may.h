// SPDX-License-Identifier: Apache-2.0
/* scheduler/state/rules_may.h - what may be done with a task now: the conditions of rules.h that depend on how its service
 * is updated.
 *
 * Thread   [loop]. Pure. WHY may be NULL.
 */
#ifndef ORLOP_SCHEDULER_STATE_RULES_MAY_H
#define ORLOP_SCHEDULER_STATE_RULES_MAY_H

#include "rules.h"

/* T holds its slot against a task that comes after it: start first, it need not wait. */
bool rule_blocks(const struct task *t);
/* A successor may be made while OLD lives in its slot. */
bool rule_lets_in(const struct task *old);
/* T waits for a node, to take the place of one that was to move, and now stays: the two would wait for each other for ever. */
bool rule_is_called_off(const struct task *t);
/* Which of the two stays; NULL = not decided yet, *WAKE_MS (may be NULL) falls to when it may
 * be. */
const struct task *rule_stays(const struct task *old, const struct task *newer, int64_t now_ms,
                              int64_t *wake_ms);
/* NEWEST has ended without the last word, as after an update that failed, and the one that was kept in its slot is on a node that is down: that one.
 * NULL: it is not so. */
struct task *rule_kept_is_abandoned(const struct task *newest);
/* T is of the revision whose update is paused, and serves, or started before its update was blocked: it is left as it is. */
bool rule_is_left(const struct task *t);
/* When the next replica may be replaced: the update's pause after the last one began. */
int64_t rule_update_at_ms(const struct service *svc);

/* What an update allows is counted over all tasks of the service. L spares most of a row of entries that: the answers are the
 * same as with zeros in it, which it must have unless nothing but what these two have allowed was done since. */
must_use int rule_may_create(const struct state *s, const struct service *svc, uint32_t slot,
                             const char *replaces, struct leeway *l, struct err *why);
/* ALONE: no node has room for its successor beside it. */
must_use int rule_may_drain(const struct state *s, const struct task *t, bool alone,
                            struct leeway *l, struct err *why);
void rule_use_leeway(struct leeway *l); /* after each such entry */
must_use int rule_may_stop(const struct state *s, const struct task *t, struct err *why);

#endif
