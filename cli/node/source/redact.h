// SPDX-License-Identifier: Apache-2.0
/* Removes the values of an app's stored variables from the log and the error of a deployment, which reach problems and
 * chat. A message may quote a value, and a build may print one. Pure. */
#ifndef ORLOP_CLI_SOURCE_REDACT_H
#define ORLOP_CLI_SOURCE_REDACT_H

#include "cli/compose/compose.h"
#include "variables.pb-c.h"

enum { REDACT_MIN_BYTES = 4 };

/* Replaces in TEXT each line of a value or file that has at least REDACT_MIN_BYTES with "***". M may be NULL. */
void redact_variables(char *text, const Orlop__AppVariables *m);

/* Whether V need not be redacted, because its value is a plain word that a message can only have by coincidence: it is a
 * common setting, the Compose files of P have it anyway, or they have not used V. */
bool redact_is_public(const Orlop__Variable *v, bool is_used, const struct compose_project *p);

#endif
