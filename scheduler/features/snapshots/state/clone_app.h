// SPDX-License-Identifier: Apache-2.0
/* Rewrites a manifest for a clone. Anything that would conflict with the original app is renamed, dropped with a
 * note, or rejected. No I/O. See deploy/manual/reference/clones.md. */
#ifndef ORLOP_SCHEDULER_FEATURES_SNAPSHOTS_STATE_CLONE_APP_H
#define ORLOP_SCHEDULER_FEATURES_SNAPSHOTS_STATE_CLONE_APP_H

#include "proto/codec/arena.h"
#include "snapshot.pb-c.h"

enum { CLONE_NOTES_MAX = 32 };

/* Renames APP, allocated in A, to NAME. Volumes keep their keys and lose their tenant prefix. Notes go to SWAP. */
must_use int clone_app(struct arena *a, Orlop__App *app, char *name, Orlop__Swap *swap,
                       struct err *why);

#endif
