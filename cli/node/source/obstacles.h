// SPDX-License-Identifier: Apache-2.0
/* Finds the reasons to reject a commit, so that its owner hears of all of them at once. The functions print them, and return
 * an exit code. */
#ifndef ORLOP_CLI_SOURCE_OBSTACLES_H
#define ORLOP_CLI_SOURCE_OBSTACLES_H

#include "cli/client/client.h"
#include "cli/compose/compose.h"
#include "source.pb-c.h"

/* SURVEY was loaded with that option. PREVIEW_OF is the original app, or "". */
must_use int obstacles_check_missing_values(const struct compose_project *survey,
                                            const char *preview_of);
/* An unset variable is an error for a source: a .env that Git ignores would otherwise empty a running app's passwords. */
must_use int obstacles_check_unset_variables(const struct compose_project *p,
                                             const char *preview_of);
must_use int obstacles_check_builds(const Orlop__SourceSettings *m, struct compose_project *p,
                                    const Orlop__App *app);

/* For an APP that is not written because of another error: reports the approval that it would also need. */
void obstacles_report_approval(struct client *c, const struct compose_project *p,
                               const Orlop__App *app, Orlop__Commit *commit);

#endif
