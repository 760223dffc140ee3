// SPDX-License-Identifier: Apache-2.0
/* Built-in functions and value formatting for Go templates. JSON results are new references. */
#ifndef ORLOP_CLI_OUTPUT_GO_TEMPLATE_FUNCTIONS_H
#define ORLOP_CLI_OUTPUT_GO_TEMPLATE_FUNCTIONS_H

#include <jansson.h>

#include "proto/base/buf.h"
#include "proto/base/err.h"

enum { GO_TEMPLATE_OUT_MAX = 1 << 20 };

struct go_function;

const struct go_function *go_function_find(const char *name); /* NULL: there is none */
const char *go_function_names(void);                          /* "json, lower, ..." */
/* ARGS is an array. Invalid arguments return NULL and set ERR. */
json_t *go_function_call(const struct go_function *f, json_t *args, struct err *err);

/* Empty, zero and absent are false. */
bool go_truth(const json_t *v);
/* As Go's fmt does: "[{127.0.0.1 80 8080 tcp}]". */
void go_print(const json_t *v, struct buf *out);

#endif
