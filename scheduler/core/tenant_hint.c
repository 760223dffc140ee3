// SPDX-License-Identifier: Apache-2.0
#include "tenant_hint.h"

#include <stdio.h>
#include <string.h>

#include "proto/base/mem.h"
#include "proto/base/str.h"

/* Cluster-wide commands reject --tenant. */
static bool command_needs_tenant_option(const char *command) {
    static const char *const exempt[] = {"--tenant", "doctor",      "join",      "node ",
                                         "recover",  "route retry", "route set", "status",
                                         "system ",  "tenant "};
    for (size_t i = 0; i < array_len(exempt); i++)
        if (str_starts(command, exempt[i])) return false;
    return !str_starts(command, "backup ") || str_starts(command, "backup verify");
}

void tenant_hint_insert_option(const char *text, const char *tenant, char *to, size_t size) {
    static const char program[] = "`orlop ";
    size_t len = 0;
    for (const char *at = text; *tenant && len < size && (at = strstr(at, program));) {
        at += strlen(program);
        if (!command_needs_tenant_option(at)) continue;
        len += (size_t) snprintf(to + len, size - len, "%.*s--tenant %s ", (int) (at - text), text,
                                 tenant);
        text = at;
    }
    if (len < size) snprintf(to + len, size - len, "%s", text);
}
