// SPDX-License-Identifier: Apache-2.0
/* Shared by the subcommands of `orlop source`. The functions print their errors, and return exit codes. */
#ifndef ORLOP_CLI_COMMANDS_APPS_SOURCE_COMMANDS_H
#define ORLOP_CLI_COMMANDS_APPS_SOURCE_COMMANDS_H

#include "cli/client/client.h"
#include "source.pb-c.h"

int source_add(struct cli *cli, int argc, char **argv);
int source_key(struct cli *cli, int argc, char **argv);

/* Has the source polled, and prints the result. */
must_use int source_sync_and_report(struct client *c, const Orlop__SourceSyncRequest *q);
/* Prints M, the response to such a request. */
must_use int source_report_sync(Orlop__SourceInfo *m);
/* Follows the rollout of the commit that M reports, as `up --wait` does. TIMEOUT_S (0: none) counts from START_MS. */
must_use int source_wait_for_release(struct client *c, Orlop__SourceInfo *m, uint32_t timeout_s,
                                     int64_t start_ms);

#endif
