// SPDX-License-Identifier: Apache-2.0
/* cli/dev/ports.h - the machines' TCP ports on the host's loopback: what listens in a machine on every
 * address or on loopback is held on 127.0.0.1 and ::1 of the host, and each connection goes on in a
 * machine that has the port, in turn.
 *
 * Thread   [loop]. A socket belongs for ever to the network namespace in which it was made: so one
 *          process has some in each, without any device or rule between them.
 * Limits   RELAYS_MAX connections; more are ended at once.
 */
#ifndef ORLOP_CLI_DEV_PORTS_H
#define ORLOP_CLI_DEV_PORTS_H

#include <uv.h>

#include "machine.h"
#include "runtime/base/list.h"

struct ports {
    uv_loop_t *loop;
    struct list all;
    int host, here; /* network namespaces */
    const struct machine *machines;
    unsigned n, relays, turn;
    int failed; /* why a look has failed last; said once */
};

/* MACHINES stay the caller's. HOST: the namespace for the listeners, HERE: this process's. */
void ports_init(struct ports *p, uv_loop_t *loop, int host, int here,
                const struct machine *machines, unsigned n);
/* Look which there are now. */
void ports_look(struct ports *p);

/* The TCP ports of FAMILY that anybody on loopback reaches, where DIAG was made: a socket of NETLINK_SOCK_DIAG. */
int ports_listening(int diag, int family, void (*each)(void *ctx, uint16_t port), void *ctx);

#endif
