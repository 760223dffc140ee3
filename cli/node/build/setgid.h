// SPDX-License-Identifier: Apache-2.0
/* With BuildKit, a directory that WORKDIR, COPY or ADD creates in a setgid directory inherits the bit and the group. Buildah
 * resets both. So the translator puts two internal steps (step.h) around the instruction, which record the missing directories and
 * then repair them. They are slow, and are added only if some layer has a setgid directory above the path. */
#ifndef ORLOP_CLI_BUILD_SETGID_H
#define ORLOP_CLI_BUILD_SETGID_H

#include "proto/base/str.h"

/* False if no combination of the LAYERS (directories) has a setgid directory above PATH. */
bool setgid_ancestor_may_exist(const struct strv *layers, const char *path);

/* ROOT is the stage's root directory. The record is a file in it, because the first step may come from the cache. */
must_use int setgid_record_missing_dirs(int root, const char *path);
must_use int setgid_repair_created_dirs(int root, bool inherit_group);

#endif
