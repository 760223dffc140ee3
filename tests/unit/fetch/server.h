// SPDX-License-Identifier: Apache-2.0
/* tests/unit/fetch/server.h - a registry of a script: to each request the first reply that is for it.
 *
 * Thread   its own, for one connection after the other. What it was asked can be read once it is stopped.
 */
#ifndef ORLOP_TESTS_FETCH_SERVER_H
#define ORLOP_TESTS_FETCH_SERVER_H

#include <pthread.h>
#include <stddef.h>

#include "proto/base/buf.h"

struct reply {
    const char *to;      /* how the request begins: "GET /v2/" */
    const char *with;    /* what must be in it; NULL: anything */
    const char *without; /* what must not */
    const char *head;    /* status and headers, "\r\n" behind each; "@": "HOST:PORT", "#": "PORT" */
    const char *body;    /* NULL: none */
    size_t size;         /* of BODY; 0: it is a string */
    unsigned times;      /* it is given; 0: always */
    enum {
        ALL,
        HALF,
        ENDLESS,
        STALL,
        LATE,
        SILENT,
        GONE
    } how; /* HALF of the body; then it hangs up, goes on, is silent; LATE: 3 s of work come first; SILENT: no
            * answer at all; GONE: it hangs up instead */
};

struct server {
    const struct reply *script; /* ends with a `to` of NULL */
    unsigned *given;
    char host[32]; /* "127.0.0.1:PORT" */
    int listener, stop[2];
    pthread_t thread;
    struct buf asked; /* all requests */
};

void server_start(struct server *s, const struct reply *script);
void server_start_at(struct server *s, const struct reply *script, const char *address);
void server_stop(struct server *s); /* no more requests; `asked` stays */
void server_free(struct server *s);
size_t server_count(const struct server *s, const char *what); /* how often it is in `asked` */

#endif
