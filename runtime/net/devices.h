// SPDX-License-Identifier: Apache-2.0
/* Reconciles the gateway devices "olg<n>", their addresses and uplink forwarding with the desired networks.
 * Idempotent. Original forwarding settings are kept in the record file. Runs on the event loop. */
#ifndef ORLOP_NET_DEVICES_H
#define ORLOP_NET_DEVICES_H

#include "ifname.h"
#include "netlink.h"
#include "proto/base/buf.h"
#include "state.h"

struct devices {
    struct netlink rt;
    const char *record; /* borrowed from net_config; NULL = none */
    struct net__uplink
        uplinks[NET__UPLINKS_MAX]; /* interfaces where Orlop enabled forwarding; sorted */
    size_t n_uplinks;
    char conflict[ERR_TEXT_MAX]; /* a conflict for the administrator to resolve, or "" */
};

must_use int devices_open(struct devices *d, const struct net_config *cfg, struct err *err);
void devices_close(struct devices *d); /* leaves the kernel as it is */

/* What was repaired is appended to LOG as "a; b". */
must_use int devices_ensure(struct devices *d, const struct net__state *want, struct buf *log,
                            struct err *err);

/* Creates and removes only the gateways of the networks that came or went since OLD, whose devices must be intact.
 * False: call devices_ensure, which also reports any error. */
must_use bool devices_change(struct devices *d, const struct net__state *old,
                             const struct net__state *want, struct buf *log);

/* Removes Orlop's devices and restores the uplinks' forwarding settings. */
must_use int devices_remove(struct devices *d, struct err *err);

#endif
