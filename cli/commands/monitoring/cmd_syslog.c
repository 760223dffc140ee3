// SPDX-License-Identifier: Apache-2.0
#include "cli/core/cli.h"

int cmd_syslog(struct cli *cli, int argc, char **argv) {
    (void) cli, (void) argc, (void) argv;
    return cli_fail(EXIT_USAGE, "not supported");
}
