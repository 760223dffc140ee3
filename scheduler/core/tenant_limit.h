// SPDX-License-Identifier: Apache-2.0
/* Shared by the per-tenant limiters: their in-memory tables and their event. Loop thread only. */
#ifndef ORLOP_SCHEDULER_CORE_TENANT_LIMIT_H
#define ORLOP_SCHEDULER_CORE_TENANT_LIMIT_H

#include "sched.h"

/* Finds TENANT's row, or adds a zeroed one of SIZE bytes. NULL: out of memory. Rows of removed
 * tenants stay until the table is full. */
void *tenant_limit_find_or_add_row(const struct sched *s, struct map *table, const char *tenant,
                                   size_t size);
void tenant_limit_fini(struct map *table);

/* Emits the event that TENANT has reached the limit TEXT, at most once a minute per EVENTS. */
void tenant_limit_emit_event(struct sched *s, struct ratelimit *events, const char *tenant,
                             const char *text);

#endif
