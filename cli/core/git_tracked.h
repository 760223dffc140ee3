// SPDX-License-Identifier: Apache-2.0
#ifndef ORLOP_CLI_CORE_GIT_TRACKED_H
#define ORLOP_CLI_CORE_GIT_TRACKED_H

/* Whether the file at the absolute PATH is in the index of a Git repository. False without the program git. */
bool git_is_tracked(const char *path);

#endif
