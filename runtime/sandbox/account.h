// SPDX-License-Identifier: Apache-2.0
/* The user that a request acts for, with the sandbox's current settings (proto/model/sandbox.h). Thread-safe. */
#ifndef ORLOP_RUNTIME_SANDBOX_ACCOUNT_H
#define ORLOP_RUNTIME_SANDBOX_ACCOUNT_H

#include <jansson.h>
#include <limits.h>

#include "proto/base/str.h"
#include "runtime/linux/user.h"

/* What a template's steps have set: {"user": NAME, "workdir": PATH, "env": {NAME: VALUE}}. */
#define ACCOUNT_DEFAULTS_DIRECTORY "/etc/orlop"
#define ACCOUNT_DEFAULTS ACCOUNT_DEFAULTS_DIRECTORY "/template.json"

struct account {
    char name[256];
    struct user_identity id;
    json_t *settings, *defaults;
};

/* USER "" is the default user. -ENOKEY: there is no such user. A needs no account_fini after a failure. */
must_use int account_load(const char *user, struct account *a, struct err *err);
void account_fini(struct account *a);
#define auto_account __attribute__((cleanup(account_fini)))

/* Differs between a sandbox and its forks. */
uint64_t account_sandbox_identity(void);

/* Where commands start: the template's directory or the home directory, if it exists. */
const char *account_default_cwd(const struct account *a);
/* Makes PATH absolute, relative to the home directory, and removes ".", ".." and repeated slashes. */
must_use int account_resolve_path(const struct account *a, const char *path,
                                  char ret[static PATH_MAX], struct err *err);
/* Creates the missing directories of the absolute PATH, except its last component. They belong to A. */
must_use int account_make_parents(const struct account *a, const char *path, struct err *err);
/* The image's variables, then those of A, the template, the sandbox, and of the object MORE (may be NULL). */
must_use int account_environment(const struct account *a, json_t *more, struct strv *ret,
                                 struct err *err);
/* Executes ARGV as A, with default signal handling. Safe after fork. Returns only a negative errno. */
int account_exec(const struct account *a, const char *directory, const char **argv,
                 const char **env);

#endif
