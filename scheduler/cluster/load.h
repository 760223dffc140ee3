// SPDX-License-Identifier: Apache-2.0
/* scheduler/cluster/load.h - take up who we are and who there is: identity, port, connections.
 *
 * Thread   [loop].
 */
#ifndef ORLOP_SCHEDULER_CLUSTER_LOAD_H
#define ORLOP_SCHEDULER_CLUSTER_LOAD_H

#include "internal.h"

/* STATE/cluster has changed: take up identity and address from there. Without one: nothing to do. */
must_use int cluster_load(struct cluster *c, struct err *err);
/* The schedulers that the state has are those of the book from now on. */
void cluster__follow_table(struct cluster *c);

#endif
