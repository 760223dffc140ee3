// SPDX-License-Identifier: Apache-2.0
/* Record types of the agent's store. */
#ifndef ORLOP_AGENT_STORE_ENTRIES_H
#define ORLOP_AGENT_STORE_ENTRIES_H

#include <stdint.h>

#include "agent.pb-c.h"
#include "agent/store/proxy.h"
#include "proto/base/host.h"
#include "proto/codec/arena.h"
#include "proto/model/node_path.h"
#include "proto/model/pools.h"
#include "proto/model/tenant.h"

enum {
    ASTORE_ID_BYTES = 16,
    ASTORE_BOOT_ID_MAX = 64,
    ASTORE_NODE_MAX = 64,
    ASTORE_DAMAGE_MAX = 256
};

/* Address limits per tenant and for all tenants: 1/8 and 3/4 of NET__LOCAL_MAX. Removing addresses of secondary
 * networks takes the kernel quadratic time and blocks all network changes. */
enum { ASTORE_TENANT_ADDRESSES = 4096, ASTORE_TENANTS_ADDRESSES = 24576 };

/* A task's last attempt in any boot, from the attempts file. */
struct astore_attempt {
    uint64_t boot; /* 0: none yet */
    uint32_t attempt, restarts, failures;
    Orlop__Health health;
    bool halted, frozen; /* stopped by a node shutdown; paused */
    uint32_t signals;
};

/* An assigned task, or the tombstone of one that is not deleted yet. */
struct astore_task {
    const char *id;
    struct tenant_id owner;
    /* Valid until the task is deleted, even if replaced. Its `sandbox` changes in place, so only the loop reads that. */
    const Orlop__TaskSpec *spec;
    bool amended;     /* updated in place; limits or networks may differ */
    Orlop__Want want; /* current; spec has the original want, orders and revision */
    uint64_t revision;
    Orlop__TaskOrders orders;     /* user requests such as kill, pause and signals */
    uint64_t accept_boot;         /* if older than the current boot, a reboot ended its processes */
    bool in_set;                  /* the leader still assigns it to this node */
    bool beyond_share;            /* exceeded the tenant address limits on arrival */
    const Orlop__TaskStatus *end; /* final state, NULL = none yet */
    struct astore_attempt last;
    struct arena arena;
    struct arena end_arena;
};

/* Such a task gets no addresses and does not start. Started tasks are exempt, regardless of load order. */
static inline bool astore_task_has_no_room(const struct astore_task *t) {
    return t->beyond_share && !t->last.boot;
}

/* A network, service or peer of the view, or a fact (a one-shot service's completion). */
struct astore_object {
    struct arena arena;
    void *message;   /* ViewNetwork, ViewService, ViewPeer, ViewFact, ViewRouteName */
    uint64_t serial; /* of a service: astore_info.services_stored once it was stored */
    unsigned held;   /* references besides the table's */
    bool dropped;    /* no longer in the table; the last release frees it */
};
/* Keeps O valid and unchanged until released, even if the table replaces it. */
void astore_hold(struct astore_object *o);
void astore_release(struct astore_object *o);

struct astore_info {
    bool amended; /* some task has astore_task.amended set */
    uint8_t id[ASTORE_ID_BYTES];
    char node[ASTORE_NODE_MAX];
    bool is_new; /* created by this astore_open */
    uint64_t boot;
    bool new_boot; /* this astore_open incremented `boot` */
    char boot_id[ASTORE_BOOT_ID_MAX];
    uint64_t inc, idx;      /* cluster incarnation; version of the stored assignment */
    uint32_t number;        /* node number in the cluster; 0: standalone */
    struct host_ip address; /* advertised address */
    struct node_nat nat;
    struct pools pools; /* of the cluster */
    struct astore_proxy proxy;
    uint64_t services_stored, services_dropped; /* counted since the store was opened */
    uint64_t torn_bytes;                        /* size of a torn write discarded at open */
    char damage[ASTORE_DAMAGE_MAX];             /* description of damage found at open, or "" */
};

#endif
