// SPDX-License-Identifier: Apache-2.0
/* Finds the project's Compose files, directory and name. */
#include <ctype.h>
#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "load.h"
#include "owner.h"
#include "proto/base/buf.h"

/* Is there a file that nobody has named? In a folder like /tmp anybody could have put one, to be deployed by the next
 * who works there. */
static bool is_found(struct compose_project *c, const char *full) {
    int r = c->sent || cf_is_frozen(c, full) ? 0 : owner_check_not_planted(full);
    if (r == -EPERM)
        cf_warn(c, NULL, "owner",
                "%s is not read: it is in a shared directory and belongs to another user", full);
    return r == 0 && cf_file_exists(c, full) == 0;
}

/* ---- environment ---- */

static void add_commit_variables(struct compose_project *c, const char *commit) {
    enum { SHORT_LEN = 7 };
    char *short_id = cf_strndup(c, commit, strnlen(commit, SHORT_LEN));
    cf_put(c, c->environ, "ORLOP_COMMIT", cf_new_str(c, cf_strdup(c, commit), NULL));
    cf_put(c, c->environ, "ORLOP_COMMIT_SHORT", cf_new_str(c, short_id, NULL));
}

static void take_environ(struct compose_project *c) {
    c->environ = cf_new(c, CF_MAP, NULL);
    for (char *const *e = c->options->environ; !c->options->hide_host && e && *e; e++) {
        const char *eq = strchr(*e, '=');
        if (!eq || !str_is_utf8(*e, (size_t) (eq - *e)))
            continue; /* no way to name it in a Compose file */
        cf_put(c, c->environ, cf_strndup(c, *e, (size_t) (eq - *e)),
               cf_new_str(c, cf_strdup(c, eq + 1), NULL));
    }
    if (c->options->commit) add_commit_variables(c, c->options->commit);
    if (c->options->hide_host) {
        struct cf_node *defaults = cf_new(c, CF_MAP, NULL);
        cf_put(c, defaults, "PWD", cf_new_str(c, ".", NULL));
        c->env_defaults.vars = defaults;
    } else if (!cf_get(c->environ, "PWD")) { /* a shell sets it, others need not */
        cf_put(c, c->environ, "PWD", cf_new_str(c, c->cwd, NULL));
    }
    c->env_os = (struct cf_env){.vars = c->environ};
    c->env = c->env_os;
}

static bool choose_sops_values(struct compose_project *c) {
    const char *choice = cf_get_str(c->environ, "ORLOP_SOPS_VALUES");
    if (str_empty(choice)) return true;
    const bool is_literal = str_eq(choice, "literal");
    if (!is_literal && !str_eq(choice, "compose")) {
        cf_issue(c, NULL, "value", "ORLOP_SOPS_VALUES must be compose or literal");
        return false;
    }
    c->sops_values = is_literal ? COMPOSE_SOPS_LITERAL : COMPOSE_SOPS_COMPOSE;
    return true;
}

/* In the directory from which the original was deployed, such a file has its secrets. */
bool cf_withholds_env_file(struct compose_project *c, const char *path, bool required,
                           const struct cf_node *at) {
    if (!c->is_preview) return false;

    const char *full = cf_full_path(c, path);
    const struct strv *named = &c->options->env_files;
    for (size_t i = 0; i < named->n; i++)
        if (str_eq(full, cf_path_join(c, c->cwd, named->v[i]))) return false;
    if (access(full, F_OK) < 0 || c->options->is_tracked(full)) return false;

    if (required)
        cf_issue(
            c, at, "env-file",
            "%.200s is not in Git, and may have the original's secrets: store a file for previews "
            "with `orlop env set --previews --path`, or pass this one with --env-file",
            path);
    else
        cf_warn(c, at, "env-file",
                "%.200s is not in Git, so the preview does not get it; --env-file would pass it",
                path);
    return true;
}

