// SPDX-License-Identifier: Apache-2.0
/* The images that a deploy token may run and pull (api/deployer.h). Loop thread only. */
#ifndef ORLOP_SCHEDULER_FEATURES_IMAGES_DEPLOYER_IMAGES_H
#define ORLOP_SCHEDULER_FEATURES_IMAGES_DEPLOYER_IMAGES_H

#include "build.pb-c.h"
#include "scheduler/state/state.h"

/* -EPERM if APP newly uses an image of a tenant, or one that was built or imported and that another app uses. */
must_use int deployer_images_check(const struct state *s, const Orlop__App *app, struct err *why);
/* -EPERM if a pull of IMAGE for APP would take the name of a built or imported image. */
must_use int deployer_images_check_pull(const struct state *s, const char *app, const char *image,
                                        struct err *why);

/* For builds without root. */
bool deployer_images_has_name(const struct state *s, const char *full);
/* Sorts the built and imported images into the lists of RET, whose `app` is set. They borrow from the state. -ENOMEM. */
must_use int deployer_images_list_bases(const struct state *s,
                                        const Orlop__BuildPermission *permission,
                                        Orlop__UnprivilegedBuild *ret, struct arena *a);

#endif
