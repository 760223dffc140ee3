// SPDX-License-Identifier: Apache-2.0
/* Work that the leader follows (proto/model/sandbox.h). It has a thread of its own. Thread-safe. */
#ifndef ORLOP_RUNTIME_SANDBOX_JOB_H
#define ORLOP_RUNTIME_SANDBOX_JOB_H

#include <pthread.h>

#include "account.h"
#include "request.h"

enum { JOB_TAIL_BYTES = 4096, JOB_STEP_MAX = 16 };

struct job {
    pthread_mutex_t lock;
    pthread_cond_t changed;
    enum { JOB_NOT_BEGUN, JOB_RUNS, JOB_ENDED } state;
    int (*run)(struct job *j, struct err *err);
    json_t *input;
    char step[JOB_STEP_MAX]; /* the job's thread sets it */
    struct err result;
    struct buf log;
    char tail[JOB_TAIL_BYTES]; /* the end of what the log had no room for */
    size_t tail_len;
};
#define JOB_INIT(function)                                                                         \
    { .lock = PTHREAD_MUTEX_INITIALIZER, .changed = PTHREAD_COND_INITIALIZER, .run = (function) }

/* Does nothing if J has begun before. INPUT may be NULL, and is not changed afterwards. */
must_use int job_begin(struct job *j, json_t *input, struct err *err);
must_use int job_respond_with_status(struct job *j, struct request *q);
/* Responds with RESULT in the form of a job's end. */
must_use int job_respond_with_result(struct request *q, const struct err *result, const char *step);

void job_log(struct job *j, const char *text, size_t len);
void job_printf(struct job *j, const char *fmt, ...) printf_like(2, 3);

struct job_command {
    const struct account *as;
    const char **argv;
    int64_t deadline_ms; /* monotonic; 0: none */
    struct buf *output;  /* gets it, as far as it fits; NULL: the log does */
};
/* Runs C without input. -ECHILD: it has failed; -ETIME. */
must_use int job_run_command(struct job *j, const struct job_command *c, struct err *err);

#endif
