// SPDX-License-Identifier: Apache-2.0
/* Takes the place of cli/node with ORLOP_CLIENT_ONLY: its commands are refused, and this host has no
 * migrations, build cache or test cluster. */
#include "cli/core/args.h"
#include "cli/core/local_node.h"
#include "cli/operations/build/local.h"

#define UNAVAILABLE "not available in this client-only build of Orlop"
#define USE_NODE "run the command on a Linux host with the full installation"

static int fail_node_only_command(struct cli *cli, const char *command, int argc, char **argv) {
    const struct usage usage = {.line = command, .summary = "This command is " UNAVAILABLE "."};
    struct args args;
    /* Completions and man pages only read the usage. */
    if (cli->reader) return args_exit(args_parse(cli, &usage, NULL, false, argc, argv, &args));
    return cli_fail(EXIT_FAILED, "'%s' is " UNAVAILABLE "; " USE_NODE, command);
}

#define NODE_COMMAND(name)                                                                         \
    int cmd_##name(struct cli *cli, int argc, char **argv) {                                       \
        return fail_node_only_command(cli, #name, argc, argv);                                     \
    }

NODE_COMMAND(dev)
NODE_COMMAND(doctor)
NODE_COMMAND(init)
NODE_COMMAND(join)
NODE_COMMAND(migrate)

bool build_local_possible(void) {
    return false;
}

int build_local(struct cli *cli, struct client *, const struct compose_build *, bool, bool) {
    (void) cli;
    return cli_fail(EXIT_FAILED, "Buildah is " UNAVAILABLE "; " USE_NODE);
}

int build_helper_main(struct cli *cli, int, char **) {
    (void) cli;
    return -1;
}

const char local_node_missing_hint[] =
    "select a cluster with 'orlop context use', or set one up with 'orlop node add'";

int local_node_exec(const char *program, char *const argv[]) {
    (void) argv;
    return cli_fail(EXIT_FAILED, "%s is " UNAVAILABLE "; " USE_NODE, program);
}

int local_node_run_source_job(void) {
    return cli_fail(EXIT_FAILED, "the worker of sources is " UNAVAILABLE);
}

bool local_node_is_dev_cluster(const struct paths *) {
    return false;
}

void local_node_migrating_apps(const struct paths *, struct strv *) {
}

uint64_t local_node_build_cache_bytes(const struct paths *) {
    return 0;
}

int local_node_prune_builds(const struct paths *, uint64_t *ret_freed) {
    *ret_freed = 0;
    return cli_fail(EXIT_FAILED, "the build cache is " UNAVAILABLE "; " USE_NODE);
}
