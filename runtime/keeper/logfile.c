// SPDX-License-Identifier: Apache-2.0
/* The log files' reader. Two layers:
 *
 *   segments   (number, record, position): which bytes of which stream come next. The data
 *              file's size is asked first; every byte below it has its record by then, and a
 *              record below it is final.
 *   lines      one assembler per stream; a line is handed out when its newline is there, when
 *              it has reached LOGFILE_LINE_MAX, or when a boundary says that no more comes.
 *
 * Nothing in the files is trusted: an index that lies costs wrong lines, never more.
 */
#include "logfile_int.h"

#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"

enum { NAME_SIZE = 24 };
#define TAIL_MAX (INT64_C(1) << 40)

static const char *name_of(uint32_t number, const char *suffix, char buf[static NAME_SIZE]) {
    snprintf(buf, NAME_SIZE, "%u.%s", number, suffix);
    return buf;
}

static uint32_t number_of(const char *name) {
    char digits[NAME_SIZE];
    size_t n = strspn(name, "0123456789");
    if (n == 0 || n >= sizeof digits || !str_eq(name + n, ".log")) return 0;
    memcpy(digits, name, n);
    digits[n] = 0;
    uint32_t v = 0;
    return str_to_u32(digits, UINT32_MAX - 1, &v) < 0 ? 0 : v;
}

/* The lowest number above ABOVE, 0 = none; *ret_highest of all. */
uint32_t logfile__next_number(const struct log_reader *r, uint32_t above, uint32_t *ret_highest) {
    uint32_t found = 0, highest = 0;
    auto_dir DIR *d = fd_entries(r->dir);
    if (!d) return 0;
    for (struct dirent *e; (e = fd_next_entry(d)) != NULL;) {
        uint32_t n = number_of(e->d_name);
        if (r->stops && n > r->stop_number) continue;
        if (n > above && (found == 0 || n < found)) found = n;
        if (n > highest) highest = n;
    }
    if (ret_highest) *ret_highest = highest;
    return found;
}

static void close_files(struct log_reader *r) {
    fd_close(&r->data);
    fd_close(&r->index);
    r->batch_n = 0;
    r->block_len = 0;
    r->pos = r->record = r->size = 0;
}

static int open_file(int dir, uint32_t number, const char *suffix) {
    char name[NAME_SIZE];
    int fd =
        openat(dir, name_of(number, suffix, name), O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);
    return fd < 0 ? -errno : fd;
}

int logfile__open_number(struct log_reader *r, uint32_t number) {
    auto_fd int data = open_file(r->dir, number, "log");
    if (data < 0) return data;
    auto_fd int index = open_file(r->dir, number, "idx");
    if (index < 0) return index;
    close_files(r);
    r->data = steal_fd(&data);
    r->index = steal_fd(&index);
    r->number = number;
    return 0;
}

printf_like(2, 3) static void note_damage(struct log_reader *r, const char *fmt, ...) {
    if (*r->damage) return;
    va_list args;
    va_start(args, fmt);
    (void) vsnprintf(r->damage, sizeof r->damage, fmt, args);
    va_end(args);
}

static bool is_longer(int fd, uint64_t than) {
    struct stat st;
    return fstat(fd, &st) < 0 || (uint64_t) st.st_size > than;
}

/* Record I of the batch is not what was written: look again, it may just be coming. Else it is one
 * more of the record before it. */
static void mend(struct log_reader *r, size_t i) {
    struct log_record again, *rec = &r->batch[i];
    uint64_t n = r->batch_first + i;
    if (pread(r->index, &again, sizeof again, (off_t) (n * sizeof again)) == sizeof again &&
        (log_record_ok(&again) || log_record_is_end(&again))) {
        *rec = again;
        return;
    }
    note_damage(r, "%u.idx is damaged at byte %llu: a stream or timestamp may be wrong", r->number,
                (unsigned long long) n * sizeof again);
    *rec = i ? rec[-1] : log_record_make(0, 0, LOG_STDOUT);
}

