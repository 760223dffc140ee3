// SPDX-License-Identifier: Apache-2.0
#include "account.h"

#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <signal.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/model/sandbox.h"
#include "request.h"

static bool find_user(struct account *a, const char *name) {
    auto_fd int root = open("/", O_PATH | O_DIRECTORY | O_CLOEXEC);
    struct err ignored;
    snprintf(a->name, sizeof a->name, "%s", name);
    /* An image may have no /etc/passwd. */
    return user_lookup(root, name, &a->id, &ignored) == 0 ||
           (str_eq(name, "root") && user_lookup(root, "0", &a->id, &ignored) == 0);
}

static json_t *read_json_file(const char *path) {
    auto_free char *text = NULL;
    size_t len;
    const int r = fd_read_file(AT_FDCWD, path, REQUEST_MESSAGE_MAX, &text, &len);
    return r < 0 ? NULL : json_loadb(text, len, 0, NULL);
}

uint64_t account_sandbox_identity(void) {
    json_auto_t *settings = read_json_file(SANDBOX_SETTINGS);
    const char *id = json_text(json_object_get(settings, "env"), "E2B_SANDBOX_ID");
    return str_hash(id, strlen(id));
}

int account_load(const char *user, struct account *a, struct err *err) {
    a->defaults = NULL;
    a->settings = read_json_file(SANDBOX_SETTINGS);
    if (!a->settings) return err_say(err, -EIO, "cannot read " SANDBOX_SETTINGS);
    if (!(a->defaults = read_json_file(ACCOUNT_DEFAULTS))) a->defaults = json_object();

    if (!*user) user = json_text(a->defaults, "user");
    if (!*user) user = json_text(a->settings, "user");
    if (*user ? find_user(a, user) : find_user(a, "user") || find_user(a, "root")) return 0;
    account_fini(a);
    return err_say(err, -ENOKEY, "invalid username: '%.100s' is not in /etc/passwd", a->name);
}

void account_fini(struct account *a) {
    json_decref(steal_ptr(&a->settings));
    json_decref(steal_ptr(&a->defaults));
}

/* --- paths --- */

static bool is_directory(const char *path) {
    struct stat st;
    return *path && stat(path, &st) == 0 && S_ISDIR(st.st_mode);
}

static const char *home_or_root(const struct account *a) {
    return is_directory(a->id.home) ? a->id.home : "/";
}

const char *account_default_cwd(const struct account *a) {
    const char *chosen = json_text(a->defaults, "workdir");
    return is_directory(chosen) ? chosen : home_or_root(a);
}

int account_resolve_path(const struct account *a, const char *path, char ret[static PATH_MAX],
                         struct err *err) {
    const bool in_home = *path == '~' && (!path[1] || path[1] == '/');
    const char *base = in_home        ? a->id.home
                       : *path == '/' ? ""
                       : *path        ? home_or_root(a)
                                      : account_default_cwd(a);
    char whole[PATH_MAX], *rest = whole;
    size_t len = 0;
    if (snprintf(whole, sizeof whole, "/%s/%s", base, path + in_home) >= PATH_MAX)
        return err_say(err, -ENAMETOOLONG, "the path is too long");
    for (const char *name; (name = strsep(&rest, "/")) != NULL;) {
        if (str_eq(name, ".."))
            while (len && ret[--len] != '/') {
            }
        else if (*name && !str_eq(name, "."))
            len += (size_t) snprintf(ret + len, PATH_MAX - len, "/%s", name);
    }
    if (!len) ret[len++] = '/';
    ret[len] = 0;
    return 0;
}

int account_make_parents(const struct account *a, const char *path, struct err *err) {
    char parent[PATH_MAX];
    for (const char *end = path; (end = strchr(end + 1, '/')) != NULL;) {
        snprintf(parent, sizeof parent, "%.*s", (int) (end - path), path);
        if (mkdir(parent, 0755) == 0 ? chown(parent, a->id.uid, a->id.gid) < 0 : errno != EEXIST)
            return err_set(err, -errno, "cannot create %s", parent);
    }
    return 0;
}

/* --- commands --- */

static int set_variable(struct strv *env, const char *name, size_t name_len, const char *value) {
    auto_free char *entry = mem_printf("%.*s=%s", (int) name_len, name, value);
    for (size_t i = 0; entry && i < env->n; i++) {
        if (strncmp(env->v[i], entry, name_len + 1) != 0) continue;
        mem_free(str_writable(env->v[i]));
        env->v[i] = steal_ptr(&entry);
        return 0;
    }
    return entry ? strv_add(env, entry) : -ENOMEM;
}

static int set_variables(struct strv *env, json_t *object) {
    const char *name;
    json_t *value;
    json_object_foreach(object, name, value) {
        if (!*name || strchr(name, '=') || !json_is_string(value)) return -EINVAL;
        int r = set_variable(env, name, strlen(name), json_string_value(value));
        if (r < 0) return r;
    }
    return 0;
}

int account_environment(const struct account *a, json_t *more, struct strv *ret, struct err *err) {
    json_auto_t *own =
        json_pack("{s:o, s:o, s:o}", "HOME", json_string_sanitized(a->id.home), "USER",
                  json_string_sanitized(a->name), "LOGNAME", json_string_sanitized(a->name));
    int r = 0;
    for (char **entry = environ; r == 0 && *entry; entry++) r = strv_add(ret, *entry);
    if (r == 0) r = set_variables(ret, own);
    if (r == 0) r = set_variables(ret, json_object_get(a->defaults, "env"));
    if (r == 0) r = set_variables(ret, json_object_get(a->settings, "env"));
    if (r == 0) r = set_variables(ret, more);
    return r < 0 ? err_set(err, r, "cannot set the environment variables") : 0;
}

int account_exec(const struct account *a, const char *directory, const char **argv,
                 const char **env) {
    sigset_t none;
    sigemptyset(&none);
    (void) signal(SIGPIPE, SIG_DFL);
    (void) sigprocmask(SIG_SETMASK, &none, NULL);
    (void) fd_write_file(AT_FDCWD, "/proc/self/oom_score_adj", "0");
    if (chdir(directory) < 0 || setgroups(a->id.n_groups, a->id.groups) < 0 ||
        setgid(a->id.gid) < 0 || setuid(a->id.uid) < 0)
        return -errno;
    environ = str_argv(env);
    execvp(argv[0], str_argv(argv));
    return -errno;
}
