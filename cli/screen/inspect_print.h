// SPDX-License-Identifier: Apache-2.0
/* cli/screen/inspect_print.h - `inspect` of any kind: all that Orlop knows, or what a template makes of it.
 *
 * Thread   one.
 */
#ifndef ORLOP_CLI_INSPECT_PRINT_H
#define ORLOP_CLI_INSPECT_PRINT_H

#include <jansson.h>

#include "cli/args.h"

#define INSPECT_FORMAT(to)                                                                         \
    {                                                                                              \
        'f', "format", "json|TEMPLATE", OPT_TEXT, to,                                              \
            "Go template, as for 'docker inspect': '{{.Name}}'"                                    \
    }
/* Before anything is asked for. 0 or EXIT_USAGE. */
must_use int inspect_check(const struct usage *u, const char *format);
/* OWN, all that Orlop knows; with a template what that makes of DOCKER's fields and OWN's. Takes both. */
int inspect_print(const struct usage *u, const char *format, json_t *own, json_t *docker);

#endif
