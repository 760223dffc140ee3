// SPDX-License-Identifier: Apache-2.0
#include "collector.h"

#include "proto/base/clock.h"
#include "proto/base/mem.h"
#include "proto/model/series.h"
#include "scheduler/fanout/node_call.h"
#include "scheduler/features/descriptors.h"
#include "scheduler/features/sandboxes/state/table.h"
#include "scheduler/features/snapshots/state/pb_list.h"
#include "scheduler/features/snapshots/state/snaps.h"
#include "scheduler/features/tenants/state/quota.h"
#include "scheduler/state/rows.h"
#include "state/account.h"

enum {
    POLL_STEPS = 4, /* of the usage history: one minute */
    POLLS_PER_TICK = 64,
    REPORT_BYTES = 1 << 20,
    REPORT_TIMEOUT_MS = 30000,
    RESCAN_TICKS = 60,
    SCAN_MS = 10, /* per tick; each tenant's sum visits all apps */
};

/* --- reservations --- */

static void on_reservations_applied(void *ctx, int status, uint64_t) {
    struct usage_collector *c = ctx;
    c->proposing = false;
    if (status < 0) c->scanned_idx = 0;
}

/* A sandbox is billed from its start time, although its app is created only after its disk. */
static void add_starting_sandboxes(const struct state *s, const char *tenant, struct quota_use *u) {
    const Orlop__Sandbox *m;
    for (size_t i = 0; (m = sandbox_index_next_active(s, &i));) {
        if (m->phase != SANDBOX_STARTING || !str_eq(m->tenant, tenant) || sandbox_app(s, m))
            continue;
        u->cpu_millis += m->program->app->services[0]->resources->cpu_limit_millis;
        u->memory_bytes += m->program->app->services[0]->resources->memory_limit_bytes;
    }
}

static void add_reservation_if_due(const struct state *s, const Orlop__Tenant *t, int64_t now_ms,
                                   struct arena *a, Orlop__UsageChange *change) {
    char key[USAGE_KEY_MAX], prefix[TENANT_FULL_MAX];
    Orlop__UsageReservation now = ORLOP__USAGE_RESERVATION__INIT;
    const Orlop__UsageAccount *m =
        map_get(&s->usage_accounts, usage_account_key(t->name, t->created_unix_ms, key));
    struct quota_use use;
    if (quota_billable_usage(s, t->name, &use) < 0) return;
    add_starting_sandboxes(s, t->name, &use);
    now.tenant = t->name;
    now.cpu_millis = use.cpu_millis;
    now.memory_mib = use.memory_bytes >> 20;
    now.disk_mib = (use.disk_bytes >> 20) +
                   (snaps_sum_usage(s, tenant_full(t->name, "", prefix)).own.file_bytes >> 20);
    const bool stale = m && !usage_reservations_equal(m->reserved, NULL) &&
                       now_ms - m->counted_unix_ms >= USAGE_CHECKPOINT_MS;
    if (stale || !usage_reservations_equal(m ? m->reserved : NULL, &now))
        PB_LIST_ADD(a, change, reservations, arena_copy(a, &now.base));
}

static void propose_changed_reservations(struct sched *s, struct usage_collector *c) {
    Orlop__UsageChange change = ORLOP__USAGE_CHANGE__INIT;
    const int64_t end_ms = clock_mono_ms() + SCAN_MS;
    const char *name;
    bool more;
    SCOPED_ARENA(a, REPORT_BYTES);
    if (++c->ticks % RESCAN_TICKS == 0) c->scanned_idx = 0;
    if (c->proposing || (!c->position && c->scanned_idx == s->state.applied_idx)) return;
    if (!c->position) c->scanned_idx = s->state.applied_idx;
    while ((more = map_next(&s->state.tenants, &c->position, &name, NULL))) {
        add_reservation_if_due(&s->state, state_tenant(&s->state, name), sched_now_ms(s), &a,
                               &change);
        if (clock_mono_ms() > end_ms) break;
    }
    if (!more) c->position = 0;
    if (!change.n_reservations) return;
    c->proposing = !a.exhausted && sched_propose_one(s, ORLOP__ENTRY__WHAT_USAGE, &change,
                                                     on_reservations_applied, c) == 0;
    if (!c->proposing) c->scanned_idx = 0;
}

