// SPDX-License-Identifier: Apache-2.0
/* cli/migrate/survey.h - what Docker has. It changes nothing there. 0 or an exit code, with the reason printed. */
#ifndef ORLOP_CLI_MIGRATE_SURVEY_H
#define ORLOP_CLI_MIGRATE_SURVEY_H

#include "engine.h"

/* *RET: name -> {Stack, Services: [names], Running: containers on this node}. */
must_use int survey_apps(const struct engine *e, json_t **ret);
/* *RET: found.h. */
must_use int survey_app(const struct engine *e, const char *name, json_t **ret);

#endif
