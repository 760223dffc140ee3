// SPDX-License-Identifier: Apache-2.0
/* Runs HAProxy on ingress nodes and keeps its routes in sync with the network view. A view counts as applied once
 * HAProxy has it too, but a failing HAProxy blocks nothing and is retried every second.
 * Call on the event loop. A thread that exists only on ingress nodes talks to HAProxy. */
#ifndef ORLOP_AGENT_INGRESS_ROUTES_H
#define ORLOP_AGENT_INGRESS_ROUTES_H

#include "agent/core/core.h"

struct aroutes;

struct aroutes_ops {
    void (*applied)(void *ctx, uint64_t idx); /* also from within aroutes_apply_view */
    void (*news)(void *ctx);                  /* the status changed */
};

/* OPS is kept. */
must_use int aroutes_new(struct core *core, const struct aroutes_ops *ops, void *ctx,
                         struct aroutes **ret);
/* Call once view IDX is applied to the kernel. */
void aroutes_apply_view(struct aroutes *r, uint64_t idx);
/* Valid until control returns to the loop. NULL if this is not an ingress node. */
Orlop__ProxyStatus *aroutes_status(struct aroutes *r);
/* Call these with no jobs running. The first stops HAProxy; the second leaves it running. */
void aroutes_kill_haproxy(struct aroutes *r);
void aroutes_close(struct aroutes *r);

#endif
