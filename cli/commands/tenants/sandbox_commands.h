// SPDX-License-Identifier: Apache-2.0
/* Shared by `orlop sandbox` and `orlop sandbox template`. All return an exit code. */
#ifndef ORLOP_CLI_COMMANDS_TENANTS_SANDBOX_COMMANDS_H
#define ORLOP_CLI_COMMANDS_TENANTS_SANDBOX_COMMANDS_H

#include "cli/client/open.h"
#include "cli/commands/subcommand.h"
#include "sandbox.pb-c.h"

int cmd_sandbox_template(struct cli *cli, int argc, char **argv);

/* Runs COMMAND in the running sandbox M like `orlop exec`, with the environment and directory that the SDK's commands
 * get. USER may be "". */
int sandbox_exec(struct cli *cli, const Orlop__SandboxInfo *m, const char *user, bool no_tty,
                 char *const *command);
/* Sends METHOD for the sandbox ID. RET may be NULL. */
must_use int sandbox_call(struct client *c, uint32_t method, Orlop__SandboxRequest q, char *id,
                          struct arena *a, const Orlop__SandboxInfo **ret);

#endif
