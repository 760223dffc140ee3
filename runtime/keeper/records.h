// SPDX-License-Identifier: Apache-2.0
/* Crash recovery records: fixed-size, appended to files in RUN with one write(2), and not synced.
 * - starts: an attempt, written before its go byte
 * - exits: an exit status, written before reaping
 * - closed: a task that must not restart, or is forgotten
 * - unstarted: written by a child whose keeper died before the go byte; unlocked, so never compacted
 * Pids carry a hash of the boot ID. Appends (keeper, anchor) reopen and lock the file to exclude compaction
 * (keeper). Readers skip invalid records, which records_examine reports; the next append truncates a torn tail. A
 * lost exit is reported as unknown; a container whose start is lost runs untracked until its cgroup is removed. */
#ifndef ORLOP_KEEPER_RECORDS_H
#define ORLOP_KEEPER_RECORDS_H

#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "proto/base/err.h"

enum {
    RECORD_TASK_MAX = 64, /* "<u64>.<u64>.<u64>" with its NUL, with room */
    RECORD_CGROUP_MAX = 96,
};

enum record_magic {
    RECORD_START = 0x3153524f,     /* "ORS1" */
    RECORD_EXIT = 0x3158524f,      /* "ORX1" */
    RECORD_CLOSED = 0x3143524f,    /* "ORC1" */
    RECORD_UNSTARTED = 0x3155524f, /* "ORU1" */
};

struct record_head {
    uint32_t magic;
    uint32_t check; /* of all that follows */
};

enum record_start_flag {
    RECORD_START_LOG_NONE = 1,
    RECORD_START_TTY = 2,
    RECORD_START_LEASE = 4,
    RECORD_START_RESUMES = 8,     /* the process only restores the container from a checkpoint */
    RECORD_START_RESUMED = 16,    /* the same attempt's second record: this is the sandbox */
    RECORD_START_RELAYED = 32,    /* relay.h */
    RECORD_START_RELAY_LOST = 64, /* the same attempt's second record: it is killed for that */
};

/* The upper bits of the flags hold the lease extension, because all releases must agree on the record's size. */
enum {
    RECORD_LEASE_EXTRA_SHIFT = 10,
    RECORD_LEASE_EXTRA_MAX_MS = UINT32_MAX >> RECORD_LEASE_EXTRA_SHIFT
};

struct record_start {
    struct record_head head;
    uint64_t boot_hash;
    char task[RECORD_TASK_MAX];
    char cgroup[RECORD_CGROUP_MAX];
    uint64_t boot; /* with `attempt`, the unique attempt ID */
    uint64_t start_ticks;
    int64_t time_unix_ns;
    uint64_t log_max_bytes;
    uint32_t log_max_files;
    uint32_t attempt;
    int32_t pid;
    uint32_t flags;
};

static inline uint32_t record_lease_extra_ms(const struct record_start *r) {
    return r->flags >> RECORD_LEASE_EXTRA_SHIFT;
}

struct record_exit {
    struct record_head head;
    uint64_t boot_hash;
    uint64_t start_ticks;
    int64_t time_unix_ns;
    int32_t pid;
    int32_t wait_status;
    uint32_t known;     /* 0: the exit status is unknown */
    uint32_t never_ran; /* it ended by itself before its exec */
};

enum record_closed_what { RECORD_TASK_CLOSED = 1, RECORD_TASK_FORGOTTEN = 2 };

struct record_closed {
    struct record_head head;
    char task[RECORD_TASK_MAX];
    uint32_t what;
    uint32_t reserved;
};

/* Identifies one clone; a repeated START differs only in its time. The size divides a page, so a full disk cannot
 * tear it. */
struct record_unstarted {
    struct record_head head;
    char task[RECORD_TASK_MAX];
    uint64_t boot;        /* with `attempt`, the unique attempt ID */
    int64_t time_unix_ns; /* record_start's */
    uint32_t attempt;
    uint32_t reserved[9];
};
static_assert(sizeof(struct record_unstarted) == 128, "divides a page");

/* "<digits>.<digits>.<digits>": a task id as text, safe as a file name. */
bool record_task_ok(const char *task);

/* Decoders of bytes from disk. */
bool record_start_ok(const struct record_start *r);
bool record_exit_ok(const struct record_exit *r);
bool record_closed_ok(const struct record_closed *r);
bool record_unstarted_ok(const struct record_unstarted *r);

struct records {
    int run;       /* directory */
    int unstarted; /* to append to */
    uint64_t boot_hash;
};

must_use int records_open(struct records *r, const char *run_dir, struct err *err);
void records_close(struct records *r);

/* Each fills in the head and boot_hash of REC (a scratch copy of the caller's). */
must_use int records_add_start(const struct records *r, struct record_start *rec);
must_use int records_add_exit(const struct records *r, struct record_exit *rec);
must_use int records_add_closed(const struct records *r, struct record_closed *rec);

/* Call EACH for every good record from *OFFSET on, which moves to the end. A missing file is empty.
 */
typedef void (*record_start_cb)(void *ctx, const struct record_start *r);
typedef void (*record_exit_cb)(void *ctx, const struct record_exit *r);
typedef void (*record_closed_cb)(void *ctx, const struct record_closed *r);
must_use int records_read_starts(const struct records *r, record_start_cb each, void *ctx);
must_use int records_read_exits(const struct records *r, uint64_t *offset, record_exit_cb each,
                                void *ctx);
must_use int records_read_closed(const struct records *r, record_closed_cb each, void *ctx);

/* What the child of START writes to r->unstarted should it get no go byte. */
struct record_unstarted records_unstarted_of(const struct record_start *start);
/* True if the child wrote that record, which it does before it exits. */
bool records_never_started(const struct records *r, const struct record_start *start);

/* Rewrite a file with only the records that KEEP wants; not RECORDS_UNSTARTED. */
enum records_file { RECORDS_STARTS, RECORDS_EXITS, RECORDS_CLOSED, RECORDS_UNSTARTED };
typedef bool (*records_keep_cb)(void *ctx, const void *record);
must_use int records_compact(const struct records *r, enum records_file file, records_keep_cb keep,
                             void *ctx);
/* What of a file cannot be read. */
struct records_damage {
    uint64_t bad;        /* number of invalid records */
    uint64_t first_byte; /* offset of the first one */
    uint64_t torn;       /* bytes behind the last whole record */
};
const char *records_name(enum records_file file);
must_use int records_examine(const struct records *r, enum records_file file,
                             struct records_damage *ret);
/* Deletes all record files. */
void records_remove(const struct records *r);

/* From /proc/PID/stat, which a zombie has too. */
struct process_seen {
    uint64_t start_ticks; /* field 22; 0 = no such process */
    bool never_ran;       /* forked by us and never exec'ed; not `init: true`'s pid 1 */
    bool ended;           /* a zombie, also while it is traced and cannot be reaped */
    int wait_status;      /* valid if ended */
};
struct process_seen process_read_stat(pid_t pid);

#endif
