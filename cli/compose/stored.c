// SPDX-License-Identifier: Apache-2.0
/* The variables and files that the cluster stores for the app. deploy/manual/variables.md has their precedence. */
#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "load.h"
#include "proto/base/subpath.h"
#include "proto/base/text.h"

static struct cf_stored_file copy_file(struct compose_project *c, const Orlop__Variable *v) {
    char *data = cf_alloc(c, v->data.len + 1);
    if (v->data.len) memcpy(data, v->data.data, v->data.len);
    return (struct cf_stored_file){.path = cf_strdup(c, v->name), .data = data, .len = v->data.len};
}

/* Returns whether the value has changed. */
static bool evaluate(struct compose_project *c, const Orlop__Variable *v, struct cf_node *vars,
                     bool warns) {
    const struct cf_env env = {.vars = vars};
    struct cf_node *n = cf_get(vars, v->name);
    const bool lacked = c->lacks_variables;
    c->lacks_variables = false;
    const char *value = cf_interpolate(c, cf_strdup(c, v->expression), &env, NULL);
    if (c->lacks_variables && warns)
        cf_warn(
            c, NULL, "unset",
            "the stored variable %.100s refers to one that is not stored: using an empty string",
            v->name);
    c->lacks_variables |= lacked;

    if (!value || str_eq(value, n->s)) return false;
    n->s = value;
    return true;
}

/* Each pass follows one more level of references. */
static void follow_references(struct compose_project *c, const Orlop__AppVariables *m,
                              struct cf_node *vars) {
    enum { LEVELS_MAX = 16 };
    const size_t errors = c->n_errors;
    const char *changed = "";
    for (unsigned level = 0; changed && level <= LEVELS_MAX && c->n_errors == errors; level++) {
        changed = NULL;
        for (size_t i = 0; i < m->n_variables; i++) {
            const Orlop__Variable *v = m->variables[i];
            if (!v->file && *v->expression && evaluate(c, v, vars, level == 0)) changed = v->name;
        }
    }
    if (changed && c->n_errors == errors)
        cf_issue(c, NULL, "interpolation-invalid",
                 "the stored variable %.100s refers to itself, or through more than %d others",
                 changed, LEVELS_MAX);
}

bool cf_stored_fetch(struct compose_project *c, const char *app) {
    if (!c->options->stored || c->stored_fetched) return false;
    c->stored_fetched = true;
    const Orlop__AppVariables *m = c->options->stored(c->options->stored_ctx, app);
    if (!m || !m->n_variables) return false;

    struct cf_node *vars = cf_new(c, CF_MAP, NULL);
    c->stored_files = cf_alloc(c, m->n_variables * sizeof *c->stored_files);
    for (size_t i = 0; i < m->n_variables; i++) {
        const Orlop__Variable *v = m->variables[i];
        if (v->file)
            c->stored_files[c->n_stored_files++] = copy_file(c, v);
        else
            cf_put(c, vars, cf_strdup(c, v->name), cf_new_str(c, cf_strdup(c, v->value), NULL));
    }
    c->env_stored.vars = vars;
    follow_references(c, m, vars);
    return vars->n > 0;
}

/* "~" has no absolute form without HOME, as in a source. */
static const char *comparable_path(struct compose_project *c, const char *path) {
    const char *full = cf_path_expand(c, path);
    return full ? full : path;
}

const struct cf_stored_file *cf_stored_find_file(struct compose_project *c, const char *path) {
    const char *wanted = c->n_stored_files ? comparable_path(c, path) : NULL;
    for (size_t i = 0; i < c->n_stored_files; i++) {
        struct cf_stored_file *f = &c->stored_files[i];
        cf_tick(c);
        if (!f->full_path) f->full_path = comparable_path(c, f->path);
        if (str_eq(f->full_path, wanted)) return f;
    }
    return NULL;
}

int64_t cf_stored_open_env_file(struct compose_project *c, const struct cf_stored_file *stored,
                                const struct cf_node *at) {
    cf_charge(c, stored->len);
    const int64_t number = cf_file_of_text(c, stored->path, ".", stored->data, stored->len);
    if (number < 0) {
        cf_issue(c, at, "io", "more than %d files in one project", CF_FILES);
        return -1;
    }
    c->files[number]->secret = true;
    return cf_file_decode(c, number, at);
}

const struct cf_node *cf_stored_additions_to(struct compose_project *c, const char *path) {
    const struct cf_node *vars = c->env_stored.vars;
    const bool applies = vars && vars->n && str_eq(cf_full_path(c, path), cf_full_path(c, ".env"));
    return applies ? vars : NULL;
}

bool compose_uses_variable(const struct compose_project *c, const char *name) {
    return cf_get(c->used, name) != NULL;
}

bool compose_files_contain(const struct compose_project *c, const char *text) {
    for (uint32_t i = 0; i < c->n_files; i++) {
        const struct cf_file *f = c->files[i];
        if (f->text && !f->private && !f->secret && memmem(f->text, f->len, text, strlen(text)))
            return true;
    }
    return false;
}

bool compose_lacks_variables(const struct compose_project *c) {
    return c->lacks_variables;
}

/* --- what the cluster could store -------------------------------------------------------------- */

static void add_name(struct compose_project *c, struct cf_node **names, const char *name) {
    if (!*names) *names = cf_new(c, CF_MAP, NULL);
    if (!cf_get(*names, name)) cf_put(c, *names, cf_strdup(c, name), cf_new(c, CF_NULL, NULL));
}

void cf_note_missing_variable(struct compose_project *c, const char *name) {
    add_name(c, &c->missing_variables, name);
}

bool cf_survey_lacks_file(struct compose_project *c, const char *path) {
    const char *full = c->survey && *path ? cf_path_expand(c, path) : NULL;
    if (!full || access(full, F_OK) == 0 || errno != ENOENT) return false;

    const char *inside = subpath_of(full, c->directory);
    add_name(c, &c->missing_files, inside ? inside : path);
    return true;
}

static int list_names(const struct cf_node *names, struct strv *ret) {
    int r = 0;
    for (uint32_t i = 0; r == 0 && names && i < names->n; i++)
        r = strv_add(ret, names->entries[i].key);
    return r;
}

int compose_missing_variables(const struct compose_project *c, struct strv *ret) {
    return list_names(c->missing_variables, ret);
}

int compose_missing_files(const struct compose_project *c, struct strv *ret) {
    return list_names(c->missing_files, ret);
}
