// SPDX-License-Identifier: Apache-2.0
/* Applies Docker's `update`, `connect` and `disconnect` to the app of a standalone container. Each function takes a
 * body validated by shape_read, interprets it like create.h, and modifies APP, allocating in A. On failure it
 * returns a negative errno, and APP must be discarded. No I/O. */
#ifndef ORLOP_CLI_DOCKER_UPDATE_H
#define ORLOP_CLI_DOCKER_UPDATE_H

#include "manifest.pb-c.h"
#include "proto/codec/arena.h"
#include "schema.h"

extern const struct shape docker_update_shape[], docker_connect_shape[], docker_disconnect_shape[];

must_use int docker_amend_limits(Orlop__App *app, json_t *body, struct arena *a, struct err *err);
/* ENDPOINT: the body's `EndpointConfig`, or NULL. */
must_use int docker_amend_connect(Orlop__App *app, const char *network, json_t *endpoint,
                                  struct arena *a, struct err *err);
must_use int docker_amend_disconnect(Orlop__App *app, const char *network, struct arena *a,
                                     struct err *err);
must_use int docker_amend_unlink(Orlop__App *app, const char *alias, struct err *err);

#endif
