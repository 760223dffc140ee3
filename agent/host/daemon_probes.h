// SPDX-License-Identifier: Apache-2.0
/* Detects a container monitor (keeper) or port proxy that hangs or cannot start. Containers keep running then, but
 * their clients can fail, so a hung process is killed. Event loop only. */
#ifndef ORLOP_AGENT_HOST_DAEMON_PROBES_H
#define ORLOP_AGENT_HOST_DAEMON_PROBES_H

#include "agent/core/core.h"

struct daemon_probes;

/* CHANGED is called for each task whose daemon_probes_add_to_status() may have changed. */
struct daemon_probes *daemon_probes_new(struct core *core,
                                        void (*changed)(void *ctx, struct task *t), void *ctx);
void daemon_probes_close(struct daemon_probes *p); /* P may be NULL */

/* Adds to STATUS that a daemon which T needs does not respond. */
void daemon_probes_add_to_status(const struct daemon_probes *p, const struct task *t,
                                 Orlop__TaskStatus *status);

#endif
