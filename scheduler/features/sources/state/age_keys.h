// SPDX-License-Identifier: Apache-2.0
/* The table of apps whose age key was replaced. Like the seed, a row outlives the app's source. Event loop only. */
#ifndef ORLOP_SCHEDULER_FEATURES_SOURCES_STATE_AGE_KEYS_H
#define ORLOP_SCHEDULER_FEATURES_SOURCES_STATE_AGE_KEYS_H

#include "proto/codec/arena.h"
#include "scheduler/state/state.h"

enum { AGE_KEYS_REPLACED_MAX = 8192, AGE_KEY_SALT_LEN = 16 };

bool sources_have_seed(const struct state *s);

static inline const Orlop__StoredAgeKey *age_keys_find(const struct state *s, const char *app) {
    return map_get(&s->source_age_keys, app);
}

must_use int age_keys_check_change(const struct state *s, const Orlop__SourceKeyChangeRequest *r,
                                   struct err *why);
must_use int age_keys_change(struct state *s, const Orlop__SourceKeyChangeRequest *r,
                             struct err *why);
must_use int age_keys_save(struct arena *a, const struct state *s, Orlop__SourceState *out);
must_use int age_keys_load(struct state *s, const Orlop__SourceState *m, struct err *why);

#endif
