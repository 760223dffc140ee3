// SPDX-License-Identifier: Apache-2.0
#include "runtime/fetch/proxy.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "proto/base/str.h"
#include "runtime/fetch/address.h"
#include "runtime/fetch/endpoint.h"

static bool domain_matches(const char *entry, const char *host) {
    size_t n = strlen(host);
    if (str_starts(entry, "*.")) entry++;
    bool below = *entry == '.';
    size_t want = strlen(entry);
    if (!below && strcasecmp(entry, host) == 0) return true;
    return want && n > want && strcasecmp(host + n - want, entry) == 0 &&
           (below || host[n - want - 1] == '.');
}

/* Returns the colon before ENTRY's port, or NULL. A bare IPv6 address has no port. */
static char *find_port_separator(char *entry) {
    char *colon = strrchr(entry, ':');
    bool port = colon && (strchr(entry, ':') == colon || colon[-1] == ']');
    return port ? colon : NULL;
}

static bool no_proxy_entry_matches(char *entry, const char *host, const char *port) {
    char *colon = find_port_separator(entry);
    if (str_eq(entry, "*")) return true;
    if (colon && !str_eq(colon + 1, port)) return false;
    if (colon) *colon = 0;
    int there = fetch_cidr_contains_host(entry, host);
    return there < 0 ? domain_matches(entry, host) : there;
}

bool fetch_no_proxy_matches(const char *list, const char *host, const char *port) {
    static const char between[] = ", \t\r\n";
    for (const char *at = list ? list : ""; *(at += strspn(at, between));) {
        char entry[FETCH_HOST_MAX];
        size_t n = strcspn(at, between);
        (void) snprintf(entry, sizeof entry, "%.*s", (int) n, at);
        if (n < sizeof entry && no_proxy_entry_matches(entry, host, port)) return true;
        at += n;
    }
    return false;
}
