// SPDX-License-Identifier: Apache-2.0
/* The kinds of problems. Scripts and alert rules depend on their codes. See deploy/manual/reference/problems.md */
#ifndef ORLOP_SCHEDULER_PROBLEMS_KINDS_H
#define ORLOP_SCHEDULER_PROBLEMS_KINDS_H

enum problem_kind {
    PROBLEM_NO_LEADER,
    PROBLEM_SCHEDULER_DOWN,
    PROBLEM_NODE_DOWN,
    PROBLEM_DISK_LOW,
    PROBLEM_DISK_FULL,
    PROBLEM_INODES_LOW,
    PROBLEM_INODES_FULL,
    PROBLEM_CLOCK_SKEW,
    PROBLEM_NODE_CERTIFICATE,
    PROBLEM_UNAVAILABLE,
    PROBLEM_DEGRADED,
    PROBLEM_UNSCHEDULABLE,
    PROBLEM_CRASH_LOOP,
    PROBLEM_OOM_KILLED,
    PROBLEM_JOB_FAILED,
    PROBLEM_JOB_TIMED_OUT,
    PROBLEM_ROLLOUT_BLOCKED,
    PROBLEM_ROLLOUT_FAILED,
    PROBLEM_ROUTE_UNAVAILABLE,
    PROBLEM_ROUTE_CERTIFICATE,
    PROBLEM_BACKUP_FAILED,
    PROBLEM_BACKUP_OVERDUE,
    PROBLEM_SNAPSHOT_FAILED,
    PROBLEM_SNAPSHOT_OVERDUE,
    PROBLEM_COPY_FAILED,
    PROBLEM_COPY_OVERDUE,
    PROBLEM_COPY_SAME_NODE,
    PROBLEM_VERIFY_FAILED,
    PROBLEM__KINDS,
};

#define PROBLEM_WARNING "warning"
#define PROBLEM_CRITICAL "critical"

struct problem_def {
    const char *code, *severity;
    const char *remedy; /* NODE, APP and SERVICE stand for the subject's names */
};

extern const struct problem_def problem_defs[PROBLEM__KINDS];

#endif
