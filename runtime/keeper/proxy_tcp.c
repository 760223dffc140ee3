// SPDX-License-Identifier: Apache-2.0
/* TCP forwarding with splice(2), including half-close. Without a target the client is closed, and a refusal is
 * passed on as a reset. If a target does not respond, another is tried each second. At the connection limit, clients
 * wait in the backlog. Keep-alive detects dead peers; idle half-closed connections time out. */
#include <errno.h>
#include <fcntl.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <unistd.h>

#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proxy_int.h"

enum {
    ACCEPT_BATCH = 64,
    KEEPALIVE_IDLE_S = 60,
    KEEPALIVE_EVERY_S = 10,
    KEEPALIVE_TRIES = 6,
    SYN_TRIES = 3,
    DIAL_MS = 1000, /* TCP's own pause before it repeats itself */
    DIALS = 15      /* as long as SYN_TRIES last */
};

#define SIDE_EVENTS (EPOLLIN | EPOLLOUT | EPOLLRDHUP | EPOLLET)

struct side { /* one socket, and the pipe of what was read from it */
    struct loop_source source;
    struct connection *of;
    int pipe[2];
    size_t held; /* bytes in the pipe */
    bool eof;    /* it sends no more */
    bool shut;   /* and the other side was told */
};

struct connection {
    struct list node, in_ready, in_port, in_dialing;
    struct proxy *proxy;
    struct port *port;   /* NULL: it is held no more */
    struct side side[2]; /* the client's, the target's */
    struct sockaddr_in target;
    int64_t dialed_ms;
    unsigned dials;
    uint32_t tenant; /* for whom it counts */
    int64_t active_ms;
    struct loop_garbage garbage;
};

static struct side *other(struct side *s) {
    return &s->of->side[s == &s->of->side[0]];
}

/* One port may have half of what is free, so that no flood of one keeps the others from theirs. */
static bool has_room(const struct port *port) {
    const struct proxy *p = port->proxy;
    return port->n_connections < p->connections_max - p->n_connections &&
           proxy__has_share(&p->tcp_shares, port->tenant, p->connections_max);
}

static void listen_events(struct port *port, uint32_t events) {
    for (size_t i = 0; i < array_len(port->sockets); i++)
        if (port->sockets[i].source.ready)
            loop_events(&port->proxy->loop, &port->sockets[i].source, events);
}

static void wait_for_room(struct port *port) {
    list_del(&port->in_waiting);
    list_add_tail(&port->proxy->waiting, &port->in_waiting);
    listen_events(port, 0);
}

static void use_room(struct proxy *p) {
    list_each_safe (it, &p->waiting) {
        struct port *port = list_entry(it, struct port, in_waiting);
        if (!has_room(port)) continue;
        list_del(it);
        listen_events(port, EPOLLIN);
    }
}

static void leave_port(struct connection *c) {
    if (c->port) c->port->n_connections--;
    c->port = NULL;
    list_del(&c->in_port);
}

void proxy__tcp_drop(struct port *port) {
    list_del(&port->in_waiting);
    list_each_safe (it, &port->connections) leave_port(list_entry(it, struct connection, in_port));
}

static void bury(struct connection *c) {
    struct proxy *p = c->proxy;
    for (size_t i = 0; i < 2; i++) {
        loop_remove(&p->loop, &c->side[i].source);
        fd_close(&c->side[i].pipe[0]);
        fd_close(&c->side[i].pipe[1]);
    }
    list_del(&c->node);
    list_del(&c->in_ready);
    list_del(&c->in_dialing);
    leave_port(c);
    p->n_connections--;
    proxy__count(&p->tcp_shares, c->tenant, -1);
    loop_free_later(&p->loop, &c->garbage, c);
    use_room(p);
}

/* The kernel keeps the port of an ended connection for a minute, and has 28,000 of them: with 300 connections a
 * second it soon looks for a free one longer than all the rest takes. Bound by name, one that rests is taken at
 * once, which is safe by TCP's time stamps. So the oldest comes again when many rest. */
static void rest(struct proxy *p, int fd) {
    union address a = {0};
    socklen_t n = sizeof a;
    if (getsockname(fd, &a.any, &n) < 0) return;
    if (p->n_rested - p->n_again == PROXY_RESTING) p->n_again++; /* the kernel's again */
    p->resting[p->n_rested++ % PROXY_RESTING] = ntohs(a.v4.sin_port);
}

static uint16_t rested(struct proxy *p) {
    if (p->n_rested - p->n_again < PROXY_RESTING / 2) return 0;
    return p->resting[p->n_again++ % PROXY_RESTING];
}

/* A failed side: the other one sees a reset, not a clean end with bytes missing. */
static void reset(struct connection *c) {
    struct linger l = {.l_onoff = 1, .l_linger = 0};
    for (size_t i = 0; i < 2; i++)
        (void) setsockopt(c->side[i].source.fd, SOL_SOCKET, SO_LINGER, &l, sizeof l);
    bury(c);
}

