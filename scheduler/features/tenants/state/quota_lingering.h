// SPDX-License-Identifier: Apache-2.0
/* Quota usage of containers that linger beyond a tenant's desired state, such as those that are slow to stop or that
 * serve after a failed update. Pure; event loop only.
 * So that a tenant at its quota can update, each replica has an allowance of three containers: the newest, one
 * serving and one stopping. Only their excess over the desired size counts, for disk even after they exit. An exited
 * one-off's files and logs count until it is removed. Containers on nodes that are down do not count. */
#ifndef ORLOP_SCHEDULER_FEATURES_TENANTS_STATE_QUOTA_LINGERING_H
#define ORLOP_SCHEDULER_FEATURES_TENANTS_STATE_QUOTA_LINGERING_H

#include "scheduler/state/state.h"

struct quota_lingering {
    uint64_t tasks, cpu_millis, memory_bytes, disk_bytes;
    uint64_t sandbox_cpu_millis, sandbox_memory_bytes; /* the part of sandboxes that have ended */
    const struct task *one;                            /* an example, or NULL */
    size_t n;
    const struct task *ended;  /* the oldest exited one-off that still has files, or NULL */
    const struct task *larger; /* a task with more disk than now desired, or NULL */
};

/* NEXT (may be NULL) replaces the app of its name; the containers that it replaces count only from the next change.
 * PILES: count only containers beyond a replica's allowance. */
void quota_lingering(const struct state *s, const char *tenant, const Orlop__App *next, bool piles,
                     struct quota_lingering *ret);

/* Whether T belongs to a tenant, and older containers use up its replica's allowance. */
bool quota_lingering_replica_is_full(const struct task *t);

/* Counts the extra ports that TENANT's updates reserve for a rollback. NEXT as above. */
uint64_t quota_lingering_ports(const struct state *s, const char *tenant, const Orlop__App *next);

/* The disk usage of SVC, if it is an exited one-off. */
uint64_t quota_lingering_oneoff_disk_bytes(const struct service *svc);

#endif
