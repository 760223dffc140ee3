// SPDX-License-Identifier: Apache-2.0
/* An app's registry credentials. Many registries issue short-lived tokens, so credentials are stored outside
 * revisions and changing them updates nothing. The newest for each registry applies to all revisions. Beyond
 * CHECK_LOGINS_MAX, the oldest are evicted. Event loop only. */
#ifndef ORLOP_SCHEDULER_STATE_CREDENTIALS_H
#define ORLOP_SCHEDULER_STATE_CREDENTIALS_H

#include "manifest.pb-c.h"
#include "proto/base/err.h"
#include "proto/codec/arena.h"

struct credentials {
    struct arena arena;
    Orlop__RegistryLogin **v; /* the newest last */
    size_t n;
};

/* Builds *RET from OLD (may be NULL), overridden per registry by FRESH; empty if nothing is fresh. OLD is unchanged,
 * so the entry can still be rejected. */
must_use int credentials_merge(const struct credentials *old, Orlop__RegistryLogin *const *fresh,
                               size_t n, struct credentials *ret, struct err *why);
/* Replaces L with MERGED, unless that is empty. */
void credentials_replace_with_merged(struct credentials *l, struct credentials *merged);
void credentials_fini(struct credentials *l);

const Orlop__RegistryLogin *credentials_find(Orlop__RegistryLogin *const *v, size_t n,
                                             const char *registry);

/* Returns a bit mask of the credentials in V that S may need to pull its images. */
uint64_t credentials_needed_mask(Orlop__RegistryLogin *const *v, size_t n, const Orlop__Service *s);

#endif
