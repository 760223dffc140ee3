// SPDX-License-Identifier: Apache-2.0
#include <errno.h>
#include <jansson.h>
#include <openssl/evp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cli/client/client.h"
#include "cli/client/open.h"
#include "cli/client/stored_variables.h"
#include "cli/core/args.h"
#include "cli/core/atomic_file.h"
#include "cli/core/project.h"
#include "cli/output/render.h"
#include "proto/base/hex.h"
#include "proto/base/mem.h"

static const struct usage usage = {
    .dry_run = true,
    .line = "config [OPTIONS] [SERVICE...]",
    .summary = "Validate a Compose file and print it merged, with variables and defaults\n"
               "resolved. With SERVICEs, print only those and their dependencies.",
    .examples = "orlop config --quiet                # only check\n"
                "orlop config --schema >schema.json  # for your editor",
    .max = -1,
};

struct config {
    bool services, images, volumes, networks, profiles, models;
    bool quiet, schema, environment, read_env, pin, lock, stored;
    const char *format, *hash, *output;
};

static bool wants_json(const struct config *c) {
    return c->format && str_eq(c->format, "json");
}

/* The canonical JSON as a tree; NULL after a failure. */
static json_t *tree_of(const struct compose_project *p) {
    char *text = NULL;
    size_t n = 0;
    FILE *f = need(open_memstream(&text, &n));
    int r = compose_print_json(p, f);
    if (fclose(f) != 0) r = -EIO;
    json_t *j = r == 0 ? json_loadb(text, n, 0, NULL) : NULL;
    mem_free(text);
    return j;
}

static void print_keys(json_t *tree, const char *section) {
    const char *key;
    json_t *value;
    json_object_foreach(json_object_get(tree, section), key, value) puts(key);
}

/* A service that is only built has the name that its image would get. */
static void print_images(json_t *tree) {
    const char *key, *name = json_string_value(json_object_get(tree, "name"));
    json_t *service;
    json_object_foreach(json_object_get(tree, "services"), key, service) {
        const char *image = json_string_value(json_object_get(service, "image"));
        if (image)
            puts(image);
        else
            printf("%s-%s\n", name, key);
    }
}

static int print_profiles(const struct compose_project *p) {
    auto_strv struct strv list = {0};
    int r = compose_profiles(p, &list);
    for (size_t i = 0; i < list.n && !r; i++) puts(list.v[i]);
    return r < 0 ? cli_fail(EXIT_FAILED, "cannot print the configuration: %s", err_text(r))
                 : EXIT_OK;
}

/* SHA-256 of what makes a container of the service another one: not how many there are, what it
 * waits for, or how its image is made. */
static int print_hash(const char *name, json_t *service) {
    static const char *const left_out[] = {"build", "pull_policy", "scale", "depends_on",
                                           "profiles"};
    unsigned char sum[EVP_MAX_MD_SIZE];
    unsigned len = 0;
    for (size_t i = 0; i < array_len(left_out); i++) json_object_del(service, left_out[i]);
    json_object_del(json_object_get(service, "deploy"), "replicas");
    char *text = need(json_dumps(service, JSON_COMPACT | JSON_SORT_KEYS));
    bool done = EVP_Digest(text, strlen(text), sum, &len, EVP_sha256(), NULL) == 1;
    free(text);
    if (!done) return cli_fail(EXIT_FAILED, "cannot compute the configuration hash");
    printf("%s %s\n", name, hex_encode(sum, len, (char[2 * sizeof sum + 1]){0}));
    return EXIT_OK;
}

/* LIST: names with commas between, or "*". */
static int print_hashes(json_t *tree, const char *list) {
    json_t *services = json_object_get(tree, "services"), *service;
    const char *name;
    int r = EXIT_OK;
    if (str_eq(list, "*")) {
        json_object_foreach(services, name, service) r = r ? r : print_hash(name, service);
        return r;
    }
    for (const char *at = list; *at && !r;) {
        size_t n = strcspn(at, ",");
        auto_free char *one = need(mem_strndup(at, n));
        service = json_object_get(services, one);
        r = service ? print_hash(one, service)
                    : cli_fail(EXIT_NOT_FOUND, "no such service '%s'", one);
        at += n + (at[n] ? 1 : 0);
    }
    return r;
}