static bool again(ssize_t n) {
    return n < 0 && (errno == EAGAIN || errno == EINTR);
}

/* One step from S to the other side: 1 moved, 0 would block, negative: broken. */
static int step(struct side *s) {
    struct side *to = other(s);
    int moved = 0;
    if (!s->eof && s->held < PROXY_PIPE_BYTES) {
        ssize_t n = splice(s->source.fd, NULL, s->pipe[1], NULL, PROXY_PIPE_BYTES - s->held,
                           SPLICE_F_MOVE | SPLICE_F_NONBLOCK);
        if (n < 0 && !again(n) && errno != ENOTCONN) return -errno;
        if (n == 0) s->eof = true;
        if (n > 0) s->held += (size_t) n;
        moved |= n > 0;
    }
    if (s->held) {
        ssize_t n = splice(s->pipe[0], NULL, to->source.fd, NULL, s->held,
                           SPLICE_F_MOVE | SPLICE_F_NONBLOCK);
        if (n < 0 && !again(n) && errno != ENOTCONN) return -errno;
        if (n > 0) s->held -= (size_t) n;
        moved |= n > 0;
    }
    if (s->eof && !s->held && !s->shut && shutdown(to->source.fd, SHUT_WR) == 0) s->shut = true;
    return moved;
}

static void pump(struct connection *c) {
    list_del(&c->in_ready);
    int moved = 1;
    for (int i = 0; i < PROXY_STEPS && moved; i++) {
        moved = 0;
        for (size_t j = 0; j < 2; j++) {
            int r = step(&c->side[j]);
            if (r < 0) {
                reset(c);
                return;
            }
            moved |= r;
        }
    }
    if (c->side[0].shut && c->side[1].shut) {
        rest(c->proxy, c->side[1].source.fd);
        bury(c);
        return;
    }
    c->active_ms = c->proxy->now_ms;
    list_del(&c->node);
    list_add_tail(&c->proxy->connections, &c->node);
    if (moved)
        list_add_tail(&c->proxy->ready, &c->in_ready); /* edge-triggered: not seen empty yet */
}

static void on_side(struct loop_source *source, uint32_t events) {
    struct side *s = container_of(source, struct side, source);
    if (s == &s->of->side[1])
        list_del(&s->of->in_dialing); /* it says nothing before it is connected */
    if (events & EPOLLERR)
        reset(s->of);
    else
        pump(s->of);
}

static void tune(int fd) {
    static const struct {
        int level, option, value;
    } options[] = {{SOL_SOCKET, SO_KEEPALIVE, 1},
                   {SOL_SOCKET, SO_REUSEADDR, 1}, /* see `rested` */
                   {IPPROTO_TCP, TCP_NODELAY, 1},
                   {IPPROTO_TCP, TCP_KEEPIDLE, KEEPALIVE_IDLE_S},
                   {IPPROTO_TCP, TCP_KEEPINTVL, KEEPALIVE_EVERY_S},
                   {IPPROTO_TCP, TCP_KEEPCNT, KEEPALIVE_TRIES},
                   {IPPROTO_TCP, TCP_SYNCNT, SYN_TRIES}};
    for (size_t i = 0; i < array_len(options); i++) /* each of them only makes it better */
        (void) setsockopt(fd, options[i].level, options[i].option, &options[i].value,
                          sizeof options[i].value);
}

/* To the address that leads to TARGET: another one's connections by the same port are in nobody's way. */
static int bind_towards(int fd, const struct sockaddr_in *target, uint16_t port) {
    auto_fd int asker = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    union address a = {.v4 = *target};
    socklen_t n = sizeof a;
    if (asker < 0 || connect(asker, &a.any, sizeof a.v4) < 0 || getsockname(asker, &a.any, &n) < 0)
        return -errno;
    a.v4.sin_port = htons(port);
    return bind(fd, &a.any, sizeof a.v4) < 0 ? -errno : 0;
}

/* By port LEFT_BY, 0: by one that the kernel chooses. */
static int dial_by(const struct sockaddr_in *target, uint16_t left_by) {
    auto_fd int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (fd < 0) return -errno;
    tune(fd);
    int r = left_by ? bind_towards(fd, target, left_by) : 0;
    if (r < 0) return r;
    union address a = {.v4 = *target};
    if (connect(fd, &a.any, sizeof a.v4) < 0 && errno != EINPROGRESS) return -errno;
    return steal_fd(&fd);
}

static int dial(struct proxy *p, const struct sockaddr_in *target) {
    uint16_t left_by = rested(p);
    int fd = left_by ? dial_by(target, left_by) : -EADDRINUSE;
    return fd == -EADDRINUSE || fd == -EADDRNOTAVAIL ? dial_by(target, 0) : fd;
}

static bool same_target(const struct sockaddr_in *a, const struct sockaddr_in *b) {
    return a->sin_addr.s_addr == b->sin_addr.s_addr && a->sin_port == b->sin_port;
}

/* Another target than *TARGET, which it becomes. One that has no route (its link has just gone) is known
 * at once: the next one then, until each had its turn. */
