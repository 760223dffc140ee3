// SPDX-License-Identifier: Apache-2.0
#include "agent/session/lease.h"

#include <errno.h>

#include "proto/base/clock.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/timer.h"
#include "runtime/keeper/lease.h"

struct alease {
    struct core *core;
    struct lease *page;
    struct timer timer; /* fires shortly before expiry */
    bool held;
    int64_t reported_until_ms; /* the deadline in the last event */
};

static void check_expiry(void *ctx) {
    struct alease *l = ctx;
    int64_t left = lease_left_ms(l->page);
    bool held = left > LEASE_WARN_MS;
    if (held && left != INT64_MAX)
        timer_start(&l->timer, l->core->loop, left - LEASE_WARN_MS, check_expiry, l);
    else
        timer_stop(&l->timer);
    /* Extensions count from the deadline, so the reconciler also needs one that has passed: that of the previous
     * agent, or of a late heartbeat response. */
    int64_t until = atomic_load(&l->page->until_ms);
    if (held == l->held && (held || until == l->reported_until_ms)) return;
    if (held != l->held) log_info("lease", "held=%d", held);
    l->held = held;
    l->reported_until_ms = until;
    struct rec_event ev = {.kind = REC_EV_LEASE, .idx = held};
    if (!held) ev.expired_ms = clock_boot_ms() - (until - LEASE_WARN_MS);
    core_event(l->core, &ev);
}

void alease_renew(struct alease *l, int64_t sent_ms, bool needed) {
    int64_t until = needed ? sent_ms + LEASE_MS : LEASE_NONE, now = atomic_load(&l->page->until_ms);
    bool late = needed && now != LEASE_NONE && until < now;
    /* Even storing the same value dirties the page, which is written back if the runtime directory is on disk. */
    if (!late && until != now) atomic_store(&l->page->until_ms, until);
    check_expiry(l);
}

int alease_new(struct core *core, struct alease **ret, struct err *err) {
    char path[PATHS_FULL_MAX];
    struct alease *l = mem_zalloc(sizeof *l);
    if (!l) return err_set(err, -ENOMEM, "cannot set up the node's lease");
    l->core = core;
    int r = lease_open(paths_run(&core->paths, "lease", path), &l->page, err);
    if (r < 0) return r; /* the agent exits, so L is not freed */
    *ret = l;
    check_expiry(l); /* a previous agent's lease may still be valid */
    return 0;
}

void alease_close(struct alease *l) {
    if (!l) return;
    timer_stop(&l->timer);
    mem_free(l);
}
