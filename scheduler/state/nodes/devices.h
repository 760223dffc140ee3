// SPDX-License-Identifier: Apache-2.0
/* Schedules CDI devices and generic resources. Pure; event loop only.
 *
 * A device request is shared: the node must have the device, and less used ones are preferred.
 * generic_resources are reserved: on each node, the reservations of a pool never exceed its size. A
 * pool is the devices of one CDI kind, or the count in the label "resource.KIND". The planner works
 * with counts, and apply chooses the devices when it assigns a task. */
#ifndef ORLOP_SCHEDULER_STATE_DEVICES_H
#define ORLOP_SCHEDULER_STATE_DEVICES_H

#include "scheduler/state/state.h"

struct task_devices {
    const struct task *task;
    struct task_devices *next; /* in node.device_users, while the task holds its resources */
    size_t n;
    const char *names[]; /* as TaskSpec.devices */
};

/* False for a node of an older release. Its tasks stay pinned to it, and get the first GPUs. */
bool devices_are_known(const struct node *n);
/* Whether N has all that DEF needs, regardless of other tasks. -ENOSPC. */
must_use int devices_check_present(const struct node *n, const Orlop__Service *def,
                                   struct err *why);

/* --- reservations ---------------------------------------------------------------------------- */

static inline bool devices_reserves(const Orlop__Service *def) {
    for (size_t i = 0; i < def->n_device_requests; i++)
        if (*def->device_requests[i]->resource) return true;
    return def->n_generic_resources > 0;
}

/* A list of the tasks that a plan adds to a node (BY 1), or removes from it (-1). */
struct planned_reservation {
    struct planned_reservation *next;
    const Orlop__Service *def;
    int32_t by;
};

/* Whether the reservations of DEF fit on N. PLANNED may be NULL. -ENOSPC. */
must_use int devices_check_free(const struct node *n, const Orlop__Service *def,
                                const struct planned_reservation *planned, struct err *why);

/* --- the preference for free GPUs ------------------------------------------------------------ */

/* A GPU load counts single GPUs, plus GPU_LOAD_ALL for each request of all GPUs. */
enum { GPU_LOAD_ALL = 1 << 20, GPU_SHARING_MAX = 7 };
uint32_t devices_gpu_load(const Orlop__Service *def);
uint32_t devices_gpu_count(const struct node *n);

/* With how many others a container shares a GPU, if a node with N_GPUS has LOAD including its own. */
static inline uint32_t devices_gpu_sharing(uint32_t load, uint32_t n_gpus) {
    uint32_t uses = load % GPU_LOAD_ALL + load / GPU_LOAD_ALL * n_gpus;
    if (uses <= n_gpus || !n_gpus) return 0;
    return (uses - 1) / n_gpus < GPU_SHARING_MAX ? (uses - 1) / n_gpus : GPU_SHARING_MAX;
}

/* --- for apply and state_decode.c. Call the first two before state__assign_task_to_node(). -ENOMEM. -------- */

must_use int devices__choose(struct task *t, const struct node *n);
must_use int devices__set(struct task *t, const char *const *names, size_t n);
void devices__update_node_usage(struct node *n, const struct task *t, int sign);

#endif
