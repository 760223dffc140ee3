// SPDX-License-Identifier: Apache-2.0
/* Checks whether a node has volumes that were marked lost with its former disk. They may exist if only the agent's
 * store is new, the disk is back, a user copied them, or an older backup was restored. The check runs once per
 * session, since polling could find a half-copied volume. Loop thread only. */
#ifndef ORLOP_SCHEDULER_SESSION_VOLUMES_H
#define ORLOP_SCHEDULER_SESSION_VOLUMES_H

#include "session.h"

/* For a synchronized session. The next call retries a failure. */
void session_search_lost_volumes(struct session *s);
/* Proposes what has changed in the volumes that the node reports as missing, and the copies that the cluster does not know. M may be NULL. */
void session_handle_volume_report(struct session *s, const Orlop__VolumeReport *m);

#endif
