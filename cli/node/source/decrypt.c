// SPDX-License-Identifier: Apache-2.0
/* The pipeline's jail has neither sops nor the key. It sends each encrypted file to the worker as a memory file, and gets
 * another one with the plaintext or the error. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/compose/sops.h"
#include "cli/core/cli.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/platform/helper.h"
#include "worker.h"

struct request {
    char input_type[8], output_type[8];
};

int decrypt_via_worker(const char *data, size_t len, const char *input_type,
                       const char *output_type, char **ret, size_t *ret_len, struct err *err) {
    struct request q = {0};
    struct err response = {0};
    struct stat st;
    snprintf(q.input_type, sizeof q.input_type, "%s", input_type);
    snprintf(q.output_type, sizeof q.output_type, "%s", output_type);
    auto_fd int in = memfd_create("encrypted", MFD_CLOEXEC), out = -1;
    int r = in < 0 ? -errno : fd_pwrite_all(in, data, len, 0);
    if (r == 0) r = helper_send(DECRYPT_CHANNEL, &q, sizeof q, in);
    if (r == 0) r = helper_recv(DECRYPT_CHANNEL, &response, sizeof response, &out);
    if (r <= 0) return err_set(err, r ? r : -EPIPE, "cannot reach sops");
    if (response.code) return err_say(err, response.code, "%s", response.text);
    if (fstat(out, &st) < 0) return err_set(err, -errno, "cannot read the output of sops");
    *ret_len = (size_t) st.st_size;
    *ret = need(mem_zalloc(*ret_len + 1));
    ensure(pread(out, *ret, *ret_len, 0) == st.st_size);
    return 0;
}

static int exec_sops(void *ctx) {
    const struct request *q = ctx;
    const char *const argv[] = SOPS_ARGUMENTS(q->input_type, q->output_type);
    const char *const env[] = {"HOME=/tmp", "SOPS_AGE_KEY_FILE=/key",
                               "SOPS_DISABLE_VERSION_CHECK=1", NULL};
    execve("/sops", (char *const *) (uintptr_t) argv, (char *const *) (uintptr_t) env);
    perror("cannot start sops");
    return EXIT_FAILED;
}

/* A repository's files are usually encrypted only for the original app, so for a preview they count as missing. */
static int fail_with_other_key(const Orlop__SourceJob *job, struct err *err) {
    if (!*job->preview_of)
        return err_say(err, -EACCES, "it is not encrypted for the key of `orlop source key %s`",
                       job->settings->app);
    return err_say(
        err, SOPS_COUNTS_AS_MISSING,
        "previews cannot decrypt it; encrypt it for `orlop source key --previews %s`, or "
        "store another file with `orlop env set --previews --path`",
        job->preview_of);
}

static int run_sops(struct source_worker *w, struct request *q, int in, int out, struct err *err) {
    static const char *const causes[] = {
        "MAC mismatch", "Error", "rror:", "not found", "cannot ", NULL};
    char program[PROGRAM_PATH_MAX];
    const size_t step_start = w->step_start;
    if (program_in_path("sops", program) < 0)
        return err_say(err, -ENOENT, "sops is not installed on the scheduler's node");
    int r = access("age.key", F_OK) == 0 ? 0 : jail_write_file("age.key", w->job->age_key, err);
    if (r < 0) return r;
    const struct jail_mount mounts[] = {{program, "/sops", false}, {"age.key", "/key", false}, {0}};
    const struct jail j = {.mounts = mounts,
                           .programs = true,
                           .in = in,
                           .out = out,
                           .extra = -1,
                           .run = exec_sops,
                           .ctx = q};
    r = worker_run_jail(w, j, -1, NULL, err);
    if (r > 0 && strstr(buf_str(&w->log) + w->step_start, "Failed to get the data key"))
        r = fail_with_other_key(w->job, err);
    else if (r > 0)
        r = err_say(err, -EBADMSG, "sops: %s", worker_find_error_in_log(w, causes));
    /* The pipeline reports a failure with the file's name. */
    w->step_start = r < 0 || step_start > w->log.len ? w->log.len : step_start;
    return r;
}

bool decrypt_serve_request(struct source_worker *w, int channel) {
    struct request q;
    struct err response = {0};
    auto_fd int in = -1, out = -1;
    if (helper_recv(channel, &q, sizeof q, &in) <= 0 || in < 0) return false;
    w->has_encrypted_files = true;
    q.input_type[sizeof q.input_type - 1] = q.output_type[sizeof q.output_type - 1] = '\0';
    out = memfd_create("decrypted", MFD_CLOEXEC);
    if (out < 0)
        (void) err_set(&response, -errno, "cannot create a file");
    else if (run_sops(w, &q, in, out, &response) == 0)
        response = (struct err){0};
    return helper_send(channel, &response, sizeof response, out) == 0;
}
