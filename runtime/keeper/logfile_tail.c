// SPDX-License-Identifier: Apache-2.0
/* Seeks to the last lines of a log. It counts newlines backwards from the end, then counts lines
 * forwards as a reader would, because a line can span many records that interleave with the other
 * stream's. */
#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "logfile_int.h"

enum { TRIES = 16 };

/* Returns the offset at which the last WANTED lines of the open file start. If it has fewer,
 * returns 0 with their number in *RET_FOUND. */
static uint64_t find_last_lines_in_file(struct log_reader *r, uint64_t wanted,
                                        uint64_t *ret_found) {
    uint64_t found = 0;
    for (uint64_t end = r->size; end > 0;) {
        size_t n = end < BLOCK ? (size_t) end : BLOCK;
        ssize_t got = pread(r->data, r->block, n, (off_t) (end - n));
        if (got != (ssize_t) n) break;
        for (const char *p = r->block + n;
             (p = memrchr(r->block, '\n', (size_t) (p - r->block)));) {
            if (found++ < wanted) continue;
            *ret_found = wanted;
            r->block_len = 0;
            return end - n + (size_t) (p - r->block) + 1;
        }
        end -= n;
    }
    r->block_len = 0;
    *ret_found = found;
    return 0;
}

/* Finds a position that is followed by at least WANTED lines, or else the start of the log. */
static void find_last_lines_in_log(struct log_reader *r, uint64_t wanted, uint32_t *ret_number,
                                   uint64_t *ret_pos) {
    uint32_t highest = 0, lowest = logfile__next_number(r, 0, &highest);
    *ret_number = lowest;
    *ret_pos = 0;
    for (uint32_t n = highest; n && n >= lowest; n--) {
        if (logfile__open_number(r, n) < 0) continue;
        (void) logfile__refresh(r);
        uint64_t found;
        uint64_t pos = find_last_lines_in_file(r, wanted, &found);
        if (found >= wanted || n == lowest) {
            *ret_number = n;
            *ret_pos = pos;
            return;
        }
        wanted -= found;
    }
}

/* Whether STREAM is at a line boundary at POS of file NUMBER. */
static bool is_between_lines(struct log_reader *r, unsigned stream, uint32_t number, uint64_t pos) {
    for (uint32_t n = number; n; n--) {
        if (logfile__open_number(r, n) < 0) return true; /* older files were rotated away */
        (void) logfile__refresh(r);
        uint64_t end = n == number ? pos : r->size;
        logfile__seek_to(r, end);
        for (uint64_t i = r->record + 1; i-- > 0;) {
            const struct log_record *rec = logfile__record_at(r, i);
            if (!rec || log_record_offset(rec) > end) continue;
            if (log_record_stream(rec) == LOG_BOUNDARY) return true;
            char c = 0;
            if (log_record_stream(rec) == stream && log_record_offset(rec) < end)
                return pread(r->data, &c, 1, (off_t) (end - 1)) == 1 && c == '\n';
            end = log_record_offset(rec);
        }
    }
    return true;
}

/* Whether each stream's first line after POS is either complete or skipped. */
static bool starts_on_line_boundaries(struct log_reader *r, uint32_t number, uint64_t pos) {
    int64_t first[2] = {r->lines[0].first, r->lines[1].first};
    for (unsigned i = 0; i < 2; i++)
        if (first[i] > r->skip && !is_between_lines(r, i + 1, number, pos)) return false;
    return true;
}

static int count_lines(struct log_reader *r, int64_t *ret) {
    struct log_line none;
    r->skip = INT64_MAX;
    int e = log_reader_next(r, true, &none, NULL);
    *ret = r->begun;
    return e;
}

/* Like logfile__stand_at, but returns -ESTALE if the file was rotated away. */
static int seek_unless_rotated_away(struct log_reader *r, uint32_t number, uint64_t pos) {
    int e = logfile__stand_at(r, number, pos);
    bool gone = r->number != number || (!number && r->stop_number);
    return e == 0 && gone ? -ESTALE : e;
}

static int seek_tail(struct log_reader *r, int64_t tail) {
    uint32_t number;
    uint64_t pos, back = (uint64_t) tail;
    int e;
    r->stops = false;
    logfile__note_end(r);
    for (;; back = back * 8 + 64) { /* go further back if a line was cut */
        int64_t total = 0;
        r->stops = true; /* the log may grow as fast as it is counted */
        r->completes = false;
        find_last_lines_in_log(r, back, &number, &pos);
        e = seek_unless_rotated_away(r, number, pos);
        if (e == 0) e = count_lines(r, &total);
        r->skip = total > tail ? total - tail : 0;
        r->tail = total - r->skip;
        if (e < 0 || starts_on_line_boundaries(r, number, pos)) break;
    }
    r->stops = r->completes = false;
    return e < 0 ? e : seek_unless_rotated_away(r, number, pos);
}

int logfile__seek_tail(struct log_reader *r, int64_t tail) {
    int e = -ESTALE;
    /* A fast writer may rotate away what we have just counted. */
    for (int i = 0; i < TRIES && e == -ESTALE; i++) e = seek_tail(r, tail);
    if (e != -ESTALE) return e;
    r->skip = 0; /* rotation outpaces the counting: return everything */
    r->stops = false;
    logfile__note_end(r);
    return 0;
}

int64_t log_reader_tail_line_count(const struct log_reader *r) {
    return r->tail;
}

void log_reader_skip_lines(struct log_reader *r, int64_t n) {
    r->skip += n;
}
