// SPDX-License-Identifier: Apache-2.0
/* Describes what a request acts on, for its audit record: "app=shop service=web replicas=3". Pure. */
#ifndef ORLOP_SCHEDULER_FEATURES_AUDIT_AUDIT_TARGET_H
#define ORLOP_SCHEDULER_FEATURES_AUDIT_AUDIT_TARGET_H

#include "scheduler/state/state.h"

enum { AUDIT_TARGET_MAX = 320 };

/* REQ is scoped to TENANT, but not validated. The result is printable; what does not fit ends in "...". */
void audit_target(const struct state *s, const char *tenant, const ProtobufCMessage *req,
                  char ret[static AUDIT_TARGET_MAX]);

#endif
