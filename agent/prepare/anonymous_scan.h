// SPDX-License-Identifier: Apache-2.0
/* Decides whether anonymous volumes hold data, that is, files other than those copied from the image.
 * Like rsync, it compares the paths, sizes and modification times of regular files and symlinks, which also survive
 * a move or restore. Directories, sockets, FIFOs, owners and modes are not data. Thread-safe; blocks. */
#ifndef ORLOP_AGENT_PREPARE_ANONYMOUS_SCAN_H
#define ORLOP_AGENT_PREPARE_ANONYMOUS_SCAN_H

#include <stddef.h>

enum { ANONYMOUS_ENTRIES_MAX = 100000, ANONYMOUS_DEPTH_MAX = 32 };

struct anonymous_scan {
    void (*on_directory)(int dir, void *ctx); /* called before each one is read; may be NULL */
    void *ctx;
    size_t entries; /* examined so far */
};

/* Records the initial files of the new volume DIR. After a failure they count as data. */
void anonymous_save_initial_fingerprint(const char *dir);
/* Whether every volume in PARENT is empty or has its initial files. False if that is unknown: after an error,
 * beyond the limits above, and for a micro-VM's disk image. */
bool anonymous_volumes_are_unchanged(const char *parent, struct anonymous_scan *scan);

#endif
