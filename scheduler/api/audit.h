// SPDX-License-Identifier: Apache-2.0
/* Records each request that changes something, and serves AUDIT_LIST. A write to the cluster state carries its record
 * in its own log entry (write.h), so the two are committed together and a retry records nothing. Any other request,
 * such as an exec, gets a separate entry once its handler has accepted it. Loop thread only. */
#ifndef ORLOP_SCHEDULER_API_AUDIT_H
#define ORLOP_SCHEDULER_API_AUDIT_H

#include "scheduler/core/method.h"
#include "scope.h"

/* Call before the handler: sets s->audit, which a write takes. *RET is in A; NULL: REQ is not recorded. -ENOMEM. */
must_use int audit_begin(struct sched *s, struct bus_stream *stream, const struct method *m,
                         const struct scope *q, const ProtobufCMessage *req, struct arena *a,
                         Orlop__AuditRecord **ret);
/* Call after the handler. RECORD may be NULL. */
void audit_end(struct sched *s, const struct bus_stream *stream, Orlop__AuditRecord *record);

void api__audit_list(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req);

#endif
