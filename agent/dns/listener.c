// SPDX-License-Identifier: Apache-2.0
/* A query is answered from the table, dropped, or forwarded upstream as a job. A job is freed with the listener
 * (UDP) or client (TCP) that owns it. */
#include "agent/dns/listener.h"

#include <errno.h>
#include <linux/sockios.h>
#include <netinet/in.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

#include "agent/dns/filter.h"
#include "agent/dns/table.h"
#include "agent/dns/upstream.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/model/tenant.h"

enum { IDLE_MS = 10000, ACCEPT_RETRY_MS = 100, CPU_SHARE_DIVISOR = 8, MS_NS = 1000000 };

struct client {
    struct list node;
    struct dns_listener *listener;
    uint32_t address;
    uint64_t party; /* key for the global connection limit */
    uv_tcp_t tcp;
    struct timer idle;
    bool closing;
    struct job *job; /* pending upstream query; reading is paused meanwhile */
    uint64_t asked;  /* sequence number of its last query, for LRU eviction */
    uint8_t in[2 + DNS_QUERY_MAX];
    size_t in_len;
    uint8_t *out; /* being written */
    uv_write_t write;
};

struct job {
    struct list node;
    struct dns_listener *listener;
    struct client *client; /* NULL = UDP */
    struct sockaddr_in from;
    struct dns_query query;
    struct dns_lookup *ask;
    struct dns_filter *filter; /* delays the response; NULL: the response is sent immediately */
    struct dns_hold hold;
    uint8_t *response; /* set while the filter delays the response */
    size_t response_len;
};

/* --- per-tenant CPU limit --- */

/* The limit is on time, because a tenant controls the cost of a query and the number of gateways.
 * Thread CPU time is used so that stalls of the agent are not charged to the tenant. */
static int64_t cpu_charge_begin(const struct dns_listener *l) {
    return l->cpu_limit ? clock__ns(CLOCK_THREAD_CPUTIME_ID) : 0;
}

static void cpu_charge_end(const struct dns_listener *l, int64_t began_ns) {
    if (!l->cpu_limit) return;
    int64_t used_ns = clock__ns(CLOCK_THREAD_CPUTIME_ID) - began_ns;
    ratelimit_charge(l->cpu_limit, CPU_SHARE_DIVISOR * used_ns,
                     (int64_t) uv_now(l->dns->loop) * MS_NS);
}

static int64_t throttle_ms(const struct dns_listener *l) {
    const int64_t burst_ns = (int64_t) CPU_SHARE_DIVISOR * DNS_TENANT_WORK_MS * MS_NS;
    int64_t now_ns = (int64_t) uv_now(l->dns->loop) * MS_NS;
    return l->cpu_limit ? ratelimit_delay(l->cpu_limit, burst_ns, now_ns) / MS_NS : 0;
}

/* --- answering --- */

static void send_udp(struct dns_listener *l, const struct sockaddr_in *to, uint8_t *message,
                     size_t n) {
    uv_buf_t b = uv_buf_init((char *) message, (unsigned) n);
    /* If the socket buffer is full, the response is dropped and the client retries. */
    (void) uv_udp_try_send(&l->udp, &b, 1, (const struct sockaddr *) to);
}

static void client_send_response(struct client *c, const uint8_t *message, size_t n);
static void client_close(struct client *c);

static void job_free(struct job *j) {
    dns_upstream_cancel(j->ask);
    if (j->response) list_del(&j->hold.node);
    mem_free(j->response);
    if (j->client)
        j->client->job = NULL;
    else
        list_del(&j->node);
    mem_free(j);
}

static void reply_to(struct dns_listener *l, struct client *c, const struct sockaddr_in *from,
                     uint8_t *message, size_t n) {
    if (c)
        client_send_response(c, message, n);
    else
        send_udp(l, from, message, n);
}

static void reply_with_rcode(struct dns_listener *l, struct client *c,
                             const struct sockaddr_in *from, const struct dns_query *q,
                             enum dns_rcode code) {
    uint8_t buf[DNS_UDP_MIN];
    struct dns_reply reply;
    dns_reply_begin(&reply, q, code, buf, sizeof buf);
    reply_to(l, c, from, buf, dns_reply_end(&reply));
}

