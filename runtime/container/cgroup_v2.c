// SPDX-License-Identifier: Apache-2.0
/* cgroup v2. The parent never holds a process and enables its controllers immediately, so that a systemd reload
 * cannot disable them at the root. */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cgroup_ops.h"
#include "proto/base/clock.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"

enum { PERIOD_US = 100000, QUOTA_MIN_US = 1000, KILL_PATIENCE_MS = 10000, RECLAIM_MIN = 256 << 10 };

/* --- make --- */

static bool has_word(const char *text, const char *word) {
    size_t len = strlen(word);
    for (const char *p = text; *p;) {
        size_t n = strcspn(p, " \n");
        if (n == len && memcmp(p, word, n) == 0) return true;
        p += n + strspn(p + n, " \n");
    }
    return false;
}

/* Those that count, always: also for tasks without limits. */
static int enable(int dir, const char *available, const struct cgroup_limits *l, struct err *err) {
    const struct {
        const char *name;
        bool wanted;
    } controllers[] = {{"cpu", true},
                       {"memory", true},
                       {"pids", true},
                       {"io", true},
                       {"cpuset", l->cpuset != NULL}};
    auto_free char *on = NULL;
    int r = fd_read_file(dir, "cgroup.subtree_control", 4096, &on, NULL);
    if (r < 0) return err_set(err, r, "cannot read cgroup.subtree_control");
    for (size_t i = 0; i < array_len(controllers); i++) {
        const char *name = controllers[i].name;
        if (!controllers[i].wanted || !has_word(available, name) || has_word(on, name)) continue;
        r = cgroup__write(dir, "cgroup.subtree_control", err, "+%s", name);
        if (r == -EBUSY)
            return err_say(err, r,
                           "cannot enable the %s controller: the root cgroup contains processes",
                           name);
        if (r < 0) return r;
    }
    return 0;
}

/* The directory right above it. LIMITS NULL: no controllers. */
static int open_parent(const struct cgroup_id *id, const struct cgroup_limits *limits,
                       struct err *err) {
    const struct cgroup_tree *t = &id->forest->v2;
    auto_fd int top = cgroup__open(id->forest, t, NULL, NULL);
    if (top < 0) return err_set(err, top, "cannot open %s", t->path);
    auto_free char *available = NULL;
    int r = limits ? fd_read_file(top, "cgroup.controllers", 4096, &available, NULL) : 0;
    if (r < 0) return err_set(err, r, "cannot read cgroup.controllers");
    if (limits && (r = enable(top, available, limits, err)) < 0) return r;
    if (mkdirat(top, id->parent, 0755) < 0 && errno != EEXIST)
        return err_set(err, -errno, "cannot make %s/%s", t->path, id->parent);
    auto_fd int parent = cgroup__open(id->forest, t, id->parent, NULL);
    if (parent < 0) return err_set(err, parent, "cannot open %s/%s", t->path, id->parent);
    if (limits && (r = enable(parent, available, limits, err)) < 0) return r;
    if (limits && (r = cgroup__limit_all_pids(parent, err)) < 0) return r;
    if (!cgroup__group(id->name)) return steal_fd(&parent);
    auto_fd int group = cgroup__group_open_or_create(parent, cgroup__group(id->name), err);
    if (group >= 0 && limits && (r = enable(group, available, limits, err)) < 0) return r;
    return steal_fd(&group);
}

static int check_controllers(int parent, const struct cgroup_limits *l, struct err *err) {
    const struct {
        const char *controller, *what;
        bool wanted;
    } needs[] = {
        {"memory", "the memory limit", l->memory_bytes || l->memory_reservation_bytes},
        {"cpu", "the CPU limit", l->cpu_millis || cgroup__shares(l)},
        {"pids", "the process limit", l->pids > 0},
        {"cpuset", "the cpuset", l->cpuset != NULL},
        {"io", "the block I/O limits", cgroup__has_io(l)},
    };
    auto_free char *on = NULL;
    int r = fd_read_file(parent, "cgroup.subtree_control", 4096, &on, NULL);
    if (r < 0) return err_set(err, r, "cannot read cgroup.subtree_control");
    for (size_t i = 0; i < array_len(needs); i++)
        if (needs[i].wanted && !has_word(on, needs[i].controller))
            return err_say(err, -ENOTSUP, "cannot apply %s: this cgroup tree has no %s controller",
                           needs[i].what, needs[i].controller);
    return 0;
}

/* As much swap again, the usual default; kernels without swap lack the file. */
static int limit_swap(int dir, const struct cgroup_limits *l, struct err *err) {
    unsigned long long max = l->memory_bytes;
    if (faccessat(dir, "memory.swap.max", F_OK, 0) < 0) return 0;
    if (l->memory_swap_bytes < 0) return cgroup__write(dir, "memory.swap.max", err, "max");
    if (l->memory_swap_bytes) max = (unsigned long long) l->memory_swap_bytes - max;
    return cgroup__write(dir, "memory.swap.max", err, "%llu", max);
}