/* Returns the file's number; -1 after an issue, or if an OPTIONAL file does not exist. */
static int64_t open_env_file(struct compose_project *c, const char *path, bool optional,
                             const struct cf_node *at) {
    const char *full = cf_full_path(c, path);
    struct stat st; /* .env may be the folder of a Python environment */
    if (optional && !cf_is_frozen(c, full) &&
        (!is_found(c, full) || (!c->sent && (stat(full, &st) < 0 || S_ISDIR(st.st_mode)))))
        return -1;
    if (cf_withholds_env_file(c, path, !optional, at)) return -1;

    const int64_t file = cf_file_read(c, full, path, ".", at);
    if (file >= 0) c->files[file]->optional = optional;
    return file;
}

struct cf_node *cf_read_env_files(struct compose_project *c, const struct cf_node *paths,
                                  const struct cf_env *env, bool optional,
                                  const struct cf_node *at) {
    struct cf_node *vars = cf_new(c, CF_MAP, NULL);
    for (uint32_t i = 0; i < paths->n; i++) {
        const char *path = paths->items[i]->s;
        const struct cf_stored_file *stored = cf_stored_find_file(c, path);
        const bool may_be_absent = optional || cf_stored_additions_to(c, path);
        const int64_t file = stored ? cf_stored_open_env_file(c, stored, at)
                                    : open_env_file(c, path, may_be_absent, at);
        if (file < 0 && !may_be_absent) c->lacks_variables = true;
        if (file >= 0)
            (void) cf_dotenv(c, (uint32_t) file, env, false, vars); /* issues are counted */
    }
    return vars;
}

struct env_file {
    const char *path;
    struct strv *ret;
};

static void read_env(struct compose_project *c, void *arg) {
    const struct env_file *f = arg;
    struct cf_node *vars = cf_new(c, CF_MAP, NULL);
    int64_t file = cf_file_read(c, f->path, f->path, ".", NULL);
    if (file < 0 || !cf_dotenv(c, (uint32_t) file, &c->env, false, vars)) return;
    for (uint32_t i = 0; i < vars->n; i++) {
        const char *value = cf_scalar_text(c, vars->entries[i].value);
        if (value && strv_add(f->ret, cf_printf(c, "%s=%s", vars->entries[i].key, value)) < 0)
            cf_no_memory(c);
    }
}

int compose_read_env(struct compose_project *c, const char *path, struct strv *ret) {
    struct env_file f = {path, ret};
    size_t errors = c->n_errors;
    int r = cf_guard(c, read_env, &f);
    if (r < 0) cf_no_memory_issue(c);
    return r < 0 ? r : c->n_errors > errors ? -EINVAL : 0;
}

/* --env-file, else COMPOSE_ENV_FILES. */
static struct cf_node *named_env_files(struct compose_project *c) {
    const struct strv *given = &c->options->env_files;
    struct cf_node *paths = cf_new(c, CF_SEQ, NULL);
    for (size_t i = 0; i < given->n; i++)
        cf_push(c, paths, cf_new_str(c, cf_path_join(c, c->cwd, given->v[i]), NULL));
    const char *list = given->n ? NULL : cf_env_get(&c->env_os, "COMPOSE_ENV_FILES");
    while (list && *list) {
        size_t n = strcspn(list, ",");
        const char *one = cf_strndup(c, list, n);
        if (n) cf_push(c, paths, cf_new_str(c, cf_path_join(c, c->cwd, one), NULL));
        list += n + (list[n] ? 1 : 0);
    }
    return paths;
}

/* Links the scopes in the order of their precedence, and fills that of the env files. */
static bool parse_dotenv(struct compose_project *c) {
    const size_t errors = c->n_errors;
    struct cf_node *vars = cf_new(c, CF_MAP, NULL);
    struct cf_env *first = c->env_files_named ? &c->env_dot : &c->env_stored;
    struct cf_env *second = c->env_files_named ? &c->env_stored : &c->env_dot;
    c->env_dot.vars = vars;
    c->env_os.next = first;
    first->next = second;
    second->next = &c->env_defaults;
    c->env = c->env_os;
    for (uint32_t i = 0; i < c->env_files->n; i++) /* issues are counted */
        (void) cf_dotenv(c, (uint32_t) cf_int(c->env_files->items[i]), &c->env_os, false, vars);
    return c->n_errors == errors;
}

