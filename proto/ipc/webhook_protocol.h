// SPDX-License-Identifier: Apache-2.0
/* Protocol between the scheduler and its `orlop-fetch webhook` helper, which must be of the same build.
 * Descriptor 3 is a SOCK_SEQPACKET socket. Each webhook_post, always for the same URL, gets one webhook_result,
 * until the scheduler closes the socket. The URL is secret and passed only this way. The signing key stays in the
 * scheduler. The first post may come with the descriptor of a PEM file, whose CAs then replace the system's. */
#ifndef ORLOP_PROTO_IPC_WEBHOOK_PROTOCOL_H
#define ORLOP_PROTO_IPC_WEBHOOK_PROTOCOL_H

#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "proto/base/err.h"

enum {
    WEBHOOK_URL_MAX = 2048,
    WEBHOOK_BODY_MAX = 8192,
    WEBHOOK_HEADERS = 3,
    WEBHOOK_AUTHORIZATION_MAX = 1024,
    WEBHOOK_CA_MAX = 32 << 10,
    WEBHOOK_ANSWER_MS = 15000, /* response timeout */
};

struct webhook_post {
    char url[WEBHOOK_URL_MAX];
    char headers[WEBHOOK_HEADERS][128];            /* the first empty one ends them */
    char authorization[WEBHOOK_AUTHORIZATION_MAX]; /* that header's value; "": none */
    char body[WEBHOOK_BODY_MAX];
};

struct webhook_result {
    int32_t status; /* HTTP status; 0: no response, see ERR */
    int64_t retry_after_s;
    struct err err;
};

/* Locates "host:port" in URL, which must have a scheme. */
static inline const char *webhook_host(const char *url, int *ret_len) {
    const char *host = url + strcspn(url, ":") + strlen("://");
    size_t n = strcspn(host, "/?#");
    const char *login = memrchr(host, '@', n);
    *ret_len = (int) (login ? host + n - login - 1 : (ptrdiff_t) n);
    return login ? login + 1 : host;
}

#endif
