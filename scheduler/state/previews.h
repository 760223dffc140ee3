// SPDX-License-Identifier: Apache-2.0
/* Which apps are previews. features/previews owns the tables. Event loop only; rows are valid until the next apply. */
#ifndef ORLOP_SCHEDULER_STATE_PREVIEWS_H
#define ORLOP_SCHEDULER_STATE_PREVIEWS_H

#include "state.h"

/* NULL unless APP is a preview. The row exists before the app does, and outlives it. */
static inline const Orlop__Preview *state_preview(const struct state *s, const char *app) {
    return map_get(&s->previews, app);
}

/* NULL unless ORIGINAL may have previews. */
static inline const Orlop__PreviewSettings *state_preview_settings(const struct state *s,
                                                                   const char *original) {
    return map_get(&s->preview_settings, original);
}

#endif
