// SPDX-License-Identifier: Apache-2.0
#include "ports.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/inet_diag.h>
#include <linux/netlink.h>
#include <linux/sock_diag.h>
#include <netinet/tcp.h>
#include <sched.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "proto/base/fd.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/model/defaults.h"
#include "relay.h"

enum { RESPONSE_MAX = 8 << 10, BACKLOG = 128, RELAYS_MAX = 1024, FAMILIES = 2 };

struct port {
    struct list node;
    struct ports *ports;
    uint16_t number;
    uint64_t machines; /* bitmask of the machines that listen on it */
    uv_tcp_t listeners[FAMILIES];
    unsigned open; /* listeners, including those being closed */
    bool is_gone;
    bool is_taken; /* in use on the host; logged once */
};

/* --- what the machines listen on -------------------------------------------------------------- */

static bool is_bound_to_any_or_loopback(const struct inet_diag_msg *m) {
    const __be32 *w = m->id.idiag_src;
    if (m->idiag_family == AF_INET6) return !w[0] && !w[1] && !w[2] && !w[3];
    return w[0] == htonl(INADDR_ANY) || w[0] == htonl(INADDR_LOOPBACK);
}

/* Returns 1 if more batches follow. */
static int read_diag_batch(int diag, void (*each)(void *ctx, uint16_t port), void *ctx) {
    alignas(struct nlmsghdr) char part[RESPONSE_MAX];
    ssize_t n = recv(diag, part, sizeof part, 0);
    if (n < 0) return -errno;
    for (size_t at = 0; at + NLMSG_LENGTH(sizeof(int)) <= (size_t) n;) {
        const struct nlmsghdr *h = (const void *) (part + at);
        const struct inet_diag_msg *m = (const void *) (h + 1);
        if (h->nlmsg_type != SOCK_DIAG_BY_FAMILY) return *(const int *) (h + 1); /* 0, or -errno */
        if (h->nlmsg_len < NLMSG_LENGTH(sizeof *m) || at + h->nlmsg_len > (size_t) n)
            return -EBADMSG;
        if (is_bound_to_any_or_loopback(m)) each(ctx, ntohs(m->id.idiag_sport));
        at += NLMSG_ALIGN(h->nlmsg_len);
    }
    return 1;
}

/* Uses sock_diag, because reading /proc/PID/net/tcp walks all of the host's connections, which
 * would stall the relays. */
int ports_for_each_listening(int diag, int family, void (*each)(void *ctx, uint16_t port),
                             void *ctx) {
    const struct {
        struct nlmsghdr head;
        struct inet_diag_req_v2 want;
    } q = {{.nlmsg_len = sizeof q,
            .nlmsg_type = SOCK_DIAG_BY_FAMILY,
            .nlmsg_flags = NLM_F_REQUEST | NLM_F_DUMP},
           {.sdiag_family = (uint8_t) family,
            .sdiag_protocol = IPPROTO_TCP,
            .idiag_states = 1U << TCP_LISTEN}};
    int r = send(diag, &q, sizeof q, 0) < 0 ? -errno : 1;
    while (r > 0) r = read_diag_batch(diag, each, ctx);
    return r;
}

/* --- sockets in other namespaces -------------------------------------------------------------- */

static int open_socket_in_netns(const struct ports *p, int namespace, int family) {
    if (setns(namespace, CLONE_NEWNET) < 0) return -errno;
    int fd = family == AF_NETLINK ? socket(family, SOCK_RAW | SOCK_CLOEXEC, NETLINK_SOCK_DIAG)
                                  : socket(family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    int r = fd < 0 ? -errno : fd;
    ensure(setns(p->here, CLONE_NEWNET) == 0); /* must not stay in the other namespace */
    return r;
}

static int open_socket_in_machine(const struct ports *p, const struct machine *m, int family) {
    char path[64];
    snprintf(path, sizeof path, "/proc/%d/ns/net", (int) machine_get_init_pid(m));
    auto_fd int ns = open(path, O_RDONLY | O_CLOEXEC);
    return ns < 0 ? -errno : open_socket_in_netns(p, ns, family);
}

static int listen_on_host(const struct ports *p, uint16_t number, int family) {
    struct sockaddr_in v4 = {.sin_family = AF_INET, .sin_port = htons(number)};
    struct sockaddr_in6 v6 = {.sin6_family = AF_INET6, .sin6_port = htons(number)};
    const int on = 1;
    v4.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    v6.sin6_addr = in6addr_loopback;
    auto_fd int fd = open_socket_in_netns(p, p->host, family);
    if (fd < 0) return fd;
    if (setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on) < 0) return -errno;
    int r = family == AF_INET ? bind(fd, (struct sockaddr *) &v4, sizeof v4)
                              : bind(fd, (struct sockaddr *) &v6, sizeof v6);
    return r < 0 ? -errno : steal_fd(&fd);
}

