// SPDX-License-Identifier: Apache-2.0
/* agent/prepare/cdi_apply.h - what devices by name bring beside nodes (devices.c) and mounts (mounts.c):
 * variables, groups, hooks.
 *
 * Role     within prepare_task.c, when the rest of the SandboxSpec is complete.
 * Thread   [pool]
 * Files    PRIVATE_DIR/bundle, for hooks: an OCI bundle, as far as they look at one.
 */
#ifndef ORLOP_AGENT_PREPARE_CDI_APPLY_H
#define ORLOP_AGENT_PREPARE_CDI_APPLY_H

#include "agent/cdi/cdi.h"
#include "agent/prepare/prepared.h"

must_use int cdi_apply(const struct cdi_edits *e, const char *private_dir, struct prepared *out,
                       struct err *err);

#endif
