// SPDX-License-Identifier: Apache-2.0
/* Starts commands, each in a session of its own. Thread-safe. */
#ifndef ORLOP_RUNTIME_SANDBOX_SPAWN_H
#define ORLOP_RUNTIME_SANDBOX_SPAWN_H

#include "account.h"
#include "request.h"

enum { SPAWN_STATUS_MAX = 48 };

struct spawned {
    pid_t pid;
    int pidfd;
    int input;     /* -1: closed. With a terminal its master, as output[0] */
    int output[2]; /* stdout and stderr; -1: closed */
    bool terminal;
};

must_use int spawn_command(const struct request *q, struct spawned *ret, struct err *err);
/* Runs ARGV as A in its default directory, without input. Both output streams go to output[0]. */
must_use int spawn_with_joined_output(const struct account *a, const char **argv,
                                      struct spawned *ret, struct err *err);
void spawned_close(struct spawned *s);
/* Applies the `pty.size` of MESSAGE to a terminal. */
must_use int spawn_resize_terminal(int master, const json_t *message);
/* As E2B words it: "exit status 1", "signal: killed". */
const char *spawn_describe_status(int wait_status, char buf[static SPAWN_STATUS_MAX]);
/* For a template's start and ready commands: bash if there is one. */
char *spawn_find_shell(void);
/* Starts a detached thread. */
must_use int spawn_thread(void *(*run)(void *), void *arg);

#endif
