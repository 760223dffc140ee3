// SPDX-License-Identifier: Apache-2.0
#include "ports.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <sched.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "proto/defaults.h"
#include "relay.h"
#include "runtime/base/fd.h"
#include "runtime/base/log.h"
#include "runtime/base/mem.h"

enum { TABLE_MAX = 8 << 20, LISTENING = 0x0a, BACKLOG = 128, RELAYS_MAX = 1024, FAMILIES = 2 };

struct port {
    struct list node;
    struct ports *ports;
    uint16_t number;
    unsigned machines; /* a bit each */
    uv_tcp_t listeners[FAMILIES];
    unsigned open; /* listeners, or those that still close */
    bool is_gone;
    bool is_taken; /* by another program of the host; said once */
};

/* --- what the machines listen on -------------------------------------------------------------- */

/* "0100007F" or four such words: an address as it lies in memory, in words of this machine. */
static bool is_reachable(const char *hex) {
    uint32_t w[4] = {0};
    int n =
        sscanf(hex, "%8" SCNx32 "%8" SCNx32 "%8" SCNx32 "%8" SCNx32, &w[0], &w[1], &w[2], &w[3]);
    if (n == 1) return w[0] == htonl(INADDR_ANY) || w[0] == htonl(INADDR_LOOPBACK);
    return n == 4 && !w[0] && !w[1] && !w[2] && !w[3];
}

void ports_parse(const char *text, void (*each)(void *ctx, uint16_t port), void *ctx) {
    for (const char *line = text; line; line = strchr(line, '\n')) {
        if (*line == '\n') line++;
        char address[33];
        unsigned port, state;
        if (sscanf(line, " %*u: %32[0-9A-F]:%4x %*[0-9A-F]:%*x %x", address, &port, &state) != 3)
            continue;
        if (state == LISTENING && port && is_reachable(address)) each(ctx, (uint16_t) port);
    }
}

/* --- sockets in other namespaces -------------------------------------------------------------- */

static int socket_in(const struct ports *p, int namespace, int family) {
    if (setns(namespace, CLONE_NEWNET) < 0) return -errno;
    int fd = socket(family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    int r = fd < 0 ? -errno : fd;
    ensure(setns(p->here, CLONE_NEWNET) == 0); /* else all others would be made there */
    return r;
}

static int socket_at(const struct ports *p, const struct machine *m) {
    char path[64];
    snprintf(path, sizeof path, "/proc/%d/ns/net", (int) machine_init(m));
    auto_fd int ns = open(path, O_RDONLY | O_CLOEXEC);
    return ns < 0 ? -errno : socket_in(p, ns, AF_INET);
}

static int listen_on_host(const struct ports *p, uint16_t number, int family) {
    struct sockaddr_in v4 = {.sin_family = AF_INET, .sin_port = htons(number)};
    struct sockaddr_in6 v6 = {.sin6_family = AF_INET6, .sin6_port = htons(number)};
    const int on = 1;
    v4.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    v6.sin6_addr = in6addr_loopback;
    auto_fd int fd = socket_in(p, p->host, family);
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

/* The next machine that has it; one that has lost its power meanwhile is passed over. */
static int reach(struct port *port) {
    struct ports *p = port->ports;
    for (unsigned i = 0; i < p->n; i++) {
        unsigned k = p->turn++ % p->n;
        int fd = port->machines & 1U << k ? socket_at(p, &p->machines[k]) : -1;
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
    int fd = p->relays < RELAYS_MAX ? reach(port) : -EAGAIN;
    relay_start(listener, fd, &to, on_relay_end, p);
    p->relays++;
}

/* --- the host's listeners --------------------------------------------------------------------- */

static void on_closed(uv_handle_t *h) {
    struct port *port = h->data;
    if (--port->open == 0 && port->is_gone) mem_free(port);
}

static void drop(struct port *port) {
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

static int hold_one(struct port *port, uv_tcp_t *listener, int family) {
    struct ports *p = port->ports;
    auto_fd int fd = listen_on_host(p, port->number, family);
    if (fd < 0) return fd;
    (void) uv_tcp_init(p->loop, listener); /* makes no socket, so it can't fail */
    listener->data = port;
    port->open++;
    int r = uv_tcp_open(listener, fd);
    if (r == 0) {
        fd = -1; /* the handle's */
        r = uv_listen((uv_stream_t *) listener, BACKLOG, on_connection);
    }
    if (r < 0) uv_close((uv_handle_t *) listener, on_closed);
    return r;
}

/* A host without IPv6 has the other one. */
static void hold(struct port *port) {
    int r = hold_one(port, &port->listeners[0], AF_INET);
    if (r == 0) {
        (void) hold_one(port, &port->listeners[1], AF_INET6);
        log_info("port.held", "port=%u", port->number);
    } else if (!port->is_taken) {
        port->is_taken = true;
        log_warn("port.taken", "port=%u err=\"%s\"", port->number, err_text(r));
    }
}

struct seen {
    struct ports *ports;
    unsigned bit;
};

static void on_port(void *ctx, uint16_t number) {
    const struct seen *s = ctx;
    list_each (it, &s->ports->all) {
        struct port *port = list_entry(it, struct port, node);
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

static void look_at(struct ports *p, unsigned k) {
    static const char *const tables[] = {"tcp", "tcp6"};
    struct seen s = {p, 1U << k};
    pid_t init = machine_init(&p->machines[k]);
    for (size_t i = 0; init > 0 && i < array_len(tables); i++) {
        char path[64];
        auto_free char *text = NULL;
        snprintf(path, sizeof path, "/proc/%d/net/%s", (int) init, tables[i]);
        if (fd_read_file(AT_FDCWD, path, TABLE_MAX, &text, NULL) == 0)
            ports_parse(text, on_port, &s);
    }
}

void ports_look(struct ports *p) {
    list_each (it, &p->all) list_entry(it, struct port, node)->machines = 0;
    for (unsigned k = 0; k < p->n; k++) look_at(p, k);
    list_each_safe (it, &p->all) {
        struct port *port = list_entry(it, struct port, node);
        if (!port->machines)
            drop(port);
        else if (!port->open)
            hold(port);
    }
}

void ports_init(struct ports *p, uv_loop_t *loop, int host, int here,
                const struct machine *machines, unsigned n) {
    *p = (struct ports){.loop = loop, .host = host, .here = here, .machines = machines, .n = n};
    list_init(&p->all);
}
