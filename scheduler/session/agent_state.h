// SPDX-License-Identifier: Apache-2.0
/* In-memory state for each node: last reports, lease and rate limits. It is not replicated. Loop thread only. */
#ifndef ORLOP_SCHEDULER_SESSION_AGENT_STATE_H
#define ORLOP_SCHEDULER_SESSION_AGENT_STATE_H

#include "proto/base/disk.h"
#include "proto/model/memory_shortage.h"
#include "proto/model/node_limits.h"
#include "proto/model/node_path.h"
#include "scheduler/core/sched.h"
#include "scheduler/state/nodes/disk_fault.h"
#include "view_shared.h"

struct session;

enum {
    AGENTS_LEASE_MS = 5000,
    AGENTS_COLD_MS = 30000, /* grace period for nodes to boot after a power failure */
    AGENTS_TICK_MS = 1000,
    AGENTS_VIEW_LAG_MS = 30000,  /* a node this far behind is marked down */
    AGENTS_HOLD_MS = 30000,      /* delay when many nodes time out: the fault may be ours */
    AGENTS_KEEP_DOWN_MS = 30000, /* for a failover from a node that cannot catch up */
    AGENTS_RETURN_MS = 30000,    /* for a returning node to stop rescheduled tasks */
};

/* A worker node's rate limits (values in agent_state.c). They are separate, so that a cloned machine's Hellos or many
 * image requests do not end its session. */
enum agents_share {
    AGENTS_SHARE_MESSAGES = 1, /* of its sessions */
    AGENTS_SHARE_VIEWS,        /* Hello and Resync, which rebuild its whole view */
    AGENTS_SHARE_REQUESTS,
    AGENTS_SHARE_CONTAINERS, /* docker.sock requests */
    AGENTS_SHARE__COUNT,
};

/* A host firewall that blocks published ports. */
struct agents_firewall {
    char name[16];       /* "": none */
    char command[192];   /* opens PORT/PROTOCOL */
    const char *persist; /* what the operator must add to COMMAND, for the rule to last */
    struct {
        uint16_t first, last;
    } open[256];
    size_t n_open;
};

/* Published ports that host processes occupy. */
struct agents_taken {
    struct {
        uint32_t protocol, port;
    } ports[32];
    size_t n;
};

/* The ingress proxy's last reported status. */
struct agents_proxy {
    uint64_t idx;
    char fault[ERR_TEXT_MAX];
};

/* The SyslogReport from the last heartbeat. */
struct agents_syslog {
    bool reported, dropped_more;
    uint64_t sent_lines, dropped_lines;
    char error[ERR_TEXT_MAX];
};

/* A PathFault from the last heartbeat. */
struct agents_path_fault {
    uint32_t number, bytes;
    Orlop__PathFault__Kind kind;
};

/* Since when the acknowledgement of IDX is outstanding. Distinguishes a busy node from one that is so slow that it
 * blocks the others. */
struct agents_lag {
    int64_t since_ms; /* 0: nothing to apply */
    uint64_t idx;
};
bool agents_is_stuck(struct agents_lag *lag, uint64_t acked_idx, uint64_t newest_idx,
                     int64_t now_ms);

/* The apps that use most of a nearly full disk. Reset once it has space. */
struct agents_disk_users {
    char text[320];
    int64_t due_ms; /* monotonic: when to measure again */
};

struct agent {
    char name[64];
    struct session *session;
    int64_t heard_ms;         /* last contact, in monotonic time */
    int64_t leased_ms;        /* no leader has granted it a lease since then */
    int64_t refused_until_ms; /* it gets no session before then */
    int64_t fenced_until_ms;  /* it gets no lease and is not marked up before then */
    bool seen;                /* it has sent Hello to this process */
    bool too_old;             /* its last Hello was refused because of its release */
    struct agents_lag lag;
    uint64_t acked_idx; /* never decreases, even across sessions */
    uint32_t cpu_permille;
    uint64_t memory_used_bytes;
    struct disk_report disk, volumes_disk;
    struct disk_fault disk_fault;
    char memory_shortage[MEMORY_SHORTAGE_TEXT_MAX];
    struct limit_usage limits[NODE_LIMIT__COUNT]; /* those that are nearly reached */
    bool clock_known;                             /* these three as in struct agents_info */
    int64_t clock_skew_ms, cert_until_s;
    struct agents_disk_users disk_users;
    int64_t collected_ms;            /* monotonic: its last garbage collection; 0: none */
    enum disk_level collected_level; /* of its disk then */
    struct agents_firewall firewall;
    struct agents_taken taken;
    struct agents_path_fault path_faults[NODE_PATH_FAULTS_MAX];
    size_t n_path_faults;
    struct agents_proxy proxy;
    struct agents_syslog syslog;
    struct ratelimit shares[AGENTS_SHARE__COUNT]; /* its rate limits */
    struct map crowded; /* tenants reported at their connection limit since crowded_ms */
    int64_t crowded_ms;
    struct map images;    /* tenant -> image usage in KiB, cast to a pointer */
    struct map denials;   /* task -> struct denials */
    struct map ipv4_only; /* task -> Ipv4OnlyPort.port, cast to a pointer */
    bool down_proposed;
    unsigned raised_after; /* sched.restores when it last raised the incarnation */
};

/* Returns the scheduler list in A. NULL: out of memory. */
typedef const Orlop__Members *(*agents_members_cb)(void *ctx, struct arena *a);

struct agents {
    struct sched *sched;
    agents_members_cb members; /* may be NULL */
    void *members_ctx;
    int64_t collect_due_ms;
    struct map by_node;   /* name -> struct agent */
    struct list sessions; /* least recently updated first */
    struct view_shared views;
    uint64_t counter;
    struct timer tick;
    int64_t round_ms;    /* when waiting sessions are served; 0: none waits */
    struct timer rounds; /* runs while sessions wait for updates */
    int64_t began_ms, tick_due_ms;
    int64_t held_ms; /* start of a mass timeout, or 0 */
    bool closing;
};

struct agent *agents__find_or_create(struct agents *a, const char *node); /* created on demand */
/* Whether P is a worker node, which is not trusted beyond its own containers. */
bool agents__is_worker(const struct agents *a, const struct bus_peer *p);
/* Charges a message of LEN bytes to P's rate limit WHAT. False: over the limit. */
bool agents_within_rate(struct agents *a, const struct bus_peer *p, enum agents_share what,
                        size_t len);
/* False: the node is fenced, or lags so much that it may be marked down when a lease granted now expires. */
bool agents__may_renew_lease(const struct agent *g, int64_t now);
/* Restarts all leases. */
void agents__reset_lease_timers(struct agents *a);

#endif
