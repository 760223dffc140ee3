// SPDX-License-Identifier: Apache-2.0
/* Probes the overlay network's paths to other nodes (probe_table.h), and responds to their probes while the BPF fast
 * path is not loaded. Publishes the results in heartbeats, core.unreachable and RUN/probes. A node without peers has
 * no socket or timer. Event loop only. */
#ifndef ORLOP_AGENT_NETWORK_PROBES_H
#define ORLOP_AGENT_NETWORK_PROBES_H

#include "agent/network/net_thread.h"

struct aprobes;

/* CHANGED is called from the loop after core.unreachable has changed. */
struct aprobes *aprobes_new(struct core *core, struct net_thread *kernel,
                            void (*changed)(void *ctx), void *ctx);
/* Call once PEERS, which are borrowed, are applied to the kernel. */
void aprobes_set_peers(struct aprobes *p, uint32_t own_number, Orlop__ViewPeer *const *peers,
                       size_t n);
/* Sets H->path_faults, which is valid until the next event. */
void aprobes_add_faults_to_heartbeat(struct aprobes *p, Orlop__Heartbeat *h);
void aprobes_close(struct aprobes *p); /* the network thread must be idle */

#endif
