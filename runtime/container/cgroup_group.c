// SPDX-License-Identifier: Apache-2.0
/* Group cgroups (cgroup.h). A page stays charged to the cgroup that first touched it, and after that cgroup's
 * removal only to its ancestors. A group's limits are derived from its members' files. */
#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cgroup_ops.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"

/* The group is also charged for its members' cgroup metadata. The margin makes a member hit its own
 * limit first. */
enum { SPARE_BYTES = 4 << 20 };
/* A group gets an eighth of the node's PIDs. The limits of a few members could add up to all PIDs,
 * and then no container could fork. */
enum { PIDS_SHARES = 8 };
/* This value or more means no limit: v1 reports "unlimited" as a huge number. */
constexpr uint64_t NO_LIMIT = UINT64_C(1) << 62;

/* v1 requires the memory limit to be at most the memory+swap limit. The latter is listed twice, so
 * that it is raised first and lowered last. */
static const struct {
    const char *limit, *usage, *none;
} memory_files[] = {
    {"memory.memsw.limit_in_bytes", "memory.memsw.usage_in_bytes", "-1"},
    {"memory.limit_in_bytes", "memory.usage_in_bytes", "-1"},
    {"memory.memsw.limit_in_bytes", "memory.memsw.usage_in_bytes", "-1"},
    {"memory.kmem.tcp.limit_in_bytes", "memory.kmem.tcp.usage_in_bytes", "-1"},
    {"memory.max", "memory.current", "max"},
    {"memory.swap.max", "memory.swap.current", "max"},
};

static const struct {
    const char *name;
    uint64_t max;
} weight_files[] = {{"cpu.shares", 262144}, {"cpu.weight", 10000}};

static uint64_t min_u64(uint64_t a, uint64_t b) {
    return a < b ? a : b;
}

static int read_value_or_no_limit(int dir, const char *file, uint64_t *ret) {
    *ret = NO_LIMIT;
    int r = cgroup__read_u64(dir, file, ret);
    *ret = min_u64(*ret, NO_LIMIT);
    return r == -EINVAL ? 0 : r; /* "max" */
}

static int sum_child_cgroup_values(int group, const char *file, uint64_t *ret) {
    auto_dir DIR *d = fd_entries(group);
    if (!d) return -errno;
    int r = 0;
    *ret = 0;
    for (struct dirent *e; r == 0 && *ret < NO_LIMIT && (e = fd_next_entry(d));) {
        if (e->d_type != DT_DIR || *e->d_name == '.') continue;
        uint64_t own = 0;
        auto_fd int member = openat(group, e->d_name, O_PATH | O_DIRECTORY | O_CLOEXEC);
        r = member < 0 ? -errno : read_value_or_no_limit(member, file, &own);
        if (r == 0) *ret += own;
        if (r == -ENOENT || r == -ENODEV) r = 0; /* the member is being removed */
    }
    return r;
}

/* Never lowers the limit below the current usage, which was legitimate when it was charged. On v2
 * that would trigger the OOM killer. */
static int update_group_memory_limit(int group, size_t i, struct err *err) {
    const char *file = memory_files[i].limit;
    uint64_t old, used = 0, sum = 0;
    int r = read_value_or_no_limit(group, file, &old);
    if (r == -ENOENT) return 0;
    if (r == 0) r = sum_child_cgroup_values(group, file, &sum);
    if (r == 0) r = cgroup__read_u64(group, memory_files[i].usage, &used);
    if (r < 0) return err_set(err, r, "cannot read %s", file);
    uint64_t limit = min_u64(sum + SPARE_BYTES, NO_LIMIT);
    if (limit < min_u64(used, old)) limit = min_u64(used, old);
    if (limit == old) return 0;
    r = limit == NO_LIMIT ? cgroup__write(group, file, err, "%s", memory_files[i].none)
                          : cgroup__write(group, file, err, "%llu", (unsigned long long) limit);
    /* v1 rejects a lower limit if usage has grown meanwhile, or if the memory-only limit is still
     * higher. */
    return limit < old && (r == -EBUSY || r == -EINVAL) ? 0 : r;
}

/* The group's CPU weight is the sum of its members', so grouping does not change their share. */
static int update_group_cpu_weight(int group, size_t i, struct err *err) {
    const char *file = weight_files[i].name;
    uint64_t sum = 0;
    if (faccessat(group, file, F_OK, 0) < 0) return 0;
    int r = sum_child_cgroup_values(group, file, &sum);
    if (r < 0) return err_set(err, r, "cannot read %s", file);
    sum = min_u64(sum, weight_files[i].max);
    return sum ? cgroup__write(group, file, err, "%llu", (unsigned long long) sum) : 0;
}

int cgroup__group_update_or_remove(int parent, const char *name, bool memory, struct err *err) {
    if (unlinkat(parent, name, AT_REMOVEDIR) == 0 || errno == ENOENT) return 0;
    auto_fd int group = openat(parent, name, O_RDONLY | O_DIRECTORY | O_CLOEXEC | O_NOFOLLOW);
    if (group < 0) return err_set(err, -errno, "cannot open %s", name);
    int r = cgroup__share_pids(group, 1, PIDS_SHARES, err);
    for (size_t i = 0; r == 0 && memory && i < array_len(memory_files); i++)
        r = update_group_memory_limit(group, i, err);
    for (size_t i = 0; r == 0 && i < array_len(weight_files); i++)
        r = update_group_cpu_weight(group, i, err);
    return r;
}

int cgroup__group_open_or_create(int parent, const char *name, struct err *err) {
    if (mkdirat(parent, name, 0755) < 0 && errno != EEXIST)
        return err_set(err, -errno, "cannot make %s", name);
    int fd = openat(parent, name, O_RDONLY | O_DIRECTORY | O_CLOEXEC | O_NOFOLLOW);
    return fd < 0 ? err_set(err, -errno, "cannot open %s", name) : fd;
}
