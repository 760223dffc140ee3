// SPDX-License-Identifier: Apache-2.0
/* The rule for an OpenID Connect provider's URLs, which both the scheduler and orlop-fetch apply. */
#ifndef ORLOP_PROTO_VALIDATE_OIDC_URL_H
#define ORLOP_PROTO_VALIDATE_OIDC_URL_H

#include <string.h>

#include "proto/base/str.h"

enum { OIDC_URL_MAX = 1024 };

/* HTTPS, or HTTP to this machine. It has no user name or fragment, and nothing that would need to be escaped. */
static inline bool oidc_url_is_safe(const char *url) {
    const char *host = str_starts(url, "https://") ? url + strlen("https://") : NULL;
    const bool is_local =
        str_starts(url, "http://127.0.0.1:") || str_starts(url, "http://localhost:");
    if (is_local) host = url + strlen("http://");
    if (!host || !strcspn(host, "/?:") || memchr(host, '@', strcspn(host, "/?")) ||
        strlen(url) >= OIDC_URL_MAX)
        return false;

    for (const unsigned char *c = (const unsigned char *) url; *c; c++)
        if (*c <= ' ' || *c > '~' || strchr("\\#\"<>", *c)) return false;
    return true;
}

#endif
