// SPDX-License-Identifier: Apache-2.0
/* The host paths that belong to the node's operating system or container engine. They are no app's data, even if a
 * service can write to them: a restore that replaced one would damage the node. Pure. */
#ifndef ORLOP_SCHEDULER_STATE_DATA_SYSTEM_PATHS_H
#define ORLOP_SCHEDULER_STATE_DATA_SYSTEM_PATHS_H

/* `apply` reads this, so a change needs a state version. */
bool system_paths_contain(const char *path);

#endif
