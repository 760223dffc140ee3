// SPDX-License-Identifier: Apache-2.0
/* Recreates network interfaces that were deleted from running containers. The addresses stay the same, so TCP
 * connections survive. Also widens containers' IP routes when a network grows.
 * Call on the event loop. One pool job per task enters its network namespace. */
#ifndef ORLOP_AGENT_NETWORK_RELINK_H
#define ORLOP_AGENT_NETWORK_RELINK_H

#include "agent/core/core.h"

struct aview;
struct net_lost_links;

/* Check all running tasks, or those that had one of the LOST interfaces. */
void relink_check(struct core *core, const struct aview *view);
void relink_check_lost(struct core *core, const struct aview *view,
                       const struct net_lost_links *lost);

/* Call the first when T starts running, the second after applying a view in which networks may have grown. */
void relink_widen(struct core *core, const struct aview *view, struct task *t);
void relink_widen_all(struct core *core, const struct aview *view);

/* [pool] Creates SANDBOX's missing interfaces for N NETWORKS. PROC comes from process_open_by_start_time. Returns their
 * count, or -ESRCH if the container has exited. */
struct prepare_network;
must_use int relink_make(int proc, const char *sandbox, const struct prepare_network *networks,
                         size_t n, struct err *err);

#endif
