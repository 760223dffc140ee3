// SPDX-License-Identifier: Apache-2.0
/* A subset of Go's text/template for --format: fields, if, else, with, range, comments, "{{-", pipelines and
 * functions, but no variables. Limited to GO_TEMPLATE_OUT_MAX bytes and GO_TEMPLATE_STEPS_MAX actions. */
#ifndef ORLOP_CLI_OUTPUT_GO_TEMPLATE_H
#define ORLOP_CLI_OUTPUT_GO_TEMPLATE_H

#include <jansson.h>

#include "go_template_functions.h"
#include "proto/base/buf.h"
#include "proto/base/err.h"

enum { GO_TEMPLATE_STEPS_MAX = 100000 };

/* Renders TEMPLATE for the object ROW and appends to OUT. {{.Label "tier"}} indexes ROW's "Label" object, which
 * `json` omits. Returns 0 or -EINVAL. */
must_use int go_template_run(const char *template, json_t *row, struct buf *out, struct err *err);

/* Checks the syntax, but not field names. Returns 0 or -EINVAL. */
must_use int go_template_check(const char *template, struct err *err);

#endif
