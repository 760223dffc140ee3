// SPDX-License-Identifier: Apache-2.0
/* cli/migrate/found.h - what Docker has of one app, as one JSON object, and how it is read.
 *
 *   Name, Stack       the Compose project, or the stack
 *   Node              this engine's id in its swarm
 *   Containers        the app's, as `docker inspect` has them, each with its Service and Slot
 *   Others            the rest of this engine's
 *   Images            by id; Networks and Volumes by name
 *   Services, Tasks   of a stack; of tasks one a slot, with its Service
 *   Configs           by name
 *
 * Role     all of it is outside bytes: whoever reads a member of a wrong type finds none.
 * Thread   [any]. Pure.
 */
#ifndef ORLOP_CLI_MIGRATE_FOUND_H
#define ORLOP_CLI_MIGRATE_FOUND_H

#include <jansson.h>

#include "cli/cli.h"
#include "cli/docker/create_parts.h"
#include "cli/docker/service.h"
#include "runtime/base/mem.h"

#define FOUND_COMPOSE "com.docker.compose."
#define FOUND_PROJECT FOUND_COMPOSE "project"

/* PATH has dots between the names of members. "" where it is no text. */
const char *found_text(const json_t *of, const char *path);
/* Of a container, a service, a network or a volume; "": none. */
const char *found_label(const json_t *of, const char *key);
/* Its labels say that it belongs to the app. */
bool found_is_own(const json_t *found, const json_t *thing);
const char *found_name(const json_t *container);
bool found_is_of_compose(const json_t *container); /* made by `up`, not by `run` */
bool found_runs(const json_t *container);
bool found_is_anonymous(const char *volume);
/* "db" for the service "shop_db" of the stack shop. */
const char *found_service_key(const json_t *found, const json_t *service);
/* The `Config` of CONTAINER's image. */
json_t *found_image(const json_t *found, const json_t *container);
/* The first container of SERVICE; NULL: it has none here. */
json_t *found_first(const json_t *found, const char *service);
size_t found_count(const json_t *found, const char *service);
bool found_has(const json_t *texts, const char *text);
/* TEXT, unless it is there. */
void found_add(json_t *texts, const char *text);
/* A sentence for people, made printable, unless it is there. */
void found_say(struct strv *to, const char *fmt, ...) printf_like(2, 3);

const Orlop__Service *found_service_in(const Orlop__App *app, const char *name);
const Orlop__Mount *found_mount_in(const Orlop__Service *s, const char *target);
const Orlop__Volume *found_volume_in(const Orlop__App *app, const char *key);

/* Of ALL containers, each of a Compose project becomes one of Containers or Others. */
void found_sort_project(json_t *found, const json_t *all);
/* The same for a stack, whose Services are there, and of its TASKS those that count. */
void found_sort_stack(json_t *found, const json_t *all, const json_t *tasks);

#endif
