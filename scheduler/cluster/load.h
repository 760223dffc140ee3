// SPDX-License-Identifier: Apache-2.0
/* Loads this scheduler's identity and member list, and opens its port and connections. Loop thread only. */
#ifndef ORLOP_SCHEDULER_CLUSTER_LOAD_H
#define ORLOP_SCHEDULER_CLUSTER_LOAD_H

#include "internal.h"

/* Reloads the identity and address from STATE/cluster. Does nothing without an identity. */
must_use int cluster_load_identity_and_listen(struct cluster *c, struct err *err);
/* Updates the member list from the replicated state. */
void cluster__sync_member_list(struct cluster *c);

#endif
