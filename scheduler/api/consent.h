// SPDX-License-Identifier: Apache-2.0
/* Sends a write's consequences to its client, and refuses the harmful ones that it has not allowed. They precede the response
 * or the error as a message of their own; a client decodes all messages of a stream as one. Loop thread only. */
#ifndef ORLOP_SCHEDULER_API_CONSENT_H
#define ORLOP_SCHEDULER_API_CONSENT_H

#include "proto/model/consequence.h"
#include "scheduler/core/sched.h"

/* Sets the fields `consequences`, `plan` and `warnings` of the response M, as far as it has them. Borrows from LIST. */
void consent_fill_response(ProtobufCMessage *m, const struct consequences *list);
/* Sends LIST as the first part of a response of type DESC, unless it is empty. */
must_use int consent_send(struct bus_stream *stream, const struct consequences *list,
                          const ProtobufCMessageDescriptor *desc, struct err *why);

/* Admits the write E, and sends its consequences. -EBUSY: one of them is refused, and this is no DRY_RUN. */
must_use int consent_admit(const struct state *s, struct bus_stream *stream, Orlop__Entry *e,
                           bool dry_run, struct err *why);
/* For a deployer's request that lacks the access in DENIED: sends that, and whatever else an approval would accept. */
void consent_send_denial(const struct state *s, struct bus_stream *stream,
                         const Orlop__AppApplyRequest *r, struct consequences *denied);

#endif
