// SPDX-License-Identifier: Apache-2.0
/* Tracks each connection's authentication and group, and evicts clients when connections or memory run out. */
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>

#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "server_internal.h"

enum { STRANGERS_LOOK_MS = 1000 };

/* --- strangers --------------------------------------------------------------------------------- */

static void unlist_guest(struct http_server *s, struct http_peer *g) {
    s->n_strangers -= g->stranger;
    g->stranger = g->vouched = false;
    list_del(&g->link);
}

static void end_strangers(void *ctx) {
    struct http_server *s = ctx;
    list_each_safe (it, &s->strangers) {
        struct http_peer *g = list_entry(it, struct http_peer, link);
        bool late = uv_now(s->loop) - g->came_ms >= (uint64_t) HTTP_UNAUTH_TIMEOUT_S * 1000;
        if (!late && s->n_strangers <= HTTP_UNAUTH_MAX) return;
        unlist_guest(s, g);
        (void) shutdown(g->fd, SHUT_RDWR); /* libmicrohttpd closes it */
    }
    timer_stop(&s->late);
}

static void add_stranger(struct http_server *s, struct http_peer *g) {
    g->stranger = true;
    g->came_ms = uv_now(s->loop);
    list_add_tail(&s->strangers, &g->link);
    s->n_strangers++;
    timer_repeat(&s->late, s->loop, STRANGERS_LOOK_MS, STRANGERS_LOOK_MS, end_strangers, s);
    end_strangers(s);
}

void http__on_connection(void *cls, struct MHD_Connection *c, void **own,
                         enum MHD_ConnectionNotificationCode what) {
    struct http_server *s = cls;
    struct http_peer *g = *own;
    if (g) unlist_guest(s, g);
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
    add_stranger(s, g);
}

static struct http_peer *guest_of(const struct http_request *r) {
    return MHD_get_connection_info(r->connection, MHD_CONNECTION_INFO_SOCKET_CONTEXT)
        ->socket_context;
}

bool http_is_authenticated(const struct http_request *r) {
    const struct http_peer *g = guest_of(r);
    return g && g->vouched;
}

bool http_authenticate(struct http_request *r, const char *group, unsigned most) {
    struct http_peer *g = guest_of(r);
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
    unlist_guest(r->server, g);
    g->vouched = true;
    g->group = hash;
    snprintf(g->group_name, sizeof g->group_name, "%s", group);
    list_add_tail(&r->server->vouched, &g->link);
    return true;
}

const char *http_group(const struct http_request *r) {
    return http_is_authenticated(r) ? guest_of(r)->group_name : "";
}

void http_deauthenticate(struct http_request *r) {
    if (!http_is_authenticated(r)) return;
    unlist_guest(r->server, guest_of(r));
    add_stranger(r->server, guest_of(r));
}

void http_set_bearer(struct http_request *r, const void *bearer) {
    if (guest_of(r)) guest_of(r)->bearer = bearer;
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
        unlist_guest(s, g);
        add_stranger(s, g);
    }
}

/* --- memory ------------------------------------------------------------------------------------ */

void http__evict(struct http_request *r) {
    log_warn("http.slow", "path=\"%s\" bytes=%zu next=\"disconnect the client\"", r->path,
             http_waiting(r) + r->kept);
    r->broken = true;
    r->server->kept -= r->kept;
    r->kept = 0;
    http__forget(r);
    (void) shutdown(http__fd_of(r), SHUT_RDWR); /* libmicrohttpd waits for room in it */
    http__resume(r);
}

/* Of the requests of one group. */
struct group_load {
    uint64_t group;
    size_t bytes;
    struct http_request *most;
};

struct loads {
    struct group_load strangers, worst; /* strangers are a group, too */
    size_t bytes;
    unsigned requests; /* that have any */
};

static bool is_strangers(const struct http_request *r) {
    return r->server->ops->strangers && !http_is_authenticated(r);
}

/* By groups, or many small ones would have each large one cut. */
static struct loads weigh(struct http_server *s, size_t (*bytes_of)(const struct http_request *r)) {
    static struct group_load groups[2 * HTTP_CONNECTIONS_MAX]; /* by their hashes */
    struct loads all = {0};
    memset(groups, 0, sizeof groups);
    list_each (it, &s->requests) {
        struct http_request *r = list_entry(it, struct http_request, all);
        if (!bytes_of(r)) continue;
        uint64_t group = guest_of(r) ? guest_of(r)->group : 0;
        size_t at = group % array_len(groups);
        while (groups[at].most && groups[at].group != group) at = (at + 1) % array_len(groups);
        struct group_load *l = is_strangers(r) ? &all.strangers : &groups[at];
        l->group = group;
        l->bytes += bytes_of(r);
        if (!l->most || bytes_of(r) > bytes_of(l->most)) l->most = r;
        if (l->bytes > all.worst.bytes) all.worst = *l;
        all.bytes += bytes_of(r);
        all.requests++;
    }
    return all;
}

static size_t output_of_strangers(const struct http_request *r) {
    return is_strangers(r) ? r->out.len : 0;
}

static size_t output_of_groups(const struct http_request *r) {
    return *http_group(r) ? r->out.len : 0;
}

static size_t output_of_others(const struct http_request *r) {
    return is_strangers(r) || *http_group(r) ? 0 : r->out.len;
}

/* Each kind by itself, or a tenant that does not read would keep everybody from loading the page and logging in. */
void http__keep_to_limit(const struct http_request *r) {
    struct http_server *s = r->server;
    while (s->queued > HTTP_QUEUE_BYTES) {
        struct loads l = weigh(s, is_strangers(r)  ? output_of_strangers
                                  : *http_group(r) ? output_of_groups
                                                   : output_of_others);
        if (l.bytes <= HTTP_QUEUE_BYTES || l.requests < 2) return; /* nobody suffers from one */
        http__evict(l.worst.most);
    }
}

static size_t kept_of(const struct http_request *r) {
    return is_strangers(r) || *http_group(r) ? r->kept : 0;
}

/* Strangers do not go first: the first request of every connection is a stranger's. */
void http_charge_memory(struct http_request *r, size_t bytes) {
    struct http_server *s = r->server;
    size_t before = r->kept;
    if (!s->ops->strangers || r->broken) return;
    r->kept = r->body.cap + bytes;
    s->kept += r->kept - before;
    for (bool grown = r->kept > before; grown && s->kept > HTTP_KEPT_BYTES;) {
        struct loads l = weigh(s, kept_of);
        if (l.bytes <= HTTP_KEPT_BYTES) return;
        http__evict(l.worst.most);
    }
}
