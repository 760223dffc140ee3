// SPDX-License-Identifier: Apache-2.0
/* Deletes conntrack entries made stale by a network change, since NAT maps apply only to new connections. The agent
 * handles local tasks itself (net_connections). Each pass scans the whole table on the event loop, so slow passes
 * are batched. Entries that cannot be deleted expire. */
#ifndef ORLOP_RUNTIME_NET_CT_FLUSH_H
#define ORLOP_RUNTIME_NET_CT_FLUSH_H

#include "conntrack.h"
#include "state.h"

enum { CT_FLUSH_LEFT_MAX = 16384, CT_FLUSH_REST = 4 };

struct ct_flush {
    struct net__remote *remotes; /* remote blocks at the last scan; NULL = unchanged */
    size_t n_remotes;
    uint32_t *left; /* addresses removed from load balancing */
    size_t n_left, cap_left;
    int64_t after_mono_ms; /* earliest time of the next scan */
};
void ct_flush_fini(struct ct_flush *f);

/* Deletes UDP entries that reached the host while their port had no backend. */
void ct_flush_udp_without_dnat(struct conntrack *c, const struct net__state *old,
                               const struct net__state *new);
/* Deletes the entries of removed networks whose subnet may be reused, and those of released IPv6 addresses. */
void ct_flush_removed_networks(struct conntrack *c, const struct net_config *cfg,
                               const struct net__state *old, const struct net__state *new);
/* Deletes the entries of all current and former networks, at teardown. */
must_use int ct_flush_all(struct conntrack *c, const struct net_config *cfg,
                          const struct net__state *s, struct err *err);

/* For remote tasks: record a change from OLD, which is LOADED or a part of it; get the next scan time (-1 = none); scan against the loaded state NOW. */
void ct_flush_record_remote_changes(struct ct_flush *f, const struct net__state *loaded,
                                    const struct net__state *old, const struct net__state *new);
int64_t ct_flush_deadline_ms(const struct ct_flush *f);
void ct_flush_stale_remote_flows(struct ct_flush *f, struct conntrack *c,
                                 const struct net__state *now);

#endif
