// SPDX-License-Identifier: Apache-2.0
/* Makes encryption fail closed. A postrouting chain in both tables drops traffic for other nodes that is about to
 * leave by the wrong device, as it would after a route, routing rule or device was deleted. It exists only while some
 * peer uses WireGuard. No I/O. */
#ifndef ORLOP_NET_RULES_ENCRYPTION_H
#define ORLOP_NET_RULES_ENCRYPTION_H

#include "proto/base/buf.h"
#include "state.h"

/* Appends the commands that lead from OLD to WANT. OLD is NULL if the tables were just replaced. */
void net__rules_update_no_cleartext(struct buf *out, const struct net__state *old,
                                    const struct net__state *want);

#endif
