// SPDX-License-Identifier: Apache-2.0
/* scheduler/api/asker.h - who has asked what another scheduler passes on: FOR_MEMBER.
 *
 * Role     the log of that scheduler may be behind, and not have the end of who asks yet. So it says who that is, and the
 *          leader judges the request as if it had come to itself.
 * Thread   [loop].
 */
#ifndef ORLOP_SCHEDULER_API_ASKER_H
#define ORLOP_SCHEDULER_API_ASKER_H

#include "scope.h"

/* Q, as it came from PEER, becomes FOR_MEMBER. -ENOMEM. */
must_use int asker_wrap(struct arena *a, const struct bus_peer *peer, struct scope *q);
/* Back: *PEER, who must be a scheduler, becomes who has asked that one. */
must_use int asker_unwrap(const struct sched *s, struct arena *a, struct bus_peer *peer,
                          struct scope *q, struct err *why);

#endif
