// SPDX-License-Identifier: Apache-2.0
/* Formats tables, JSON, sizes and container status. */
#ifndef ORLOP_CLI_OUTPUT_RENDER_H
#define ORLOP_CLI_OUTPUT_RENDER_H

#include <jansson.h>
#include <protobuf-c/protobuf-c.h>
#include <stddef.h>
#include <stdint.h>

#include "api.pb-c.h"
#include "proto/base/buf.h"
#include "proto/base/str.h"

enum { TABLE_COLUMNS_MAX = 16 };

/* Buffers all cells to size the columns. Very wide cells overflow. Control characters print as '?'. */
struct table_out {
    const char *const *head;
    size_t columns;
    struct strv cells;
};
void table_begin(struct table_out *t, const char *const *head, size_t columns);
void table_cell(struct table_out *t, const char *fmt, ...) printf_like(2, 3);
void table_print(struct table_out *t); /* and frees */

/* Sanitizes untrusted TEXT, usually a string of a response, in place for a terminal. */
const char *render_printable(const char *text);
/* Prints a sanitized line to stderr. */
void render_message(const char *fmt, ...) printf_like(1, 2);

/* Any message as an object: names as in the .proto file, enums as lower-case names, bytes as hex,
 * numbers above 2^63 as text, addresses as dotted quads; unset sub-messages are left out. New
 * reference. */
json_t *render_json_of(const ProtobufCMessage *m);
/* Convert one value of field F at AT; test whether the singular field F of message BASE is output. */
json_t *render_json_value(const ProtobufCFieldDescriptor *f, const void *at);
bool render_is_set(const ProtobufCFieldDescriptor *f, const char *base);
/* Whether a number is output as an IP address; whether bytes are output as text (invalid UTF-8 as U+FFFD). */
bool render_is_address(const char *name);
bool render_is_text(const ProtobufCFieldDescriptor *f);
size_t render_size_of(ProtobufCType type); /* size of one value */
/* Prints with two blanks of indentation and a newline. Takes the reference. Returns an exit code.
 */
int render_json(json_t *j);
json_t *render_json_list(size_t n, ProtobufCMessage *const *v);

/* "1.5 GiB" */
enum { RENDER_BYTES_MAX = 24 };
const char *render_bytes(uint64_t n, char buf[static RENDER_BYTES_MAX]);
/* Docker's formats: decimal ("14MB") and binary ("2.703MiB"). */
const char *render_si(uint64_t n, char buf[static RENDER_BYTES_MAX]);
const char *render_binary(uint64_t n, char buf[static RENDER_BYTES_MAX]);
/* "3 minutes ago" */
enum { RENDER_AGE_MAX = 48 };
const char *render_age(int64_t unix_ms, char buf[static RENDER_AGE_MAX]);

const char *render_state(Orlop__TaskState s);             /* "running" */
const char *render_health(Orlop__Health h);               /* "healthy", "" for none */
const char *render_task_health(const Orlop__TaskInfo *t); /* "unknown" where its node is down */
/* Docker's state names, plus "unknown" if the node is down. */
#define RENDER_CONTAINER_STATES                                                                    \
    "created, restarting, running, paused, removing, exited, dead, unknown"
const char *render_container_state(const Orlop__TaskInfo *t);
bool render_is_container_state(const char *word);
/* False if the task was replaced. */
bool render_is_current(const Orlop__TaskInfo *t);
/* "Up 5 minutes (healthy), 2 restarts", "Exited (1) 3 seconds ago: reason", ... */
void render_status(const Orlop__TaskInfo *t, struct buf *out);
/* "127.0.0.1:8080->80/tcp, 443/tcp" */
void render_ports(const Orlop__TaskInfo *t, struct buf *out);
/* One task as a flat object, for `ps` and `task ls`. */
json_t *render_task(const Orlop__TaskInfo *t);
/* Faster variant with only the fields of the default `ps` table. */
json_t *render_task_columns(const Orlop__TaskInfo *t);

#endif
