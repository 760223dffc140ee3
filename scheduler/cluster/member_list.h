// SPDX-License-Identifier: Apache-2.0
/* The list of schedulers. It comes from the replicated state or, on a node that has just joined and has none, from
 * the copy in STATE/cluster/members. Loop thread only. */
#ifndef ORLOP_SCHEDULER_CLUSTER_MEMBER_LIST_H
#define ORLOP_SCHEDULER_CLUSTER_MEMBER_LIST_H

#include "internal.h"

const char *member_list_own_name(const struct cluster *c); /* this node's name */
const struct member *member_list_find(const struct cluster *c, uint64_t id, const char *node);
bool member_list_self_is_joining(const struct cluster *c);
void member_list_set(struct cluster *c, const Orlop__Members *m);
/* Returns the list, allocated in A. NULL: out of memory. */
must_use const Orlop__Members *member_list_to_message(const struct cluster *c, struct arena *a);

/* Read and write STATE/cluster/members. Failures are logged and leave the list unchanged. */
void member_list_load(struct cluster *c);
void member_list_save(const struct cluster *c);

#endif
