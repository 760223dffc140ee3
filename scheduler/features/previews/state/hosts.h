// SPDX-License-Identifier: Apache-2.0
/* The host names of a preview: APP.DOMAIN, and APP--SUFFIX.DOMAIN for further hosts. Each is one label below the domain, so
 * one wildcard certificate covers all previews. No I/O. */
#ifndef ORLOP_SCHEDULER_FEATURES_PREVIEWS_STATE_HOSTS_H
#define ORLOP_SCHEDULER_FEATURES_PREVIEWS_STATE_HOSTS_H

#include "scheduler/state/state.h"

enum {
    PREVIEW_APP_MAX = 54,     /* leaves room for a suffix in a DNS label */
    PREVIEW_DOMAIN_MAX = 189, /* leaves room for a label in a host name */
    PREVIEW_HOST_MAX = 256,
    PREVIEW_URL_MAX = PREVIEW_HOST_MAX + 16,
};

char *preview_main_host(const char *app, const char *domain, char ret[static PREVIEW_HOST_MAX]);
/* The name that replaces HOST, a further host of MANIFEST. */
char *preview_further_host(const Orlop__App *manifest, const char *host, const char *domain,
                           char ret[static PREVIEW_HOST_MAX]);
bool preview_owns_host(const char *app, const char *domain, const char *host);

/* The first host of MANIFEST that does not just redirect; otherwise its first host, or NULL. */
const char *preview_first_host(const Orlop__App *manifest);
/* A route of MANIFEST for HOST, or NULL. */
const Orlop__Route *preview_find_route(const Orlop__App *manifest, const char *host);

/* Where the preview APP serves. "" if it has no route yet, or is not a preview. */
const char *previews_url(const struct state *s, const char *app, char ret[static PREVIEW_URL_MAX]);

#endif
