// SPDX-License-Identifier: Apache-2.0
/* The parts of a source's worker. See README.md. Single-threaded. */
#ifndef ORLOP_CLI_SOURCE_WORKER_H
#define ORLOP_CLI_SOURCE_WORKER_H

#include "jail.h"
#include "proto/base/buf.h"
#include "proto/codec/arena.h"
#include "source.pb-c.h"
#include "unavailable.h"

#define WORKER_CHECKOUT "checkout" /* in the workspace, and in the root of a jail */

struct source_worker {
    const Orlop__SourceJob *job;
    struct arena arena;
    struct buf log; /* the end of what the jails have printed */
    bool log_cut;
    size_t step_start;       /* where the output of the last jail begins in the log */
    int64_t deadline_ms;     /* monotonic */
    Orlop__Commit *commit;   /* of a deployment; NULL in a poll */
    int64_t progress_due_ms; /* monotonic: when to publish the log's new output; 0: there is none */
    struct unavailable unavailable;
    bool has_encrypted_files;
};

/* Runs J with its errors, and its output unless J sets that, going to the log. While it runs, SERVE (may be NULL) is called
 * when CHANNEL is readable, and returns false at its end. Returns the exit code, or a negative errno such as -ETIMEDOUT. */
must_use int worker_run_jail(struct source_worker *w, struct jail j, int channel,
                             bool (*serve)(struct source_worker *w, int channel), struct err *err);
/* The start of the file FD, as valid UTF-8 in the arena. Control characters other than KEEP are replaced. */
char *worker_read_printable_text(struct source_worker *w, int fd, size_t max, const char *keep);
/* For programs that have no other way to tell: the first line from the last jail that contains one of WORDS, else its last line. In the arena. */
char *worker_find_error_in_log(struct source_worker *w, const char *const words[]);

/* git.c. These return 0, or a negative errno with a message. */
must_use int git_write_config_and_credentials(struct source_worker *w, struct err *err);
must_use int git_resolve_remote_ref(struct source_worker *w, Orlop__SourceResult *ret,
                                    struct err *err);
/* Sets `unavailable`. -EFBIG: this commit cannot be checked out, and *RET may be empty. */
must_use int git_check_out(struct source_worker *w, Orlop__Commit *ret, struct err *err);

/* decrypt.c: the pipeline's side, as compose_options.decrypt, and the worker's side of their channel. */
enum { DECRYPT_CHANNEL = 3 };
int decrypt_via_worker(const char *data, size_t len, const char *input_type,
                       const char *output_type, char **ret, size_t *ret_len, struct err *err);
bool decrypt_serve_request(struct source_worker *w, int channel);

/* deploy.c. Sets RUN's result, revision and error. A negative errno: another attempt may succeed;
 * -EREMOTEIO: a registry is unavailable; -EINPROGRESS: CI has yet to push an image. */
must_use int deploy_checkout(struct source_worker *w, Orlop__SourceRun *run, struct err *err);

#endif
