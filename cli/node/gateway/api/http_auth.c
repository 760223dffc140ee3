// SPDX-License-Identifier: Apache-2.0
#include "http_auth.h"

#include <errno.h>
#include <strings.h>

#include "proto/base/mem.h"
#include "proto/base/str.h"

enum { WORD_MAX = 128 };

bool http_auth_is_loopback(const char *host) {
    static const char *const names[] = {"127.0.0.1", "localhost", "[::1]"};
    for (size_t i = 0; host && i < array_len(names); i++) {
        size_t n = strlen(names[i]);
        uint32_t port;
        if (strncasecmp(host, names[i], n) != 0) continue;
        return !host[n] || (host[n] == ':' && str_to_u32(host + n + 1, UINT16_MAX, &port) == 0);
    }
    return false;
}

bool http_auth_same_origin(const struct http_auth_headers *h, bool secure) {
    const char *scheme = secure ? "https://" : "http://";
    if (h->site && !str_eq(h->site, "same-origin") && !str_eq(h->site, "none")) return false;
    if (!h->origin) return true;
    return h->host && str_starts(h->origin, scheme) &&
           strcasecmp(h->origin + strlen(scheme), h->host) == 0;
}

/* Finds the first item of LIST that starts with PREFIX and returns the rest of it, truncated to fit
 * RET. Returns NULL if there is none. */
static const char *find_prefixed_value(const char *list, const char *prefix,
                                       char ret[static WORD_MAX]) {
    size_t skip = strlen(prefix);
    for (size_t n; list && *(list += strspn(list, ", \t")); list += n) {
        n = strcspn(list, ", \t");
        if (n < skip || strncasecmp(list, prefix, skip) != 0) continue;
        snprintf(ret, WORD_MAX, "%.*s", (int) (n - skip), list + skip);
        return ret;
    }
    return NULL;
}

bool http_auth_list_contains(const char *list, const char *word) {
    for (size_t n; list && *(list += strspn(list, ", \t")); list += n) {
        n = strcspn(list, ", \t");
        if (n == strlen(word) && strncasecmp(list, word, n) == 0) return true;
    }
    return false;
}

/* Strips surrounding whitespace (RFC 9110, 5.5 and 11.4). */
static const char *trim(const char *text, char ret[static WORD_MAX]) {
    text += strspn(text, " ");
    size_t n = strlen(text);
    while (n && strchr(" \t", text[n - 1])) n--;
    snprintf(ret, WORD_MAX, "%.*s", (int) n, text);
    return ret;
}

int http_auth_read_bearer(const struct http_auth_headers *h,
                          uint8_t ret_secret[static TOKEN_SECRET_LEN],
                          char ret_tenant[static TENANT_NAME_MAX], struct err *err) {
    static const char scheme[] = "Bearer ";
    char words[2][WORD_MAX];
    bool in_header = h->authorization && strncasecmp(h->authorization, scheme, strlen(scheme)) == 0;
    const char *token = in_header ? trim(h->authorization + strlen(scheme), words[0])
                                  : find_prefixed_value(h->protocols, "bearer.", words[0]);
    const char *tenant =
        h->tenant ? h->tenant : find_prefixed_value(h->protocols, "tenant.", words[1]);
    if (!token) return err_say(err, -ENOKEY, "missing header 'Authorization: Bearer TOKEN'");
    if (token_api_parse(token, ret_secret) < 0)
        return err_say(err, -ENOKEY,
                       "invalid API token: create one with 'orlop token create --api'");
    if (tenant && (strlen(tenant) >= TENANT_NAME_MAX || !str_is_utf8(tenant, strlen(tenant))))
        return err_say(err, -EINVAL, "invalid tenant name");
    snprintf(ret_tenant, TENANT_NAME_MAX, "%s", tenant ? tenant : "");
    return 0;
}
