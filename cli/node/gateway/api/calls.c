// SPDX-License-Identifier: Apache-2.0
#include "calls.h"

#include "proto/model/method.h"

#define PUBLIC(number, name, need, effect, tenants, by, node, request, flow, response)             \
    {name,                                                                                         \
     number,                                                                                       \
     flow,                                                                                         \
     (effect) == METHOD_WRITES,                                                                    \
     (need) == NEED_READ,                                                                          \
     (tenants) == TENANTS_MAY,                                                                     \
     request,                                                                                      \
     response},
#define INTERNAL(...)

const struct api_call api_calls[] = {
#include "proto/model/methods.def"
    {0},
};
