// SPDX-License-Identifier: Apache-2.0
/* Creates the veth pairs of a container's network namespace. Runs between clone and exec, so it must not allocate,
 * and uses only libc. */
#ifndef ORLOP_NET_ATTACH_H
#define ORLOP_NET_ATTACH_H

#include "keeper.pb-c.h"
#include "proto/base/err.h"

/* A rtnetlink socket of the host, opened before its namespace is left: the host's end of each link
 * is set up through it. */
struct attach_host {
    int netlink;
};
must_use int attach_host_open(struct attach_host *ret, struct err *err);
void attach_host_close(struct attach_host *h);

/* In the new namespace: lo up, each LINK made (host side up, in its group, proxy_arp, proxy_delay
 * 0, a permanent neighbour and a /32 route), address, mtu, up, default route. One that is a DEVICE is
 * not made but moved in. Before return
 * everything works; on failure the namespace is thrown away with all its links. */
must_use int attach_links(const struct attach_host *host, Orlop__SandboxLink *const *links,
                          size_t n, struct err *err);

/* Adds an IP route to each link's whole network, which may have grown, and renews its `route6`. Any thread. */
must_use int attach_widen(Orlop__SandboxLink *const *links, size_t n, struct err *err);

/* Replaces the addresses of existing devices with those of LINKS. Any thread. */
must_use int attach_readdress(Orlop__SandboxLink *const *links, size_t n, struct err *err);

/* Returns the MAC address of the container's end. Any thread. */
uint64_t attach_mac(const Orlop__SandboxLink *l);

#endif
