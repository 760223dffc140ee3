// SPDX-License-Identifier: Apache-2.0
#include "mode.h"

#include "proto/base/mem.h"

static const struct mode modes[] = {
    [CALLED_ORLOP] = {0},
    [CALLED_COMPOSE] = {.attaches = true,
                        .ps = "table {{.Name}}\t{{.Image}}\t{{.Command}}\t{{.Service}}\t"
                              "{{.RunningFor}}\t{{.Status}}\t{{.Ports}}",
                        .json_lines = true,
                        .version = "5.0.0",
                        .service_images = true,
                        .by_file = true,
                        .allows_harm = true,
                        .docker_codes = true},
};

const struct mode *mode_of(const struct cli *cli) {
    return &modes[cli->called];
}

const char *mode_why_command_unsupported(const char *verb) {
    static const struct {
        const char *verb, *why;
    } missing[] = {
        {"bridge", "Orlop runs the Compose file itself: nothing has to be converted"},
        {"publish", "only images can be pushed to a registry ('orlop push')"},
    };
    for (size_t i = 0; i < array_len(missing); i++)
        if (str_eq(missing[i].verb, verb)) return missing[i].why;
    return NULL;
}

int mode_translate_exit_code(const struct cli *cli, int code) {
    enum { DOCKER_NO_FILE = 14, DOCKER_FILE = 15, DOCKER_USAGE = 16 };
    if (!mode_of(cli)->docker_codes || cli->code_is_the_commands) return code;
    if (cli->no_file && (code == EXIT_MANIFEST || code == EXIT_USAGE)) return DOCKER_NO_FILE;
    switch (code) {
    case EXIT_MANIFEST:
        return DOCKER_FILE;
    case EXIT_USAGE:
        return cli->unknown_option ? DOCKER_USAGE : EXIT_FAILED;
    case EXIT_NOT_RUNNING:
    case EXIT_NOT_FOUND:
    case EXIT_DEPLOYMENT:
    case EXIT_NOT_PERMITTED:
        return EXIT_FAILED;
    default:
        return code;
    }
}
