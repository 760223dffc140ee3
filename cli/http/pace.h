// SPDX-License-Identifier: Apache-2.0
/* cli/http/pace.h - how much of the worker's time has a tenant had?
 *
 * Role     all clients of a port wait on one loop. A tenant has an eighth of its processor time, and what it has not used of
 *          that lately, at once. What work takes is known afterwards, so the next request is refused until that is paid,
 *          and streams and requests under way wait.
 * Thread   [loop].
 * See      scheduler/core/times.h: the same, there
 */
#ifndef ORLOP_CLI_HTTP_PACE_H
#define ORLOP_CLI_HTTP_PACE_H

#include <stdbool.h>
#include <stdint.h>

#include "proto/tenant.h"
#include "runtime/base/err.h"

enum { PACE_PARTS = 8, PACE_SAVED_MS = 4000 };

#define PACE_VIEWERS "@viewers"

/* GROUP, in all of these: a tenant, or PACE_VIEWERS. "" is not measured. */
must_use int pace_admit(const char *group, int64_t now_ns, struct err *why); /* -EAGAIN */
bool pace_owes(const char *group, int64_t now_ns);
void pace_take(const char *group, int64_t spent_ns, int64_t now_ns);

/* Around a piece of work, which may free GROUP. */
struct pace_work {
    char group[TENANT_NAME_MAX];
    int64_t began_ns;
};
void pace_begin(struct pace_work *w, const char *group);
void pace_end(const struct pace_work *w);

#endif
