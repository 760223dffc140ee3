// SPDX-License-Identifier: Apache-2.0
/* scheduler/session/agents.h - the nodes' sessions, on the scheduler's side.
 *
 * Role     Hello -> [NodeRegister] -> Welcome -> Report -> NodeSync -> Wanted full -> deltas;
 *          statuses into the log, batched; heartbeats, lease, NodeDown. Soft state only: a new
 *          process starts with every node renewed now and nothing acknowledged.
 * Thread   [loop].
 * Limits   one session a node (a newer one ends the older), one status entry of it in the log at a
 *          time: what comes meanwhile is the next one.
 * See      tests/unit/scheduler/test_sched.c
 */
#ifndef ORLOP_SCHEDULER_SESSION_AGENTS_H
#define ORLOP_SCHEDULER_SESSION_AGENTS_H

#include "heard.h"

/* Soft numbers of a node. */
struct agents_info {
    bool connected;
    uint64_t acked_idx, memory_used_bytes;
    uint32_t cpu_permille;
    bool clock_known;       /* false: no heartbeat yet, or an agent of an older release */
    int64_t clock_skew_ms;  /* its wall clock minus ours, at its last heartbeat */
    int64_t cert_until_s;   /* when its certificate expires; 0: unknown, or it does not */
    struct disk_space disk; /* from its last heartbeat; zeros: unknown */
};

must_use int agents_new(struct sched *s, struct agents **ret);
void agents_close(struct agents *a); /* stops timers and sessions */
void agents_free(struct agents *a);  /* after the loop has run out */

/* A SESSION stream was opened. */
void agents_accept(struct agents *a, struct bus_stream *stream);
/* We lead: sessions that wait go on, leases start. */
void agents_lead(struct agents *a);
/* We lead no more: its nodes go to who does. */
void agents_follow(struct agents *a);
/* MEMBERS says who the schedulers are, whenever a node is to be told. */
void agents_know_members(struct agents *a, agents_members_cb members, void *ctx);
/* That has changed. */
void agents_tell_members(struct agents *a);
/* COLLECT is called, at a limited rate, for each node whose disk is nearly full. */
void agents_on_disk_pressure(struct agents *a, agents_collect_cb collect);
/* Send what has changed since, to those whose turn it is (rounds.h). PLANS: more entries are about to come. */
void agents_push(struct agents *a, bool plans);

/* Every node that is not down has applied this; UINT64_MAX: no node is up. */
uint64_t agents_acked_idx(const struct agents *a);
struct agents_info agents_info_of(const struct agents *a, const char *node);
/* What the images of TENANT take on that one of the connected nodes where they take most. */
uint64_t agents_image_bytes(const struct agents *a, const char *tenant);
/* NULL: nothing is known of it. */
const struct agents_firewall *agents_firewall_of(const struct agents *a, const char *node);
/* Likewise. */
const struct agents_proxy *agents_proxy_of(const struct agents *a, const char *node);

/* On which nodes does a program of the machine have PORT? How many, and the first one by name. */
size_t agents_who_take(const struct agents *a, uint32_t protocol, uint32_t port,
                       const char **ret_node);

/* The node of this scheduler's machine; NULL: its agent is not connected. */
const char *agents_own_node(const struct agents *a);

/* Connection of a node in sync, for streams to it; NULL: it has none. */
struct bus_conn *agents_conn(const struct agents *a, const char *node);

#endif
