// SPDX-License-Identifier: Apache-2.0
/* The digests that tenants have pulled, by tag. Their pulls set no tags on the nodes, and an `up` must still find them
 * after a change of leader. Beyond either limit, the oldest are evicted. Event loop only. */
#ifndef ORLOP_SCHEDULER_FEATURES_IMAGES_STATE_TENANT_TAGS_H
#define ORLOP_SCHEDULER_FEATURES_IMAGES_STATE_TENANT_TAGS_H

#include "scheduler/state/state.h"

enum { TENANT_TAGS_EACH = 256, TENANT_TAGS_MAX = 8192 };

/* FULL is normalized by image_name_parse(). NULL: unknown. */
const Orlop__TenantTag *tenant_tags_find(const struct state *s, const char *tenant,
                                         const char *full);
/* Iterates like map_next(). */
const Orlop__TenantTag *tenant_tags_next(const struct state *s, size_t *pos);

/* Stores a tag from a log entry or Raft snapshot. Returns 0, -ENOMEM (fatal), or a rejection. */
must_use int tenant_tags_store(struct state *s, const Orlop__TenantTag *m, struct err *why);
void tenant_tags_forget(struct state *s, const char *tenant);

#endif
