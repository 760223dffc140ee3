// SPDX-License-Identifier: Apache-2.0
/* runtime/fetch/endpoint.h - where the images of a registry are to be had, and whom one may ask on the way.
 *
 *   docker.io        registry-1.docker.io
 *   an insecure one  HTTPS without a look at the certificate, then plain HTTP
 *   any other        HTTPS
 *
 * The registry's mirrors come before, in order. One that has others' images below a name of its own, as Harbor's
 * projects, is written with the API's path: https://harbor.lan/v2/proxy.
 *
 * Thread   [any]. Pure.
 */
#ifndef ORLOP_FETCH_ENDPOINT_H
#define ORLOP_FETCH_ENDPOINT_H

#include <stdbool.h>
#include <stddef.h>
#include <sys/socket.h>

#include "runtime/base/err.h"
#include "runtime/base/str.h"
#include "runtime/image/fetch_protocol.h"

enum { FETCH_ENDPOINTS_MAX = 16, FETCH_HOST_MAX = 256 };

struct fetch_mirror_login {
    char host[FETCH_HOST_MAX];
    struct fetch_login login;
};

/* Of the file that names mirrors and insecure registries (settings.h). */
struct fetch_settings {
    struct strv mirrors;  /* "https://mirror.example": ... */
    struct strv mirrored; /* ... of which registry, one for each */
    struct strv insecure; /* "host:port", "host", "10.0.0.0/8" */
    struct fetch_mirror_login *logins;
    size_t n_logins;
};

struct fetch_endpoint {
    char url[FETCH_HOST_MAX + 8]; /* without "/" behind it */
    char host[FETCH_HOST_MAX];    /* with its port, as written */
    char below
        [FETCH_HOST_MAX]; /* "proxy/": repositories are there below it; "": as they are called */
    const struct fetch_login *login; /* a mirror's, of the settings; NULL: none */
    bool mirror;                     /* the next one has what it lacks */
    bool insecure;
    bool named; /* by the settings: the machine's own people want it asked */
};

/* How many there are for REGISTRY, "docker.io" or "host:port". */
size_t fetch_endpoints(const struct fetch_settings *s, const char *registry,
                       struct fetch_endpoint ret[static FETCH_ENDPOINTS_MAX]);

/* HOST with or without a port: "localhost", 127.0.0.0/8, [::1]. */
bool fetch_is_loopback(const char *host);

/* How far requests may go that the machine's own people have not asked for. Never to link-local addresses, where clouds
 * keep their secrets. */
enum fetch_reach {
    FETCH_INTERNET, /* of a tenant: no private network */
    FETCH_NETWORK,  /* a registry sends us on: not into what only this machine reaches */
    FETCH_MACHINE,  /* one that is there itself */
};
bool fetch_may_connect(const struct sockaddr *a, enum fetch_reach reach);

#endif
