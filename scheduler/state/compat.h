// SPDX-License-Identifier: Apache-2.0
/* Compatibility with released state versions (proto/model/state_version.h). Event loop only. */
#ifndef ORLOP_SCHEDULER_STATE_COMPAT_H
#define ORLOP_SCHEDULER_STATE_COMPAT_H

#include "proto/base/err.h"
#include "proto/model/state_version.h"
#include "raft.pb-c.h"

struct state;

/* Applies an EntryRules: raises the state version, and migrates the state. */
int compat_upgrade(struct state *s, const Orlop__EntryRules *e, struct err *why);

/* Admission during an upgrade. -ENOTSUP: an older scheduler or agent would handle the request differently. */
must_use int compat_admit_app(const struct state *s, const Orlop__App *a, struct err *why);
must_use int compat_admit_tenant(const struct state *s, const Orlop__TenantSetRequest *r,
                                 struct err *why);

#endif
