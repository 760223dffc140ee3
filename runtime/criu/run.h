// SPDX-License-Identifier: Apache-2.0
/* runtime/criu/run.h - one run of CRIU, where it leaves nothing on the machine.
 *
 * Role     it has a mount namespace in which RUN_ROOM is a new tmpfs, reads no configuration and no plugin, and finds no programs
 *          but tar and gzip: by iptables it would load modules.
 */
#ifndef ORLOP_CRIU_RUN_H
#define ORLOP_CRIU_RUN_H

#include "runtime/base/err.h"
#include "runtime/base/str.h"

#define RUN_ROOM "/run" /* CRIU writes there, whatever it is told */

struct run {
    struct strv argv;
    int error; /* of run_add */
};

/* The caller has a mount namespace of its own. RUN_ROOM is its working directory from here on. */
must_use int run_begin(struct run *r, const char *criu, const char *verb, struct err *err);
void run_add(struct run *r, const char *fmt, ...) printf_like(2, 3); /* one argument */
/* To its end; it has those of our descriptors from 3 on that are not CLOEXEC. MORTAL: it dies with us. ERR has its own words. */
must_use int run_criu(struct run *r, bool mortal, struct err *err);
void run_fini(struct run *r);

#endif
