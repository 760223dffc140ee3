// SPDX-License-Identifier: Apache-2.0
/* A recursive inotify watcher. It watches each directory that ENTERS accepts, including new ones, and skips
 * unreadable ones. Single-threaded. */
#ifndef ORLOP_CLI_OPERATIONS_WATCH_TREE_H
#define ORLOP_CLI_OPERATIONS_WATCH_TREE_H

#include "proto/base/map.h"
#include "proto/base/str.h"

struct watch_tree {
    int fd;
    struct map folders; /* watch descriptor, as a string -> struct strv of paths */
    struct map told;    /* paths already in the current batch */
    bool (*enters)(void *ctx, const char *folder);
    bool (*wants)(void *ctx, const char *path); /* filters changed paths; NULL: all */
    void *ctx;
    bool lost;     /* the kernel has dropped events: anything may have changed */
    unsigned news; /* changes so far, including repeats */
};

must_use int watch_tree_open(struct watch_tree *t, struct err *err);
void watch_tree_close(struct watch_tree *t);
/* Watches a file or directory tree. Existing files are added to SEEN, which may be NULL. */
must_use int watch_tree_add(struct watch_tree *t, const char *path, struct strv *seen,
                            struct err *err);
/* Waits for a change, then debounces for QUIET_MS, with an upper bound in case a file changes constantly. Adds each
 * path once; a removed directory ends with '/'. */
must_use int watch_tree_wait(struct watch_tree *t, int quiet_ms, struct strv *changed,
                             struct err *err);

#endif
