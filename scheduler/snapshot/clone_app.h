// SPDX-License-Identifier: Apache-2.0
/* scheduler/snapshot/clone_app.h - a manifest under another name, which has nothing in common with its original.
 *
 * Role     whatever two apps could meet in is renamed, dropped with a sentence, or refused.
 * Thread   [loop]. Pure.
 * See      deploy/manual/reference/clones.md
 */
#ifndef ORLOP_SCHEDULER_SNAPSHOT_CLONE_APP_H
#define ORLOP_SCHEDULER_SNAPSHOT_CLONE_APP_H

#include "proto/arena.h"
#include "snapshot.pb-c.h"

enum { CLONE_NOTES_MAX = 32 };

/* APP, which is in A, becomes the app NAME. Volumes keep their keys, and lose their tenant. Sentences go to the notes of SWAP. */
must_use int clone_app(struct arena *a, Orlop__App *app, char *name, Orlop__Swap *swap,
                       struct err *why);

#endif
