// SPDX-License-Identifier: Apache-2.0
#include "unhashed.h"

/* ROW(group, member of Service). A repeated field also needs a row for its count.
 * Add only fields that no release has had: any other change alters stored hashes, which replaces running containers. */
/* clang-format off */
#define UNHASHED_FIELDS(ROW)                                                                       \
    ROW(COUNT,       replicas)                                                                     \
    ROW(COUNT,       autoscale)                                                                    \
    ROW(ROUTING,     routes)                                                                       \
    ROW(ROUTING,     n_routes)                                                                     \
    ROW(ROUTING,     unread_labels)                                                                \
    ROW(ROUTING,     canary)                                                                       \
    ROW(SCHEDULE,    schedule)                                                                     \
    ROW(SNAPSHOTS,   snapshot)                                                                     \
    ROW(STANDBY,     standby)                                                                      \
    ROW(PULL_POLICY, never_pull)                                                                   \
    ROW(OTHER,       update)                                                                       \
    ROW(OTHER,       rollback)                                                                     \
    ROW(OTHER,       choice)                                                                       \
    ROW(OTHER,       origin)                                                                       \
    ROW(OTHER,       service_labels)                                                               \
    ROW(OTHER,       n_service_labels)                                                             \
    ROW(OTHER,       oom_score_adj_is_zero) /* older releases ran the same file without it */
/* clang-format on */

void unhashed_copy(unsigned groups, const Orlop__Service *from, Orlop__Service *to) {
#define COPY(group, member)                                                                        \
    if (groups & UNHASHED_##group) to->member = from->member;
    UNHASHED_FIELDS(COPY)
#undef COPY
}

void unhashed_clear(Orlop__Service *s) {
    static const Orlop__Service empty = ORLOP__SERVICE__INIT;
    unhashed_copy(~0U, &empty, s);
}
