// SPDX-License-Identifier: Apache-2.0
/* Validates the permission to build without root. Pure. */
#ifndef ORLOP_PROTO_VALIDATE_BUILD_PERMISSION_H
#define ORLOP_PROTO_VALIDATE_BUILD_PERMISSION_H

#include "api.pb-c.h"
#include "proto/base/err.h"

enum { BUILD_PERMISSION_IMAGES_MAX = 32 };

/* M may be NULL. -EINVAL. */
must_use int build_permission_check(const Orlop__BuildPermission *m, struct err *why);

#endif
