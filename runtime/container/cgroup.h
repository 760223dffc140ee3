// SPDX-License-Identifier: Apache-2.0
/* One interface to cgroup v1, v2 and hybrid hierarchies. The agent manages cgroups; the keeper only joins them. The
 * parent (paths.cgroup) is at the top of each hierarchy, whose file system type is checked before any write.
 * "NAME@GROUP" maps to PARENT/@GROUP/NAME. A group exists while it has members. Its memory limit is the sum of
 * theirs and also covers pages left by former members. It gets an eighth of the node's PIDs.
 * Usable from any thread, but cgroup_remove can block (RCU, force_empty): use the thread pool. */
#ifndef ORLOP_CONTAINER_CGROUP_H
#define ORLOP_CONTAINER_CGROUP_H

#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "proto/base/err.h"
#include "proto/model/limits.h"

enum cgroup_mode { CGROUP_MODE_NONE, CGROUP_MODE_V1, CGROUP_MODE_HYBRID, CGROUP_MODE_V2 };

/* A device allowed in addition to the defaults. */
struct cgroup_device {
    char type;          /* 'a' = any, 'b', 'c' */
    int major, minor;   /* -1 = any */
    const char *access; /* of "rwm" */
};

/* Per-device block I/O settings. */
enum cgroup_rate_kind {
    CGROUP_READ_BPS,
    CGROUP_WRITE_BPS,
    CGROUP_READ_IOPS,
    CGROUP_WRITE_IOPS,
    CGROUP_IO_WEIGHT, /* 10 to 1000 */
    CGROUP_RATE__COUNT,
};
struct cgroup_rate {
    enum cgroup_rate_kind kind;
    unsigned major, minor;
    uint64_t rate;
};

struct cgroup_limits { /* 0 = none */
    uint64_t memory_bytes;
    uint64_t memory_reservation_bytes;
    uint64_t cpu_millis;                   /* 1000 = one core */
    uint64_t cpu_weight_millis;            /* reservation -> shares */
    uint64_t cpu_shares;                   /* default 1024; overrides the reservation */
    const char *cpuset;                    /* "0-2,5" */
    int64_t memory_swap_bytes;             /* memory plus swap; -1 = unlimited */
    bool has_swappiness, oom_kill_disable; /* of no effect on v2 */
    bool counts_sockets;                   /* v1: limit socket buffers to a further memory_bytes */
    unsigned swappiness;
    unsigned io_weight; /* 10 to 1000 */
    const struct cgroup_rate *rates;
    size_t n_rates;
    uint64_t pids; /* 0 = DEFAULT_PIDS_PERCENT of the node's maximum, if supported */
    const struct cgroup_device *devices;
    size_t n_devices; /* at most LIMIT_DEVICES */
};

struct cgroup_usage {
    uint64_t memory_bytes;
    uint64_t cpu_usec;
    uint64_t pids;
    uint64_t oom_kills;
};

/* Further values for `orlop stats`; 0 if the controller is missing. */
struct cgroup_stats {
    uint64_t memory_limit_bytes; /* UINT64_MAX: none */
    uint64_t read_bytes, written_bytes;
};

enum cgroup_mode cgroup_mode(void); /* looked up once */
const char *cgroup_mode_name(enum cgroup_mode mode);

/* Creates PARENT/NAME in every hierarchy with LIMITS and the default devices. Fails cleanly if a required controller
 * is missing. Replaces an existing empty cgroup; -EBUSY if it has processes. */
must_use int cgroup_make(const char *parent, const char *name, const struct cgroup_limits *limits,
                         struct err *err);
bool cgroup_exists(const char *parent, const char *name);
/* Updates an existing cgroup. Devices and unset limits are unchanged. */
must_use int cgroup_limit(const char *parent, const char *name, const struct cgroup_limits *limits,
                          struct err *err);
must_use int cgroup_read_usage(const char *parent, const char *name, struct cgroup_usage *ret);

/* Updates one rate (not a weight); 0 removes the limit. */
must_use int cgroup_set_rate(const char *parent, const char *name, const struct cgroup_rate *rate,
                             struct err *err);

/* Calls EACH for every cgroup whose processes are all exiting. GROUP is "@GROUP" or "". */
void cgroup_each_exiting(const char *parent, void (*each)(const char *group, void *arg), void *arg);

must_use int cgroup_read_stats(const char *parent, const char *name, struct cgroup_stats *ret);

struct cgroup_memory {
    uint64_t used_bytes; /* without the page cache of files */
    enum {
        CGROUP_LIMIT_NOT_REACHED,
        CGROUP_LIMIT_REACHED, /* v1 does not tell whether reclaiming the cache was enough */
        CGROUP_LIMIT_CAUSED_OOM,
    } limit; /* the cgroup's own, at any time */
};
/* For these two, a NULL NAME is PARENT itself. */
must_use int cgroup_read_memory(const char *parent, const char *name, struct cgroup_memory *ret);
uint64_t cgroup_memory_limit(const char *parent,
                             const char *name); /* UINT64_MAX: none or unknown */

/* Calls EACH for every process, recursively. */
must_use int cgroup_list_processes(const char *parent, const char *name,
                                   void (*each)(pid_t pid, void *arg), void *arg);

/* Does not wait. Returns 1 when done, or 0 if the caller must poll again. */
must_use int cgroup_freeze(const char *parent, const char *name, bool frozen, struct err *err);

/* Returns the directory that has the freezer files. */
must_use int cgroup_open_freezer(const char *parent, const char *name);

/* Call after SIGKILL: with the v1 freezer, a process dies only once it is thawed. */
void cgroup_thaw(const char *parent, const char *name);

/* Sends SIGKILL to every process without waiting. Does nothing without a v2 hierarchy. */
void cgroup_signal_kill(const char *parent, const char *name);

/* Kills every process (v2: cgroup.kill; v1: repeatedly until none is left). */
must_use int cgroup_kill(const char *parent, const char *name, struct err *err);

/* Drops the page cache and removes the cgroup recursively. Succeeds if it is missing. */
must_use int cgroup_remove(const char *parent, const char *name, struct err *err);
must_use int cgroup_remove_parent(const char *parent, struct err *err); /* when the node stops */

/* Names below PARENT, for clean-up after a crash: *ret is a strv (see base/str.h). */
struct strv;
must_use int cgroup_list(const char *parent, struct strv *ret);

/* v2 and hybrid: directory fd for CLONE_INTO_CGROUP; -ENOENT where there is no v2 tree. */
must_use int cgroup_open_v2(const char *parent, const char *name);
/* Opens the current cgroup of PID, if within PARENT/NAME. A workload that manages cgroups moves its init into a
 * child, after which NAME cannot accept processes. */
must_use int cgroup_open_v2_of(pid_t pid, const char *parent, const char *name);
/* True if TEXT, from /proc/PID/cgroup, is in or below PARENT/NAME in any hierarchy. */
bool cgroup_text_is_within(const char *text, const char *parent, const char *name);

/* v1 and hybrid: descriptors of the `tasks` file of each v1 hierarchy; the child writes "0" to
 * each. Returns their number (at most CGROUP_JOIN_MAX), the caller closes them. */
enum { CGROUP_JOIN_MAX = 16 };
must_use int cgroup_open_tasks(const char *parent, const char *name,
                               int fds[static CGROUP_JOIN_MAX]);

#endif
