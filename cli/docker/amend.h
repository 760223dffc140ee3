// SPDX-License-Identifier: Apache-2.0
/* cli/docker/amend.h - what `update`, `connect` and `disconnect` make of the app of a container by itself.
 *
 * Role     each takes a body as its shape has read it, and changes APP, with new parts in A. What the body says is read as
 *          create.h reads the same. A negative errno with a sentence; APP is of no use then.
 * Thread   [any]. Pure.
 */
#ifndef ORLOP_CLI_DOCKER_AMEND_H
#define ORLOP_CLI_DOCKER_AMEND_H

#include "manifest.pb-c.h"
#include "proto/arena.h"
#include "shape.h"

extern const struct shape docker_update_shape[], docker_connect_shape[], docker_disconnect_shape[];

must_use int docker_amend_limits(Orlop__App *app, json_t *body, struct arena *a, struct err *err);
/* ENDPOINT: the body's `EndpointConfig`, or NULL. */
must_use int docker_amend_connect(Orlop__App *app, const char *network, json_t *endpoint,
                                  struct arena *a, struct err *err);
must_use int docker_amend_disconnect(Orlop__App *app, const char *network, struct arena *a,
                                     struct err *err);
must_use int docker_amend_unlink(Orlop__App *app, const char *alias, struct err *err);

#endif
