// SPDX-License-Identifier: Apache-2.0
/* cli/screen/go_template.h - what people write into --format: the part of Go's text/template that prints a
 * row of a list.
 *
 * Role     "{{.Name}} {{.Label "tier"}} {{range .Publishers}}{{.PublishedPort}} {{end}}": fields, if,
 *          else, with, range, end, comments, "{{-", "|", and the functions of FUNCTIONS (.c).
 *          Anything else, variables too, is refused with a sentence.
 * Thread   one. Bounded: GO_TEMPLATE_OUT_MAX bytes of text, GO_TEMPLATE_STEPS_MAX actions.
 */
#ifndef ORLOP_CLI_GO_TEMPLATE_H
#define ORLOP_CLI_GO_TEMPLATE_H

#include <jansson.h>

#include "go_template_functions.h"
#include "runtime/base/buf.h"
#include "runtime/base/err.h"

enum { GO_TEMPLATE_STEPS_MAX = 100000 };

/* Add to OUT (of GO_TEMPLATE_OUT_MAX) what TEMPLATE makes of ROW, an object. In a row an object may
 * be called with a key: ROW's "Label" is what {{.Label "tier"}} looks into, and `json` leaves it
 * out. 0, or -EINVAL with the sentence in ERR. */
must_use int go_template_run(const char *template, json_t *row, struct buf *out, struct err *err);

/* TEMPLATE can be read; which fields there are shows when it runs. As above. */
must_use int go_template_check(const char *template, struct err *err);

#endif
