// SPDX-License-Identifier: Apache-2.0
/* The agent's session with the leader (proto/schema/agent.proto). It sends Hello to every scheduler, and the newest Welcome
 * identifies the leader. It then stores the incarnation, sends Report, receives a full Wanted and sends Applied.
 * Deltas, heartbeats and status batches follow. Pending messages are flags, sent when the stream is writable.
 * Event loop only. It owns the streams and borrows the connections. The session fails if more than
 * SESSION_WANTED_BYTES of assignments await storage. Statuses are batched, with the latest per task. One tenant gets
 * an eighth of a worker node's status rate limit, and all tenants half. */
#ifndef ORLOP_AGENT_SESSION_SESSION_H
#define ORLOP_AGENT_SESSION_SESSION_H

#include "agent/core/core.h"
#include "proto/base/cidr.h"
#include "proto/base/disk.h"
#include "proto/base/host_subnets.h"

struct afirewall;
struct asession;
struct aview;
struct bus_conn;

enum {
    SESSION_HEARTBEAT_MS = 1000,
    SESSION_BATCH_MS = 50, /* batching delay for "preparing" and "starting" */
    SESSION_REOPEN_MS = 1000,
    SESSION_WANTED_BYTES = 64 << 20,
    SESSION_LINKS_MAX = 16,
};

struct asession_ops {
    /* Optional. Receives the scheduler member list; M is borrowed. */
    void (*members)(void *ctx, const Orlop__Members *m);
    /* Optional. The heartbeat sent at SENT_MS (CLOCK_BOOTTIME) was acknowledged. LEASE: other nodes can take over
     * this node's tasks. Called only once the session's assignment is stored. */
    void (*answered)(void *ctx, int64_t sent_ms, bool lease);
    /* Optional. Called on each heartbeat response while the cluster has tenants. */
    void (*tenants)(void *ctx);
    /* May be NULL. As agent_images_tenant_usage. */
    Orlop__ImageUse *(*image_use)(void *ctx, uint64_t *ret_serial);
    /* May be NULL. As anonymous_watch_update_task_status. */
    void (*report_anonymous)(void *ctx, const struct task *t, Orlop__TaskStatus *status);
    /* May be NULL. As daemon_probes_add_to_status. */
    void (*report_daemons)(void *ctx, const struct task *t, Orlop__TaskStatus *status);
    /* May be NULL. As identity_watch_report. */
    Orlop__VolumeReport *(*volumes)(void *ctx);
    /* May be NULL. As memory_watch_report. */
    Orlop__MemoryShortage *(*memory)(void *ctx);
    /* May be NULL. As syslog_forward_report. */
    Orlop__SyslogReport *(*syslog)(void *ctx);
    /* May be NULL. Sets the fields about garbage collection and a stalled disk, and updates the core's limits. */
    void (*storage)(void *ctx, Orlop__Heartbeat *h);
    /* May be NULL. As aroutes_status. */
    Orlop__ProxyStatus *(*proxy)(void *ctx);
    int (*disk)(struct core *c, struct disk_space *ret); /* for each heartbeat; may be NULL */
};

/* Heartbeats include the status of FIREWALL, which may be NULL. OPS is borrowed. */
must_use int asession_new(struct core *core, struct aview *view, struct afirewall *firewall,
                          const struct asession_ops *ops, void *ctx, struct asession **ret);
void asession_conn_up(struct asession *s, struct bus_conn *c);
void asession_conn_down(struct asession *s, struct bus_conn *c); /* harmless when it was not up */
void asession_queue_task_status(struct asession *s, struct task *t); /* queues T's changed status */
void asession_applied(struct asession *s, uint64_t idx);
/* Rescans the host's addresses and IP routes, and sends a new Hello if they changed. */
void asession_rescan_host_network(struct asession *s);
void asession_heartbeat(struct asession *s);        /* sends one immediately */
void asession_open_due_streams(struct asession *s); /* retries a deferred Hello */
/* Returns the connection to the leader, or NULL. */
struct bus_conn *asession_leader_conn(const struct asession *s);
void asession_close(struct asession *s);

/* inventory.c: the node's resources. */

/* The host's IPv4 addresses, except those on Orlop's interfaces. */
enum { INVENTORY_ADDRESSES_MAX = 64 };
struct inventory_addresses {
    uint32_t v[INVENTORY_ADDRESSES_MAX];
    struct cidr v6[INVENTORY_ADDRESSES_MAX];
    size_t n, n6;
    bool ipv6_enabled;
    bool more; /* the list is truncated */
};
void inventory_addresses(struct inventory_addresses *ret); /* [any]; may wait for the kernel */
struct inventory_net {
    struct host_subnets reaches; /* address ranges that the host has IP routes to */
    struct inventory_addresses addresses;
};
/* Strings are in the arena. */
must_use int inventory_fill(struct arena *a, const struct inventory_net *net,
                            Orlop__Inventory *ret);
void inventory_read_memory(uint64_t *ret_total, uint64_t *ret_available); /* zeros: unknown */
uint64_t inventory_memory_used(void);
/* CPU in use since the last call, per mille of all. */
uint32_t inventory_cpu_permille(void);

#endif
