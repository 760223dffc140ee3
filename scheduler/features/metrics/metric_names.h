// SPDX-License-Identifier: Apache-2.0
/* Metric names and table layouts. Users' dashboards and alerts depend on the names; container and machine metrics
 * follow cAdvisor. */
#ifndef ORLOP_SCHEDULER_FEATURES_METRICS_METRIC_NAMES_H
#define ORLOP_SCHEDULER_FEATURES_METRICS_METRIC_NAMES_H

#include "exposition.h"
#include "proto/model/counters.h"
#include "proto/model/request_counts.h"
#include "scheduler/core/sched.h"

enum metric_table {
    METRICS_OF_CLUSTER,
    METRICS_OF_BUILD,
    METRICS_OF_MEMBERS,
    METRICS_OF_SCHEDULER, /* the responding one */
    METRICS_OF_WEBHOOKS,
    METRICS_OF_BACKUPS,
    METRICS_OF_SEVERITIES,
    METRICS_OF_PROBLEMS,
    METRICS_OF_NODES,
    METRICS_OF_SYSLOG,
    METRICS_OF_SERVICES,
    METRICS_OF_ROUTES,
    METRICS_OF_REQUESTS,
    METRICS_OF_SNAPSHOTS,
    METRICS_OF_COPIES,
    METRICS_OF_STANDBYS,
    METRICS_OF_VERIFICATIONS,
    METRICS_OF_TASKS,
    METRICS_OF_AGENTS,
    METRICS_OF_CONTAINERS,
    METRICS__TABLES,
};

/* Column indexes. */
enum { M_HAS_LEADER, M_TERM, M_APPLIED, M__CLUSTER };
enum { M_HEARD, M_LEADS, M_VOTES, M__MEMBER };
enum {
    M_CPU,
    M_RESIDENT,
    M_PLANS,
    M_PLANS_CPU,
    M_WITHIN,
    M__SCHEDULER = M_WITHIN + SCHED_PLAN_BUCKETS
};
enum { M_DELIVERED, M_DROPPED, M_WAITING, M__WEBHOOK };
enum { M_SYSLOG_SENDING, M_SYSLOG_SENT, M_SYSLOG_DROPPED, M_SYSLOG_DROPPED_MORE, M__SYSLOG };
enum { M_UP, M_SCHEDULABLE, M_HOLDS, M_CPU_RESERVED, M_MEMORY_RESERVED, M__NODE };
enum {
    M_WANTED,
    M_READY,
    M_UPDATE_FAILED,
    M_PENDING,
    M_STARTING,
    M_RUNNING,
    M_STOPPING,
    M_ENDED,
    M__SERVICE
};
enum {
    M_CLASS,
    M_LATENCY = M_CLASS + REQUEST_CLASSES,
    M_LATENCY_SUM = M_LATENCY + REQUEST_BUCKETS,
    M_RESPONSE_BYTES,
    M__REQUESTS
};
enum { M_RESTARTS, M_HEALTHY, M__TASK };
enum { M_ANSWERS = NODE_COUNTER__COUNT, M__AGENT };
enum {
    M_STARTED = COUNTER__COUNT,
    M_SEEN,
    M_MEMORY_LIMIT,
    M_CPU_QUOTA,
    M_CPU_PERIOD,
    M__CONTAINER
};

extern const struct exposition_table metric_tables[METRICS__TABLES]; /* without rows */

#endif
