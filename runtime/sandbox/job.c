// SPDX-License-Identifier: Apache-2.0
#include "job.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <sys/ioctl.h>
#include <sys/param.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "proto/base/clock.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/model/sandbox.h"
#include "spawn.h"

enum { WAIT_S = 10, LOG_BYTES = SANDBOX_JOB_LOG_MAX - 2 * JOB_TAIL_BYTES, LINE_BYTES = 1024 };

/* --- the log --- */

static void add_to_tail(struct job *j, const char *text, size_t len) {
    const size_t added = MIN(len, sizeof j->tail), kept = MIN(j->tail_len, sizeof j->tail - added);
    memmove(j->tail, j->tail + j->tail_len - kept, kept);
    memcpy(j->tail + kept, text + len - added, added);
    j->tail_len = kept + added;
}

void job_log(struct job *j, const char *text, size_t len) {
    pthread_mutex_lock(&j->lock);
    if (j->tail_len || j->log.len + len > LOG_BYTES)
        add_to_tail(j, text, len);
    else
        buf_add(&j->log, text, len);
    pthread_cond_broadcast(&j->changed);
    pthread_mutex_unlock(&j->lock);
}

void job_printf(struct job *j, const char *fmt, ...) {
    char line[LINE_BYTES];
    va_list args;
    va_start(args, fmt);
    vsnprintf(line, sizeof line, fmt, args);
    va_end(args);
    job_log(j, "\n", 1);
    job_log(j, line, strlen(line));
    job_log(j, "\n", 1);
}

/* --- running --- */

static void *run_job(void *arg) {
    struct job *j = arg;
    struct err result = {0};
    const int r = j->run(j, &result);
    result.code = r;

    pthread_mutex_lock(&j->lock);
    if (j->tail_len) buf_puts(&j->log, "\n(the log is too long; its end follows)\n");
    if (j->tail_len) buf_add(&j->log, j->tail, j->tail_len);
    j->result = result;
    j->state = JOB_ENDED;
    pthread_cond_broadcast(&j->changed);
    pthread_mutex_unlock(&j->lock);
    return NULL;
}

int job_begin(struct job *j, json_t *input, struct err *err) {
    int r = 0;
    pthread_mutex_lock(&j->lock);
    if (j->state == JOB_NOT_BEGUN) {
        buf_init(&j->log, SANDBOX_JOB_LOG_MAX);
        j->input = json_incref(input);
        r = spawn_thread(run_job, j);
        if (r == 0) j->state = JOB_RUNS;
    }
    pthread_mutex_unlock(&j->lock);
    return r < 0 ? err_set(err, r, "cannot start a thread") : 0;
}

static size_t read_output(struct job *j, const struct job_command *c, int *fd) {
    char data[JOB_TAIL_BYTES];
    const ssize_t n = read(*fd, data, sizeof data);
    if (n <= 0)
        fd_close(fd);
    else if (c->output)
        buf_add(c->output, data, (size_t) n);
    else
        job_log(j, data, (size_t) n);
    return n > 0 ? (size_t) n : 0;
}

/* Returns false at the deadline. Children that stay in the background are not waited for. */
static bool relay_until_exit(struct job *j, const struct job_command *c, struct spawned *s) {
    int left = 0;
    for (;;) {
        struct pollfd fds[] = {{s->output[0], POLLIN, 0}, {s->pidfd, POLLIN, 0}};
        const int64_t ms = c->deadline_ms ? c->deadline_ms - clock_mono_ms() : INT_MAX;
        if (ms <= 0) return false;
        (void) poll(fds, array_len(fds), (int) MIN(ms, (int64_t) INT_MAX));
        if (fds[1].revents) break;
        if (fds[0].revents) (void) read_output(j, c, &s->output[0]);
    }

    (void) ioctl(s->output[0], FIONREAD, &left);
    while (left > 0 && s->output[0] >= 0) left -= (int) read_output(j, c, &s->output[0]);
    return true;
}

int job_run_command(struct job *j, const struct job_command *c, struct err *err) {
    char text[SPAWN_STATUS_MAX];
    struct spawned s;
    int status = 0;
    if (spawn_with_joined_output(c->as, c->argv, &s, err) < 0) return -EINVAL;

    const bool has_exited = relay_until_exit(j, c, &s);
    if (!has_exited) (void) kill(-s.pid, SIGKILL);
    (void) waitpid(s.pid, &status, 0);
    spawned_close(&s);
    if (!has_exited) return err_say(err, -ETIME, "it has timed out");
    return status ? err_say(err, -ECHILD, "%s", spawn_describe_status(status, text)) : 0;
}

/* --- responses --- */

static int respond(struct request *q, unsigned status, const struct err *result, const char *step,
                   const char *body, size_t len) {
    char headers[2 * ERR_TEXT_MAX] = "", error[ERR_TEXT_MAX];
    snprintf(error, sizeof error, "%s", *result->text ? result->text : err_text(result->code));
    str_make_printable(error, "");
    if (status == 500)
        snprintf(headers, sizeof headers,
                 SANDBOX_JOB_ERROR_HEADER ": %s\r\n" SANDBOX_JOB_STEP_HEADER ": %s\r\n", error,
                 step);
    const int r = response_send_head_with(q, status, "text/plain", (int64_t) len, headers);
    return r < 0 ? r : fd_write_all(q->fd, body, len);
}

int job_respond_with_result(struct request *q, const struct err *result, const char *step) {
    return respond(q, result->code ? 500 : 200, result, step, "", 0);
}

static void wait_for_news(struct job *j, size_t known) {
    const struct timespec until = {.tv_sec = time(NULL) + WAIT_S};
    while (j->state == JOB_RUNS && j->log.len <= known)
        if (pthread_cond_timedwait(&j->changed, &j->lock, &until) != 0) return;
}

int job_respond_with_status(struct job *j, struct request *q) {
    static_assert(SANDBOX_JOB_RESPONSE_MAX <= (int) REQUEST_BUFFER_BYTES, "the copy must fit");
    uint64_t start = 0;
    if (str_to_u64(request_query(q, "start"), SIZE_MAX, &start) < 0) return -EINVAL;

    pthread_mutex_lock(&j->lock);
    wait_for_news(j, start);
    const size_t left = start < j->log.len ? j->log.len - start : 0;
    const size_t len = MIN(left, (size_t) SANDBOX_JOB_RESPONSE_MAX);
    if (len) memcpy(q->buffer, j->log.data + start, len);
    const unsigned status = j->state == JOB_NOT_BEGUN            ? 404
                            : j->state == JOB_RUNS || left > len ? 202
                            : j->result.code                     ? 500
                                                                 : 200;
    const struct err result = j->result;
    pthread_mutex_unlock(&j->lock);
    return respond(q, status, &result, status == 500 ? j->step : "", q->buffer, len);
}
