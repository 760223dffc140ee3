// SPDX-License-Identifier: Apache-2.0
/* scheduler/api/image_given.h - which images a tenant may run.
 *
 * Role     nodes have images once, whoever's login has brought them, and start them by their digest. So a tenant's app
 *          is taken in when each of its images is one that
 *            a registry has given the tenant, with its own login, since this scheduler leads; or
 *            an app of the tenant has already; or
 *            an administrator has imported, built or tagged: it is everybody's.
 * Thread   [loop].
 * Limits   IMAGE_GIVEN_MAX of each tenant; the oldest go first. In memory: who is refused behind a change of the leader
 *          asks the registry again, as `up` does.
 */
#ifndef ORLOP_SCHEDULER_API_IMAGE_GIVEN_H
#define ORLOP_SCHEDULER_API_IMAGE_GIVEN_H

#include "scheduler/core/sched.h"

enum { IMAGE_GIVEN_MAX = 1000 };

/* TENANT has asked for an image, and DIGEST was the answer. */
void image_given_note(struct sched *s, const char *tenant, const char *digest);
/* May TENANT run it? "": no. */
bool image_given_has(const struct sched *s, const char *tenant, const char *digest);
/* ONLY: as tenants_pin, which comes before. -EPERM: APP's tenant was not given one of them. */
must_use int image_given_check(const struct sched *s, const Orlop__App *app, char *const *only,
                               size_t n_only, struct err *why);
void image_given_fini(struct sched *s);

#endif
