// SPDX-License-Identifier: Apache-2.0
/* The request and response types of each method in proto/model/methods.def, so that the compiler checks calls. In
 * these macros METHOD must be the name of a method, not a variable. */
#ifndef ORLOP_CLI_CLIENT_METHOD_TYPES_H
#define ORLOP_CLI_CLIENT_METHOD_TYPES_H

#include "proto/model/method.h"

/* The table has the lower-case names of messages. The result of their unpack function gives the C type. */
#define PB(message) orlop__##message##__unpack(NULL, 0, NULL)
#define INTERNAL(number, need, effect, tenants, by, node, request, response)                       \
    typedef typeof(request) number##_request;                                                      \
    typedef typeof(response) number##_response;
#define PUBLIC(number, name, need, effect, tenants, by, node, request, flow, response)             \
    INTERNAL(number, need, effect, tenants, by, node, request, response)
#include "proto/model/methods.def"

#define METHOD__CONST(pointer_type) const typeof(*(pointer_type) NULL) *

/* Converts REQUEST, which must point to the request type of METHOD, to a ProtobufCMessage pointer. */
#define METHOD_REQUEST(method, request)                                                            \
    (&_Generic((request), method##_request                                                         \
               : (request), METHOD__CONST(method##_request)                                        \
               : (request))                                                                        \
          ->base)
/* Converts RET, which must be the address of a pointer to the response type of METHOD, to `void *`. */
#define METHOD_RESPONSE(method, ret)                                                               \
    ((void *) _Generic((ret), method##_response *                                                  \
                       : (ret), METHOD__CONST(method##_response) *                                 \
                       : (ret)))

/* NULL if METHOD is unknown or has no response message. */
const ProtobufCMessageDescriptor *method_response_type(uint32_t method);
bool method_is_public_write(uint32_t method);

#endif
