// SPDX-License-Identifier: Apache-2.0
/* agent/prepare/room.h - a tenant's share of the tmpfs in which the secrets, configs and /etc files of
 * all containers lie.
 *
 * Role     a tenant has an eighth, and all tenants leave a quarter to others. What one has is counted
 *          from the folders that are there, so nothing is given back and a new agent knows it, too.
 *          Containers that are made at the same moment may each take the last of the share.
 * Thread   [pool]
 */
#ifndef ORLOP_AGENT_PREPARE_ROOM_H
#define ORLOP_AGENT_PREPARE_ROOM_H

#include <stddef.h>
#include <stdint.h>

#include "runtime/base/err.h"

struct room {
    const char *app;             /* borrowed; NULL: of no tenant, without limit */
    uint64_t block;              /* bytes */
    uint64_t share, used, spare; /* blocks: of the tenant; that any tenant may still take */
};

/* For a container of APP, by its full name. DIR is its private folder, and counts for APP's tenant from now on. */
must_use int room_open(struct room *room, const char *dir, const char *app, struct err *err);
/* For one more file of BYTES; -ENOSPC. */
must_use int room_take(struct room *room, size_t bytes, struct err *err);
/* Before the private folder DIR, below AT, is removed. If it is a tenant's, its files become empty: another container may
 * have one open, which would keep its room without being counted. */
void room_give_back(int at, const char *dir);

#endif
