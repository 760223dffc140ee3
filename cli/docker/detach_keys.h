// SPDX-License-Identifier: Apache-2.0
/* Parses and detects a terminal's detach key sequence, such as "ctrl-p,ctrl-q". */
#ifndef ORLOP_CLI_DOCKER_DETACH_KEYS_H
#define ORLOP_CLI_DOCKER_DETACH_KEYS_H

#include "proto/base/buf.h"

struct detach_keys {
    char all[16];
    size_t n, seen; /* SEEN keys have matched and are withheld */
};

/* NULL or "" selects the default. Returns false if TEXT is invalid. */
must_use bool detach_keys_parse(const char *text, struct detach_keys *ret);
/* Copies input to TO, withholding a partial match. Returns true on a full match, and drops the rest. */
bool detach_keys_filter_input(struct detach_keys *k, const char *typed, size_t n, struct buf *to);

#endif
