// SPDX-License-Identifier: Apache-2.0
/* Output of the `inspect` commands, as JSON or through a template. */
#ifndef ORLOP_CLI_OUTPUT_INSPECT_PRINT_H
#define ORLOP_CLI_OUTPUT_INSPECT_PRINT_H

#include <jansson.h>

#include "cli/core/args.h"

#define INSPECT_FORMAT(to)                                                                         \
    {                                                                                              \
        'f', "format", "json|TEMPLATE", OPT_TEXT, to,                                              \
            "Go template, as for 'docker inspect': '{{.Name}}'"                                    \
    }
/* Validates FORMAT before any request. 0 or EXIT_USAGE. */
must_use int inspect_check_format(const struct usage *u, const char *format);
/* Prints OWN as JSON, or renders a template over the fields of DOCKER and OWN. Takes both references. */
int inspect_print(const struct usage *u, const char *format, json_t *own, json_t *docker);

#endif
