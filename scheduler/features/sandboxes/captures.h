// SPDX-License-Identifier: Apache-2.0
/* Takes the snapshots of sandboxes, and repeats an attempt after a transient error. Loop thread only. */
#ifndef ORLOP_SCHEDULER_FEATURES_SANDBOXES_CAPTURES_H
#define ORLOP_SCHEDULER_FEATURES_SANDBOXES_CAPTURES_H

#include "state/table.h"

struct sandbox_driver;

/* Takes the snapshot NAME of the running sandbox M, unless that is in progress. */
void captures_take(struct sandbox_driver *d, const Orlop__Sandbox *m, const char *name,
                   bool with_memory);
/* Why the attempts have ended without the snapshot NAME (may be ""), or NULL. */
const char *captures_error(const struct sandbox_driver *d, const char *name);
/* Forgets the attempts whose error was not asked for since the last call. */
void captures_free_unused(struct sandbox_driver *d);

#endif
