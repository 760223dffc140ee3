// SPDX-License-Identifier: Apache-2.0
/* cli/http/dump.h - JSON as text. [any] */
#ifndef ORLOP_CLI_HTTP_DUMP_H
#define ORLOP_CLI_HTTP_DUMP_H

#include <jansson.h>

#include "runtime/base/buf.h"

/* The bytes of jansson's JSON_COMPACT, in a fifth of its time: it looks for circles, and J is a tree. Errors are TO's. */
void dump_json(const json_t *j, struct buf *to);

#endif
