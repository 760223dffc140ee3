// SPDX-License-Identifier: Apache-2.0
/* runtime/keeper/lease.h: the page that agent, keeper and fuse share; the last two are keeper.c here. */
#include "runtime/keeper/lease.h"

#include "proto/base/clock.h"
#include "sim.h"

static struct lease pages[SIM_MACHINES];

void sim_lease_reset(void) {
    for (size_t i = 0; i < SIM_MACHINES; i++) pages[i] = (struct lease){0};
}

int lease_open(const char *, struct lease **ret, struct err *err) {
    struct lease *l = &pages[sim.machine];
    (void) err;
    if (l->boot != sim_boot) *l = (struct lease){.boot = sim_boot};
    *ret = l;
    return 0;
}

int64_t lease_left_ms(const struct lease *l) {
    int64_t until = atomic_load(&l->until_ms), now = clock_boot_ms();
    if (until == LEASE_NONE) return INT64_MAX;
    return until > now ? until - now : 0;
}
