// SPDX-License-Identifier: Apache-2.0
#include "agents.h"

#include <errno.h>
#include <stdio.h>

#include "denials.h"
#include "dispatch.h"
#include "hello.h"
#include "proto/base/clock.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/model/standby.h"
#include "push.h"
#include "scheduler/core/events.h"
#include "scheduler/state/rules.h"
#include "session.h"

/* --- lease ----------------------------------------------------------------------------------- */

struct down_call {
    struct agents *agents;
    char node[64];
};

static void down_applied(void *ctx, int status, uint64_t idx) {
    struct down_call *d = ctx;
    (void) idx;
    struct agent *g = map_get(&d->agents->by_node, d->node);
    if (g) g->down_proposed = false;
    if (status < 0) log_warn("node.down", "node=\"%s\" error=%d", d->node, status);
    mem_free(d);
}

/* Whether a task of N has outlasted its extended lease, and so may be due for a failover. */
static bool has_expired_task(const struct agents *a, const struct node *n) {
    list_each (it, &n->tasks) {
        const struct task *t = list_entry(it, struct task, node_link);
        const uint32_t extra_ms = t->def->def->lease_extra_ms;
        if (extra_ms && !rule_final(t) &&
            agents_silent_ms(a, n->name) >= standby_fence_ms(extra_ms))
            return true;
    }
    return false;
}

static void propose_down(struct agents *a, const struct node *n, struct agent *g,
                         const char *reason) {
    struct down_call *d = mem_zalloc(sizeof *d);
    if (!d) return; /* the next tick tries again */
    d->agents = a;
    snprintf(d->node, sizeof d->node, "%s", g->name);
    Orlop__EntryNodeDown e = ORLOP__ENTRY_NODE_DOWN__INIT;
    e.node = g->name;
    e.reason = reason;
    g->down_proposed =
        sched_propose_one(a->sched, ORLOP__ENTRY__WHAT_NODE_DOWN, &e, down_applied, d) == 0;
    if (!g->down_proposed) {
        mem_free(d);
        return;
    }
    g->lag = (struct agents_lag){0};
    /* A node that cannot apply its updates reconnects at once and never catches up, and each return aborts a failover. */
    if (n->returning_idx && has_expired_task(a, n))
        g->refused_until_ms = clock_mono_ms() + AGENTS_KEEP_DOWN_MS;
    log_warn("node.down", "node=\"%s\" reason=\"%s\"", g->name, reason);
    if (g->session) session_fail(g->session, -ETIMEDOUT, reason);
}

/* A leader that was itself paused must not blame the nodes: its own gap is added to all deadlines.
 */
static void forgive_gap(struct agents *a, int64_t now) {
    int64_t gap = now - a->tick_due_ms;
    if (gap <= 1000) return;
    void *value;
    for (size_t i = 0; map_next(&a->by_node, &i, NULL, &value);) {
        struct agent *g = value;
        g->heard_ms += gap;
        g->leased_ms += gap;
        if (g->lag.since_ms) g->lag.since_ms += gap;
    }
}

/* Against the state, not against what was sent: a node may read nothing, or begin session after session. One that
 * is silent is the lease's concern. */
static bool is_stuck(const struct agents *a, struct agent *g, int64_t now) {
    uint64_t newest = a->sched->state.applied_idx;
    bool silent = now > g->heard_ms + AGENTS_LEASE_MS;
    if (g->session) g->acked_idx = session_acked_idx(g->session);
    return agents_is_stuck(&g->lag, silent ? newest : g->acked_idx, newest, now);
}

static int64_t lease_end(const struct agents *a, const struct agent *g) {
    int64_t end = g->heard_ms + AGENTS_LEASE_MS, cold = a->began_ms + AGENTS_COLD_MS;
    return g->seen || end > cold ? end : cold;
}

/* A node with a lease; NULL: it has none, or loses it already. */
static struct agent *leased(struct agents *a, const struct node *n) {
    struct agent *g = n->up || n->returning_idx ? agents__find_or_create(a, n->name) : NULL;
    return g && !g->down_proposed ? g : NULL;
}

