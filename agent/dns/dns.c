// SPDX-License-Identifier: Apache-2.0
/* Keeps one listener (listener.c) per gateway in the view, across agent restarts. */
#include "agent/dns/dns.h"

#include <errno.h>
#include <netinet/in.h>
#include <sys/socket.h>

#include "agent/dns/listener.h"
#include "agent/dns/table.h"
#include "agent/dns/upstream.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/model/tenant.h"
#include "runtime/linux/dns_port.h"

enum { PORT = 53 };

static void maybe_closed(struct agent_dns *d) {
    if (!d->closing || d->open_handles > 0 || d->upstream) return;
    void (*closed)(void *) = d->closed;
    void *arg = d->closed_arg;
    dns_table_free(d->table);
    dns_handover_close(&d->kept);
    mem_free(d);
    if (closed) closed(arg);
}

/* A socket bound to port 53 of ADDRESS, whether a device has it or not. */
static int bound_socket(int type, uint32_t address, int *ret) {
    auto_fd int fd = socket(AF_INET, type | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    int on = 1;
    if (fd < 0) return -errno;
    dns_port_enable_reuseport(fd);
    if (setsockopt(fd, IPPROTO_IP, IP_FREEBIND, &on, sizeof on) < 0) return -errno;
    /* For TCP: connections of an earlier agent may still be in TIME_WAIT. For UDP it would let any
     * program share the port. */
    if (type == SOCK_STREAM && setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on) < 0)
        return -errno;
    struct sockaddr_in a = {
        .sin_family = AF_INET, .sin_port = htons(PORT), .sin_addr.s_addr = htonl(address)};
    if (bind(fd, (struct sockaddr *) &a, sizeof a) < 0) return -errno;
    if (type == SOCK_STREAM && listen(fd, DNS_BACKLOG) < 0)
        return -errno; /* EADDRINUSE comes here, too */
    *ret = steal_fd(&fd);
    return 0;
}

static int listener_bind(struct agent_dns *d, uint32_t gateway, struct dns_listener **ret) {
    auto_fd int udp = -1;
    auto_fd int tcp = -1;
    int r = bound_socket(SOCK_DGRAM, gateway, &udp);
    if (r == 0) r = bound_socket(SOCK_STREAM, gateway, &tcp);
    if (r == 0) r = dns_listener_new(d, gateway, &udp, &tcp, ret);
    if (r == 0) d->kept.changed = true;
    return r;
}

static struct dns_listener *listener_at(const struct agent_dns *d, uint32_t gateway) {
    list_each (it, &d->listeners) {
        struct dns_listener *l = list_entry(it, struct dns_listener, node);
        if (l->gateway == gateway) return l;
    }
    return NULL;
}

static int listen_for(struct agent_dns *d, const Orlop__ViewNetwork *n) {
    if (n->macvlan) return 0; /* its gateway is the LAN's router */
    struct dns_listener *l = listener_at(d, n->gateway);
    int r = l ? 0 : listener_bind(d, n->gateway, &l);
    if (r < 0) return r;
    l->network = n->id;
    char full[TENANT_FULL_MAX];
    l->cpu_limit =
        *n->tenant ? &d->cpu_limits[tenant_index(tenant_full(n->tenant, "", full))] : NULL;
    r = dns_listener_start(l);
    if (r < 0) dns_listener_close(l);
    return r;
}

static int listen_error(uint32_t gateway, int r, struct err *err) {
    char ip[STR_IPV4_MAX];
    str_from_ipv4(gateway, ip);
    if (r == -EADDRINUSE)
        return err_say(err, r,
                       "containers cannot resolve names: another DNS server holds port 53 of %s "
                       "(perhaps of all addresses); bind it to its own addresses only",
                       ip);
    return err_set(err, r, "cannot listen on port 53 of %s", ip);
}

static bool still_wanted(const struct dns_listener *l, Orlop__ViewNetwork *const *networks,
                         size_t n) {
    for (size_t i = 0; i < n; i++)
        if (!networks[i]->macvlan && networks[i]->gateway == l->gateway) return true;
    return false;
}

/* --- over a restart of the agent --- */

