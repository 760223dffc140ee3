// SPDX-License-Identifier: Apache-2.0
/* Writes and rotates a task's log files (format: logfile.h) on the keeper's thread. It writes the index record, then
 * splices from the FIFO, so each byte is always in the pipe or the file and SIGKILL loses nothing. After a crash it
 * resumes from the file size. */
#ifndef ORLOP_RUNTIME_KEEPER_LOG_WRITER_H
#define ORLOP_RUNTIME_KEEPER_LOG_WRITER_H

#include <stdint.h>

#include "logfile.h"
#include "proto/base/err.h"

enum {
    SINK_BYTES_MIN = 4096,
    SINK_OVER_MAX =
        256 * 1024, /* a file ends in the middle of a line when it is this much too long */
    /* While the disk is down to its reserve, a log keeps only this many files of this size. */
    SINK_SHORT_FILES = 2,
    SINK_SHORT_BYTES = 256 * 1024,
};

struct sink {  /* a task's open log */
    char *dir; /* NULL: driver none, bytes go to /dev/null */
    int data, index;
    uint32_t number; /* of the current files */
    uint64_t size, records;
    uint64_t index_size;    /* in bytes: longer than the records */
    struct log_record last; /* record number records - 1 */
    uint64_t max_bytes;
    uint32_t max_files;
    uint64_t unchecked_bytes; /* written since the last look at the disk's free space */
    bool is_short_of_space, was_trimmed;
};

/* Go on in DIR (made when missing), or NULL. 0 for the maxima means the defaults. */
must_use int log_writer_open(struct sink *s, const char *dir, uint64_t max_bytes,
                             uint32_t max_files, struct err *err);
void log_writer_close(struct sink *s);

/* Marks a new attempt, ending any unterminated line. */
must_use int log_writer_boundary(struct sink *s, int64_t now_unix_ns);

/* At most MAX bytes of STREAM (LOG_STDOUT, LOG_STDERR) from FIFO. The count, which may be 0, or a
 * negative errno (-ENOSPC: they stay in the pipe, try again later). */
must_use int64_t log_writer_move(struct sink *s, int fifo, unsigned stream, uint64_t max,
                                 int64_t now_unix_ns);

#endif
