// SPDX-License-Identifier: Apache-2.0
/* The option --egress, which can be repeated. */
#ifndef ORLOP_CLI_CORE_EGRESS_OPTION_H
#define ORLOP_CLI_CORE_EGRESS_OPTION_H

#include "args.h"
#include "proto/model/egress.h"

#define EGRESS_OPTION_HELP                                                                         \
    "none, any, or (repeatable) public, CIDR or DNS name, with optional :PORT"

struct egress_option {
    struct strv rules;
    char policy[EGRESS_POLICY_MAX + 1]; /* one byte more reveals truncation */
};

/* Sets O's policy from its rules; "any" and no rule give "". 0 or an exit code. */
must_use int egress_option_join(const struct usage *u, struct egress_option *o);

#endif
