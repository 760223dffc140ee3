// SPDX-License-Identifier: Apache-2.0
/* Reads env files whose variables are to be stored in the cluster. */
#include <errno.h>

#include "cf.h"
#include "proto/base/text.h"
#include "proto/validate/variables.h"

struct import {
    const struct compose_env_files *from;
    struct arena *arena;
    Orlop__VariableChangeRequest *to;
};

/* A deployment continues after these warnings, but a damaged value must not be stored. */
static void reject_changed_values(struct compose_project *c) {
    for (struct compose_issue *i = c->issues; i < c->issues + c->n_issues; i++) {
        const bool is_unset = str_eq(i->kind, "unset");
        if (!i->warning || (!is_unset && !str_eq(i->kind, "encoding"))) continue;
        i->text = cf_printf(c, "%.*s; %s", (int) strcspn(i->text, ":,"), i->text,
                            is_unset ? "for a literal $, put the value in single quotes"
                                     : "save the file as UTF-8");
        i->warning = false;
        c->n_errors++;
    }
}

static int64_t open_upload(struct compose_project *c, const struct compose_env_files *from) {
    const int64_t file = cf_file_of_text(c, "the file", ".", from->upload, from->upload_len);
    return cf_file_decode(c, file, NULL);
}

static void parse_file(struct compose_project *c, int64_t file, struct cf_node *vars) {
    if (file < 0) return;
    c->files[file]->secret = true;
    (void) cf_dotenv(c, (uint32_t) file, NULL, false, vars); /* issues are counted */
}

/* The text of the variable NAME, if that gives its value again with the stored variables. Otherwise "". */
static const char *expression_of(struct compose_project *c, const struct cf_node *vars,
                                 const char *name) {
    const struct cf_node *origin = cf_origin_of(c, cf_get(vars, name));
    const struct cf_node *used = cf_get(origin, "variables");
    for (uint32_t i = 0; used && i < used->n; i++) {
        const char *key = used->entries[i].key;
        const char *then = cf_get_str(used, key), *now = cf_get_str(vars, key);
        const bool is_same = then && now ? str_eq(then, now) : then == now;
        if (!is_same || str_eq(key, name) || variable_selects_project(key)) return "";
    }
    return origin ? cf_get_str(origin, "text") : "";
}

static void add_variable(struct compose_project *c, const struct import *x,
                         const struct cf_node *vars, const char *name) {
    Orlop__Variable *v = arena_alloc(x->arena, sizeof *v);
    if (!v) cf_no_memory(c);
    orlop__variable__init(v);
    v->name = arena_strdup(x->arena, name);
    v->value = arena_strdup(x->arena, cf_get_str(vars, name));
    v->expression = arena_strdup(x->arena, expression_of(c, vars, name));
    if (!v->name || !v->value || !v->expression) cf_no_memory(c);
    x->to->set[x->to->n_set++] = v;
}

static void import_files(struct compose_project *c, void *arg) {
    const struct import *x = arg;
    struct cf_node *vars = cf_new(c, CF_MAP, NULL);
    if (x->from->upload) parse_file(c, open_upload(c, x->from), vars);
    for (size_t i = 0; i < x->from->paths.n; i++) {
        const char *path = str_eq(x->from->paths.v[i], "-") ? "/dev/stdin" : x->from->paths.v[i];
        parse_file(c, cf_file_read(c, path, path, ".", NULL), vars);
    }
    reject_changed_values(c);
    if (c->n_errors) return;

    x->to->set = arena_alloc(x->arena, (vars->n + 1) * sizeof *x->to->set);
    if (!x->to->set) cf_no_memory(c);
    for (uint32_t i = 0; i < vars->n; i++) {
        const char *name = vars->entries[i].key;
        if (variable_selects_project(name))
            cf_warn(c, NULL, "not-stored", "%s is not stored, because it selects the project",
                    name);
        else
            add_variable(c, x, vars, name);
    }
}

int compose_import_env(const struct compose_env_files *from, struct arena *a,
                       Orlop__VariableChangeRequest *to, struct compose_project **ret_issues) {
    static const struct compose_upload no_other_files;
    struct compose_project *c = *ret_issues = cf_project_new();
    ensure(c);
    c->sops_values = COMPOSE_SOPS_COMPOSE;
    if (from->upload) c->sent = &no_other_files;
    cf_limit_time(c, from->time_ms);
    const int r = cf_guard(c, import_files, &(struct import){from, a, to});
    if (r < 0) cf_no_memory_issue(c);
    return r < 0 ? r : c->n_errors ? -EINVAL : 0;
}
