// SPDX-License-Identifier: Apache-2.0
#include "runtime/fetch/endpoint.h"

#include <netinet/in.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "runtime/fetch/address.h"

enum { LOOPBACK_NET = 127, LINK_LOCAL_NET = 0xa9fe };

/* Strips the port. An IPv6 address keeps its brackets. */
static void strip_port(const char *host, char ret[static FETCH_HOST_MAX]) {
    const char *end = *host == '[' ? strchr(host, ']') : NULL;
    size_t n = end ? (size_t) (end - host) + 1 : strcspn(host, ":");
    (void) snprintf(ret, FETCH_HOST_MAX, "%.*s", (int) n, host);
}

bool fetch_is_loopback(const char *host) {
    char bare[FETCH_HOST_MAX];
    uint32_t addr;
    strip_port(host, bare);
    if (str_eq(bare, "localhost") || str_eq(bare, "[::1]")) return true;
    return str_to_ipv4(bare, &addr) == 0 && addr >> 24 == LOOPBACK_NET;
}

static bool is_insecure(const struct fetch_settings *s, const char *host) {
    char bare[FETCH_HOST_MAX];
    strip_port(host, bare);
    for (size_t i = 0; i < s->insecure.n; i++) {
        const char *one = s->insecure.v[i];
        if (strcasecmp(one, host) == 0 || strcasecmp(one, bare) == 0 ||
            fetch_cidr_contains_host(one, bare) > 0)
            return true;
    }
    return fetch_is_loopback(host);
}

/* Whether insecure-registries lists REGISTRY itself, and not only its network. */
static bool is_insecure_by_exact_name(const struct fetch_settings *s, const char *registry) {
    for (size_t i = 0; i < s->insecure.n; i++)
        if (strcasecmp(s->insecure.v[i], registry) == 0) return true;
    return false;
}

static void add_endpoint(struct fetch_endpoint *ret, size_t *n, const char *scheme,
                         const char *host, bool mirror, bool insecure) {
    if (*n == FETCH_ENDPOINTS_MAX || strlen(host) >= FETCH_HOST_MAX) return;
    struct fetch_endpoint *e = &ret[(*n)++];
    *e = (struct fetch_endpoint){.mirror = mirror, .insecure = insecure};
    (void) snprintf(e->url, sizeof e->url, "%s%s", scheme, host);
    (void) snprintf(e->host, sizeof e->host, "%s", host);
}

/* URL may end with "/v2" and a repository prefix. */
static void add_mirror(const struct fetch_settings *s, const char *url, struct fetch_endpoint *ret,
                       size_t *n) {
    const char *host = strstr(url, "://") + 3, *api = strstr(host + strcspn(host, "/"), "/v2");
    char bare[FETCH_HOST_MAX];
    if (api && api[3] && api[3] != '/') api = NULL;
    (void) snprintf(bare, sizeof bare, "%.*s", (int) strcspn(host, "/"), host);
    add_endpoint(ret, n, "", bare, true, is_insecure(s, bare));
    struct fetch_endpoint *e = &ret[*n - 1];
    (void) snprintf(e->url, sizeof e->url, "%.*s", (int) (api ? (size_t) (api - url) : strlen(url)),
                    url);
    if (api && api[3] && api[4]) (void) snprintf(e->below, sizeof e->below, "%s/", api + 4);
    for (size_t i = 0; i < s->n_logins; i++)
        if (strcasecmp(s->logins[i].host, bare) == 0) e->login = &s->logins[i].login;
}

size_t fetch_endpoints(const struct fetch_settings *s, const char *registry,
                       struct fetch_endpoint ret[static FETCH_ENDPOINTS_MAX]) {
    size_t n = 0;
    bool insecure = is_insecure(s, registry);
    for (size_t i = 0; i < s->mirrors.n && n < FETCH_ENDPOINTS_MAX - 2; i++)
        if (strcasecmp(s->mirrored.v[i], registry) == 0) add_mirror(s, s->mirrors.v[i], ret, &n);
    if (str_eq(registry, "docker.io")) {
        add_endpoint(ret, &n, "https://", "registry-1.docker.io", false, false);
        return n;
    }
    add_endpoint(ret, &n, "https://", registry, false, insecure);
    if (insecure) add_endpoint(ret, &n, "http://", registry, false, true);
    for (size_t i = 0; i < n; i++)
        ret[i].named = !ret[i].mirror && is_insecure_by_exact_name(s, registry);
    return n;
}

void fetch_withhold_credentials(const struct fetch_settings *s, struct fetch_endpoint *e,
                                size_t n) {
    for (size_t i = 0; i < n; i++) {
        e[i].withheld = true;
        for (size_t k = 0; k < s->shared.n; k++)
            if (strcasecmp(s->shared.v[k], e[i].host) == 0) e[i].withheld = false;
        if (e[i].withheld) e[i].login = NULL;
    }
}

static bool may_connect4(uint32_t addr, bool loopback) {
    if (addr >> 16 == LINK_LOCAL_NET) return false;
    return loopback || (addr >> 24 != LOOPBACK_NET && addr != 0);
}

bool fetch_may_connect(const struct sockaddr *a, enum fetch_reach reach) {
    struct sockaddr_in in;
    struct sockaddr_in6 in6;
    if (reach == FETCH_INTERNET) return fetch_is_public_address(a);
    a = fetch_unwrap_embedded_ipv4(a, &in);
    if (a->sa_family == AF_INET) {
        memcpy(&in, a, sizeof in);
        return may_connect4(ntohl(in.sin_addr.s_addr), reach == FETCH_MACHINE);
    }
    if (a->sa_family != AF_INET6) return false;
    memcpy(&in6, a, sizeof in6);
    if (IN6_IS_ADDR_LINKLOCAL(&in6.sin6_addr)) return false;
    return reach == FETCH_MACHINE ||
           !(IN6_IS_ADDR_LOOPBACK(&in6.sin6_addr) || IN6_IS_ADDR_UNSPECIFIED(&in6.sin6_addr));
}
