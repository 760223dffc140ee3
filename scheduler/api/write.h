// SPDX-License-Identifier: Apache-2.0
/* Proposes a client's write as one log entry, and responds with the result that apply stored for the client. This
 * makes retries idempotent. Loop thread only.
 *
 * The leader decides admission. A tenant's write that can use up quota waits until the Raft batch in flight is
 * applied. It is then checked, and leads the next batch, so the checks saw exactly the state that it changes. The
 * entry records that log index, and apply verifies the index instead of the policy (state/policy.h). Each batch
 * holds one such write, and tenants take turns. Other entries never wait for them. */
#ifndef ORLOP_SCHEDULER_API_WRITE_H
#define ORLOP_SCHEDULER_API_WRITE_H

#include "scheduler/core/sched.h"

void api__write(struct sched *s, struct bus_stream *stream, Orlop__Entry__WhatCase what,
                const ProtobufCMessage *req, const Orlop__RequestId *id);
/* Whether api__write would propose nothing, because this request or a later one of its client was already applied. */
bool api__is_retry(const struct sched *s, const Orlop__RequestId *id);

/* Called after a successful write for APP; C holds the response. True: the callback sent a different one. */
typedef bool (*write_amend)(const struct state *s, const char *app, const struct client *c,
                            struct bus_stream *stream);
/* As api__write, for APP_APPLY. */
void api__propose_app_apply(struct sched *s, struct bus_stream *stream,
                            const Orlop__AppApplyRequest *req, write_amend amend);

#endif
