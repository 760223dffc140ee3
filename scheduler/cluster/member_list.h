// SPDX-License-Identifier: Apache-2.0
/* The list of schedulers. It comes from the replicated state or, on a node that has just joined and has none, from
 * the copy in STATE/cluster/members. Loop thread only. */
#ifndef ORLOP_SCHEDULER_CLUSTER_MEMBER_LIST_H
#define ORLOP_SCHEDULER_CLUSTER_MEMBER_LIST_H

#include "internal.h"

const char *book_name(const struct cluster *c); /* of this node */
const struct member *book_find(const struct cluster *c, uint64_t id, const char *node);
bool book_is_joining(const struct cluster *c);
void book_take(struct cluster *c, const Orlop__Members *m);
/* Returns the list, allocated in A. NULL: out of memory. */
must_use const Orlop__Members *book_members(const struct cluster *c, struct arena *a);

/* Read and write STATE/cluster/members. Failures are logged and leave the list unchanged. */
void book_load(struct cluster *c);
void book_save(const struct cluster *c);

#endif
