// SPDX-License-Identifier: Apache-2.0
/* Small values that a feature of the leader hands on to the next leader, by key. The leader stages a value, and the
 * journal replicates it if the log has another. No I/O. Loop thread only. */
#ifndef ORLOP_SCHEDULER_PROBLEMS_JOURNAL_RECORDS_H
#define ORLOP_SCHEDULER_PROBLEMS_JOURNAL_RECORDS_H

#include "problems.pb-c.h"
#include "proto/base/map.h"

/* Starts zeroed. Both map keys to Orlop__JournalRecord. */
struct journal_records {
    struct map logged, staged;
};

void journal_records_fini(struct journal_records *r);
/* A former leader must not publish its old values when it leads again. */
void journal_records_drop_staged(struct journal_records *r);

/* These two fail only with -ENOMEM. VALUE NULL deletes the record. */
must_use int journal_records_stage(struct journal_records *r, const char *key,
                                   const ProtobufCMessage *value);
must_use int journal_records_apply(struct journal_records *r, const Orlop__JournalRecord *m);

/* Stores up to MAX borrowed records of FROM, which is `logged` or `staged`, in TO. Returns their number. */
size_t journal_records_list(const struct map *from, Orlop__JournalRecord **to, size_t max);

#endif
