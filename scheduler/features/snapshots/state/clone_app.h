// SPDX-License-Identifier: Apache-2.0
/* Rewrites a manifest for a clone. Anything that would conflict with the original app is renamed, dropped with a
 * note, or rejected. No I/O. See deploy/manual/reference/clones.md. */
#ifndef ORLOP_SCHEDULER_FEATURES_SNAPSHOTS_STATE_CLONE_APP_H
#define ORLOP_SCHEDULER_FEATURES_SNAPSHOTS_STATE_CLONE_APP_H

#include "proto/codec/arena.h"
#include "snapshot.pb-c.h"

struct state;
struct strv;

enum { CLONE_NOTES_MAX = 32 };

struct clone_options {
    const char *name;
    const Orlop__Snap *snap;
    const char *const *services; /* none: all that the snapshot has */
    size_t n_services;
    const char *egress; /* the policy of all its services; "": those of the original */
    bool verification;  /* cut the clone off, and omit stateless services that cannot be cloned */
};

/* Renames APP, allocated in A. Volumes keep their keys and lose their tenant prefix. Bind mounts that the snapshot
 * has become volumes. Notes go to SWAP. */
must_use int clone_app(struct arena *a, Orlop__App *app, const struct clone_options *o,
                       Orlop__Swap *swap, struct err *why);

/* Does the same to a later manifest, if APP is a clone. Names always change, because the clone's data depends on them.
 * Ports, routes and schedules are dropped only in favour of a deployed original. As feature.rewrite_app. */
must_use int clone_app_again(const struct state *s, Orlop__App *app, const struct strv *only,
                             struct arena *a, struct strv *warnings, struct err *why);

#endif
