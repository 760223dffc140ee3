// SPDX-License-Identifier: Apache-2.0
/* The table of silences. One that has expired or was removed stays until the leader has announced the problems that it
 * hid (SilenceEnd), so a change of leader loses no alert. Event loop only. */
#ifndef ORLOP_SCHEDULER_FEATURES_SILENCES_STATE_SILENCES_H
#define ORLOP_SCHEDULER_FEATURES_SILENCES_STATE_SILENCES_H

#include "scheduler/state/state.h"

enum { SILENCES_MAX = 100, SILENCE_DAYS_MAX = 30 };

struct silence_subject {
    const char *code, *app /* its full name */, *node;
};

bool silence_matches(const Orlop__Silence *m, struct silence_subject of);
/* When the last silence that matches OF ends; 0: none is in force at NOW_MS. */
int64_t silences_until_ms(const struct state *s, struct silence_subject of, int64_t now_ms);

#endif