static bool read_dotenv(struct compose_project *c) {
    c->env_os.next = NULL;
    struct cf_node *paths = named_env_files(c), *files = cf_new(c, CF_SEQ, NULL);
    const char *disabled = cf_env_get(&c->env_os, "COMPOSE_DISABLE_ENV_FILE");
    size_t errors = c->n_errors;
    bool named = paths->n, off = false;
    if (disabled && !cf_parse_bool(disabled, &off)) off = str_eq(disabled, "1");
    if (!named && !off) cf_push(c, paths, cf_new_str(c, ".env", NULL));
    for (uint32_t i = 0; i < paths->n; i++) {
        const int64_t file = open_env_file(c, paths->items[i]->s, !named, NULL);
        if (file >= 0) cf_push(c, files, cf_new_int(c, file, NULL));
    }
    c->env_files = files;
    c->env_files_named = named;
    if (files->n && !str_empty(c->options->project_name))
        (void) cf_stored_fetch(c, c->options->project_name);
    return parse_dotenv(c) && c->n_errors == errors;
}

static bool is_env_file(const struct compose_project *c, const char *path) {
    for (uint32_t i = 0; i < c->env_files->n; i++)
        if (str_eq(cf_file(c, (uint32_t) cf_int(c->env_files->items[i]))->path, path)) return true;
    return false;
}

/* An env file may refer to stored variables, but it may also give the name that selects them. So it is parsed twice. */
static bool parse_dotenv_again(struct compose_project *c) {
    size_t kept = 0;
    for (size_t i = 0; i < c->n_issues; i++) {
        const bool is_of_env_file =
            c->issues[i].warning && c->issues[i].line > 0 && is_env_file(c, c->issues[i].file);
        if (!is_of_env_file) c->issues[kept++] = c->issues[i];
    }
    c->n_issues = kept;
    c->unset = c->missing_variables = c->used = NULL;
    c->lacks_variables = false;
    return parse_dotenv(c);
}

/* ---- files ---- */

static const char *const defaults[] = {"compose.yaml", "compose.yml", "docker-compose.yml",
                                       "docker-compose.yaml"};
static const char *const overrides[] = {"compose.override.yml", "compose.override.yaml",
                                        "docker-compose.override.yml",
                                        "docker-compose.override.yaml"};

static bool try_file(struct compose_project *c, const char *dir, const char *name,
                     struct cf_node *paths) {
    const char *full = cf_path_join(c, dir, name);
    if (!is_found(c, full)) return false;
    cf_push(c, paths, cf_new_str(c, full, NULL));
    return true;
}

static bool is_another(struct compose_project *c, const char *dir, const char *name,
                       const char *than) {
    struct stat a, b;
    if (c->sent) return cf_file_exists(c, cf_path_join(c, dir, name)) == 0;
    return stat(cf_path_join(c, dir, name), &a) == 0 && stat(cf_path_join(c, dir, than), &b) == 0 &&
           (a.st_ino != b.st_ino || a.st_dev != b.st_dev);
}

/* The first that is there. Who has several may be changing one that is not read. */
static bool try_files(struct compose_project *c, const char *dir, const char *const names[4],
                      struct cf_node *paths) {
    size_t i = 0;
    while (i < 4 && !try_file(c, dir, names[i], paths)) i++;
    for (size_t k = i + 1; k < 4; k++)
        if (is_another(c, dir, names[k], names[i]))
            cf_warn(c, NULL, "several", "%s is not read: %s takes precedence", names[k], names[i]);
    return i < 4;
}

/* The default file in DIR and the override beside it, whichever way each is called. */
static bool try_directory(struct compose_project *c, const char *dir, struct cf_node *paths) {
    if (!try_files(c, dir, defaults, paths)) return false;
    (void) try_files(c, dir, overrides, paths); /* there may be none */
    return true;
}

