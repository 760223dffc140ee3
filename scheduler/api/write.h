// SPDX-License-Identifier: Apache-2.0
/* Proposes a client's write as one log entry, and responds with the result that apply stored for the client. This
 * makes retries idempotent. Loop thread only. */
#ifndef ORLOP_SCHEDULER_API_WRITE_H
#define ORLOP_SCHEDULER_API_WRITE_H

#include "scheduler/core/sched.h"

void api__write(struct sched *s, struct bus_stream *stream, Orlop__Entry__WhatCase what,
                const ProtobufCMessage *req, const Orlop__RequestId *id);

/* Called after a successful write for APP; C holds the response. True: the callback sent a different one. */
typedef bool (*write_amend)(const struct state *s, const char *app, const struct client *c,
                            struct bus_stream *stream);
/* As api__write, for APP_APPLY. */
void api__write_app(struct sched *s, struct bus_stream *stream, const Orlop__AppApplyRequest *req,
                    write_amend amend);

#endif