/* --- reports of nodes --- */

struct usage_poll {
    struct sched *sched;
    struct node_call *call;
    uint64_t cursor; /* sent with CALL */
    int64_t next_ms;
    bool failed;
};

/* If the entry is lost, the node repeats its report. */
static void on_usage_report(void *ctx, struct node_call *call, const void *message) {
    const struct usage_poll *p = ctx;
    Orlop__UsageChange change = ORLOP__USAGE_CHANGE__INIT;
    Orlop__UsageCursor cursor = ORLOP__USAGE_CURSOR__INIT;
    const Orlop__UsageReport *report = message;
    SCOPED_ARENA(a, 2 * REPORT_BYTES);
    if (!report || !report->n_tenants || !(change.report = arena_copy(&a, &report->base))) return;
    pb_forget_unknown(&change.report->base);
    cursor.node = call->node;
    cursor.report = p->cursor;
    change.cursor = &cursor;
    (void) sched_propose_one(p->sched, ORLOP__ENTRY__WHAT_USAGE, &change, NULL, NULL);
}

static void on_poll_done(void *ctx, const struct node_call *, const struct err *err) {
    ((struct usage_poll *) ctx)->failed = err->code != 0;
}

static struct usage_poll *get_or_add_poll(struct usage_collector *c, const char *node) {
    struct usage_poll *p = map_get(&c->polls, node);
    if (!p && (p = mem_zalloc(sizeof *p)) && map_set(&c->polls, node, p) < 0)
        mem_free(steal_ptr(&p));
    return p;
}

static void poll_node(struct sched *s, struct usage_poll *p, const char *node) {
    static const struct node_call_ops ops = {.type = &orlop__usage_report__descriptor,
                                             .decode_bytes = REPORT_BYTES,
                                             .response = on_usage_report,
                                             .done = on_poll_done};
    const Orlop__UsageCursor *counted = map_get(&s->state.usage_cursors, node);
    Orlop__UsageCursor request = ORLOP__USAGE_CURSOR__INIT;
    p->sched = s;
    p->cursor = request.report = counted ? counted->report : 0;
    p->next_ms = clock_mono_ms() + (int64_t) POLL_STEPS * series_step_ms();
    if (node_call_start(s, node, ORLOP__USAGE_METHOD__NODE_USAGE_REPORT, &request.base, &ops, p,
                        &p->call) == 0)
        node_call_set_timeout(s, p->call, REPORT_TIMEOUT_MS);
    else
        p->failed = true;
}

static void poll_due_nodes(struct sched *s, struct usage_collector *c) {
    unsigned started = 0;
    map_each_while (started < POLLS_PER_TICK, const struct node, n, &s->state.nodes) {
        struct usage_poll *p = n->up ? get_or_add_poll(c, n->name) : NULL;
        if (!p || p->call || clock_mono_ms() < p->next_ms) continue;
        poll_node(s, p, n->name);
        started++;
    }
}

bool usage_node_is_not_reporting(const struct sched *s, const struct node *n) {
    const struct usage_collector *c = feature_data(s, &usage_feature);
    const struct usage_poll *p = map_get(&c->polls, n->name);
    return !n->up || (p && p->failed);
}

/* --- the loop --- */

void usage_collector_stop(struct sched *s) {
    struct usage_collector *c = feature_data(s, &usage_feature);
    void *value;
    for (size_t i = 0; map_next(&c->polls, &i, NULL, &value);) {
        node_call_cancel(((struct usage_poll *) value)->call);
        mem_free(value);
    }
    map_fini(&c->polls);
    c->scanned_idx = c->position = 0;
}

void usage_collector_tick(struct sched *s, bool) {
    struct usage_collector *c = feature_data(s, &usage_feature);
    if (!s->ready || s->restoring ||
        (!map_len(&s->state.tenants) && !map_len(&s->state.usage_accounts))) {
        usage_collector_stop(s);
        return;
    }
    propose_changed_reservations(s, c);
    poll_due_nodes(s, c);
}
