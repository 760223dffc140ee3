// SPDX-License-Identifier: Apache-2.0
/* Accessors for the inventory of one app in Docker, a JSON object with these fields:
 * - Name, Stack: the Compose project or stack
 * - Node: this engine's Swarm node ID
 * - Containers: `docker inspect` of the app's containers, each with Service and Slot
 * - Others: the engine's other containers
 * - Images by ID; Networks, Volumes and Configs by name
 * - Services, Tasks: for a stack; one task per slot, with its Service
 * The data is untrusted: a field of the wrong type reads as absent. No I/O. */
#ifndef ORLOP_CLI_NODE_MIGRATE_INVENTORY_H
#define ORLOP_CLI_NODE_MIGRATE_INVENTORY_H

#include <jansson.h>

#include "cli/core/cli.h"
#include "cli/docker/create_parts.h"
#include "cli/docker/service.h"
#include "proto/base/mem.h"

#define INVENTORY_COMPOSE "com.docker.compose."
#define INVENTORY_PROJECT INVENTORY_COMPOSE "project"

/* The string at the dotted PATH, or "". */
const char *inventory_string_at_path(const json_t *of, const char *path);
/* Of a container, a service, a network or a volume; "": none. */
const char *inventory_label(const json_t *of, const char *key);
/* True if THING's labels assign it to the app. */
bool inventory_belongs_to_app(const json_t *found, const json_t *thing);
const char *inventory_container_name(const json_t *container);
bool inventory_is_compose_replica(const json_t *container); /* made by `up`, not by `run` */
bool inventory_is_running(const json_t *container);
bool inventory_is_anonymous_volume(const char *volume);
/* "db" for the service "shop_db" of the stack shop. */
const char *inventory_service_key(const json_t *found, const json_t *service);
/* The `Config` of CONTAINER's image. */
json_t *inventory_image_config(const json_t *found, const json_t *container);
/* The first container of SERVICE; NULL: it has none here. */
json_t *inventory_first_container(const json_t *found, const char *service);
size_t inventory_count_containers(const json_t *found, const char *service);
bool inventory_has_string(const json_t *texts, const char *text);
/* Appends TEXT unless it is a duplicate. */
void inventory_add_unique_string(json_t *texts, const char *text);
/* Appends a sanitized message unless it is a duplicate. */
void inventory_add_message(struct strv *to, const char *fmt, ...) printf_like(2, 3);

const Orlop__Service *inventory_service_in(const Orlop__App *app, const char *name);
const Orlop__Mount *inventory_mount_in(const Orlop__Service *s, const char *target);
const Orlop__Volume *inventory_volume_in(const Orlop__App *app, const char *key);

/* Splits ALL into Containers and Others, for a Compose project. */
void inventory_select_project_containers(json_t *found, const json_t *all);
/* The same for a stack, whose Services must be set. Also selects the relevant TASKS. */
void inventory_select_stack_containers(json_t *found, const json_t *all, const json_t *tasks);
/* The image config's own spelling of its VOLUME at TARGET, by which Orlop names that volume; NULL: none. */
const char *inventory_image_volume(const json_t *image, const char *target);

#endif
