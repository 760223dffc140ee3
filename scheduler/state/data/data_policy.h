// SPDX-License-Identifier: Apache-2.0
/* What the definition of a service says about the value of its anonymous volumes. These settings replace no container,
 * so they are read from the service, and not from the revision that created a task. Pure; event loop only. */
#ifndef ORLOP_SCHEDULER_STATE_DATA_DATA_POLICY_H
#define ORLOP_SCHEDULER_STATE_DATA_DATA_POLICY_H

#include "scheduler/state/state.h"

/* `x-orlop.disposable`: T's anonymous volumes are not data. */
bool data_policy_is_disposable(const struct task *t);
/* `x-orlop.backup: false` */
bool data_policy_has_backups_off(const struct task *t);
/* Whether T's anonymous volumes are a cache, without which its replica may continue if its node is lost. */
bool data_policy_is_cache(const struct task *t);

#endif
