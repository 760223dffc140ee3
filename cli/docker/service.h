// SPDX-License-Identifier: Apache-2.0
/* cli/docker/service.h - services and tasks as Swarm has them, and the way back.
 *
 * Role     every service of an app is one of Swarm's, and the app its stack. One that is made through Docker's API is an app
 *          of its own: its specification becomes a Compose file, as in create.h, and is shown so that it makes the same again.
 * Thread   [any]. Pure. JSON that is returned is a new reference.
 */
#ifndef ORLOP_CLI_DOCKER_SERVICE_H
#define ORLOP_CLI_DOCKER_SERVICE_H

#include "api.pb-c.h"
#include "index.h"
#include "proto/arena.h"
#include "shape.h"

/* Of a service that is made so: a label of it, and the annotation that counts `ForceUpdate`, which replaces its tasks. */
#define SWARM_MADE "orlop.docker-service"
#define SWARM_FORCED "orlop.force-update"
#define SWARM_CREATED SWARM_MADE ".created" /* another label: milliseconds since 1970 */
#define SWARM_STACK "com.docker.stack.namespace"

enum { SWARM_ID_MAX = 26, SWARM_APP_MAX = 24 };

/* --- service_read.c --- */

extern const struct shape swarm_service_shape[];

/* The app of the service NAME: "service-1f0c9a2b". */
void swarm_app_name(const char *name, char ret[static SWARM_APP_MAX]);
/* SPEC is what the shape has read. *RET is in A, without the digest of its image. WARNINGS, a list: texts about what has no effect
 * are added. -EINVAL with a sentence that names the member. */
must_use int swarm_read_service(const json_t *spec, struct arena *a, Orlop__App **ret,
                                json_t *warnings, struct err *err);
/* Only the Compose file. NULL: ERR says why not. */
json_t *swarm_service_file(const json_t *spec, struct err *err);
/* Do both, as the shape has read them, say the same, but for how many replicas there are? */
bool swarm_only_scales(const json_t *before, const json_t *after);

/* --- service_sent.c --- */

/* PATH has dots between the names of members. */
json_t *swarm_get(const json_t *from, const char *path);     /* borrowed; NULL: none */
void swarm_put(json_t *to, const char *path, json_t *value); /* takes VALUE */
/* APP's one service, which was made of SPEC, gets the label SWARM_MADE; by which swarm_spec says what was sent. */
void swarm_keep_sent(Orlop__App *app, const json_t *spec, struct arena *a);
void swarm_add_sent(json_t *spec, const Orlop__Service *s);

/* --- service_show.c --- */

bool swarm_made(Orlop__KeyValue *const *service_labels, size_t n);
void swarm_service_id(const char *app, const char *service, char ret[static SWARM_ID_MAX]);
json_t *swarm_spec(const Orlop__App *app, const Orlop__Service *s);

/* --- service_state.c --- */

int64_t swarm_created_ms(const Orlop__Service *s); /* 0: that is not known */
/* SPEC is swarm_spec's, of S. NOW: NULL where nothing is known of it. */
json_t *swarm_service(json_t *spec, const Orlop__AppSpecAnswer *of, const Orlop__Service *s,
                      const Orlop__ServiceStatus *now, int64_t updated_unix_ms);
/* SERVICE is swarm_service's. */
json_t *swarm_task(const Orlop__TaskInfo *t, const json_t *service,
                   const struct docker_index *networks);
/* T is as its service's `Spec` says. */
bool swarm_is_up_to_date(const Orlop__TaskInfo *t, const json_t *service);

#endif
