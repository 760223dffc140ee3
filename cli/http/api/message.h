// SPDX-License-Identifier: Apache-2.0
/* cli/http/api/message.h - a request's JSON as a message: the way back of render_json_of. Pure.
 *
 * Role     all that is not as the descriptor says is refused, with the path of the field: an unknown or repeated key, another
 *          type, a number out of range, two of a `oneof`. null is as if it were left out; a whole number may be a string.
 * Limits   what the arena allows. No message is recursive.
 */
#ifndef ORLOP_CLI_HTTP_API_MESSAGE_H
#define ORLOP_CLI_HTTP_API_MESSAGE_H

#include "proto/arena.h"
#include "runtime/base/str.h"

enum { MESSAGE_BYTES = 32 << 20 }; /* for the arena of one request */

/* No TEXT is {}. NULL: -EINVAL or -E2BIG in ERR. */
must_use void *message_of_text(const ProtobufCMessageDescriptor *desc, const char *text, size_t len,
                               struct arena *a, struct err *err);
/* QUERY: each name, then its value. A list has its name again and again. */
must_use void *message_of_query(const ProtobufCMessageDescriptor *desc, const struct strv *query,
                                struct arena *a, struct err *err);
/* F is a `map`, which is an object in JSON. */
bool message_is_map(const ProtobufCFieldDescriptor *f);

#endif