/* GOT bytes were there. Behind the last record there must be an end, behind its offset no end of
 * the data. */
static void check_ends(struct log_reader *r, size_t got) {
    uint64_t end = r->batch_first * sizeof r->batch[0] + got;
    const struct log_record *last = r->batch_n ? &r->batch[r->batch_n - 1] : NULL;
    bool at_end = got < sizeof r->window->batch && (!last || !log_record_is_end(last));
    if (at_end && (r->size > 0 || last) && !is_longer(r->index, end)) {
        note_damage(r, "%u.idx is truncated at byte %llu: later streams or timestamps may be wrong",
                    r->number, (unsigned long long) end);
        if (r->batch_first == 0 && r->batch_n == 0)
            r->batch[r->batch_n++] = log_record_make(0, 0, LOG_STDOUT);
    }
    while (last && log_record_is_end(last)) last = last > r->batch ? last - 1 : NULL;
    if (last && log_record_offset(last) > r->size &&
        !is_longer(r->data, log_record_offset(last) - 1))
        note_damage(r, "%u.log is truncated: %u.idx refers to more data", r->number, r->number);
}

/* The records from the one before N on: it stands for those that are damaged. */
static void load_batch(struct log_reader *r, uint64_t n) {
    r->batch_first = n ? n - 1 : 0;
    ssize_t got = pread(r->index, r->batch, sizeof r->window->batch,
                        (off_t) (r->batch_first * sizeof r->batch[0]));
    if (got < 0) got = 0;
    r->batch_n = (size_t) got / sizeof r->batch[0];
    for (size_t i = 0; i < r->batch_n; i++)
        if (!log_record_ok(&r->batch[i]) && !log_record_is_end(&r->batch[i])) mend(r, i);
    check_ends(r, (size_t) got);
}

/* Record N, or NULL when it is not there. */
const struct log_record *logfile__record_at(struct log_reader *r, uint64_t n) {
    if (n >= r->batch_first + r->batch_n)
        load_batch(r, n);
    else if (n < r->batch_first) /* on the way back */
        load_batch(r, n > RECORDS_BATCH ? n - RECORDS_BATCH + 2 : 0);
    if (n - r->batch_first >= r->batch_n) return NULL;
    const struct log_record *rec = &r->batch[n - r->batch_first];
    return log_record_is_end(rec) ? NULL : rec;
}

static uint64_t offset_of(const struct log_record *rec) {
    return log_record_offset(rec);
}
static unsigned stream_of(const struct log_record *rec) {
    return log_record_stream(rec);
}

/* Is record N final? Those at the file's end may still be written over, unless the file is
 * complete. */
static const struct log_record *final_record(struct log_reader *r, uint64_t n) {
    const struct log_record *rec = logfile__record_at(r, n);
    if (!rec || offset_of(rec) < r->size) return rec;
    return r->last ? NULL : rec;
}

/* Ask how far the current file goes now. Whether there is something new. */
bool logfile__refresh(struct log_reader *r) {
    if (!r->number) {
        uint32_t first = logfile__next_number(r, 0, NULL);
        if (!first || logfile__open_number(r, first) < 0) return false;
        r->missed |= first > 1;
    }
    /* The higher number first, then the size: when there is one, this file gets no more. */
    bool last = logfile__next_number(r, r->number, NULL) == 0;
    struct stat st;
    if (fstat(r->data, &st) < 0) return false;
    uint64_t size = (uint64_t) st.st_size;
    if (r->stops && r->number == r->stop_number && size > r->stop_size) size = r->stop_size;
    bool news = size > r->size || last != r->last;
    r->size = size;
    r->last = last;
    r->batch_n = 0; /* what lay at the end may have been written over */
    return news;
}

static void forget_lines(struct log_reader *r) {
    for (unsigned i = 0; i < 2; i++) {
        r->lines[i].len = 0;
        r->lines[i].handed_out = r->lines[i].within = false;
    }
}

