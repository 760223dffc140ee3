// SPDX-License-Identifier: Apache-2.0
/* Enables and restores forwarding on external interfaces, per interface and never through ip_forward. The nftables
 * set `uplink` drops unrelated transit traffic. If the administrator enables global forwarding, the interfaces leave
 * that set permanently. Runs on the event loop. */
#ifndef ORLOP_NET_UPLINK_H
#define ORLOP_NET_UPLINK_H

#include "devices.h"

/* Enables forwarding on NAME, and records it if it was off. */
must_use int uplink_forward(struct devices *d, const char *name, struct buf *log, struct err *err);

/* The switch itself. -ENOENT: no such device. */
must_use int uplink_set_forwarding(const char *name, bool on);

/* Releases the uplinks if global forwarding has been enabled. */
must_use int uplink_yield(struct devices *d, struct err *err);

/* Read the record of an earlier agent. */
must_use int uplink_recall(struct devices *d, struct err *err);

/* Restores the original settings and removes the record. */
must_use int uplink_restore(struct devices *d, struct err *err);

#endif
