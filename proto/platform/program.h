// SPDX-License-Identifier: Apache-2.0
/* Locates Orlop's helper executables and runs subprocesses. Thread-safe. */
#ifndef ORLOP_PROTO_PLATFORM_PROGRAM_H
#define ORLOP_PROTO_PLATFORM_PROGRAM_H

#include <stddef.h>
#include <sys/types.h>

#include "proto/base/err.h"

enum { PROGRAM_PATH_MAX = 4096 };

/* The path of this executable. After an upgrade it ends in " (deleted)", and its directory holds the new release. */
must_use int program_self(char ret[static PROGRAM_PATH_MAX], struct err *err);

/* Finds NAME next to this executable, in ../libexec/orlop, or in ../BUILT of a build tree. -ENOENT. */
must_use int program_find(const char *name, const char *built, char ret[static PROGRAM_PATH_MAX],
                          struct err *err);

struct program_fd {
    int from, to; /* in the caller; in the program */
};

/* Starts PATH with our environment and no signal blocked or ignored. It inherits the standard descriptors and FDS
 * (dup2, in order). SESSION starts a new session. The caller reaps *RET. */
must_use int program_spawn(const char *path, const char *const argv[], const struct program_fd *fds,
                           size_t n, bool session, pid_t *ret);

/* Runs PATH with INPUT (at most 64 KiB) on stdin, capturing the start of its output. Returns the exit code, 128 +
 * signal, or a negative errno; -ETIMEDOUT: it was killed. */
must_use int program_run(const char *path, const char *const argv[], const char *input,
                         int timeout_ms, char *output, size_t size);

/* The same, but captures only stdout; stderr is inherited. */
must_use int program_capture(const char *path, const char *const argv[], const char *input,
                             int timeout_ms, char *output, size_t size);

/* NAME in an absolute directory of $PATH. -ENOENT. */
must_use int program_in_path(const char *name, char ret[static PROGRAM_PATH_MAX]);

/* Waits for PID. Returns its waitpid(2) status, or a negative errno. */
int program_wait(pid_t pid);

#endif
