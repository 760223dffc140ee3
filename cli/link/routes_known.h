// SPDX-License-Identifier: Apache-2.0
/* cli/link/routes_known.h - routes, and a scheduler of a release before them.
 *
 * Role     it would serve none without a word, and replace the containers of each service that has labels for Traefik.
 * Thread   one.
 */
#ifndef ORLOP_CLI_ROUTES_KNOWN_H
#define ORLOP_CLI_ROUTES_KNOWN_H

#include "client.h"
#include "manifest.pb-c.h"

/* Before APP is written: for such a one, labels give it no routes, and others are refused. Returns an exit code. */
must_use int routes_known(struct client *c, const Orlop__App *app, struct arena *a);

#endif