static json_t *text_or_null(const char *s) {
    return s ? json_string(s) : json_null();
}

static int print_variables_json(const struct compose_variable *v, size_t n) {
    json_t *list = need(json_object());
    for (size_t i = 0; i < n; i++) {
        json_t *o = need(json_object());
        json_object_set_new(o, "name", json_string(v[i].name));
        json_object_set_new(o, "required", json_boolean(v[i].required));
        json_object_set_new(o, "default", text_or_null(v[i].fallback));
        json_object_set_new(o, "alternate", text_or_null(v[i].alternate));
        json_object_set_new(list, v[i].name, o);
    }
    return render_json(list);
}

static int print_variables(const struct config *c, const struct compose_project *p) {
    static const char *const head[] = {"NAME", "REQUIRED", "DEFAULT VALUE", "ALTERNATE VALUE"};
    const struct compose_variable *v;
    size_t n = compose_variables(p, &v);
    struct table_out t;
    if (wants_json(c)) return print_variables_json(v, n);
    table_begin(&t, head, array_len(head));
    for (size_t i = 0; i < n; i++) {
        table_cell(&t, "%s", v[i].name);
        table_cell(&t, "%s", v[i].required ? "true" : "false");
        table_cell(&t, "%s", v[i].fallback ? v[i].fallback : "");
        table_cell(&t, "%s", v[i].alternate ? v[i].alternate : "");
    }
    table_print(&t);
    return EXIT_OK;
}

static int print_environment(const struct compose_project *p) {
    auto_strv struct strv list = {0};
    int r = compose_environment(p, &list);
    for (size_t i = 0; i < list.n && !r; i++) puts(list.v[i]);
    return r < 0 ? cli_fail(EXIT_FAILED, "cannot print the configuration: %s", err_text(r))
                 : EXIT_OK;
}

static int print_parts(const struct config *c, const struct compose_project *p) {
    int r = EXIT_OK;
    json_t *tree = tree_of(p);
    if (!tree) return cli_fail(EXIT_FAILED, "cannot print the configuration");
    if (c->services) print_keys(tree, "services");
    if (c->images) print_images(tree);
    if (c->volumes) print_keys(tree, "volumes");
    if (c->networks) print_keys(tree, "networks");
    if (c->models) print_keys(tree, "models");
    if (c->profiles) r = print_profiles(p);
    if (c->hash && !r) r = print_hashes(tree, c->hash);
    json_decref(tree);
    return r;
}

static bool wants_parts(const struct config *c) {
    return c->services || c->images || c->volumes || c->networks || c->profiles || c->models ||
           c->hash;
}

/* A stream that takes no more is looked at where it ends: print_to, main.c. */
static int printed(int r) {
    return r < 0 && r != -EIO
               ? cli_fail(EXIT_FAILED, "cannot print the configuration: %s", err_text(r))
               : EXIT_OK;
}

static int print(const struct config *c, const struct compose_options *o,
                 const struct compose_project *p) {
    if (c->quiet) return EXIT_OK;
    if (o->variables) return print_variables(c, p);
    if (c->environment) return print_environment(p);
    if (wants_parts(c)) return print_parts(c, p);
    return printed(wants_json(c) ? compose_print_json_file(p, stdout)
                                 : compose_print_yaml(p, stdout));
}

/* Of a whole project what `up` would say, too: the model is right, and yet may be more than this
 * version does. */
static void foresee(const struct config *c, const struct compose_options *o,
                    struct compose_project *p) {
    if (o->no_consistency || o->no_interpolate || o->variables) return;
    if (wants_parts(c) || c->environment) return;
    size_t n = compose_check_manifest(p);
    compose_print_issues(p, stderr);
    if (n)
        fprintf(stderr, "orlop: 'orlop up' will refuse this: %zu %s\n", n,
                n == 1 ? "finding" : "findings");
}