static bool search(struct compose_project *c, const char *dir, struct cf_node *paths) {
    for (const char *d = dir;; d = cf_path_dir(c, d)) {
        if (try_directory(c, d, paths)) return true;
        if (str_eq(d, "/") || c->options->stay_in_directory) break;
    }
    if (c->options->stay_in_directory)
        cf_issue(c, NULL, "io", "no compose.yaml there; add the source with --path or --file");
    else if (c->sent)
        cf_issue(c, NULL, "io", "no compose.yaml among the uploaded files");
    else
        cf_issue(c, NULL, "io", "no compose.yaml in %s or above it; name one with -f", dir);
    return false;
}

static void add_given(struct compose_project *c, const char *path, struct cf_node *paths) {
    const char *full = str_eq(path, "-") ? "/dev/stdin" : cf_path_join(c, c->cwd, path);
    cf_push(c, paths, cf_new_str(c, full, NULL));
}

static void add_from_environment(struct compose_project *c, const char *list,
                                 struct cf_node *paths) {
    const char *separator = cf_env_get(&c->env, "COMPOSE_PATH_SEPARATOR");
    if (str_empty(separator)) separator = ":";
    while (*list) {
        const char *end = strstr(list, separator);
        size_t n = end ? (size_t) (end - list) : strlen(list);
        if (n) add_given(c, cf_strndup(c, list, n), paths);
        list = end ? end + strlen(separator) : list + n;
    }
}

/* DIR without symbolic links, as the working directory is: an app has one name and one set of paths,
 * whichever way it is reached. */
static const char *real_directory(struct compose_project *c, const char *dir) {
    char full[PATH_MAX];
    return !c->sent && realpath(dir, full) ? cf_strdup(c, full)
                                           : dir; /* who opens a file in it says why */
}

/* The files below the directory are named from there: messages show paths as short as they can be. */
static void choose_directory(struct compose_project *c, struct cf_node *paths) {
    const char *dir = c->cwd;
    if (c->options->project_directory)
        dir = cf_path_join(c, c->cwd, c->options->project_directory);
    else if (paths->n && !str_eq(paths->items[0]->s, "/dev/stdin"))
        dir = cf_path_dir(c, paths->items[0]->s);
    c->given_directory = dir;
    c->directory = real_directory(c, dir);
    size_t n = strlen(dir);
    for (uint32_t i = 0; i < paths->n; i++) {
        const char *p = paths->items[i]->s;
        if (strncmp(p, dir, n) == 0 && p[n] == '/') paths->items[i]->s = p + n + 1;
    }
}

bool cf_find_files(struct compose_project *c, struct cf_node **ret_paths) {
    struct cf_node *paths = cf_new(c, CF_SEQ, NULL);
    char cwd[4096] = CF_UPLOAD_DIR;
    if (c->options->no_files) {
        c->cwd = c->directory = c->given_directory = "/";
        take_environ(c);
        c->paths = *ret_paths = paths;
        return choose_sops_values(c);
    }
    if (!c->sent && !getcwd(cwd, sizeof cwd)) {
        cf_issue(c, NULL, "io", "cannot get the working directory: %s", err_text(-errno));
        return false;
    }
    c->cwd = cf_strdup(c, cwd);
    take_environ(c);
    if (!choose_sops_values(c)) return false;
    for (size_t i = 0; i < c->options->files.n; i++) add_given(c, c->options->files.v[i], paths);
    choose_directory(c, paths);
    if (!read_dotenv(c)) return false;
    if (!paths->n) {
        const char *list = cf_env_get(&c->env, "COMPOSE_FILE");
        const char *before = c->directory;
        if (!str_empty(list))
            add_from_environment(c, list, paths);
        else if (!search(c, c->directory, paths))
            return false;
        choose_directory(c, paths);
        if (!str_eq(before, c->directory) && !read_dotenv(c)) return false;
    }
    c->paths = paths;
    *ret_paths = paths;
    return true;
}

const char *compose_directory(const struct compose_project *c) {
    return c->paths ? c->directory : NULL;
}

