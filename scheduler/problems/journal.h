// SPDX-License-Identifier: Apache-2.0
/* Replicates open problems, audit records, the records of features, and events that no log entry has caused. Packs and applies Journal messages. No I/O.
 * Loop thread only. An entry has at most JOURNAL_ENTRY_MAX events, records, opened problems and resolved problems each. A
 * snapshot has the newest JOURNAL_SNAPSHOT_BYTES of events. */
#ifndef ORLOP_SCHEDULER_PROBLEMS_JOURNAL_H
#define ORLOP_SCHEDULER_PROBLEMS_JOURNAL_H

#include "audit_log.h"
#include "journal_records.h"
#include "scheduler/core/events.h"
#include "table.h"

enum { JOURNAL_ENTRY_MAX = 256, JOURNAL_SNAPSHOT_BYTES = 1 << 20 };

struct journal {
    struct events *events;
    struct problem_table logged; /* the open problems according to the log */
    struct audit_log audit;
    struct journal_records records;
    uint64_t origin;     /* as in Journal; not 0 */
    uint64_t next_event; /* no event below this number needs to be replicated */
};

/* All fail only with -ENOMEM. The caller frees RET->data. */

/* What the log lacks of the events and of LIVE. RET->len is 0 if it lacks nothing. */
must_use int journal_pack_entry(struct journal *j, const struct problem_table *live,
                                ProtobufCBinaryData *ret);
must_use int journal_pack_snapshot(const struct journal *j, ProtobufCBinaryData *ret);
/* Malformed DATA is ignored: the cluster's state does not depend on it. No event is dated after NOW_MS: the
 * cluster's time may have gone back since the entry was proposed. */
must_use int journal_apply(struct journal *j, ProtobufCBinaryData data, int64_t now_ms);
must_use int journal_restore(struct journal *j, ProtobufCBinaryData data);

#endif
