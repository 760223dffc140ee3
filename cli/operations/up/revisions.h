// SPDX-License-Identifier: Apache-2.0
/* Compares revisions of an app and selects the target of a rollback, for the CLI and the HTTP API.
 * NAMES lists services; empty means all. No I/O. */
#ifndef ORLOP_CLI_OPERATIONS_UP_REVISIONS_H
#define ORLOP_CLI_OPERATIONS_UP_REVISIONS_H

#include "api.pb-c.h"
#include "cli/core/args.h"

const Orlop__Service *revisions_service(const Orlop__App *app, const char *name); /* or NULL */
bool revisions_equal(const ProtobufCMessage *a, const ProtobufCMessage *b);
/* Ignores the replica count. A and B may be NULL. */
bool revisions_same_service(const Orlop__Service *a, const Orlop__Service *b);
/* Ignores the services. */
bool revisions_same_rest(const Orlop__App *a, const Orlop__App *b);
/* Whether the named services (or the whole apps) differ in more than replica counts. */
bool revisions_differ(const Orlop__App *a, const Orlop__App *b, const struct args *names);
/* The oldest last-good revision among the services whose update failed, or 0 if there is none or NEWEST shows that
 * it is no longer retained. The revisions after it never became ready. */
uint64_t revisions_good(const Orlop__AppStatusAnswer *now, const Orlop__AppSpecAnswer *newest,
                        const struct args *names);

#endif
