// SPDX-License-Identifier: Apache-2.0
#include "source.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cli/client/client.h"
#include "cli/compose/compose.h"
#include "cli/compose/owner.h"
#include "cli/images/files.h"
#include "describe.h"
#include "inline_files.h"
#include "proto/base/fd.h"

enum { FILE_MAX = 8 << 20, DIFFERENCES_SHOWN = 3 };

/* The journal needs absolute paths, because a migration can be resumed from any directory. */
static json_t *absolute_path_json(const char *path) {
    auto_free char *here = *path == '/' ? NULL : get_current_dir_name();
    auto_free char *whole = need(mem_printf("%s%s%s", here ? here : "", here ? "/" : "", path));
    return json_string(whole); /* NULL if it is not UTF-8 */
}

static int add_path(json_t *list, const char *path) {
    json_t *whole = str_eq(path, "-") ? NULL : absolute_path_json(path);
    if (!whole) return cli_fail(EXIT_USAGE, "'%s' is not a file that can be read again", path);
    create_push(list, whole);
    return 0;
}

static json_t *new_compose_file_locations(const char *directory) {
    return need(json_pack("{s:[], s:[], s:o?}", "Files", "EnvFiles", "Directory",
                          str_empty(directory) ? NULL : absolute_path_json(directory)));
}

static void append_json_strings(struct strv *to, const json_t *list, const char *member) {
    json_t *each;
    size_t i;
    json_array_foreach(list, i, each) {
        ensure(strv_add(to, member ? schema_text(each, member) : json_string_value(each)) == 0);
    }
}

static void compare_with_running_app(const json_t *found, const struct compose_project *p,
                                     const Orlop__App *app, struct strv *ret) {
    char *text = NULL;
    size_t n = 0;
    FILE *out = need(open_memstream(&text, &n));
    int r = compose_print_json(p, out);
    ensure(fclose(out) == 0);
    json_auto_t *model =
        r == 0 ? json_loadb(text, n, 0, NULL) : NULL; /* NULL: all secrets and configs differ */
    describe_differences(found, app, ret);
    describe_secret_config_differences(found, app, model, ret);
    mem_free(text);
}

/* Loads TEXT if it is set, otherwise S's files. Warnings go to NOTES. DIFFERENCES may be NULL.
 * FOUND is the inventory or the journal's steps. */
static Orlop__App *load_app(const json_t *found, struct source *s, const char *text,
                            struct strv *notes, struct strv *errors, struct strv *differences) {
    struct compose_project *p = NULL;
    struct compose_options o = {.project_name = schema_text(found, "Name"),
                                .more = text,
                                .no_files = text != NULL,
                                .environ = text ? NULL : environ};
    const struct compose_issue *issues = NULL;
    Orlop__App *app = NULL;
    if (!text) {
        o.project_directory = json_string_value(json_object_get(s->place, "Directory"));
        append_json_strings(&o.files, json_object_get(s->place, "Files"), NULL);
        append_json_strings(&o.env_files, json_object_get(s->place, "EnvFiles"), NULL);
        /* Naming the services enables their Compose profiles. */
        append_json_strings(&o.services, json_object_get(found, "Containers"), "Service");
    }
    int r = compose_load(&o, &p);
    if (r == 0) r = compose_to_manifest(p, &s->arena, &app);
    for (size_t i = 0, n = p ? compose_issues(p, &issues) : 0; i < n; i++) {
        const struct compose_issue *e = &issues[i];
        auto_free char *at = need(text || str_empty(e->file) ? mem_strdup("")
                                  : e->line ? mem_printf("%s:%u:%u: ", e->file, e->line, e->column)
                                            : mem_printf("%s: ", e->file));
        inventory_add_message(e->warning ? notes : errors, "%s%s%s%s", at,
                              str_empty(e->path) ? "" : e->path, str_empty(e->path) ? "" : ": ",
                              e->text);
    }
    if (r < 0 && !errors->n)
        inventory_add_message(errors, "the Compose file cannot be read: %s", err_text(r));
    if (r == 0 && differences) compare_with_running_app(found, p, app, differences);
    compose_project_free(p);
    strv_fini(&o.files);
    strv_fini(&o.env_files);
    strv_fini(&o.services);
    return r < 0 ? NULL : app;
}

