// SPDX-License-Identifier: Apache-2.0
/* proto/webhook_protocol.h - what a scheduler and its `orlop-fetch webhook` say to each other.
 *
 * Way      descriptor 3 is a SOCK_SEQPACKET socket. The scheduler sends a webhook_post, gets a webhook_result, and so on,
 *          always for one address. It hangs up when it has no more. Both are of one build.
 * Secrets  the address goes this way alone. The key of the signature stays with the scheduler.
 */
#ifndef ORLOP_PROTO_WEBHOOK_PROTOCOL_H
#define ORLOP_PROTO_WEBHOOK_PROTOCOL_H

#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "runtime/base/err.h"

enum {
    WEBHOOK_CONTROL = 3,
    WEBHOOK_URL_MAX = 2048,
    WEBHOOK_BODY_MAX = 8192,
    WEBHOOK_HEADERS = 3,
    WEBHOOK_ANSWER_MS = 15000, /* of a receiver */
};

struct webhook_post {
    char url[WEBHOOK_URL_MAX];
    char headers[WEBHOOK_HEADERS][128];
    char body[WEBHOOK_BODY_MAX];
};

struct webhook_result {
    int32_t status; /* of HTTP; 0: there was no answer, and ERR says why */
    int64_t retry_after_s;
    struct err err;
};

/* Where "host:port" is in URL, which has a scheme; *RET_LEN: how long. */
static inline const char *webhook_host(const char *url, int *ret_len) {
    const char *host = url + strcspn(url, ":") + strlen("://");
    size_t n = strcspn(host, "/?#");
    const char *login = memrchr(host, '@', n);
    *ret_len = (int) (login ? host + n - login - 1 : (ptrdiff_t) n);
    return login ? login + 1 : host;
}

#endif
