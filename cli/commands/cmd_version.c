// SPDX-License-Identifier: Apache-2.0
#include <stdio.h>

#include "cli/client/client.h"
#include "cli/core/args.h"
#include "cli/core/mode.h"
#include "cli/output/render.h"

static const struct usage usage = {
    .dry_run = true,
    .line = "version [OPTIONS]",
    .summary = "Show the version of this program and of the scheduler, if it runs.",
};

/* Scripts ask how new it is before they use what older ones lack. */
static int print_docker(const char *version, bool json, bool brief) {
    if (json)
        printf("{\"version\":\"%s\"}\n", version);
    else if (brief)
        puts(version);
    else
        printf("Docker Compose version %s, emulated by orlop " ORLOP_VERSION "\n", version);
    return EXIT_OK;
}

int cmd_version(struct cli *cli, int argc, char **argv) {
    const char *format = NULL;
    bool json, brief = false;
    auto_args struct args args = {0};
    const struct opt opts[] = {
        {'f', "format", "table|json", OPT_TEXT, &format, "output format"},
        {0, "short", NULL, OPT_FLAG, &brief, "only the number"},
        {0},
    };
    int r = args_parse(cli, &usage, opts, false, argc, argv, &args);
    if (r) return args_exit(r);
    const char *docker = mode_of(cli)->version;
    r = args_format(&usage, docker && format && str_eq(format, "pretty") ? NULL : format, &json);
    if (!r && docker) return print_docker(docker, json, brief);
    if (!r && brief) return puts(ORLOP_VERSION) < 0 ? EXIT_FAILED : EXIT_OK;
    if (!r) r = cli_paths(cli);
    if (r) return r;
    auto_client struct client *c = NULL;
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    Orlop__Empty q = ORLOP__EMPTY__INIT;
    Orlop__VersionAnswer *answer;
    const char *server = NULL;
    if (client_try_open(cli, 0, &c, NULL) == 0 &&
        client_try(c, ORLOP__METHOD__VERSION, &q, &a, &answer, NULL) == 0)
        server = answer->version;
    if (json) {
        r = render_json(
            need(json_pack("{s:s, s:s?}", "client", ORLOP_VERSION, "scheduler", server)));
    } else {
        printf("orlop      %s\n", ORLOP_VERSION);
        printf("scheduler  %s\n", server ? server : "not running");
    }
    return r;
}
