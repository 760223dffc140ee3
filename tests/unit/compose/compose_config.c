// SPDX-License-Identifier: Apache-2.0
/* compose_config: a Compose project in, its canonical form out, without the rest of Orlop. For
 * looking into a single case by hand, and for comparing whole directories by script. */
#include <getopt.h>
#include <stdio.h>

#include "cli/compose/compose.h"
#include "cli/compose/schema.h"
#include "proto/base/mem.h"
#include "proto/validate/check.h"

enum {
    NO_PATHS = 256,
    NO_ENV,
    NO_CONSISTENCY,
    PROFILE,
    ENV_FILE,
    YAML,
    MANIFEST,
    PERMISSIVE,
    KEYS,
    SCHEMA,
    SUPPORTED,
};

static const struct option long_options[] = {{"no-path-resolution", no_argument, NULL, NO_PATHS},
                                             {"no-env-resolution", no_argument, NULL, NO_ENV},
                                             {"no-consistency", no_argument, NULL, NO_CONSISTENCY},
                                             {"profile", required_argument, NULL, PROFILE},
                                             {"env-file", required_argument, NULL, ENV_FILE},
                                             {"yaml", no_argument, NULL, YAML},
                                             {"manifest", no_argument, NULL, MANIFEST},
                                             {"permissive", no_argument, NULL, PERMISSIVE},
                                             {"keys", no_argument, NULL, KEYS},
                                             {"schema", no_argument, NULL, SCHEMA},
                                             {"supported", no_argument, NULL, SUPPORTED},
                                             {0}};

struct want {
    struct compose_options o;
    bool yaml, manifest, keys, schema, supported;
};

static int parse(struct want *w, int argc, char **argv) {
    int r = 0;
    for (int ch; r == 0 && (ch = getopt_long(argc, argv, "f:p:", long_options, NULL)) != -1;) {
        if (ch == 'f')
            r = strv_add(&w->o.files, optarg);
        else if (ch == 'p')
            w->o.project_name = optarg;
        else if (ch == PROFILE)
            r = strv_add(&w->o.profiles, optarg);
        else if (ch == ENV_FILE)
            r = strv_add(&w->o.env_files, optarg);
        else if (ch == '?')
            return -1;
        w->o.no_path_resolution |= ch == NO_PATHS;
        w->o.no_env_resolution |= ch == NO_ENV;
        w->o.no_consistency |= ch == NO_CONSISTENCY;
        w->yaml |= ch == YAML;
        w->manifest |= ch == MANIFEST;
        w->keys |= ch == KEYS;
        w->supported |= ch == SUPPORTED;
        w->schema |= ch == SCHEMA;
        w->o.permissive |= ch == PERMISSIVE;
    }
    return r;
}

static int print(struct want *w, struct compose_project *p) {
    struct arena a;
    arena_init(&a, 64 << 20);
    int r = 0;
    if (w->manifest) {
        Orlop__App *app = NULL;
        r = compose_to_manifest(p, &a, &app);
        struct err err = {0};
        if (r == 0) r = check_app(app, &err);
        if (r == 0) printf("%s: %zu services\n", app->name, app->n_services);
        if (*err.text) fprintf(stderr, "check: %s\n", err.text);
    } else {
        r = w->yaml ? compose_print_yaml(p, stdout) : compose_print_json(p, stdout);
    }
    arena_fini(&a);
    return r;
}

/* Prints the supported keys below K as PATH, and their enumerated values as PATH=VALUE, for tests/compose. */
static void print_supported(const struct cf_key *k, const char *path) {
    char below[256];
    for (const char *const *word = k->done ? k->done : k->words; word && *word; word++)
        printf("%s=%s\n", path, *word);
    for (size_t i = 0; k->table && i < k->table->n; i++) {
        const struct cf_key *child = &k->table->keys[i];
        if ((child->use != CF_DOES && child->use != CF_PARTLY) || str_eq(child->name, "x-orlop"))
            continue;
        snprintf(below, sizeof below, "%s%s%s", path, *path ? "." : "", child->name);
        puts(below);
        print_supported(child, below);
    }
    if (k->table) return;
    snprintf(below, sizeof below, "%s.*", path);
    if (k->value) print_supported(k->value, below);
    if (k->item) print_supported(k->item, path);
}

int main(int argc, char **argv) {
    struct want w = {0};
    static char *const nothing[] = {NULL};
    w.o.environ = nothing;
    if (parse(&w, argc, argv) != 0) return 2;
    if (w.keys) {
        compose_print_keys(stdout);
        return 0;
    }
    if (w.supported) {
        print_supported(&cf_root, "");
        return 0;
    }
    if (w.schema) return compose_print_schema(stdout) < 0;
    struct compose_project *p = NULL;
    int r = compose_load(&w.o, &p);
    if (r == 0) r = print(&w, p);
    compose_print_issues(p, stderr);
    if (r < 0) compose_print_error(p, stdout);
    compose_project_free(p);
    strv_fini(&w.o.files);
    strv_fini(&w.o.env_files);
    strv_fini(&w.o.profiles);
    return r < 0;
}
