// SPDX-License-Identifier: Apache-2.0
#include "method_types.h"

#include "proto/base/mem.h"

const ProtobufCMessageDescriptor *method_response_type(uint32_t method) {
    static const struct {
        uint32_t method;
        const ProtobufCMessageDescriptor *response;
    } rows[] = {
#define PUBLIC(number, name, need, effect, tenants, by, node, request, flow, response)             \
    {number, response},
#define INTERNAL(number, need, effect, tenants, by, node, request, response) {number, response},
#include "proto/model/methods.def"
    };
    for (size_t i = 0; i < array_len(rows); i++)
        if (rows[i].method == method) return rows[i].response;
    return NULL;
}

bool method_is_public_write(uint32_t method) {
    static const struct {
        uint32_t method;
        enum method_effect effect;
    } rows[] = {
#define PUBLIC(number, name, need, effect, ...) {number, effect},
#define INTERNAL(...)
#include "proto/model/methods.def"
    };
    for (size_t i = 0; i < array_len(rows); i++)
        if (rows[i].method == method) return rows[i].effect == METHOD_WRITES;
    return false;
}
