// SPDX-License-Identifier: Apache-2.0
/* The job that repeats the template's ready command after a boot. Its log is the output of the start command. */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <sys/param.h>
#include <unistd.h>

#include "handlers.h"
#include "job.h"
#include "proto/base/clock.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/model/sandbox.h"
#include "spawn.h"

enum { RETRY_MS = 200, OUTPUT_BYTES = 16 << 10 };

static void copy_start_log(struct job *j, off_t *at) {
    char data[JOB_TAIL_BYTES];
    auto_fd int fd = open(SANDBOX_START_LOG, O_RDONLY | O_CLOEXEC);
    for (ssize_t n; *at < SANDBOX_JOB_LOG_MAX && (n = pread(fd, data, sizeof data, *at)) > 0;
         *at += n)
        job_log(j, data, (size_t) n);
}

static int check_start_command(struct err *err) {
    auto_free char *status = NULL;
    if (fd_read_file(AT_FDCWD, START_FAILURE_FILE, SPAWN_STATUS_MAX, &status, NULL) < 0) return 0;
    return err_say(err, -ECHILD, "the start command has failed: %s", status);
}

/* The deadline can end an attempt before it has printed anything. The previous attempt's output then says what is wrong. */
static int run_attempt(struct job *j, const struct job_command *c, struct err *err) {
    struct buf output;
    buf_init(&output, OUTPUT_BYTES);
    struct job_command attempt = *c;
    attempt.output = &output;

    const int r = job_run_command(j, &attempt, err);
    if (r == -ETIME && !output.len) {
        buf_fini(&output);
        return r;
    }

    buf_fini(c->output);
    *c->output = output;
    return r;
}

/* An attempt under emulation can take seconds, so the pause grows with it, and leaves the CPU to the start command. */
static int repeat_until_ready(struct job *j, const struct job_command *c, struct err *err) {
    off_t copied = 0;
    for (;;) {
        const int64_t began_ms = clock_mono_ms();
        const int r = run_attempt(j, c, err);
        copy_start_log(j, &copied);
        if (check_start_command(err) < 0) return -ECHILD;
        if (r != -ECHILD) return r;

        (void) poll(NULL, 0,
                    (int) MIN(RETRY_MS + clock_mono_ms() - began_ms, (int64_t) 10 * RETRY_MS));
        if (clock_mono_ms() >= c->deadline_ms) return -ETIME;
    }
}

static int await_ready(struct job *j, struct err *err) {
    static const char login[] = "-lc";
    auto_account struct account a = {0};
    struct buf output;
    if (account_load("", &a, err) < 0) return -EINVAL;
    auto_free char *command = mem_strdup(json_text(a.settings, "ready"));
    if (!command) return -ENOMEM;

    const json_int_t patience_ms = json_integer_value(json_object_get(a.settings, "ready_ms"));
    const struct job_command c = {.as = &a,
                                  .argv =
                                      (const char *[]){spawn_find_shell(), login, command, NULL},
                                  .deadline_ms = clock_mono_ms() + patience_ms,
                                  .output = &output};
    buf_init(&output, OUTPUT_BYTES);
    const int r = repeat_until_ready(j, &c, err);
    if (r < 0 && output.len) job_log(j, output.data, output.len);
    buf_fini(&output);
    if (r != -ETIME) return r;
    return err_say(err, r, "the ready command has not succeeded within %lld s", patience_ms / 1000);
}

int ready_follow(struct request *q, struct err *err) {
    static struct job job = JOB_INIT(await_ready);
    const int r = job_begin(&job, NULL, err);
    return r < 0 ? r : job_respond_with_status(&job, q);
}
