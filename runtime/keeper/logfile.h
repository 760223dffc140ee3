// SPDX-License-Identifier: Apache-2.0
/* The container log format and its reader (blocking, not thread-safe).
 * In STATE/tasks/ID/log/, N.log holds raw bytes and N.idx fixed {time, stream, offset} records, each covering the
 * bytes up to the next. The highest N is current, and lines may span files. The keeper (log_writer.h) writes a record
 * before its bytes and may overwrite one that covers none, so readers trust only records below a previously read
 * file size. A zero record ends the preallocated index.
 * A corrupt record is merged into the previous one and reported by log_reader_damage(). The data is spliced and has
 * no checksum. */
#ifndef ORLOP_KEEPER_LOGFILE_H
#define ORLOP_KEEPER_LOGFILE_H

#include <stdint.h>

#include "proto/base/err.h"

struct log_record {
    int64_t time_unix_ns;
    uint64_t place; /* offset << 24 | check << 2 | enum log_stream */
};
enum { LOG_CHECK_BITS = 22, LOG_OFFSET_SHIFT = 24 };
#define LOG_OFFSET_MAX (UINT64_MAX >> LOG_OFFSET_SHIFT)

static inline struct log_record log_record_make(int64_t time_unix_ns, uint64_t offset,
                                                unsigned stream) {
    uint64_t place = offset << LOG_OFFSET_SHIFT | stream, sum = place ^ 0x9e3779b97f4a7c15;
    sum = (sum ^ sum >> 29) * 0xbf58476d1ce4e5b9 ^ (uint64_t) time_unix_ns;
    sum = (sum ^ sum >> 32) * 0x94d049bb133111eb;
    return (struct log_record){time_unix_ns, place | sum >> (64 - LOG_CHECK_BITS) << 2};
}
static inline uint64_t log_record_offset(const struct log_record *r) {
    return r->place >> LOG_OFFSET_SHIFT;
}
static inline unsigned log_record_stream(const struct log_record *r) {
    return (unsigned) (r->place & 3);
}
static inline bool log_record_ok(const struct log_record *r) {
    struct log_record want =
        log_record_make(r->time_unix_ns, log_record_offset(r), log_record_stream(r));
    return want.place == r->place && log_record_stream(r);
}
/* What lies behind the last record. */
static inline bool log_record_is_end(const struct log_record *r) {
    return r->time_unix_ns == 0 && r->place == 0;
}

enum log_stream {
    LOG_STDOUT = 1,
    LOG_STDERR = 2,
    LOG_BOUNDARY = 3, /* covers nothing: a new attempt of the task begins, open lines end here */
};

enum { LOGFILE_LINE_MAX = 64 * 1024 };

struct log_line {
    uint32_t stream;
    int64_t time_unix_ns; /* of its first byte */
    const char *text;     /* with its newline, if it has one; borrowed until the next call */
    size_t len;
    bool partial; /* cut at LOGFILE_LINE_MAX, or the stream goes on without a newline yet */
};

struct log_reader;

/* Read DIR from SINCE (unix ns, 0 = all), or its last TAIL lines (-1 = all). -ENOENT: DIR is not
 * there yet, the task has not started. */
must_use int log_reader_open(const char *dir, int64_t since_unix_ns, int64_t tail,
                             struct log_reader **ret, struct err *err);
/* Stops at the current end (or where the tail was counted), apart from completing open lines. Otherwise a fast
 * writer could keep the reader busy forever. */
void log_reader_stop_here(struct log_reader *r);
/* For a newly opened reader: get the number of tail lines; skip the first N. */
int64_t log_reader_tail_line_count(const struct log_reader *r);
void log_reader_skip_lines(struct log_reader *r, int64_t n);
/* The next line. Per-stream order is exact; the two streams come in the order in which their
 * lines became whole. A line that a new attempt cut off is whole without a newline. 1 = a line;
 * 0 = nothing more for now (call again when something in the directory has changed); FLUSH: hand
 * out an unfinished line as partial, the task has ended. Survives rotation; lines rotated away are
 * skipped. */
must_use int log_reader_next(struct log_reader *r, bool flush, struct log_line *ret,
                             struct err *err);
/* Like log_reader_next, with bounded work: each skipped line or block uses one of *STEPS. On -EAGAIN, call again. */
must_use int log_reader_next_within(struct log_reader *r, bool flush, uint64_t *steps,
                                    struct log_line *ret, struct err *err);
/* Where a reader is: for each stream, where the first line begins that it has not handed out. */
struct log_mark {
    uint32_t number; /* of the file; 0: nothing was there yet */
    uint64_t offset;
};
struct log_place {
    struct log_mark of[2];
};
void log_reader_place(const struct log_reader *r, struct log_place *ret);
/* Seeks a newly opened reader to P. Does not wait for data lost in a power failure. */
must_use int log_reader_go_to(struct log_reader *r, const struct log_place *p, struct err *err);
/* True if unread lines were rotated away since the last call. Each stream's next line may then be a fragment. */
bool log_reader_missed(struct log_reader *r);
/* Frees an idle reader's buffers and returns the bytes still held. LINE (optional) is moved and stays valid until
 * log_reader_next. */
size_t log_reader_trim(struct log_reader *r, struct log_line *line);
/* The time up to which rotation has deleted lines; 0: it has deleted none. */
int64_t log_reader_rotated_until(const struct log_reader *r);
/* Returns the size of deleted files that the reader keeps open. */
uint64_t log_reader_removed(const struct log_reader *r);
/* A message about the first damage that was met so far; NULL = none. */
const char *log_reader_damage(const struct log_reader *r);
/* The directory, to be watched: IN_MODIFY, IN_CREATE, IN_MOVED_TO. Stays the reader's. */
int log_reader_dir(const struct log_reader *r);
void log_reader_free(struct log_reader *r);

#endif
