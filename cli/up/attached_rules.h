// SPDX-License-Identifier: Apache-2.0
/* cli/up/attached_rules.h - when an attached `up` is over, and what it exits with. Pure. [any] */
#ifndef ORLOP_CLI_ATTACHED_RULES_H
#define ORLOP_CLI_ATTACHED_RULES_H

#include "api.pb-c.h"
#include "attached.h"

/* T runs no more, and nothing starts it again. */
bool attached_has_ended(const Orlop__TaskInfo *t);
/* What it ended with; 1 when it could not even start. */
int attached_code(const Orlop__TaskInfo *t);
/* NOW: how the app is. *ret_code: of who ended it, 0 without ATTACHED_ANY or ATTACHED_FAILURE. */
bool attached_is_over(const struct attached *a, const Orlop__AppStatusAnswer *now, int *ret_code);

#endif
