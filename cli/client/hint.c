// SPDX-License-Identifier: Apache-2.0
#include "hint.h"

#include <stdio.h>
#include <stdlib.h>

#include "proto/base/str.h"

static char command[320] = "orlop";

/* An environment variable may have been set for this command only, so hints show it as an option too. */
static void add_option(const char *option, const char *value, const char *variable) {
    size_t len = strlen(command);
    if (!value) value = getenv(variable);
    if (!str_empty(value))
        snprintf(command + len, sizeof command - len, " %s %.128s", option, value);
}

void hint_set_target(const struct cli *cli) {
    snprintf(command, sizeof command, "orlop");
    add_option("--context", cli->context, "ORLOP_CONTEXT");
    add_option("--tenant", cli->tenant, "ORLOP_TENANT");
}

const char *hint_command(void) {
    return command;
}
