// SPDX-License-Identifier: Apache-2.0
#include "registry_helper.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "cli/core/cli.h"
#include "proto/base/mem.h"
#include "proto/platform/program.h"

enum { HELPER_MS = 120000, ANSWER_MAX = 64 << 10, NAME_MAX_ = 64 };

/* Returns the helper's exit code or a negative errno. OUT receives its stdout. */
static int run_helper(const char *name, const char *verb, const char *input,
                      char out[static ANSWER_MAX], struct err *err) {
    char program[NAME_MAX_ + 32], path[PROGRAM_PATH_MAX];
    if (!*name || strlen(name) > NAME_MAX_ || strchr(name, '/'))
        return err_say(err, -EINVAL, "invalid credential helper name '%.64s'", name);
    snprintf(program, sizeof program, "docker-credential-%s", name);
    int r = program_in_path(program, path);
    if (r < 0)
        return err_say(err, -ENOPKG,
                       "%s, which Docker's config.json names for this registry, is not installed",
                       program);
    const char *argv[] = {program, need(mem_strdup(verb)), NULL};
    r = program_capture(path, argv, input, HELPER_MS, out, ANSWER_MAX);
    mem_free(str_writable(argv[1]));
    if (r == -ENOENT) /* the program exists, so its interpreter does not */
        return err_say(
            err, -ENOEXEC,
            "%s cannot be run: its interpreter is missing, or it has Windows line endings", path);
    return r < 0 ? err_set(err, r, "%s %s", program, verb) : r;
}

/* Credential helpers print their errors on stdout. */
static int helper_error(const char *name, const char *verb, char *out, struct err *err) {
    out[strcspn(out, "\r\n")] = 0;
    str_make_printable(out, "");
    return err_say(err, -EIO, "docker-credential-%s %s: %.150s", name, verb,
                   *out ? out : "failed with no output");
}

static bool reports_missing_credentials(const char *out) {
    return strstr(out, "credentials not found") != NULL;
}

static int parse_credentials(const char *name, const char *out, struct registry_login *ret,
                             struct err *err) {
    json_auto_t *doc = json_loads(out, 0, NULL);
    const char *user = json_string_value(registry_json_get_nocase(doc, "Username")),
               *secret = json_string_value(registry_json_get_nocase(doc, "Secret"));
    int r = 0;
    if (!user || !secret)
        r = err_say(err, -EBADMSG, "docker-credential-%s get: no credentials in the output", name);
    else
        *ret = (struct registry_login){.user = need(mem_strdup(user)),
                                       .secret = need(mem_strdup(secret)),
                                       .refresh = str_eq(user, "<token>")};
    return r;
}

int registry_helper_get(const char *name, const char *key, struct registry_login *ret,
                        struct err *err) {
    static char out[ANSWER_MAX]; /* too large for the stack */
    int r = run_helper(name, "get", key, out, err);
    if (r > 0 && reports_missing_credentials(out))
        r = err_say(err, -ENOENT, "no credentials for %s", key);
    if (r > 0) r = helper_error(name, "get", out, err);
    if (r == 0) r = parse_credentials(name, out, ret, err);
    explicit_bzero(out, sizeof out);
    return r;
}

int registry_helper_store(const char *name, const char *key, const struct registry_login *l,
                          struct err *err) {
    static char out[ANSWER_MAX]; /* too large for the stack */
    json_t *doc = need(json_pack("{s:s, s:s, s:s}", "ServerURL", key, "Username",
                                 l->refresh ? "<token>" : l->user, "Secret", l->secret));
    char *text = need(json_dumps(doc, JSON_COMPACT));
    int r = run_helper(name, "store", text, out, err);
    explicit_bzero(text, strlen(text));
    mem_free(text);
    json_decref(doc);
    return r > 0 ? helper_error(name, "store", out, err) : r;
}

int registry_helper_erase(const char *name, const char *key, struct err *err) {
    static char out[ANSWER_MAX]; /* too large for the stack */
    int r = run_helper(name, "erase", key, out, err);
    if (r > 0 && reports_missing_credentials(out))
        return err_say(err, -ENOENT, "no credentials for %s", key);
    return r > 0 ? helper_error(name, "erase", out, err) : r;
}
