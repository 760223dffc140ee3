// SPDX-License-Identifier: Apache-2.0
/* Reads env files whose variables are to be stored in the cluster. */
#include <errno.h>

#include "cf.h"

struct import {
    const struct strv *files;
    struct strv *ret;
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

static void import_files(struct compose_project *c, void *arg) {
    const struct import *x = arg;
    struct cf_node *vars = cf_new(c, CF_MAP, NULL);
    for (size_t i = 0; i < x->files->n; i++) {
        const char *path = str_eq(x->files->v[i], "-") ? "/dev/stdin" : x->files->v[i];
        const int64_t file = cf_file_read(c, path, path, ".", NULL);
        if (file < 0) continue;
        c->files[file]->secret = true;
        (void) cf_dotenv(c, (uint32_t) file, NULL, false, vars); /* issues are counted */
    }
    reject_changed_values(c);
    for (uint32_t i = 0; !c->n_errors && i < vars->n; i++) {
        const char *pair = cf_printf(c, "%s=%s", vars->entries[i].key, vars->entries[i].value->s);
        if (strv_add(x->ret, pair) < 0) cf_no_memory(c);
    }
}

int compose_import_env(const struct strv *files, struct strv *ret,
                       struct compose_project **ret_issues) {
    struct compose_project *c = *ret_issues = cf_project_new();
    ensure(c);
    c->sops_values = COMPOSE_SOPS_COMPOSE;
    const int r = cf_guard(c, import_files, &(struct import){files, ret});
    if (r < 0) cf_no_memory_issue(c);
    return r < 0 ? r : c->n_errors ? -EINVAL : 0;
}
