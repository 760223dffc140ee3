// SPDX-License-Identifier: Apache-2.0
/* Lists the settings that differ between two manifests. Pure. */
#ifndef ORLOP_SCHEDULER_FEATURES_HISTORY_APP_DIFF_H
#define ORLOP_SCHEDULER_FEATURES_HISTORY_APP_DIFF_H

#include "history.pb-c.h"
#include "proto/codec/arena.h"

enum { APP_DIFF_CHANGES_MAX = 1000 };

/* Fills RET's changes, in A. Unless SHOW_VALUES, it redacts what viewers may not see (redact.h). The contents of
 * secrets and configs are always redacted. -ENOMEM, also if A's budget is exceeded. */
must_use int app_diff_compute(const Orlop__App *from, const Orlop__App *to, bool show_values,
                              struct arena *a, Orlop__AppDiff *ret);

#endif
