// SPDX-License-Identifier: Apache-2.0
/* The empty file STATE/syslog-unconfirmed, which tells the next agent that forwarded lines may have been lost. The queue
 * and the counters are in memory, so the file must exist before the agent ends. It is not synced: the file system's
 * journal orders it before the deletion of a log. Event loop only. */
#ifndef ORLOP_AGENT_LOGS_SYSLOG_LOSS_H
#define ORLOP_AGENT_LOGS_SYSLOG_LOSS_H

#include "proto/base/paths.h"

struct syslog_loss_marker {
    char path[PATHS_FULL_MAX];
    bool exists;
    bool has_warned;
};

/* Returns whether the previous agent has left the file. */
bool syslog_loss_marker_load(struct syslog_loss_marker *m, const char *state_dir);
/* Creates or removes the file, if that is a change. After a failure, the next call tries again. */
void syslog_loss_marker_set(struct syslog_loss_marker *m, bool exists);

#endif
