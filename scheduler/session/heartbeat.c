// SPDX-License-Identifier: Apache-2.0
/* Handles acknowledgements and heartbeats of a synchronized session. */
#include "heartbeat.h"

#include <errno.h>
#include <stdio.h>

#include "denials.h"
#include "path_faults.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/model/disk_space.h"
#include "proto/model/zone.h"
#include "scheduler/core/events.h"
#include "scheduler/core/feature.h"
#include "scheduler/state/policy.h"
#include "status.h"
#include "up.h"
#include "volumes.h"

enum { CROWDED_MAX = 64, CROWDED_AGAIN_MS = 30000 }; /* agents report once a minute */

void session_handle_applied_ack(struct session *s, const Orlop__Applied *a) {
    if (s->stage != SESSION_SYNCED) return;
    if (a->idx > s->acked_idx && a->idx <= s->sent_idx) s->acked_idx = a->idx;
    if (s->acked_idx >= s->sent_idx) s->n_ahead = 0;
    session_search_lost_volumes(s);
    session_propose_up(s);
    sched_acks_changed(s->agents->sched);
}

static bool is_nft_command(const char *command) {
    static const char nft[] = "nft insert rule ",
                      letters[] =
                          "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_.-";
    if (!str_starts(command, nft)) return false;
    command += strlen(nft);
    for (int i = 0; i < 3; i++) { /* family, table, chain */
        command += strspn(command, letters);
        if (*command++ != ' ') return false;
    }
    return str_eq(command, "PROTOCOL dport PORT accept");
}

/* Returns the text that follows COMMAND in the advice. Users run that advice as root, and the node is untrusted, so the
 * result is NULL unless runtime/net/firewall.c produces COMMAND. */
static const char *how_to_persist(const char *command) {
    static const char iptables[] =
        " (also add that rule to the file that is loaded at boot, such as /etc/iptables/rules.v4)";
    static const struct {
        const char *command, *persist;
    } fixed[] = {
        {"firewall-cmd --add-port=PORT/PROTOCOL",
         " && firewall-cmd --permanent --add-port=PORT/PROTOCOL"},
        {"ufw allow PORT/PROTOCOL", ""},
        {"iptables -I INPUT -p PROTOCOL --dport PORT -j ACCEPT", iptables},
        {"iptables-legacy -I INPUT -p PROTOCOL --dport PORT -j ACCEPT", iptables},
    };
    for (size_t i = 0; i < array_len(fixed); i++)
        if (str_eq(command, fixed[i].command)) return fixed[i].persist;
    if (!is_nft_command(command)) return NULL;
    return " (also add that rule to the file that is loaded at boot, such as /etc/nftables.conf)";
}

static void record_open_ports(struct agents_firewall *f, uint32_t first, uint32_t last) {
    if (f->n_open == array_len(f->open)) return;
    f->open[f->n_open].first = (uint16_t) first;
    f->open[f->n_open++].last = (uint16_t) last;
}

static void record_firewall_status(struct agents_firewall *f, const Orlop__Firewall *m) {
    *f = (struct agents_firewall){0};
    if (!m) return;
    const char *persist = how_to_persist(m->command);
    snprintf(f->name, sizeof f->name, "%s", m->name);
    snprintf(f->command, sizeof f->command, "%s", persist ? m->command : "see its manual");
    f->persist = persist ? persist : "";

    for (size_t i = 0; i < m->n_open; i++) record_open_ports(f, m->open[i], m->open[i]);
    for (size_t i = 0; i + 1 < m->n_open_ranges; i += 2)
        record_open_ports(f, m->open_ranges[i], m->open_ranges[i + 1]);
}

static void record_occupied_ports(struct agents_taken *t, const Orlop__Heartbeat *h) {
    t->n = h->n_taken < array_len(t->ports) ? h->n_taken : array_len(t->ports);
    for (size_t i = 0; i < t->n; i++) {
        t->ports[i].protocol = h->taken[i]->protocol;
        t->ports[i].port = h->taken[i]->port;
    }
}

/* The values are untrusted: the bounds keep arithmetic on them from overflowing. */
static void record_clock_skew_and_cert_expiry(struct agent *g, const Orlop__Heartbeat *h) {
    g->clock_known = h->time_unix_ms > 0 && h->time_unix_ms / 1000 <= ZONE_LAST_S;
    g->clock_skew_ms = g->clock_known ? h->time_unix_ms - clock_unix_ms() : 0;
    bool expires = h->cert_until_unix_s > 0 && h->cert_until_unix_s <= ZONE_LAST_S;
    g->cert_until_s = expires ? h->cert_until_unix_s : 0;
}

static void record_proxy_status(struct agents_proxy *p, const Orlop__ProxyStatus *m) {
    p->idx = m ? m->idx : 0;
    snprintf(p->fault, sizeof p->fault, "%s", m ? m->fault : "");
    str_make_printable(p->fault, "");
}