static int limit_memory(int dir, const struct cgroup_limits *l, struct err *err) {
    unsigned long long max = l->memory_bytes;
    int r = max ? cgroup__write(dir, "memory.max", err, "%llu", max) : 0;
    if (r == 0 && max) r = limit_swap(dir, l, err);
    if (r == 0 && l->memory_reservation_bytes)
        r = cgroup__write(dir, "memory.low", err, "%llu",
                          (unsigned long long) l->memory_reservation_bytes);
    return r;
}

/* As the kernel itself reckons: the usual 1024 shares are the usual weight of 100, which all have that say nothing. */
unsigned long long cgroup__v2_weight(uint64_t shares) {
    enum { MIN = 1, MAX = 10000 };
    uint64_t weight = (shares * 100 + 512) / 1024;
    return weight < MIN ? MIN : weight > MAX ? MAX : weight;
}

static int set_limits(int dir, const struct cgroup_limits *l, struct err *err) {
    int r = limit_memory(dir, l, err);
    unsigned long long quota = l->cpu_millis * PERIOD_US / 1000;
    if (l->cpu_millis && quota < QUOTA_MIN_US) quota = QUOTA_MIN_US;
    if (r == 0 && quota) r = cgroup__write(dir, "cpu.max", err, "%llu %d", quota, PERIOD_US);
    unsigned long long shares = cgroup__shares(l);
    if (r == 0 && shares)
        r = cgroup__write(dir, "cpu.weight", err, "%llu", cgroup__v2_weight(shares));
    if (r == 0 && l->cpuset) r = cgroup__cpuset(dir, l->cpuset, err);
    if (r == 0) r = cgroup__v2_io(dir, l, err);
    if (r == 0 && faccessat(dir, "pids.max", F_OK, 0) == 0)
        r = cgroup__write(dir, "pids.max", err, "%llu", (unsigned long long) cgroup__pids(l->pids));
    return r;
}

static int v2_make(const struct cgroup_id *id, const struct cgroup_limits *limits,
                   struct err *err) {
    auto_fd int parent = open_parent(id, limits, err);
    if (parent < 0) return parent;
    int r = limits ? check_controllers(parent, limits, err) : 0;
    if (r < 0) return r;
    char leaf[CGROUP_PLACE_MAX];
    auto_fd int dir = cgroup__make_dir(parent, cgroup__leaf(id->name, leaf), err);
    if (dir < 0) return dir;
    if (limits) r = set_limits(dir, limits, err);
    if (r == 0 && !cgroup__v1_with(id->forest, "devices"))
        r = cgroup__bpf_devices(dir, limits ? limits->devices : NULL,
                                limits ? limits->n_devices : 0, err);
    return r;
}

static int v2_limit(const struct cgroup_id *id, const struct cgroup_limits *l, struct err *err) {
    auto_fd int parent = open_parent(id, l, err);
    int r = parent < 0 ? parent : check_controllers(parent, l, err);
    if (r < 0) return r;
    auto_fd int dir = cgroup__open(id->forest, &id->forest->v2, id->parent, id->name);
    return dir < 0 ? err_set(err, dir, "cannot open the container's cgroup")
                   : set_limits(dir, l, err);
}

/* --- usage --- */

static int missing_is_none(int r) {
    return r == -ENOENT ? 0 : r; /* the controller is not enabled here */
}

static int v2_usage(const struct cgroup_id *id, struct cgroup_usage *ret) {
    auto_fd int dir = cgroup__open(id->forest, &id->forest->v2, id->parent, id->name);
    if (dir < 0) return dir;
    uint64_t cache;
    int r = missing_is_none(cgroup__read_u64(dir, "memory.current", &ret->memory_bytes));
    if (r == 0 && cgroup__read_key(dir, "memory.stat", "inactive_file", &cache) == 0)
        ret->memory_bytes -= cache < ret->memory_bytes ? cache : ret->memory_bytes;
    if (r == 0)
        r = missing_is_none(cgroup__read_key(dir, "memory.events", "oom_kill", &ret->oom_kills));
    if (r == 0)
        r = missing_is_none(cgroup__read_key(dir, "cpu.stat", "usage_usec", &ret->cpu_usec));
    if (r == 0) r = missing_is_none(cgroup__read_u64(dir, "pids.current", &ret->pids));
    return r;
}

/* --- freeze, kill, remove --- */