/* The file is read to its end and is not the last: go on in the next one. */
static bool advance_file(struct log_reader *r) {
    for (uint32_t at = r->number;;) {
        uint32_t next = logfile__next_number(r, at, NULL);
        if (!next) return false;
        bool gap = next != r->number + 1;
        at = next;
        if (logfile__open_number(r, next) < 0) continue; /* rotated away just now */
        if (gap) forget_lines(r);
        r->missed |= gap;
        (void) logfile__refresh(r);
        return true;
    }
}

struct segment {
    unsigned stream;
    int64_t time;
    const char *data;
    size_t len;
};

ssize_t logfile__fill_block(struct log_reader *r) {
    if (r->pos >= r->block_at && r->pos < r->block_at + r->block_len)
        return (ssize_t) (r->block_at + r->block_len - r->pos);
    ssize_t n = pread(r->data, r->block, r->block_size, (off_t) r->pos);
    r->block_at = r->pos;
    r->block_len = n > 0 ? (size_t) n : 0;
    return n < 0 ? -errno : n;
}

/* Stand on the record that covers POS. NULL = there is none yet, or a boundary was met (R->ending).
 */
static const struct log_record *find_record(struct log_reader *r, uint64_t *ret_end) {
    for (;;) {
        const struct log_record *rec = final_record(r, r->record);
        if (!rec) return NULL;
        if (stream_of(rec) == LOG_BOUNDARY) {
            r->ending = 3;
            r->record++;
            return NULL;
        }
        const struct log_record *after = final_record(r, r->record + 1);
        *ret_end = after && offset_of(after) < r->size ? offset_of(after) : r->size;
        if (*ret_end > r->pos) return logfile__record_at(r, r->record);
        if (!after) return NULL;
        r->record++;
    }
}

/* The next bytes of one stream: 1; 0 = none for now, or a boundary. */
static int next_segment(struct log_reader *r, struct segment *ret) {
    uint64_t end;
    const struct log_record *rec = find_record(r, &end);
    if (!rec) return 0;
    ssize_t have = logfile__fill_block(r);
    if (have <= 0) return (int) have;
    if ((uint64_t) have > end - r->pos) have = (ssize_t) (end - r->pos);
    *ret = (struct segment){.stream = stream_of(rec),
                            .time = rec->time_unix_ns,
                            .data = r->block + (r->pos - r->block_at),
                            .len = (size_t) have};
    return 1;
}

static int hand_out(struct log_reader *r, unsigned i, const char *text, size_t len, int64_t time,
                    bool partial, struct log_line *ret) {
    struct assembler *a = &r->lines[i];
    if (!a->within) { /* what is true of a line's begin holds for all of it */
        a->left_out = r->skip > 0 || time < r->since;
        r->skip -= r->skip > 0;
        r->begun++;
        if (!a->first) a->first = r->begun;
    }
    a->within = partial;
    if (a->left_out) return 0;
    *ret = (struct log_line){
        .stream = i + 1, .time_unix_ns = time, .text = text, .len = len, .partial = partial};
    return 1;
}

/* What was gathered of stream I is a line, or all of it that will come. */
static int finish(struct log_reader *r, unsigned i, bool partial, struct log_line *ret) {
    struct assembler *a = &r->lines[i];
    a->handed_out = true;
    return hand_out(r, i, a->text, a->len, a->time, partial, ret);
}

static int make_room(struct assembler *a, size_t n) {
    if (a->cap - a->len >= n) return 0;
    size_t cap = a->cap * 2 > a->len + n ? a->cap * 2 : a->len + n;
    if (cap > LOGFILE_LINE_MAX) cap = LOGFILE_LINE_MAX;
    char *text = mem_resize(a->text, cap, 1);
    if (!text) return -ENOMEM;
    a->text = text;
    a->cap = cap;
    return 0;
}

/* How many bytes of S lie before the place that R went to. */
static size_t handed_out_before(const struct log_reader *r, const struct segment *s, unsigned i) {
    const struct log_mark *m = &r->from.of[i];
    if (r->number != m->number) return r->number < m->number ? s->len : 0;
    if (r->pos >= m->offset) return 0;
    return m->offset - r->pos < s->len ? (size_t) (m->offset - r->pos) : s->len;
}

