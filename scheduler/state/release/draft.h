// SPDX-License-Identifier: Apache-2.0
/* A manifest that is being assembled from parts of several revisions of an app. Pure. */
#ifndef ORLOP_SCHEDULER_STATE_RELEASE_DRAFT_H
#define ORLOP_SCHEDULER_STATE_RELEASE_DRAFT_H

#include "scheduler/state/spec.h"

/* Messages by name. Services are copies in `arena` and may be edited; the rest is borrowed. */
struct draft {
    struct arena *arena;
    const Orlop__App *origin;
    struct map services, networks, volumes, secrets, configs;
    bool no_memory;
};

/* Starts with the contents of APP. Always call draft_finish(). */
void draft_init(struct draft *d, const Orlop__App *app, struct arena *arena);
/* Makes dependencies on missing services optional, and frees the maps. The result is not validated. -ENOMEM. */
must_use int draft_finish(struct draft *d, Orlop__App *ret);

/* TO is a map of D. An entry that is replaced keeps its position. MESSAGE may be NULL. */
void draft_put(struct draft *d, struct map *to, const char *name, const void *message);
/* Returns the copy; NULL: out of memory. */
Orlop__Service *draft_put_service(struct draft *d, const Orlop__Service *def);
/* The same for a service of another revision, FROM. It keeps its versions of secrets and configs, and D gains the
 * networks and volumes that it lacks for it. */
Orlop__Service *draft_import_service(struct draft *d, const struct spec *from,
                                     const Orlop__Service *def);
/* Adds the networks, volumes, secrets and configs of APP that D lacks. */
void draft_add_definitions(struct draft *d, const Orlop__App *app);

/* Puts the networks of P into D, and attaches the services that P has as P does. */
void draft_use_networks(struct draft *d, const struct spec *p);

/* Whether two protobuf messages, which may be NULL, are equal. */
bool draft_messages_equal(const void *a, const void *b);
/* Whether two services need the same published port, container name or static address. */
bool draft_services_collide(const Orlop__Service *a, const Orlop__Service *b);
/* Whether SERVICE begins, in AFTER, to write to a volume or host path that OWNER wrote to in BEFORE. */
bool draft_takes_over_writable_mount(const struct spec *before, const Orlop__Service *owner,
                                     const struct spec *after, const char *service);
/* DEF's route for the host and path of R, or NULL. */
const Orlop__Route *draft_find_route(const Orlop__Service *def, const Orlop__Route *r);
bool draft_services_share_route(const Orlop__Service *a, const Orlop__Service *b);
bool draft_routes_to_port(const Orlop__Service *def, uint32_t port);
/* Removes the routes of OWNER from the other services. */
void draft_claim_routes(struct draft *d, const Orlop__Service *owner);

#endif
