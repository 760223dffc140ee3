// SPDX-License-Identifier: Apache-2.0
/* Reads a task's log, and counts the lines that rotation deletes before they are read.
 *
 * The keeper does not count lines. While the caller is behind, a second reader therefore runs ahead and notes how
 * many lines end in each file. The first reader keeps its file open and finishes it, so only whole files are lost.
 * Each call does a bounded amount of work. Not thread-safe. */
#ifndef ORLOP_AGENT_LOGS_COUNTED_READER_H
#define ORLOP_AGENT_LOGS_COUNTED_READER_H

#include "runtime/keeper/logfile.h"

struct log_drops {
    uint64_t lines;
    bool more; /* further lines may have been lost uncounted */
};

struct counted_reader;

/* Reads DIR from FROM on, without the lines before SINCE_UNIX_NS. Adds to DROPS, which is borrowed. -ENOENT: the task
 * has not started. */
must_use int counted_reader_open(const char *dir, const struct log_place *from,
                                 int64_t since_unix_ns, struct log_drops *drops,
                                 struct counted_reader **ret, struct err *err);
/* As log_reader_next_within. */
must_use int counted_reader_next(struct counted_reader *c, bool flush, uint64_t *steps,
                                 struct log_line *ret, struct err *err);
/* Call when lines remain unread, and then after each change of the log. Returns true if it must be called again soon. */
bool counted_reader_count_ahead(struct counted_reader *c);
void counted_reader_place(const struct counted_reader *c, struct log_place *ret);
int counted_reader_dir(const struct counted_reader *c); /* as log_reader_dir */
void counted_reader_trim(struct counted_reader *c);     /* frees buffers until the next read */
void counted_reader_free(struct counted_reader *c);     /* C may be NULL */

#endif
