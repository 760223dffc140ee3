// SPDX-License-Identifier: Apache-2.0
/* tests/unit/container/sandbox.h - a sandbox from a test's point of view: run this, expect that.
 *
 * Role     around tests/lib/rig.h: what does not work fails the test that calls.
 */
#ifndef ORLOP_TESTS_CONTAINER_SANDBOX_H
#define ORLOP_TESTS_CONTAINER_SANDBOX_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "rig.h"

extern struct rig rig;
extern struct rig_result res; /* of what ran last */

/* What main() of a test program does: all of TESTS in one rig. */
int sandbox_tests(const struct CMUnitTest *tests, size_t n);

#define SH(script) ((const char *const[]){"/bin/sh", "-c", script, NULL})

struct exec_case {
    Orlop__KeeperExec exec;
    const char *argv[4];
    char *env[2], script[1024];
    int fds[2]; /* for exec.keep_fds */
    size_t n_fds;
};

void need_rig(void); /* or skip */

/* Start, and wait for the end: the result is in RES. */
void run(struct rig_spec *s);
void run_sh(const char *script);
void assert_has(const char *text, const char *what);
void assert_not(const char *text, const char *what);
void assert_fails(int code, const char *phase, const char *text); /* what ran last did */

/* One that goes on until it is ended, for an exec. */
void start_sleeper(struct rig_spec *s, struct container_process *p);
void end_sleeper(struct rig_spec *s, struct container_process *p);
void exec_sh(struct exec_case *c, const char *script); /* fill C */
void run_exec(const struct container_process *p, const struct exec_case *c, struct rig_result *ret);
void run_exec_in(const struct container_process *p, const struct exec_case *c, const char *cgroup,
                 struct rig_result *ret);

void read_master(int master, char *buf, size_t size, const char *until); /* of a terminal */
int run_host(const char *command); /* in the test's own network namespace; a wait status */

#endif
