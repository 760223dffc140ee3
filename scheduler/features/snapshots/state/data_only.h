// SPDX-License-Identifier: Apache-2.0
/* Data that no service defines. No I/O.
 * The backup of an app that is down is a *data-only* snapshot: it has volumes and host paths, and restoring it deploys
 * nothing. Its manifest is the app's last definition (data_apps.h), or else has no services.
 * Any backup can also have project files that no service mounts. */
#ifndef ORLOP_SCHEDULER_FEATURES_SNAPSHOTS_STATE_DATA_ONLY_H
#define ORLOP_SCHEDULER_FEATURES_SNAPSHOTS_STATE_DATA_ONLY_H

#include "scheduler/state/state.h"

struct rollback;

static inline bool lacks_definition(const Orlop__App *manifest) {
    return manifest && !manifest->n_services;
}
/* The manifest for APP, which is down, in A, whose `exhausted` flag reports a failure. */
Orlop__App *data_only_manifest(struct arena *a, const struct state *s, const char *app);
/* Whether W restores only files, and so needs no app. */
bool data_only_is_files_only_swap(const struct state *s, const Orlop__Swap *w);
/* For apply, when W begins: the data that it restores keeps the definition that was saved with it. */
must_use int data_only_keep_definition(struct state *s, const Orlop__Swap *w);

/* Plans the fills of a data-only snapshot. */
must_use int data_only_plan_restore(struct rollback *b, struct err *why);
/* Plans to restore the project files that no service mounts, if they are missing. */
must_use int data_only_plan_project_files(struct rollback *b);

#endif
