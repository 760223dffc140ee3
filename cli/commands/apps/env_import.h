// SPDX-License-Identifier: Apache-2.0
/* Turns env files into a change of an app's variables, for `env import` and `source add --env-file`. */
#ifndef ORLOP_CLI_COMMANDS_APPS_ENV_IMPORT_H
#define ORLOP_CLI_COMMANDS_APPS_ENV_IMPORT_H

#include "proto/base/str.h"
#include "proto/codec/arena.h"
#include "variables.pb-c.h"

/* Fills the list `set` of TO, with memory from A. Prints its errors, and returns an exit code. */
must_use int env_import_files(const struct strv *files, struct arena *a,
                              Orlop__VariableChangeRequest *to);
/* Parses "NAME=VALUE" or "NAME" into a copy in A. */
Orlop__Variable *env_parse_pair(const char *pair, struct arena *a);

#endif
