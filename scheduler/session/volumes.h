// SPDX-License-Identifier: Apache-2.0
/* scheduler/session/volumes.h - has a node the volumes that count as lost with its former disk?
 *
 * Role     the agent's store may be all that is new; the disk may be back; people may have copied the volumes; a backup
 *          may be older than the new disk. So the node is asked, once a session: not again and again, which would find a
 *          volume while it is being copied.
 * Thread   [loop].
 */
#ifndef ORLOP_SCHEDULER_SESSION_VOLUMES_H
#define ORLOP_SCHEDULER_SESSION_VOLUMES_H

#include "session.h"

/* Of one that is in sync. What fails is done again by the next call. */
void session_find_volumes(struct session *s);

#endif
