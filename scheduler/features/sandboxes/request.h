// SPDX-License-Identifier: Apache-2.0
/* Runs a client's write as a loop: a decider compares the state with the client's wish, and responds, fails, waits or
 * plans a change. Loop thread only. */
#ifndef ORLOP_SCHEDULER_FEATURES_SANDBOXES_REQUEST_H
#define ORLOP_SCHEDULER_FEATURES_SANDBOXES_REQUEST_H

#include "driver.h"

enum decision { DECIDED_RESPOND = 1, DECIDED_CHANGE, DECIDED_WAIT, DECIDED_WAIT_FOR_NODE };

struct sandbox_request;
/* Returns a decision, or a negative errno with a message in WHY. */
typedef int sandbox_decider(struct sandbox_request *r, struct sandbox_plan *p, struct err *why);

struct sandbox_request {
    struct operation op;
    struct sandbox_wait wait;
    sandbox_decider *decide;
    const void *wish;            /* a copy of the request */
    char id[SANDBOX_ID_LEN + 1]; /* for the row that it creates */
    unsigned proposals;
    int64_t began_ms;
    int stage; /* the decider's, as is the next */
    int64_t deadline_unix_ms;
    const ProtobufCMessage *response; /* with DECIDED_RESPOND; NULL: empty */
};

/* ID (may be NULL) makes the retries of a request create the same row. */
void sandbox_request_begin(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *wish,
                           const Orlop__RequestId *id, sandbox_decider *decide);

typedef void sandbox_handler(struct sched *s, struct bus_stream *stream,
                             const ProtobufCMessage *req);
sandbox_handler api__sandbox_create, api__sandbox_connect, api__sandbox_timeout,
    api__sandbox_network, api__sandbox_pause, api__sandbox_remove;
sandbox_handler api__sandbox_snapshot, api__sandbox_template_create, api__sandbox_template_remove;
sandbox_handler api__sandbox_template_tag, api__sandbox_build_start, api__sandbox_build_status,
    api__sandbox_build_file, api__sandbox_build_upload;
sandbox_handler api__sandbox_open;

#endif
