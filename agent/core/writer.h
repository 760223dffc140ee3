// SPDX-License-Identifier: Apache-2.0
/* Asynchronous group commit for the agent's store. Stage changes with astore_stage_*, then call writer_kick(); the
 * callback runs once they are on disk and in the tables.
 * Call on the event loop; a dedicated thread does one fsync at a time. A failed write is logged once and retried
 * every WRITER_RETRY_MS, and nothing acts on its changes until it succeeds. */
#ifndef ORLOP_AGENT_CORE_WRITER_H
#define ORLOP_AGENT_CORE_WRITER_H

#include <uv.h>

#include "agent/store/store.h"

enum { WRITER_RETRY_MS = 1000 };

struct writer;
typedef void (*writer_cb)(void *ctx);
/* The tables could not be updated after a write. The process must exit and reload the store. */
typedef void (*writer_fatal_cb)(void *ctx, const struct err *err);

must_use int writer_new(uv_loop_t *loop, struct astore *s, writer_fatal_cb fatal, void *ctx,
                        struct writer **ret);
/* CB may be NULL, and is never called synchronously. On -ENOMEM it is not called, and the change stays staged. */
must_use int writer_kick(struct writer *w, writer_cb cb, void *ctx);
/* No write is in flight and none is due. */
bool writer_idle(const struct writer *w);
void writer_close(struct writer *w); /* W must be idle */

#endif