static void take_pair(void *arg, int *udp, int *tcp) {
    struct agent_dns *d = arg;
    struct sockaddr_in a = {0};
    socklen_t len = sizeof a;
    struct dns_listener *l;
    if (getsockname(*udp, (struct sockaddr *) &a, &len) < 0 || a.sin_family != AF_INET) return;
    uint32_t gateway = ntohl(a.sin_addr.s_addr);
    if (!listener_at(d, gateway))
        (void) dns_listener_new(d, gateway, udp, tcp, &l); /* or bound anew */
}

static void leave_listeners(struct agent_dns *d) {
    size_t n = 0;
    list_each (it, &d->listeners) n += 2;
    auto_free int *fds = mem_array(n, sizeof *fds);
    if (!fds) return; /* with the next view */
    n = 0;
    list_each (it, &d->listeners) {
        const struct dns_listener *l = list_entry(it, struct dns_listener, node);
        ensure(uv_fileno((const uv_handle_t *) &l->udp, &fds[n++]) == 0);
        ensure(uv_fileno((const uv_handle_t *) &l->tcp, &fds[n++]) == 0);
    }
    dns_handover_store_sockets(&d->kept, fds, n);
}

/* --- interface --- */

static bool is_own(void *arg, uint32_t address) {
    const struct agent_dns *d = arg;
    return d->table && dns_table_is_gateway(d->table, address);
}

int agent_dns_new(uv_loop_t *loop, const char *resolv_conf, const char *keeper,
                  struct agent_dns **ret, struct err *err) {
    struct agent_dns *d = mem_zalloc(sizeof *d);
    if (!d) return err_set(err, -ENOMEM, "cannot start the DNS server");
    d->loop = loop;
    d->handle_closed = maybe_closed;
    list_init(&d->listeners);
    int r = dns_handover_open(&d->kept, keeper);
    if (r == 0) r = dns_upstream_new(loop, resolv_conf, is_own, d, &d->upstream);
    if (r < 0) {
        dns_handover_close(&d->kept);
        mem_free(d);
        return err_set(err, r, "cannot start the DNS server");
    }
    if (dns_handover_receive_sockets(&d->kept, take_pair, d)) leave_listeners(d);
    *ret = d;
    return 0;
}

void agent_dns_set_tasks(struct agent_dns *d, agent_dns_task_cb cb, void *arg) {
    d->task_at = cb;
    d->tasks_arg = arg;
}

int agent_dns_apply(struct agent_dns *d, Orlop__ViewNetwork *const *networks, size_t n_networks,
                    Orlop__ViewService *const *services, size_t n_services, struct err *err) {
    struct dns_table *table = NULL;
    int r = dns_table_new(networks, n_networks, services, n_services, &table);
    if (r < 0) return err_set(err, r, "cannot build the DNS table");
    dns_table_free(d->table);
    d->table = table;
    list_each_safe (it, &d->listeners) {
        struct dns_listener *l = list_entry(it, struct dns_listener, node);
        if (!still_wanted(l, networks, n_networks)) dns_listener_close(l);
    }
    int first = 0;
    for (size_t i = 0; i < n_networks; i++) {
        r = listen_for(d, networks[i]);
        if (r < 0 && first == 0) first = listen_error(networks[i]->gateway, r, err);
    }
    leave_listeners(d);
    return first;
}

int agent_dns_change(struct agent_dns *d, Orlop__ViewService *const *services, size_t n_services,
                     const uint64_t *gone, size_t n_gone) {
    return d->table ? dns_table_change(d->table, services, n_services, gone, n_gone) : -EAGAIN;
}

static void on_upstream_closed(void *arg) {
    struct agent_dns *d = arg;
    d->upstream = NULL;
    maybe_closed(d);
}

void agent_dns_close(struct agent_dns *d, void (*cb)(void *arg), void *arg) {
    if (!d) {
        if (cb) cb(arg);
        return;
    }
    d->closed = cb;
    d->closed_arg = arg;
    d->closing = true;
    list_each_safe (it, &d->listeners)
        dns_listener_close(list_entry(it, struct dns_listener, node));
    dns_upstream_close(d->upstream, on_upstream_closed, d);
}