/* What the others of the file lack does not matter. */
static void add_hashed(const char *list, struct strv *services) {
    for (const char *at = list && !str_eq(list, "*") ? list : ""; *at;) {
        size_t n = strcspn(at, ",");
        ensure(strv_take(services, need(mem_strndup(at, n))) == 0);
        at += n + (at[n] ? 1 : 0);
    }
}

/* Nothing is opened before there is something to write. */
static int print_to(const struct config *c, const struct compose_options *o,
                    const struct compose_project *p) {
    struct atomic_file f;
    struct err err = {0};
    if (!c->output) return print(c, o, p);
    if (atomic_file_open_in_place(&f, c->output, &err) < 0)
        return cli_fail(EXIT_FAILED, "%s", err.text);
    int code = dup2(f.fd, STDOUT_FILENO) < 0 ? -1 : print(c, o, p);
    if (code < 0 || fflush(stdout) != 0 || ferror(stdout))
        code = cli_fail(EXIT_FAILED, "cannot write %s: %s", c->output, err_text(-errno));
    int r = atomic_file_end(&f, code ? -ECANCELED : 0, &err);
    return r < 0 && !code ? cli_fail(EXIT_FAILED, "%s", err.text) : code;
}

/* Whoever reads JSON gets some: tools that compare canonical forms look for it, and for a 1. */
static int refuse(const struct config *c, const struct compose_project *p, int code) {
    if (!p || c->quiet || !wants_json(c)) return code;
    compose_print_error(p, stdout);
    return EXIT_FAILED;
}

/* What each image's name means now, as `up` would pin it. One that nobody has here stays as it is. */
static int pin_images(struct cli *cli, const struct config *c, struct compose_project *p) {
    auto_strv struct strv services = {0};
    auto_client struct client *client = NULL;
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    json_auto_t *tree = need(tree_of(p));
    int r = client_open(cli, &client);
    if (!r && compose_services(p, &services) < 0) r = cli_fail(EXIT_FAILED, "out of memory");
    for (size_t i = 0; !r && i < services.n; i++) {
        const char *image = json_string_value(json_object_get(
            json_object_get(json_object_get(tree, "services"), services.v[i]), "image"));
        Orlop__ImageRef q = ORLOP__IMAGE_REF__INIT;
        Orlop__ImageInfo *answer;
        if (!image || strchr(image, '@')) continue;
        q.name = need(arena_strdup(&a, image));
        if (client_try(client, ORLOP__METHOD__IMAGE_RESOLVE, &q, &a, &answer, NULL) < 0) {
            fprintf(stderr, "orlop: image %s not found, so it is not pinned; run 'orlop pull'\n",
                    image);
            continue;
        }
        auto_free char *pinned = need(mem_printf("%s@%s", image, answer->digest));
        if (compose_pin_image(p, services.v[i], pinned) < 0)
            r = cli_fail(EXIT_FAILED, "out of memory");
    }
    if (!r && c->lock && compose_reduce_to_images(p) < 0)
        r = cli_fail(EXIT_FAILED, "out of memory");
    return r;
}

static int run(struct cli *cli, const struct config *c, const struct compose_options *o,
               const struct args *args) {
    struct compose_project *p = NULL;
    const char *missing = NULL;
    auto_client struct client *client = NULL;
    const int loaded =
        c->stored ? stored_variables_load_project(cli, o, &client, &p) : project_load(cli, o, &p);
    int r = 0;
    if (!loaded && args->n && !o->variables)
        r = compose_select(p, args->operands, (size_t) args->n, &missing);
    if (loaded) {
        r = loaded == EXIT_MANIFEST ? refuse(c, p, loaded) : loaded;
    } else if (missing) {
        r = cli_fail(EXIT_NOT_FOUND, "no such service '%s'", missing);
    } else if (r < 0) {
        r = cli_fail(EXIT_MANIFEST, "cannot select services: %s", err_text(r));
    } else {
        foresee(c, o, p);
        if (c->pin || c->lock) r = pin_images(cli, c, p);
        if (!r) r = print_to(c, o, p);
    }
    compose_project_free(p);
    return r;
}

