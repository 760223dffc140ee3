// SPDX-License-Identifier: Apache-2.0
/* Entry point of orlop-daemon. The agent and the scheduler are one executable so that they share the pages of their
 * common code. */
#include <stdio.h>
#include <sys/prctl.h>

#include "agent/ingress/passwords.h"
#include "agent/main.h"
#include "cli/core/exit_codes.h"
#include "proto/base/fd.h"
#include "proto/base/str.h"
#include "scheduler/main.h"

int main(int argc, char **argv) {
    fd_fill_standard();
    (void) prctl(PR_SET_NAME, "orlop"); /* the process name that monitoring matches */
    if (argc > 1 && str_eq(argv[1], "scheduler")) return scheduler_main(argc - 1, argv + 1);
    if (argc > 1 && str_eq(argv[1], "agent")) return agent_main(argc - 1, argv + 1);
    if (argc == 2 && str_eq(argv[1], "passwords")) return passwords_verifier_main();
    (void) fputs("usage: orlop-daemon agent|scheduler [OPTIONS]\n", stderr);
    return EXIT_USAGE;
}
