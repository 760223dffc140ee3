// SPDX-License-Identifier: Apache-2.0
#include "project.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "mode.h"
#include "proto/base/mem.h"

static struct compose_options options_of(struct cli *cli, const struct compose_options *extra) {
    struct compose_options o = extra ? *extra : (struct compose_options){0};
    o.files = cli->project.files;
    o.env_files = cli->project.env_files;
    o.profiles = cli->project.profiles;
    o.project_name = cli->project.name;
    o.project_directory = cli->project.directory;
    o.environ = environ;
    o.shell_overrides = mode_of(cli)->allows_harm;
    o.held = cli->held;
    return o;
}

void project_freeze(struct cli *cli, const struct compose_options *extra) {
    struct compose_options o = options_of(cli, extra);
    compose_freeze_writable_files(&o);
}

/* The one finding is that there is no file at all. */
static bool lacks_file(const struct compose_project *p) {
    const struct compose_issue *issues = NULL, *one = NULL;
    for (size_t i = 0, n = p ? compose_issues(p, &issues) : 0; i < n; i++) {
        if (str_eq(issues[i].kind, "owner")) continue; /* as if it were not there */
        if (one) return false;
        one = &issues[i];
    }
    return one && one->line == 0 && str_eq(one->kind, "io") &&
           (str_empty(one->file) || access(one->file, F_OK) < 0);
}

int project_load(struct cli *cli, const struct compose_options *extra,
                 struct compose_project **ret) {
    struct compose_options o = options_of(cli, extra);
    *ret = NULL;
    int r = compose_load(&o, ret);
    cli->no_file = r < 0 && lacks_file(*ret);
    if (*ret) compose_print_issues(*ret, stderr);
    if (!*ret) (void) cli_fail(EXIT_MANIFEST, "cannot read the Compose file: %s", err_text(r));
    return r == 0 ? 0 : EXIT_MANIFEST;
}

int project_load_quietly(struct cli *cli, const struct compose_options *extra,
                         struct compose_project **ret) {
    struct compose_options o = options_of(cli, extra);
    *ret = NULL;
    return compose_load(&o, ret);
}

/* Says nothing when there is simply no file. */
static int load_for_name(struct cli *cli, bool any, struct compose_project **ret) {
    struct compose_options o = options_of(cli, NULL);
    o.no_consistency = true;
    o.no_env_resolution = true;
    o.permissive = true;
    int r = compose_load(&o, ret);
    if (r == 0) return 0;
    /* The cluster may store what is missing here. */
    if (compose_lacks_variables(*ret) && compose_name_is_known(*ret)) return 0;
    cli->no_file = lacks_file(*ret);
    bool absent = cli->no_file && !cli->project.files.n;
    if (absent && any) return 0;
    if (*ret && !absent) compose_print_issues(*ret, stderr);
    return cli_fail(absent ? EXIT_USAGE : EXIT_MANIFEST,
                    absent ? "no compose.yaml here or above; name the app with -p"
                           : "invalid Compose file; fix it, or name the app with -p");
}

static const char *given_name(const struct cli *cli) {
    const char *env = getenv("COMPOSE_PROJECT_NAME");
    return cli->project.name ? cli->project.name : str_empty(env) ? NULL : env;
}

int project_check_operand(const struct cli *cli, const char *app) {
    if (!cli->project.name || str_eq(cli->project.name, app)) return 0;
    return cli_fail(EXIT_USAGE, "-p names the app %s, but the command names %s; nothing was done",
                    cli->project.name, app);
}

int project_app(struct cli *cli, bool any, char **ret_name) {
    return project_app_and_files(cli, any, ret_name, NULL);
}

static void describe_files(const struct compose_project *p, struct project_files *ret) {
    if (!compose_directory(p)) return;
    ret->directory = need(mem_strdup(compose_directory(p)));
    ensure(compose_services(p, &ret->services) == 0 && compose_inactive(p, &ret->services) == 0);
}

void project_files_fini(struct project_files *f) {
    mem_free(f->directory);
    strv_fini(&f->services);
}

int project_app_and_files(struct cli *cli, bool any, char **ret_name,
                          struct project_files *ret_files) {
    const char *given = given_name(cli);
    *ret_name = NULL;
    if (given) {
        *ret_name = need(mem_strdup(given));
        return 0;
    }
    struct compose_project *p = NULL;
    int r = load_for_name(cli, any, &p);
    const char *name = r == 0 && p ? compose_name(p) : NULL;
    if (!str_empty(name)) *ret_name = need(mem_strdup(name));
    if (*ret_name && ret_files) describe_files(p, ret_files);
    compose_project_free(p);
    return r;
}

static int decrypt_as_empty(const char *data, size_t len, const char *input_type,
                            const char *output_type, char **ret, size_t *ret_len, struct err *err) {
    (void) data;
    (void) len;
    (void) input_type;
    const char *text = str_eq(output_type, "json") ? "{}" : "";
    *ret = mem_strdup(text);
    *ret_len = strlen(text);
    return *ret ? 0 : err_say(err, -ENOMEM, "out of memory");
}

int project_locate(struct cli *cli, char **ret_name, char **ret_directory) {
    const char *given = given_name(cli);
    struct compose_options o = options_of(cli, NULL);
    struct compose_project *p;
    o.no_env_resolution = true;
    if (given) o.decrypt = decrypt_as_empty;
    (void) !compose_load(&o, &p);

    const char *name = given ? given : compose_name(p), *directory = compose_directory(p);
    const bool has_no_file = !directory && !o.env_files.n && lacks_file(p);
    const bool found = *name && (directory || has_no_file);
    if (found) {
        *ret_name = need(mem_strdup(name));
        *ret_directory = directory ? need(mem_strdup(directory)) : NULL;
    } else {
        cli->no_file = lacks_file(p);
        compose_print_issues(p, stderr);
    }
    compose_project_free(p);
    return found ? 0 : EXIT_MANIFEST;
}
