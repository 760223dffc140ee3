// SPDX-License-Identifier: Apache-2.0
/* The newest AUDIT_RECORDS_MAX audit records, in log order. The journal replicates them, so they are not part of the
 * cluster state, and restoring a backup keeps them. A full log evicts from the group of callers with the most records:
 * each tenant is a group, and so are the administrators, and the containers of no tenant. No I/O. Loop thread only. */
#ifndef ORLOP_SCHEDULER_PROBLEMS_AUDIT_LOG_H
#define ORLOP_SCHEDULER_PROBLEMS_AUDIT_LOG_H

#include "problems.pb-c.h"
#include "proto/base/list.h"
#include "proto/base/map.h"
#include "proto/codec/arena.h"

enum { AUDIT_RECORDS_MAX = 10000 };
#define AUDIT_ROLE_CONTAINER "container"

struct audit_log {    /* starts zeroed */
    struct list rows; /* valid unless N is 0 */
    size_t n;
    struct map groups;
};

/* Copies M. -ENOMEM. */
must_use int audit_log_add(struct audit_log *log, const Orlop__AuditRecord *m);
/* All log->n records, oldest first, borrowed until the log changes. The array is in A; NULL: no memory. */
Orlop__AuditRecord **audit_log_list(const struct audit_log *log, struct arena *a);
void audit_log_clear(struct audit_log *log);

#endif
