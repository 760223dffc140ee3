// SPDX-License-Identifier: Apache-2.0
/* Serves NODE_PACK: transfers snapshot trees to or from this node. Only the scheduler chooses the trees and tenant;
 * a peer presents its certificate and a single-use ticket.
 * Event loop only. Tenants and non-tenants each get SNAP_TRANSFER_MAX transfers, and one tenant half of that; more fail with
 * -EBUSY. */
#ifndef ORLOP_AGENT_SNAPSHOT_TRANSFER_H
#define ORLOP_AGENT_SNAPSHOT_TRANSFER_H

#include "proto/bus/bus.h"

enum { SNAP_TRANSFER_MAX = 8 };

struct agent_images;
struct asnapshots;

/* Returns false for other methods. Peers connect to the port of IMAGES. */
bool snap_transfer_handle_request(struct asnapshots *p, struct agent_images *images,
                                  struct bus_stream *s, uint32_t method, const uint8_t *body,
                                  size_t len);
/* Whether files of the swap MOVE are being streamed. */
bool snap_transfer_is_running_for_move(const struct asnapshots *p, uint64_t move);
void snap_transfer_cancel(struct asnapshots *p);

#endif
