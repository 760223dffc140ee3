// SPDX-License-Identifier: Apache-2.0
/* Delta encoding of a service's endpoints (ViewService.endpoint_changes). Thread-safe.
 * Every node knows every endpoint, so a large cluster sends only changes, as the same bytes to all nodes
 * (scheduler/session/view_shared.h). Deltas can be concatenated.
 * A record is one byte (kind << 2 | leaving << 1 | serving) and a 4-byte little-endian address. Kinds:
 * 0 GONE  the endpoint is removed
 * 1 SET   its flags change
 * 2 NEW   followed by the slot (2 bytes, little-endian), the task ID's length (1 byte) and the ID
 * 3 NEXT  like the previous new endpoint, with the slot and the ID's last number incremented */
#ifndef ORLOP_PROTO_MODEL_ENDPOINTS_H
#define ORLOP_PROTO_MODEL_ENDPOINTS_H

#include "agent.pb-c.h"
#include "proto/base/buf.h"
#include "proto/codec/arena.h"

enum { ENDPOINTS_ID_MAX = 64 };

/* Initialize with {.to = ...}. Errors are recorded in the buffer. */
struct endpoints_writer {
    struct buf *to;
    uint32_t slot;               /* of the previous new endpoint */
    char task[ENDPOINTS_ID_MAX]; /* "": there was none */
};

void endpoints_encode_removed(struct endpoints_writer *w, uint32_t address);
void endpoints_encode_updated(struct endpoints_writer *w, const Orlop__Endpoint *e);
void endpoints_encode_added(struct endpoints_writer *w, const Orlop__Endpoint *e);

/* -EBADMSG if malformed. */
must_use int endpoints_check(ProtobufCBinaryData changes);

/* Applies the delta in S to OLD (may be NULL). RET borrows from both; the rest is allocated in A. -EBADMSG, -ENOMEM. */
must_use int endpoints_apply_changes(const Orlop__ViewService *old, const Orlop__ViewService *s,
                                     struct arena *a, Orlop__ViewService *ret);

#endif
