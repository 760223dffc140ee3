// SPDX-License-Identifier: Apache-2.0
/* Manages the agents' sessions (session.h), heartbeats and leases, and proposes NodeDown. All of it is in memory: a
 * new process starts with fresh leases and no acknowledgements. A node has one session, the newest, and one status
 * batch in flight. Loop thread only. */
#ifndef ORLOP_SCHEDULER_SESSION_AGENTS_H
#define ORLOP_SCHEDULER_SESSION_AGENTS_H

#include "agent_state.h"

/* Node data that is not replicated. */
struct agents_info {
    bool connected;
    bool too_old; /* as in struct agent */
    uint64_t acked_idx, memory_used_bytes;
    uint32_t cpu_permille;
    bool clock_known;      /* false: no heartbeat yet */
    int64_t clock_skew_ms; /* its wall clock minus ours, at its last heartbeat */
    int64_t cert_until_s;  /* when its certificate expires; 0: unknown, or it does not */
    struct disk_space disk, volumes_disk;              /* from its last heartbeat; zeros: unknown */
    const char *memory_shortage;                       /* likewise; NULL or "": none */
    const char *disk_users;                            /* NULL or "": unknown */
    uint64_t disk_stalled_ms, volumes_disk_stalled_ms; /* these four as in Heartbeat */
    bool disk_read_only, volumes_disk_read_only;
    struct disk_fault disk_fault;
    const struct limit_usage *limits; /* likewise, by enum node_limit; may be NULL */
};

must_use int agents_new(struct sched *s, struct agents **ret);
void agents_close(struct agents *a); /* stops timers and sessions */
void agents_free(struct agents *a);  /* after the loop has exited */

/* A SESSION stream was opened. */
void agents_accept(struct agents *a, struct bus_stream *stream);
/* On becoming leader: resumes waiting sessions and starts the leases. */
void agents_lead(struct agents *a);
/* NODE is declared lost, so it is marked down after one lease, without the time that a new process allows for a boot. */
void agents_end_boot_grace(struct agents *a, const char *node);
enum agents_fence_mode {
    AGENTS_FENCE_CONNECTED, /* it may reconnect, so that its heartbeats show a recovery */
    AGENTS_FENCE_DISCONNECTED, /* it may not, because the planner would then wait for it to stop its tasks */
};
/* Grants N no lease although it sends heartbeats, and marks it down once its last lease has ended. This lasts a few seconds, so
 * repeat it on each tick. */
void agents_fence(struct agents *a, const struct node *n, enum agents_fence_mode mode,
                  const char *reason);
/* On losing leadership: makes the nodes reconnect to the new leader. */
void agents_follow(struct agents *a);
/* Sets the callback that supplies the scheduler list for nodes. */
void agents_know_members(struct agents *a, agents_members_cb members, void *ctx);
/* Sends the changed scheduler list to the nodes. */
void agents_send_members(struct agents *a);
/* Sends changes to the nodes that are due (push.h). PLANS: more entries will follow soon. */
void agents_push(struct agents *a, bool plans);

/* Every node that is not down has applied this; UINT64_MAX: no node is up. */
uint64_t agents_acked_idx(const struct agents *a);
struct agents_info agents_info_of(const struct agents *a, const char *node);
/* The time since NODE could last have obtained a lease, from this leader or an earlier one. */
int64_t agents_silent_ms(const struct agents *a, const char *node);
/* The largest disk usage of TENANT's images on any connected node. */
uint64_t agents_image_bytes(const struct agents *a, const char *tenant);
/* NULL if the node has not reported. */
struct agents_disk_users *agents_disk_users_of(const struct agents *a, const char *node);
/* These two return NULL if the node has not reported. */
const struct agents_firewall *agents_firewall_of(const struct agents *a, const char *node);
const struct agents_proxy *agents_proxy_of(const struct agents *a, const char *node);

/* Counts the nodes on which a host process uses PORT, and returns the first by name. */
size_t agents_port_conflicts(const struct agents *a, uint32_t protocol, uint32_t port,
                             const char **ret_node);

/* The node of this scheduler's machine; NULL: its agent is not connected. */
const char *agents_own_node(const struct agents *a);

/* Connection of a node in sync, for streams to it; NULL: it has none. */
struct bus_conn *agents_conn(const struct agents *a, const char *node);
/* The same on any scheduler, because an agent keeps a session open with each. The node may not be in sync. */
struct bus_conn *agents_conn_of_any_session(const struct agents *a, const struct node *n);
/* Whether N has refused connections of TENANT in its latest reporting period. A may be NULL. */
bool agents_at_connection_limit(const struct agents *a, const struct node *n, const char *tenant);
/* A port on which T listens only with IPv4, although it has an IPv6 address; 0: none is known. */
uint32_t agents_ipv4_only_port(const struct agents *a, const struct task *t);

#endif
