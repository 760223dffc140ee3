// SPDX-License-Identifier: Apache-2.0
/* The node's lease for containers that must not run twice in the cluster: a deadline in the shared mapping
 * RUN/lease. The agent extends it on each acknowledged heartbeat; the keeper and lease watchdog kill those
 * containers on expiry. It uses CLOCK_BOOTTIME, so suspend counts, and a reboot invalidates it. A container with an
 * extension (a service with a standby) is killed that much later. Thread-safe. */
#ifndef ORLOP_KEEPER_LEASE_H
#define ORLOP_KEEPER_LEASE_H

#include <stdatomic.h>
#include <stdint.h>

#include "proto/base/clock.h"
#include "proto/base/err.h"

constexpr int64_t LEASE_NONE = INT64_MAX; /* no other node could take over */

struct lease {
    _Atomic int64_t until_ms; /* 0: there was none yet */
    uint64_t boot;            /* hash of the kernel's boot id */
};

/* RUN/lease, made when missing; emptied when it is of another boot. Mapped for good. */
must_use int lease_open(const char *path, struct lease **ret, struct err *err);
/* Sets whether forks inherit the mapping. Off by default, since a workload can write to forks in its container. */
void lease_set_mapped_after_fork(struct lease *l, bool yes);
int64_t lease_left_ms(const struct lease *l); /* 0: expired; INT64_MAX: not needed */

/* Returns until_ms with an extension, which does not apply before the first lease of a boot. */
static inline int64_t lease_until_extended_ms(const struct lease *l, uint32_t extra_ms) {
    int64_t until = atomic_load(&l->until_ms);
    return until == 0 || until == LEASE_NONE ? until : until + extra_ms;
}

/* lease_left_ms for a container with an extension. */
static inline int64_t lease_left_extended_ms(const struct lease *l, uint32_t extra_ms) {
    int64_t until = lease_until_extended_ms(l, extra_ms), now = clock_boot_ms();
    if (until == LEASE_NONE) return INT64_MAX;
    return until > now ? until - now : 0;
}

#endif
