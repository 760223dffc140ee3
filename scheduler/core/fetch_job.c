// SPDX-License-Identifier: Apache-2.0
#include "fetch_job.h"

#include <errno.h>
#include <signal.h>
#include <sys/mman.h>
#include <unistd.h>

#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/ipc/fetch_job_protocol.h"
#include "proto/platform/helper.h"

struct fetch_job {
    struct sched *sched;
    fetch_job_done *done;
    void *ctx;
    struct helper process;
    int file;
    struct helper_watch *watch;
    struct timer deadline;
};

static void free_job(struct fetch_job *j) {
    timer_stop(&j->deadline);
    fd_close(&j->process.control);
    fd_close(&j->file);
    mem_free(j);
}

static Orlop__FetchJobResult *read_result(int file, struct arena *a) {
    uint8_t *data = arena_alloc(a, FETCH_JOB_BYTES_MAX);
    const ssize_t len = data ? pread(file, data, FETCH_JOB_BYTES_MAX, 0) : -1;
    return len > 0 ? arena_unpack(a, &orlop__fetch_job_result__descriptor, data, (size_t) len)
                   : NULL;
}

static void on_exit_of_helper(void *ctx, int status) {
    struct fetch_job *j = ctx;
    const struct fetch_job was = *j;
    Orlop__FetchJobResult missing = ORLOP__FETCH_JOB_RESULT__INIT;
    SCOPED_ARENA(a, (size_t) 16 * FETCH_JOB_BYTES_MAX);
    Orlop__FetchJobResult *result = status == 0 ? read_result(j->file, &a) : NULL;
    missing.error_code = -EIO;
    missing.error = "orlop-fetch timed out or failed";
    if (result && *result->error) str_make_printable(str_writable(result->error), "");

    free_job(j);
    was.done(was.ctx, result ? result : &missing);
}

static void on_deadline(void *ctx) {
    (void) kill(((struct fetch_job *) ctx)->process.pid, SIGKILL);
}

static int write_job(struct fetch_job *j, const Orlop__FetchJob *m) {
    size_t len;
    j->file = memfd_create("fetch-job", MFD_CLOEXEC);
    if (j->file < 0) return -errno;
    auto_free uint8_t *packed = pb_pack(&m->base, &len);
    if (!packed) return -ENOMEM;
    const int r = fd_pwrite_all(j->file, packed, len, 0);
    explicit_bzero(packed, len);
    return r;
}

static int start_helper(struct fetch_job *j, const Orlop__FetchJob *m, struct err *err) {
    int r = write_job(j, m);
    if (r < 0) return err_set(err, r, "cannot create a file");
    r = helper_start(&j->process, (const char *[]){"orlop-fetch", "job", NULL}, -1, err);
    if (r < 0) return r;

    /* The socket's buffer is empty, so this does not block. */
    r = helper_send(j->process.control, "", 1, j->file);
    if (r < 0)
        (void) helper_stop(&j->process, SIGKILL);
    else
        r = helper_watch(j->sched->loop, j->process.pid, on_exit_of_helper, j, &j->watch);
    return r < 0 ? err_set(err, r, "cannot run orlop-fetch") : 0;
}

int fetch_job_start(struct sched *s, const Orlop__FetchJob *m, fetch_job_done *done, void *ctx,
                    struct fetch_job **ret, struct err *err) {
    struct fetch_job *j = mem_alloc(sizeof *j);
    if (!j) return err_say(err, -ENOMEM, "out of memory");
    *j =
        (struct fetch_job){.sched = s, .done = done, .ctx = ctx, .process.control = -1, .file = -1};
    const int r = start_helper(j, m, err);
    if (r < 0) {
        free_job(j);
        return r;
    }
    timer_start(&j->deadline, s->loop, FETCH_JOB_MS, on_deadline, j);
    *ret = j;
    return 0;
}

void fetch_job_cancel(struct fetch_job *j) {
    if (!j) return;
    (void) kill(j->process.pid, SIGKILL);
    helper_unwatch(j->watch);
    if (!j->sched->closing) (void) helper_watch(j->sched->loop, j->process.pid, NULL, NULL, NULL);
    free_job(j);
}
