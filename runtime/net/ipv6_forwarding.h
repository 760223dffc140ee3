// SPDX-License-Identifier: Apache-2.0
/* Enables IPv6 forwarding without turning the host into a router. Use from one thread.
 *
 * The kernel forwards only if conf/all/forwarding is set. Writing that also sets every interface's own `forwarding`,
 * which makes the interface ignore router advertisements, and deletes the default routes learned from them. So those
 * routes are protected with accept_ra=2 during the write, and the interfaces' settings are then restored.
 *
 * While only Orlop needs forwarding, the rules drop transit traffic. Another program that enables it also sets
 * conf/default/forwarding, which ends that. */
#ifndef ORLOP_RUNTIME_NET_IPV6_FORWARDING_H
#define ORLOP_RUNTIME_NET_IPV6_FORWARDING_H

#include "net.h"

/* Whether new interfaces get IPv6. Any thread. */
bool ipv6_is_enabled(void);

/* Sets CFG's `ipv6` and `no_ipv6_transit` from the previous agent's record. */
void ipv6_forwarding_load_record(struct net_config *cfg);
/* Updates and records them for VIEW (may be NULL). Returns 1 if they changed, so that the rules must be reloaded. */
must_use int ipv6_forwarding_record_owner(struct net_config *cfg, const struct net_view *view,
                                          struct err *err);
/* Call once the rules for CFG are loaded. */
must_use int ipv6_forwarding_enable(const struct net_config *cfg, struct err *err);
/* Call before the rules are removed. */
must_use int ipv6_forwarding_restore(struct net_config *cfg, struct err *err);

#endif
