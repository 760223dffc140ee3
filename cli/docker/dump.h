// SPDX-License-Identifier: Apache-2.0
/* A fast JSON writer. Errors are recorded in the output buffer. */
#ifndef ORLOP_CLI_DOCKER_DUMP_H
#define ORLOP_CLI_DOCKER_DUMP_H

#include <jansson.h>
#include <stdint.h>
#include <string.h>

#include "proto/base/buf.h"

/* Same output as jansson's JSON_COMPACT, five times faster because it does not check J for cycles. */
void dump_json(const json_t *j, struct buf *to);

/* A streaming writer. It batches small writes until dump_flush, because a buffer call for each is slow. */
struct dump {
    struct buf *to;
    size_t n;
    char bytes[1024];
};

void dump_flush(struct dump *d);
void dump_bytes(struct dump *d, const char *bytes, size_t n);
static inline void dump_raw(struct dump *d, const char *json) {
    dump_bytes(d, json, strlen(json));
}
/* Writes UTF-8 TEXT with JSON escapes, without the quotes. */
void dump_escaped(struct dump *d, const char *text);
void dump_value(struct dump *d, const json_t *j);
void dump_number(struct dump *d, uint64_t n);

#endif
