// SPDX-License-Identifier: Apache-2.0
/* Finds orphans: containers whose service is not in the Compose file. `orlop up` and `down` remove them; Compose
 * mode needs --remove-orphans. */
#ifndef ORLOP_CLI_OPERATIONS_UP_ORPHANS_H
#define ORLOP_CLI_OPERATIONS_UP_ORPHANS_H

#include "api.pb-c.h"
#include "proto/base/str.h"

/* FILE lists the file's services in all profiles. Appends the orphans' names to RET. */
void orphans_find(const Orlop__AppStatusAnswer *now, const struct strv *file, struct strv *ret);
/* Prints Docker Compose's warning, if there are orphans. */
void orphans_warn(const struct strv *containers);

#endif
