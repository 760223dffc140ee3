// SPDX-License-Identifier: Apache-2.0
/* Applies CDI variables, groups and hooks to an otherwise complete SandboxSpec; devices.c and mounts.c do the rest.
 * Hooks get a minimal OCI bundle in PRIVATE_DIR/bundle. Runs in the thread pool. */
#ifndef ORLOP_AGENT_PREPARE_CDI_APPLY_H
#define ORLOP_AGENT_PREPARE_CDI_APPLY_H

#include "agent/cdi/cdi.h"
#include "agent/prepare/prepared.h"

must_use int cdi_apply(const struct cdi_edits *e, const char *private_dir, struct prepared *out,
                       struct err *err);

#endif
