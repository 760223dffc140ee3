// SPDX-License-Identifier: Apache-2.0
#include "registry_auth.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cli/core/cli.h"
#include "proto/base/mem.h"
#include "proto/codec/base64.h"
#include "registry_helper.h"

/* Docker Hub's name in image references, and its legacy key in config.json. */
#define HUB "docker.io"
#define HUB_KEY "https://index.docker.io/v1/"

void registry_login_fini(struct registry_login *l) {
    if (l->secret) explicit_bzero(l->secret, strlen(l->secret));
    mem_free(l->secret);
    mem_free(l->user);
    *l = (struct registry_login){0};
}

/* ---- names of registries ---- */

/* Returns the scope of the config key KEY, with its length in *RET. A URL or an API path covers the
 * whole host. Any other path is a Podman namespace, such as "quay.io/team". */
static const char *scope_of(const char *key, size_t *ret) {
    const char *host = strstr(key, "://");
    bool url = host != NULL;
    host = url ? host + 3 : key;
    size_t to_slash = strcspn(host, "/");
    const char *path = host + to_slash;
    bool api =
        str_eq(path, "/v1/") || str_eq(path, "/v2/") || str_eq(path, "/v1") || str_eq(path, "/v2");
    *ret = url || api ? to_slash : strlen(host);
    while (*ret > to_slash && host[*ret - 1] == '/') --*ret;
    static const char index[] = "index.docker.io";
    if (*ret != sizeof index - 1 || strncmp(host, index, *ret) != 0) return host;
    *ret = sizeof HUB - 1;
    return HUB;
}

/* Returns the length of the prefix of REPOSITORY that KEY covers, or 0. */
static size_t match_length(const char *key, const char *repository) {
    size_t n;
    const char *scope = scope_of(key, &n);
    bool fits = n && strncmp(scope, repository, n) == 0 &&
                (!repository[n] || repository[n] == '/' || repository[n] == '@' ||
                 (repository[n] == ':' && memchr(scope, '/', n)));
    return fits ? n : 0;
}

char *registry_canonical_key(const char *server) {
    size_t n;
    const char *host = strstr(server, "://");
    host = host ? host + 3 : server;
    n = strcspn(host, "/");
    auto_free char *name = need(mem_strndup(host, n));
    const char *scope = scope_of(name, &n);
    bool hub = !*name || (n == sizeof HUB - 1 && strncmp(scope, HUB, n) == 0);
    return need(mem_strdup(hub ? HUB_KEY : name));
}

/* Maps Docker Hub's legacy key to "docker.io". */
static const char *repository_of(const char *key) {
    return str_eq(key, HUB_KEY) ? HUB : key;
}

/* Returns the value in MAP whose key is the longest match for REPOSITORY. Among equivalent keys,
 * the spelling that `login` writes wins, as it is the most recent. */
static json_t *best_match(json_t *map, const char *repository, const char **ret_key) {
    size_t longest = 0;
    json_t *found = NULL, *value;
    const char *key;
    auto_free char *canonical = registry_canonical_key(repository);
    json_object_foreach(map, key, value) {
        size_t n = match_length(key, repository);
        if (n < longest || !n || (n == longest && !str_eq(key, canonical))) continue;
        longest = n;
        found = value;
        if (ret_key) *ret_key = key;
    }
    return found;
}

/* ---- the files ---- */

static void read_explicit_auth_file(struct registry_file *f, const char *path) {
    if (str_empty(path)) return;
    registry_file_read(f, need(mem_strdup(path)));
    if (access(path, F_OK) < 0)
        (void) err_say(&f->flaw, -ENODATA,
                       "%s (from --authfile or REGISTRY_AUTH_FILE) does not exist", path);
}

/* Ignores EACCES: after `su`, the environment may point to another user's file. */
static void read_podman_file(struct registry_file *f, char *path) {
    registry_file_read(f, path);
    if (f->flaw.code == -EACCES) f->flaw = (struct err){0};
}

