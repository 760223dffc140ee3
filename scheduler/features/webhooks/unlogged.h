// SPDX-License-Identifier: Apache-2.0
/* Events without a log entry: what the leader has observed, or was told by a node. The journal replicates them once a
 * second, so the last ones end with their leader. The next leader cannot know whether there were any. Pure. */
#ifndef ORLOP_SCHEDULER_FEATURES_WEBHOOKS_UNLOGGED_H
#define ORLOP_SCHEDULER_FEATURES_WEBHOOKS_UNLOGGED_H

#include "scheduler/features/webhooks/state/webhooks.h"

/* False for a chat that gets only problems: its incidents follow from the list of problems, not from events. */
static inline bool webhook_wants_unlogged_events(const Orlop__StoredWebhook *to) {
    static const struct {
        const char *kind;
        bool has_app, is_problem;
    } unlogged[] = {
        {.kind = "problem.opened", .has_app = true, .is_problem = true},
        {.kind = "problem.resolved", .has_app = true, .is_problem = true},
        {.kind = "snapshot.failed", .has_app = true},
        {.kind = "tenant.limit"},
        {.kind = "volume.created"},
        {.kind = "volume.removed"},
        {.kind = "image.pulled"},
        {.kind = "image.imported"},
        {.kind = "image.tagged"},
        {.kind = "image.untagged"},
        {.kind = "image.deleted"},
        {.kind = "node.space_freed"},
        {.kind = "node.silent"},
    };
    const bool is_chat = *to->format;
    for (size_t i = 0; i < array_len(unlogged); i++) {
        if (is_chat && unlogged[i].is_problem) continue;
        if (*to->app && !unlogged[i].has_app) continue;
        if (webhooks_wants_kind(to, unlogged[i].kind)) return true;
    }
    return false;
}

#endif
