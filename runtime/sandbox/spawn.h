// SPDX-License-Identifier: Apache-2.0
/* Starts the command of a Start request in a session of its own. Thread-safe. */
#ifndef ORLOP_RUNTIME_SANDBOX_SPAWN_H
#define ORLOP_RUNTIME_SANDBOX_SPAWN_H

#include "request.h"

struct spawned {
    pid_t pid;
    int pidfd;
    int input;     /* -1: closed. With a terminal its master, as output[0] */
    int output[2]; /* stdout and stderr; -1: closed */
    bool terminal;
};

must_use int spawn_command(const struct request *q, struct spawned *ret, struct err *err);
void spawned_close(struct spawned *s);
/* Applies the `pty.size` of MESSAGE to a terminal. */
must_use int spawn_resize_terminal(int master, const json_t *message);

#endif
