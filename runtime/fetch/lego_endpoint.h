// SPDX-License-Identifier: Apache-2.0
/* An ACME endpoint on the loopback address that passes one DNS challenge to lego (lego.h says why).
 * lego publishes the record, waits until it is visible, and requests validation. The authorization stays pending while
 * the real CA validates. Then it is reported as deactivated, so lego removes the record and exits.
 * The responses contain no secret, so signatures are not checked. The endpoint lives until the process exits. */
#ifndef ORLOP_RUNTIME_FETCH_LEGO_ENDPOINT_H
#define ORLOP_RUNTIME_FETCH_LEGO_ENDPOINT_H

#include "proto/base/err.h"

#define LEGO_ENDPOINT_PEM "endpoint.pem" /* its certificate, in the working directory */

struct lego_endpoint {
    /* Set by the caller. */
    const char *host, *token; /* validated: they need no JSON escaping */
    int validated;            /* becomes readable when the record is no longer needed */

    bool published; /* lego has requested validation */
    char url[32];
    unsigned port;
    int listener;
    struct ssl_ctx_st *tls;
};

must_use int lego_endpoint_open(struct lego_endpoint *e, struct err *err);
/* Waits for one request and responds to it. Returns false once the pidfd LEGO reports an exit. */
bool lego_endpoint_serve_one_request(struct lego_endpoint *e, int lego);

#endif
