// SPDX-License-Identifier: Apache-2.0
/* The worker reads a SourceJob from its standard input, and writes a SourceResult to its standard output. Both are
 * memory files, so no secret is in its arguments or environment, and nothing has to be read while it runs. Until a
 * deployment ends, the output has a preliminary result with its log. */
#include "job.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <sys/mman.h>
#include <unistd.h>

#include "keys.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/platform/helper.h"
#include "proto/platform/os.h"
#include "proto/validate/source_settings.h"
#include "scheduler/api/api.h"
#include "scheduler/api/deployer.h"
#include "scheduler/features/variables/state/variables.h"
#include "scheduler/methods.h"
#include "scheduler/state/previews.h"
#include "state/sources.h"

enum { GRACE_S = 30 }; /* the worker enforces its own time limits */

struct source_job {
    struct sched *sched;
    void (*done)(void *ctx, Orlop__SourceResult *result);
    void *ctx;
    uint64_t changed_idx;
    int64_t started_unix_ms;
    struct bus_peer peer;
    struct bus_listener *listener; /* NULL for a poll */
    int directory, output;
    pid_t pid;
    struct helper_watch *watch;
    struct timer deadline;
};

/* Only the leader serves the worker: a follower would forward its requests with the follower's own privileges. */
static void on_request(void *ctx, struct bus_conn *c, struct bus_stream *stream, uint32_t method,
                       const uint8_t *body, size_t len) {
    const struct source_job *j = ctx;
    const Orlop__StoredSource *m = sources_find(&j->sched->state, j->peer.issuer);
    if (!j->sched->ready || !m || m->changed_idx != j->changed_idx)
        bus_fail(stream, -ECONNRESET, "the source or the leader has changed");
    else if (method == ORLOP__METHOD__FOR_BEARER || !method_lookup(method) ||
             method_lookup(method)->need == NEED_NOTHING)
        bus_fail(stream, -EPERM, "a source cannot call this method");
    else if (j->peer.id & DEPLOYER_PLANS && method == ORLOP__METHOD__APP_APPLY)
        bus_fail(stream, -EPERM, "a dry run cannot deploy");
    else
        api_conn_ops.request(j->sched, c, stream, method, body, len);
}

static unsigned worker_rights(const struct source_job_options *o) {
    const bool builds = o->source->settings->allow_build && !o->promotion;
    const bool is_approved = *o->approved || (o->promotion && o->promotion->approved);
    const bool promotes = o->promotion && !o->dry_run && !*o->source->handled;
    return DEPLOYER_SOURCE | (promotes ? DEPLOYER_PROMOTES : 0U) |
           (builds ? DEPLOYER_BUILDS_AS_ROOT : 0U) | (is_approved ? DEPLOYER_APPROVED : 0U) |
           (o->dry_run ? DEPLOYER_PLANS : 0U);
}

static const char *socket_suffix(const struct source_job_options *o) {
    return o->dry_run ? "plan" : "sock";
}

/* The socket is addressed through its directory, whose path may not fit sun_path. */
static int listen_for_worker(struct source_job *j, const struct source_job_options *o,
                             const char *directory, struct err *err) {
    static const struct bus_conn_ops ops = {.request = on_request};
    const Orlop__SourceSettings *settings = o->source->settings;
    char url[160];
    j->directory = open(directory, OS_OPEN_HANDLE | O_DIRECTORY | O_CLOEXEC);
    if (j->directory < 0) return err_set(err, -errno, "cannot open %s", directory);
    j->peer = (struct bus_peer){.uid = (uid_t) -1,
                                .role = ROLE_DEPLOYER,
                                .bears = true,
                                .name = "source",
                                .id = worker_rights(o)};
    snprintf(j->peer.issuer, sizeof j->peer.issuer, "%s", settings->app);
    snprintf(url, sizeof url, "ipc://" OS_FD_PATH "/%s.%s", j->directory, settings->app,
             socket_suffix(o));
    const int r = bus_listen(j->sched->bus, url, &ops, j, &j->listener, err);
    if (r == 0) bus_listener_set_peer(j->listener, &j->peer);
    return r;
}

static int write_job_to_memfd(const Orlop__SourceJob *m) {
    size_t len;
    auto_fd int fd = memfd_create("source-job", MFD_CLOEXEC);
    if (fd < 0) return -errno;
    auto_free uint8_t *packed = pb_pack(&m->base, &len);
    const int r = packed ? fd_pwrite_all(fd, packed, len, 0) : -ENOMEM;
    if (packed) explicit_bzero(packed, len);
    return r < 0 ? r : steal_fd(&fd);
}

static int spawn_worker(struct source_job *j, const Orlop__SourceJob *m, struct err *err) {
    char path[PROGRAM_PATH_MAX];
    const char *argv[] = {(char[]){"orlop"}, (char[]){"source"}, (char[]){"--as-worker"}, NULL};
    int r = program_find(argv[0], "../../bin", path, err);
    if (r < 0) return r;
    auto_fd int input = write_job_to_memfd(m);
    j->output = input < 0 ? -1 : memfd_create("source-result", MFD_CLOEXEC);
    if (j->output < 0) return err_set(err, input < 0 ? input : -errno, "cannot create a file");
    const struct program_fd fds[] = {{input, STDIN_FILENO}, {j->output, STDOUT_FILENO}};
    r = program_spawn(path, argv, fds, array_len(fds), true, &j->pid);
    return r < 0 ? err_set(err, r, "cannot start %s", path) : 0;
}

