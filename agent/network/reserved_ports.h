// SPDX-License-Identifier: Apache-2.0
/* Reserves host processes' ports against tenants until they have been free for RESERVED_PORTS_MS, so that a restarting
 * process gets its port back. The list is saved as text, since Orlop may start first after a reboot.
 * No I/O or locking. Above RESERVED_PORTS_MAX, the least recently seen port is dropped. */
#ifndef ORLOP_AGENT_NETWORK_RESERVED_PORTS_H
#define ORLOP_AGENT_NETWORK_RESERVED_PORTS_H

#include <stddef.h>
#include <stdint.h>

#include "agent/network/port_owner.h"

enum {
    RESERVED_PORTS_MINUTES = 10,
    RESERVED_PORTS_MS = RESERVED_PORTS_MINUTES * 60000,
    RESERVED_PORTS_MAX = 1024,
    RESERVED_PORTS_TEXT_MAX = RESERVED_PORTS_MAX * (PORTS_AT_MAX + 16)
};

struct reserved_port {
    uint32_t protocol, number;
    char at[PORTS_AT_MAX]; /* listen address, in /proc/net format */
    int64_t seen_mono_ms;
};

struct reserved_ports {
    struct reserved_port v[RESERVED_PORTS_MAX];
    size_t n;
};

/* Records a host listener. */
void reserved_ports_record_use(struct reserved_ports *k, uint32_t protocol, uint32_t number,
                               const char *at, int64_t now_mono_ms);
/* Records all listeners in SEEN, and drops expired entries so that a reload cannot revive them. */
void reserved_ports_record_host_sockets(struct reserved_ports *k, const struct port_owners *seen,
                                        int64_t now_mono_ms);
/* True if an unexpired reservation conflicts with binding HOST_IP ("" = any). */
bool reserved_ports_recently_used(const struct reserved_ports *k, uint32_t protocol,
                                  uint32_t number, const char *host_ip, int64_t now_mono_ms);
/* Drops expired reservations of a port that has a new owner. */
void reserved_ports_drop_expired(struct reserved_ports *k, uint32_t protocol, uint32_t number,
                                 const char *host_ip, int64_t now_mono_ms);

void reserved_ports_serialize(const struct reserved_ports *k,
                              char ret[static RESERVED_PORTS_TEXT_MAX]);
/* Loads TEXT, treating each port as just seen. Skips invalid lines. */
void reserved_ports_parse(struct reserved_ports *k, char *text, int64_t now_mono_ms);

#endif
