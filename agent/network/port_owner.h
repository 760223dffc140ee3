// SPDX-License-Identifier: Apache-2.0
/* Finds the host process that listens on a port. */
#ifndef ORLOP_AGENT_NETWORK_PORT_OWNER_H
#define ORLOP_AGENT_NETWORK_PORT_OWNER_H

#include <stddef.h>
#include <stdint.h>

enum { PORTS_HOLDER_MAX = 96, PORTS_AT_MAX = 33 };

struct port_owner_socket {
    uint64_t inode;
    unsigned port;
    bool searched;                                   /* HOLDER was looked up */
    char at[PORTS_AT_MAX], holder[PORTS_HOLDER_MAX]; /* listen address; owning process */
};

struct port_owner_table {
    bool read, whole; /* the table was loaded; it is complete */
    struct port_owner_socket *v;
    size_t n, cap;
};

/* Zero-initialized cache of listeners, filled on first use. Reading them costs time for every socket on the node,
 * and a tenant can publish hundreds of ports. */
struct port_owners {
    struct port_owner_table tcp, udp;
};
void port_owners_fini(struct port_owners *all);
void port_owners_read(struct port_owners *all); /* [pool] Both tables. */
/* [any] Removes the cached listeners that conflict with HOST_IP and PORT. */
void port_owners_drop(struct port_owners *all, uint32_t protocol, const char *host_ip,
                      uint32_t port);

/* [pool] True if a process listens on PORT at HOST_IP ("" = any). Sets RET, as in "nginx (pid 123)", and AT, the
 * address in /proc/net format. Each is "" if unknown. */
bool port_owner_find(struct port_owners *all, uint32_t protocol, const char *host_ip, uint32_t port,
                     char ret[static PORTS_HOLDER_MAX], char at[static PORTS_AT_MAX]);
/* [any] True if a listener on address AT conflicts with binding HOST_IP. */
bool port_owner_conflicts(const char *at, const char *host_ip);

/* Adds the sockets in STATE from FILE, a table in /proc/net. Returns false if incomplete. */
bool port_owner__read(struct port_owner_table *t, const char *file, unsigned state);

#endif
