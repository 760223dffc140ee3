// SPDX-License-Identifier: Apache-2.0
#include "worker.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <sys/param.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "cli/core/cli.h"
#include "cli/core/local_node.h"
#include "proto/base/clock.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/platform/program.h"
#include "proto/validate/source_settings.h"
#include "redact.h"

enum { JOB_MAX = 2 << 20, CHUNK_BYTES = 4096, ERROR_LINE_MAX = 300, PROGRESS_INTERVAL_MS = 500 };

/* COMPLETE_LINES: leave out an unfinished line, which may end in the start of a value. The caller frees the result. */
static char *redacted_log(struct source_worker *w, bool complete_lines) {
    const char *text = buf_str(&w->log);
    /* The cut may have left the end of a value, which redaction would not recognize. */
    if (w->log_cut && w->job->variables) text += strcspn(text, "\n");
    size_t len = strlen(text);
    while (complete_lines && len && text[len - 1] != '\n') len--;
    char *log = need(
        mem_printf("%s%.*s", w->log_cut ? "[earlier output was dropped]\n" : "", (int) len, text));
    redact_variables(log, w->job->variables);
    str_make_printable(log, "\n\t");
    return log;
}

/* The standard output is a memory file, and each result replaces the previous one. */
static bool write_result(const Orlop__SourceResult *result) {
    size_t len;
    auto_free uint8_t *packed = need(pb_pack(&result->base, &len));
    return fd_pwrite_all(STDOUT_FILENO, packed, len, 0) == 0 &&
           ftruncate(STDOUT_FILENO, (off_t) len) == 0;
}

/* Writes a preliminary result, from which the scheduler serves the log of the running deployment. */
static void publish_progress(struct source_worker *w) {
    Orlop__SourceResult result = ORLOP__SOURCE_RESULT__INIT;
    Orlop__SourceRun run = ORLOP__SOURCE_RUN__INIT;
    auto_free char *log = redacted_log(w, true);
    run.commit = w->commit;
    run.log = log;
    result.run = &run;
    (void) write_result(&result); /* the final result reports a failure */
    w->progress_due_ms = 0;
}

/* False: the output has ended. */
static bool read_output(struct source_worker *w, int fd) {
    char chunk[CHUNK_BYTES];
    const ssize_t n = read(fd, chunk, sizeof chunk);
    if (n <= 0) return n < 0 && errno == EINTR;
    for (ssize_t i = 0; i < n; i++)
        if (!chunk[i] || chunk[i] == '\r') chunk[i] = ' ';
    ensure(buf_add(&w->log, chunk, (size_t) n) == 0);
    if (w->commit && !w->progress_due_ms)
        w->progress_due_ms = clock_mono_ms() + PROGRESS_INTERVAL_MS;
    if (w->log.len <= SOURCE_LOG_MAX) return true;
    const size_t excess = w->log.len - SOURCE_LOG_MAX;
    buf_consume(&w->log, excess);
    w->step_start = w->step_start > excess ? w->step_start - excess : 0;
    w->log_cut = true;
    return true;
}

/* OUTPUT reaches EOF only when the jail exits, because the jail's first process also holds the pipe. */
static int collect_output_and_serve(struct source_worker *w, int output, int channel,
                                    bool (*serve)(struct source_worker *w, int channel)) {
    struct pollfd fds[] = {{.fd = output, .events = POLLIN}, {.fd = channel, .events = POLLIN}};
    for (;;) {
        const int64_t now_ms = clock_mono_ms();
        if (now_ms >= w->deadline_ms) return -ETIMEDOUT;
        if (w->progress_due_ms && now_ms >= w->progress_due_ms) publish_progress(w);

        const int64_t wake_ms =
            w->progress_due_ms ? MIN(w->progress_due_ms, w->deadline_ms) : w->deadline_ms;
        const int n = poll(fds, array_len(fds), (int) (wake_ms - now_ms));
        if (n < 0 && errno != EINTR) return -errno;
        if (n > 0 && fds[0].revents && !read_output(w, output)) return 0;
        if (n > 0 && fds[1].revents && !serve(w, channel)) fds[1].fd = -1;
    }
}

int worker_run_jail(struct source_worker *w, struct jail j, int channel,
                    bool (*serve)(struct source_worker *w, int channel), struct err *err) {
    int ends[2];
    pid_t pid;
    if (pipe2(ends, O_CLOEXEC) < 0) return err_set(err, -errno, "cannot create a pipe");
    auto_fd int reader = ends[0], writer = ends[1];
    j.errors = writer;
    if (j.out < 0) j.out = writer;
    w->step_start = w->log.len;
    int r = jail_start(&j, &pid, err);
    if (r < 0) return r;
    fd_close(&writer);
    r = collect_output_and_serve(w, reader, channel, serve);
    if (r < 0) (void) kill(pid, SIGKILL);
    const int status = program_wait(pid);
    if (r == -ETIMEDOUT) return err_say(err, r, "it did not finish in time");
    if (r < 0 || status < 0) return err_set(err, r < 0 ? r : status, "cannot wait for a process");
    return WIFSIGNALED(status) ? 128 + WTERMSIG(status) : WEXITSTATUS(status);
}

