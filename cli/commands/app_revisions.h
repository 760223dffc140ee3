// SPDX-License-Identifier: Apache-2.0
/* `orlop app history` and `orlop app rollback`. A rollback fetches an older revision from the scheduler and applies
 * it as a new one. */
#ifndef ORLOP_CLI_COMMANDS_APP_REVISIONS_H
#define ORLOP_CLI_COMMANDS_APP_REVISIONS_H

#include "api.pb-c.h"
#include "cli/core/cli.h"

int app_history(struct cli *cli, int argc, char **argv);
int app_rollback(struct cli *cli, int argc, char **argv);

/* Selection of the rollback target, shared with the HTTP API. NAMES lists services; empty means all. */
struct args;
/* Whether the named services (or the whole apps) differ in more than replica counts. */
bool app_revisions_differ(const Orlop__App *a, const Orlop__App *b, const struct args *names);
/* The oldest last-good revision among the services whose update failed, or 0 if there is none or NEWEST shows that
 * it is no longer retained. The revisions after it never became ready. */
uint64_t app_revisions_good(const Orlop__AppStatusAnswer *now, const Orlop__AppSpecAnswer *newest,
                            const struct args *names);

#endif
