// SPDX-License-Identifier: Apache-2.0
/* Reads a cgroup's I/O totals, limits and process list on demand. */
#include <errno.h>
#include <stdlib.h>

#include "cgroup_counters.h"
#include "cgroup_ops.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"

enum { STATS_TEXT_MAX = 1 << 20 };

uint64_t cgroup__sum_key_values(const char *text, const char *key) {
    uint64_t sum = 0;
    while ((text = strstr(text, key))) {
        text += strlen(key);
        sum += strtoull(text, NULL, 10);
    }
    return sum;
}

/* Opens the cgroup in the hierarchy that has CONTROLLER. */
static int open_controller_dir(const struct cgroup_id *id, const char *controller, bool *ret_v1) {
    const struct cgroup_forest *f = id->forest;
    const struct cgroup_tree *t = cgroup__v1_with(f, controller);
    *ret_v1 = t != NULL;
    if (!t && !f->has_v2) return -ENODEV;
    return cgroup__open(f, t ? t : &f->v2, id->parent, id->name);
}

/* Without the controller, the totals stay 0. */
static int read_io(const struct cgroup_id *id, struct cgroup_stats *ret) {
    bool v1;
    auto_fd int dir = open_controller_dir(id, "blkio", &v1);
    auto_free char *text = NULL;
    if (dir < 0) return dir == -ENODEV ? 0 : dir;
    int r = fd_read_file(dir, v1 ? "blkio.throttle.io_service_bytes_recursive" : "io.stat",
                         STATS_TEXT_MAX, &text, NULL);
    if (r < 0) return r == -ENOENT ? 0 : r;
    ret->read_bytes = cgroup__sum_key_values(text, v1 ? " Read " : " rbytes=");
    ret->written_bytes = cgroup__sum_key_values(text, v1 ? " Write " : " wbytes=");
    return 0;
}

/* v1 reports "unlimited" as a huge number. */
static int read_memory_limit(const struct cgroup_id *id, struct cgroup_stats *ret) {
    bool v1;
    uint64_t limit;
    auto_fd int dir = open_controller_dir(id, "memory", &v1);
    if (dir < 0) return dir == -ENODEV ? 0 : dir;
    int r = cgroup__read_u64(dir, v1 ? "memory.limit_in_bytes" : "memory.max", &limit);
    if (r == 0 && limit < INT64_MAX / 2) ret->memory_limit_bytes = limit;
    return r == -EINVAL || r == -ENOENT ? 0 : r; /* "max", or no memory accounting */
}

int cgroup_read_stats(const char *parent, const char *name, struct cgroup_stats *ret) {
    const struct cgroup_id id = {cgroup__forest(), parent, name};
    *ret = (struct cgroup_stats){.memory_limit_bytes = UINT64_MAX};
    int r = read_io(&id, ret);
    return r < 0 ? r : read_memory_limit(&id, ret);
}

/* --- counters --- */

static void read_counter_file(int dir, const char *file, int64_t divisor, int64_t *ret) {
    uint64_t n;
    if (cgroup__read_u64(dir, file, &n) == 0) *ret = (int64_t) n / divisor;
}

/* TEXT: lines of "KEY N", or NULL. */
static void parse_keyed_counter(const char *text, const char *key, int64_t divisor, int64_t *ret) {
    size_t len = strlen(key);
    for (const char *at = text; at && (at = strstr(at, key)); at += len)
        if ((at == text || at[-1] == '\n') && at[len] == ' ') {
            *ret = strtoll(at + len, NULL, 10) / divisor;
            return;
        }
}

static char *read_file_or_null(int dir, const char *file) {
    char *text = NULL;
    return fd_read_file(dir, file, STATS_TEXT_MAX, &text, NULL) < 0 ? NULL : text;
}

static void read_cpu_counters(const struct cgroup_id *id, bool all, int64_t *ret) {
    bool v1;
    auto_fd int dir = open_controller_dir(id, "cpuacct", &v1);
    if (dir < 0) return;
    auto_free char *stat = v1 ? NULL : read_file_or_null(dir, "cpu.stat");
    parse_keyed_counter(stat, "usage_usec", 1, &ret[COUNTER_CPU_USEC]);
    parse_keyed_counter(stat, "user_usec", 1, &ret[COUNTER_CPU_USER_USEC]);
    parse_keyed_counter(stat, "system_usec", 1, &ret[COUNTER_CPU_SYSTEM_USEC]);
    if (v1) read_counter_file(dir, "cpuacct.usage", 1000, &ret[COUNTER_CPU_USEC]);
    if (!v1 || !all) return;
    read_counter_file(dir, "cpuacct.usage_user", 1000, &ret[COUNTER_CPU_USER_USEC]);
    read_counter_file(dir, "cpuacct.usage_sys", 1000, &ret[COUNTER_CPU_SYSTEM_USEC]);
}

static void read_throttling_counters(const struct cgroup_id *id, int64_t *ret) {
    bool v1;
    auto_fd int dir = open_controller_dir(id, "cpu", &v1);
    auto_free char *stat = dir < 0 ? NULL : read_file_or_null(dir, "cpu.stat");
    parse_keyed_counter(stat, "nr_periods", 1, &ret[COUNTER_PERIODS]);
    parse_keyed_counter(stat, "nr_throttled", 1, &ret[COUNTER_THROTTLED_PERIODS]);
    parse_keyed_counter(stat, v1 ? "throttled_time" : "throttled_usec", v1 ? 1000 : 1,
                        &ret[COUNTER_THROTTLED_USEC]);
}