/* Take bytes of a segment: up to a newline or the maximum. 1 = *ret is a line. */
static int take(struct log_reader *r, const struct segment *s, struct log_line *ret) {
    unsigned i = s->stream == LOG_STDERR ? 1 : 0;
    struct assembler *a = &r->lines[i];
    size_t known = handed_out_before(r, s, i);
    if (known) {
        r->pos += known;
        return 0;
    }
    const char *nl = memchr(s->data, '\n', s->len);
    size_t n = nl ? (size_t) (nl - s->data) + 1 : s->len;
    if (a->len == 0 && nl && n <= LOGFILE_LINE_MAX) { /* whole in the block: no copy */
        r->pos += n;
        return hand_out(r, i, s->data, n, s->time, false, ret);
    }
    if (a->len == 0) {
        a->time = s->time;
        a->begin = (struct log_mark){r->number, r->pos};
    }
    bool full = n >= LOGFILE_LINE_MAX - a->len;
    if (full && n > LOGFILE_LINE_MAX - a->len) {
        n = LOGFILE_LINE_MAX - a->len;
        nl = NULL;
    }
    if (make_room(a, n) < 0) return -ENOMEM;
    memcpy(a->text + a->len, s->data, n);
    a->len += n;
    r->pos += n;
    return nl || full ? finish(r, i, !nl, ret) : 0;
}

static int end_lines(struct log_reader *r, bool partial, struct log_line *ret) {
    for (unsigned i = 0; i < 2; i++) {
        if (!(r->ending & (1U << i))) continue;
        r->ending &= ~(1U << i);
        if (r->lines[i].len == 0 || r->lines[i].handed_out) {
            r->lines[i].within &= partial;
            continue;
        }
        int n = finish(r, i, partial, ret);
        if (n) return n;
    }
    return 0;
}

static void forget_handed_out(struct log_reader *r) {
    for (unsigned i = 0; i < 2; i++) {
        if (r->lines[i].handed_out) r->lines[i].len = 0;
        r->lines[i].handed_out = false;
    }
}

/* One step: 1 a line, 0 go on, -EAGAIN nothing more in the files as last asked. */
static int step(struct log_reader *r, struct log_line *ret) {
    forget_handed_out(r);
    if (r->ending) return end_lines(r, false, ret);
    struct segment s = {0};
    int n = r->number ? next_segment(r, &s) : 0;
    if (n < 0) return n;
    if (n == 1) return take(r, &s, ret);
    if (r->ending) return 0;
    if (r->number && !r->last && r->pos >= r->size && advance_file(r)) return 0;
    return -EAGAIN;
}

static bool in_a_line(const struct log_reader *r) {
    for (unsigned i = 0; i < 2; i++)
        if (r->lines[i].len > 0 && !r->lines[i].handed_out) return true;
    return false;
}

/* ---- rest ---- */

int logfile__wake(struct log_reader *r) {
    mem_free(steal_ptr(&r->kept));
    if (r->window) return 0;
    r->window = mem_alloc(sizeof *r->window + r->block_size);
    if (!r->window) return -ENOMEM;
    r->batch = r->window->batch;
    r->block = r->window->block;
    return 0;
}

static size_t shrink(struct assembler *a, const struct log_line *line) {
    if (a->handed_out && (!line || line->text != a->text)) a->len = 0;
    if (a->len == a->cap) return a->cap;
    char *text = a->len ? mem_resize(a->text, a->len, 1) : NULL;
    if (a->len && !text) return a->cap;
    if (!a->len) mem_free(a->text);
    a->text = text;
    a->cap = a->len;
    return a->cap;
}