/* MESSAGE is NULL after a failure. */
static void job_finish(struct job *j, uint8_t *message, size_t n) {
    struct dns_listener *l = j->listener;
    struct client *c = j->client;
    struct dns_query query = j->query;
    struct sockaddr_in from = j->from;
    job_free(j);
    if (!message) {
        reply_with_rcode(l, c, &from, &query, DNS_SERVFAIL);
        return;
    }
    if (!c) n = dns_truncate(message, n, &query, query.udp_size);
    reply_to(l, c, &from, message, n);
}

static void on_held_response_released(struct dns_hold *h, bool ok) {
    struct job *j = container_of(h, struct job, hold);
    auto_free uint8_t *response = steal_ptr(&j->response);
    list_del(&h->node);
    job_finish(j, ok ? response : NULL, j->response_len);
}

static void on_upstream_response(void *arg, uint8_t *message, size_t n) {
    struct job *j = arg;
    struct dns_addresses addresses = {.n = 0};
    j->ask = NULL;
    if (message && j->filter) dns_parse_addresses(message, n, &j->query, &addresses);
    if (!addresses.n) {
        job_finish(j, message, n);
        return;
    }
    auto_free uint8_t *copy = mem_dup(message, n);
    uint32_t client = ntohl(j->from.sin_addr.s_addr);
    j->hold.release = on_held_response_released;
    if (!copy || j->filter->hold(j->filter, client, j->query.name, &addresses, &j->hold) < 0) {
        job_finish(j, NULL, 0);
        return;
    }
    j->response = steal_ptr(&copy);
    j->response_len = n;
}

/* Queries from the host have the gateway as their source. They count as one requester on all
 * networks, and belong to no task. */
static uint32_t requester_address(const struct dns_listener *l, uint32_t address) {
    return address == l->gateway ? INADDR_ANY : address;
}

static int forward(struct dns_listener *l, struct client *c, const struct sockaddr_in *from,
                   const struct dns_query *q) {
    struct agent_dns *d = l->dns;
    uint32_t address = requester_address(l, ntohl(from->sin_addr.s_addr));
    struct agent_dns_task t = {.app = ""};
    if (d->task_at) d->task_at(d->tasks_arg, address, &t);
    enum dns_access access = t.filter ? t.filter->check(t.filter, address, q) : DNS_ACCESS_ALLOW;
    if (access == DNS_ACCESS_DENY) return -ENOENT;
    struct job *j = mem_zalloc(sizeof *j);
    if (!j) return -ENOMEM;
    *j = (struct job){.listener = l, .client = c, .from = *from, .query = *q};
    if (access == DNS_ACCESS_HOLD) j->filter = t.filter;
    const struct dns_requester requester = {.address = address,
                                            .app = t.app,
                                            .by_tcp = c != NULL,
                                            .servers = t.servers,
                                            .n_servers = t.n_servers};
    int r = dns_upstream_query(d->upstream, q, &requester, on_upstream_response, j, &j->ask);
    if (r < 0) {
        mem_free(j);
        return r;
    }
    if (c) {
        c->job = j;
    } else {
        list_add_tail(&l->jobs, &j->node);
    }
    return 0;
}

/* A denied name, or any name if the host has no name server, gets NXDOMAIN: resolvers then try their next search domain. */
static void forward_or_reply_error(struct dns_listener *l, struct client *c,
                                   const struct sockaddr_in *from, const struct dns_query *q) {
    int r = forward(l, c, from, q);
    if (r < 0) reply_with_rcode(l, c, from, q, r == -ENOENT ? DNS_NXDOMAIN : DNS_SERVFAIL);
}

/* BUF has CAP bytes for the response. Returns false if the query is dropped. */
static bool handle_query(struct dns_listener *l, struct client *c, const struct sockaddr_in *from,
                         const uint8_t *data, size_t n, uint8_t *buf, size_t cap) {
    struct dns_query q;
    struct dns_reply reply;
    int r = dns_parse_query(data, n, &q);
    if (r < 0 || !l->dns->table) return false;
    if (r > 0) {
        reply_with_rcode(l, c, from, &q, (enum dns_rcode) r);
        return true;
    }
    if (!c && q.udp_size < cap) cap = q.udp_size;
    switch (dns_table_answer(l->dns->table, l->network, ntohl(from->sin_addr.s_addr), &q, &reply,
                             buf, cap)) {
    case DNS_DROP:
        return false;
    case DNS_FORWARD:
        forward_or_reply_error(l, c, from, &q);
        return true;
    case DNS_ANSWER:
        reply_to(l, c, from, buf, dns_reply_end(&reply));
        return true;
    }
    return false;
}