/* By the flags in its stat file: any process can take a kernel thread's name. */
static bool is_kernel_thread(const char *pid) {
    enum { FLAGS_FIELD = 7, KTHREAD_FLAG = 0x00200000 }; /* counted from the end of the name */
    char path[40];
    auto_free char *text = NULL;
    snprintf(path, sizeof path, "/proc/%.16s/stat", pid);
    const char *at =
        fd_read_file(AT_FDCWD, path, 4096, &text, NULL) < 0 ? NULL : strrchr(text, ')');
    for (int i = 0; at && i < FLAGS_FIELD; i++) at = strchr(at + 1, ' ');
    return at && strtoul(at, NULL, 10) & KTHREAD_FLAG;
}

/* Before Linux 6.12, KVM puts a kernel thread into QEMU's cgroup, which then never reports that it is frozen. Moves such
 * threads to the root, and returns true if there were any. Skips cgroups with more processes than a micro-VM can have. */
static bool evict_kernel_threads(const struct cgroup_id *id, int dir) {
    auto_free char *pids = NULL;
    auto_fd int top = cgroup__open(id->forest, &id->forest->v2, NULL, NULL);
    bool moved = false;
    if (top < 0 || fd_read_file(dir, "cgroup.procs", 2048, &pids, NULL) < 0) return false;
    for (char *rest = pids, *pid; (pid = strsep(&rest, "\n")) && *pid;)
        moved |= is_kernel_thread(pid) && fd_write_file(top, "cgroup.procs", pid) == 0;
    return moved;
}

static int set_frozen(int dir, bool frozen, struct err *err) {
    uint64_t is = 0;
    int r = cgroup__write(dir, "cgroup.freeze", err, "%d", frozen);
    if (r == 0 && (r = cgroup__read_key(dir, "cgroup.events", "frozen", &is)) < 0)
        err_set(err, r, "cannot read cgroup.events");
    return r < 0 ? r : (is != 0) == frozen;
}

int cgroup__v2_freeze(const struct cgroup_id *id, bool frozen, struct err *err) {
    auto_fd int dir = cgroup__open(id->forest, &id->forest->v2, id->parent, id->name);
    if (dir < 0) return err_set(err, dir, "cannot open the cgroup directory");
    int r = set_frozen(dir, frozen, err);
    if (r != 0 || !frozen || !evict_kernel_threads(id, dir)) return r;
    r = set_frozen(dir, false, err); /* the kernel counts again only for a new request */
    return r < 0 ? r : set_frozen(dir, true, err);
}

static int wait_empty(int dir, struct err *err) {
    int64_t deadline = clock_mono_ms() + KILL_PATIENCE_MS;
    for (;;) {
        auto_fd int fd = openat(dir, "cgroup.events", O_RDONLY | O_CLOEXEC);
        uint64_t populated;
        int r = fd < 0 ? -errno : cgroup__read_key(dir, "cgroup.events", "populated", &populated);
        if (r < 0) return err_set(err, r, "cannot read cgroup.events");
        if (populated == 0) return 0;
        int64_t left = deadline - clock_mono_ms();
        if (left <= 0) return err_say(err, -ETIMEDOUT, "processes are left after SIGKILL");
        struct pollfd p = {.fd = fd, .events = POLLPRI};
        /* A change between open and read would not wake us: look again soon in any case. */
        (void) poll(&p, 1, left < 20 ? (int) left : 20);
    }
}

static int v2_kill(const struct cgroup_id *id, struct err *err) {
    auto_fd int dir = cgroup__open(id->forest, &id->forest->v2, id->parent, id->name);
    if (dir == -ENOENT) return 0;
    if (dir < 0) return err_set(err, dir, "cannot open the cgroup directory");
    int r = cgroup__write(dir, "cgroup.kill", err, "1");
    return r < 0 ? r : wait_empty(dir, err);
}

/* Page cache charged to a removed group keeps it in the kernel, unseen. The write answers EAGAIN
 * also when it did what it could. */
static void reclaim(int dir) {
    uint64_t bytes;
    if (cgroup__read_u64(dir, "memory.current", &bytes) < 0 || bytes < RECLAIM_MIN) return;
    char text[24];
    snprintf(text, sizeof text, "%llu", (unsigned long long) bytes);
    cgroup__try_write(dir, "memory.reclaim", text);
}

static int v2_remove(const struct cgroup_id *id, struct err *err) {
    char leaf[CGROUP_PLACE_MAX];
    auto_fd int parent =
        cgroup__open(id->forest, &id->forest->v2, id->parent, cgroup__group(id->name));
    if (parent == -ENOENT) return 0;
    if (parent < 0) return err_set(err, parent, "cannot open the parent cgroup");
    return cgroup__remove_tree(parent, cgroup__leaf(id->name, leaf), reclaim, err);
}

const struct cgroup_ops cgroup__v2_ops = {
    .make = v2_make, .limit = v2_limit, .usage = v2_usage, .kill = v2_kill, .remove = v2_remove};
