// SPDX-License-Identifier: Apache-2.0
#include "agent/images/rotated_logs.h"

#include <dirent.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proto/base/fd.h"

/* The files are N.log and N.idx, and the highest N is current (runtime/keeper/logfile.h). */
static unsigned long file_number(const struct dirent *e) {
    return strtoul(e->d_name, NULL, 10);
}

static uint64_t remove_file(int dir, unsigned long number, const char *suffix) {
    char name[NAME_MAX];
    struct stat st;
    snprintf(name, sizeof name, "%lu.%s", number, suffix);
    if (fstatat(dir, name, &st, AT_SYMLINK_NOFOLLOW) < 0 || unlinkat(dir, name, 0) < 0) return 0;
    return (uint64_t) st.st_blocks * 512;
}

static uint64_t remove_from_task(int tasks, const char *task) {
    char path[NAME_MAX + sizeof "/log"];
    snprintf(path, sizeof path, "%s/log", task);
    auto_fd int dir = openat(tasks, path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    auto_dir DIR *d = dir < 0 ? NULL : fd_entries(dir);
    if (!d) return 0;

    unsigned long current = 0;
    for (const struct dirent *e; (e = fd_next_entry(d)) != NULL;)
        if (file_number(e) > current) current = file_number(e);

    /* The data goes first, as in a rotation: readers do not expect data without its index. */
    uint64_t freed = 0;
    rewinddir(d);
    for (const struct dirent *e; (e = fd_next_entry(d)) != NULL;) {
        if (file_number(e) >= current) continue;
        freed += remove_file(dir, file_number(e), "log");
        freed += remove_file(dir, file_number(e), "idx");
    }
    return freed;
}

uint64_t rotated_logs_remove(const struct paths *p) {
    char path[PATHS_FULL_MAX];
    uint64_t freed = 0;
    auto_dir DIR *tasks = opendir(paths_state(p, "tasks", path));
    for (const struct dirent *e; tasks && (e = fd_next_entry(tasks)) != NULL;)
        freed += remove_from_task(dirfd(tasks), e->d_name);
    return freed;
}
