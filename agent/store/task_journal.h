// SPDX-License-Identifier: Apache-2.0
/* The IDs of the tasks whose assignments have changed most recently, so that a reader need not compare all tasks. A reader
 * remembers `count`, and compares all if the journal no longer reaches back that far. Event loop only. */
#ifndef ORLOP_AGENT_STORE_TASK_JOURNAL_H
#define ORLOP_AGENT_STORE_TASK_JOURNAL_H

#include <stdint.h>
#include <string.h>

enum { TASK_JOURNAL_ENTRIES = 32, TASK_JOURNAL_ID_MAX = 64 };

struct task_journal {
    uint64_t count; /* of all entries so far */
    char ids[TASK_JOURNAL_ENTRIES][TASK_JOURNAL_ID_MAX];
};

static inline void task_journal_add_all(struct task_journal *j) {
    j->count += TASK_JOURNAL_ENTRIES + 1;
}

static inline void task_journal_add(struct task_journal *j, const char *id) {
    const size_t size = strlen(id) + 1;
    if (size > TASK_JOURNAL_ID_MAX)
        task_journal_add_all(j);
    else
        memcpy(j->ids[j->count++ % TASK_JOURNAL_ENTRIES], id, size);
}

static inline bool task_journal_reaches(const struct task_journal *j, uint64_t count) {
    return j->count - count <= TASK_JOURNAL_ENTRIES;
}

/* The journal must reach NUMBER. The task may have been deleted since. */
static inline const char *task_journal_at(const struct task_journal *j, uint64_t number) {
    return j->ids[number % TASK_JOURNAL_ENTRIES];
}

#endif
