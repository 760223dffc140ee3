// SPDX-License-Identifier: Apache-2.0
/* scheduler/state/logins.h - what nodes say to the registries of an app's images.
 *
 * Role     beside the revisions, not in them: logins of many registries are new each time, and a new one is
 *          no change of the app. The newest of each registry counts, for older revisions as well.
 * Thread   [loop].
 * Limits   CHECK_LOGINS_MAX of an app; the oldest go first.
 */
#ifndef ORLOP_SCHEDULER_STATE_LOGINS_H
#define ORLOP_SCHEDULER_STATE_LOGINS_H

#include <stdbool.h>

#include "manifest.pb-c.h"
#include "proto/arena.h"
#include "runtime/base/err.h"

struct logins {
    struct arena arena;
    Orlop__RegistryLogin **v; /* the newest last */
    size_t n;
};

/* *RET: OLD (NULL: none) with FRESH in the place of what there was for the same registries; empty when nothing is
 * fresh. It is a list of its own: an entry is refused before anything has changed. */
must_use int logins_merge(const struct logins *old, Orlop__RegistryLogin *const *fresh, size_t n,
                          struct logins *ret, struct err *why);
/* MERGED, unless it is empty, takes the place of L. */
void logins_take(struct logins *l, struct logins *merged);
void logins_fini(struct logins *l);

const Orlop__RegistryLogin *logins_find(Orlop__RegistryLogin *const *v, size_t n,
                                        const char *registry);

/* Those of V that a task of S may need to pull its images: a bit for each. */
uint64_t logins_needed(Orlop__RegistryLogin *const *v, size_t n, const Orlop__Service *s);

#endif
