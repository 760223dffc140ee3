// SPDX-License-Identifier: Apache-2.0
/* A temporary directory for targets whose parser works on files. */
#ifndef ORLOP_TESTS_FUZZ_SCRATCH_H
#define ORLOP_TESTS_FUZZ_SCRATCH_H

#include <fcntl.h>
#include <stdlib.h>

#include "proto/base/fd.h"
#include "proto/base/mem.h"

static char *scratch_dir;

static inline void scratch_remove(void) {
    ensure(fd_remove_tree(AT_FDCWD, scratch_dir) == 0);
}

/* Returns the path of NAME in that directory, for mem_free. What an earlier input has left at the path is removed. */
static inline char *scratch_path(const char *name) {
    if (!scratch_dir) {
        const char *parent = getenv("TMPDIR");
        scratch_dir = mem_printf("%s/orlop-fuzz-XXXXXX", parent ? parent : "/tmp");
        ensure(scratch_dir && mkdtemp(scratch_dir) && atexit(scratch_remove) == 0);
    }
    char *path = mem_printf("%s/%s", scratch_dir, name);
    ensure(path && fd_remove_tree(AT_FDCWD, path) == 0);
    return path;
}

#endif
