// SPDX-License-Identifier: Apache-2.0
/* cli/docker/create_parts.h - parts of create.c: fields of Docker's API as keys of a Compose file. [any] */
#ifndef ORLOP_CLI_DOCKER_CREATE_PARTS_H
#define ORLOP_CLI_DOCKER_CREATE_PARTS_H

#include <jansson.h>
#include <stdbool.h>

#include "manifest.pb-c.h"
#include "proto/arena.h"
#include "runtime/base/buf.h"
#include "runtime/base/err.h"
#include "shape.h"

/* The body, and parts of it that other bodies have, too. All below takes what they have read. */
extern const struct shape create_shape[], create_health_shape[], create_ulimit_shape[],
    create_mount_shape[], create_driver_shape[], create_endpoint_shape[], create_restart_shape[];

void create_set(json_t *to, const char *key, json_t *value); /* takes VALUE */
void create_push(json_t *list, json_t *value);               /* the same */
/* Out of FROM, which may be NULL. An empty object where it is none. */
json_t *create_take(json_t *from, const char *key);
/* null, false, 0, "", [] and {} are what clients send for what they do not mean. */
bool create_is_default(const json_t *v);

/* Values: a new reference; NULL: V is not what it has to be. */
json_t *create_words(const json_t *v);
json_t *create_pairs(const json_t *v);
json_t *create_seconds(const json_t *v);
json_t *create_cpus(const json_t *v);
json_t *create_health(const json_t *v);
json_t *create_ulimits(const json_t *v);
json_t *create_devices(const json_t *v);
json_t *create_device_requests(const json_t *v);
json_t *create_restart(const json_t *v);
json_t *create_logging(const json_t *v);
json_t *create_nothing(const json_t *v);

/* What several fields say together is taken out of them, and put into SERVICE, or beside it in FILE. */
struct docker_wish;
must_use int create_ports(json_t *config, json_t *host, const json_t *image, json_t *service,
                          struct err *err);
/* WISH NULL: of a service, whose volumes without a name stay without one. */
must_use int create_mounts(json_t *config, json_t *host, const struct docker_wish *wish,
                           json_t *file, json_t *service, struct err *err);
void create_networks(json_t *host, json_t *networking, json_t *file, json_t *service);
void create_block_devices(json_t *host, json_t *service);

/* create_others.c; OTHERS as in docker_wish. `container:NAME` in HOST gets the id in place of the name; is hidden from the
 * Compose file; and comes into what that has become. */
must_use int create_find_joined(json_t *host, const json_t *others, struct err *err);
void create_hide_joined(json_t *host);
void create_join(Orlop__Service *s, const json_t *host, struct arena *a);
/* RET, an object: target -> what `Binds` would say of it. */
must_use int create_borrowed(const json_t *host, const json_t *others, json_t *ret,
                             struct err *err);
char *create_first_word(const json_t *text); /* of "NAME" and "NAME:MORE"; the caller's */
must_use int create_find_other(const json_t *others, const char *field, const char *name,
                               const json_t **ret, struct err *err);

/* create_links.c */
void create_link_variables(Orlop__Service *s, const json_t *host, const json_t *others,
                           struct arena *a);
must_use int create_links(const json_t *host, json_t *networking, const json_t *others,
                          json_t *service, struct err *err);

/* create_load.c: a Compose file with one service. */
struct create_file {
    const json_t *file;
    const char *app, *service;
    const char *(*field_of)(
        const char *key); /* of the body, for a key such as "ports[1]"; NULL: not known */
};
/* FILE as the text of a Compose file. */
void create_write(const json_t *file, struct buf *ret);
/* As docker_create. */
must_use int create_load(const struct create_file *f, struct arena *a, Orlop__App **ret,
                         json_t *warnings, struct err *err);
void create_add_pair(Orlop__KeyValue ***list, size_t *n, const char *key, const char *value,
                     struct arena *a);
void create_add_label(Orlop__Service *s, const char *key, const char *value,
                      struct arena *a); /* to deploy.labels */

/* The network of a container that asks for none. */
#define CREATE_BRIDGE "bridge"

#endif
