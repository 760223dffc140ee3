// SPDX-License-Identifier: Apache-2.0
/* The state of a LOGS request, shared by logs.c, logs_gaps.c and logs_history.c. */
#ifndef ORLOP_SCHEDULER_API_LOGS_INTERNAL_H
#define ORLOP_SCHEDULER_API_LOGS_INTERNAL_H

#include "proto/validate/check.h"
#include "scheduler/core/sched.h"
#include "scheduler/state/apps/names.h"

struct known { /* a task that is, or was, read */
    char name[STATE_NAME_MAX];
    uint64_t revision;
    bool replaced, rejected;
    int64_t last_ns;         /* of its newest line */
    unsigned n_last, n_read; /* lines of that time; of those, still to come once more */
    bool owed;               /* its node was away at first: its tail is still to come */
    bool ended;              /* its stream has, in good order, or it needs none */
    struct source *source;
    struct known *next; /* of that source */
};

struct batch {
    struct list link;
    struct arena arena;
    Orlop__LogBatch *m;
    size_t next, len; /* len: on the wire, for the credit */
};

struct source {
    struct list link;
    struct logs *logs;
    struct bus_stream *stream; /* NULL: closed */
    char node[CHECK_NAME_MAX + 1];
    struct known *tasks;
    struct list batches;
    bool reads_history;
    struct map retained; /* deleted task's ID -> struct known */
};

enum { LOG_NOTES_MAX = 16 };

/* Missing lines that the client has not been told about yet. */
struct log_gaps {
    int64_t expired_ns, rotated_ns, skipped_ns;
    char *notes[LOG_NOTES_MAX]; /* other reasons */
    size_t n_notes, n_omitted;
    char node[CHECK_NAME_MAX + 1]; /* the first that could not be searched */
    unsigned n_nodes;
};

struct logs {
    struct list in_sched; /* log_readers */
    size_t held;          /* of the scheduler's log_bytes */
    bool dropped;
    struct sched_waiter waiter;
    struct sched *sched;
    struct bus_stream *client; /* NULL: gone */
    struct arena arena;        /* REQ */
    Orlop__LogsRequest *req;
    struct names names; /* of REQ */
    bool in_app;        /* they were all of its app at first, and never come to mean another's */
    struct map tasks;   /* id -> struct known */
    struct map absent;  /* nodes that are down, and that the client was told of */
    struct list sources;
    struct tenant_id payer;
    struct timer timer;
    int64_t began_ns;
    bool first;
    struct err failed; /* the last node's error, when not following */
    bool searching;    /* the streams being opened also read retained logs */
    struct log_gaps gaps;
};

/* Sets R's selectors, in A, if N may retain logs that the request wants. -ENOMEM. */
must_use int logs__select_retained(struct logs *l, const struct node *n, bool connected,
                                   struct arena *a, Orlop__LogsRequest *r);
/* Returns the deleted task that LINE belongs to, or NULL to drop the line. */
struct known *logs__find_or_add_retained(struct source *src, const Orlop__LogLine *line);

/* Whether the request selects A as a whole, or services of it. */
bool logs__selects_app(const struct logs *l, const struct app *a);

/* Records the gaps that the state shows: removed nodes, deleted job runs, and services without logs. */
void logs__find_gaps(struct logs *l);
void logs__add_note(struct logs *l, const char *fmt, ...) printf_like(2, 3);
void logs__clear_gaps(struct logs *l);
void logs__record_gaps(struct logs *l, const Orlop__LogBatch *from_node);
/* Sends the recorded gaps as notes. -EAGAIN: call again when the client's stream is writable. */
must_use int logs__report_gaps(struct logs *l);

#endif
