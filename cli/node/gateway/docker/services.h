// SPDX-License-Identifier: Apache-2.0
/* Fetches all services of the cluster for the Swarm endpoints. Event loop only. */
#ifndef ORLOP_CLI_GATEWAY_DOCKER_SERVICES_H
#define ORLOP_CLI_GATEWAY_DOCKER_SERVICES_H

#include "cli/node/gateway/server/call.h"

struct swarm_service {
    const Orlop__AppSpecAnswer *of; /* its app's manifest */
    Orlop__Service *def;
    const Orlop__ServiceStatus *now;  /* NULL: created or removed during the fetch */
    const Orlop__AppSpecAnswer *back; /* the revision it was rolled back to, or NULL */
    int64_t updated_unix_ms;
    json_t *shown; /* the service in Docker's JSON format */
};

struct services {
    struct swarm_service *all;
    size_t n;
    json_t *filters; /* set by the handler; freed with this struct */
    void *data;      /* for the handler's own use */
    struct app_asked *apps;
    const Orlop__AppListAnswer *app_list;
    const Orlop__TaskListAnswer *tasks;
    const Orlop__NetworkListAnswer *task_networks;
    const Orlop__AppSpecAnswer *previous; /* set by services_fetch_previous_spec() */
    const struct swarm_service *previous_of;
    size_t previous_index; /* in previous_of->of->kept */
    void (*then)(struct call *c);
};

/* Allocates the state as C's `data`; it lives as long as C's responses. */
struct services *services_alloc_call_state(struct call *c);
void services_fetch_all(struct call *c, void (*then)(struct call *c));
/* Sets `previous` to the revision before ONE's newest, skipping those in which it failed. NULL: there is none. */
void services_fetch_previous_spec(struct call *c, const struct swarm_service *one,
                                  void (*then)(struct call *c));
/* The definition that Swarm's `Spec` shows. */
const Orlop__Service *services_effective_definition(const struct swarm_service *one);
/* Finds a service by name, ID or ID prefix; NULL if none matches. */
struct swarm_service *services_find(const struct services *s, const char *name);
/* Finds the service in the request path. NULL: a 404 was sent. */
struct swarm_service *services_find_or_404(struct call *c);

#endif
