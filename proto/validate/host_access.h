// SPDX-License-Identifier: Apache-2.0
/* Lists the settings of a service that give it access to its node. Pure. */
#ifndef ORLOP_PROTO_VALIDATE_HOST_ACCESS_H
#define ORLOP_PROTO_VALIDATE_HOST_ACCESS_H

#include "manifest.pb-c.h"

/* WHAT is a constant, such as "a bind mount". DETAIL, such as its path, may be "" and is valid during the call.
 * Two settings grant the same access if both texts are equal, apart from seccomp profiles. Returns false to end the listing. */
typedef bool host_access_visit(void *ctx, const char *what, const char *detail);

/* Returns false if VISIT did. */
bool host_access_each(const Orlop__Service *s, host_access_visit *visit, void *ctx);

#endif