static void record_syslog_report(struct agents_syslog *to, const Orlop__SyslogReport *m) {
    to->reported = m != NULL;
    if (!m) return;
    to->sent_lines = m->sent_lines;
    to->dropped_lines = m->dropped_lines;
    to->dropped_more = m->dropped_more;
    snprintf(to->error, sizeof to->error, "%s", m->error);
    str_make_printable(to->error, "");
}

/* Only existing tenants are recorded, which bounds the map. An allocation failure omits an
 * entry. */
static void record_tenant_image_usage(const struct state *s, struct agent *g,
                                      const Orlop__ImageUse *m) {
    map_fini(&g->images);
    for (size_t i = 0; i < m->n_tenants; i++) {
        const Orlop__ImageUse__Of *of = m->tenants[i];
        if (state_tenant(s, of->tenant))
            (void) map_set(&g->images, of->tenant, (void *) (uintptr_t) (of->bytes >> 10));
    }
}

static void record_ipv4_only_ports(const struct state *s, struct agent *g,
                                   const Orlop__Heartbeat *h) {
    enum { REPORTS_MAX = 64 };
    map_fini(&g->ipv4_only);
    for (size_t i = 0; i < h->n_ipv4_only && i < REPORTS_MAX; i++) {
        const Orlop__Ipv4OnlyPort *m = h->ipv4_only[i];
        if (m->port && state_task(s, m->task)) /* the next heartbeat repeats it */
            (void) map_set(&g->ipv4_only, m->task, (void *) (uintptr_t) m->port);
    }
}

static void report_connection_limits(struct session *s, const Orlop__Heartbeat *h) {
    struct sched *sched = s->agents->sched;
    char text[EVENTS_TEXT_MAX];
    struct agent *g = s->agent;
    if (h->n_crowded && g->heard_ms - g->crowded_ms > CROWDED_AGAIN_MS) {
        map_fini(&g->crowded);
        g->crowded_ms = g->heard_ms;
    }
    for (size_t i = 0; i < h->n_crowded && map_len(&g->crowded) < CROWDED_MAX; i++) {
        const Orlop__Tenant *t = state_tenant(&sched->state, h->crowded[i]);
        if (!t || map_get(&g->crowded, t->name) || map_set(&g->crowded, t->name, g) < 0) continue;
        snprintf(text, sizeof text, "connections: more than %u on node %s", tenants_connections(t),
                 s->agent->name);
        struct change c = {.kind = CHANGE_TENANT_LIMIT,
                           .time_ms = sched_now_ms(sched),
                           .tenant = t->name,
                           .text = text};
        events_repeat(sched->events, &c); /* every node may report the same tenant */
    }
}

static void on_lease_entry_applied(void *ctx, int status, uint64_t idx) {
    struct session *s = ctx;
    (void) status, (void) idx; /* the next heartbeat retries */
    s->leased_proposed = false;
    session_unref(s);
}

/* Records that the node now fences itself by a lease, so that its tasks may be replaced when it is
 * down. */
static void propose_node_uses_lease(struct session *s) {
    const struct node *n = state_node(&s->agents->sched->state, s->agent->name);
    if (s->leased_proposed) return;
    if (!n || !n->up || n->leased || map_len(&s->agents->sched->state.nodes) < 2) return;
    Orlop__EntryNodeUp e = ORLOP__ENTRY_NODE_UP__INIT;
    e.node = s->agent->name;
    e.leased = true;
    s->leased_proposed = sched_propose_one(s->agents->sched, ORLOP__ENTRY__WHAT_NODE_UP, &e,
                                           on_lease_entry_applied, s) == 0;
    if (s->leased_proposed) s->refs++;
}

struct beat {
    struct session *session;
    uint64_t n;
};

/* Invariant I15: respond only if leadership was confirmed after the heartbeat arrived, no NodeDown
 * is proposed, and this is the node's current session. */
static void answer_heartbeat(void *ctx, int status) {
    struct beat *b = ctx;
    struct session *s = b->session;
    const struct sched *sched = s->agents->sched;
    const struct node *n = session_over(s) ? NULL : state_node(&sched->state, s->agent->name);
    if (status == 0 && n && (n->up || n->returning_idx) && sched->ready &&
        !s->agent->down_proposed) {
        Orlop__HeartbeatAnswer a = ORLOP__HEARTBEAT_ANSWER__INIT;
        Orlop__AgentDown m = ORLOP__AGENT_DOWN__INIT;
        a.n = b->n;
        /* This response overtakes queued messages, which the agent must not consider lost. */
        a.last_idx = list_empty(&s->out) ? s->sent_idx : s->acked_idx;
        a.fence = map_len(&sched->state.nodes) > 1; /* a single node needs no fencing */
        a.tenants = map_len(&sched->state.tenants) > 0;
        a.unleased = (!n->up && s->acked_idx < s->sync_idx) ||
                     !agents__may_renew_lease(s->agent, clock_mono_ms()); /* I14 */
        if (!a.unleased) s->agent->leased_ms = clock_mono_ms();
        m.what_case = ORLOP__AGENT_DOWN__WHAT_ANSWER;
        m.answer = &a;
        session_send(s, &m);
    }
    mem_free(b);
    session_unref(s);
}

