// SPDX-License-Identifier: Apache-2.0
/* scheduler/state/tenants.h - who shares the cluster without trusting the others.
 *
 * Role     a tenant's row has what it may have (quota.h). All that is a tenant's carries its name:
 *          apps in their spec, and in the key of each table (proto/tenant.h).
 * Thread   [loop].
 * Limits   TENANTS_MAX.
 */
#ifndef ORLOP_SCHEDULER_STATE_TENANTS_H
#define ORLOP_SCHEDULER_STATE_TENANTS_H

#include "proto/tenant.h"
#include "state.h"

enum { TENANTS_MAX = 1000 };

/* NULL: there is none. */
const Orlop__Tenant *tenants_find(const struct state *s, const char *name);
/* How many its networks may hold on a node; 0: without limit. */
uint32_t tenants_connections(const Orlop__Tenant *t);
/* The key of A in the table of apps. An app that names a tenant whom nobody made is of a release in
 * which anybody could write that: it has its bare name. */
const char *tenants_app_key(const struct state *s, const Orlop__App *a,
                            char buf[static TENANT_FULL_MAX]);
/* Its volumes lie on nodes beside those of others: from now on they say whose they are. */
must_use int tenants_name_volumes(const struct state *s, struct spec *p);

/* Before the log has it: services that say no isolation get the one that the tenant must have (borrowed from
 * S), and no mount names a node's docker.sock. Fields that this version does not know go: nothing checks or counts them, and
 * nodes would get them. -EPERM: one says another isolation. */
must_use int tenants_isolate(const struct state *s, const Orlop__App *app, struct err *why);
/* When it is applied: the tenant may have got its isolation since. D is of TENANT, and is to be in the place of OLD (NULL: none).
 * A service that has another one keeps that until it is written anew. -EPERM. */
must_use int tenants_check_isolation(const struct state *s, const char *tenant,
                                     const Orlop__Service *d, const Orlop__Service *old,
                                     struct err *why);

/* ASK once for each image of APP's services, or of those that ONLY names, until it returns an error. */
typedef int (*tenants_image)(void *ctx, const Orlop__Service *d, const char *image,
                             const char *digest, struct err *why);
must_use int tenants_images(const Orlop__App *app, char *const *only, size_t n_only,
                            tenants_image ask, void *ctx, struct err *why);
/* On a node the name alone would mean whatever is there by it, also what another's login has brought.
 * ONLY: the services that are meant; none: all. -EPERM: an image has no digest. */
must_use int tenants_pin(const Orlop__App *app, char *const *only, size_t n_only, struct err *why);

int apply__tenant_set(struct state *s, const Orlop__TenantSetRequest *r, struct err *why);
int apply__tenant_remove(struct state *s, const Orlop__TenantRemoveRequest *r, struct err *why);

must_use int tenants_put(struct arena *a, const struct state *s, Orlop__Snapshot *out);
must_use int tenants_restore(struct state *s, const Orlop__Tenant *m, struct err *why);
/* After a restore; BEFORE, the table that S had, is freed. WITH_PEOPLE: those of a tenant that S has no more, or has another one
 * in the place of, leave: they are tied to it by its name alone. -ENOMEM. */
must_use int tenants_part_with(struct state *s, struct map *before, bool with_people);
void tenants_fini(struct state *s);
/* For clock_set.h: a tenant has no events or snapshots from before its creation. */
void tenants_clamp_times(struct state *s);
/* Before the log has R. */
must_use int tenants_admits(const struct state *s, const Orlop__TenantSetRequest *r,
                            struct err *why);

#endif
