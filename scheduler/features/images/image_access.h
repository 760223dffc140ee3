// SPDX-License-Identifier: Apache-2.0
/* Controls which images a tenant may run. Nodes share images by digest, regardless of whose credentials pulled them.
 * An image is allowed if the tenant resolved it with its own registry credentials under this leader, if it is the one
 * that the tenant last pulled under a tag, if one of its apps already uses it, if it has imported it, or if an
 * administrator imported, built or tagged it.
 * The newest IMAGE_ACCESS_MAX grants per tenant are kept in memory; after a leader change, `up` queries the registry
 * again. Loop thread only. */
#ifndef ORLOP_SCHEDULER_FEATURES_IMAGES_IMAGE_ACCESS_H
#define ORLOP_SCHEDULER_FEATURES_IMAGES_IMAGE_ACCESS_H

#include "scheduler/core/sched.h"

enum { IMAGE_ACCESS_MAX = 1000 };

/* Records that a registry gave TENANT access to DIGEST. */
void image_access_grant(struct sched *s, const char *tenant, const char *digest);
/* A tenant's pulls set no tags on the nodes, so the leader records them for a following `up`.
 * FULL is a fully qualified tag, and APP is as for tag_moves_next(). Call after image_access_grant. */
void image_access_set_tag(struct sched *s, const char *tenant, const char *full, const char *digest,
                          const char *app);
/* The digest, or NULL if the tenant has not resolved FULL within MAX_AGE_MS. */
const char *image_access_digest_of_tag(struct sched *s, const char *tenant, const char *full,
                                       uint64_t max_age_ms);
/* Whether any tenant has resolved FULL. */
bool image_access_any_tenant_has_tag(struct sched *s, const char *full);
/* Call when leadership ends, because the tenant may pull a newer image through the next leader. */
void image_access_clear_tags(struct sched *s);
/* Whether TENANT may run DIGEST; false for "". */
bool image_access_has(const struct sched *s, const char *tenant, const char *digest);
/* Call after tenants_check_images_pinned, with the same ONLY. -EPERM: APP's tenant lacks access to one of the images. */
must_use int image_access_check(const struct sched *s, const Orlop__App *app,
                                const char *const *only, size_t n_only, struct err *why);
void image_access_fini(struct sched *s);

#endif
