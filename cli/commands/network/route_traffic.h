// SPDX-License-Identifier: Apache-2.0
/* `orlop route logs` and `orlop route stats`. */
#ifndef ORLOP_CLI_COMMANDS_NETWORK_ROUTE_TRAFFIC_H
#define ORLOP_CLI_COMMANDS_NETWORK_ROUTE_TRAFFIC_H

#include "cli/core/cli.h"

int cmd_route_logs(struct cli *cli, int argc, char **argv);
int cmd_route_stats(struct cli *cli, int argc, char **argv);

#endif
