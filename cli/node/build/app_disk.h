// SPDX-License-Identifier: Apache-2.0
/* The cache and working space of one app's builds without root: an ext4 file system in a sparse file. Its size is the disk
 * limit on any host file system, and root removes it without walking an untrusted tree. It has no journal: a disk that was
 * not closed is discarded. */
#ifndef ORLOP_CLI_BUILD_APP_DISK_H
#define ORLOP_CLI_BUILD_APP_DISK_H

#include <stdint.h>

#include "proto/base/paths.h"

struct app_disk {
    int directory, file;              /* -1: not open */
    char mount_point[PATHS_FULL_MAX]; /* "": not mounted */
    uint64_t used_at_start, allocated_at_start;
};

/* Mounts the disk in DIRECTORY, or a new one, whose root belongs to OWNER. A build can use LIMIT_BYTES of it. The caller has a
 * private mount namespace, is the only user of DIRECTORY, and calls app_disk_close in any case. */
must_use int app_disk_open(struct app_disk *d, const char *directory, uint64_t limit_bytes,
                           uint32_t owner, const char *mount_point, struct err *err);
/* Whether the node's disk comes down to its reserve once everything on D is written. */
bool app_disk_endangers_node(const struct app_disk *d);
/* Call when no process uses it. */
void app_disk_close(struct app_disk *d, bool keep);

#endif
