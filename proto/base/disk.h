// SPDX-License-Identifier: Apache-2.0
/* Free space and inodes of a file system, with the thresholds and wording that the scheduler, the agent and the CLI
 * share. Thread-safe. */
#ifndef ORLOP_PROTO_BASE_DISK_H
#define ORLOP_PROTO_BASE_DISK_H

#include <stdint.h>

#include "err.h"

enum { DISK_FULL_BYTES = 64 << 20, DISK_FULL_INODES = 128, DISK_TEXT_MAX = 128 };

enum {
    /* Orlop's own files leave this much to the data of apps and to the cluster state. */
    DISK_RESERVE_BYTES = 128 << 20,
    /* Pulls and builds write fast and in parallel, so they stop earlier. */
    DISK_IMAGE_RESERVE_BYTES = 2 * DISK_RESERVE_BYTES,
};

/* A total of 0 means unknown or unlimited: btrfs, for example, has no fixed number of inodes. */
struct disk_space {
    uint64_t bytes, free_bytes, inodes, free_inodes;
};

enum disk_level {
    DISK_OK,
    DISK_LOW,  /* nearly full: garbage collection frees what can be had again */
    DISK_FULL, /* only stops and removals are certain to work */
};

/* Of the file system that holds PATH. */
must_use int disk_space_read(const char *path, struct disk_space *ret);
/* Whether the file system of FD has less than BYTES free. False if that is unknown. */
bool disk_has_less_than(int fd, uint64_t bytes);

enum disk_level disk_bytes_level(const struct disk_space *d);
enum disk_level disk_inodes_level(const struct disk_space *d);
enum disk_level disk_level(const struct disk_space *d); /* the worse of the two */
const char *disk_level_name(enum disk_level level);     /* "ok", "nearly full", "full" */

/* Names what is short: "41 of 658 MiB free", "0 of 44832 inodes free", or both. */
const char *disk_describe(const struct disk_space *d, char buf[static DISK_TEXT_MAX]);

struct disk_usage {
    uint64_t bytes, inodes;
    bool partial; /* some directories could not be read, or were nested too deeply */
};

#endif
