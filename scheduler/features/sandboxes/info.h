// SPDX-License-Identifier: Apache-2.0
/* Describes sandboxes and templates to clients. Results are allocated in A, and borrow from the state; NULL: out of
 * memory. Loop thread only. */
#ifndef ORLOP_SCHEDULER_FEATURES_SANDBOXES_INFO_H
#define ORLOP_SCHEDULER_FEATURES_SANDBOXES_INFO_H

#include "scheduler/core/sched.h"
#include "state/table.h"

Orlop__SandboxInfo *sandbox_info(struct arena *a, const struct state *s, const Orlop__Sandbox *m);
Orlop__SandboxTemplateInfo *sandbox_template_info(struct arena *a, const struct state *s,
                                                  const Orlop__SandboxTemplate *t);

void api__sandbox_list(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req);
void api__sandbox_template_list(struct sched *s, struct bus_stream *stream,
                                const ProtobufCMessage *req);

#endif
