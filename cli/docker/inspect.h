// SPDX-License-Identifier: Apache-2.0
/* Renders containers, services, volumes, networks and nodes like `docker inspect`: the commonly used fields for
 * which Orlop has a value. Single-threaded. JSON results are new references. */
#ifndef ORLOP_CLI_DOCKER_INSPECT_H
#define ORLOP_CLI_DOCKER_INSPECT_H

#include <jansson.h>

#include "api.pb-c.h"
#include "index.h"

/* Objects that a container refers to. If one is NULL, the fields derived from it are omitted. */
struct docker_related {
    const Orlop__App *app; /* for the names of its volumes */
    const Orlop__VolumeListAnswer *volumes;
    Orlop__NetworkInfo *const *networks;
    size_t n_networks;
    const Orlop__TaskUsageAnswer *health; /* the response to docker_init_health_log_request */
    bool api; /* Docker API: add network IDs, and list networks of stopped containers */
};
/* Builds the TASK_USAGE request for T's health log. False if T has none, or its node cannot be asked. */
bool docker_init_health_log_request(Orlop__TaskInfo *t, Orlop__TaskUsageRequest *ret);
enum { DOCKER_EXIT_LOST = 255 }; /* Docker's code for a container that ended unobserved */
/* The code of T's latest exit; 0 if it runs or was never started. */
int docker_exit_code(const Orlop__TaskInfo *t);
/* Parts of a container. */
const char *docker_protocol(Orlop__Port__Protocol p);
const char *docker_mount_type(const Orlop__Mount *m);
json_t *docker_network_mode(const Orlop__TaskInfo *t, const Orlop__Service *s,
                            const struct docker_related *around);
json_t *docker_ports(const Orlop__TaskInfo *t); /* that are published */
json_t *docker_exposed_ports(const Orlop__Service *s);
json_t *docker_json_string_array(const char *const *v, size_t n);
json_t *docker_json_string_map(Orlop__KeyValue *const *v, size_t n);
/* The container's creation time if known; otherwise that of its task, which changes at each start. */
int64_t docker_created_ms(const Orlop__TaskInfo *t);
const char *docker_network_of_key(const Orlop__App *app, const char *key); /* its name */
json_t *docker_json_timestamp(int64_t unix_ms); /* Go's zero time if unset */
/* config.c */
json_t *docker_render_mount(const Orlop__Mount *m, const char *source);
/* Adds the labels that Docker Compose scripts use to find a container. */
void docker_add_compose_labels(json_t *to, const char *app, const char *service, unsigned slot);

json_t *docker_container(const Orlop__TaskInspectAnswer *t, const struct docker_related *around);
/* The same plus the API-only fields. IMAGE is the image's `Config`, or NULL. */
json_t *docker_container_full(const Orlop__TaskInspectAnswer *t,
                              const struct docker_related *around, json_t *image);
json_t *docker_service(const Orlop__App *app, const Orlop__Service *s);
json_t *docker_volume(const Orlop__VolumeInfo *v);
json_t *docker_network(const Orlop__NetworkInfo *n);
json_t *docker_node(const Orlop__NodeInfo *n);

/* Adds the members of DEFAULTS that TO lacks. DEFAULTS is constant JSON, with ' in place of ". */
void docker_add_defaults(json_t *to, const char *defaults);

#endif
