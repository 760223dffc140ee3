// SPDX-License-Identifier: Apache-2.0
/* Converts between Orlop's services and tasks and Swarm's. An app appears as a stack. A service created through the
 * Docker API is a separate app: its spec becomes a Compose file, as in create.h, and is rendered so that it
 * round-trips. JSON results are new references. No I/O. */
#ifndef ORLOP_CLI_DOCKER_SERVICE_H
#define ORLOP_CLI_DOCKER_SERVICE_H

#include "api.pb-c.h"
#include "index.h"
#include "proto/codec/arena.h"
#include "schema.h"

/* The label that marks such a service, and the annotation for `ForceUpdate`, which replaces its tasks. */
#define SWARM_MADE "orlop.docker-service"
#define SWARM_FORCED "orlop.force-update"
#define SWARM_CREATED SWARM_MADE ".created" /* another label: milliseconds since 1970 */
#define SWARM_STACK "com.docker.stack.namespace"

enum { SWARM_ID_MAX = 26, SWARM_APP_MAX = 24 };

/* --- service_read.c --- */

extern const struct schema swarm_service_schema[];

/* The app of the service NAME: "service-1f0c9a2b". */
void swarm_app_name(const char *name, char ret[static SWARM_APP_MAX]);
/* Converts the validated SPEC to an app in A, without an image digest. Appends to the array WARNINGS for ignored
 * fields. -EINVAL: ERR names the field. */
must_use int swarm_spec_to_app(const json_t *spec, struct arena *a, Orlop__App **ret,
                               json_t *warnings, struct err *err);
/* Only the Compose file. NULL: ERR says why not. */
json_t *swarm_spec_to_compose(const json_t *spec, struct err *err);
/* True if two validated specs differ only in the replica count. */
bool swarm_only_replicas_differ(const json_t *before, const json_t *after);

/* --- service_sent.c --- */

/* PATH has dots between the names of members. */
json_t *swarm_json_get_path(const json_t *from, const char *path);     /* borrowed; NULL: none */
void swarm_json_set_path(json_t *to, const char *path, json_t *value); /* takes VALUE */
/* Stores original values of SPEC in the SWARM_MADE label of APP's service, for swarm_render_spec. */
void swarm_store_sent_fields(Orlop__App *app, const json_t *spec, struct arena *a);
void swarm_restore_sent_fields(json_t *spec, const Orlop__Service *s);

/* --- service_show.c --- */

bool swarm_is_api_created(Orlop__KeyValue *const *service_labels, size_t n);
void swarm_service_id(const char *app, const char *service, char ret[static SWARM_ID_MAX]);
json_t *swarm_render_spec(const Orlop__App *app, const Orlop__Service *s);

/* --- service_state.c --- */

int64_t swarm_created_ms(const Orlop__Service *s); /* 0: that is not known */
/* SPEC is swarm_render_spec of S. NOW is NULL if the status is unknown. */
json_t *swarm_service(json_t *spec, const Orlop__AppSpecAnswer *of, const Orlop__Service *s,
                      const Orlop__ServiceStatus *now, int64_t updated_unix_ms);
/* Renders T as a Swarm task. SERVICE is the result of swarm_service. */
json_t *swarm_task(const Orlop__TaskInfo *t, const json_t *service,
                   const struct docker_index *networks);
/* True if T matches its service's `Spec`. */
bool swarm_task_is_up_to_date(const Orlop__TaskInfo *t, const json_t *service);

#endif
