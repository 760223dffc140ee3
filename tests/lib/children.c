// SPDX-License-Identifier: Apache-2.0
#include "children.h"

#include <dirent.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>

#include "proto/base/fd.h"
#include "proto/base/mem.h"

size_t children_of(pid_t pid, pid_t *ret, size_t max) {
    char path[64];
    size_t n = 0;
    snprintf(path, sizeof path, "/proc/%d/task", (int) pid);
    DIR *threads = opendir(path);
    for (struct dirent *e; threads && (e = readdir(threads));) {
        char file[sizeof e->d_name + 16];
        auto_free char *list = NULL;
        snprintf(file, sizeof file, "%s/children", e->d_name);
        if (*e->d_name == '.' || fd_read_file(dirfd(threads), file, 65536, &list, NULL) < 0)
            continue;
        for (char *at = list, *end; *at; at = end + 1, n++) { /* "12 13 " */
            pid_t child = (pid_t) strtol(at, &end, 10);
            if (n < max) ret[n] = child;
        }
    }
    if (threads) closedir(threads);
    return n;
}
