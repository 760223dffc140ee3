// SPDX-License-Identifier: Apache-2.0
/* The requests of a rollback, for the CLI and the HTTP API. The leader makes all decisions (scheduler/state/rollback). The
 * client fetches its plan, checks with its own registry credentials that the images exist, and then confirms the plan.
 * No I/O: the caller sends the requests. */
#ifndef ORLOP_CLI_OPERATIONS_UP_ROLLBACK_H
#define ORLOP_CLI_OPERATIONS_UP_ROLLBACK_H

#include "history.pb-c.h"
#include "proto/base/err.h"
#include "proto/codec/arena.h"

struct rollback_client;
typedef bool rollback_step(struct rollback_client *x);

struct rollback_client {
    Orlop__AppRollbackRequest request; /* set by the caller, like the next */
    struct arena *arena;

    /* The request to send. The caller stores its result in `response` or `error`. */
    uint32_t method;
    const ProtobufCMessage *message;
    void *response;
    struct err error;
    Orlop__ImageRef image; /* the message of IMAGE_RESOLVE, to which the caller may add a login */

    const Orlop__AppRollbackPlan *plan;

    /* Private */
    rollback_step *next;
    size_t images_checked;
};

/* True: send `message`, and call again. False: `plan` is ready, or `error` says why the rollback is refused. */
bool rollback_next_request(struct rollback_client *x);
/* Sets `method` and `message` to the write that carries out the plan. Its response is an AppApplyAnswer. */
void rollback_make_write(struct rollback_client *x, Orlop__RequestId *id);
Orlop__DryRunRequest rollback_make_dry_run(struct rollback_client *x, Orlop__RequestId *id);

#endif
