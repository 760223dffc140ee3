// SPDX-License-Identifier: Apache-2.0
/* What an existing clone and its original have, for rewriting a later manifest of the clone. Pure. */
#ifndef ORLOP_SCHEDULER_FEATURES_SNAPSHOTS_STATE_CLONE_CONTEXT_H
#define ORLOP_SCHEDULER_FEATURES_SNAPSHOTS_STATE_CLONE_CONTEXT_H

#include <limits.h>

#include "scheduler/state/state.h"

struct clone_context {
    const struct state *state;
    char key[TENANT_FULL_MAX]; /* in state.apps */
    const char *original_name;
    const struct app *clone, *original; /* NULL: not deployed */
    const Orlop__Preview *preview;      /* NULL: an ordinary clone */
};

/* False if the app of MANIFEST is not a clone. */
bool clone_context_find(const struct state *s, const Orlop__App *manifest,
                        struct clone_context *ret);

bool clone_original_has_port(const struct clone_context *x, const Orlop__Port *port);
bool clone_original_has_host(const struct clone_context *x, const char *host);
bool clone_original_mounts_path(const struct clone_context *x, const char *path);

enum { CLONE_KEY_MAX = 24 };
/* The key of the volume that replaces the bind-mounted host PATH. */
const char *clone_bind_key(const char *path, char buf[static CLONE_KEY_MAX]);

/* NAME has no tenant prefix. */
bool clone_has_volume(const struct clone_context *x, const char *name);
/* If a volume of the clone has a copy of the bind mount M, returns M's path within that volume, and the copied host path
 * in RET. Otherwise NULL. */
const char *clone_find_bind_copy(const struct clone_context *x, const Orlop__Mount *m,
                                 char ret[static PATH_MAX]);

#endif
