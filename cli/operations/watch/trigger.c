// SPDX-License-Identifier: Apache-2.0
#include "trigger.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cli/core/cli.h"
#include "cli/images/ignore.h"
#include "proto/base/mem.h"

static void parse_ignore_patterns(const char *const *words, struct strv *ret) {
    for (; *words; words++) ignore_parse(*words, ret);
}

/* Resolves symlinks in the first N bytes of the absolute PATH. A missing tail is kept unchanged. */
static char *resolve_symlinks(const char *path, size_t n) {
    for (size_t there = n;; there--) {
        if (there && there < n && path[there] != '/') continue;
        auto_free char *part = need(there ? mem_strndup(path, there) : mem_strdup("/")),
                       *real = realpath(part, NULL);
        if (real || !there)
            return need(mem_printf("%s%.*s", real ? real : "", (int) (n - there), path + there));
    }
}

int trigger_init(struct trigger *t, const char *service, const struct compose_watch *what,
                 const struct compose_build *build, struct err *err) {
    *t = (struct trigger){.service = need(mem_strdup(service)), .what = what};
    const char *slash = strrchr(what->path, '/');
    t->real = resolve_symlinks(what->path, strlen(what->path));
    t->real_above = resolve_symlinks(what->path, slash ? (size_t) (slash - what->path) : 0);
    parse_ignore_patterns(what->ignore, &t->ignore);
    parse_ignore_patterns(what->include, &t->include);
    if (!build || !build->context || *build->context != '/') return 0;
    const char *file = build->dockerfile ? build->dockerfile : "Dockerfile";
    auto_free char *full =
        need(*file == '/' ? mem_strdup(file) : mem_printf("%s/%s", build->context, file));
    t->context = build->context;
    return ignore_read(build->context, full, &t->left_out, err);
}

void trigger_fini(struct trigger *t) {
    mem_free(t->service);
    mem_free(t->real);
    mem_free(t->real_above);
    strv_fini(&t->ignore);
    strv_fini(&t->include);
    strv_fini(&t->left_out);
}

/* PATH relative to DIR: "" for DIR itself, NULL if it is outside. */
static const char *path_relative_to(const char *dir, const char *path) {
    size_t n = strlen(dir);
    while (n > 1 && dir[n - 1] == '/') n--;
    if (strncmp(path, dir, n) != 0) return NULL;
    if (n == 1) return path + 1;
    return path[n] == '/' ? path + n + 1 : path[n] ? NULL : path + n;
}

/* Vim, Emacs, JetBrains and others write these beside a file while they save it. */
static bool is_editor_temp_file(const char *path) {
    const char *slash = strrchr(path, '/'), *name = slash ? slash + 1 : path;
    return str_ends(name, "~") || str_ends(name, ".swp") || str_ends(name, ".swx") ||
           str_eq(name, "4913") || str_starts(name, ".#") || str_ends(name, "___jb_tmp___") ||
           str_ends(name, "___jb_old___");
}

static bool is_in_dot_git_dir(const char *relative) {
    return str_eq(relative, ".git") || str_starts(relative, ".git/") || strstr(relative, "/.git/");
}

static bool is_excluded(const struct trigger *t, const char *path, const char *relative) {
    const char *of_build = t->context ? path_relative_to(t->context, path) : NULL;
    return (*relative && ignore_matches(&t->ignore, relative)) ||
           (of_build && *of_build && ignore_matches(&t->left_out, of_build));
}

bool trigger_matches_path(const struct trigger *t, const char *path) {
    const char *relative = path_relative_to(t->what->path, path);
    if (!relative || is_editor_temp_file(path) || is_in_dot_git_dir(relative)) return false;
    if (is_excluded(t, path, relative)) return false;
    return !t->include.n || !*relative || ignore_matches(&t->include, relative);
}

static bool has_negated_pattern(const struct strv *patterns) {
    for (size_t i = 0; i < patterns->n; i++)
        if (*patterns->v[i] == '!') return true;
    return false;
}

bool trigger_should_watch_dir(const struct trigger *t, const char *path) {
    const char *relative = path_relative_to(t->what->path, path);
    if (!relative || is_in_dot_git_dir(relative)) return false;
    return !is_excluded(t, path, relative) || has_negated_pattern(&t->ignore) ||
           has_negated_pattern(&t->left_out);
}

bool trigger_container_path(const struct trigger *t, const char *path, char *ret, size_t size) {
    const char *relative = path_relative_to(t->what->path, path), *to = t->what->target;
    size_t n = strlen(to);
    while (n && to[n - 1] == '/') n--;
    int len = relative && *relative ? snprintf(ret, size, "%.*s/%s", (int) n, to, relative)
                                    : snprintf(ret, size, "%.*s", (int) n, to);
    return relative && len > 0 && (size_t) len < size;
}

bool trigger_is_bind_mounted(const struct trigger *t, const char *path) {
    char to[PATH_MAX];
    auto_free char *own = need(mem_strndup(path, strlen(path) - str_ends(path, "/")));
    if (!trigger_container_path(t, own, to, sizeof to)) return false;
    const char *source = NULL, *rest = NULL;
    for (size_t i = 0; i < t->what->n_mounts; i++) { /* the innermost one hides the others */
        const char *inside = path_relative_to(t->what->mounts[i].target, to);
        if (!inside || (rest && inside < rest)) continue;
        source = t->what->mounts[i].source;
        rest = inside;
    }
    if (!source) return false;
    auto_free char *there = need(mem_printf("%s%s%s", source, *rest ? "/" : "", rest)),
                   *real_there = resolve_symlinks(there, strlen(there)),
                   *real_own = resolve_symlinks(own, strlen(own));
    return str_eq(real_there, real_own);
}
