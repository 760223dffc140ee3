// SPDX-License-Identifier: Apache-2.0
/* Keeps a service off nodes that would not enforce its security settings, or those of its tenant. Pure. */
#ifndef ORLOP_SCHEDULER_STATE_NODE_SUPPORT_H
#define ORLOP_SCHEDULER_STATE_NODE_SUPPORT_H

#include "scheduler/state/state.h"

bool node_support_needs_kvm(const struct state *s, const struct spec_service *def);
bool node_support_needs_egress(const struct state *s, const struct spec_service *def);
bool node_support_needs_ipv6(const struct state *s, const struct spec_service *def);
/* Returns -ENOSPC with the reason if N lacks one of these. */
must_use int node_support_check(const struct node *n, const struct spec_service *def,
                                struct err *why);

#endif