/* --- UDP --- */

static void on_udp_alloc(uv_handle_t *h, size_t, uv_buf_t *buf) {
    struct dns_listener *l = h->data;
    *buf = uv_buf_init((char *) l->dns->receive, sizeof l->dns->receive);
}

static void resume_udp(void *ctx);

static void on_udp(uv_udp_t *udp, ssize_t n, const uv_buf_t *buf, const struct sockaddr *from,
                   unsigned flags) {
    struct dns_listener *l = udp->data;
    struct sockaddr_in requester;
    uint8_t answer[DNS_UDP_MAX];
    if (l->closing || n <= 0 || !from || from->sa_family != AF_INET || (flags & UV_UDP_PARTIAL))
        return;
    memcpy(&requester, from, sizeof requester);
    int64_t began_ns = cpu_charge_begin(l);
    (void) handle_query(l, NULL, &requester, (const uint8_t *) buf->base, (size_t) n, answer,
                        sizeof answer);
    cpu_charge_end(l, began_ns);
    if (!throttle_ms(l)) return;
    (void) uv_udp_recv_stop(udp);
    timer_start(&l->rest, l->dns->loop, throttle_ms(l), resume_udp, l);
}

static void resume_udp(void *ctx) {
    struct dns_listener *l = ctx;
    ensure(uv_udp_recv_start(&l->udp, on_udp_alloc, on_udp) ==
           0); /* the same call succeeded before */
}

/* --- TCP --- */

static void on_client_closed(uv_handle_t *h) {
    struct client *c = h->data;
    struct agent_dns *d = c->listener->dns;
    struct dns_listener *l = c->listener;
    list_del(&c->node);
    l->n_clients--;
    d->open_handles--;
    mem_free(c->out);
    mem_free(c);
    /* The listener was closed earlier. */
    if (l->open_handles == 0 && l->n_clients == 0) mem_free(l);
    d->handle_closed(d);
}

/* A tenant's connection with much unsent data is reset. Otherwise that data would stay in kernel
 * memory after the close, outside any limit. */
static void client_close(struct client *c) {
    int fd, unread;
    if (c->closing) return;
    c->closing = true;
    if (c->listener->cpu_limit && uv_fileno((uv_handle_t *) &c->tcp, &fd) == 0 &&
        ioctl(fd, SIOCOUTQ, &unread) == 0 && unread > DNS_UDP_MAX)
        (void) setsockopt(fd, SOL_SOCKET, SO_LINGER, &(struct linger){1, 0}, sizeof(struct linger));
    if (c->job) job_free(c->job);
    uv_close((uv_handle_t *) &c->tcp, on_client_closed);
    timer_stop(&c->idle);
}

static void on_idle(void *ctx) {
    client_close(ctx);
}

static void client_handle_next_query(struct client *c);

static void restart_idle_timeout(struct client *c) {
    timer_start(&c->idle, c->tcp.loop, IDLE_MS, on_idle, c);
}

static void resume_client(void *ctx) {
    restart_idle_timeout(ctx);
    client_handle_next_query(ctx);
}

static void on_written(uv_write_t *w, int status) {
    struct client *c = w->data;
    if (c->closing) return;
    mem_free(c->out);
    c->out = NULL;
    if (status < 0)
        client_close(c);
    else if (throttle_ms(c->listener))
        timer_start(&c->idle, c->tcp.loop, throttle_ms(c->listener), resume_client, c);
    else
        client_handle_next_query(c);
}

static void client_send_response(struct client *c, const uint8_t *message, size_t n) {
    c->out = mem_alloc(2 + n);
    if (!c->out) {
        client_close(c);
        return;
    }
    dns_put16(c->out, (uint16_t) n);
    memcpy(c->out + 2, message, n);
    uv_buf_t b = uv_buf_init((char *) c->out, (unsigned) (2 + n));
    if (uv_write(&c->write, (uv_stream_t *) &c->tcp, &b, 1, on_written) < 0) client_close(c);
}

static void on_client_alloc(uv_handle_t *h, size_t, uv_buf_t *buf) {
    struct client *c = h->data;
    *buf = uv_buf_init((char *) c->in + c->in_len, (unsigned) (sizeof c->in - c->in_len));
}

