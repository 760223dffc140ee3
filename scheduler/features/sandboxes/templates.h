// SPDX-License-Identifier: Apache-2.0
/* What the handlers of templates and of their builds share. Loop thread only. */
#ifndef ORLOP_SCHEDULER_FEATURES_SANDBOXES_TEMPLATES_H
#define ORLOP_SCHEDULER_FEATURES_SANDBOXES_TEMPLATES_H

#include "request.h"

/* Validates the program of the edited template, and the app that a sandbox would get. */
must_use int templates_check_program(const struct sched *s, struct sandbox_plan *p,
                                     struct err *why);

#endif
