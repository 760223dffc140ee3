// SPDX-License-Identifier: Apache-2.0
/* Lines that do not match wait in `lines` as possible context, and the oldest are dropped. A match, or a line of context
 * after one, releases all of them; they are returned before more is read. */
#include "agent/logs/search.h"

#include <errno.h>
#include <string.h>

#include "proto/base/buf.h"
#include "proto/base/list.h"
#include "proto/base/mem.h"

enum { BYTES_PER_STEP = 2048 };

struct kept_line {
    struct list link;
    uint32_t stream;
    int64_t time_unix_ns;
    bool matches;
    size_t len, returned;
    char text[] __attribute__((counted_by(len)));
};

/* The fragments so far of a line that the reader has cut. */
struct long_line {
    struct buf text;
    int64_t time_unix_ns;
};

struct search {
    const struct search_query *query;
    struct log_reader *reader;
    struct long_line long_lines[2]; /* stdout, stderr */
    struct list lines;              /* struct kept_line, oldest first */
    size_t n_lines, bytes;
    bool released;       /* `lines` are results */
    uint32_t after_left; /* lines of context that the last match still needs */
    bool has_results, has_gap;
};

struct search *search_new(const struct search_query *query, struct log_reader *reader) {
    struct search *s = mem_alloc(sizeof *s);
    if (!s) return NULL;
    *s = (struct search){.query = query, .reader = reader};
    list_init(&s->lines);
    for (size_t i = 0; i < array_len(s->long_lines); i++)
        buf_init(&s->long_lines[i].text, SEARCH_LINE_MAX + 1);
    log_reader_use_large_blocks(reader);
    return s;
}

static struct kept_line *oldest_line(const struct search *s) {
    return list_entry(s->lines.next, struct kept_line, link);
}

static void drop_oldest_line(struct search *s) {
    struct kept_line *line = oldest_line(s);
    s->n_lines--;
    s->bytes -= line->len;
    list_del(&line->link);
    mem_free(line);
}

void search_free(struct search *s) {
    if (!s) return;
    while (s->n_lines) drop_oldest_line(s);
    for (size_t i = 0; i < array_len(s->long_lines); i++) buf_fini(&s->long_lines[i].text);
    mem_free(s);
}

size_t search_trim(struct search *s) {
    return log_reader_trim(s->reader, NULL) + s->bytes + s->n_lines * sizeof(struct kept_line) +
           s->long_lines[0].text.cap + s->long_lines[1].text.cap;
}

/* ---- matches and context ---- */

static int keep_line(struct search *s, const struct log_line *line, bool matches) {
    struct kept_line *kept = mem_alloc(sizeof *kept + line->len);
    if (!kept) return -ENOMEM;
    *kept = (struct kept_line){.stream = line->stream,
                               .time_unix_ns = line->time_unix_ns,
                               .matches = matches,
                               .len = line->len};
    memcpy(kept->text, line->text, line->len);
    list_add_tail(&s->lines, &kept->link);
    s->n_lines++;
    s->bytes += line->len;
    return 0;
}

static int add_whole_line(struct search *s, const struct log_line *line) {
    const struct log_filter *f = &s->query->filter;
    const bool matches = log_pattern_find(&f->pattern, line->text, line->len) != NULL;
    if (matches || s->after_left) {
        s->after_left = matches ? s->query->after : s->after_left - 1;
        s->released = true;
        return keep_line(s, line, matches);
    }
    if (!f->before) {
        s->has_gap = true;
        return 0;
    }

    const int r = keep_line(s, line, false);
    while (s->n_lines > f->before || s->bytes > SEARCH_CONTEXT_BYTES) {
        drop_oldest_line(s);
        s->has_gap = true;
    }
    return r;
}

