// SPDX-License-Identifier: Apache-2.0
/* proto/endpoints.h - ViewService.endpoint_changes: what has become of a service's endpoints, in a few bytes each.
 *
 * Role     every node knows every endpoint. With 10,000 replicas on 1,000 nodes it is told what changes, and not all of
 *          them again; and the same bytes serve all nodes. Changes one behind the other are changes.
 * Format   records of a byte (kind << 2 | leaving << 1 | serving) and the address, 4 bytes, the lowest first:
 *            0 GONE   it is no more
 *            1 SET    it serves, or leaves, as the byte says
 *            2 NEW    then the slot (2 bytes, the lowest first), the length of the task's id (1), and that id
 *            3 NEXT   a new one whose slot, and the number at the end of whose id, are those of the last new one plus 1
 * Thread   [any].
 * See      scheduler/session/view_shared.h; tests/unit/scheduler/test_many.c
 */
#ifndef ORLOP_PROTO_ENDPOINTS_H
#define ORLOP_PROTO_ENDPOINTS_H

#include "agent.pb-c.h"
#include "arena.h"
#include "runtime/base/buf.h"

enum { ENDPOINTS_ID_MAX = 64 };

/* {.to = ...} begins; errors are those of the buffer. */
struct endpoints_writer {
    struct buf *to;
    uint32_t slot;               /* of the last new one */
    char task[ENDPOINTS_ID_MAX]; /* "": there was none */
};

void endpoints_put_gone(struct endpoints_writer *w, uint32_t address);
void endpoints_put_set(struct endpoints_writer *w, const Orlop__Endpoint *e);
void endpoints_put_new(struct endpoints_writer *w, const Orlop__Endpoint *e);

/* -EBADMSG: these are no changes. */
must_use int endpoints_check(ProtobufCBinaryData changes);

/* S as if it had come with all its endpoints. OLD (may be NULL): what it was before. Borrows from both; the rest is in A.
 * -EBADMSG, -ENOMEM. */
must_use int endpoints_apply(const Orlop__ViewService *old, const Orlop__ViewService *s,
                             struct arena *a, Orlop__ViewService *ret);

#endif