/* --- sources: -f, the project's files, or a generated file ------------------------------------- */

static int use_given_files(const struct project_flags *flags, const json_t *found,
                           struct migration *p, struct source *s) {
    struct strv differences = {0};
    int r = 0;
    s->place = new_compose_file_locations(flags->directory);
    for (size_t i = 0; !r && i < flags->files.n; i++)
        r = add_path(json_object_get(s->place, "Files"), flags->files.v[i]);
    for (size_t i = 0; !r && i < flags->env_files.n; i++)
        r = add_path(json_object_get(s->place, "EnvFiles"), flags->env_files.v[i]);
    if (!r) s->app = load_app(found, s, NULL, &p->notes, &p->obstacles, &differences);
    for (size_t i = 0; i < differences.n; i++)
        inventory_add_message(&p->notes, "differs from the running app: %s", differences.v[i]);
    strv_fini(&differences);
    return r;
}

/* LIST is comma-separated. Docker Compose 1 stored the paths as typed, so they may be relative. */
static void add_paths_from_label(json_t *to, const char *directory, const char *list) {
    for (const char *at = list; *at; at += strspn(at, ",")) {
        int n = (int) strcspn(at, ",");
        bool whole = *at == '/';
        create_push(to, json_sprintf("%s%s%.*s", whole ? "" : directory, whole ? "" : "/", n, at));
        at += n;
    }
}

static void check_inline_files(const json_t *found, const struct source *s, struct migration *p) {
    struct compose_options o = {.project_name = schema_text(found, "Name"),
                                .project_directory = schema_text(s->place, "Directory"),
                                .environ = environ};
    append_json_strings(&o.files, json_object_get(s->place, "Files"), NULL);
    ensure(strv_add(&o.profiles, "*") == 0);
    inline_files_check_project(found, &o, p);
    strv_fini(&o.files);
    strv_fini(&o.profiles);
}

/* Returns false if the files cannot be used. Errors and differences are added to the plan's
 * notes. */
static bool use_project_files(const json_t *found, struct migration *p, struct source *s) {
    const json_t *first = json_array_get(json_object_get(found, "Containers"), 0);
    const char *directory = inventory_label(first, INVENTORY_PROJECT ".working_dir"),
               *files = inventory_label(first, INVENTORY_PROJECT ".config_files");
    struct strv notes = {0}, errors = {0};
    if (schema_flag(found, "Stack") || *directory != '/' || !*files) return false;
    s->place = new_compose_file_locations(directory);
    add_paths_from_label(json_object_get(s->place, "Files"), directory, files);
    /* Compose sets this label only with --env-file. Otherwise it may be inherited from the
     * image. */
    const char *env = inventory_label(first, INVENTORY_PROJECT ".environment_file");
    if (!str_eq(env, inventory_label(inventory_image_config(found, first),
                                     INVENTORY_PROJECT ".environment_file")))
        add_paths_from_label(json_object_get(s->place, "EnvFiles"), directory, env);
    Orlop__App *app = load_app(found, s, NULL, &notes, &errors, &errors);
    if (!errors.n) s->app = app;
    if (errors.n) check_inline_files(found, s, p);
    for (size_t i = 0; s->app && i < notes.n; i++)
        inventory_add_message(&p->notes, "%s", notes.v[i]);
    for (size_t i = 0; i < errors.n && i < DIFFERENCES_SHOWN; i++)
        inventory_add_message(&p->notes, "the project's files are not used%s: %s",
                              app ? ", as they differ from the running app" : "", errors.v[i]);
    strv_fini(&notes);
    strv_fini(&errors);
    return s->app;
}

/* Prints YAML if the file loads. Otherwise keeps the JSON, which the user can fix and pass with
 * -f. */
static char *format_generated_file(const char *json, const char *name) {
    const struct compose_options o = {
        .more = json, .no_files = true, .project_name = name, .no_consistency = true};
    struct compose_project *p = NULL;
    char *text = NULL;
    size_t n = 0;
    FILE *out = need(open_memstream(&text, &n));
    fputs("# Made by 'orlop migrate' of what ran in Docker.\n", out);
    if (compose_load(&o, &p) < 0 || compose_print_yaml(p, out) < 0) fputs(json, out);
    ensure(fclose(out) == 0);
    compose_project_free(p);
    return text;
}

