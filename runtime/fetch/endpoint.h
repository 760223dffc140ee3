// SPDX-License-Identifier: Apache-2.0
/* Resolves a registry to endpoints, and restricts the addresses that may be contacted. The functions are pure.
 * Mirrors come first, in order. A mirror with a repository prefix, such as a Harbor project, includes the API path:
 * https://harbor.lan/v2/proxy. docker.io maps to registry-1.docker.io. Registries use HTTPS; insecure ones skip
 * certificate verification and fall back to HTTP. */
#ifndef ORLOP_FETCH_ENDPOINT_H
#define ORLOP_FETCH_ENDPOINT_H

#include <stddef.h>
#include <sys/socket.h>

#include "proto/base/err.h"
#include "proto/base/str.h"
#include "runtime/image/fetch_protocol.h"

enum { FETCH_ENDPOINTS_MAX = 16, FETCH_HOST_MAX = 256 };

struct fetch_mirror_login {
    char host[FETCH_HOST_MAX];
    struct fetch_login login;
};

/* The node's registry settings (settings.h). */
struct fetch_settings {
    struct strv mirrors;  /* "https://mirror.example" */
    struct strv mirrored; /* the registry of each mirror */
    struct strv insecure; /* "host:port", "host", "10.0.0.0/8" */
    struct strv shared;   /* hosts whose credentials on this node also serve tenants */
    struct fetch_mirror_login *logins;
    size_t n_logins;
};

struct fetch_endpoint {
    char url[FETCH_HOST_MAX + 8];    /* without a trailing "/" */
    char host[FETCH_HOST_MAX];       /* with its port, as written */
    char below[FETCH_HOST_MAX];      /* repository prefix such as "proxy/", or "" */
    const struct fetch_login *login; /* mirror credentials from the settings, or NULL */
    bool mirror;                     /* on a miss, try the next endpoint */
    bool insecure;
    bool withheld; /* use neither the node's login nor its client certificate */
    bool named;    /* configured by the node's administrator */
};

/* Lists the endpoints of REGISTRY ("docker.io" or "host:port") and returns their count. */
size_t fetch_endpoints(const struct fetch_settings *s, const char *registry,
                       struct fetch_endpoint ret[static FETCH_ENDPOINTS_MAX]);

/* For a tenant's request: removes the node's credentials from the N endpoints, unless they are shared. */
void fetch_withhold_credentials(const struct fetch_settings *s, struct fetch_endpoint *e, size_t n);

/* HOST with or without a port: "localhost", 127.0.0.0/8, [::1]. */
bool fetch_is_loopback(const char *host);

/* SSRF protection: the addresses allowed for hosts that the administrator has not configured. Link-local addresses,
 * used by cloud metadata services, are never allowed. */
enum fetch_reach {
    FETCH_INTERNET, /* for tenants: public addresses only */
    FETCH_NETWORK,  /* for redirects: no node-local addresses */
    FETCH_MACHINE,  /* for a registry that is itself on this node */
};
bool fetch_may_connect(const struct sockaddr *a, enum fetch_reach reach);

#endif
