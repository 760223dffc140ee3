// SPDX-License-Identifier: Apache-2.0
/* Docker Compose compatibility mode, active under `orlop compose` or the name `docker-compose`. struct mode lists
 * all differences; commands consult it rather than their invocation. */
#ifndef ORLOP_CLI_CORE_MODE_H
#define ORLOP_CLI_CORE_MODE_H

#include "cli.h"

struct mode {
    bool attaches;       /* `up` without -d attaches to the containers; Ctrl-C stops them */
    const char *ps;      /* table template for `ps`; NULL: Orlop's */
    bool json_lines;     /* JSON lists have one object per line, with Docker's field names */
    const char *version; /* emulated Compose version; NULL: Orlop's */
    bool service_images; /* pull and push take services, not images */
    bool by_file;        /* skip services that are not in the file, unless named */
    bool
        allows_harm; /* refuses no consequence; the shell's variables win, and `up` resets a count from `scale` */
    bool docker_codes; /* exit codes are Docker Compose's, not those of exit_codes.h */
};

const struct mode *mode_of(const struct cli *cli);
/* Explains why a Docker Compose command is unsupported; NULL for any other name. */
const char *mode_why_command_unsupported(const char *verb);
/* Translates CODE to the current mode's exit code. */
int mode_translate_exit_code(const struct cli *cli, int code);

#endif
