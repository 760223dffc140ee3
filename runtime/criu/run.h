// SPDX-License-Identifier: Apache-2.0
/* Runs CRIU without side effects on the host: in a mount namespace with a new tmpfs at CRIU_WORK_DIR, without
 * configuration or plugins, and with only tar and gzip in its PATH (iptables would load modules). */
#ifndef ORLOP_CRIU_RUN_H
#define ORLOP_CRIU_RUN_H

#include "proto/base/err.h"
#include "proto/base/str.h"

#define CRIU_WORK_DIR "/run" /* CRIU always writes here */

struct run {
    struct strv argv;
    int error; /* first error from run_add_argument */
};

/* The caller has a mount namespace of its own. CRIU_WORK_DIR is its working directory from here on. */
must_use int run_begin(struct run *r, const char *criu, const char *verb, struct err *err);
void run_add_argument(struct run *r, const char *fmt, ...) printf_like(2, 3); /* one argument */
/* Runs CRIU and waits. It inherits non-CLOEXEC descriptors from 3 up. With MORTAL it dies with the caller. ERR gets
 * CRIU's message. */
must_use int run_criu(struct run *r, bool mortal, struct err *err);
void run_fini(struct run *r);

#endif
