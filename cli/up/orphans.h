// SPDX-License-Identifier: Apache-2.0
/* cli/up/orphans.h - containers of an app whose services the Compose file at hand does not have.
 *
 * Role     called as Docker Compose is, they stay until --remove-orphans; `orlop up` and `down` end them.
 * Thread   one.
 */
#ifndef ORLOP_CLI_ORPHANS_H
#define ORLOP_CLI_ORPHANS_H

#include "api.pb-c.h"
#include "runtime/base/str.h"

/* FILE: the services that it has, in whichever profile. Adds to RET their containers' names. [any] */
void orphans_find(const Orlop__AppStatusAnswer *now, const struct strv *file, struct strv *ret);
/* In Docker Compose's words. Nothing when there are none. */
void orphans_say(const struct strv *containers);

#endif
