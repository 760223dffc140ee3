// SPDX-License-Identifier: Apache-2.0
/* Audit records in log order: those of the last AUDIT_DAYS, up to AUDIT_RECORDS_MAX, and at least the newest
 * AUDIT_RECORDS_MIN. The journal replicates them, so they are not part of the cluster state, and restoring a backup
 * keeps them. The log evicts from the group of callers with the most records: each tenant is a group, and so are the
 * administrators, and the containers of no tenant. No I/O. Loop thread only. */
#ifndef ORLOP_SCHEDULER_PROBLEMS_AUDIT_LOG_H
#define ORLOP_SCHEDULER_PROBLEMS_AUDIT_LOG_H

#include "problems.pb-c.h"
#include "proto/base/list.h"
#include "proto/base/map.h"
#include "proto/codec/arena.h"

enum { AUDIT_RECORDS_MIN = 10000, AUDIT_RECORDS_MAX = 100000, AUDIT_DAYS = 30 };
constexpr int64_t AUDIT_RETENTION_MS = AUDIT_DAYS * INT64_C(86400000);
#define AUDIT_ROLE_CONTAINER "container"

struct audit_log {    /* starts zeroed */
    struct list rows; /* valid unless N is 0 */
    size_t n;
    struct map groups, templates;
    int64_t dropped_ms; /* the time of the newest record that was evicted; 0: none */
};

/* Copies M. -ENOMEM. */
must_use int audit_log_add(struct audit_log *log, const Orlop__AuditRecord *m);
/* The same without eviction, for the records of a Raft snapshot. */
must_use int audit_log_load(struct audit_log *log, const Orlop__AuditRecord *m);
/* Takes time in proportion to the older records. */
size_t audit_log_count_since(const struct audit_log *log, int64_t since_ms);
/* All log->n records, oldest first. They are in A, which needs a budget of AUDIT_LIST_BYTES, and borrow their strings
 * until the log changes. NULL: no memory. */
enum { AUDIT_LIST_BYTES = 16 << 20 };
Orlop__AuditRecord **audit_log_list(const struct audit_log *log, struct arena *a);
void audit_log_clear(struct audit_log *log);

#endif
