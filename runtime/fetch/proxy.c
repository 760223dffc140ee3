// SPDX-License-Identifier: Apache-2.0
#include "runtime/fetch/proxy.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "proto/base/str.h"
#include "runtime/fetch/address.h"
#include "runtime/fetch/endpoint.h"

static bool has_name(const char *one, const char *host) {
    size_t n = strlen(host);
    if (str_starts(one, "*.")) one++;
    bool below = *one == '.';
    size_t want = strlen(one);
    if (!below && strcasecmp(one, host) == 0) return true;
    return want && n > want && strcasecmp(host + n - want, one) == 0 &&
           (below || host[n - want - 1] == '.');
}

/* What is behind the last colon, unless ONE is an address with more of them; NULL: it has none. */
static char *port_of(char *one) {
    char *colon = strrchr(one, ':');
    bool port = colon && (strchr(one, ':') == colon || colon[-1] == ']');
    return port ? colon : NULL;
}

static bool goes_direct(char *one, const char *host, const char *port) {
    char *colon = port_of(one);
    if (str_eq(one, "*")) return true;
    if (colon && !str_eq(colon + 1, port)) return false;
    if (colon) *colon = 0;
    int there = fetch_network_has(one, host);
    return there < 0 ? has_name(one, host) : there;
}

bool fetch_goes_direct(const char *list, const char *host, const char *port) {
    static const char between[] = ", \t\r\n";
    for (const char *at = list ? list : ""; *(at += strspn(at, between));) {
        char one[FETCH_HOST_MAX];
        size_t n = strcspn(at, between);
        (void) snprintf(one, sizeof one, "%.*s", (int) n, at);
        if (n < sizeof one && goes_direct(one, host, port)) return true;
        at += n;
    }
    return false;
}
