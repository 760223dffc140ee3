// SPDX-License-Identifier: Apache-2.0
/* agent/routes/routes.h - on a node that is named for it: a proxy runs, and serves the routes of the view.
 *
 * Role     a view counts as applied when the proxy has it, too. A proxy with a fault holds nothing up; it is tried again
 *          each second.
 * Thread   [loop]; the proxy is spoken to by a thread of its own, which other nodes do not have.
 * See      README.md
 */
#ifndef ORLOP_AGENT_ROUTES_ROUTES_H
#define ORLOP_AGENT_ROUTES_ROUTES_H

#include "agent/core/core.h"

struct aroutes;

struct aroutes_ops {
    void (*applied)(void *ctx, uint64_t idx); /* also from within aroutes_view */
    void (*news)(void *ctx);                  /* the status is another */
};

/* OPS is kept. */
must_use int aroutes_new(struct core *core, const struct aroutes_ops *ops, void *ctx,
                         struct aroutes **ret);
/* The kernel has the view IDX. */
void aroutes_view(struct aroutes *r, uint64_t idx);
/* Borrowed until return to the loop; NULL: this node runs none. */
Orlop__ProxyStatus *aroutes_status(struct aroutes *r);
/* These while the core has no job. The proxy ends with the first, and goes on after the second. */
void aroutes_halt(struct aroutes *r);
void aroutes_close(struct aroutes *r);

#endif
