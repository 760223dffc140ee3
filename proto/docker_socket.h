// SPDX-License-Identifier: Apache-2.0
/* proto/docker_socket.h - which mounts of a service mean Docker's API of Orlop, and no file of the node.
 *
 * Role     said once for who reads the file, for the scheduler that holds each request against Service.docker_api, and for
 *          the node that puts the socket there.
 * Thread   [any]. Pure.
 * See      deploy/manual/docker-api.md: a socket for a service
 */
#ifndef ORLOP_PROTO_DOCKER_SOCKET_H
#define ORLOP_PROTO_DOCKER_SOCKET_H

#include <stdbool.h>

#include "manifest.pb-c.h"

/* The source of a tenant's. No node can have this file: one of an older release, which would mount its own, leaves it out. */
#define DOCKER_SOCKET_NOWHERE "/dev/null/docker.sock"

bool docker_socket_is_path(const char *source);
/* Is M, a mount of S, such a socket? Not within a folder of the node: that would keep the place where it was mounted. */
bool docker_socket_is(const Orlop__Service *s, const Orlop__Mount *m);
bool docker_socket_wanted(const Orlop__Service *s);
/* Whoever has the node of S, of APP, is an administrator, and its constraints do not say on which nodes that may be: by
 * their role, or one by its name. Labels are given for other reasons. */
bool docker_socket_needs_manager(const Orlop__App *app, const Orlop__Service *s);
/* PATH where /var/run leads to /run. Borrowed. */
const char *docker_socket_in_run(const char *path);

#endif
