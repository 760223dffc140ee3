// SPDX-License-Identifier: Apache-2.0
/* agent/snapshot/packs.h - NODE_PACK: trees leave this node's store, or come into it.
 *
 * Role     which trees, and of which tenant, is the scheduler's word at both ends. Another node names nothing: it shows
 *          its certificate and a ticket, and gets what the scheduler has offered it, once.
 * Thread   [loop]
 * Limits   PACKS_MAX at a time, and as many for tenants, of which one has half. -EBUSY beyond.
 */
#ifndef ORLOP_AGENT_SNAPSHOT_PACKS_H
#define ORLOP_AGENT_SNAPSHOT_PACKS_H

#include "proto/bus/bus.h"

enum { PACKS_MAX = 8 };

struct agent_images;
struct asnapshots;

/* False: METHOD is another. Other nodes come by the port of IMAGES. */
bool packs_request(struct asnapshots *p, struct agent_images *images, struct bus_stream *s,
                   uint32_t method, const uint8_t *body, size_t len);
void packs_cancel(struct asnapshots *p);

#endif
