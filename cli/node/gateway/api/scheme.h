// SPDX-License-Identifier: Apache-2.0
/* Whether this worker's clients use HTTPS. It is the same for all its requests. */
#ifndef ORLOP_CLI_GATEWAY_API_SCHEME_H
#define ORLOP_CLI_GATEWAY_API_SCHEME_H

/* LISTENER is the worker's socket. PROXIED: a route ends TLS in front of it. */
void scheme_init(int listener, bool proxied);
bool scheme_is_secure(void);

static inline const char *scheme_name(void) {
    return scheme_is_secure() ? "https" : "http";
}

#endif
