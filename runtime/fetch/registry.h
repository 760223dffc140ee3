// SPDX-License-Identifier: Apache-2.0
/* Registry client for one image: endpoint failover, authentication and retries. Threads share struct registry; each
 * has its own struct registry_conn with its own connections. */
#ifndef ORLOP_FETCH_REGISTRY_H
#define ORLOP_FETCH_REGISTRY_H

#include <stdatomic.h>

#include "runtime/fetch/auth.h"
#include "runtime/fetch/endpoint.h"
#include "runtime/fetch/trust.h"

struct registry {
    const struct fetch_image *image;
    struct fetch_endpoint endpoints[FETCH_ENDPOINTS_MAX];
    struct auth auth[FETCH_ENDPOINTS_MAX];
    char repository[FETCH_ENDPOINTS_MAX][2 * FETCH_HOST_MAX]; /* repository name at each endpoint */
    size_t n;
    atomic_size_t at; /* first endpoint to try; earlier ones did not respond */
    atomic_bool
        spoke[FETCH_ENDPOINTS_MAX]; /* it has worked before, so a failure may be transient */
    struct fetch_retry patience;    /* timeouts and retry policy */
    struct fetch_trust trust;
    const char *ca_file; /* as in http_options */
    /* Reports why the transfer is stalled, or "" when it resumes. Called from any thread. */
    void (*waiting)(void *ctx, const char *why);
    void *ctx;
};

struct registry_conn {
    struct registry *registry;
    struct http_options options;
    struct http *http;
    struct fetch_response answer; /* to the last request */
    unsigned tries;               /* consecutive failures; the caller resets it on progress */
};

/* IMAGE is borrowed. Fill the endpoints with fetch_endpoints first. Mirrors are used only for pulls. */
void registry_init(struct registry *r, const struct fetch_image *image);
void registry_fini(struct registry *r);

must_use int registry_conn_init(struct registry_conn *l, struct registry *r);
void registry_conn_fini(struct registry_conn *l);

/* GET or HEAD /v2/REPOSITORY/WHAT; sets the url and authorization of CALL. Returns 0 for status 200 or 206. After an
 * error, registry_wait_before_retry decides whether to retry. */
must_use int registry_request_with_fallback(struct registry_conn *l, const char *what,
                                            struct http_call *call, struct err *err);

/* Finds the endpoint for pushes and verifies the credentials. */
must_use int registry_ping(struct registry_conn *l, struct err *err);
/* Sends CALL to URL, absolute or relative to that endpoint's /v2/REPOSITORY/. Returns 0 for any HTTP status. */
must_use int registry_send_to_current_endpoint(struct registry_conn *l, const char *url,
                                               struct http_call *call, struct err *err);

/* Given the last failure, sleeps and returns 0 if the caller should retry; otherwise returns CODE. */
must_use int registry_wait_before_retry(struct registry_conn *l, int code, const struct err *err);

#endif
