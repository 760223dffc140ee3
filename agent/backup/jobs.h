// SPDX-License-Identifier: Apache-2.0
/* Serves NODE_BACKUP, each request on its own thread. A request is cancelled when its stream closes.
 * See scheduler/features/backups/README.md. Event loop only. */
#ifndef ORLOP_AGENT_BACKUP_JOBS_H
#define ORLOP_AGENT_BACKUP_JOBS_H

#include "agent/core/core.h"
#include "backup.pb-c.h"
#include "proto/bus/bus.h"
#include "runtime/image/image.h"

/* Initializes JOBS, and deletes the temporary files of a previous agent. */
void backup_jobs_init(struct list *jobs, const struct paths *paths);
void backup_jobs_handle_request(struct list *jobs, struct core *core, struct image_store *images,
                                struct bus_stream *s, const uint8_t *body, size_t len);
void backup_jobs_cancel(struct list *jobs);

#endif
