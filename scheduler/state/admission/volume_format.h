// SPDX-License-Identifier: Apache-2.0
/* A volume is a directory for containers, or a disk for micro-VMs. A node notices a mismatch only after the old replica
 * has stopped, so admission infers the format from the task that mounted the volume last. Pure; leader only. */
#ifndef ORLOP_SCHEDULER_STATE_ADMISSION_VOLUME_FORMAT_H
#define ORLOP_SCHEDULER_STATE_ADMISSION_VOLUME_FORMAT_H

#include "scheduler/state/state.h"

/* -EEXIST if the validated deployment R needs an existing volume in the other format, or would shrink a disk.
 * Not for restores, which replace the volumes too. */
must_use int volume_format_admit(const struct state *s, const Orlop__AppApplyRequest *r,
                                 struct err *why);

#endif
