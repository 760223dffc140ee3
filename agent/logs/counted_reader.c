// SPDX-License-Identifier: Apache-2.0
#include "agent/logs/counted_reader.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "proto/base/list.h"
#include "proto/base/mem.h"

enum { COUNT_STEPS = 50000 }; /* per call: a few milliseconds */

struct file_count {
    struct list link;
    uint32_t file;
    uint64_t lines;
};

struct counted_reader {
    char *dir;
    int64_t since_unix_ns;
    struct log_drops *drops;

    struct log_reader *reader;
    uint32_t file; /* that READER has open; 0: none yet */

    struct log_reader *counter; /* NULL unless READER is behind */
    uint32_t counter_file;
    uint64_t counter_lines; /* so far in COUNTER_FILE */
    struct list counts;     /* of the complete files after FILE, in ascending order */
};

static uint32_t current_file(const struct log_reader *r) {
    struct log_place p;
    log_reader_place(r, &p);
    return p.of[0].number > p.of[1].number ? p.of[0].number : p.of[1].number;
}

/* Files that were deleted before the start time are no loss. */
static bool has_missed_lines(const struct counted_reader *c, struct log_reader *r) {
    return log_reader_missed(r) && log_reader_rotated_until(r) >= c->since_unix_ns;
}

static int open_at(const struct counted_reader *c, const struct log_place *place,
                   struct log_reader **ret, struct err *err) {
    int r = log_reader_open(c->dir, c->since_unix_ns, -1, ret, err);
    return r < 0 ? r : log_reader_go_to(*ret, place, err);
}

static void remove_count(struct counted_reader *c, struct file_count *f, bool dropped) {
    if (dropped) c->drops->lines += f->lines;
    list_del(&f->link);
    mem_free(f);
}

static void stop_counter(struct counted_reader *c) {
    log_reader_free(steal_ptr(&c->counter));
    c->counter_file = 0;
    c->counter_lines = 0;
    list_each_safe (it, &c->counts) remove_count(c, list_entry(it, struct file_count, link), false);
}

/* Call after each move of the reader. Returns true if it has skipped files; their lines are dropped. */
static bool track_reader(struct counted_reader *c) {
    const bool skipped = has_missed_lines(c, c->reader);
    const uint32_t previous = c->file;
    c->file = current_file(c->reader);

    list_each_safe (it, &c->counts) {
        struct file_count *f = list_entry(it, struct file_count, link);
        if (f->file > c->file) break;
        remove_count(c, f, skipped && f->file < c->file);
    }

    const bool counter_is_ahead = c->counter && c->counter_file >= c->file;
    if (counter_is_ahead) return skipped;
    if (skipped && c->counter_file > previous) c->drops->lines += c->counter_lines;
    c->drops->more |= skipped;
    stop_counter(c);
    return skipped;
}

/* Call after each move of the counter. Stores the count of a file that it has finished. */
static void track_counter(struct counted_reader *c) {
    const uint32_t file = current_file(c->counter);
    c->drops->more |= has_missed_lines(c, c->counter);
    if (file <= c->counter_file) return;

    if (c->counter_file > c->file) {
        struct file_count *f = mem_zalloc(sizeof *f);
        c->drops->more |= !f;
        if (f) *f = (struct file_count){.file = c->counter_file, .lines = c->counter_lines};
        if (f) list_add_tail(&c->counts, &f->link);
    }
    c->counter_file = file;
    c->counter_lines = 0;
}

/* This reports drops during an outage, and bounds the list by the number of log files. */
static void drop_deleted_files(struct counted_reader *c) {
    char name[24];
    list_each_safe (it, &c->counts) {
        struct file_count *f = list_entry(it, struct file_count, link);
        snprintf(name, sizeof name, "%u.log", f->file);
        if (faccessat(log_reader_dir(c->reader), name, F_OK, 0) == 0 || errno != ENOENT) return;
        remove_count(c, f, true);
    }
}

/* It starts where the reader is. After an error there is no counter, so a later gap sets drops->more. */
static bool start_counter(struct counted_reader *c) {
    struct log_place place;
    struct err err = {0};
    log_reader_place(c->reader, &place);
    if (open_at(c, &place, &c->counter, &err) < 0) {
        stop_counter(c);
        return false;
    }
    /* The reader's own file may be deleted already, which loses nothing. */
    if (current_file(c->counter) <= c->file + 1) (void) log_reader_missed(c->counter);
    return true;
}

bool counted_reader_count_ahead(struct counted_reader *c) {
    struct log_line line;
    struct err err = {0};
    if (!c->counter && !start_counter(c)) return false;

    int r = 1;
    for (uint64_t steps = COUNT_STEPS; r == 1 && steps > 0;) {
        steps--;
        r = log_reader_next_within(c->counter, false, &steps, &line, &err);
        track_counter(c);
        c->counter_lines += r == 1;
    }
    drop_deleted_files(c);
    if (r < 0 && r != -EAGAIN) stop_counter(c);
    return r == 1 || r == -EAGAIN;
}

int counted_reader_next(struct counted_reader *c, bool flush, uint64_t *steps, struct log_line *ret,
                        struct err *err) {
    int r = log_reader_next_within(c->reader, flush, steps, ret, err);
    const bool skipped = track_reader(c);
    if (r == 0) stop_counter(c);
    if (r != 1 || !skipped) return r;

    /* The first line after a gap may have lost its start, and must not pass for a whole one. */
    c->drops->lines++;
    return -EAGAIN;
}

int counted_reader_open(const char *dir, const struct log_place *from, int64_t since_unix_ns,
                        struct log_drops *drops, struct counted_reader **ret, struct err *err) {
    struct counted_reader *c = mem_zalloc(sizeof *c);
    if (!c) return err_set(err, -ENOMEM, "cannot read %s", dir);
    *c = (struct counted_reader){
        .dir = mem_strdup(dir), .since_unix_ns = since_unix_ns, .drops = drops};
    list_init(&c->counts);
    int r =
        c->dir ? open_at(c, from, &c->reader, err) : err_set(err, -ENOMEM, "cannot read %s", dir);
    if (r < 0) {
        counted_reader_free(c);
        return r;
    }
    track_reader(c);
    *ret = c;
    return 0;
}

void counted_reader_place(const struct counted_reader *c, struct log_place *ret) {
    log_reader_place(c->reader, ret);
}

int counted_reader_dir(const struct counted_reader *c) {
    return log_reader_dir(c->reader);
}

void counted_reader_trim(struct counted_reader *c) {
    (void) log_reader_trim(c->reader, NULL);
    if (c->counter) (void) log_reader_trim(c->counter, NULL);
}

void counted_reader_free(struct counted_reader *c) {
    if (!c) return;
    stop_counter(c);
    log_reader_free(c->reader);
    mem_free(c->dir);
    mem_free(c);
}
