// SPDX-License-Identifier: Apache-2.0
/* The parts of the conversion of Traefik's labels to routes (manifest_traefik.c). See deploy/manual/reference/traefik.md. */
#ifndef ORLOP_CLI_COMPOSE_TRAEFIK_LABELS_H
#define ORLOP_CLI_COMPOSE_TRAEFIK_LABELS_H

#include "manifest.h"
#include "proto/validate/route.h"

/* --- traefik_labels.c --- */

/* Keys and names are in lower case, and values are the labels' nodes. */
struct traefik_labels {
    struct cf_node *routers, *services, *middlewares; /* name -> rest of the key -> value */
    struct cf_node *other;                            /* key after "traefik." -> value */
    size_t n;
};

void traefik_read_labels(struct compose_project *c, const struct cf_node *service,
                         struct traefik_labels *ret);
/* The labels of a middleware that any service of the app defines. NULL if none does; empty if two disagree. */
const struct cf_node *traefik_find_middleware(struct cf_manifest *m, const char *name);
/* A label that is missing (NULL) is neither true nor false. */
bool traefik_is_true(const struct cf_node *label);
bool traefik_is_false(const struct cf_node *label);
/* Removes and returns the first item of the comma-separated *LIST, which may be NULL. NULL at its end. */
const char *traefik_next_item(struct compose_project *c, const char **list);
/* The name in a reference such as "Auth@docker". */
const char *traefik_normalize_name(struct compose_project *c, const char *reference);

/* --- traefik_middlewares.c --- */

/* The effect of a router's middlewares. */
struct traefik_effect {
    const char *problem; /* what cannot be translated, or NULL */
    Orlop__RouteOptions options;
    Orlop__Route__Http http; /* SERVE, or the redirect to HTTPS */
};

/* Translates the middlewares that the comma-separated LIST names. LIST may be NULL. */
void traefik_middlewares(struct cf_manifest *m, const char *list, struct traefik_effect *ret);

/* --- traefik_redirect.c --- */

enum traefik_redirect {
    TRAEFIK_REDIRECT_NONE,
    TRAEFIK_REDIRECT_FIXED,     /* to *ret_target */
    TRAEFIK_REDIRECT_KEEP_PATH, /* to *ret_target, followed by the request's path and query */
    TRAEFIK_REDIRECT_UNSUPPORTED,
};

/* What a redirectregex does with all URLs that start with ORIGIN, such as "https://example.org/". */
enum traefik_redirect traefik_redirect(struct compose_project *c, const char *regex,
                                       const char *replacement, const char *origin,
                                       const char **ret_target);

/* --- traefik_merge.c --- */

/* What one router does for one host, path and scheme. */
struct traefik_candidate {
    Orlop__Route *route;
    bool https;
    bool has_priority; /* a label sets it */
    int64_t priority;
};

struct traefik_candidates {
    struct traefik_candidate v[4 * ROUTES_OF_SERVICE_MAX];
    size_t n;
};

/* The route for the host and path of PLACE, which is the route of one of ALL. */
Orlop__Route *traefik_merge(struct cf_manifest *m, const struct traefik_candidates *all,
                            const Orlop__Route *place);

#endif
