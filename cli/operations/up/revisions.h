// SPDX-License-Identifier: Apache-2.0
/* Selects the target of a rollback, for the CLI and the HTTP API.
 * NAMES lists services; empty means all. No I/O. */
#ifndef ORLOP_CLI_OPERATIONS_UP_REVISIONS_H
#define ORLOP_CLI_OPERATIONS_UP_REVISIONS_H

#include "api.pb-c.h"
#include "cli/core/args.h"
#include "proto/model/revision.h"

/* The oldest last-good revision among the services whose update failed, or 0 if there is none or NEWEST shows that
 * it is no longer retained. The revisions after it never became ready. */
uint64_t revisions_find_last_good(const Orlop__AppStatusAnswer *now,
                                  const Orlop__AppSpecAnswer *newest, const struct args *names);
/* Whether OLD is a default target: it differs from NEWEST, was not rolled back, and would not restore a service that failed. */
bool revisions_is_rollback_target(const Orlop__AppSpecAnswer *newest,
                                  const Orlop__AppSpecAnswer *old, const struct args *names);

#endif
