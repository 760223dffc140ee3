// SPDX-License-Identifier: Apache-2.0
/* cli/verbs/app_revisions.h - `orlop app history` and `orlop app rollback`.
 *
 * Role     older revisions come from the scheduler as they were applied, and go back as a new one.
 * Thread   one.
 */
#ifndef ORLOP_CLI_APP_REVISIONS_H
#define ORLOP_CLI_APP_REVISIONS_H

#include "api.pb-c.h"
#include "cli/cli.h"

int app_history(struct cli *cli, int argc, char **argv);
int app_rollback(struct cli *cli, int argc, char **argv);

/* What a rollback decides, for the HTTP API too. NAMES: of services; none: all. */
struct args;
/* In more than numbers of containers: of the services named, or of all and what they use. */
bool app_revisions_differ(const Orlop__App *a, const Orlop__App *b, const struct args *names);
/* Of services whose update failed, the oldest revision that served before, if NEWEST says that it is kept; else 0. Those in
 * between have never come up. */
uint64_t app_revisions_good(const Orlop__AppStatusAnswer *now, const Orlop__AppSpecAnswer *newest,
                            const struct args *names);

#endif
