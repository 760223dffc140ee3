// SPDX-License-Identifier: Apache-2.0
/* Validates the variables and files that the cluster stores for an app. No message contains a value. Pure. */
#ifndef ORLOP_PROTO_VALIDATE_VARIABLES_H
#define ORLOP_PROTO_VALIDATE_VARIABLES_H

#include "proto/base/err.h"
#include "variables.pb-c.h"

enum {
    VARIABLE_NAME_MAX = 255,
    VARIABLE_VALUE_MAX = 64 << 10,
    VARIABLE_FILE_MAX = 500 << 10,
    VARIABLES_PER_APP = 1000,
    VARIABLES_BYTES_PER_APP = 1 << 20, /* names, values and files */
};

/* Whether NAME selects the project or its files, which happens before the app is known. */
bool variable_selects_project(const char *name);
/* These return -EINVAL. */
must_use int variable_check(const Orlop__Variable *v, struct err *why);
must_use int variables_check_change(const Orlop__VariableChangeRequest *r, struct err *why);

/* The order of AppVariables.variables, for qsort and bsearch on an array of pointers. */
int variable_compare(const void *a, const void *b);

#endif
