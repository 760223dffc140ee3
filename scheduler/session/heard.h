// SPDX-License-Identifier: Apache-2.0
/* scheduler/session/heard.h - what this process has heard of each node, and its lease. Nothing of it is in the log.
 *
 * Thread   [loop].
 */
#ifndef ORLOP_SCHEDULER_SESSION_HEARD_H
#define ORLOP_SCHEDULER_SESSION_HEARD_H

#include "runtime/base/disk.h"
#include "scheduler/core/sched.h"
#include "scheduler/state/shares.h"
#include "view_shared.h"

struct session;

enum {
    AGENTS_LEASE_MS = 5000,
    AGENTS_COLD_MS = 30000, /* power is back: not all machines boot as fast */
    AGENTS_TICK_MS = 1000,
    AGENTS_VIEW_LAG_MS = 30000, /* it is heard, but has not applied what is that old: made down */
    AGENTS_HOLD_MS = 30000,     /* many silent at once may be our own silence */
    AGENTS_RETURN_MS = 30000,   /* for a node that comes back to end what runs elsewhere now */
};

/* What a plain node may take of the loop and the log; heard.c has how much. Apart, so that a copy of its machine which
 * says Hello in vain, or images that it lacks, do not end its session. */
enum agents_share {
    AGENTS_SHARE_MESSAGES = 1, /* of its sessions */
    AGENTS_SHARE_VIEWS,        /* Hello and Resync: all of its view is made anew */
    AGENTS_SHARE_REQUESTS,
    AGENTS_SHARE_CONTAINERS, /* what they ask by docker.sock */
    AGENTS_SHARE__COUNT,
};

/* What closes a node's published ports to other machines. */
struct agents_firewall {
    char name[16];     /* "" = nothing does */
    char command[192]; /* opens PORT/PROTOCOL */
    uint32_t open[256];
    size_t n_open;
};

/* Published ports that programs of a node's machine have. */
struct agents_taken {
    struct {
        uint32_t protocol, port;
    } ports[32];
    size_t n;
};

/* ProxyStatus. */
struct agents_proxy {
    uint64_t idx;
    char fault[ERR_TEXT_MAX];
};

/* Since when a node owes the acknowledgement of IDX. One that always has more to do is busy, not stuck; one that only
 * creeps is: all others wait for it. */
struct agents_lag {
    int64_t since_ms; /* 0: nothing to apply */
    uint64_t idx;
};
bool agents_is_stuck(struct agents_lag *lag, uint64_t acked_idx, uint64_t newest_idx,
                     int64_t now_ms);

struct agent { /* a node as far as we hear of it */
    char name[64];
    struct session *session;
    int64_t heard_ms; /* monotonic */
    bool seen;        /* it has said Hello since this process began */
    struct agents_lag lag;
    uint64_t acked_idx; /* it never goes back, whatever a later session says */
    uint32_t cpu_permille;
    uint64_t memory_used_bytes;
    struct disk_space disk;
    bool clock_known; /* these three as in struct agents_info */
    int64_t clock_skew_ms, cert_until_s;
    int64_t collect_due_ms; /* monotonic: no garbage collection before then */
    struct agents_firewall firewall;
    struct agents_taken taken;
    struct agents_proxy proxy;
    struct shares_requests shares[AGENTS_SHARE__COUNT];
    struct map crowded; /* tenants of which it has said so since crowded_ms */
    int64_t crowded_ms;
    struct map images; /* tenant -> what its images take there: KiB, in the place of a pointer */
    bool down_proposed;
    unsigned raised_after; /* so many restores the incarnation was raised for it */
};

/* Who the schedulers are, in A. NULL: no memory. */
typedef const Orlop__Members *(*agents_members_cb)(void *ctx, struct arena *a);

typedef void (*agents_collect_cb)(struct sched *s, const char *node);

struct agents {
    struct sched *sched;
    agents_members_cb members; /* NULL: nobody knows of any */
    void *members_ctx;
    agents_collect_cb collect; /* may be NULL */
    int64_t collect_due_ms;
    struct map by_node;   /* name -> struct agent */
    struct list sessions; /* who had a set last is last */
    struct view_shared views;
    uint64_t counter;
    uv_timer_t tick;
    int64_t round_ms;  /* from when those that wait are served; 0: none does */
    uv_timer_t rounds; /* some wait for their set */
    int64_t began_ms, tick_due_ms;
    int64_t held_ms; /* since when too many are silent; 0: they are not */
    bool closing;
};

struct agent *agents__agent(struct agents *a, const char *node); /* made if new */
/* P is a machine, and no scheduler's: who has taken it over must not have more than that machine. */
bool agents__is_plain(const struct agents *a, const struct bus_peer *p);
/* Has P room for one more of WHAT, of LEN bytes? */
bool agents_afford(struct agents *a, const struct bus_peer *p, enum agents_share what, size_t len);
/* False: it has been behind for so long that it may be called down once a lease given now is over. */
bool agents__keeps_lease(const struct agent *g, int64_t now);
/* All leases begin now. */
void agents__renew_all(struct agents *a);

#endif
