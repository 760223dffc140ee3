// SPDX-License-Identifier: Apache-2.0
/* Applies the network view (the networks, services and peers sent by the scheduler) to the kernel, DNS and the port
 * proxy. Only then may the tasks assigned with it start, and the scheduler receives Applied. A failure is retried
 * every VIEW_RETRY_MS.
 * Call on the event loop; kernel changes run on the network thread (net_thread.h), and later changes queue up. */
#ifndef ORLOP_AGENT_NETWORK_VIEW_H
#define ORLOP_AGENT_NETWORK_VIEW_H

#include "agent/core/core.h"
#include "agent/network/net_thread.h"
#include "agent/network/ports.h"
#include "agent/prepare/prepare_task.h"
#include "runtime/net/net.h"

struct aview;

enum { VIEW_RETRY_MS = 1000 };

/* Version IDX is in the kernel. Without WHOLE, existing networks have kept their subnets. */
typedef void aview_applied_cb(void *ctx, uint64_t idx, bool whole);

must_use int aview_new(struct core *core, struct net_thread *kernel, struct ports *ports,
                       aview_applied_cb *applied, void *ctx, struct aview **ret);
void aview_changed(struct aview *v);
/* Call when the set of forwarded ports may have changed. */
void aview_ports_answered(struct aview *v);
uint64_t aview_applied_idx(const struct aview *v); /* 0 = none in this process yet */
size_t aview_taken_ports(const struct aview *v, Orlop__TakenPort ret[static PORTS_REPORTED_MAX]);
/* Lists tenants that recently hit their connection limit, once a minute. Valid until the view changes. */
size_t aview_crowded(struct aview *v, const char *ret[static NET_CROWDED_MAX]);
/* Sets H->egress_denials, H->path_faults and H->ipv4_only, which are valid until the next event. */
void aview_report(struct aview *v, Orlop__Heartbeat *h);
/* True if any network interface of the container SANDBOX still exists. */
bool aview_links_exist(const Orlop__TaskSpec *task, const char *sandbox);
/* [pool] Deletes those interfaces from a namespace that outlives the container. */
must_use int aview_cut_links(const Orlop__TaskSpec *task, const char *sandbox, struct err *err);
bool aview_all_links_exist(const Orlop__TaskSpec *task, const char *sandbox);
/* Lists TASK's networks in the order of its addresses, skipping any not in the view. Returns the count. */
size_t aview_task_networks(const struct aview *v, const Orlop__TaskSpec *task,
                           struct prepare_network ret[static LIMIT_NETWORKS]);
/* -EADDRINUSE: a subnet of TASK conflicts with the host, or its service could not be applied. -EINPROGRESS: a
 * conflict is being rechecked; retry after APPLIED once aview_has_rechecked is true. */
must_use int aview_check_networks(struct aview *v, const Orlop__TaskSpec *task, struct err *err);
bool aview_has_rechecked(const struct aview *v);
/* Network thread only: the version being applied, and whether it forwards PORT to tasks. */
uint64_t aview_applying_idx(const struct aview *v);
bool aview_forwards(const struct aview *v, const Orlop__Port *port);
void aview_close(struct aview *v);

#endif