char *worker_read_printable_text(struct source_worker *w, int fd, size_t max, const char *keep) {
    char *text = need(arena_alloc(&w->arena, max + 1));
    (void) !pread(fd, text, max, 0); /* a failure leaves it empty */
    str_make_printable(text, keep);
    return text;
}

char *worker_find_error_in_log(struct source_worker *w, const char *const words[]) {
    char *text = need(arena_strdup(&w->arena, buf_str(&w->log) + w->step_start)), *line = text;
    char *rest = NULL;
    bool found = false;
    for (char *at = strtok_r(text, "\n", &rest); at && !found; at = strtok_r(NULL, "\n", &rest)) {
        if (at[strspn(at, " ^")]) line = at;
        for (size_t i = 0; words[i] && !strstr(at, "warning"); i++) found |= !!strstr(at, words[i]);
    }
    if (str_starts(line, "orlop: ")) line += strlen("orlop: ");
    redact_variables(line, w->job->variables);
    size_t len = strnlen(line, ERROR_LINE_MAX);
    while (len && line[len - 1] == ' ') len--;
    line[len] = '\0';
    str_make_printable(line, "");
    return line;
}

static int deploy(struct source_worker *w, Orlop__SourceResult *result, struct err *err) {
    Orlop__SourceRun *run = need(pb_new(&w->arena, source_run));
    run->commit = need(pb_new(&w->arena, commit));
    run->result = "rejected";
    w->commit = run->commit;
    int r = git_check_out(w, run->commit, err);
    const bool unusable = r == -EFBIG;
    if (r == 0) r = deploy_checkout(w, run, err);
    if (r == -ESTALE) return r;
    if (r < 0)
        str_make_printable(str_writable(run->error = need(arena_strdup(&w->arena, err->text))), "");
    auto_free char *log = redacted_log(w, false);
    run->log = need(arena_strdup(&w->arena, log));
    run->variables_idx = w->job->variables ? w->job->variables->changed_idx : 0;
    run->has_encrypted_files = w->has_encrypted_files;
    if (w->job->promotion) {
        run->promoted_from = w->job->promotion->from_app;
        run->promoted_revision = w->job->promotion->from_revision;
    }
    result->run = run;
    result->outage = r == -EREMOTEIO;
    result->awaits_image = r == -EINPROGRESS;
    return unusable ? 0 : r;
}

static int run_job(struct source_worker *w, Orlop__SourceResult *result, struct err *err) {
    const Orlop__SourceJob *job = w->job;
    const bool polls = !*job->full_ref;
    int r = source_settings_check(job->settings, job->credentials, err);
    if (r < 0) return r;
    w->deadline_ms = clock_mono_ms() +
                     (int64_t) (polls ? SOURCE_POLL_TIMEOUT_S : SOURCE_DEPLOY_TIMEOUT_S) * 1000;
    r = jail_mount_and_enter_tmpfs(
        job->directory, job->settings->max_bytes ? job->settings->max_bytes : SOURCE_DEFAULT_BYTES,
        err);
    if (r == 0) r = git_write_config_and_credentials(w, err);
    if (r < 0) return r;
    return polls ? git_resolve_remote_ref(w, result, err) : deploy(w, result, err);
}

int local_node_run_source_job(void) {
    Orlop__SourceResult result = ORLOP__SOURCE_RESULT__INIT;
    struct source_worker w = {0};
    struct err err = {0};
    (void) prctl(PR_SET_PDEATHSIG, SIGKILL);
    arena_init(&w.arena, 64 << 20);
    buf_init(&w.log, SOURCE_LOG_MAX + CHUNK_BYTES);
    uint8_t *input = need(arena_alloc(&w.arena, JOB_MAX));
    const ssize_t n = fd_read_full(STDIN_FILENO, input, JOB_MAX);
    if (n > 0) w.job = arena_unpack(&w.arena, &orlop__source_job__descriptor, input, (size_t) n);
    if (w.job && run_job(&w, &result, &err) < 0) {
        str_make_printable(err.text, "");
        result.error = err.text;
    }
    const bool sent = w.job && write_result(&result);
    strv_fini(&w.unavailable.lfs_files);
    strv_fini(&w.unavailable.submodules);
    buf_fini(&w.log);
    arena_fini(&w.arena);
    return sent ? EXIT_OK : cli_fail(EXIT_USAGE, "only the scheduler runs 'source --as-worker'");
}
