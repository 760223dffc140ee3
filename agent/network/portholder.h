// SPDX-License-Identifier: Apache-2.0
/* agent/network/portholder.h - which program of this machine listens on a port. */
#ifndef ORLOP_AGENT_NETWORK_PORTHOLDER_H
#define ORLOP_AGENT_NETWORK_PORTHOLDER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum { PORTS_HOLDER_MAX = 96, PORTS_AT_MAX = 33 };

struct portholder_socket {
    uint64_t inode;
    unsigned port;
    bool searched; /* for its holder */
    char at[PORTS_AT_MAX], holder[PORTS_HOLDER_MAX];
};

struct portholder_table {
    bool read, whole;
    struct portholder_socket *v;
    size_t n;
};

/* Who listened when it was first asked; begin with {0}. A look takes as long as all containers have sockets, and a
 * tenant may have hundreds of ports asked for. */
struct portholders {
    struct portholder_table tcp, udp;
};
void portholders_fini(struct portholders *all);
void portholders_read(struct portholders *all); /* [pool] Both tables. */
/* [any] Take those out of what was read that leave no place for another one at HOST_IP. */
void portholders_drop(struct portholders *all, uint32_t protocol, const char *host_ip,
                      uint32_t port);

/* [pool] Does somebody listen on PROTOCOL PORT at HOST_IP ("" = any)? RET: who, "nginx (pid 123)"; "" = it is not known.
 * AT: the address, as /proc/net has it; "" = as RET. */
bool portholder_find(struct portholders *all, uint32_t protocol, const char *host_ip, uint32_t port,
                     char ret[static PORTS_HOLDER_MAX], char at[static PORTS_AT_MAX]);
/* [any] Does who listens AT an address leave no place for another one at HOST_IP? */
bool portholder_meets(const char *at, const char *host_ip);

/* Adds the sockets in STATE of FILE, a table of /proc/net. False: not all of them. */
bool portholder__read(struct portholder_table *t, const char *file, unsigned state);

#endif
