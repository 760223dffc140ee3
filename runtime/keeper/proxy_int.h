// SPDX-License-Identifier: Apache-2.0
/* Limits and internal state of the single-threaded userland proxy. */
#ifndef ORLOP_KEEPER_PROXY_INT_H
#define ORLOP_KEEPER_PROXY_INT_H

#include <netinet/in.h>
#include <stdint.h>

#include "keeper.pb-c.h"
#include "loop.h"
#include "outq.h"
#include "proto/base/list.h"
#include "proto/base/map.h"
#include "proto/base/paths.h"
#include "proxy.h"
#include "request.h"

enum {
    PROXY_CONNECTIONS_MAX = 8192, /* fewer where descriptors are few: FDS_PER_CONNECTION each */
    PROXY_FDS_PER_CONNECTION = 6,
    PROXY_FDS_RESERVED = 256,
    PROXY_PIPE_BYTES = 64 * 1024,
    PROXY_STEPS = 8,               /* of PROXY_PIPE_BYTES, per connection and turn */
    PROXY_HALF_CLOSED_MS = 300000, /* without a byte: given up */
    PROXY_RESTING = 8192,          /* ring size; the oldest port is reused once it is half full */
    PROXY_SESSIONS_MAX = 1024,
    PROXY_SESSION_BUCKETS = 256,
    PROXY_UDP_IDLE_MS = 60000,
    PROXY_UDP_BATCH = 32, /* datagrams per socket and turn */
    PROXY_SWEEP_MS = 5000,
    PROXY_TENANTS = 1024, /* maximum tenant IDs */
    PROXY_PEERS_MAX = 8,
    PROXY_QUEUE_MAX = 1 << 20,
    PROXY_PACKET_BYTES = 192 * 1024,
};

union address {
    struct sockaddr any;
    struct sockaddr_in v4;
    struct sockaddr_in6 v6;
};

struct proxy;

struct port_socket {
    struct loop_source source;
    struct port *port;
    bool v6;
};

/* Connection or session counts per tenant. */
struct proxy_shares {
    uint16_t all, of[PROXY_TENANTS];
};

/* All tenants together get half of MOST, and each at most half of what the others leave. 0 means no tenant. */
static inline bool proxy__has_share(const struct proxy_shares *s, uint32_t tenant, size_t most) {
    return !tenant || (size_t) s->of[tenant] + s->all < most / 2;
}

static inline void proxy__count(struct proxy_shares *s, uint32_t tenant, int more) {
    if (!tenant) return;
    s->of[tenant] = (uint16_t) (s->of[tenant] + more);
    s->all = (uint16_t) (s->all + more);
}

struct port {
    struct proxy *proxy;
    char key[80]; /* "PROTOCOL HOST_IP PORT" */
    uint32_t protocol, tenant;
    bool wanted; /* named by the list that is being applied */
    struct port_socket sockets[2];
    struct sockaddr_in *targets;
    size_t n_targets;
    struct list connections; /* TCP */
    size_t n_connections;
    struct list in_waiting; /* no room for its next connection */
    struct list sessions;   /* UDP */
    struct loop_garbage garbage;
};

struct proxy {
    struct paths paths;
    struct loop loop;
    struct loop_source signals, listener;
    struct list peers;
    struct map ports;
    struct list connections; /* least recently active first */
    struct list ready;       /* connections with more data to forward */
    struct list dialing;     /* connections waiting for their target, oldest first */
    size_t n_connections, connections_max;
    struct list waiting; /* ports waiting for a free connection slot */
    /* Ring of recently closed source ports, oldest first, with its push and pop counts. */
    uint16_t resting[PROXY_RESTING];
    size_t n_rested, n_again;
    struct list sessions; /* least recently active first */
    struct list buckets[PROXY_SESSION_BUCKETS];
    size_t n_sessions;
    int netlink; /* cached socket for hang_up() */
    struct proxy_shares tcp_shares, udp_shares;
    struct budget budget;
    int64_t now_ms, next_sweep_ms;
    uint64_t random;
    bool stop;
    char packet[PROXY_PACKET_BYTES];
    char datagram[65536];
};

/* proxy_ports.c */
void proxy__apply(struct proxy *p, const Orlop__ProxyWant *want, Orlop__ProxyReply *reply,
                  Orlop__ProxyRefusal *refusals, Orlop__ProxyRefusal **pointers);
const struct sockaddr_in *proxy__pick(struct proxy *p, const struct port *port); /* NULL = none */

/* proxy_tcp.c */
void proxy__tcp_accept(struct loop_source *s, uint32_t events);
void proxy__tcp_drop(struct port *port); /* its connections go on without it */
void proxy__tcp_turn(struct proxy *p);
int proxy__tcp_timeout_ms(const struct proxy *p); /* until the next connect retry; -1 = never */
void proxy__tcp_sweep(struct proxy *p);

/* proxy_udp.c */
void proxy__udp_receive(struct loop_source *s, uint32_t events);
void proxy__udp_sweep(struct proxy *p);
void proxy__udp_drop(struct port *port);     /* all its sessions */
void proxy__udp_retarget(struct port *port); /* after its targets have changed */

#endif
