// SPDX-License-Identifier: Apache-2.0
#include "agent/session/lease.h"

#include <errno.h>

#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "runtime/keeper/lease.h"

struct alease {
    struct core *core;
    struct lease *page;
    uv_timer_t timer; /* when it is about to end */
    bool held;
};

static void look(struct alease *l);

static void on_timer(uv_timer_t *t) {
    look(container_of(t, struct alease, timer));
}

static void look(struct alease *l) {
    int64_t left = lease_left_ms(l->page);
    bool held = left > LEASE_WARN_MS;
    if (held && left != INT64_MAX)
        uv_timer_start(&l->timer, on_timer, (uint64_t) (left - LEASE_WARN_MS), 0);
    else
        uv_timer_stop(&l->timer);
    if (held == l->held) return;
    l->held = held;
    log_info("lease", "held=%d", held);
    core_event(l->core, &(struct rec_event){.kind = REC_EV_LEASE, .idx = held});
}

void alease_renew(struct alease *l, int64_t sent_ms, bool needed) {
    int64_t until = needed ? sent_ms + LEASE_MS : LEASE_NONE, now = atomic_load(&l->page->until_ms);
    bool late = needed && now != LEASE_NONE && until < now;
    if (!late) atomic_store(&l->page->until_ms, until);
    look(l);
}

int alease_new(struct core *core, struct alease **ret, struct err *err) {
    char path[PATHS_FULL_MAX];
    struct alease *l = mem_zalloc(sizeof *l);
    if (!l) return err_set(err, -ENOMEM, "lease");
    l->core = core;
    uv_timer_init(core->loop, &l->timer);
    int r = lease_open(paths_run(&core->paths, "lease", path), &l->page, err);
    if (r < 0) return r; /* the process ends */
    *ret = l;
    look(l); /* an earlier agent's may last */
    return 0;
}

static void on_closed(uv_handle_t *h) {
    mem_free(container_of((uv_timer_t *) h, struct alease, timer));
}

void alease_close(struct alease *l) {
    if (l) uv_close((uv_handle_t *) &l->timer, on_closed);
}
