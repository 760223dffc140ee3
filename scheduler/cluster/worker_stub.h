// SPDX-License-Identifier: Apache-2.0
/* The scheduler process on a worker node: a stateless stub that listens on api.sock and refers clients to the real
 * schedulers. Runs on the caller's thread until SIGTERM or SIGINT. */
#ifndef ORLOP_SCHEDULER_CLUSTER_WORKER_STUB_H
#define ORLOP_SCHEDULER_CLUSTER_WORKER_STUB_H

#include <uv.h>

#include "proto/base/paths.h"

/* Whether STATE/cluster identifies this node as a worker node. */
bool worker_stub_needed(const struct paths *paths);
must_use int worker_stub_run(uv_loop_t *loop, const struct paths *paths, struct err *err);

#endif
