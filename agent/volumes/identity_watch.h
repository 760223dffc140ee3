// SPDX-License-Identifier: Apache-2.0
/* Checks all named volumes periodically (prepare/volume_identity.h), and reports in heartbeats which are missing,
 * which have files, and the free space of their disk. Event loop only. */
#ifndef ORLOP_AGENT_VOLUMES_IDENTITY_WATCH_H
#define ORLOP_AGENT_VOLUMES_IDENTITY_WATCH_H

#include "agent/core/core.h"
#include "proto/base/disk.h"

struct identity_watch {
    struct core *core;
    struct timer timer;
    bool has_checked, closed;
    struct strv missing;
    struct strv found;          /* owned by the running check */
    struct strv with_files;     /* from an earlier check */
    size_t n_reported;          /* of those */
    struct disk_space measured; /* owned by the running check; zeros: there is no separate disk */
    Orlop__DiskSpace disk;
    Orlop__VolumeReport report;
};

void identity_watch_start(struct identity_watch *w, struct core *core);
void identity_watch_close(struct identity_watch *w);
/* Valid until the next call. NULL: the first check is not complete. */
Orlop__VolumeReport *identity_watch_report(struct identity_watch *w);

#endif
