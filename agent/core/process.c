// SPDX-License-Identifier: Apache-2.0
#include "agent/core/process.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"

enum { TEXT_MAX = 64 * 1024, START_TICKS_FIELD = 22 /* proc(5) */ };

static int open_proc_dir(pid_t pid) {
    char path[32];
    snprintf(path, sizeof path, "/proc/%d", (int) pid);
    return open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
}

int process_open_by_start_time(pid_t pid, uint64_t start_ticks) {
    auto_fd int proc = open_proc_dir(pid);
    auto_free char *stat = NULL;
    if (proc < 0 || fd_read_file(proc, "stat", TEXT_MAX, &stat, NULL) < 0) return -ESRCH;
    const char *p = strrchr(stat, ')'); /* end of comm, which may contain any character */
    for (int field = 2; p && field < START_TICKS_FIELD; field++) p = strchr(p + 1, ' ');
    return p && strtoull(p, NULL, 10) == start_ticks ? steal_fd(&proc) : -ESRCH;
}

int process_open_proc_link(pid_t pid, uint64_t start_ticks, const char *link, int flags) {
    auto_fd int proc = process_open_by_start_time(pid, start_ticks);
    if (proc < 0) return proc;
    int fd = openat(proc, link, flags | O_CLOEXEC);
    return fd >= 0 ? fd : errno == ENOENT ? -ESRCH : -errno;
}

int process_open(pid_t pid, const char *sandbox) {
    auto_fd int proc = open_proc_dir(pid);
    auto_free char *cgroup = NULL;
    size_t n;
    if (proc < 0 || fd_read_file(proc, "cgroup", TEXT_MAX, &cgroup, &n) < 0) return -ESRCH;
    /* The cgroup is named after the sandbox (prepare/cgroup_name.h). Match a whole path component,
     * because "1.2" is a substring of "11.2". */
    char *rest;
    size_t len = strlen(sandbox);
    for (const char *name = strtok_r(cgroup, "/\n", &rest); name;
         name = strtok_r(NULL, "/\n", &rest))
        if (str_starts(name, sandbox) && (!name[len] || name[len] == '-')) return steal_fd(&proc);
    return -ESRCH;
}
