// SPDX-License-Identifier: Apache-2.0
/* Derives the manifest of a one-off container from a stored release, instead of Compose files. No I/O. */
#ifndef ORLOP_CLI_OPERATIONS_RUN_ONEOFF_RELEASE_H
#define ORLOP_CLI_OPERATIONS_RUN_ONEOFF_RELEASE_H

#include "oneoff.h"

/* Reduces APP to SERVICE, its dependencies, and the resources that they use. */
void oneoff_release_select(Orlop__App *app, Orlop__Service *service);
/* Applies the options O to SERVICE of APP. PARSED is the manifest of oneoff_options_to_yaml(), with O->standalone; APP borrows
 * from it. */
void oneoff_release_apply_options(Orlop__App *app, Orlop__Service *service, const struct oneoff *o,
                                  const Orlop__App *parsed, struct arena *a);

#endif
