// SPDX-License-Identifier: Apache-2.0
/* The functions of state/release/update.h that differ between the old versions, or from the current one. */
#ifndef ORLOP_SCHEDULER_LEGACY_UPDATE_H
#define ORLOP_SCHEDULER_LEGACY_UPDATE_H

#include "scheduler/state/release/update.h"

bool legacy_update_can_overlap(const struct task *old, struct err *why);
bool legacy_update_starts_first(const struct task *old);
bool legacy_update_reverts_crashed(const struct task *t);
bool legacy_update_is_silent(const struct task *t);
bool legacy_update_never_listened(const struct task *t, int64_t now_ms);
bool legacy_update_is_stable(const struct task *t, int64_t now_ms, int64_t *wake_ms);
bool legacy_update_counts(const struct task *t, int64_t now_ms);
void legacy_update_describe_failure(const struct task *t, char ret[static UPDATE_REASON_MAX]);
void legacy_update_count_failure(const struct task *t, int64_t now_ms, bool waits,
                                 struct update_count *c);
void legacy_update_count(const struct state *s, const struct service *svc, int64_t now_ms,
                         bool waits, struct update_count *ret);
void legacy_update_has_no_place(const struct service *svc, const char *why, struct update_count *c);
uint64_t legacy_update_budget(const struct state *s, const struct service *svc, int64_t now_ms,
                              const struct task *but);
Orlop__UpdatePhase legacy_update_next(const struct service *svc, const struct update_count *c);
bool legacy_update_has_served(const struct service *svc, const struct spec *old);
void legacy_update_begin(struct state *s, struct service *svc, struct spec *old);

#endif
