// SPDX-License-Identifier: Apache-2.0
/* Events, problems and audit records from the Raft log. A snapshot of the journal restores its problems and records. */
#include "proto/base/mem.h"
#include "scheduler/problems/journal.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static size_t count_problems(const struct journal *j) {
    size_t n = 0;
    for (struct problem_cursor at = {0}; problem_table_next(&j->logged, &at);) n++;
    return n;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    struct journal j = {.origin = 1};
    ProtobufCBinaryData entry = {size, (uint8_t *) (uintptr_t) data}, snapshot;
    ensure(events_new(&j.events) == 0 && journal_apply(&j, entry, INT64_C(1700000000000)) == 0);
    size_t problems = count_problems(&j), records = j.audit.n;
    ensure(journal_pack_snapshot(&j, &snapshot) == 0 && journal_restore(&j, snapshot) == 0);
    ensure(count_problems(&j) == problems && j.audit.n == records);
    mem_free(snapshot.data);
    problem_table_clear(&j.logged);
    audit_log_clear(&j.audit);
    events_free(j.events);
    return 0;
}
