// SPDX-License-Identifier: Apache-2.0
/* Identifies the docker.sock mounts that get Orlop's Docker API instead of a host file. Used by the Compose loader,
 * the scheduler (which authorizes requests by Service.docker_api) and the agent. The functions are pure. See
 * deploy/manual/docker-api.md. */
#ifndef ORLOP_PROTO_MODEL_DOCKER_SOCKET_H
#define ORLOP_PROTO_MODEL_DOCKER_SOCKET_H

#include "manifest.pb-c.h"

/* Mount source for tenants. This path cannot exist, so an older node skips the mount instead of exposing its own
 * socket. */
#define DOCKER_SOCKET_NOWHERE "/dev/null/docker.sock"

bool docker_socket_is_path(const char *source);
/* True if mount M of S is such a socket. False inside a bind-mounted directory, where the mount point would be left
 * on the host. */
bool docker_socket_is(const Orlop__Service *s, const Orlop__Mount *m);
bool docker_socket_wanted(const Orlop__Service *s);
/* True if S gives its node administrator rights and no constraint selects nodes by role or name. Label constraints
 * do not count, because labels are set for other purposes. */
bool docker_socket_needs_manager(const Orlop__App *app, const Orlop__Service *s);
/* Maps a PATH under /var/run to /run. The result is borrowed. */
const char *docker_socket_normalize_var_run(const char *path);

#endif
