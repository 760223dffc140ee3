// SPDX-License-Identifier: Apache-2.0
/* `pre_start`. Step N of a service becomes the one-shot service SERVICE-pre_start-N of the manifest, and the next step
 * or the service depends on its completion. The Compose model, which `config` prints, has no such services. */
#ifndef ORLOP_CLI_COMPOSE_PRE_START_H
#define ORLOP_CLI_COMPOSE_PRE_START_H

#include "compose.h"

#define PRE_START_INFIX "-pre_start-"

struct cf_node;

/* Adds the names of the steps of SERVICES, a mapping or NULL. */
must_use int cf_pre_start_names(const struct cf_node *services, struct strv *ret);

/* Whether NAME has the form of a step of one of SERVICES. */
bool pre_start_is_step(const char *name, const struct strv *services);
/* Adds the steps of those services of APP that SERVICES names. */
must_use int pre_start_add_to_selection(const Orlop__App *app, struct strv *services);
/* The service whose image S inherits as a step, or NULL. */
const Orlop__Service *pre_start_image_owner(const Orlop__App *app, const Orlop__Service *s);
/* Like compose_pull_of, for any service of APP: a step has the policy of its service. */
struct compose_pull pre_start_pull_policy(const struct compose_project *p, const Orlop__App *app,
                                          const Orlop__Service *s);
/* Makes SERVICE independent of its steps. */
void pre_start_drop_dependencies(const Orlop__App *app, Orlop__Service *service);

#endif