/* --- connections ------------------------------------------------------------------------------ */

static void on_relay_end(void *ctx) {
    struct ports *p = ctx;
    p->relays--;
}

/* Picks round-robin among the machines that listen on PORT, skipping any that are now off. */
static int socket_on_next_machine(struct port *port) {
    struct ports *p = port->ports;
    for (unsigned i = 0; i < p->n; i++) {
        unsigned k = p->turn++ % p->n;
        int fd = port->machines & UINT64_C(1) << k
                     ? open_socket_in_machine(p, &p->machines[k], AF_INET)
                     : -1;
        if (fd >= 0) return fd;
    }
    return -ENOTCONN;
}

static void on_connection(uv_stream_t *listener, int status) {
    struct port *port = listener->data;
    struct ports *p = port->ports;
    if (status < 0) return;
    struct sockaddr_in to = {.sin_family = AF_INET, .sin_port = htons(port->number)};
    to.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    int fd = p->relays < RELAYS_MAX ? socket_on_next_machine(port) : -EAGAIN;
    relay_start(listener, fd, &to, on_relay_end, p);
    p->relays++;
}

/* --- the host's listeners --------------------------------------------------------------------- */

static void on_closed(uv_handle_t *h) {
    struct port *port = h->data;
    if (--port->open == 0 && port->is_gone) mem_free(port);
}

static void remove_port(struct port *port) {
    list_del(&port->node);
    port->is_gone = true;
    if (port->open == 0) {
        mem_free(port);
        return;
    }
    for (unsigned i = 0; i < FAMILIES; i++) {
        uv_handle_t *h = (uv_handle_t *) &port->listeners[i];
        if (h->data && !uv_is_closing(h)) uv_close(h, on_closed);
    }
}

static int open_listener(struct port *port, uv_tcp_t *listener, int family) {
    struct ports *p = port->ports;
    auto_fd int fd = listen_on_host(p, port->number, family);
    if (fd < 0) return fd;
    (void) uv_tcp_init(p->loop, listener); /* creates no socket, so cannot fail */
    listener->data = port;
    port->open++;
    int r = uv_tcp_open(listener, fd);
    if (r == 0) {
        fd = -1; /* owned by the handle */
        r = uv_listen((uv_stream_t *) listener, BACKLOG, on_connection);
    }
    if (r < 0) uv_close((uv_handle_t *) listener, on_closed);
    return r;
}

/* IPv6 is optional, because the host may not have it. */
static void open_listeners(struct port *port) {
    int r = open_listener(port, &port->listeners[0], AF_INET);
    if (r == 0) {
        (void) open_listener(port, &port->listeners[1], AF_INET6);
        log_info("port.held", "port=%u", port->number);
    } else if (!port->is_taken) {
        port->is_taken = true;
        log_warn("port.taken", "port=%u err=\"%s\"", port->number, err_text(r));
    }
}

struct seen {
    struct ports *ports;
    uint64_t bit;
};

static void record_listening_port(void *ctx, uint16_t number) {
    const struct seen *s = ctx;
    list_each_entry (struct port, port, &s->ports->all, node) {
        if (port->number != number) continue;
        port->machines |= s->bit;
        return;
    }
    struct port *port = mem_zalloc(sizeof *port);
    ensure(port);
    port->ports = s->ports;
    port->number = number;
    port->machines = s->bit;
    list_add_tail(&s->ports->all, &port->node);
}

static void scan_machine(struct ports *p, unsigned k) {
    struct seen s = {p, UINT64_C(1) << k};
    if (machine_get_init_pid(&p->machines[k]) <= 0) return;
    auto_fd int diag = open_socket_in_machine(p, &p->machines[k], AF_NETLINK);
    int r = diag < 0 ? diag : ports_for_each_listening(diag, AF_INET, record_listening_port, &s);
    if (r == 0)
        (void) ports_for_each_listening(diag, AF_INET6, record_listening_port,
                                        &s); /* IPv6 may be disabled */
    if (r < 0 && r != p->failed)
        log_warn("ports.look", "machine=%s err=\"%s\"", p->machines[k].name, err_text(r));
    if (r < 0) p->failed = r;
}

void ports_sync_host_listeners(struct ports *p) {
    list_each (it, &p->all) list_entry(it, struct port, node)->machines = 0;
    for (unsigned k = 0; k < p->n; k++) scan_machine(p, k);
    list_each_safe (it, &p->all) {
        struct port *port = list_entry(it, struct port, node);
        if (!port->machines)
            remove_port(port);
        else if (!port->open)
            open_listeners(port);
    }
}

void ports_init(struct ports *p, uv_loop_t *loop, int host, int here,
                const struct machine *machines, unsigned n) {
    *p = (struct ports){.loop = loop, .host = host, .here = here, .machines = machines, .n = n};
    list_init(&p->all);
}
