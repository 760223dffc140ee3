// SPDX-License-Identifier: Apache-2.0
/* Entry point of `orlop`. The supervisor, including that of an older release during an upgrade, starts the daemons as
 * `orlop agent`, `orlop scheduler` and `orlop http`. These execute a program in libexec and keep their pid. */
#include "cli/commands/dispatch.h"
#include "cli/core/cli.h"
#include "cli/core/local_node.h"
#include "proto/base/fd.h"
#include "proto/platform/program.h"

/* The gateway receives the path of `orlop`, which it runs to build images. */
static int exec_gateway(void) {
    char self[PROGRAM_PATH_MAX], *argv[] = {(char[]){"orlop-socket"}, self, NULL};
    struct err err = {0};
    if (program_self(self, &err) < 0) return cli_fail(EXIT_FAILED, "%s", err.text);
    return local_node_exec(argv[0], argv);
}

int main(int argc, char **argv) {
    fd_fill_standard();
    if (argc > 1 && (str_eq(argv[1], "agent") || str_eq(argv[1], "scheduler")))
        return local_node_exec("orlop-daemon", argv);
    if (argc == 2 && str_eq(argv[1], "http")) return exec_gateway();
    return cli_dispatch(argc, argv, NULL);
}
