// SPDX-License-Identifier: Apache-2.0
/* runtime/fetch/auth.h - what a registry is shown: nothing, a login as it is, or a token made of it.
 *
 * Role     begins with nothing. Whoever gets a 401 calls auth_renew, and one of all that do so at once asks
 *          for a token. A login that is refused there is left out once: it may have run out, and the image
 *          be public.
 * Thread   [any]: it has a lock, held while a token is asked for.
 */
#ifndef ORLOP_FETCH_AUTH_H
#define ORLOP_FETCH_AUTH_H

#include <pthread.h>

#include "runtime/fetch/http.h"
#include "runtime/image/fetch_protocol.h"

struct auth {
    pthread_mutex_t mutex;
    const struct fetch_login *login; /* NULL: none */
    const char *repository;
    const char *from; /* a token has to be good for reading that, too; NULL: none */
    char *value;      /* of the header; NULL: none */
    unsigned number;  /* of VALUE: each new one has the next */
    bool login_refused;
    bool push;     /* a token has to be good for writing, too */
    bool in_clear; /* the login may go where others can read it */
};

void auth_init(struct auth *a, const struct fetch_login *login, const char *repository,
               bool in_clear);
void auth_fini(struct auth *a);

/* The header's value, mem_free; *ret is NULL when there is none. */
must_use int auth_value(struct auth *a, char **ret, unsigned *ret_number);

/* REFUSED was a 401 to the value NUMBER. 0: there is another one to try. -EACCES: there is none, REFUSED says
 * why. Others: the token could not be had, and *ret is what its server answered: that may pass. */
must_use int auth_renew(struct auth *a, struct http *h, const struct http_answer *refused,
                        unsigned number, struct http_answer *ret, struct err *err);

/* The token in an answer of a token server, mem_free. -EBADMSG. */
must_use int auth_read_token(const char *text, size_t n, char **ret, struct err *err);

#endif
