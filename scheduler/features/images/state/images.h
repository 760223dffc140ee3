// SPDX-License-Identifier: Apache-2.0
/* Maps image names to their latest digests, so that a name resolves while the node that tagged it is down. Other
 * nodes fetch images by digest only. Beyond STATE_IMAGES_MAX, the oldest names are evicted. Event loop only. */
#ifndef ORLOP_SCHEDULER_FEATURES_IMAGES_STATE_IMAGES_H
#define ORLOP_SCHEDULER_FEATURES_IMAGES_STATE_IMAGES_H

#include "scheduler/state/state.h"

/* FULL is normalized by image_name_parse(). NULL: unknown, or tagged by an older release. */
const Orlop__ImageName *images_find(const struct state *s, const char *full);
/* Returns the row if IMAGE, as named in a Compose file, was loaded from a file and has DIGEST (NULL: any); otherwise NULL. */
const Orlop__ImageName *images_find_imported(const struct state *s, const char *image,
                                             const char *digest);
/* The row of the image that TENANT (may be "") has imported as IMAGE, or NULL. */
const Orlop__ImageName *images_of_tenant(const struct state *s, const char *tenant,
                                         const char *image);
must_use int images_check_tenant_removal(const struct state *s, const char *tenant,
                                         struct err *why);
/* TaskSpec.image_bytes for D of TENANT (may be NULL). 0 if images_find_imported() finds all of D's images. */
uint64_t images_tenant_quota_bytes(const struct state *s, const Orlop__Tenant *tenant,
                                   const Orlop__Service *d);
/* Iterates like map_next(). */
const Orlop__ImageName *images_next(const struct state *s, size_t *pos);
/* The digest of FULL in the most recently deployed non-tenant app that uses it, or NULL. */
const char *images_newest_deployed_digest(const struct state *s, const char *full);
/* Whether a tenant's app runs or mounts an image of that name. */
bool images_used_by_tenants(const struct state *s, const char *full);
/* Whether IMAGE, as named in a Compose file, is the tag FULL. */
bool images_name_expands_to(const char *image, const char *full);
/* Whether a service of APP runs or mounts DIGEST. */
bool images_app_uses(const Orlop__App *app, const char *digest);

/* Stores a name from a log entry or Raft snapshot. A removal is stored too, unless its origin is
 * IMAGE_REGISTRY, which says that the tag has expired. Returns 0, -ENOMEM (fatal), or a rejection. */
must_use int images_store_name(struct state *s, const Orlop__ImageName *m, struct err *why);
must_use int images_save_state(struct arena *a, const struct state *s, Orlop__Snapshot *out);
void images_fini(struct state *s);

#endif
