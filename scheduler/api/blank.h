// SPDX-License-Identifier: Apache-2.0
/* scheduler/api/blank.h - what who may only look does not see: people write passwords into variables, commands and
 * options of volumes.
 *
 * Role     the names stay, the values are empty. Which request is whose is decided where it comes in, before another
 *          scheduler may get it: by the field `without_values`, which the answers' makers obey.
 * Thread   [loop].
 */
#ifndef ORLOP_SCHEDULER_API_BLANK_H
#define ORLOP_SCHEDULER_API_BLANK_H

#include "proto/arena.h"
#include "scope.h"

/* Say so in the request M, if that has the field. */
void blank_ask(ProtobufCMessage *m);
/* The same for Q of type DESC, which is decoded for that. -EBADMSG, -ENOMEM. */
must_use int blank_mark(struct arena *a, const ProtobufCMessageDescriptor *desc, struct scope *q);

/* A copy of DEF in A; NULL: no memory. */
Orlop__Service *blank_service(struct arena *a, const Orlop__Service *def);
/* *RET is APP so, without logins and with no more of secrets and configs than their names. False: no memory. */
must_use bool blank_app(const Orlop__App *app, struct arena *a, Orlop__App *ret);
/* The program alone, without its arguments. NULL: no memory. */
char *blank_command(struct arena *a, const char *command);
void blank_options(Orlop__KeyValue **list, size_t n);

#endif
