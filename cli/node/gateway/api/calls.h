// SPDX-License-Identifier: Apache-2.0
/* The endpoints below API_ROOT. They come from proto/model/methods.def. */
#ifndef ORLOP_CLI_GATEWAY_API_CALLS_H
#define ORLOP_CLI_GATEWAY_API_CALLS_H

#include <protobuf-c/protobuf-c.h>

#include "api.pb-c.h"
#include "metrics.pb-c.h"
#include "proto/model/flow.h"

#define API_ROOT "/api/v1/"

struct api_call {
    const char *name; /* "app-list" */
    uint32_t method;  /* 0: implemented by the worker */
    enum flow flow;
    bool writes;
    bool viewers, tenants; /* allowed roles, for OpenAPI only; the scheduler authorizes */
    const ProtobufCMessageDescriptor *request, *answer;
};

extern const struct api_call api_calls[]; /* ends with a NULL name */

static inline bool api_call_is_socket(const struct api_call *c) {
    return c->flow == FLOW_INTERACTIVE || c->flow == FLOW_PIPE;
}

/* The type of the client's WebSocket messages after the request. */
static inline const ProtobufCMessageDescriptor *api_call_input(const struct api_call *c) {
    return c->flow == FLOW_PIPE ? &orlop__port_forward_data__descriptor
                                : &orlop__exec_input__descriptor;
}

/* All but WebSockets take POST. */
static inline bool api_call_takes_get(const struct api_call *c) {
    return api_call_is_socket(c) || (!c->writes && c->flow != FLOW_UPLOAD);
}

#endif
