// SPDX-License-Identifier: Apache-2.0
/* Reads env_file and label_file; inline values take precedence. Makes paths absolute. */
#include <errno.h>
#include <string.h>

#include "load.h"

static void over(struct compose_project *c, struct cf_node *to, const struct cf_node *from) {
    for (uint32_t i = 0; from && i < from->n; i++)
        cf_put(c, to, from->entries[i].key, from->entries[i].value);
}

static bool check_format(struct compose_project *c, const struct cf_node *entry, const char *kind) {
    const char *format = cf_get_str(entry, "format");
    if (!format || str_eq(format, "raw")) return true;
    cf_issue(c, cf_get(entry, "format"), kind, "unknown format \"%.60s\": only raw is known",
             format);
    return false;
}

static void parse(struct compose_project *c, const struct cf_node *entry, int64_t file,
                  const struct cf_env *env, struct cf_node *vars) {
    const bool raw = cf_get_str(entry, "format") != NULL;
    if (file >= 0) (void) cf_dotenv(c, (uint32_t) file, env, raw, vars); /* issues are counted */
}

/* Read one of them into VARS. False: it does not exist. */
static bool read_one(struct compose_project *c, const struct cf_node *entry, const char *path,
                     bool required, const char *kind, const struct cf_env *env,
                     struct cf_node *vars) {
    const char *full = cf_full_path(c, path);
    int r = cf_file_exists(c, full);
    if (r < 0) {
        if (required) cf_issue(c, entry, kind, "%.300s not found: %s", path, err_text(r));
        return false;
    }
    if (!check_format(c, entry, kind)) return true;
    if (str_eq(kind, "env-file") && cf_withholds_env_file(c, path, required, entry)) return true;

    const int64_t file = cf_file_read(c, full, path, ".", entry);
    if (file >= 0) c->files[file]->optional = !required;
    parse(c, entry, file, env, vars);
    return true;
}

static void read_env_file(struct compose_project *c, const struct cf_node *entry, const char *path,
                          bool required, const struct cf_env *env, struct cf_node *vars) {
    const struct cf_stored_file *stored = cf_stored_find_file(c, path);
    if (stored) {
        if (check_format(c, entry, "env-file"))
            parse(c, entry, cf_stored_open_env_file(c, stored, entry), env, vars);
        return;
    }

    const struct cf_node *additions = cf_stored_additions_to(c, path);
    const bool must_exist = required && !additions && !cf_survey_lacks_file(c, path);
    if (!read_one(c, entry, path, must_exist, "env-file", env, vars) && must_exist)
        c->lacks_variables = true;
    over(c, vars, additions);
}

static void resolve_environment(struct compose_project *c, struct cf_node *service) {
    const struct cf_node *files = cf_get(service, "env_file"),
                         *own = cf_get(service, "environment");
    if (!files) return;
    struct cf_node *vars = cf_new(c, CF_MAP, service);
    for (uint32_t i = 0; i < files->n; i++) {
        const struct cf_node *f = files->items[i];
        const char *path = cf_get_str(f, "path");
        const struct cf_env *env = cf_env_append(c, cf_file(c, f->file)->env, own);
        bool required = cf_get_bool(f, "required");
        if (path) read_env_file(c, f, path, required, env, vars);
        if (!path && required) cf_issue(c, f, "env-file", "the path of this env file is empty");
    }
    for (uint32_t i = 0; i < vars->n; i++) vars->entries[i].value->of_env_file = true;
    over(c, vars, own);
    if (vars->n) cf_put(c, service, "environment", vars);
    cf_del(service, "env_file");
}

static void resolve_labels(struct compose_project *c, struct cf_node *service) {
    const struct cf_node *files = cf_get(service, "label_file");
    if (!files) return;
    struct cf_node *vars = cf_new(c, CF_MAP, service);
    for (uint32_t i = 0; i < files->n; i++)
        read_one(c, files->items[i], files->items[i]->s, true, "label-file",
                 cf_file(c, files->items[i]->file)->env, vars);
    over(c, vars, cf_get(service, "labels"));
    if (vars->n) cf_put(c, service, "labels", vars);
    cf_del(service, "label_file");
}

void cf_resolve_env(struct compose_project *c, struct cf_node *model) {
    const struct strv *named = &c->options->services;
    struct cf_node *services = cf_get(model, "services");
    if (c->options->only && named->n)
        services = cf_choose_services(c, services, named->v, named->n, c->options->alone);
    for (uint32_t i = 0; i < services->n; i++) {
        resolve_environment(c, services->entries[i].value);
        resolve_labels(c, services->entries[i].value);
    }
}

const char *cf_volume_device(struct compose_project *c, const struct cf_node *volume) {
    const struct cf_node *options = cf_get(volume, "driver_opts"), *at = cf_get(options, "device");
    const char *type = cf_get_str(options, "type");
    if (cf_is(at, CF_STR) && !*at->s && str_empty(cf_get_str(options, "o")))
        return at->s; /* unused */
    if (!cf_is(at, CF_STR) || *at->s == '/' || !(str_empty(type) || str_eq(type, "none")))
        return cf_get_str(options, "device");
    return cf_path_expand(c, cf_host_path(c, at->s, at));
}

static void resolve_devices(struct compose_project *c, const struct cf_node *volumes) {
    for (uint32_t i = 0; volumes && i < volumes->n; i++) {
        const char *device = cf_volume_device(c, volumes->entries[i].value);
        if (device) cf_get(cf_get(volumes->entries[i].value, "driver_opts"), "device")->s = device;
    }
}

/* `run --volume ./x` arrives as "WORKING-DIRECTORY/./x". */
static bool is_relative(struct compose_project *c, const struct cf_node *path) {
    const char *s = path->s;
    return *s != '/' || ((strstr(s, "/./") || strstr(s, "/../") || str_ends(s, "/.")) &&
                         str_eq(cf_file(c, path->file)->path, COMPOSE_MORE));
}

/* Host paths become absolute; one that has no absolute form (~user, a drive) stays. */
static void resolve_paths(struct compose_project *c, struct cf_node *n) {
    for (uint32_t i = 0; n->kind == CF_MAP && i < n->n; i++) resolve_paths(c, n->entries[i].value);
    for (uint32_t i = 0; n->kind == CF_SEQ && i < n->n; i++) resolve_paths(c, n->items[i]);
    if (n->kind != CF_STR || n->unit != CF_UNIT_PATH || (cf_is_unknown(c, n) && *n->s == '$'))
        return;
    const char *full = cf_path_expand(c, n->s);
    if (is_relative(c, n)) n->was_relative = true;
    if (full) n->s = full;
}

void cf_resolve_paths(struct compose_project *c, struct cf_node *model) {
    resolve_paths(c, model);
    resolve_devices(c, cf_get(model, "volumes"));
}
