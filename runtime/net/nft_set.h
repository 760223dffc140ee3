// SPDX-License-Identifier: Apache-2.0
/* Reads the elements of an nftables set over netlink. Use from the thread that owns the socket. */
#ifndef ORLOP_NET_NFT_SET_H
#define ORLOP_NET_NFT_SET_H

#include "netlink.h"

struct nft_element {
    uint32_t key[10];    /* as the kernel stores it: each part is padded to 4 bytes */
    uint64_t packets;    /* of its counter; 0 without one */
    uint64_t expires_ms; /* remaining lifetime; 0 without a timeout */
};

/* Calls EACH for the elements of SET in table `inet orlop`. SOCKET is a NETLINK_NETFILTER socket. If the set changes
 * meanwhile, elements may be missing or repeated. -ENOENT: there is no such set. */
typedef void (*nft_element_cb)(void *arg, const struct nft_element *element);
must_use int nft_set_list(struct netlink *socket, const char *set, nft_element_cb each, void *arg);

#endif