static int use_generated_file(const json_t *found, const char *output, struct migration *p,
                              struct source *s) {
    json_auto_t *file = describe_app_as_compose_file(found, &p->obstacles);
    struct buf json;
    buf_init(&json, FILE_MAX);
    create_serialize_compose(file, &json);
    json_decref(s->place);
    s->place = new_compose_file_locations(NULL);
    int r = add_path(json_object_get(s->place, "Files"), output);
    if (!r && buf_error(&json))
        r = cli_fail(EXIT_FAILED, "the app is too large for a Compose file");
    if (!r) s->made = format_generated_file(buf_str(&json), schema_text(found, "Name"));
    if (!r && !p->obstacles.n) s->app = load_app(found, s, s->made, &p->notes, &p->obstacles, NULL);
    if (!r && !s->app)
        inventory_add_message(
            &p->obstacles,
            "write the generated file with --dry-run --output FILE, fix it, and pass it with -f");
    buf_fini(&json);
    return r;
}

int source_choose_compose_files(const struct cli *cli, const json_t *found, const char *output,
                                struct migration *p, struct source *ret) {
    *ret = (struct source){0};
    arena_init(&ret->arena, CLIENT_ARENA_MAX);
    if (cli->project.files.n) return use_given_files(&cli->project, found, p, ret);
    return use_project_files(found, p, ret) ? 0 : use_generated_file(found, output, p, ret);
}

static int fail_foreign_owner(const char *path) {
    return cli_fail(
        EXIT_FAILED,
        "another user created %s in a shared directory: choose another path with --output", path);
}

/* Checks each directory's owner, who could replace the file before `up` reads it. The working
 * directory and its ancestors are trusted, because the user chose them. */
static int make_parent_dirs(const char *path) {
    auto_free char *here = get_current_dir_name();
    for (const char *end = path; (end = strchr(end + 1, '/')) != NULL;) {
        size_t n = (size_t) (end - path);
        auto_free char *dir = need(mem_strndup(path, n));
        if (here && str_starts(here, dir) && (!here[n] || here[n] == '/')) continue;
        int r = fd_mkdirs(AT_FDCWD, dir, 0755);
        if (r == 0 && (r = owner_check_not_planted(dir)) == -EPERM) return fail_foreign_owner(dir);
        if (r < 0) return cli_fail(EXIT_FAILED, "create %s: %s", dir, err_text(r));
    }
    return 0;
}

int source_write_generated_file(const struct source *s) {
    const char *path = json_string_value(json_array_get(json_object_get(s->place, "Files"), 0));
    auto_free char *before = NULL;
    if (!s->made) return 0;
    int r = make_parent_dirs(path);
    if (r) return r;
    r = owner_check_not_planted(path);
    if (r == -EPERM) return fail_foreign_owner(path);
    if (r == 0) r = fd_read_file(AT_FDCWD, path, FILE_MAX, &before, NULL);
    if (r == 0 && str_eq(before, s->made)) return 0;
    if (r != -ENOENT)
        return cli_fail(EXIT_FAILED,
                        "%s already exists: use it with -f, or choose another path with --output",
                        path);
    /* Mode 0600, because the file contains the containers' environment values. */
    r = fd_replace_file(AT_FDCWD, path, s->made, strlen(s->made), 0600);
    return r < 0 ? cli_fail(EXIT_FAILED, "write %s: %s", path, err_text(r)) : 0;
}

json_t *source_fingerprint(const Orlop__App *app) {
    char hex[FILES_HEX];
    size_t n = 0;
    auto_free uint8_t *packed = need(pb_pack(&app->base, &n));
    files_sha256(packed, n, hex);
    return json_string(hex);
}

bool source_is_unchanged(const json_t *steps) {
    struct strv ignored = {0};
    struct source s = {.place = need(json_deep_copy(steps))};
    arena_init(&s.arena, CLIENT_ARENA_MAX);
    const Orlop__App *app = load_app(steps, &s, NULL, &ignored, &ignored, NULL);
    json_auto_t *now = app ? source_fingerprint(app) : NULL;
    bool same = json_equal(now, json_object_get(steps, "Meaning"));
    strv_fini(&ignored);
    source_fini(&s);
    return same;
}

void source_fini(struct source *s) {
    arena_fini(&s->arena);
    json_decref(s->place);
    mem_free(s->made);
}
