// SPDX-License-Identifier: Apache-2.0
/* Entry point of orlop-sim: the client linked with the scheduler's planner. `orlop sim` executes it with the same
 * command line. */
#include "cli/commands/dispatch.h"
#include "proto/base/fd.h"
#include "scheduler/sim/simulator.h"

int main(int argc, char **argv) {
    fd_fill_standard();
    return cli_dispatch(argc, argv, &scheduler_simulator);
}
