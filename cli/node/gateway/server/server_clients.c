// SPDX-License-Identifier: Apache-2.0
/* Tracks each connection's authentication and group, and evicts clients when connections or memory run out. */
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>

#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "server_internal.h"

enum { UNAUTH_POLL_MS = 1000 };

/* --- authentication ---------------------------------------------------------------------------- */

static void remove_peer_from_auth_list(struct http_server *s, struct http_peer *g) {
    s->n_strangers -= g->stranger;
    g->stranger = g->vouched = false;
    list_del(&g->link);
}

static void evict_unauthenticated(void *ctx) {
    struct http_server *s = ctx;
    list_each_safe (it, &s->strangers) {
        struct http_peer *g = list_entry(it, struct http_peer, link);
        bool late = uv_now(s->loop) - g->came_ms >= (uint64_t) HTTP_UNAUTH_TIMEOUT_S * 1000;
        if (!late && s->n_strangers <= HTTP_UNAUTH_MAX) return;
        remove_peer_from_auth_list(s, g);
        (void) shutdown(g->fd, SHUT_RDWR); /* libmicrohttpd closes the socket */
    }
    timer_stop(&s->late);
}

static void add_unauthenticated(struct http_server *s, struct http_peer *g) {
    g->stranger = true;
    g->came_ms = uv_now(s->loop);
    list_add_tail(&s->strangers, &g->link);
    s->n_strangers++;
    timer_repeat(&s->late, s->loop, UNAUTH_POLL_MS, UNAUTH_POLL_MS, evict_unauthenticated, s);
    evict_unauthenticated(s);
}

void http__on_connection(void *cls, struct MHD_Connection *c, void **own,
                         enum MHD_ConnectionNotificationCode what) {
    struct http_server *s = cls;
    struct http_peer *g = *own;
    if (g) remove_peer_from_auth_list(s, g);
    mem_free(g);
    *own = NULL;
    if (what != MHD_CONNECTION_NOTIFY_STARTED || !s->ops->strangers) return;
    int fd = MHD_get_connection_info(c, MHD_CONNECTION_INFO_CONNECTION_FD)->connect_fd;
    *own = g = mem_zalloc(sizeof *g);
    if (!g) {
        (void) shutdown(fd, SHUT_RDWR);
        return;
    }
    g->fd = fd;
    add_unauthenticated(s, g);
}

static struct http_peer *peer_of(const struct http_request *r) {
    return MHD_get_connection_info(r->connection, MHD_CONNECTION_INFO_SOCKET_CONTEXT)
        ->socket_context;
}

bool http_is_authenticated(const struct http_request *r) {
    const struct http_peer *g = peer_of(r);
    return g && g->vouched;
}

bool http_mark_authenticated(struct http_request *r, const char *group, unsigned most) {
    struct http_peer *g = peer_of(r);
    uint64_t hash = *group ? str_hash(group, strlen(group)) | 1 : 0;
    unsigned own = 0, grouped = 0;
    if (!g || !g->stranger) return !g || g->vouched;
    list_each (it, &r->server->vouched) {
        uint64_t other = list_entry(it, struct http_peer, link)->group;
        own += other == hash;
        grouped += other != 0;
    }
    if (own >= most || (hash && grouped >= HTTP_CONNECTIONS_MAX - 2 * HTTP_UNAUTH_MAX))
        return false;
    remove_peer_from_auth_list(r->server, g);
    g->vouched = true;
    g->group = hash;
    snprintf(g->group_name, sizeof g->group_name, "%s", group);
    list_add_tail(&r->server->vouched, &g->link);
    return true;
}

const char *http_group(const struct http_request *r) {
    return http_is_authenticated(r) ? peer_of(r)->group_name : "";
}

void http_deauthenticate(struct http_request *r) {
    if (!http_is_authenticated(r)) return;
    remove_peer_from_auth_list(r->server, peer_of(r));
    add_unauthenticated(r->server, peer_of(r));
}

void http_set_bearer(struct http_request *r, const void *bearer) {
    if (peer_of(r)) peer_of(r)->bearer = bearer;
}

bool http_server_has_bearer(const struct http_server *s, const void *bearer) {
    list_each (it, &s->vouched)
        if (list_entry(it, struct http_peer, link)->bearer == bearer) return true;
    return false;
}

