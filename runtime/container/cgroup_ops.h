// SPDX-License-Identifier: Apache-2.0
/* The v1 and v2 back ends of cgroup.c, run on the thread pool. In hybrid mode, v1 provides limits, usage and
 * devices, and v2 provides kill and CLONE_INTO_CGROUP. */
#ifndef ORLOP_CONTAINER_CGROUP_OPS_H
#define ORLOP_CONTAINER_CGROUP_OPS_H

#include "cgroup_tree.h"

struct cgroup_id {
    const struct cgroup_forest *forest;
    const char *parent, *name;
};

struct cgroup_ops {
    /* LIMITS NULL: only the directory (the v2 half of a hybrid). */
    int (*make)(const struct cgroup_id *id, const struct cgroup_limits *limits, struct err *err);
    int (*limit)(const struct cgroup_id *id, const struct cgroup_limits *limits, struct err *err);
    int (*usage)(const struct cgroup_id *id, struct cgroup_usage *ret);
    int (*kill)(const struct cgroup_id *id, struct err *err);
    int (*remove)(const struct cgroup_id *id, struct err *err);
};
extern const struct cgroup_ops cgroup__v1_ops, cgroup__v2_ops;

/* Make NAME below DIR; an old one without processes is replaced. Returns its descriptor. */
must_use int cgroup__make_dir(int dir, const char *name, struct err *err);
must_use int cgroup__write(int dir, const char *file, struct err *err, const char *fmt, ...)
    printf_like(4, 5);
must_use int cgroup__cpuset(int dir, const char *cpus, struct err *err);
/* Best-effort write: errors are ignored. */
void cgroup__try_write(int dir, const char *file, const char *text);
must_use int cgroup__read_u64(int dir, const char *file, uint64_t *ret);
/* "KEY N" lines, as memory.events has them. */
must_use int cgroup__read_key(int dir, const char *file, const char *key, uint64_t *ret);

/* Remove NAME below DIR and all below it; EMPTY is called on each directory before. */
must_use int cgroup__remove_tree(int dir, const char *name, void (*empty)(int dir),
                                 struct err *err);
/* Counts the processes in and below DIR, calling EACH (optional) for each. */
must_use int cgroup__each_process(int dir, void (*each)(pid_t pid, void *arg), void *arg,
                                  size_t *ret_n);

/* Wait a moment for the kernel; false = the deadline has passed. */
bool cgroup__pause(int64_t deadline_mono_ms);

must_use int cgroup__v1_freeze(const struct cgroup_id *id, bool frozen, struct err *err);
must_use int cgroup__v2_freeze(const struct cgroup_id *id, bool frozen, struct err *err);
void cgroup__v1_thaw(const struct cgroup_id *id);

/* cgroup_group.c. NAME: "@GROUP", below the directory PARENT. */
must_use int cgroup__group_open_or_create(int parent, const char *name,
                                          struct err *err); /* creates it if missing */
/* Recomputes the group's weight, PID limit and, with MEMORY, memory limits. Removes an empty group. */
must_use int cgroup__group_update_or_remove(int parent, const char *name, bool memory,
                                            struct err *err);

/* cgroup_devices.c */
must_use int cgroup__v1_devices(int dir, const struct cgroup_device *more, size_t n,
                                struct err *err);
must_use int cgroup__bpf_devices(int dir, const struct cgroup_device *more, size_t n,
                                 struct err *err);

/* Returns LIMIT, or a default that contains a fork bomb. */
uint64_t cgroup__pids(uint64_t limit);
/* Sets the combined PID limit of all containers on their common PARENT. */
must_use int cgroup__limit_all_pids(int parent, struct err *err);
/* Limits DIR to PARTS/OF of the node's PIDs, if it has the pids controller. */
must_use int cgroup__share_pids(int dir, unsigned parts, unsigned of, struct err *err);
/* Returns CPU shares in v1 units: 1024 = one core, 0 = the default. */
uint64_t cgroup__shares(const struct cgroup_limits *l);
unsigned long long cgroup__v2_weight(uint64_t shares);

/* Sums the numbers that directly follow KEY in TEXT. */
uint64_t cgroup__sum_key_values(const char *text, const char *key);

/* cgroup_io.c: weights and rates of block devices. */
static inline bool cgroup__has_io(const struct cgroup_limits *l) {
    return l->io_weight || l->n_rates;
}
must_use int cgroup__v1_io(int dir, const struct cgroup_limits *l, struct err *err);
must_use int cgroup__v2_io(int dir, const struct cgroup_limits *l, struct err *err);

#endif
