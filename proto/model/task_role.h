// SPDX-License-Identifier: Apache-2.0
/* The values of TaskInfo.role, which tells apart two containers of one replica during an update. Released clients read them
 * in JSON, so they keep their wording; tables show task_role_text(). */
#ifndef ORLOP_PROTO_MODEL_TASK_ROLE_H
#define ORLOP_PROTO_MODEL_TASK_ROLE_H

#include "proto/base/str.h"

#define TASK_ROLE_STOPPING "leaves"
#define TASK_ROLE_OLD "serves until its successor does"
#define TASK_ROLE_NEW "to follow the one that serves"

static inline const char *task_role_text(const char *role) {
    if (str_eq(role, TASK_ROLE_STOPPING)) return "replaced";
    if (str_eq(role, TASK_ROLE_OLD)) return "serving until its replacement is ready";
    return str_eq(role, TASK_ROLE_NEW) ? "replacing the serving container" : role;
}

#endif