int cmd_config(struct cli *cli, int argc, char **argv) {
    struct config c = {0};
    struct compose_options extra = {.only = true};
    auto_args struct args args = {0};
    const struct opt opts[] = {
        {0, "format", "yaml|json", OPT_TEXT, &c.format,
         "output format; json prints {\"error\": ...} and exits with 1 for an invalid file"},
        {'q', "quiet", NULL, OPT_FLAG, &c.quiet, "validate without printing"},
        {0, "services", NULL, OPT_FLAG, &c.services, "only the names of services"},
        {0, "images", NULL, OPT_FLAG, &c.images, "only the names of images"},
        {0, "volumes", NULL, OPT_FLAG, &c.volumes, "only the names of volumes"},
        {0, "networks", NULL, OPT_FLAG, &c.networks, "only the names of networks"},
        {0, "profiles", NULL, OPT_FLAG, &c.profiles, "only the names of profiles"},
        {0, "models", NULL, OPT_FLAG, &c.models, "only the names of models"},
        {0, "resolve-image-digests", NULL, OPT_FLAG, &c.pin, "pin images to their current digests"},
        {0, "lock-image-digests", NULL, OPT_FLAG, &c.lock,
         "print an override file that pins the image digests"},
        {0, "no-normalize", NULL, OPT_REFUSED, NULL,
         "the output is always normalized, as for 'up'"},
        {0, "hash", "SERVICES", OPT_TEXT, &c.hash,
         "print the configuration hash of these services (comma-separated, or '*')"},
        {0, "variables", NULL, OPT_FLAG, &extra.variables,
         "list the variables that the files use, with their defaults"},
        {0, "stored-variables", NULL, OPT_FLAG, &c.stored,
         "use the app's variables in the cluster, as 'up' does"},
        {0, "environment", NULL, OPT_FLAG, &c.environment,
         "print the environment used for interpolation"},
        {'o', "output", "FILE", OPT_TEXT, &c.output, "write to FILE instead"},
        {0, "schema", NULL, OPT_FLAG, &c.schema, "print a JSON schema for editors"},
        {0, "no-interpolate", NULL, OPT_FLAG, &extra.no_interpolate,
         "do not interpolate $VARIABLES"},
        {0, "no-path-resolution", NULL, OPT_FLAG, &extra.no_path_resolution,
         "do not resolve relative paths or read env_file"},
        {0, "env-resolution", NULL, OPT_FLAG, &c.read_env,
         "read env_file even with --no-path-resolution"},
        {0, "no-env-resolution", NULL, OPT_FLAG, &extra.no_env_resolution, "do not read env_file"},
        {0, "no-consistency", NULL, OPT_FLAG, &extra.no_consistency, "do not check references"},
        {0, "permissive", NULL, OPT_FLAG, &extra.permissive,
         "list what `up --permissive` would drop"},
        {0},
    };
    int r = args_parse(cli, &usage, opts, true, argc, argv, &args);
    if (r) return args_exit(r);
    for (int i = 0; i < args.n; i++) ensure(strv_add(&extra.services, args.operands[i]) == 0);
    add_hashed(c.hash, &extra.services);
    if (c.format && !str_eq(c.format, "yaml") && !str_eq(c.format, "json")) {
        r = args_error(&usage, "--format: '%s' is neither 'yaml' nor 'json'", c.format);
    } else if (c.read_env && extra.no_env_resolution) {
        r = args_error(&usage, "--env-resolution and --no-env-resolution are mutually exclusive");
    } else if (c.schema) {
        r = printed(compose_print_schema(stdout));
    } else {
        extra.no_env_resolution |= extra.no_path_resolution && !c.read_env;
        r = run(cli, &c, &extra, &args);
    }
    strv_fini(&extra.services);
    return r;
}
