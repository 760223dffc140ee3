// SPDX-License-Identifier: Apache-2.0
/* Internals of create.c, which convert Docker API fields to Compose keys. */
#ifndef ORLOP_CLI_DOCKER_CREATE_PARTS_H
#define ORLOP_CLI_DOCKER_CREATE_PARTS_H

#include <jansson.h>
#include <stdbool.h>

#include "manifest.pb-c.h"
#include "proto/base/buf.h"
#include "proto/base/err.h"
#include "proto/codec/arena.h"
#include "schema.h"

/* Schemas of the body and of parts shared with other bodies. The functions below take validated input. */
extern const struct schema create_schema[], create_swarm_schema[], create_ulimit_schema[],
    create_driver_schema[], create_endpoint_schema[];

void create_set(json_t *to, const char *key, json_t *value); /* takes VALUE */
void create_push(json_t *list, json_t *value);               /* the same */
/* Removes KEY from FROM (may be NULL) and returns it, or an empty object. */
json_t *create_take(json_t *from, const char *key);
/* True for null, false, 0, "", [] and {}, which clients send for unset fields. */
bool create_is_default(const json_t *v);

/* Value converters. Each returns a new reference, or NULL if V is invalid. */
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

/* These consume groups of related fields, and add the result to SERVICE or the top level of FILE. */
struct docker_create_options;
must_use int create_ports(json_t *config, json_t *host, const json_t *image, json_t *service,
                          struct err *err);
/* WISH is NULL for a Swarm service, whose anonymous volumes stay unnamed. */
must_use int create_mounts(json_t *config, json_t *host, const struct docker_create_options *wish,
                           json_t *file, json_t *service, struct err *err);
void create_networks(json_t *host, json_t *networking, json_t *file, json_t *service);
void create_block_devices(json_t *host, json_t *service);

/* For `container:NAME` modes in HOST: resolve the name to an ID, hide the mode from the Compose file, and apply it
 * to the loaded service. OTHERS is as in struct docker_create_options. */
must_use int create_find_joined(json_t *host, const json_t *others, struct err *err);
void create_hide_joined(json_t *host);
void create_join(Orlop__Service *s, const json_t *host, struct arena *a);
/* Resolves VolumesFrom into the object RET: target -> `Binds` entry. */
must_use int create_borrowed(const json_t *host, const json_t *others, json_t *ret,
                             struct err *err);
char *create_first_word(const json_t *text); /* NAME of "NAME[:MORE]"; the caller frees it */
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
    const char *(*field_of)(const char *key); /* maps "ports[1]" to a body field, or NULL */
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

/* The default network. */
#define CREATE_BRIDGE "bridge"

#endif
