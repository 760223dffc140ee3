// SPDX-License-Identifier: Apache-2.0
/* agent/session/session.h - the standing conversation with the scheduler that leads (proto/agent.proto).
 *
 * Role     Hello to every scheduler; who leads says Welcome, and the newest Welcome is the session.
 *          Then (inc stored) -> Report -> Wanted full -> Applied; then deltas, heartbeats, status
 *          batches, Committed, resync. Level-triggered: what is due is a flag, sent when the stream
 *          takes it.
 * Thread   [loop]
 * Owns     a SESSION stream on each connection that it is given; received sets until they are
 *          stored. The connections are their maker's.
 * Limits   SESSION_LINKS_MAX connections; SESSION_WANTED_BYTES of sets waiting to be stored (the
 *          session ends above); statuses of one loop turn go as one batch, the newest of each task.
 *          Those of a tenant take an eighth of what a plain node may say, those of all tenants half.
 */
#ifndef ORLOP_AGENT_SESSION_SESSION_H
#define ORLOP_AGENT_SESSION_SESSION_H

#include "agent/core/core.h"
#include "runtime/base/disk.h"
#include "runtime/base/reach.h"

struct afirewall;
struct asession;
struct aview;
struct bus_conn;

enum {
    SESSION_HEARTBEAT_MS = 1000,
    SESSION_UNDER_WAY_MS = 50, /* "preparing", "starting" wait so long for company */
    SESSION_REOPEN_MS = 1000,
    SESSION_WANTED_BYTES = 64 << 20,
    SESSION_LINKS_MAX = 16,
};

struct asession_ops {
    /* Who the schedulers are has been heard: M is borrowed. NULL allowed. */
    void (*members)(void *ctx, const Orlop__Members *m);
    /* The heartbeat that was sent at SENT_MS (CLOCK_BOOTTIME) was answered. LEASE: there are other machines,
     * which run our tasks when we are not heard. Only once the session's set is stored. NULL allowed. */
    void (*answered)(void *ctx, int64_t sent_ms, bool lease);
    /* May be NULL. With each answer to a heartbeat, while the cluster has tenants. */
    void (*tenants)(void *ctx);
    /* May be NULL. As agent_images_use. */
    Orlop__ImageUse *(*image_use)(void *ctx, uint64_t *ret_serial);
    /* May be NULL. As aroutes_status. */
    Orlop__ProxyStatus *(*proxy)(void *ctx);
    int (*disk)(struct core *c, struct disk_space *ret); /* for each heartbeat; may be NULL */
};

/* FIREWALL: its news go with the heartbeats; NULL = none. OPS is kept. */
must_use int asession_new(struct core *core, struct aview *view, struct afirewall *firewall,
                          const struct asession_ops *ops, void *ctx, struct asession **ret);
void asession_conn_up(struct asession *s, struct bus_conn *c);
void asession_conn_down(struct asession *s, struct bus_conn *c); /* harmless when it was not up */
void asession_status(struct asession *s, struct task *t);        /* it has changed */
void asession_applied(struct asession *s, uint64_t idx);
/* This machine may have other addresses than it has said, or reach others: a new Hello tells it, if that is so. */
void asession_reaches(struct asession *s);
void asession_heartbeat(struct asession *s); /* now: it has news */
void asession_look(struct asession *s);      /* something that Hello waits for may have happened */
/* To who leads, for requests; NULL: nobody is known to. */
struct bus_conn *asession_conn(const struct asession *s);
void asession_close(struct asession *s);

/* inventory.c: what this machine has. */

/* IPv4 ones by which others may reach this machine: not those of our own devices. */
enum { INVENTORY_ADDRESSES_MAX = 64 };
struct inventory_addresses {
    uint32_t v[INVENTORY_ADDRESSES_MAX];
    size_t n;
    bool more; /* than there is room for */
};
void inventory_addresses(struct inventory_addresses *ret); /* [any]; may wait for the kernel */
struct inventory_net {
    struct reaches reaches;
    struct inventory_addresses addresses;
};
/* Strings are in the arena. */
must_use int inventory_fill(struct arena *a, const struct inventory_net *net,
                            Orlop__Inventory *ret);
uint64_t inventory_memory_used(void);
/* CPU in use since the last call, per mille of all. */
uint32_t inventory_cpu_permille(void);

#endif
