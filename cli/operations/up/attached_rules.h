// SPDX-License-Identifier: Apache-2.0
/* End condition and exit code of an attached `up`. No I/O. */
#ifndef ORLOP_CLI_OPERATIONS_UP_ATTACHED_RULES_H
#define ORLOP_CLI_OPERATIONS_UP_ATTACHED_RULES_H

#include "api.pb-c.h"
#include "attached.h"

/* Whether T has exited and will not restart. */
bool attached_has_ended(const Orlop__TaskInfo *t);
/* T's exit code, or 1 if it could not start. */
int attached_task_exit_code(const Orlop__TaskInfo *t);
/* *ret_code is that of the container that ended `up`; 0 for ATTACHED_ALL. */
bool attached_should_exit(const struct attached *a, const Orlop__AppStatusAnswer *now,
                          int *ret_code);

#endif