static size_t count_silent(struct agents *a, int64_t now) {
    size_t silent = 0;
    void *value;
    for (size_t i = 0; map_next(&a->sched->state.nodes, &i, NULL, &value);) {
        const struct agent *g = leased(a, value);
        silent += g && now > lease_end(a, g);
    }
    return silent;
}

static void tell_hold(struct agents *a, size_t silent) {
    char text[EVENTS_TEXT_MAX];
    snprintf(text, sizeof text,
             "%zu of %zu nodes stopped responding at once: rescheduling is delayed for %d s",
             silent, map_len(&a->sched->state.nodes), AGENTS_HOLD_MS / 1000);
    log_warn("node.silent", "text=\"%s\"", text);
    struct change c = {
        .kind = CHANGE_NODES_SILENT, .time_ms = sched_now_ms(a->sched), .text = text};
    events_note(a->sched->events, &c);
}

/* More than a third of the nodes at once: likely it is us who hear nothing, and they run on. */
static bool holds_back(struct agents *a, int64_t now) {
    size_t silent = count_silent(a, now), third = map_len(&a->sched->state.nodes) / 3;
    if (silent <= (third > 2 ? third : 2)) {
        a->held_ms = 0;
        return false;
    }
    if (!a->held_ms) tell_hold(a, silent);
    if (!a->held_ms) a->held_ms = now;
    return now - a->held_ms < AGENTS_HOLD_MS;
}

static void look_at_leases(struct agents *a, int64_t now) {
    bool held = holds_back(a, now);
    void *value;
    for (size_t i = 0; map_next(&a->sched->state.nodes, &i, NULL, &value);) {
        struct agent *g = leased(a, value);
        if (!g) continue;
        bool stuck = is_stuck(a, g, now);
        if (now > lease_end(a, g) && !held)
            propose_down(a, value, g, g->seen ? "no heartbeat for 5 s" : "it has not reconnected");
        else if (stuck)
            propose_down(a, value, g, "view: it is 30 s behind in applying updates");
    }
}

/* Each second, and at the very end of a lease: containers wait for it. */
static int64_t next_tick(struct agents *a, int64_t now) {
    int64_t at = now + AGENTS_TICK_MS;
    void *value;
    for (size_t i = 0; map_next(&a->by_node, &i, NULL, &value);) {
        int64_t end = lease_end(a, value) + 1;
        if (end > now && end < at) at = end;
    }
    return at;
}

static void on_tick(void *ctx);

static void arm_tick(struct agents *a) {
    int64_t now = clock_mono_ms();
    a->tick_due_ms = next_tick(a, now);
    timer_start(&a->tick, a->sched->loop, a->tick_due_ms - now, on_tick, a);
}

static void on_tick(void *ctx) {
    struct agents *a = ctx;
    int64_t now = clock_mono_ms();
    forgive_gap(a, now);
    if (a->sched->ready) look_at_leases(a, now);
    arm_tick(a);
}

/* --- what others call ------------------------------------------------------------------------ */

int agents_new(struct sched *sched, struct agents **ret) {
    struct agents *a = mem_zalloc(sizeof *a);
    if (!a) return -ENOMEM;
    a->sched = sched;
    list_init(&a->sessions);
    a->began_ms = clock_mono_ms();
    arm_tick(a);
    *ret = a;
    return 0;
}

void agents_close(struct agents *a) {
    a->closing = true;
    list_each_safe (it, &a->sessions)
        session_fail(list_entry(it, struct session, link), -ESHUTDOWN, "scheduler shutdown");
    timer_stop(&a->tick);
    timer_stop(&a->rounds);
}

void agents_free(struct agents *a) {
    if (!a) return;
    void *value;
    for (size_t i = 0; map_next(&a->by_node, &i, NULL, &value);) {
        map_fini(&((struct agent *) value)->crowded);
        map_fini(&((struct agent *) value)->images);
        denials_fini(value);
        map_fini(&((struct agent *) value)->ipv4_only);
        mem_free(value);
    }
    map_fini(&a->by_node);
    view_shared_fini(&a->views);
    mem_free(a);
}