size_t log_reader_trim(struct log_reader *r, struct log_line *line) {
    size_t held = 0;
    for (unsigned i = 0; i < 2; i++) {
        bool its = line && r->lines[i].text && line->text == r->lines[i].text;
        held += shrink(&r->lines[i], line);
        if (its) line->text = r->lines[i].text;
    }
    if (!line) mem_free(steal_ptr(&r->kept)); /* it was used since the last rest */
    if (!r->window) return held + (r->kept ? line->len : 0);
    if (line && line->text >= r->block && line->text < r->block + r->block_size) {
        r->kept = mem_dup(line->text, line->len);
        if (!r->kept) return held + sizeof *r->window + r->block_size;
        line->text = r->kept;
        held += line->len;
    }
    mem_free(steal_ptr(&r->window));
    r->batch_n = r->block_len = 0;
    return held;
}

int log_reader_next(struct log_reader *r, bool flush, struct log_line *ret, struct err *err) {
    uint64_t steps = UINT64_MAX;
    return log_reader_next_within(r, flush, &steps, ret, err);
}

int log_reader_next_within(struct log_reader *r, bool flush, uint64_t *steps, struct log_line *ret,
                           struct err *err) {
    if (logfile__wake(r) < 0) return err_set(err, -ENOMEM, "cannot read the log");
    for (bool asked = false;;) {
        if (r->completes && !in_a_line(r)) return 0; /* also behind a line that is left out */
        int n = step(r, ret);
        if (n == 1) return 1;
        if (n == 0 && *steps == 0) return -EAGAIN;
        if (n == 0) {
            --*steps;
            continue;
        }
        if (n != -EAGAIN) return err_set(err, n, "cannot read the log");
        if (!asked) {
            asked = !logfile__refresh(r);
            continue;
        }
        if (!flush) return 0;
        if (r->stops && in_a_line(r)) {
            r->stops = asked = false;
            r->completes = true;
            continue;
        }
        r->ending = 3;
        n = end_lines(r, true, ret);
        r->ending = n ? r->ending : 0;
        return n;
    }
}

/* ---- places ---- */

void logfile__seek_to(struct log_reader *r, uint64_t pos) {
    uint64_t low = 0, high;
    struct stat st;
    high = fstat(r->index, &st) < 0 ? 0 : (uint64_t) st.st_size / sizeof(struct log_record);
    while (low < high) { /* the first record behind POS */
        uint64_t mid = low + (high - low) / 2;
        const struct log_record *rec = logfile__record_at(r, mid);
        if (rec && offset_of(rec) <= pos)
            low = mid + 1;
        else
            high = mid;
    }
    r->record = low ? low - 1 : 0;
    r->pos = pos;
    r->batch_n = 0;
}

int logfile__stand_at(struct log_reader *r, uint32_t number, uint64_t pos) {
    forget_lines(r);
    r->lines[0].first = r->lines[1].first = r->begun = 0;
    r->ending = 0;
    if (!number) return 0;
    int e = r->number == number ? 0 : logfile__open_number(r, number); /* an open one stays ours */
    if (e == -ENOENT) { /* rotated away just now: refresh finds the next */
        close_files(r);
        r->number = 0;
        return 0;
    }
    if (e < 0) return e;
    (void) logfile__refresh(r);
    logfile__seek_to(r, pos);
    return 0;
}

void logfile__note_end(struct log_reader *r) {
    uint32_t highest = 0;
    (void) logfile__next_number(r, 0, &highest);
    auto_fd int data = highest ? open_file(r->dir, highest, "log") : -1;
    struct stat st;
    r->stop_size = data >= 0 && fstat(data, &st) == 0 ? (uint64_t) st.st_size : 0;
    r->stop_number = highest;
}

void log_reader_stop_here(struct log_reader *r) {
    if (!r->stop_number) logfile__note_end(r); /* or where the tail was counted */
    r->stops = true;
    (void) logfile__refresh(r); /* it may have grown since, and have been asked for its size */
}

void log_reader_place(const struct log_reader *r, struct log_place *ret) {
    for (unsigned i = 0; i < 2; i++) {
        const struct assembler *a = &r->lines[i];
        bool open = a->len > 0 && !a->handed_out;
        ret->of[i] = open ? a->begin : (struct log_mark){r->number, r->pos};
    }
}

