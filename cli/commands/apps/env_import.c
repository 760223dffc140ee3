// SPDX-License-Identifier: Apache-2.0
#include "env_import.h"

#include "cli/compose/compose.h"
#include "cli/core/cli.h"
#include "proto/base/mem.h"

Orlop__Variable *env_parse_pair(const char *pair, struct arena *a) {
    Orlop__Variable *v = need(pb_new(a, variable));
    v->name = need(arena_strdup(a, pair));
    char *equals = strchr(v->name, '=');
    if (equals) {
        *equals = '\0';
        v->value = equals + 1;
    }
    return v;
}

int env_import_files(const struct strv *files, struct arena *a, Orlop__VariableChangeRequest *to) {
    struct compose_project *issues;
    const int r = compose_import_env(&(struct compose_env_files){.paths = *files}, a, to, &issues);
    compose_print_issues(issues, stderr);
    compose_project_free(issues);
    return r < 0 ? EXIT_MANIFEST : 0;
}
