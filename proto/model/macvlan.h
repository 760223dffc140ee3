// SPDX-License-Identifier: Apache-2.0
/* macvlan networks put containers directly on a LAN, past the node's packet filters. The scheduler allocates their
 * addresses as usual, but nodes create no gateway, IP route or VIP for them. A container cannot reach its node that
 * way, so one without another network also gets an internal network, for DNS. Pure. */
#ifndef ORLOP_PROTO_MODEL_MACVLAN_H
#define ORLOP_PROTO_MODEL_MACVLAN_H

#include "manifest.pb-c.h"
#include "proto/base/err.h"

/* The container's interface on that internal network. */
#define MACVLAN_DNS_INTERFACE "orlop-dns"

/* The kernel's number for a mode; 0 if it is not supported. */
uint32_t macvlan_mode(const char *name);
/* Either may be NULL. */
bool macvlan_equal(const Orlop__Macvlan *a, const Orlop__Macvlan *b);
/* One allocation, for mem_free. NULL: out of memory. */
Orlop__Macvlan *macvlan_copy(const Orlop__Macvlan *m);

/* Validate a network that has `macvlan`, and the USE of one by S. */
must_use int macvlan_check_network(const Orlop__Network *n, struct err *err);
must_use int macvlan_check_service(const Orlop__Service *s, const Orlop__ServiceNetwork *use,
                                   struct err *err);

#endif
