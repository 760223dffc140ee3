// SPDX-License-Identifier: Apache-2.0
/* The cgroup and the user namespace of a build without root. They are those of an ordinary container: the cgroup is below
 * the node's parent, and the IDs are those of the apps of no tenant. Blocks. */
#ifndef ORLOP_RUNTIME_CONFINE_BUILDER_H
#define ORLOP_RUNTIME_CONFINE_BUILDER_H

#include <stdint.h>

#include "proto/base/err.h"

#define CONFINE_BUILDER_CGROUP_PREFIX "build." /* precedes the app's name */

/* Returns the descriptor of a new namespace, whose first ID is USERNS_BASE (runtime/fs/id_map.h). */
must_use int confine_builder_create_userns(struct err *err);

/* Replaces a cgroup that a killed builder has left. */
must_use int confine_builder_make_cgroup(const char *parent, const char *name,
                                         uint64_t memory_bytes, uint64_t processes,
                                         struct err *err);
bool confine_builder_has_run_out_of_memory(const char *parent, const char *name);
void confine_builder_kill(const char *parent, const char *name);
void confine_builder_remove_cgroup(const char *parent, const char *name);
/* When the node stops: ends all builds, and removes their cgroups. */
void confine_builder_remove_all(const char *parent);

#endif
