// SPDX-License-Identifier: Apache-2.0
#include "method.h"

#define PUBLIC(number, name, ...) {number, __VA_ARGS__, NULL},
#define INTERNAL(number, need, effect, tenants, by, node, request, response)                       \
    {number, need, effect, tenants, by, node, request, FLOW_INTERNAL, NULL, NULL},

const struct method method_table[] = {
#include "proto/model/methods.def"
    {0},
};

const struct method *method_lookup(uint32_t number) {
    for (const struct method *m = method_table; m->number; m++)
        if (m->number == number) return m;
    return NULL;
}
