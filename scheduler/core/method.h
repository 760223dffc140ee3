// SPDX-License-Identifier: Apache-2.0
/* API methods in the scheduler: their authorization rules, from proto/model/methods.def, and their
 * bindings to handlers. The README explains how to add a method. */
#ifndef ORLOP_SCHEDULER_CORE_METHOD_H
#define ORLOP_SCHEDULER_CORE_METHOD_H

#include "roles.h"

/* REQ lives until the handler returns. The handler answers, fails or accepts STREAM. */
typedef void method_handler(struct sched *s, struct bus_stream *stream,
                            const ProtobufCMessage *req);

struct method {
    uint32_t number;
    enum roles_need need; /* required permission */
    enum method_effect effect;
    enum method_tenants tenants;
    enum method_by by;
    enum method_node node;
    const ProtobufCMessageDescriptor *request;
    enum flow flow;
    const ProtobufCMessageDescriptor *answer; /* NULL: bytes, or it is not for clients */
    method_handler *stub; /* only in the substitutes from socket_stub_for_denied_method */
};

struct method_binding {
    uint32_t number;
    Orlop__Entry__WhatCase entry; /* without a handler, the request is proposed as this log entry */
    method_handler *handler;
};

extern const struct method method_table[]; /* ends with number 0 */

/* NULL: there is no such method. */
const struct method *method_lookup(uint32_t number);

#endif
