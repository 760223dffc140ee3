// SPDX-License-Identifier: Apache-2.0
/* Classifies bind mounts as data, project files or neither. Pure. */
#ifndef ORLOP_SCHEDULER_STATE_DATA_BIND_MOUNTS_H
#define ORLOP_SCHEDULER_STATE_DATA_BIND_MOUNTS_H

#include "scheduler/state/state.h"

/* Whether a writable host path outside the project directory is data. Before state version 11, it had to be listed. */
bool binds_include_all_writable(const struct state *s);
/* M mounts a host path other than a container engine's socket. */
bool binds_is_host_path(const Orlop__Service *def, const Orlop__Mount *m);
/* The same, and the path does not belong to the system (system_paths.h). */
bool binds_is_app_path(const Orlop__Service *def, const Orlop__Mount *m);
/* DEF can write to such a path at, above or below PATH. */
bool binds_writes_data_at(const Orlop__Service *def, const char *path);
/* DEF mounts such a path, and a service of APP can write at, above or below it. */
bool binds_uses_data_of(const Orlop__Service *def, const Orlop__App *app);
/* x-orlop.snapshot.binds includes M. */
bool binds_is_in_snapshot_policy(const Orlop__Service *def, const Orlop__Mount *m);
/* M is at or below A's project directory. */
bool binds_is_in_project(const struct app *a, const Orlop__Service *def, const Orlop__Mount *m);
/* M is writable or listed. Other host paths are project files, which a restore never overwrites. */
bool binds_is_data(const Orlop__Service *def, const Orlop__Mount *m);
/* APP has such a mount at or below PATH. */
bool binds_contain_data(const Orlop__App *app, const char *path);
/* Unless it has `backup: false`, a backup of A saves M, as data or as a project file. */
bool binds_is_backed_up(const struct app *a, const Orlop__Service *def, const Orlop__Mount *m);
/* The length of the project directory, which starts at *RET and is not terminated; 0: unknown. */
size_t binds_project_directory(const struct app *a, const Orlop__Service *def, const char **ret);

#endif
