// SPDX-License-Identifier: Apache-2.0
/* The variables that a preview inherits: the shared ones of its original, overridden by those of ORIGINAL.previews. They are
 * copied, so each preview can also have its own. For apply. */
#ifndef ORLOP_SCHEDULER_FEATURES_PREVIEWS_STATE_INHERITED_H
#define ORLOP_SCHEDULER_FEATURES_PREVIEWS_STATE_INHERITED_H

#include "scheduler/state/state.h"

/* Gives the new preview APP its first variables. ORIGINAL has preview settings. */
must_use int preview_variables_create(struct state *s, const char *original, char *app, char *host,
                                      struct err *why);
must_use int preview_variables_set_host(struct state *s, char *app, char *host, struct err *why);
/* Applies R, whose app is ORIGINAL.previews, and repeats it for the existing previews. */
must_use int preview_variables_change_all(struct state *s, const Orlop__VariableChangeRequest *r,
                                          struct err *why);

#endif
