// SPDX-License-Identifier: Apache-2.0
/* proto/mend.h - no text makes the message unreadable that it stands in.
 *
 * Role     arena_unpack refuses a whole message for one text that is not UTF-8. Sentences are cut by bytes, and quote what
 *          tenants, their programs and nodes have said: so these choose where a character is cut in two. What leaves a
 *          process goes through here: answers, entries of the log, snapshots.
 * Thread   [any]. Pure.
 */
#ifndef ORLOP_PROTO_MEND_H
#define ORLOP_PROTO_MEND_H

#include <protobuf-c/protobuf-c.h>
#include <stddef.h>
#include <stdint.h>

/* In the texts of DATA, a packed DESC, each byte that is part of no character becomes '?'. Returns how many did. DATA may
 * be anything: it is left as it is from where it is malformed. */
size_t mend_texts(const ProtobufCMessageDescriptor *desc, uint8_t *data, size_t len);

#endif
