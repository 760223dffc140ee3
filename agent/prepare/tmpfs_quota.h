// SPDX-License-Identifier: Apache-2.0
/* Tenant quota on the tmpfs that holds secrets, configs and /etc files: an eighth per tenant, with a quarter
 * reserved for non-tenants.
 * Usage is counted from the existing directories, so it survives agent restarts, but concurrent starts can
 * overshoot. Runs in the thread pool. */
#ifndef ORLOP_AGENT_PREPARE_TMPFS_QUOTA_H
#define ORLOP_AGENT_PREPARE_TMPFS_QUOTA_H

#include <stddef.h>
#include <stdint.h>

#include "proto/base/err.h"

struct room {
    const char *app;             /* borrowed; NULL: no tenant, unlimited */
    uint64_t block;              /* bytes */
    uint64_t share, used, spare; /* blocks: tenant's limit and usage; free for all tenants */
};

/* Charges DIR, a container's private directory, to the tenant of APP (a full name). */
must_use int tmpfs_quota_load_usage(struct room *room, const char *dir, const char *app,
                                    struct err *err);
/* Reserves space for a file of BYTES, or returns -ENOSPC. */
must_use int tmpfs_quota_reserve(struct room *room, size_t bytes, struct err *err);
/* Call before removing DIR (relative to AT). Truncates a tenant's files, which another container could otherwise
 * keep open uncounted. */
void tmpfs_quota_truncate_files(int at, const char *dir);

#endif