void agents_accept(struct agents *a, struct bus_stream *stream) {
    session_new(a, stream, session_dispatch);
}

void agents_lead(struct agents *a) {
    agents__reset_lease_timers(a);
    list_each_safe (it, &a->sessions)
        session_start_if_waiting(list_entry(it, struct session, link));
}

void agents_end_boot_grace(struct agents *a, const char *node) {
    struct agent *g = agents__find_or_create(a, node);
    if (g) g->seen = true;
}

void agents_fence(struct agents *a, const struct node *n, enum agents_fence_mode mode,
                  const char *reason) {
    enum { FENCE_MS = 3 * AGENTS_TICK_MS };
    const int64_t now = clock_mono_ms();
    struct agent *g = agents__find_or_create(a, n->name);
    if (!g) return; /* the next tick tries again */
    g->fenced_until_ms = now + FENCE_MS;

    /* The tasks of a node that is down are replaced at once, so its lease must have ended. */
    if (now - g->leased_ms <= AGENTS_LEASE_MS) return;

    const bool disconnects = mode == AGENTS_FENCE_DISCONNECTED;
    if (disconnects) g->refused_until_ms = now + AGENTS_KEEP_DOWN_MS;
    if (!g->down_proposed && (n->up || (disconnects && n->returning_idx)))
        propose_down(a, n, g, reason);
}

void agents_follow(struct agents *a) {
    session_fail_all(a);
    view_shared_fini(&a->views);
}

void agents_know_members(struct agents *a, agents_members_cb members, void *ctx) {
    a->members = members;
    a->members_ctx = ctx;
}

void agents_send_members(struct agents *a) {
    list_each_safe (it, &a->sessions) session_send_members(list_entry(it, struct session, link));
}

/* By a turn: a set without content counts as applied, for which plans may wait. */
static void on_rounds(void *ctx) {
    sched__wake_loop(((struct agents *) ctx)->sched);
}

void agents_push(struct agents *a, bool plans) {
    if (push_send_due_updates(a, clock_mono_ms(), plans))
        timer_start(&a->rounds, a->sched->loop, PUSH_AGAIN_MS, on_rounds, a);
}

static uint64_t acked_of(const struct agents *a, const char *node) {
    const struct agent *g = map_get(&a->by_node, node);
    if (!g) return 0;
    return g->session ? session_acked_idx(g->session) : g->acked_idx;
}

uint64_t agents_acked_idx(const struct agents *a) {
    uint64_t least = UINT64_MAX;
    void *value;
    for (size_t i = 0; map_next(&a->sched->state.nodes, &i, NULL, &value);) {
        const struct node *n = value;
        uint64_t acked = n->up || n->returning_idx ? acked_of(a, n->name) : UINT64_MAX;
        if (acked < n->returning_idx) acked = n->returning_idx - 1; /* till then it was down */
        if (acked < least) least = acked;
    }
    return least;
}

struct agents_info agents_info_of(const struct agents *a, const char *node) {
    const struct agent *g = map_get(&a->by_node, node);
    if (!g) return (struct agents_info){0};
    return (struct agents_info){
        .connected = g->session && g->session->stage == SESSION_SYNCED,
        .too_old = g->too_old,
        .acked_idx = acked_of(a, node),
        .memory_used_bytes = g->memory_used_bytes,
        .cpu_permille = g->cpu_permille,
        .clock_known = g->clock_known,
        .clock_skew_ms = g->clock_skew_ms,
        .cert_until_s = g->cert_until_s,
        .disk = g->disk.space,
        .volumes_disk = g->volumes_disk.space,
        .memory_shortage = g->memory_shortage,
        .disk_users = g->disk_users.text,
        .disk_stalled_ms = g->disk.stalled_ms,
        .volumes_disk_stalled_ms = g->volumes_disk.stalled_ms,
        .disk_read_only = g->disk.read_only,
        .volumes_disk_read_only = g->volumes_disk.read_only,
        .disk_fault = g->disk_fault,
        .limits = g->limits,
    };
}

