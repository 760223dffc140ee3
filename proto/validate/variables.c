// SPDX-License-Identifier: Apache-2.0
#include "variables.h"

#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/model/preview.h"
#include "proto/model/tenant.h"
#include "source_settings.h"

bool variable_selects_project(const char *name) {
    static const char *const names[] = {"COMPOSE_PROJECT_NAME", "COMPOSE_FILE",
                                        "COMPOSE_PATH_SEPARATOR", "COMPOSE_ENV_FILES",
                                        "COMPOSE_DISABLE_ENV_FILE"};
    for (size_t i = 0; i < array_len(names); i++)
        if (str_eq(name, names[i])) return true;
    return false;
}

static bool is_short_text(const char *name) {
    const size_t len = strlen(name);
    for (const char *c = name; *c; c++)
        if (iscntrl((unsigned char) *c)) return false;
    return len > 0 && len <= VARIABLE_NAME_MAX && str_is_utf8(name, len);
}

/* The characters that an env file allows. */
static bool is_variable_name(const char *name) {
    for (const unsigned char *c = (const unsigned char *) name; *c; c++)
        if (*c < 0x80 && !isalnum(*c) && !strchr("_.-[]", *c)) return false;
    return is_short_text(name);
}

/* A file has one spelling, so that two entries cannot stand for the same file. */
static bool is_clean_path(const char *path) {
    const char *rest = path + (*path == '/');
    while (*path != '/' && str_starts(rest, "../")) rest += strlen("../");
    for (;;) {
        const size_t len = strcspn(rest, "/");
        const bool only_dots = len <= 2 && strspn(rest, ".") >= len;
        if (only_dots) return false;
        if (!rest[len]) return is_short_text(path);
        rest += len + 1;
    }
}

static int check_file(const Orlop__Variable *v, struct err *why) {
    if (!is_clean_path(v->name))
        return err_say(why, -EINVAL,
                       "a file's path must look like secrets/key.pem, with at most %d bytes",
                       VARIABLE_NAME_MAX);
    if (str_eq(v->name, ".env"))
        return err_say(why, -EINVAL,
                       "the app's variables take the place of .env; use `orlop env import`");
    if (*v->value) return err_say(why, -EINVAL, "file %s needs `data`, not `value`", v->name);
    if (v->data.len > VARIABLE_FILE_MAX)
        return err_say(why, -EINVAL, "file %s is larger than %d KiB", v->name,
                       VARIABLE_FILE_MAX >> 10);
    return 0;
}

int variable_check(const Orlop__Variable *v, struct err *why) {
    if (v->file) return check_file(v, why);

    /* An invalid name is not repeated, since it may be a misplaced value. */
    if (!is_variable_name(v->name))
        return err_say(why, -EINVAL,
                       "a variable's name has 1 to %d letters, digits, '_', '.' and '-'",
                       VARIABLE_NAME_MAX);
    if (variable_selects_project(v->name))
        return err_say(why, -EINVAL, "%s selects the project, so it cannot be stored for an app",
                       v->name);
    if (v->data.len) return err_say(why, -EINVAL, "variable %s needs `value`, not `data`", v->name);

    const size_t len = strlen(v->value);
    if (len > VARIABLE_VALUE_MAX)
        return err_say(why, -EINVAL, "the value of %s is larger than %d KiB", v->name,
                       VARIABLE_VALUE_MAX >> 10);
    if (!str_is_utf8(v->value, len))
        return err_say(why, -EINVAL,
                       "the value of %s is not UTF-8; store it as a secret's file, with --path",
                       v->name);
    return 0;
}

/* Variables belong to an app, or to all of its previews. */
static int check_owner(const char *owner, struct err *why) {
    char app[TENANT_FULL_MAX];
    if (!str_ends(owner, PREVIEW_ALL_SUFFIX)) return source_check_app_name(tenant_bare(owner), why);
    if (tenant_of(owner).set) return err_say(why, -EINVAL, "a tenant's apps have no previews");
    snprintf(app, sizeof app, "%.*s", (int) (strlen(owner) - strlen(PREVIEW_ALL_SUFFIX)), owner);
    return source_check_app_name(app, why);
}

int variables_check_change(const Orlop__VariableChangeRequest *r, struct err *why) {
    int e = check_owner(r->app, why);
    if (e < 0) return e;
    if (r->n_set > VARIABLES_PER_APP || r->n_remove > VARIABLES_PER_APP)
        return err_say(why, -EINVAL, "an app has at most %d variables and files",
                       VARIABLES_PER_APP);
    for (size_t i = 0; !e && i < r->n_set; i++) e = variable_check(r->set[i], why);
    for (size_t i = 0; !e && i < r->n_remove; i++) e = variable_check(r->remove[i], why);
    return e;
}

int variable_compare(const void *a, const void *b) {
    const Orlop__Variable *x = *(Orlop__Variable *const *) a, *y = *(Orlop__Variable *const *) b;
    if (!x->file != !y->file) return x->file ? 1 : -1;
    return strcmp(x->name, y->name);
}
