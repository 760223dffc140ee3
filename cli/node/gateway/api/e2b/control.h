// SPDX-License-Identifier: Apache-2.0
/* What the handlers of control calls share. Event loop only. */
#ifndef ORLOP_CLI_GATEWAY_E2B_CONTROL_H
#define ORLOP_CLI_GATEWAY_E2B_CONTROL_H

#include "cli/node/gateway/server/call.h"
#include "sandbox.pb-c.h"

enum { CONTROL_DOMAIN_MAX = 260, CONTROL_ARGS_MAX = 2 };

/* The `data` of a control call. */
struct control {
    char *args[CONTROL_ARGS_MAX];  /* what each "*" of its route stands for */
    Orlop__SandboxRequest request; /* has the first as its ID */
    const void *response;
    char domain[CONTROL_DOMAIN_MAX];
    void *more; /* the handler's */
};

/* Sends a request, or returns an error. */
typedef int control_handler(struct call *c, struct control *x, struct err *err);

/* The response arrives in `response`. */
void control_call_then(struct call *c, Orlop__SandboxMethod method, const ProtobufCMessage *request,
                       void (*next)(struct call *c));
void control_respond_empty(struct call *c);

/* templates.c */
control_handler templates_list, templates_find_alias, templates_delete, templates_list_tags,
    templates_assign_tags, templates_remove_tags;
/* builds.c */
control_handler builds_create, builds_offer_upload, builds_start, builds_get_status;

#endif
