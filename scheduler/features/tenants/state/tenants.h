// SPDX-License-Identifier: Apache-2.0
/* Tenants: mutually untrusted users of the cluster. A tenant's row holds its quotas (quota.h). Its objects carry its
 * name in their specs and table keys (proto/model/tenant.h). Event loop only. */
#ifndef ORLOP_SCHEDULER_FEATURES_TENANTS_STATE_TENANTS_H
#define ORLOP_SCHEDULER_FEATURES_TENANTS_STATE_TENANTS_H

#include "proto/model/tenant.h"
#include "scheduler/state/policy.h"

/* Prefixes P's volume names with the tenant, since all volumes on a node share one namespace. */
must_use int tenants_prefix_volume_names(const struct state *s, struct spec *p);

/* Admission: defaults each service's isolation to the tenant's (borrowed from S), and ensures that no mount names a
 * node's docker.sock. Strips unknown fields, which would reach nodes unchecked. -EPERM: conflicting isolation. */
must_use int tenants_enforce_isolation(const struct state *s, const Orlop__App *app,
                                       struct err *why);
/* Admission: fills in the CPU and memory limits that services omit, with memory from A. -ENOMEM. */
must_use int tenants_set_default_limits(const struct state *s, const Orlop__App *app,
                                        struct arena *a);
/* Checks D, which replaces OLD (may be NULL), as the tenant's isolation may have changed since tenants_enforce_isolation().
 * An existing service keeps its isolation until it is redeployed. -EPERM. */
must_use int tenants_check_isolation(const struct state *s, const char *tenant,
                                     const Orlop__Service *d, const Orlop__Service *old,
                                     struct err *why);

/* Calls ASK once for each image of APP's services, or of those in ONLY, until it fails. */
typedef int (*tenants_image)(void *ctx, const Orlop__Service *d, const char *image,
                             const char *digest, struct err *why);
must_use int tenants_for_each_image(const Orlop__App *app, const char *const *only, size_t n_only,
                                    tenants_image ask, void *ctx, struct err *why);
/* -EPERM if an image of the services in ONLY (empty: all) lacks a digest. On a node, a bare name could resolve to an
 * image pulled with another tenant's credentials. */
must_use int tenants_check_images_pinned(const Orlop__App *app, const char *const *only,
                                         size_t n_only, struct err *why);

int apply__tenant_set(struct state *s, const Orlop__TenantSetRequest *r, struct err *why);
int apply__tenant_remove(struct state *s, const Orlop__TenantRemoveRequest *r, struct err *why);

must_use int tenants_save_state(struct arena *a, const struct state *s, Orlop__Snapshot *out);
must_use int tenants_validate_and_store(struct state *s, const Orlop__Tenant *m, struct err *why);
/* After a restore, frees BEFORE, the previous table. WITH_PEOPLE: revokes the users of tenants that are gone or
 * replaced, since only the name links them. -ENOMEM. */
must_use int tenants_after_restore(struct state *s, struct map *before, bool with_people);
void tenants_fini(struct state *s);
/* For clock_set.h: a tenant has no events or snapshots from before its creation. */
void tenants_clamp_times(struct state *s);

#endif
