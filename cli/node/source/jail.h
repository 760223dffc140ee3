// SPDX-License-Identifier: Apache-2.0
/* Runs a function in a child process with an unprivileged user, and with mount and PID namespaces of its own. Its root has
 * only /proc, /tmp, a few devices and the given mounts. Unlike confine.h, it may start programs. Single-threaded. */
#ifndef ORLOP_CLI_SOURCE_JAIL_H
#define ORLOP_CLI_SOURCE_JAIL_H

#include <stdint.h>
#include <sys/types.h>

#include "proto/base/err.h"

enum { JAIL_USER = 60600 };       /* in a range that neither Debian nor systemd assigns */
enum { JAIL_SETUP_FAILED = 125 }; /* an exit code */

struct jail_mount {
    const char *from, *to; /* FROM is absolute, or relative to the workspace */
    bool writable;
};

struct jail {
    const struct jail_mount *mounts; /* ends with a zeroed one; a missing FROM is skipped */
    bool programs;                   /* also mount /usr and the libraries */
    bool network;                    /* keep the host's network, with its names and CAs */
    int in, out, errors;             /* its standard streams; -1: /dev/null */
    int extra;                       /* becomes descriptor 3; -1: none. All others are closed. */
    int (*run)(void *ctx);           /* returns the exit code */
    void *ctx;
};

/* Mounts a tmpfs of MAX_BYTES on DIRECTORY in a new mount namespace, and makes it the working directory. */
must_use int jail_mount_and_enter_tmpfs(const char *directory, uint64_t max_bytes, struct err *err);
/* These create a directory or file in the workspace that belongs to JAIL_USER. */
must_use int jail_make_directory(const char *path, struct err *err);
must_use int jail_write_file(const char *path, const char *text, struct err *err);

/* The jail ends when *RET is killed, or when the caller exits. The caller reaps it. */
must_use int jail_start(const struct jail *j, pid_t *ret, struct err *err);

#endif