static void on_client_read(uv_stream_t *s, ssize_t n, const uv_buf_t *) {
    struct client *c = s->data;
    if (c->closing || n == 0) return;
    if (n < 0) {
        client_close(c);
        return;
    }
    c->in_len += (size_t) n;
    client_handle_next_query(c);
}

/* Handles C's next query, or reads until it is complete. Queries are handled one at a time. */
static void client_handle_next_query(struct client *c) {
    size_t size = c->in_len < 2 ? 0 : dns_get16(c->in);
    if (c->in_len >= 2 && (size < DNS_HEADER || size > DNS_QUERY_MAX)) {
        client_close(c);
        return;
    }
    if (c->in_len < 2 || c->in_len < 2 + size) {
        int r = uv_read_start((uv_stream_t *) &c->tcp, on_client_alloc, on_client_read);
        if (r < 0 && r != UV_EALREADY) client_close(c);
        return;
    }
    (void) uv_read_stop((uv_stream_t *) &c->tcp); /* never fails */
    restart_idle_timeout(c);
    c->asked = ++c->listener->dns->asked;
    uint8_t data[DNS_QUERY_MAX];
    memcpy(data, c->in + 2, size);
    c->in_len -= 2 + size;
    memmove(c->in, c->in + 2 + size, c->in_len);
    auto_free uint8_t *answer = mem_alloc(DNS_MESSAGE_MAX);
    struct sockaddr_in from = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(c->address)};
    int64_t began_ns = cpu_charge_begin(c->listener);
    if (!answer || !handle_query(c->listener, c, &from, data, size, answer, DNS_MESSAGE_MAX))
        client_close(c);
    cpu_charge_end(c->listener, began_ns);
}

static bool peer_address(const uv_tcp_t *tcp, uint32_t *ret) {
    struct sockaddr_storage ss;
    struct sockaddr_in v4;
    int n = sizeof ss;
    if (uv_tcp_getpeername(tcp, (struct sockaddr *) &ss, &n) < 0 || ss.ss_family != AF_INET)
        return false;
    memcpy(&v4, &ss, sizeof v4);
    *ret = ntohl(v4.sin_addr.s_addr);
    return true;
}

static int client_init(struct dns_listener *l, struct client *c) {
    int r = uv_tcp_init(l->dns->loop, &c->tcp);
    if (r < 0) return r;
    c->listener = l;
    c->tcp.data = c->write.data = c;
    l->dns->open_handles++;
    l->n_clients++;
    list_add_tail(&l->clients, &c->node);
    return 0;
}

/* The open TCP clients of one listener, or of all listeners. */
struct client_set {
    struct client *v[DNS_CLIENTS_MAX + 1];
    size_t n;
};

static void collect_clients(const struct agent_dns *d, const struct dns_listener *only,
                            struct client_set *ret) {
    list_each_entry (struct dns_listener, l, &d->listeners, node) {
        if (only && l != only) continue;
        list_each_entry (struct client, c, &l->clients, node)
            if (!c->closing && ret->n < array_len(ret->v)) ret->v[ret->n++] = c;
    }
}

/* The key for the global connection limit. A tenant can have many addresses, so all its tasks share
 * one key. */
static uint64_t connection_limit_key(const struct agent_dns *d, uint32_t address) {
    struct agent_dns_task t = {.app = ""};
    if (d->task_at) d->task_at(d->tasks_arg, address, &t);
    const struct tenant_id owner = tenant_of(t.app);
    return owner.set ? str_hash(owner.name, strlen(owner.name)) : address;
}

/* Picks the least recently used connection of the requester that has the most, so that one
 * requester cannot lock out the others. */
static struct client *choose_client_to_evict(const struct client_set *all, bool by_party) {
    struct client *victim = NULL;
    size_t most = 0;
    for (size_t i = 0; i < all->n; i++) {
        size_t same = 0;
        for (size_t k = 0; k < all->n; k++)
            same += by_party ? all->v[k]->party == all->v[i]->party
                             : all->v[k]->address == all->v[i]->address;
        if (same < most || (same == most && all->v[i]->asked >= victim->asked)) continue;
        most = same;
        victim = all->v[i];
    }
    return victim;
}

