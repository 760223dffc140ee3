// SPDX-License-Identifier: Apache-2.0
/* The first manifest of a preview. It declares the volumes that the clone copies, and nothing that could run. It is built from
 * a list of allowed fields, so no revision of a preview ever has the original's environment, commands or secrets. No I/O. */
#ifndef ORLOP_SCHEDULER_FEATURES_SNAPSHOTS_STATE_CLONE_INERT_H
#define ORLOP_SCHEDULER_FEATURES_SNAPSHOTS_STATE_CLONE_INERT_H

#include "proto/codec/arena.h"
#include "snapshot.pb-c.h"

/* Reduces APP, which was allocated in A. Of its bind mounts, only those that SNAP has remain. 0 or -ENOMEM. */
must_use int clone_make_inert(struct arena *a, Orlop__App *app, const Orlop__Snap *snap);

#endif