static int dial_one(struct proxy *p, const struct port *port, struct sockaddr_in *target) {
    int fd = -EHOSTUNREACH;
    const struct sockaddr_in last = *target;
    size_t first = port->n_targets ? (size_t) (proxy__pick(p, port) - port->targets) : 0;
    for (size_t i = 0; i < port->n_targets; i++) {
        const struct sockaddr_in *t = &port->targets[(first + i) % port->n_targets];
        if (same_target(t, &last)) continue;
        fd = dial(p, t);
        if (fd == -EHOSTUNREACH || fd == -ENETUNREACH) continue;
        *target = *t;
        break;
    }
    return fd;
}

static void note_dial(struct connection *c) {
    if (++c->dials > DIALS) return; /* the last one has TCP's own patience */
    c->dialed_ms = c->proxy->now_ms;
    list_add_tail(&c->proxy->dialing, &c->in_dialing);
}

/* Nothing was sent yet, so the client notices no more than the time. */
static void dial_another(struct connection *c) {
    struct loop_source *s = &c->side[1].source;
    list_del(&c->in_dialing);
    if (!c->port) return;
    note_dial(c);
    auto_fd int fd = dial_one(c->proxy, c->port, &c->target);
    if (fd < 0) return; /* there is no other one: TCP asks this one again */
    loop_remove(&c->proxy->loop, s);
    if (loop_add(&c->proxy->loop, s, fd, SIDE_EVENTS, on_side) == 0)
        fd = -1; /* the loop's */
    else
        reset(c);
}

int proxy__tcp_timeout_ms(const struct proxy *p) {
    if (list_empty(&p->dialing)) return -1;
    const struct connection *c = list_entry(p->dialing.next, struct connection, in_dialing);
    int64_t due_ms = c->dialed_ms + DIAL_MS - p->now_ms;
    return due_ms > 0 ? (int) due_ms : 0;
}

static void look_at_silent(struct proxy *p) {
    while (proxy__tcp_timeout_ms(p) == 0)
        dial_another(list_entry(p->dialing.next, struct connection, in_dialing));
}

static int join(struct connection *c, size_t i, int *fd) {
    struct side *s = &c->side[i];
    s->of = c;
    if (pipe2(s->pipe, O_CLOEXEC | O_NONBLOCK) < 0) return -errno;
    int r = loop_add(&c->proxy->loop, &s->source, *fd, SIDE_EVENTS, on_side);
    if (r == 0) *fd = -1; /* the loop's */
    return r;
}

static void connect_through(struct proxy *p, struct port *port, int client_fd) {
    auto_fd int client = client_fd;
    struct sockaddr_in target = {0};
    auto_fd int server = dial_one(p, port, &target);
    if (server < 0) return; /* the client sees the end at once */
    struct connection *c = mem_zalloc(sizeof *c);
    if (!c) return;
    *c = (struct connection){.proxy = p, .port = port, .target = target, .active_ms = p->now_ms};
    for (size_t i = 0; i < 2; i++) c->side[i].pipe[0] = c->side[i].pipe[1] = -1;
    list_init(&c->in_ready);
    list_init(&c->in_dialing);
    list_add_tail(&p->connections, &c->node);
    list_add_tail(&port->connections, &c->in_port);
    port->n_connections++;
    p->n_connections++;
    c->tenant = port->tenant;
    proxy__count(&p->tcp_shares, c->tenant, 1);
    tune(client);
    int r = join(c, 0, &client);
    if (r == 0) r = join(c, 1, &server);
    if (r < 0)
        bury(c);
    else
        note_dial(c);
}

void proxy__tcp_accept(struct loop_source *source, uint32_t events) {
    (void) events;
    struct port *port = container_of(source, struct port_socket, source)->port;
    struct proxy *p = port->proxy;
    for (int i = 0; i < ACCEPT_BATCH; i++) {
        if (!has_room(port)) {
            wait_for_room(port);
            return;
        }
        int fd = accept4(source->fd, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);
        if (fd >= 0) {
            connect_through(p, port, fd);
        } else if (errno == EMFILE || errno == ENFILE || errno == ENOBUFS || errno == ENOMEM) {
            if (p->n_connections) wait_for_room(port); /* until one ends */
            return;
        } else if (errno != ECONNABORTED && errno != EINTR) {
            return;
        }
    }
}

void proxy__tcp_turn(struct proxy *p) {
    struct list turn;
    look_at_silent(p);
    list_init(&turn);
    while (!list_empty(&p->ready)) {
        struct list *it = p->ready.next;
        list_del(it);
        list_add_tail(&turn, it);
    }
    while (!list_empty(&turn)) pump(list_entry(turn.next, struct connection, in_ready));
}

void proxy__tcp_sweep(struct proxy *p) {
    list_each_safe (it, &p->connections) {
        struct connection *c = list_entry(it, struct connection, node);
        if (p->now_ms - c->active_ms < PROXY_HALF_CLOSED_MS) return; /* the later ones too */
        if (c->side[0].shut || c->side[1].shut) reset(c);
    }
}
