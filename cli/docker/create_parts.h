// SPDX-License-Identifier: Apache-2.0
/* Internals of create.c, which convert Docker API fields to Compose keys. */
#ifndef ORLOP_CLI_DOCKER_CREATE_PARTS_H
#define ORLOP_CLI_DOCKER_CREATE_PARTS_H

#include <jansson.h>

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
json_t *create_take_object(json_t *from, const char *key);
/* True for null, false, 0, "", [] and {}, which clients send for unset fields. */
bool create_is_empty_value(const json_t *v);

/* Value converters. Each returns a new reference, or NULL if V is invalid. */
json_t *create_convert_command(const json_t *v);
json_t *create_key_value_list(const json_t *v);
json_t *create_convert_stop_timeout(const json_t *v);
json_t *create_convert_nano_cpus(const json_t *v);
json_t *create_convert_healthcheck(const json_t *v);
json_t *create_convert_ulimits(const json_t *v);
json_t *create_convert_devices(const json_t *v);
json_t *create_convert_device_requests(const json_t *v);
json_t *create_convert_restart_policy(const json_t *v);
json_t *create_convert_log_config(const json_t *v);

/* These consume groups of related fields, and add the result to SERVICE or the top level of FILE. */
struct docker_create_options;
must_use int create_convert_ports(json_t *config, json_t *host, const json_t *image,
                                  json_t *service, struct err *err);
/* WISH is NULL for a Swarm service, whose anonymous volumes stay unnamed. */
must_use int create_convert_mounts(json_t *config, json_t *host,
                                   const struct docker_create_options *wish, json_t *file,
                                   json_t *service, struct err *err);
void create_networks(json_t *host, json_t *networking, json_t *file, json_t *service);
void create_convert_blkio(json_t *host, json_t *service);

/* For `container:NAME` modes in HOST: resolve the name to an ID, hide the mode from the Compose file, and apply it
 * to the loaded service. OTHERS is as in struct docker_create_options. */
must_use int create_resolve_namespace_modes(json_t *host, const json_t *others, struct err *err);
void create_clear_container_ns_modes(json_t *host);
void create_set_container_ns_modes(Orlop__Service *s, const json_t *host, struct arena *a);
/* Resolves VolumesFrom into the object RET: target -> `Binds` entry. */
must_use int create_collect_volumes_from(const json_t *host, const json_t *others, json_t *ret,
                                         struct err *err);
char *create_text_before_colon(const json_t *text); /* NAME of "NAME[:MORE]"; the caller frees it */
must_use int create_find_referenced_container(const json_t *others, const char *field,
                                              const char *name, const json_t **ret,
                                              struct err *err);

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
void create_serialize_compose(const json_t *file, struct buf *ret);
/* As docker_create_request_to_app. */
must_use int create_load(const struct create_file *f, struct arena *a, Orlop__App **ret,
                         json_t *warnings, struct err *err);
void create_add_pair(Orlop__KeyValue ***list, size_t *n, const char *key, const char *value,
                     struct arena *a);
void create_add_label(Orlop__Service *s, const char *key, const char *value,
                      struct arena *a); /* to deploy.labels */

/* The default network. */
#define CREATE_BRIDGE "bridge"

#endif