static void collect_garbage_if_due(struct agents *a, struct agent *g, bool is_requested) {
    enum { URGENT_INTERVAL_MS = 2000, LOW_DISK_INTERVAL_MS = 60000, CLUSTER_INTERVAL_MS = 100 };
    const enum disk_level level = disk_level(&g->disk.space);
    const bool is_low = level != DISK_OK;
    if (!is_low) g->disk_users = (struct agents_disk_users){0};
    if (!is_low && !is_requested) return;

    const bool is_urgent = is_requested || level > g->collected_level;
    const int64_t interval_ms = is_urgent ? URGENT_INTERVAL_MS : LOW_DISK_INTERVAL_MS;
    const bool is_due = !g->collected_ms || g->heard_ms - g->collected_ms >= interval_ms;
    if (!is_due || g->heard_ms < a->collect_due_ms) return;

    g->collected_ms = g->heard_ms;
    g->collected_level = level;
    a->collect_due_ms = g->heard_ms + CLUSTER_INTERVAL_MS;
    feature_each (f, collect_garbage) f->collect_garbage(a->sched, g->name);
}

/* A newer node may report limits that this release does not know. */
static void record_limit_usage(struct agent *g, const Orlop__Heartbeat *h) {
    memset(g->limits, 0, sizeof g->limits);
    for (size_t i = 0; i < h->n_limits; i++) {
        const Orlop__LimitUsage *m = h->limits[i];
        if (m->limit < NODE_LIMIT__COUNT)
            g->limits[m->limit] = (struct limit_usage){m->used, m->max};
    }
}

static void record_disks(struct agent *g, const Orlop__Heartbeat *h) {
    g->disk =
        (struct disk_report){disk_space_from_pb(h->disk), h->disk_stalled_ms, h->disk_read_only};
    if (h->volumes) g->volumes_disk.space = disk_space_from_pb(h->volumes->disk);
    g->volumes_disk.stalled_ms = h->volumes_disk_stalled_ms;
    g->volumes_disk.read_only = h->volumes_disk_read_only;
    g->disk_fault = disk_fault_update(g->disk_fault, &g->disk, &g->volumes_disk, g->heard_ms);
}

void session_heartbeat(struct session *s, const Orlop__Heartbeat *h) {
    struct agent *g = s->agent;
    g->heard_ms = clock_mono_ms();
    g->cpu_permille = h->cpu_permille;
    g->memory_used_bytes = h->memory_used_bytes;
    memory_shortage_describe(h->memory, g->memory_shortage);
    record_disks(g, h);
    record_firewall_status(&g->firewall, h->firewall);
    record_occupied_ports(&g->taken, h);
    path_faults_record(g, h);
    record_clock_skew_and_cert_expiry(g, h);
    record_proxy_status(&g->proxy, h->proxy);
    record_syslog_report(&g->syslog, h->syslog);
    record_limit_usage(g, h);
    record_ipv4_only_ports(&s->agents->sched->state, g, h);
    report_connection_limits(s, h);
    denials_record_egress(g, &s->agents->sched->state, h);
    if (h->images) record_tenant_image_usage(&s->agents->sched->state, g, h->images);
    if (!s->agents->sched->ready || g->down_proposed || s->stage != SESSION_SYNCED) return;
    if (h->idx == s->sent_idx && h->idx > s->acked_idx) { /* its Applied was lost */
        s->acked_idx = h->idx;
        sched_acks_changed(s->agents->sched);
    }
    if (s->n_ahead) { /* the next task set may fix what the agent cannot apply */
        s->n_ahead = 0;
        sched__wake_loop(s->agents->sched);
    }
    session_search_lost_volumes(s);
    session_handle_volume_report(s, h->volumes);
    session_propose_up(s);
    collect_garbage_if_due(s->agents, g, h->wants_collection);
    if (h->leased) propose_node_uses_lease(s);
    session_propose_pending_statuses(s); /* retry statuses rejected by a full disk */
    struct beat *b = mem_zalloc(sizeof *b);
    if (!b) return; /* the next heartbeat gets a response */
    *b = (struct beat){s, h->n};
    if (store_confirm_leadership(s->agents->sched->store, answer_heartbeat, b) == 0)
        s->refs++;
    else
        mem_free(b);
}
