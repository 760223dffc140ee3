// SPDX-License-Identifier: Apache-2.0
#include "verify.h"

#include "proto/base/clock.h"
#include "proto/base/log.h"
#include "proto/base/str.h"
#include "scheduler/features/snapshots/state/pb_list.h"

enum {
    VERIFY_INTERVAL_MS = 10000,
    VERIFY_TIMEOUT_MS = 600000,
    PAUSE_PER_DURATION = 50, /* the node stats every file, which must not keep it busy */
};

static void postpone_after_slow_check(struct standby_verification *v) {
    const int64_t pause_ms = (clock_mono_ms() - v->started_ms) * PAUSE_PER_DURATION;
    if (pause_ms <= VERIFY_INTERVAL_MS) return;
    v->due_ms = v->started_ms + (pause_ms < VERIFY_TIMEOUT_MS ? pause_ms : VERIFY_TIMEOUT_MS);
}

/* Any other error says nothing about the copy. */
static void on_verified(void *ctx, const struct node_call *, const struct err *err) {
    struct standby_tracker *t = ctx;
    struct standby_verification *v = &t->verification;
    postpone_after_slow_check(v);
    if (err->code == 0) v->defect = *err;
    if (err->code != -ENODATA && err->code != -EUCLEAN) return;
    if (v->defect.code && str_eq(err->text, v->defect.text)) return;

    v->defect = *err;
    log_warn("standby.verify", "app=%s service=%s node=%s error=\"%s\"", t->app, t->service,
             t->node, err->text);
}

void standby_verify_if_due(struct sched *s, const struct standby *b, struct standby_tracker *t) {
    static const struct node_call_ops ops = {.done = on_verified};
    struct standby_verification *v = &t->verification;

    /* A new copy has replaced the one in question, whose directory may now be overwritten. */
    if (!standby_verification_is_current(v, b)) {
        node_call_cancel(v->call);
        *v = (struct standby_verification){.swap = b->row->ready->swap,
                                           .copy_unix_ms = b->row->ready->unix_ms,
                                           .due_ms = v->due_ms};
    }

    if (!b->node->up || !standby_has_copy(b) || v->call || clock_mono_ms() < v->due_ms) return;

    SCOPED_ARENA(a, PB_LIST_BUDGET_BYTES);
    Orlop__NodeSwapRequest q = ORLOP__NODE_SWAP_REQUEST__INIT;
    Orlop__Swap w = ORLOP__SWAP__INIT;
    standby_add_volumes_to_swap(&a, b, b->row->ready, &w);
    q.step = ORLOP__NODE_SWAP_REQUEST__STEP__VERIFY;
    q.id = v->swap;
    q.app = b->row->app;
    q.fills = w.fills;
    q.n_fills = w.n_fills;
    if (a.exhausted || node_call_start(s, t->node, ORLOP__SNAPSHOT_METHOD__NODE_SWAP, &q.base, &ops,
                                       t, &v->call) < 0)
        return;

    node_call_set_timeout(s, v->call, VERIFY_TIMEOUT_MS);
    v->started_ms = clock_mono_ms();
    v->due_ms = v->started_ms + VERIFY_INTERVAL_MS;
}
