// SPDX-License-Identifier: Apache-2.0
#include "env_import.h"

#include "cli/compose/compose.h"
#include "cli/core/cli.h"
#include "cli/output/render.h"
#include "proto/base/mem.h"
#include "proto/validate/variables.h"

Orlop__Variable *env_parse_pair(const char *pair, struct arena *a) {
    Orlop__Variable *v = need(arena_alloc(a, sizeof *v));
    orlop__variable__init(v);
    v->name = need(arena_strdup(a, pair));
    char *equals = strchr(v->name, '=');
    if (equals) {
        *equals = '\0';
        v->value = equals + 1;
    }
    return v;
}

int env_import_files(const struct strv *files, struct arena *a, Orlop__VariableChangeRequest *to) {
    auto_strv struct strv pairs = {0};
    struct compose_project *issues;
    const int r = compose_import_env(files, &pairs, &issues);
    compose_print_issues(issues, stderr);
    compose_project_free(issues);
    if (r < 0) return EXIT_MANIFEST;

    to->set = need(arena_alloc(a, (pairs.n + 1) * sizeof *to->set));
    for (size_t i = 0; i < pairs.n; i++) {
        Orlop__Variable *v = env_parse_pair(pairs.v[i], a);
        if (variable_selects_project(v->name))
            render_message("orlop: warning: %s is not stored, because it selects the project",
                           v->name);
        else
            to->set[to->n_set++] = v;
    }
    return 0;
}
