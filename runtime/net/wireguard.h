// SPDX-License-Identifier: Apache-2.0
/* Encrypts overlay traffic when both nodes have WireGuard. Only VXLAN forwarding entries use the device olw0, so
 * other traffic is unaffected. Owns the private key file (0600). Runs on the event loop. */
#ifndef ORLOP_NET_WIREGUARD_H
#define ORLOP_NET_WIREGUARD_H

#include "netlink.h"
#include "state.h"

#define WIREGUARD_DEVICE "olw0"
enum { WIREGUARD_HEADERS = 80 /* encapsulation overhead in bytes */ };

struct wireguard {
    struct netlink genl;
    uint16_t family;  /* 0: this kernel has none, or no key was asked for yet */
    const char *path; /* of the key: borrowed; NULL = there is none */
    uint8_t public_key[NET_KEY_BYTES];
};

void wireguard_init(struct wireguard *w, const char *path);
void wireguard_fini(struct wireguard *w); /* leaves the device as it is */
/* Loads or generates the key. -EOPNOTSUPP without kernel support. */
must_use int wireguard_ensure_key_pair(struct wireguard *w, struct netlink *rt, struct err *err);

/* Creates the device and the missing peers, and removes unknown peers. Existing peers keep their endpoints,
 * which the kernel may have learned from their packets. */
must_use int wireguard_ensure(struct wireguard *w, struct netlink *rt, uint32_t mtu,
                              const struct net__state *want, struct err *err);
must_use int wireguard_remove(struct netlink *rt);
/* Applies only the difference from the loaded state OLD. */
must_use int wireguard_update_peers(struct wireguard *w, const struct net__state *old,
                                    const struct net__state *want);
/* See net_reconnect_peer. */
must_use int wireguard_reconnect(struct wireguard *w, const struct net__peer *p, bool alternate);

/* The bits that a private key has to have. */
void wireguard__clamp_private_key(uint8_t key[static NET_KEY_BYTES]);

/* One message of the device: arbitrary input is safe (fuzzed). The keys of its peers go to EACH. */
void wireguard__parse_device_keys(const struct nlmsghdr *h,
                                  uint8_t public_key[static NET_KEY_BYTES],
                                  void (*each)(void *arg, const uint8_t *key), void *arg);

#endif