struct agents_disk_users *agents_disk_users_of(const struct agents *a, const char *node) {
    struct agent *g = map_get(&a->by_node, node);
    return g ? &g->disk_users : NULL;
}

int64_t agents_silent_ms(const struct agents *a, const char *node) {
    const struct agent *g = map_get(&a->by_node, node);
    const int64_t now = clock_mono_ms();
    return g && now > g->leased_ms ? now - g->leased_ms : 0;
}

uint64_t agents_image_bytes(const struct agents *a, const char *tenant) {
    uint64_t most = 0;
    void *value;
    for (size_t i = 0; map_next(&a->by_node, &i, NULL, &value);) {
        const struct agent *g = value;
        uintptr_t kib = g->session ? (uintptr_t) map_get(&g->images, tenant) : 0;
        if (kib > most) most = kib;
    }
    return most << 10;
}

const struct agents_firewall *agents_firewall_of(const struct agents *a, const char *node) {
    const struct agent *g = map_get(&a->by_node, node);
    return g && *g->firewall.name ? &g->firewall : NULL;
}

bool agents_at_connection_limit(const struct agents *a, const struct node *n, const char *tenant) {
    enum { REPORT_VALID_MS = 90000 }; /* agents report once a minute */
    const struct agent *g = a && n->up ? map_get(&a->by_node, n->name) : NULL;
    return g && g->heard_ms - g->crowded_ms < REPORT_VALID_MS && map_get(&g->crowded, tenant);
}

uint32_t agents_ipv4_only_port(const struct agents *a, const struct task *t) {
    const struct agent *g = a && t->node ? map_get(&a->by_node, t->node->name) : NULL;
    return g ? (uint32_t) (uintptr_t) map_get(&g->ipv4_only, t->id) : 0;
}

const struct agents_proxy *agents_proxy_of(const struct agents *a, const char *node) {
    const struct agent *g = map_get(&a->by_node, node);
    return g ? &g->proxy : NULL;
}

static bool takes(const struct agent *g, uint32_t protocol, uint32_t port) {
    for (size_t i = 0; i < g->taken.n; i++)
        if (g->taken.ports[i].protocol == protocol && g->taken.ports[i].port == port) return true;
    return false;
}

size_t agents_port_conflicts(const struct agents *a, uint32_t protocol, uint32_t port,
                             const char **ret_node) {
    void *value;
    size_t n = 0;
    for (size_t i = 0; map_next(&a->by_node, &i, NULL, &value);) {
        const struct agent *g = value;
        if (!g->session || !takes(g, protocol, port)) continue;
        if (n == 0 || strcmp(g->name, *ret_node) < 0) *ret_node = g->name;
        n++;
    }
    return n;
}

struct bus_conn *agents_conn(const struct agents *a, const char *node) {
    const struct agent *g = map_get(&a->by_node, node);
    if (!g || !g->session || g->session->stage != SESSION_SYNCED || !g->session->stream)
        return NULL;
    return bus_stream_conn(g->session->stream);
}

/* A clone of the machine has its name and its store, but another boot number. */
struct bus_conn *agents_conn_of_any_session(const struct agents *a, const struct node *n) {
    struct bus_conn *conn = agents_conn(a, n->name);
    if (conn) return conn;
    list_each (it, &a->sessions) {
        const struct session *s = list_entry(it, struct session, link);
        if (s->stream && s->hello && str_eq(s->hello->node, n->name) && s->hello->boot == n->boot &&
            memcmp(s->hello->store.data, n->store, sizeof n->store) == 0)
            conn = bus_stream_conn(s->stream);
    }
    return conn;
}

const char *agents_own_node(const struct agents *a) {
    void *value;
    for (size_t i = 0; map_next(&a->by_node, &i, NULL, &value);) {
        const struct agent *g = value;
        const struct bus_conn *c = agents_conn(a, g->name);
        if (c && bus_conn_peer(c).uid != (uid_t) -1) return g->name;
    }
    return NULL;
}