static void add_earlier_builds(Orlop__SourceJob *job, const Orlop__StoredSource *source) {
    for (size_t i = 0; i < source->n_runs && !job->n_earlier_builds; i++) {
        job->earlier_builds = source->runs[i]->builds;
        job->n_earlier_builds = source->runs[i]->n_builds;
    }
}

static int start_worker(struct source_job *j, const struct source_job_options *o, struct err *err) {
    char directory[PATHS_FULL_MAX], mount_point[PATHS_FULL_MAX];
    struct source_age_keys keys;
    Orlop__SourceJob m = ORLOP__SOURCE_JOB__INIT;
    const char *app = o->source->settings->app;
    paths_run(&j->sched->paths, "sources", directory);
    int r = fd_mkdirs(AT_FDCWD, paths_run(&j->sched->paths, "sources/root", mount_point), 0700);
    if (r < 0) return err_set(err, r, "cannot create %s", mount_point);
    auto_free char *socket = mem_printf("%s/%s.%s", directory, app, socket_suffix(o));
    m.settings = o->source->settings;
    Orlop__SourceCredentials git = *o->source->credentials;
    git.n_logins = 0;                /* the scheduler adds them to the worker's requests */
    git.status_token = (char[]){""}; /* only the scheduler reports statuses */
    m.credentials = &git;
    m.directory = mount_point;
    if (o->full_ref) {
        if (!socket || !source_age_keys(&j->sched->state, app, &keys))
            return err_say(err, -ENOMEM, "out of memory");
        m.full_ref = o->full_ref;
        m.only_commit = o->approved;
        m.sha256 = strlen(o->head) == 64;
        m.promotion = (void *) (uintptr_t) o->promotion;
        m.dry_run = o->dry_run;
        m.is_recheck = o->is_recheck;
        add_earlier_builds(&m, o->source);
        const Orlop__Preview *preview = state_preview(&j->sched->state, app);
        if (preview) m.preview_of = preview->original;
        m.socket = socket;
        m.age_key = keys.identities;
        m.variables = (void *) (uintptr_t) variables_find(&j->sched->state, app);
        r = listen_for_worker(j, o, directory, err);
    }
    if (r == 0) r = spawn_worker(j, &m, err);
    explicit_bzero(&keys, sizeof keys);
    return r;
}

static void free_job(struct source_job *j) {
    if (j->listener) bus_listener_close(j->listener);
    timer_stop(&j->deadline);
    fd_close(&j->directory);
    fd_close(&j->output);
    mem_free(j);
}

static Orlop__SourceResult *read_result(int output, struct arena *a) {
    uint8_t *data = arena_alloc(a, SOURCE_RESULT_MAX);
    const ssize_t len = data ? pread(output, data, SOURCE_RESULT_MAX, 0) : -1;
    return len > 0 ? arena_unpack(a, &orlop__source_result__descriptor, data, (size_t) len) : NULL;
}

Orlop__SourceRun *source_job_progress(const struct source_job *j, struct arena *a) {
    const Orlop__SourceResult *result = read_result(j->output, a);
    const Orlop__SourceRun *written = result ? result->run : NULL;
    Orlop__SourceRun *run = pb_new(a, source_run);
    if (!run) return NULL;
    run->result = "running";
    run->time_unix_ms = j->started_unix_ms;
    if (!written) return run;

    /* A read during the worker's write can mix two versions of the log, and split a character. */
    run->commit = written->commit;
    run->log = written->log;
    if (*run->log) str_make_printable(str_writable(run->log), "\n\t");
    return run;
}

static void on_exit_of_worker(void *ctx, int status) {
    struct source_job *j = ctx;
    const struct source_job was = *j;
    char text[80];
    Orlop__SourceResult missing = ORLOP__SOURCE_RESULT__INIT;
    SCOPED_ARENA(a, (size_t) 8 * SOURCE_RESULT_MAX);
    Orlop__SourceResult *result = status == 0 ? read_result(j->output, &a) : NULL;
    snprintf(text, sizeof text, "the worker ended without a result (status 0x%x)",
             (unsigned) status);
    missing.error = text;
    free_job(j);
    was.done(was.ctx, result ? result : &missing);
}

static void on_deadline(void *ctx) {
    (void) kill(((struct source_job *) ctx)->pid, SIGKILL);
}

int source_job_start(struct sched *s, const struct source_job_options *o, struct source_job **ret,
                     struct err *err) {
    struct source_job *j = mem_alloc(sizeof *j);
    if (!j) return err_say(err, -ENOMEM, "out of memory");
    *j = (struct source_job){.sched = s,
                             .done = o->done,
                             .ctx = o->ctx,
                             .changed_idx = o->source->changed_idx,
                             .started_unix_ms = sched_now_ms(s),
                             .directory = -1,
                             .output = -1};
    int r = start_worker(j, o, err);
    if (r == 0 && (r = helper_watch(s->loop, j->pid, on_exit_of_worker, j, &j->watch)) < 0)
        (void) err_set(err, r, "cannot watch the worker");
    if (r < 0) {
        free_job(j);
        return r;
    }
    const int64_t limit_s = o->full_ref ? SOURCE_DEPLOY_TIMEOUT_S : SOURCE_POLL_TIMEOUT_S;
    timer_start(&j->deadline, s->loop, (limit_s + GRACE_S) * 1000, on_deadline, j);
    *ret = j;
    return 0;
}

void source_job_cancel(struct source_job *j) {
    if (!j) return;
    (void) kill(j->pid, SIGKILL);
    helper_unwatch(j->watch);
    if (!j->sched->closing) (void) helper_watch(j->sched->loop, j->pid, NULL, NULL, NULL);
    free_job(j);
}
