// SPDX-License-Identifier: Apache-2.0
/* Indexes of the sandbox table, so that most work does not visit paused sandboxes. They are derived from the rows, which
 * they borrow. Event loop only. */
#ifndef ORLOP_SCHEDULER_FEATURES_SANDBOXES_STATE_INDEX_H
#define ORLOP_SCHEDULER_FEATURES_SANDBOXES_STATE_INDEX_H

#include "proto/base/vec.h"
#include "scheduler/state/state.h"

struct tenant_sandboxes {
    VEC(Orlop__Sandbox *) ordered; /* by creation time and ID */
    size_t bytes;                  /* of their settings and programs */
};

/* M takes the place of OLD. Either may be NULL. -ENOMEM. */
must_use int sandbox_index_replace(struct state *s, const Orlop__Sandbox *old, Orlop__Sandbox *m);
void sandbox_index_free(struct state *s);

/* TENANT may be "". Never NULL. */
const struct tenant_sandboxes *sandbox_index_of_tenant(const struct state *s, const char *tenant);
/* The position in OF->ordered of the first sandbox that does not precede the given key. */
size_t sandbox_index_position(const struct tenant_sandboxes *of, int64_t created_unix_ms,
                              const char *id);
/* As rows_next, but omits the sandboxes that are paused and will stay so. */
Orlop__Sandbox *sandbox_index_next_active(const struct state *s, size_t *pos);

#endif