void http_server_deauthenticate(struct http_server *s, const void *bearer) {
    list_each_safe (it, &s->vouched) {
        struct http_peer *g = list_entry(it, struct http_peer, link);
        if (g->bearer != bearer) continue;
        remove_peer_from_auth_list(s, g);
        add_unauthenticated(s, g);
    }
}

/* --- memory ------------------------------------------------------------------------------------ */

void http__evict_client(struct http_request *r) {
    log_warn("http.slow", "path=\"%s\" bytes=%zu next=\"disconnect the client\"", r->path,
             http_unsent_bytes(r) + r->kept);
    r->broken = true;
    r->server->kept -= r->kept;
    r->kept = 0;
    http__free_output(r);
    (void) shutdown(http__fd_of(r), SHUT_RDWR); /* libmicrohttpd may be waiting to write */
    http__resume(r);
}

/* The memory that one group's requests use, and its largest request. */
struct group_load {
    uint64_t group;
    size_t bytes;
    struct http_request *most;
};

struct loads {
    struct group_load strangers, worst; /* unauthenticated clients; the largest group */
    size_t bytes;
    unsigned requests; /* requests that use any memory */
};

static bool is_unauthenticated(const struct http_request *r) {
    return r->server->ops->strangers && !http_is_authenticated(r);
}

/* Sums per group. Otherwise one group's many small requests would cause the eviction of other
 * groups' large ones. */
static struct loads sum_memory_by_group(struct http_server *s,
                                        size_t (*bytes_of)(const struct http_request *r)) {
    static struct group_load groups[2 * HTTP_CONNECTIONS_MAX]; /* open-addressing hash table */
    struct loads all = {0};
    memset(groups, 0, sizeof groups);
    list_each_entry (struct http_request, r, &s->requests, all) {
        if (!bytes_of(r)) continue;
        uint64_t group = peer_of(r) ? peer_of(r)->group : 0;
        size_t at = group % array_len(groups);
        while (groups[at].most && groups[at].group != group) at = (at + 1) % array_len(groups);
        struct group_load *l = is_unauthenticated(r) ? &all.strangers : &groups[at];
        l->group = group;
        l->bytes += bytes_of(r);
        if (!l->most || bytes_of(r) > bytes_of(l->most)) l->most = r;
        if (l->bytes > all.worst.bytes) all.worst = *l;
        all.bytes += bytes_of(r);
        all.requests++;
    }
    return all;
}

static size_t unauthenticated_output(const struct http_request *r) {
    return is_unauthenticated(r) ? r->out.len : 0;
}

static size_t grouped_output(const struct http_request *r) {
    return *http_group(r) ? r->out.len : 0;
}

static size_t ungrouped_output(const struct http_request *r) {
    return is_unauthenticated(r) || *http_group(r) ? 0 : r->out.len;
}

/* Unauthenticated, grouped and other clients each have their own limit. Otherwise a tenant that
 * stops reading could keep everyone from loading the dashboard and logging in. */
void http__enforce_output_limit(const struct http_request *r) {
    struct http_server *s = r->server;
    while (s->queued > HTTP_QUEUE_BYTES) {
        struct loads l = sum_memory_by_group(s, is_unauthenticated(r) ? unauthenticated_output
                                                : *http_group(r)      ? grouped_output
                                                                      : ungrouped_output);
        /* A single request may exceed the limit. */
        if (l.bytes <= HTTP_QUEUE_BYTES || l.requests < 2) return;
        http__evict_client(l.worst.most);
    }
}

static size_t charged_memory(const struct http_request *r) {
    return is_unauthenticated(r) || *http_group(r) ? r->kept : 0;
}

/* Unauthenticated clients are not evicted first, because every connection starts unauthenticated. */
void http_charge_memory(struct http_request *r, size_t bytes) {
    struct http_server *s = r->server;
    size_t before = r->kept;
    if (!s->ops->strangers || r->broken) return;
    r->kept = r->body.cap + bytes;
    s->kept += r->kept - before;
    for (bool grown = r->kept > before; grown && s->kept > HTTP_KEPT_BYTES;) {
        struct loads l = sum_memory_by_group(s, charged_memory);
        if (l.bytes <= HTTP_KEPT_BYTES) return;
        http__evict_client(l.worst.most);
    }
}