static void read_memory_counters(const struct cgroup_id *id, bool all, int64_t *ret) {
    bool v1;
    int64_t inactive_file = 0, *bytes = &ret[COUNTER_MEMORY_BYTES];
    auto_fd int dir = open_controller_dir(id, "memory", &v1);
    if (dir < 0) return;
    read_counter_file(dir, v1 ? "memory.usage_in_bytes" : "memory.current", 1, bytes);
    auto_free char *stat = read_file_or_null(dir, "memory.stat");
    parse_keyed_counter(stat, v1 ? "total_inactive_file" : "inactive_file", 1, &inactive_file);
    if (*bytes >= 0)
        ret[COUNTER_WORKING_SET_BYTES] = *bytes > inactive_file ? *bytes - inactive_file : 0;
    if (!all) return;
    parse_keyed_counter(stat, v1 ? "total_rss" : "anon", 1, &ret[COUNTER_RSS_BYTES]);
    parse_keyed_counter(stat, v1 ? "total_cache" : "file", 1, &ret[COUNTER_CACHE_BYTES]);
    if (v1)
        parse_keyed_counter(stat, "total_swap", 1, &ret[COUNTER_SWAP_BYTES]);
    else
        read_counter_file(dir, "memory.swap.current", 1, &ret[COUNTER_SWAP_BYTES]);
    auto_free char *events = read_file_or_null(dir, v1 ? "memory.oom_control" : "memory.events");
    parse_keyed_counter(events, "oom_kill", 1, &ret[COUNTER_OOM_KILLS]);
}

void cgroup_read_counters(const char *parent, const char *name, bool all,
                          int64_t ret[static COUNTER__COUNT]) {
    const struct cgroup_id id = {cgroup__forest(), parent, name};
    struct cgroup_stats io = {0};
    bool v1;
    read_cpu_counters(&id, all, ret);
    read_memory_counters(&id, all, ret);
    if (!all) return;
    read_throttling_counters(&id, ret);
    auto_fd int pids = open_controller_dir(&id, "pids", &v1);
    if (pids >= 0) read_counter_file(pids, "pids.current", 1, &ret[COUNTER_THREADS]);
    if (read_io(&id, &io) < 0) return;
    ret[COUNTER_READ_BYTES] = (int64_t) io.read_bytes;
    ret[COUNTER_WRITTEN_BYTES] = (int64_t) io.written_bytes;
}

/* --- memory --- */

uint64_t cgroup_memory_limit(const char *parent, const char *name) {
    const struct cgroup_id id = {cgroup__forest(), parent, name};
    struct cgroup_stats stats = {.memory_limit_bytes = UINT64_MAX};
    return read_memory_limit(&id, &stats) < 0 ? UINT64_MAX : stats.memory_limit_bytes;
}

static uint64_t read_file_cache_bytes(int dir, bool v1) {
    int64_t active = 0, inactive = 0;
    auto_free char *stat = read_file_or_null(dir, "memory.stat");
    parse_keyed_counter(stat, v1 ? "total_active_file" : "active_file", 1, &active);
    parse_keyed_counter(stat, v1 ? "total_inactive_file" : "inactive_file", 1, &inactive);
    return (uint64_t) (active + inactive);
}

/* A charge that fails at the limit with swap is not in this failcnt, so the peak is compared too. */
static bool has_reached_v1_limit(int dir) {
    enum { CHARGE_BATCH_BYTES = 4 << 20 }; /* a refused charge may be this large */
    uint64_t failures = 0, peak = 0, limit = UINT64_MAX;
    (void) cgroup__read_u64(dir, "memory.failcnt", &failures);
    (void) cgroup__read_u64(dir, "memory.max_usage_in_bytes", &peak);
    (void) cgroup__read_u64(dir, "memory.limit_in_bytes", &limit);
    return failures > 0 || peak + CHARGE_BATCH_BYTES >= limit;
}

int cgroup_read_memory(const char *parent, const char *name, struct cgroup_memory *ret) {
    const struct cgroup_id id = {cgroup__forest(), parent, name};
    bool v1;
    uint64_t bytes, ooms = 0;
    auto_fd int dir = open_controller_dir(&id, "memory", &v1);
    const int r =
        dir < 0 ? dir
                : cgroup__read_u64(dir, v1 ? "memory.usage_in_bytes" : "memory.current", &bytes);
    if (r < 0) return r;

    const uint64_t cache = read_file_cache_bytes(dir, v1);
    *ret = (struct cgroup_memory){.used_bytes = bytes > cache ? bytes - cache : 0};
    if (v1 && has_reached_v1_limit(dir)) ret->limit = CGROUP_LIMIT_REACHED;
    if (!v1 && cgroup__read_key(dir, "memory.events", "oom", &ooms) == 0 && ooms)
        ret->limit = CGROUP_LIMIT_CAUSED_OOM;
    return 0;
}

int cgroup_list_processes(const char *parent, const char *name, void (*each)(pid_t pid, void *arg),
                          void *arg) {
    const struct cgroup_id id = {cgroup__forest(), parent, name};
    bool v1;
    size_t n;
    auto_fd int dir = open_controller_dir(&id, "pids", &v1);
    return dir < 0 ? dir : cgroup__each_process(dir, each, arg, &n);
}
