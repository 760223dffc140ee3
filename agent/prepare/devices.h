// SPDX-License-Identifier: Apache-2.0
/* Builds a container's device cgroup rules and device nodes. Each node is new, with the type, numbers, owner and
 * mode of the host's. Runs in the thread pool; results are allocated in OUT's arena. */
#ifndef ORLOP_AGENT_PREPARE_DEVICES_H
#define ORLOP_AGENT_PREPARE_DEVICES_H

#include "agent/cdi/cdi.h"
#include "agent/prepare/prepared.h"
#include "runtime/container/cgroup.h"

/* Call after adding the mounts. Fails if one would hide a device node of E. */
must_use int devices_add(const Orlop__Service *s, const struct cdi_edits *e, struct prepared *out,
                         struct cgroup_device **ret_rules, size_t *ret_n, struct err *err);

#endif