int registry_auths_open(struct registry_auths *a, struct err *err) {
    const char *docker = getenv("DOCKER_CONFIG"), *home = getenv("HOME"),
               *run = getenv("XDG_RUNTIME_DIR"), *config = getenv("XDG_CONFIG_HOME"),
               *text = getenv("DOCKER_AUTH_CONFIG");
    (void) err;
    if (str_empty(home)) home = "/root";
    *a = (struct registry_auths){0};
    if (!str_empty(text))
        registry_file_parse(&a->files[REGISTRY_ENVIRONMENT], need(mem_strdup("DOCKER_AUTH_CONFIG")),
                            need(mem_strdup(text)), strlen(text));
    read_explicit_auth_file(&a->files[REGISTRY_NAMED], getenv("REGISTRY_AUTH_FILE"));
    registry_file_read(&a->files[REGISTRY_DOCKER],
                       need(!str_empty(docker) ? mem_printf("%s/config.json", docker)
                                               : mem_printf("%s/.docker/config.json", home)));
    read_podman_file(&a->files[REGISTRY_PODMAN],
                     need(!str_empty(run) ? mem_printf("%s/containers/auth.json", run)
                                          : mem_printf("/run/containers/%u/auth.json", geteuid())));
    read_podman_file(&a->files[REGISTRY_PODMAN_HOME],
                     need(!str_empty(config)
                              ? mem_printf("%s/containers/auth.json", config)
                              : mem_printf("%s/.config/containers/auth.json", home)));
    return 0;
}

void registry_auths_close(struct registry_auths *a) {
    for (size_t i = 0; i < REGISTRY__COUNT; i++) registry_file_fini(&a->files[i]);
}

static struct registry_file *get_writable_auth_file(struct registry_auths *a) {
    return &a->files[a->files[REGISTRY_NAMED].path ? REGISTRY_NAMED : REGISTRY_DOCKER];
}

const struct registry_file *registry_auths_writable_file(const struct registry_auths *a) {
    return &a->files[a->files[REGISTRY_NAMED].path ? REGISTRY_NAMED : REGISTRY_DOCKER];
}

/* ---- credentials ---- */

/* Decodes base64 of "user:password", which may be line-wrapped, and splits it at the first
 * colon. */
static int decode_auth(const char *wrapped, struct registry_login *ret) {
    const size_t n = strlen(wrapped);
    auto_free char *plain = need(mem_zalloc(n + 1));
    const ssize_t len = base64_decode(wrapped, n, BASE64_WRAPPED, plain, n);
    const char *colon = len < 0 ? NULL : strchr(plain, ':'); /* some tools append NULs */
    if (colon)
        *ret = (struct registry_login){.user = need(mem_strndup(plain, (size_t) (colon - plain))),
                                       .secret = need(mem_strdup(colon + 1))};
    explicit_bzero(plain, n);
    return colon ? 0 : -EBADMSG;
}

static int login_from_entry(const json_t *entry, const char *key, struct registry_login *ret,
                            struct err *err) {
    const char *token = json_string_value(registry_json_get_nocase(entry, "identitytoken")),
               *auth = json_string_value(registry_json_get_nocase(entry, "auth")),
               *user = json_string_value(registry_json_get_nocase(entry, "username")),
               *password = json_string_value(registry_json_get_nocase(entry, "password"));
    if (!str_empty(token)) {
        *ret = (struct registry_login){need(mem_strdup("<token>")), need(mem_strdup(token)), true};
        return 0;
    }
    if (!str_empty(auth) && decode_auth(auth, ret) < 0)
        return err_say(err, -EBADMSG, "malformed credentials for %.100s: run 'orlop login'", key);
    if (!str_empty(auth)) return 0;
    if (str_empty(user) || !password)
        return err_say(err, -ENOENT, "no credentials for %.100s", key);
    *ret = (struct registry_login){need(mem_strdup(user)), need(mem_strdup(password)), false};
    return 0;
}

static int login_from_file(const struct registry_file *f, const char *repository,
                           struct registry_login *ret, struct err *err) {
    const char *key = NULL;
    const json_t *entry = best_match(registry_json_get_nocase(f->doc, "auths"), repository, &key);
    if (!entry) return err_say(err, -ENOENT, "no credentials for %.100s", repository);
    return login_from_entry(entry, key, ret, err);
}

/* Returns the credential helper for REPOSITORY, or NULL if the file stores the credentials. */
static const char *find_credential_helper(const struct registry_file *f, const char *repository) {
    const char *name = json_string_value(
        best_match(registry_json_get_nocase(f->doc, "credHelpers"), repository, NULL));
    if (!name) name = json_string_value(registry_json_get_nocase(f->doc, "credsStore"));
    return str_empty(name) ? NULL : name;
}

/* Falls back to the file's own entry if the helper fails or is missing, as in a config copied from
 * another machine. */
