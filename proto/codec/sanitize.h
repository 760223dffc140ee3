// SPDX-License-Identifier: Apache-2.0
/* Sanitizes UTF-8 in outgoing protobuf messages: responses, Raft log entries and snapshots.
 * arena_unpack rejects a whole message for one invalid string. Error messages quote untrusted text and are truncated
 * by bytes, so an attacker could otherwise split a character. Thread-safe. */
#ifndef ORLOP_PROTO_CODEC_SANITIZE_H
#define ORLOP_PROTO_CODEC_SANITIZE_H

#include <protobuf-c/protobuf-c.h>
#include <stddef.h>
#include <stdint.h>

/* Replaces invalid UTF-8 bytes in the strings of DATA, a packed DESC, with '?', and returns their count. Stops where
 * DATA is malformed. */
size_t sanitize_strings(const ProtobufCMessageDescriptor *desc, uint8_t *data, size_t len);

#endif
