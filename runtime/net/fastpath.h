// SPDX-License-Identifier: Apache-2.0
/* Manages the optional BPF program that lets TCP between tasks bypass nftables. It is loaded with the first task and
 * attached to the ingress of task links and the overlay device. The program and maps outlive the agent, whose
 * successor adopts the flows. Errors are logged once, and traffic falls back to nftables.
 * Runs on the event loop; the thread of fastpath_start_link_scan changes only the link map. */
#ifndef ORLOP_NET_FASTPATH_H
#define ORLOP_NET_FASTPATH_H

#include <pthread.h>
#include <stdatomic.h>

#include "conntrack.h"
#include "fastpath_shared.h"
#include "state.h"

struct fastpath {
    bool open, useless; /* useless: the kernel rejected the program */
    bool told;          /* the maps are populated; until then no flow is created */
    int program, flows, networks, vips, slots, links, machines, settings, prefixes, statics;
    uint32_t generation;   /* see fastpath_shared.h */
    int64_t sweep_mono_ms; /* next expiry scan */
    bool looking;          /* THREAD is scanning devices; it sets LOOKED when done */
    pthread_t thread;
    atomic_bool looked, cancel_scan;
};

void fastpath_close(struct fastpath *f); /* leaves the kernel as it is, and cancels a scan */

/* From OLD to WANT; one that is not open yet takes all of WANT. */
void fastpath_apply(struct fastpath *f, struct netlink *rt, const struct net__state *old,
                    const struct net__state *want);
/* Like fastpath_apply, for services only. */
void fastpath_sync_vip_maps(struct fastpath *f, const struct net__state *old,
                            const struct net__state *want);

/* Registers a device, or removes it if KIND is 0. */
void fastpath_link(struct fastpath *f, struct netlink *rt, uint32_t index, enum fastpath_link kind);
/* Starts a background scan of devices (see settle_links); reports whether it is running. */
void fastpath_start_link_scan(struct fastpath *f);
bool fastpath_link_scan_is_running(struct fastpath *f);
/* Returns 0 for a device that carries no task traffic. */
enum fastpath_link fastpath_classify_link(const struct netlink_link *l);

/* Deletes the flows that OVER selects, and returns their number. */
int fastpath_delete_matching_flows(struct fastpath *f, conntrack_wrong_cb over, const void *arg);

/* Expiry of closed and idle flows. */
int64_t fastpath_next_sweep_ms(const struct fastpath *f); /* -1 = never */
void fastpath_delete_expired_flows(struct fastpath *f, uint32_t tick);
uint32_t fastpath_current_tick(void);

/* Call after IP routes to other nodes have changed. */
void fastpath_routes_changed(struct fastpath *f);

#endif
