// SPDX-License-Identifier: Apache-2.0
/* Expands variables in the arguments of a build step. Pure. */
#ifndef ORLOP_RUNTIME_SANDBOX_EXPAND_H
#define ORLOP_RUNTIME_SANDBOX_EXPAND_H

#include "proto/base/buf.h"
#include "proto/base/str.h"

/* Appends TEXT to TO, with $NAME, ${NAME} and ${NAME:-DEFAULT} replaced from ENV (NAME=VALUE), and \$ by $. Everything else
 * stays text. */
void expand_variables(const char *text, const struct strv *env, struct buf *to);

#endif
