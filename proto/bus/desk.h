// SPDX-License-Identifier: Apache-2.0
/* proto/bus/desk.h - Docker's API for the clients of one who asks: a container, or a member of the cluster.
 *
 * Role     listens at a socket, and reads nothing there: a client makes it start a worker (cli/http/main.c), which ends
 *          when nobody is left. All that a worker reaches is a listener of the bus that is this desk's alone. So whoever
 *          takes a worker over cannot ask as somebody else.
 *          Orlop's own HTTP API has desks, too: there each request says who asks.
 * Thread   [loop]
 * Owns     both sockets, and the worker.
 */
#ifndef ORLOP_PROTO_BUS_DESK_H
#define ORLOP_PROTO_BUS_DESK_H

#include "bus.h"

struct desk;

struct desk_config {
    uv_loop_t *loop;
    struct bus *bus;
    const char *dir;     /* root's alone, but for what SOCKET lies in */
    const char *socket;  /* of clients, below DIR: for whoever gets there */
    const int *listener; /* instead of SOCKET: one that listens, which is TAKEN; NULL: none */
    bool own_api;        /* the worker speaks Orlop's HTTP API, not Docker's */
    const char *cgroup_parent, *cgroup; /* that the worker joins; NULL: none */
    bool yields; /* without a cgroup: it gets the processor after all others */
    const struct bus_conn_ops
        *ops; /* of what the worker asks; kept. No `down` with CTX after desk_close */
    void *ctx;
    const struct bus_peer *as; /* who its connection says to be; NULL: the process */
};

must_use int desk_open(const struct desk_config *c, struct desk **ret, struct err *err);
/* A new connection of a client, non-blocking; or a negative errno. */
must_use int desk_connect(const struct desk *d);
bool desk_has_worker(const struct desk *d);
/* Its worker is killed. LEAVING: this process ends, and does not wait for that. */
void desk_close(struct desk *d, bool leaving);

#endif
