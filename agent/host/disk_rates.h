// SPDX-License-Identifier: Apache-2.0
/* Lifts tenants' disk write rate limits while others wait for a file system sync.
 * syncfs waits for all dirty pages, including throttled ones. Images, volumes and restores need it for durability,
 * and the kernel syncs when an exiting container's root is unmounted. So a limit is lifted while the agent, the
 * keeper or another owner's exiting container is blocked in a sync.
 * Micro-VMs need none of this: QEMU delays their writes before they reach the page cache.
 * Call on the event loop. The loop itself may be blocked, so a separate thread polls while any limit exists. A
 * restarted agent restores lifted limits. */
#ifndef ORLOP_AGENT_HOST_DISK_RATES_H
#define ORLOP_AGENT_HOST_DISK_RATES_H

#include <stdint.h>

#include "proto/base/paths.h"

struct disk_rates;

must_use int disk_rates_new(const struct paths *paths, struct disk_rates **ret); /* borrows PATHS */
void disk_rates_free(struct disk_rates *d); /* restores all limits */

/* Registers SANDBOX, whose CGROUP is limited to BYTES per second. Idempotent. */
must_use int disk_rates_add_write_limit(struct disk_rates *d, const char *sandbox,
                                        const char *cgroup, uint64_t bytes);
/* Call when any sandbox exits, limited or not. */
void disk_rates_remove_write_limit(struct disk_rates *d, const char *sandbox);
/* Lifts all limits for a node shutdown. */
void disk_rates_lift_for_shutdown(struct disk_rates *d);

#endif
