// SPDX-License-Identifier: Apache-2.0
/* What the cluster stores under an app's name, and keeps after `down -v`. APP is qualified with its tenant. Event loop only. */
#ifndef ORLOP_SCHEDULER_FEATURES_NAMES_STATE_BELONGINGS_H
#define ORLOP_SCHEDULER_FEATURES_NAMES_STATE_BELONGINGS_H

#include "scheduler/state/state.h"

struct belongings {
    size_t variables;   /* with those of its previews */
    size_t credentials; /* deploy tokens, and developers' rights */
    size_t sign_in_rules, snapshots, sources, preview_settings;
};

enum { BELONGINGS_TEXT_MAX = 256 };

struct belongings belongings_count(const struct state *s, const char *app);
bool belongings_exist(struct belongings b);
/* "2 stored variables, 1 credential" */
const char *belongings_describe(struct belongings b, char buf[static BELONGINGS_TEXT_MAX]);
/* For apply. -ENOMEM. */
must_use int belongings_delete(struct state *s, const char *app);

#endif
