// SPDX-License-Identifier: Apache-2.0
/* cli/docker/dump.h - JSON as text. [any] Errors are the buffer's. */
#ifndef ORLOP_CLI_DOCKER_DUMP_H
#define ORLOP_CLI_DOCKER_DUMP_H

#include <jansson.h>
#include <stdint.h>
#include <string.h>

#include "runtime/base/buf.h"

/* The bytes of jansson's JSON_COMPACT, in a fifth of its time: it looks for circles, and J is a tree. */
void dump_json(const json_t *j, struct buf *to);

/* For who has no tree. Small pieces are gathered until dump_flush: a call of the buffer for each costs more than the piece. */
struct dump {
    struct buf *to;
    size_t n;
    char bytes[1024];
};

void dump_flush(struct dump *d);
void dump_bytes(struct dump *d, const char *bytes, size_t n);
/* As it is. */
static inline void dump_raw(struct dump *d, const char *json) {
    dump_bytes(d, json, strlen(json));
}
/* What stands between the quotes of a string. TEXT is UTF-8. */
void dump_escaped(struct dump *d, const char *text);
void dump_value(struct dump *d, const json_t *j);
void dump_number(struct dump *d, uint64_t n);

#endif
