// SPDX-License-Identifier: Apache-2.0
/* cli/http/services.h - all services of the cluster, as Swarm's part of the API begins with them.
 *
 * Thread   [loop].
 */
#ifndef ORLOP_CLI_HTTP_SERVICES_H
#define ORLOP_CLI_HTTP_SERVICES_H

#include "call.h"

struct swarm_service {
    const Orlop__AppSpecAnswer *of;
    Orlop__Service *def;
    const Orlop__ServiceStatus *now;  /* NULL: it has come or gone while we asked */
    const Orlop__AppSpecAnswer *back; /* to which its update was rolled back; NULL: it was not */
    int64_t updated_unix_ms;
    json_t *shown;
};

struct services {
    struct swarm_service *all;
    size_t n;
    json_t *filters; /* a handler's, and freed with the rest */
    void *data;      /* a handler's */
    struct app_asked *apps;
    const Orlop__AppListAnswer *app_list;
    const Orlop__TaskListAnswer *tasks;
    void (*then)(struct call *c);
};

/* It is C's `data`, and lives as the answers do. */
struct services *services_begin(struct call *c);
void services_gather(struct call *c, void (*then)(struct call *c));
/* By its name, its id, or the beginning of that. NULL: none. */
struct swarm_service *services_find(const struct services *s, const char *name);
/* The one that the path names. NULL: it is answered. */
struct swarm_service *services_find_named(struct call *c);

#endif
