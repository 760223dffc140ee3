// SPDX-License-Identifier: Apache-2.0
/* scheduler/api/write.h - a client's write, through the log.
 *
 * Role     proposes the request as one entry, and answers with what apply has stored for the client: a request that is
 *          repeated gets the same answer, and is not done twice.
 * Thread   [loop].
 */
#ifndef ORLOP_SCHEDULER_API_WRITE_H
#define ORLOP_SCHEDULER_API_WRITE_H

#include "scheduler/core/sched.h"

void api__write(struct sched *s, struct bus_stream *stream, Orlop__Entry__WhatCase what,
                const ProtobufCMessage *req, const Orlop__RequestId *id);

/* The write for APP has succeeded, and C has the answer. True: STREAM was sent another one in its place. */
typedef bool (*write_amend)(const struct state *s, const char *app, const struct client *c,
                            struct bus_stream *stream);
/* As api__write, for APP_APPLY. */
void api__write_app(struct sched *s, struct bus_stream *stream, const Orlop__AppApplyRequest *req,
                    write_amend amend);

#endif
