// SPDX-License-Identifier: Apache-2.0
/* Assigns each tenant a small index for accounting tables. A hash would probably collide at 40 tenants, letting one
 * use up another's share. Thread-safe.
 * Indexes last for the life of the process. There are more than a cluster has tenants; if they run out, further
 * tenants share one. */
#ifndef ORLOP_PROTO_MODEL_TENANT_INDEX_H
#define ORLOP_PROTO_MODEL_TENANT_INDEX_H

#include <stdint.h>

enum { TENANT_INDEXES = 1024 };

/* Returns the index, below TENANT_INDEXES, for the qualified name FULL (tenant.h); 0 without a tenant. */
uint32_t tenant_index(const char *full);

#endif