static void enforce_client_limit(const struct agent_dns *d, const struct dns_listener *only,
                                 size_t most) {
    struct client_set all = {.n = 0};
    collect_clients(d, only, &all);
    if (all.n > most) client_close(choose_client_to_evict(&all, !only));
}

static void accept_client(uv_timer_t *timer) {
    struct dns_listener *l = timer->data;
    uv_stream_t *s = (uv_stream_t *) &l->tcp;
    int64_t began_ns = cpu_charge_begin(l);
    struct client *c = mem_zalloc(sizeof *c);
    if (!c || client_init(l, c) < 0) {
        mem_free(c);
        (void) uv_timer_start(&l->again, accept_client, ACCEPT_RETRY_MS, 0);
        return;
    }
    if (uv_accept(s, (uv_stream_t *) &c->tcp) < 0 || !peer_address(&c->tcp, &c->address)) {
        client_close(c);
        cpu_charge_end(l, began_ns);
        return;
    }
    restart_idle_timeout(c);
    if (l->cpu_limit) (void) uv_send_buffer_size((uv_handle_t *) &c->tcp, &(int){DNS_MESSAGE_MAX});
    c->asked = ++l->dns->asked;
    c->party = connection_limit_key(l->dns, requester_address(l, c->address));
    enforce_client_limit(l->dns, l, DNS_CLIENTS_PER_NETWORK_MAX);
    enforce_client_limit(l->dns, NULL, DNS_CLIENTS_MAX);
    cpu_charge_end(l, began_ns);
    if (!c->closing) client_handle_next_query(c);
}

/* Accepts from a timer, one connection per loop iteration: libuv stops accepting until uv_accept is
 * called. Before 1.45 it otherwise loops while connections are pending, starving the event loop. */
static void on_connection(uv_stream_t *s, int status) {
    struct dns_listener *l = s->data;
    if (status == 0 && !l->closing)
        (void) uv_timer_start(&l->again, accept_client, (uint64_t) throttle_ms(l), 0);
}

/* --- listeners --- */

static void on_listener_closed(uv_handle_t *h) {
    struct dns_listener *l = h->data;
    struct agent_dns *d = l->dns;
    d->open_handles--;
    if (--l->open_handles == 0 && l->n_clients == 0) mem_free(l);
    d->handle_closed(d);
}

void dns_listener_close(struct dns_listener *l) {
    if (l->closing) return;
    l->closing = l->dns->kept.changed = true;
    list_del(&l->node);
    list_each_safe (it, &l->jobs) job_free(list_entry(it, struct job, node));
    list_each_safe (it, &l->clients) client_close(list_entry(it, struct client, node));
    uv_close((uv_handle_t *) &l->udp, on_listener_closed);
    uv_close((uv_handle_t *) &l->tcp, on_listener_closed);
    uv_close((uv_handle_t *) &l->again, on_listener_closed);
    timer_stop(&l->rest);
}

int dns_listener_start(struct dns_listener *l) {
    if (l->started) return 0;
    l->started = true;
    int r = uv_udp_recv_start(&l->udp, on_udp_alloc, on_udp);
    return r < 0 ? r : uv_listen((uv_stream_t *) &l->tcp, DNS_BACKLOG, on_connection);
}

int dns_listener_new(struct agent_dns *d, uint32_t gateway, int *udp, int *tcp,
                     struct dns_listener **ret) {
    struct dns_listener *l = mem_zalloc(sizeof *l);
    if (!l) return -ENOMEM;
    *l = (struct dns_listener){.dns = d, .gateway = gateway, .open_handles = 3};
    list_init(&l->jobs);
    list_init(&l->clients);
    int r = uv_udp_init(d->loop, &l->udp);
    if (r < 0) {
        mem_free(l);
        return r;
    }
    r = uv_tcp_init(d->loop, &l->tcp);
    ensure(r == 0);                           /* without a family it makes no socket yet */
    (void) uv_timer_init(d->loop, &l->again); /* documented never to fail */
    l->again.data = l->udp.data = l->tcp.data = l;
    d->open_handles += l->open_handles;
    list_add_tail(&d->listeners, &l->node);
    r = uv_udp_open(&l->udp, *udp);
    if (r == 0) *udp = -1;
    if (r == 0) r = uv_tcp_open(&l->tcp, *tcp);
    if (r == 0) *tcp = -1;
    if (r < 0) dns_listener_close(l);
    if (r == 0) *ret = l;
    return r;
}
