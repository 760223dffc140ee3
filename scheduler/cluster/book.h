// SPDX-License-Identifier: Apache-2.0
/* scheduler/cluster/book.h - who we are and who there is. The book of members is the replicated table; while the log has
 * none, as on a machine that has just joined, it is STATE/cluster/members, which follows the table.
 *
 * Thread   [loop].
 */
#ifndef ORLOP_SCHEDULER_CLUSTER_BOOK_H
#define ORLOP_SCHEDULER_CLUSTER_BOOK_H

#include "internal.h"

const char *book_name(const struct cluster *c); /* of this node */
const struct member *book_find(const struct cluster *c, uint64_t id, const char *node);
bool book_is_joining(const struct cluster *c);
void book_take(struct cluster *c, const Orlop__Members *m);
/* All that is known of the schedulers: the table, or what the file says as long as the log has none. A's.
 * NULL: no memory. */
must_use const Orlop__Members *book_members(const struct cluster *c, struct arena *a);

/* STATE/cluster/members. What fails is logged: the book stays as it is. */
void book_load(struct cluster *c);
void book_save(const struct cluster *c);

#endif
