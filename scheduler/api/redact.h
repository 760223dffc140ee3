// SPDX-License-Identifier: Apache-2.0
/* Redacts environment values, command arguments and volume options for viewers, since they may contain passwords.
 * Names are kept. The scheduler that first receives a request sets its `without_values` field, which handlers obey.
 * Loop thread only. */
#ifndef ORLOP_SCHEDULER_API_REDACT_H
#define ORLOP_SCHEDULER_API_REDACT_H

#include "proto/codec/arena.h"
#include "scope.h"

/* Sets `without_values` in request M, if it has that field. */
void redact_request_set_flag(ProtobufCMessage *m);
/* The same for the encoded request Q of type DESC. -EBADMSG, -ENOMEM. */
must_use int redact_encoded_request_set_flag(struct arena *a,
                                             const ProtobufCMessageDescriptor *desc,
                                             struct scope *q);

/* Returns a redacted copy of DEF in A, or NULL if out of memory. */
Orlop__Service *redact_service(struct arena *a, const Orlop__Service *def);
/* Redacts APP into *RET, also dropping registry credentials and the data of secrets and configs. False: out of
 * memory. */
must_use bool redact_app(const Orlop__App *app, struct arena *a, Orlop__App *ret);
/* Returns COMMAND without its arguments, or NULL if out of memory. */
char *redact_command(struct arena *a, const char *command);
void redact_options(Orlop__KeyValue **list, size_t n);

#endif