static int find_login_in_helper_or_file(const struct registry_file *f, bool helpers,
                                        const char *repository, struct registry_login *ret,
                                        struct err *err) {
    const char *helper = helpers ? find_credential_helper(f, repository) : NULL;
    int helper_result = -ENOENT;
    if (f->flaw.code < 0) {
        *err = f->flaw;
        return f->flaw.code;
    }
    if (helper) {
        auto_free char *key = registry_canonical_key(repository);
        helper_result = registry_helper_get(helper, key, ret, err);
    }
    struct err own = {0};
    int r = helper_result == 0 ? 0 : login_from_file(f, repository, ret, &own);
    if (r == 0 || helper_result != -ENOENT) return r == 0 ? 0 : helper_result;
    *err = own;
    return r;
}

/* Returns the file that has the credentials, or NULL with the first error in ERR. */
static const struct registry_file *find_login(const struct registry_auths *a,
                                              const char *repository, struct registry_login *ret,
                                              struct err *err) {
    repository = repository_of(repository);
    *err = (struct err){0};
    for (size_t i = 0; i < REGISTRY__COUNT; i++) {
        const struct registry_file *f = &a->files[i];
        struct err own = {0};
        int r = f->path ? find_login_in_helper_or_file(f, i != REGISTRY_ENVIRONMENT, repository,
                                                       ret, &own)
                        : -ENOENT;
        if (r == 0) return f;
        if (r != -ENOENT && !err->code) *err = own;
    }
    if (!err->code) (void) err_say(err, -ENOENT, "no credentials for %.100s", repository);
    return NULL;
}

int registry_auths_find(const struct registry_auths *a, const char *repository,
                        struct registry_login *ret, struct err *err) {
    struct err own;
    if (!err) err = &own;
    return find_login(a, repository, ret, err) ? 0 : err->code;
}

const char *registry_auths_source_path(const struct registry_auths *a, const char *repository) {
    struct registry_login l = {0};
    struct err err;
    const struct registry_file *f = find_login(a, repository, &l, &err);
    registry_login_fini(&l);
    return f ? f->path : NULL;
}

static json_t *encode_auth(const struct registry_login *l) {
    if (l->refresh) return need(json_pack("{s:s}", "identitytoken", l->secret));
    auto_free char *plain = need(mem_printf("%s:%s", l->user, l->secret));
    auto_free char *text = need(base64_of_text(plain));
    json_t *entry = need(json_pack("{s:s}", "auth", text));
    explicit_bzero(plain, strlen(plain));
    explicit_bzero(text, strlen(text));
    return entry;
}

int registry_auths_store(struct registry_auths *a, const char *key, const struct registry_login *l,
                         bool *ret_plain, struct err *err) {
    struct registry_file *f = get_writable_auth_file(a);
    if (!f->doc) return err_say(err, f->flaw.code, "%s", f->flaw.text);
    const char *helper = find_credential_helper(f, repository_of(key));
    json_t *auths = registry_json_get_nocase(f->doc, "auths");
    if (helper) {
        int r = registry_helper_store(helper, key, l, err);
        if (r < 0) return r;
    }
    if (!json_is_object(auths)) {
        auths = need(json_object());
        ensure(json_object_set_new(f->doc, "auths", auths) == 0);
    }
    /* An empty entry means that the credential helper stores the credentials. */
    ensure(json_object_set_new(auths, key, helper ? need(json_object()) : encode_auth(l)) == 0);
    *ret_plain = !helper;
    f->flaw = (struct err){0};
    return registry_file_save(f, err);
}

int registry_auths_erase(struct registry_auths *a, const char *key, struct err *err) {
    struct registry_file *f = get_writable_auth_file(a);
    if (!f->doc) return err_say(err, f->flaw.code, "%s", f->flaw.text);
    json_t *auths = registry_json_get_nocase(f->doc, "auths"), *entry;
    const char *helper = find_credential_helper(f, repository_of(key)), *at;
    void *next;
    bool found = false;
    int r = helper ? registry_helper_erase(helper, key, err) : -ENOENT;
    if (r < 0 && r != -ENOENT) return r;
    json_object_foreach_safe(auths, next, at, entry) { /* remove every spelling of the key */
        auto_free char *same = registry_canonical_key(at);
        size_t n;
        const char *scope = scope_of(at, &n);
        if (!str_eq(same, key) || memchr(scope, '/', n)) continue; /* keep namespace logins */
        found = true;
        ensure(json_object_del(auths, at) == 0);
    }
    if (!found) return r < 0 ? err_say(err, r, "no credentials for %s", key) : 0;
    return registry_file_save(f, err);
}
