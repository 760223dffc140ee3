// SPDX-License-Identifier: Apache-2.0
/* Tenant quota checks. Pure; event loop only. Compose keys forbidden to tenants are in proto/validate/check_service.c.
 * Usage is the desired state (limits times replicas, and unfinished one-offs) plus containers that linger on nodes
 * (quota_lingering.h). A change that enlarges nothing need not wait for those, so a tenant at its quota can still update.
 * Stopped replicas use no CPU or memory (quota_stopped.h). */
#ifndef ORLOP_SCHEDULER_FEATURES_TENANTS_STATE_QUOTA_H
#define ORLOP_SCHEDULER_FEATURES_TENANTS_STATE_QUOTA_H

#include "scheduler/state/policy.h"

enum { QUOTA_APPS_MAX = 100, QUOTA_NETWORKS_MAX = 128 }; /* fixed limits for every tenant */
static_assert(QUOTA_NETWORKS_MAX >= QUOTA_APPS_MAX, "each app needs its default network");
/* The limit of networks under the state version RULES. */
unsigned quota_networks_max(uint32_t rules);
/* Limit on routes times replicas. Each costs two proxy commands, which delay all other routes. */
enum { QUOTA_ROUTED_MAX = 2048 };

struct quota_use {
    uint64_t cpu_millis, memory_bytes, disk_bytes, tasks, volumes, ports, networks, apps, routed;
};

/* Sums the desired state of TENANT's apps except BUT (may be NULL), without named volumes (quota_volumes.h). */
void quota_sum(const struct state *s, const char *tenant, const struct app *but,
               struct quota_use *ret);
/* Total usage, including named volumes and lingering containers. -ENOMEM. */
must_use int quota_total_usage(const struct state *s, const char *tenant, struct quota_use *ret);
/* The same, without the CPUs and memory of sandboxes that have ended and are being torn down. */
must_use int quota_billable_usage(const struct state *s, const char *tenant, struct quota_use *ret);

/* Checks that APP may replace OLD (may be NULL). REQUEST is the deployment, or NULL for scaling. -EDQUOT. */
must_use int quota_check(const struct state *s, const struct app *old, const Orlop__App *app,
                         const Orlop__AppApplyRequest *request, struct err *why);

/* Checks that stopped replicas may start. A restart of running ones passes even over quota. */
must_use int quota_check_start(const struct starting *what, struct err *why);

/* The amount by which TENANT exceeds its disk quota. -ENOMEM. */
must_use int quota_disk_excess(const struct state *s, const char *tenant, uint64_t *ret_bytes);

/* Whether T's containers exceed its quotas; also true when out of memory. Such a tenant can still update, and
 * replaced containers linger, so the planner checks this before a replica exceeds its allowance of containers. */
bool quota_is_exceeded(const struct state *s, const Orlop__Tenant *t);

/* Checks the one-off SERVICE, with revision P, in addition to A. For a job run, ended runs count as reclaimable. */
must_use int quota_check_run(const struct state *s, const struct app *a, const struct spec *p,
                             const char *service, struct err *why);

/* Checks NEXT together with the tenant's other swaps. A swap that creates nothing passes even over quota. */
must_use int quota_check_swap(const struct state *s, const Orlop__Swap *next, struct err *why);

/* Checks that T, which ended unassigned and is not counted yet, may get a root file system on N for a copy. Modifies
 * T temporarily. */
must_use int quota_check_ended_task_placement(const struct task *t, const struct node *n,
                                              struct err *why);

/* Checks the rollback of SVC's rolling update: the old definition at the current replica count. Modifies SVC
 * temporarily. */
must_use int quota_check_update_rollback(struct service *svc, struct err *why);

#endif
