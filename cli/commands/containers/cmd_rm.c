// SPDX-License-Identifier: Apache-2.0
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "cli/operations/up/lifecycle.h"

static const struct usage usage = {
    .dry_run = true,
    .line = "rm [OPTIONS] [SERVICE|CONTAINER...]",
    .may_harm = true,
    .summary = "Remove stopped containers (default: the whole app), with their files. A snapshot\n"
               "keeps the data of their anonymous volumes. The next 'up' recreates them.",
    .max = -1,
};

/* Prompts only when services are removed. Named containers are removed without a prompt, as in `docker rm`. */
static bool confirm(const struct life *l, const struct strv *names) {
    char answer[16] = "";
    printf("Going to remove ");
    for (size_t i = 0; i < names->n; i++) printf("%s%s", i ? ", " : "", names->v[i]);
    printf(!l->force && isatty(STDIN_FILENO) ? " (y/N) " : "\n");
    fflush(stdout); /* progress follows on stderr */
    if (l->force) return true;
    if (!fgets(answer, sizeof answer, stdin)) return false;
    answer[strcspn(answer, "\n")] = 0;
    return strcasecmp(answer, "y") == 0 || strcasecmp(answer, "yes") == 0;
}

int cmd_rm(struct cli *cli, int argc, char **argv) {
    struct life l = {.verb = ORLOP__LIFE_VERB__LIFE_REMOVE,
                     .nothing = "No stopped containers",
                     .confirm = confirm};
    bool all;
    auto_args struct args args = {0};
    const struct opt opts[] = {
        {'f', "force", NULL, OPT_FLAG, &l.force,
         "do not prompt; kill running containers given by container name"},
        {'s', "stop", NULL, OPT_FLAG, &l.stop, "stop the containers first"},
        {'v', "volumes", NULL, OPT_FLAG, &l.volumes, "delete anonymous volumes without a snapshot"},
        {'a', "all", NULL, OPT_FLAG, &all, NULL}, /* no effect since Compose v2 */
        {'l', "link", NULL, OPT_REFUSED, NULL,
         "there are no links to remove: containers find each other by name"},
        {0},
    };
    int r = args_parse(cli, &usage, opts, true, argc, argv, &args);
    if (r) return args_exit(r);
    return lifecycle_run(cli, &usage, &l, &args);
}
