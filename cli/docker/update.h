// SPDX-License-Identifier: Apache-2.0
/* Applies Docker's `update`, `connect` and `disconnect` to the app of a standalone container. Each function takes a
 * body validated by schema_validate, interprets it like create.h, and modifies APP, allocating in A. On failure it
 * returns a negative errno, and APP must be discarded. No I/O. */
#ifndef ORLOP_CLI_DOCKER_UPDATE_H
#define ORLOP_CLI_DOCKER_UPDATE_H

#include "manifest.pb-c.h"
#include "proto/codec/arena.h"
#include "schema.h"

extern const struct schema docker_update_schema[], docker_connect_schema[],
    docker_disconnect_schema[];

must_use int docker_update_limits(Orlop__App *app, json_t *body, struct arena *a, struct err *err);
/* ENDPOINT: the body's `EndpointConfig`, or NULL. */
must_use int docker_update_connect(Orlop__App *app, const char *network, json_t *endpoint,
                                   struct arena *a, struct err *err);
must_use int docker_update_disconnect(Orlop__App *app, const char *network, struct arena *a,
                                      struct err *err);
must_use int docker_update_unlink(Orlop__App *app, const char *alias, struct err *err);

#endif
