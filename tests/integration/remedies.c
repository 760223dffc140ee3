// SPDX-License-Identifier: Apache-2.0
/* remedies TENANT: prints the code and the usual remedy of each kind of problem, for monitoring/remedies.sh. */
#include <stdio.h>

#include "scheduler/core/command_hint.h"
#include "scheduler/problems/kinds.h"

int main(int argc, char **argv) {
    char remedy[1024];
    for (size_t i = 0; argc == 2 && i < PROBLEM__KINDS; i++) {
        command_hint_adapt(problem_defs[i].remedy,
                           (struct hint_target){.tenant = argv[1], .git_app = ""}, remedy,
                           sizeof remedy);
        printf("%s %s\n", problem_defs[i].code, remedy);
    }
    return argc == 2 ? 0 : 2;
}
