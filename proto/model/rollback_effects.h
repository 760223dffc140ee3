// SPDX-License-Identifier: Apache-2.0
/* Compares the manifests before and after a rollback. Reports names, never values. No I/O.
 * Allocation failures set `exhausted` in the arena, which the caller must check. */
#ifndef ORLOP_PROTO_MODEL_ROLLBACK_EFFECTS_H
#define ORLOP_PROTO_MODEL_ROLLBACK_EFFECTS_H

#include "history.pb-c.h"
#include "proto/base/err.h"
#include "proto/base/str.h"
#include "proto/codec/arena.h"

void rollback_warn(Orlop__AppRollbackPlan *plan, struct arena *a, const char *fmt, ...)
    printf_like(3, 4);

/* Whether M, a mount of DEF, is a volume or a writable host path. */
bool rollback_mount_has_data(const Orlop__Service *def, const Orlop__Mount *m);
/* The path at which SERVICE has data in BEFORE, if AFTER mounts that data nowhere, or other data there. Otherwise NULL. */
const char *rollback_find_moved_mount(const Orlop__App *before, const Orlop__App *after,
                                      const char *service, struct arena *a);

/* Sets the services and images of PLAN, and warns about the secrets, files and variables that change. It looks at the
 * services NAMED (empty: all), and those that share a secret or config with them. Borrows from AFTER. */
void rollback_describe_effects(const Orlop__App *before, const Orlop__App *after,
                               const struct strv *named, struct arena *a,
                               Orlop__AppRollbackPlan *plan);

#endif
