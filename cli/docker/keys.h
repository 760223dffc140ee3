// SPDX-License-Identifier: Apache-2.0
/* cli/docker/keys.h - the keys by which a client leaves a terminal: "ctrl-p,ctrl-q". [any] Pure. */
#ifndef ORLOP_CLI_DOCKER_KEYS_H
#define ORLOP_CLI_DOCKER_KEYS_H

#include <stdbool.h>

#include "runtime/base/buf.h"

struct docker_keys {
    char all[16];
    size_t n, seen; /* SEEN of them are held back */
};

/* TEXT NULL or "": the usual ones. False: it names none. */
must_use bool docker_keys_read(const char *text, struct docker_keys *ret);
/* What was typed goes to TO, but for what may be the keys. True: they have come, and nothing behind them counts. */
bool docker_keys_pass(struct docker_keys *k, const char *typed, size_t n, struct buf *to);

#endif
