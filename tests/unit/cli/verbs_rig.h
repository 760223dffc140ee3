// SPDX-License-Identifier: Apache-2.0
/* A verb is run in a folder of its own against fake.h's scheduler, and what it writes is kept. */
#ifndef TEST_VERBS_RIG_H
#define TEST_VERBS_RIG_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "cli/core/cli.h"

struct rig {
    char dir[64], run[80];
    struct fake *fake;
    int saved[3];
    char *out, *err; /* of the last verb */
};

/* Words separated by blanks. */
int verb(struct rig *r, const char *line);
void write_file(struct rig *r, const char *name, const char *text);
int setup(void **state);
int teardown(void **state);

#endif
