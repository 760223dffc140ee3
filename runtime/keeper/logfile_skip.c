// SPDX-License-Identifier: Apache-2.0
/* The data file interleaves two streams, so its lines are the log's lines only while the streams change at newlines.
 * One skip works on the rest of the current block:
 *
 *   1. Find the first match in the raw bytes.
 *   2. Find the first record before it that needs the line reader (find_obstacle).
 *   3. Go back from there to the start of the line, and then over the lines of context.
 *
 * Only lines that end within the block are skipped, so a match that spans blocks, files or records is left to the
 * line reader or to the next skip. */
#include "logfile_skip.h"

#include <string.h>

#include "logfile_int.h"

void log_reader_use_large_blocks(struct log_reader *r) {
    (void) log_reader_trim(r, NULL);
    r->block_size = SEARCH_BLOCK;
}

bool log_reader_is_within_line(const struct log_reader *r, unsigned stream) {
    return r->lines[stream == LOG_STDERR].within;
}

static bool has_open_line(const struct assembler *a) {
    return a->within || (a->len > 0 && !a->handed_out);
}

static bool may_skip(const struct log_reader *r) {
    const bool counts_lines = r->skip > 0, ends_lines = r->ending || r->completes;
    const bool resumes = r->from.of[0].number || r->from.of[1].number;
    const bool before_obstacle = r->obstacle.number == r->number && r->pos <= r->obstacle.offset;
    return r->number && r->pos < r->size && !counts_lines && !ends_lines && !resumes &&
           !before_obstacle;
}

static const char *byte_at(const struct log_reader *r, uint64_t offset) {
    return r->block + (offset - r->block_at);
}

/* Returns the offset of the first match between POS and END, or END. No byte is searched again after an obstacle. */
static uint64_t find_match(struct log_reader *r, const struct log_pattern *p, uint64_t end) {
    uint64_t from = r->pos;
    if (r->searched.number == r->number && r->searched.offset >= from + p->len)
        from = r->searched.offset - (p->len - 1);
    if (from >= end) return end;

    const char *match = log_pattern_find(p, byte_at(r, from), (size_t) (end - from));
    const uint64_t at = match ? r->block_at + (uint64_t) (match - r->block) : end;
    r->searched = (struct log_mark){r->number, match ? at + p->len - 1 : end};
    return at;
}

/* Returns the offset of the first record before LIMIT that continues or ends an open line, interrupts a line, or is too
 * late; otherwise LIMIT. *RET_RECORD is the last record that was examined. */
static uint64_t find_obstacle(struct log_reader *r, const struct log_filter *f, uint64_t limit,
                              uint64_t *ret_record) {
    /* A bit set of streams. LOG_BOUNDARY has the bits of both. */
    const unsigned open = (has_open_line(&r->lines[0]) ? LOG_STDOUT : 0) |
                          (has_open_line(&r->lines[1]) ? LOG_STDERR : 0);
    uint64_t at = r->pos;
    unsigned previous = 0;
    *ret_record = r->record;
    for (uint64_t n = r->record;; n++) {
        const struct log_record *rec = logfile__record_at(r, n);
        if (!rec) return n == r->record ? r->pos : limit;
        if (n > r->record && log_record_offset(rec) > at) at = log_record_offset(rec);
        if (at >= limit) return limit;

        const unsigned stream = log_record_stream(rec);
        const bool interrupts = stream != previous && at > r->pos && *byte_at(r, at - 1) != '\n';
        const bool too_late = f->until_unix_ns && rec->time_unix_ns >= f->until_unix_ns;
        if ((stream & open) || interrupts || too_late) return at;
        previous = stream;
        *ret_record = n;
    }
}

/* Returns the start of the line that lies BEFORE lines before the one at LIMIT, but at least POS. */
static uint64_t rewind_lines(const struct log_reader *r, uint64_t limit, uint32_t before) {
    const char *start = byte_at(r, r->pos), *newline = byte_at(r, limit);
    for (uint32_t i = 0; i <= before; i++) {
        newline = memrchr(start, '\n', (size_t) (newline - start));
        if (!newline) return r->pos;
    }
    return r->pos + (uint64_t) (newline - start) + 1;
}

/* RECORD is the one that covers TARGET, or a later one. */
static void move_to(struct log_reader *r, uint64_t target, uint64_t record) {
    for (; record > r->record; record--) {
        const struct log_record *rec = logfile__record_at(r, record);
        if (rec && log_record_offset(rec) <= target) break;
    }
    r->record = record;
    r->pos = target;
}

size_t log_reader_skip_unmatched(struct log_reader *r, const struct log_filter *f) {
    if (!may_skip(r) || logfile__wake(r) < 0) return 0;
    const ssize_t have = logfile__fill_block(r);
    if (have <= 0) return 0;
    const uint64_t start = r->pos, block_end = start + (uint64_t) have;
    const uint64_t end = block_end < r->size ? block_end : r->size;

    uint64_t record;
    const uint64_t limit = find_obstacle(r, f, find_match(r, &f->pattern, end), &record);
    const uint64_t target = rewind_lines(r, limit, f->before);
    move_to(r, target, record);

    const bool only_block_ends = limit == end && end < r->size;
    if (only_block_ends && target > r->block_at)
        r->block_len = 0; /* the next block starts with the lines that were not skipped */
    else
        r->obstacle = (struct log_mark){r->number, limit};
    return (size_t) (target - start);
}