/* Returns false when all released lines have been returned. */
static bool next_result(struct search *s, struct search_result *ret) {
    if (s->n_lines && oldest_line(s)->returned == oldest_line(s)->len) drop_oldest_line(s);
    if (!s->n_lines) return false;

    struct kept_line *line = oldest_line(s);
    const size_t left = line->len - line->returned;
    const size_t len = left < LOGFILE_LINE_MAX ? left : LOGFILE_LINE_MAX;
    *ret = (struct search_result){.line = {.stream = line->stream,
                                           .time_unix_ns = line->time_unix_ns,
                                           .text = line->text + line->returned,
                                           .len = len,
                                           .partial = len < left},
                                  .context = !line->matches,
                                  .after_gap = s->has_gap && s->has_results};
    line->returned += len;
    s->has_gap = false;
    s->has_results = true;
    return true;
}

/* ---- long lines ---- */

/* Searches what was collected of STREAM's line. The last OVERLAP bytes stay, as the start of its next piece. */
static int end_piece(struct search *s, uint32_t stream, size_t overlap) {
    struct long_line *l = &s->long_lines[stream == LOG_STDERR];
    const struct log_line line = {.stream = stream,
                                  .time_unix_ns = l->time_unix_ns,
                                  .text = l->text.data,
                                  .len = l->text.len};
    const int r = add_whole_line(s, &line);
    buf_consume(&l->text, l->text.len - overlap);
    if (!overlap) {
        buf_fini(&l->text);
        buf_init(&l->text, SEARCH_LINE_MAX + 1);
    }
    return r;
}

static int add_fragment(struct search *s, const struct log_line *line) {
    struct long_line *l = &s->long_lines[line->stream == LOG_STDERR];
    if (!l->text.len && !line->partial) return add_whole_line(s, line);

    if (!l->text.len) l->time_unix_ns = line->time_unix_ns;
    if (buf_add(&l->text, line->text, line->len) < 0) return -ENOMEM;
    if (!line->partial) return end_piece(s, line->stream, 0);
    const bool is_full = l->text.len > SEARCH_LINE_MAX - LOGFILE_LINE_MAX;
    return is_full ? end_piece(s, line->stream, s->query->filter.pattern.len - 1) : 0;
}

/* The stream of a long line that gets no more fragments, because of a restart, rotation or the end of the log; or 0. */
static uint32_t find_unterminated_line(const struct search *s, bool log_has_ended) {
    for (uint32_t stream = LOG_STDOUT; stream <= LOG_STDERR; stream++)
        if (s->long_lines[stream == LOG_STDERR].text.len &&
            (log_has_ended || !log_reader_is_within_line(s->reader, stream)))
            return stream;
    return 0;
}

/* ---- reading ---- */

static void charge(uint64_t *steps, size_t bytes) {
    const uint64_t cost = 1 + bytes / BYTES_PER_STEP;
    *steps -= cost < *steps ? cost : *steps;
}

static bool skip_unmatched(struct search *s, uint64_t *steps) {
    const size_t skipped =
        s->after_left ? 0 : log_reader_skip_unmatched(s->reader, &s->query->filter);
    if (!skipped) return false;
    while (s->n_lines) drop_oldest_line(s);
    s->has_gap = true;
    charge(steps, skipped);
    return true;
}

int search_next(struct search *s, bool flush, uint64_t *steps, struct search_result *ret,
                struct err *err) {
    const int64_t until = s->query->filter.until_unix_ns;
    for (bool log_has_ended = false;;) {
        if (s->released && next_result(s, ret)) return 1;
        s->released = false;

        const uint32_t stream = find_unterminated_line(s, log_has_ended);
        if (stream && end_piece(s, stream, 0) < 0) break;
        if (stream) continue;
        if (log_has_ended) return 0;
        if (!*steps) return -EAGAIN;
        if (skip_unmatched(s, steps)) continue;

        /* The reader takes a single step, so that skipping can resume after any line. */
        struct log_line line;
        const int r = log_reader_next_within(s->reader, flush, &(uint64_t){0}, &line, err);
        charge(steps, r == 1 ? line.len : 0);
        if (r == -EAGAIN) continue;
        if (r < 0 || (r == 0 && !flush)) return r;
        log_has_ended = r == 0;
        if (r == 1 && until && line.time_unix_ns >= until) {
            *ret = (struct search_result){.line = line};
            return 1;
        }
        if (r == 1 && add_fragment(s, &line) < 0) break;
    }
    return err_set(err, -ENOMEM, "cannot search the log");
}
