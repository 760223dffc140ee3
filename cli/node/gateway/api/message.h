// SPDX-License-Identifier: Apache-2.0
/* Decodes request JSON into a protobuf message; the inverse of render_json_of. Unknown or duplicate keys, wrong
 * types, out-of-range numbers and `oneof` conflicts are rejected with the field's path. null means absent, and an
 * integer may be a string. The arena bounds memory, and no message type is recursive. No I/O. */
#ifndef ORLOP_CLI_GATEWAY_API_MESSAGE_H
#define ORLOP_CLI_GATEWAY_API_MESSAGE_H

#include "proto/base/str.h"
#include "proto/codec/arena.h"

enum { MESSAGE_BYTES = 32 << 20 }; /* for the arena of one request */

/* Empty TEXT means {}. On NULL, ERR has -EINVAL or -E2BIG. */
must_use void *message_parse_json(const ProtobufCMessageDescriptor *desc, const char *text,
                                  size_t len, struct arena *a, struct err *err);
/* QUERY alternates names and values. A list repeats its name. */
must_use void *message_parse_query(const ProtobufCMessageDescriptor *desc, const struct strv *query,
                                   struct arena *a, struct err *err);
/* F is a `map`, which is an object in JSON. */
bool message_is_map(const ProtobufCFieldDescriptor *f);

#endif