/* Its end may have been lost with the power; what came then lies there instead. */
static void keep_within_file(const struct log_reader *r, struct log_mark *m) {
    auto_fd int data = open_file(r->dir, m->number, "log");
    struct stat st;
    if (data >= 0 && fstat(data, &st) == 0 && m->offset > (uint64_t) st.st_size)
        m->offset = (uint64_t) st.st_size;
}

int log_reader_go_to(struct log_reader *r, const struct log_place *p, struct err *err) {
    const struct log_mark *a = &p->of[0], *b = &p->of[1];
    uint32_t highest = 0, lower = a->number < b->number ? a->number : b->number;
    uint32_t number = lower ? logfile__next_number(r, lower - 1, &highest) : 0;
    if (!number || a->number > highest || b->number > highest) return 0; /* all that is there */
    r->from = *p;
    for (unsigned i = 0; i < 2; i++) keep_within_file(r, &r->from.of[i]);
    uint64_t offset = UINT64_MAX;
    for (unsigned i = 0; i < 2; i++)
        if (p->of[i].number == lower && r->from.of[i].offset < offset)
            offset = r->from.of[i].offset;
    r->missed = number != lower;
    int e = logfile__stand_at(r, number, r->missed ? 0 : offset);
    return e < 0 ? err_set(err, e, "cannot read the log") : 0;
}

bool log_reader_missed(struct log_reader *r) {
    bool missed = r->missed;
    r->missed = false;
    return missed;
}

static int set_up(struct log_reader *r, const char *dir, struct err *err) {
    r->dir = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC | O_NOFOLLOW);
    if (r->dir < 0) return err_set(err, -errno, "cannot open %s", dir);
    int e = logfile__wake(r);
    return e < 0 ? err_set(err, e, "cannot read %s", dir) : 0;
}

int log_reader_open(const char *dir, int64_t since_unix_ns, int64_t tail, struct log_reader **ret,
                    struct err *err) {
    struct log_reader *r = mem_zalloc(sizeof *r);
    if (!r) return err_set(err, -ENOMEM, "cannot read %s", dir);
    r->dir = r->data = r->index = -1;
    r->block_size = BLOCK;
    r->since = since_unix_ns > 0 ? since_unix_ns : INT64_MIN;
    int e = set_up(r, dir, err);
    if (e == 0 && tail >= 0) {
        e = logfile__seek_tail(r, tail < TAIL_MAX ? tail : TAIL_MAX);
        if (e < 0) err_set(err, e, "cannot read %s", dir);
    }
    if (e < 0) {
        log_reader_free(r);
        return e;
    }
    *ret = r;
    return 0;
}

int log_reader_dir(const struct log_reader *r) {
    return r->dir;
}

int64_t log_reader_rotated_until(const struct log_reader *r) {
    struct log_record first;
    struct stat st;
    uint32_t lowest = logfile__next_number(r, 0, NULL);
    auto_fd int index = lowest > 1 ? open_file(r->dir, lowest, "idx") : -1;
    if (index < 0) return 0;
    if (pread(index, &first, sizeof first, 0) == sizeof first && log_record_ok(&first))
        return first.time_unix_ns;
    /* Nothing has been written since the rotation. */
    return fstat(index, &st) == 0 ? st.st_mtim.tv_sec * 1000000000 + st.st_mtim.tv_nsec : 0;
}

static uint64_t size_if_removed(int fd) {
    struct stat st;
    return fd >= 0 && fstat(fd, &st) == 0 && st.st_nlink == 0 ? (uint64_t) st.st_size : 0;
}

uint64_t log_reader_removed(const struct log_reader *r) {
    return size_if_removed(r->data) + size_if_removed(r->index);
}

const char *log_reader_damage(const struct log_reader *r) {
    return *r->damage ? r->damage : NULL;
}

void log_reader_free(struct log_reader *r) {
    if (!r) return;
    close_files(r);
    fd_close(&r->dir);
    mem_free(r->window);
    mem_free(r->kept);
    mem_free(r->lines[0].text);
    mem_free(r->lines[1].text);
    mem_free(r);
}
