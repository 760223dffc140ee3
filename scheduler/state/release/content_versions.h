// SPDX-License-Identifier: Apache-2.0
/* Lets each service of a manifest have its own version of a secret or config. Further versions are stored under
 * generated names, with the Compose file's key in Content.version_of. A service's hash uses that key, so storing the
 * same value under another name replaces no container. Pure. */
#ifndef ORLOP_SCHEDULER_STATE_RELEASE_CONTENT_VERSIONS_H
#define ORLOP_SCHEDULER_STATE_RELEASE_CONTENT_VERSIONS_H

#include "draft.h"

/* Makes DEF, a service of D, mount the values that its secrets and configs have in FROM. */
void content_versions_use_for_mounts(struct draft *d, const struct spec *from, Orlop__Service *def);
/* The same for the certificate and password file of ROUTE. */
void content_versions_use_for_route(struct draft *d, const struct spec *from, Orlop__Route *route);
bool content_versions_exist(const Orlop__App *app);
/* Deletes unused versions, and stores a version under its key if that changes nothing for other services. */
void content_versions_simplify(struct draft *d);
/* The same for a shallow manifest, with copies in ARENA. -ENOMEM. */
must_use int content_versions_simplify_manifest(struct arena *arena, Orlop__App *app);

#endif
