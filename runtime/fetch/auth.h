// SPDX-License-Identifier: Apache-2.0
/* Registry authentication: anonymous at first, then Basic or Bearer. After a 401 the caller runs auth_renew; of
 * concurrent callers, only one requests a token. If the credentials are rejected, it retries once anonymously, as
 * the image may be public. Thread-safe; the lock is held during a token request. */
#ifndef ORLOP_FETCH_AUTH_H
#define ORLOP_FETCH_AUTH_H

#include <pthread.h>

#include "runtime/fetch/http.h"
#include "runtime/image/fetch_protocol.h"

struct auth {
    pthread_mutex_t mutex;
    const struct fetch_login *login; /* NULL: none */
    const char *repository;
    const char *from; /* another repository that the token must read, or NULL */
    char *value;      /* Authorization header, or NULL */
    unsigned number;  /* generation of VALUE */
    bool login_refused;
    bool push;     /* the token needs write access */
    bool in_clear; /* credentials may be sent unencrypted */
};

void auth_init(struct auth *a, const struct fetch_login *login, const char *repository,
               bool in_clear);
void auth_fini(struct auth *a);

/* The header's value, mem_free; *ret is NULL when there is none. */
must_use int auth_copy_header_value(struct auth *a, char **ret, unsigned *ret_number);

/* Handles REFUSED, a 401 response to generation NUMBER. 0: retry with the new value. -EACCES: nothing is left to
 * try. Other errors may be transient: the token request failed, and *ret is its response. */
must_use int auth_renew(struct auth *a, struct http *h, const struct fetch_response *refused,
                        unsigned number, struct fetch_response *ret, struct err *err);

/* Extracts the token from a token server's response. Free it with mem_free. -EBADMSG. */
must_use int auth_parse_token_response(const char *text, size_t n, char **ret, struct err *err);

#endif
