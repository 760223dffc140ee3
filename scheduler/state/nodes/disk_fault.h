// SPDX-License-Identifier: Apache-2.0
/* Decides from a node's heartbeat whether its storage is too faulty for services with volumes. The leader keeps the result in
 * memory; it is not part of the state. Pure. */
#ifndef ORLOP_SCHEDULER_STATE_NODES_DISK_FAULT_H
#define ORLOP_SCHEDULER_STATE_NODES_DISK_FAULT_H

#include "proto/base/disk.h"

/* A disk that has completed no write for the first time counts as hung, and after the second it is a problem. */
enum { DISK_HUNG_MS = 5000, DISK_HUNG_PROBLEM_MS = 20000 };

/* One file system of a node. Zeros: unknown, or the volumes have none of their own. */
struct disk_report {
    struct disk_space space;
    uint64_t stalled_ms;
    bool read_only;
};

enum disk_fault_kind { DISK_FAULT_NONE, DISK_FAULT_FULL, DISK_FAULT_READ_ONLY, DISK_FAULT_HUNG };

struct disk_fault {
    enum disk_fault_kind kind;
    /* The node cannot confirm that a container has stopped: its agent cannot store the order, or the process cannot exit. */
    bool blocks_stops;
    bool allows_move; /* the disk is full, but still has room for a failover without loss */
    int64_t since_ms; /* monotonic */
};

/* PREVIOUS is the result for the preceding heartbeat. */
struct disk_fault disk_fault_update(struct disk_fault previous, const struct disk_report *state,
                                    const struct disk_report *volumes, int64_t now_ms);
const char *disk_fault_name(enum disk_fault_kind kind); /* "full", "read-only" or "hung" */

#endif
