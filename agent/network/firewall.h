// SPDX-License-Identifier: Apache-2.0
/* Allows Orlop's networks and overlay traffic through host firewalls (Docker, ufw, firewalld).
 * At startup and after each external change, it adds the rules that runtime/net/firewall.h finds missing, and
 * retries failures with back-off. It owns the rules whose comment starts with "orlop:", and the interface "ol+" in
 * firewalld's zone `trusted`.
 * Call on the event loop; one pool job runs the tools. Another program may compete for the head of a chain, so
 * repairs are limited to a burst of AFIREWALL_REPAIRS, then one per AFIREWALL_PAUSE_MS. */
#ifndef ORLOP_AGENT_NETWORK_FIREWALL_H
#define ORLOP_AGENT_NETWORK_FIREWALL_H

#include "agent/core/core.h"

struct afirewall;

enum { AFIREWALL_REPAIRS = 8, AFIREWALL_PAUSE_MS = 10000 };

/* Completes the first check before it returns. NEWS is called when the status changes. */
must_use int afirewall_new(struct core *core, void (*news)(void *ctx), void *ctx,
                           struct afirewall **ret);
/* Another program has changed its rules. */
void afirewall_schedule_rescan(struct afirewall *f);
/* Call after applying a view, since nodes may have joined or left. */
void afirewall_rescan_if_mode_changed(struct afirewall *f);
/* Reports which firewall blocks published ports. RET borrows from F. */
void afirewall_status(struct afirewall *f, Orlop__Firewall *ret);
void afirewall_remove_own_rules(struct afirewall *f); /* removes Orlop's rules; blocks */
void afirewall_close(struct afirewall *f);

#endif