char *compose_files(const struct compose_project *c, struct arena *a) {
    struct buf b;
    buf_init(&b, CF_ARENA_BYTES);
    for (uint32_t i = 0; i < c->paths->n; i++) {
        const char *path = c->paths->items[i]->s, *between = i ? "," : "";
        if (str_eq(path, "/dev/stdin"))
            buf_printf(&b, "%s-", between);
        else if (*path == '/')
            buf_printf(&b, "%s%s", between, path);
        else
            buf_printf(&b, "%s%s/%s", between, c->directory, path);
    }
    char *list = buf_error(&b) ? NULL : arena_strdup(a, buf_str(&b));
    buf_fini(&b);
    return list;
}

/* ---- the name ---- */

static const char *normal_name(struct compose_project *c, const char *s) {
    char *name = cf_alloc(c, strlen(s) + 1), *to = name;
    for (; *s; s++) {
        char ch = (char) tolower((unsigned char) *s);
        bool inside = ch == '_' || ch == '-';
        if (isascii(ch) && (isalnum((unsigned char) ch) || (inside && to > name))) *to++ = ch;
    }
    return name;
}

static bool take_name(struct compose_project *c, const char *name) {
    if (str_empty(name) || !str_eq(normal_name(c, name), name) || strlen(name) > 63) {
        cf_issue(
            c, NULL, "name",
            "\"%.100s\" cannot be a project name: at most 63 of a-z, 0-9, _ and -, the first a "
            "letter or digit; give one with -p",
            name ? name : "");
        return false;
    }
    c->name = name;
    if (c->env_files && cf_stored_fetch(c, name) && !parse_dotenv_again(c)) return false;
    struct cf_node *vars = cf_new(c, CF_MAP, NULL);
    cf_put(c, vars, "COMPOSE_PROJECT_NAME", cf_new_str(c, name, NULL));
    c->env = (struct cf_env){.vars = vars, .next = &c->env_os};
    return true;
}

/* `name:` of the last document that has one. What is wrong with it is reported when the document is
 * interpolated as a whole: issues found here are forgotten. */
static const char *name_in_files(struct compose_project *c, const struct cf_node *files) {
    size_t issues = c->n_issues, errors = c->n_errors, dropped = c->n_dropped;
    const char *name = NULL;
    for (uint32_t i = 0; i < files->n; i++) {
        const struct cf_node *documents = files->items[i];
        for (uint32_t k = 0; k < documents->n; k++) {
            const char *s = cf_get_str(documents->items[k], "name");
            if (s && !c->uninterpolated) s = cf_interpolate(c, s, &c->env, NULL);
            if (!str_empty(s)) name = normal_name(c, s);
        }
    }
    c->name_is_guess = c->n_errors > errors;
    c->n_issues = issues;
    c->n_errors = errors;
    c->n_dropped = dropped;
    return name;
}

static const char *name_of_directory(struct compose_project *c) {
    const char *name = normal_name(c, strrchr(c->directory, '/') + 1);
    const char *link = strrchr(c->given_directory, '/') + 1;
    if (!str_eq(normal_name(c, link), name))
        cf_warn(c, NULL, "name",
                "the app is called \"%.63s\", after the target of the symlink %.200s; set `name:` "
                "in the file for a stable name",
                name, link);
    return name;
}

bool cf_find_name(struct compose_project *c, const struct cf_node *files) {
    if (!str_empty(c->options->project_name))
        return take_name(c, cf_strdup(c, c->options->project_name));
    const char *name = cf_env_get(&c->env, "COMPOSE_PROJECT_NAME");
    if (!str_empty(name)) return take_name(c, name);
    name = name_in_files(c, files);
    if (str_empty(name) && c->sent) {
        cf_issue(c, NULL, "name",
                 "the app has no name: set one in the request, or with `name:` in the file");
        return false;
    }
    if (str_empty(name)) name = name_of_directory(c);
    if (strlen(name) > 63) name = cf_strndup(c, name, 63);
    return take_name(c, name);
}

bool compose_name_is_known(const struct compose_project *c) {
    return c->name && !c->name_is_guess;
}
