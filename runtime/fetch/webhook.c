// SPDX-License-Identifier: Apache-2.0
#include "runtime/fetch/webhook.h"

#include <errno.h>
#include <stdio.h>
#include <unistd.h>

#include "proto/base/fd.h"
#include "proto/ipc/webhook_protocol.h"
#include "proto/platform/helper.h"
#include "runtime/fetch/http.h"

static void post_once(struct http *h, const struct webhook_post *p, struct webhook_result *ret) {
    static struct fetch_response answer;
    const char *headers[WEBHOOK_HEADERS + 1] = {0};
    for (size_t i = 0; i < WEBHOOK_HEADERS && *p->headers[i]; i++) headers[i] = p->headers[i];
    const struct http_call call = {.url = p->url,
                                   .authorization = *p->authorization ? p->authorization : NULL,
                                   .method = "POST",
                                   .type = "application/json",
                                   .text = p->body,
                                   .size = strlen(p->body),
                                   .headers = headers,
                                   .stays = true};
    int r = http_request_with_redirects(h, &call, &answer, &ret->err);
    if (r == -EPROTO) /* replace the registry-specific advice */
        (void) err_say(&ret->err, r, "TLS handshake with %s failed", answer.host);
    if (r < 0) return;
    ret->status = (int32_t) answer.status;
    /* Discord's Retry-After is in milliseconds unless the URL names API version 8 or later. Its other header is always
     * in seconds. */
    const bool has_reset_time = answer.status == 429 && answer.reset_after_s;
    ret->retry_after_s = has_reset_time ? answer.reset_after_s : answer.retry_after_s;
}

/* CA is the descriptor of a PEM file, or -1. */
static int open_confined_client(const char *url, int ca, webhook_confine confine, struct http **ret,
                                struct err *err) {
    static struct http_options options;
    static char ca_pem[WEBHOOK_CA_MAX + 1];
    if (ca >= 0 && pread(ca, ca_pem, WEBHOOK_CA_MAX, 0) < 0)
        return err_set(err, -errno, "cannot read the CA certificate");
    if (ca >= 0) options.ca_pem = ca_pem;
    struct fetch_endpoint to = {0};
    int len;
    const char *host = webhook_host(url, &len);
    (void) snprintf(to.host, sizeof to.host, "%.*s", len, host);
    memcpy(options.host, to.host, sizeof options.host);
    options.patience = fetch_retry_default;
    options.patience.connect_ms = options.patience.small_ms = WEBHOOK_ANSWER_MS;
    int r = confine(&to, 1, &options.trust, err);
    if (r == 0 && (r = http_new(&options, ret)) < 0) return err_set(err, r, "libcurl");
    return r;
}

int webhook_serve(int control, webhook_confine confine) {
    static struct webhook_post post;
    struct http *h = NULL;
    int ca, r = 0;
    while (r == 0 && helper_recv(control, &post, sizeof post, &ca) > 0) {
        struct webhook_result result = {0};
        if (!h) r = open_confined_client(post.url, ca, confine, &h, &result.err);
        fd_close(&ca);
        if (r == 0) post_once(h, &post, &result);
        if (helper_send(control, &result, sizeof result, -1) < 0) r = -EPIPE;
    }
    http_free(h);
    return r < 0;
}
