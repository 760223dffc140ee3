// SPDX-License-Identifier: Apache-2.0
/* The Raft log's record format. */
#ifndef ORLOP_SCHEDULER_RAFT_RAFTLOG_RECORDS_H
#define ORLOP_SCHEDULER_RAFT_RAFTLOG_RECORDS_H

#include "raftlog.h"
#include "snapshot_frame.h"

enum { RECORD_BASE = 1, RECORD_ENTRIES };

struct base_head {
    uint32_t kind, conf_len; /* the configuration follows */
    uint64_t index, term, conf_index;
};

struct entries_head {
    uint32_t kind, unused;
    uint64_t first;
};

struct entry_head {
    uint64_t term;
    uint32_t type, len; /* LEN bytes follow */
};

#define raftlog_name "log"

/* A record of the file begins at AT with entry FIRST. */
must_use int raftlog_mark(struct raftlog *l, uint64_t first, uint64_t at);
/* Deletes unreferenced and incomplete snapshots. */
void raftlog_delete_old_snapshots(const struct raftlog *l);

#endif
