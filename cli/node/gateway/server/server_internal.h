// SPDX-License-Identifier: Apache-2.0
/* Internals of the HTTP server. Event loop only. */
#ifndef ORLOP_CLI_GATEWAY_SERVER_SERVER_INTERNAL_H
#define ORLOP_CLI_GATEWAY_SERVER_SERVER_INTERNAL_H

#include <microhttpd.h>

#include "proto/base/list.h"
#include "proto/base/timer.h"
#include "server.h"

struct http_server {
    struct MHD_Daemon *daemon;
    uv_poll_t traffic, hangup;
    uv_idle_t woken; /* runs the server in the next loop iteration */
    uv_loop_t *loop;
    struct timer timer, heads;     /* libmicrohttpd's timeout; polling of `unread` */
    int hangups;                   /* epoll descriptor for suspended and upgraded connections */
    int64_t rests, rests_until_ns; /* loop iterations to skip after a long run */
    const struct http_ops *ops;
    void *ctx;
    struct list requests;
    struct list unread;             /* requests whose client has not read the headers yet */
    size_t queued;                  /* unsent output of all requests, in bytes */
    size_t kept;                    /* memory charged to all requests, in bytes */
    struct timer late;              /* expires unauthenticated connections */
    struct list strangers, vouched; /* unauthenticated and authenticated http_peers, oldest first */
    unsigned n_strangers;
};

/* A connection on a public listener. */
struct http_peer {
    struct list link;
    int fd;
    uint64_t came_ms; /* when the unauthenticated timeout started */
    uint64_t group;   /* a hash; 0: none */
    char group_name[HTTP_GROUP_MAX];
    const void *bearer;
    bool stranger, vouched; /* unauthenticated, authenticated; neither: closing */
};

struct http_request {
    struct list all, unread;
    struct http_server *server;
    struct MHD_Connection *connection;
    struct MHD_Response *response;
    unsigned status;
    char *uri, *method, *path; /* the last two are NULL until the headers have arrived */
    struct buf body, out;
    size_t sent;                     /* bytes of OUT already sent */
    size_t kept;                     /* BODY plus http_charge_memory; 0 once evicted */
    bool asked, answered, suspended; /* ASKED: ops.request was called */
    bool streams;                    /* TAKE gets the body */
    bool paused;                     /* input is paused */
    bool taken;                      /* the body and its EOF were delivered */
    bool (*take)(void *ctx, const char *data, size_t n);
    struct strv headers; /* of the response: each name, then its value */
    bool omits_common_headers;
    bool ends_authentication;
    bool websocket;
    bool line_chunks;
    bool ended;  /* no more output will be added */
    bool broken; /* the client disconnected or was evicted */
    void (*drained)(void *ctx);
    void (*gone)(void *ctx);
    void *ctx;
    /* Once it is upgraded: */
    struct MHD_UpgradeResponseHandle
        *plain; /* the raw connection; NULL: not upgraded yet, or closed */
    int fd;
    uint64_t head_until_ms; /* output waits until the client has read the headers; 0: it has */
    uint32_t watched;       /* of EPOLLIN and EPOLLOUT */
    bool (*input)(void *ctx, const char *data, size_t n);
};

/* server.c */
int http__fd_of(const struct http_request *r);
void http__schedule_mhd_run(struct http_server *s);
void http__resume(struct http_request *r);
void http__free_output(struct http_request *r); /* discards its output */

/* server_upgrade.c */
void http__on_upgraded(void *cls, struct MHD_Connection *c, void *own, const char *extra, size_t n,
                       MHD_socket fd, struct MHD_UpgradeResponseHandle *h);
void http__on_upgraded_events(struct http_request *r, uint32_t events); /* handles epoll events */
void http__flush_upgraded(struct http_request *r);                      /* sends queued output */

/* server_clients.c */
void http__on_connection(void *cls, struct MHD_Connection *c, void **own,
                         enum MHD_ConnectionNotificationCode what);
void http__evict_client(struct http_request *r);
void http__enforce_output_limit(const struct http_request *r); /* call after R's output grows */

#endif
