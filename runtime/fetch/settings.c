// SPDX-License-Identifier: Apache-2.0
#include "runtime/fetch/settings.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/text.h"
#include "runtime/fetch/address.h"
#include "runtime/image/json.h"

enum { SETTINGS_MAX = 1 << 20, PORT_DIGITS = 5 };

void fetch_settings_fini(struct fetch_settings *s) {
    strv_fini(&s->mirrors);
    strv_fini(&s->mirrored);
    strv_fini(&s->insecure);
    strv_fini(&s->shared);
    if (s->logins) explicit_bzero(s->logins, s->n_logins * sizeof *s->logins);
    mem_free(s->logins);
    *s = (struct fetch_settings){0};
}

/* Strips surrounding whitespace and a trailing "/". The caller frees the result. */
static char *trim_space_and_trailing_slash(const char *one) {
    one += strspn(one, " \t\r\n");
    size_t n = strlen(one);
    while (n && strchr(" \t\r\n", one[n - 1])) n--;
    return mem_strndup(one, n && one[n - 1] == '/' ? n - 1 : n);
}

/* --- mirrors --------------------------------------------------------------------------------- */

static int check_mirror(const char *one, struct err *err) {
    if (!str_starts(one, "https://") && !str_starts(one, "http://"))
        return err_set(err, -EINVAL, "mirror \"%.80s\" does not begin with https://", one);
    if (strpbrk(one, "?#@")) /* do not print the URL: it may contain a password */
        return err_set(err, -EINVAL, "a mirror URL must have only a host and a path");
    if (strlen(one) >= FETCH_HOST_MAX)
        return err_set(err, -EINVAL, "mirror \"%.80s...\" is too long", one);
    return 0;
}

static int add_mirrors(struct fetch_settings *s, const char *registry, const json_t *obj,
                       const char *key, struct err *err) {
    struct strv all = {0};
    int r = image__json_strv(obj, key, &all, err);
    for (size_t i = 0; r == 0 && i < all.n; i++) {
        auto_free char *one = trim_space_and_trailing_slash(all.v[i]);
        r = one ? check_mirror(one, err) : err_set(err, -ENOMEM, "mirrors");
        if (r == 0 && (strv_add(&s->mirrors, one) < 0 || strv_add(&s->mirrored, registry) < 0))
            r = err_set(err, -ENOMEM, "mirrors");
    }
    strv_fini(&all);
    return r;
}

static int read_mirrors(struct fetch_settings *s, const json_t *doc, struct err *err) {
    json_t *map = NULL;
    const char *registry;
    json_t *value;
    int r = add_mirrors(s, "docker.io", doc, "registry-mirrors", err);
    if (r == 0) r = image__json_object(doc, "mirrors", &map, err);
    if (r < 0) return r;
    json_object_foreach(map, registry, value) {
        if (strchr(registry, '/'))
            return err_set(err, -EINVAL,
                           "mirrors: \"%.80s\" is not a registry name such as ghcr.io", registry);
        r = add_mirrors(s, registry, map, registry, err);
        if (r < 0) return r;
    }
    return 0;
}

/* --- insecure registries --------------------------------------------------------------------- */

/* "host", "host:5000", "[::1]:5000" */
static bool is_valid_host_and_port(const char *one) {
    static const char letters[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-_";
    const char *end = *one == '[' ? strchr(one, ']') : one + strspn(one, letters);
    if (!end || end == one) return false;
    end += *end == ']';
    size_t digits = *end == ':' ? strspn(end + 1, "0123456789") : 0;
    return !*end || (digits && digits <= PORT_DIGITS && !end[1 + digits]);
}

/* Rejects an invalid entry. Ignoring it would leave the registry unusable without an
 * explanation. */
static int read_insecure(struct fetch_settings *s, const json_t *doc, struct err *err) {
    struct strv all = {0};
    int r = image__json_strv(doc, "insecure-registries", &all, err);
    for (size_t i = 0; r == 0 && i < all.n; i++) {
        auto_free char *one = trim_space_and_trailing_slash(all.v[i]);
        if (!one) r = err_set(err, -ENOMEM, "insecure-registries");
        if (r < 0 || !*one) continue;
        const char *scheme = strstr(one, "://"),
                   *host = scheme ? scheme + 3 : one; /* Docker also accepts a scheme */
        if (!is_valid_host_and_port(host) && fetch_cidr_contains_host(host, "") < 0)
            r = err_set(err, -EINVAL,
                        "insecure-registries: \"%.80s\" is invalid: use \"host\", \"host:5000\" or "
                        "\"10.0.0.0/8\"",
                        one);
        else if (strv_add(&s->insecure, host) < 0)
            r = err_set(err, -ENOMEM, "insecure-registries");
    }
    strv_fini(&all);
    return r;
}

/* --- logins ---------------------------------------------------------------------------------- */

static int copy_credential(const json_t *entry, const char *key, char ret[static FETCH_SECRET_MAX],
                           struct err *err) {
    const char *s = NULL;
    int r = image__json_string(entry, key, &s, err);
    if (r < 0) return r;
    if (str_empty(s) || strlen(s) >= FETCH_SECRET_MAX)
        return err_set(err, -EINVAL, "\"%s\" is %s", key, str_empty(s) ? "missing" : "too long");
    memcpy(ret, s, strlen(s) + 1);
    return 0;
}

static int read_login(struct fetch_mirror_login *l, const char *host, const json_t *entry,
                      struct err *err) {
    if (strlen(host) >= sizeof l->host || !json_is_object(entry))
        return err_set(err, -EINVAL, "must be an object");
    memcpy(l->host, host, strlen(host) + 1);
    int r = copy_credential(entry, "username", l->login.user, err);
    return r < 0 ? r : copy_credential(entry, "password", l->login.password, err);
}

static int read_logins(struct fetch_settings *s, const json_t *doc, struct err *err) {
    json_t *map = NULL, *entry;
    const char *host;
    int r = image__json_object(doc, "auths", &map, err);
    if (r < 0 || !json_object_size(map)) return r;
    s->logins = mem_array(json_object_size(map), sizeof *s->logins);
    if (!s->logins) return err_set(err, -ENOMEM, "auths");
    json_object_foreach(map, host, entry) {
        r = read_login(&s->logins[s->n_logins++], host, entry, err);
        if (r < 0) return err_wrap(err, r, "auths: %.80s", host);
    }
    return 0;
}

static int read_hosts_shared_with_tenants(struct fetch_settings *s, const json_t *doc,
                                          struct err *err) {
    int r = image__json_strv(doc, "share-with-tenants", &s->shared, err);
    for (size_t i = 0; r == 0 && i < s->shared.n; i++)
        if (!is_valid_host_and_port(s->shared.v[i]))
            r = err_set(err, -EINVAL,
                        "share-with-tenants: \"%.80s\" is invalid: use \"host\" or \"host:5000\"",
                        s->shared.v[i]);
    return r;
}

/* --- the file -------------------------------------------------------------------------------- */

/* An unknown key may be a typo that leaves a registry without its mirror. */
static int reject_unknown_keys(json_t *doc, struct err *err) {
    static const char *const known[] = {"registry-mirrors", "insecure-registries", "mirrors",
                                        "auths", "share-with-tenants"};
    const char *key;
    json_t *value;
    if (!json_is_object(doc)) return err_set(err, -EINVAL, "must be an object");
    json_object_foreach(doc, key, value) {
        bool is_known = false;
        for (size_t i = 0; i < array_len(known); i++) is_known |= str_eq(key, known[i]);
        if (!is_known)
            return err_set(err, -EINVAL,
                           "unknown key \"%.60s\": use registry-mirrors, insecure-registries, "
                           "mirrors, auths or share-with-tenants",
                           key);
    }
    return 0;
}

static int parse_settings_object(struct fetch_settings *s, json_t *doc, struct err *err) {
    int r = reject_unknown_keys(doc, err);
    if (r == 0) r = read_mirrors(s, doc, err);
    if (r == 0) r = read_insecure(s, doc, err);
    if (r == 0) r = read_hosts_shared_with_tenants(s, doc, err);
    return r < 0 ? r : read_logins(s, doc, err);
}

int fetch_settings_parse(char **text, size_t n, const char *path, struct fetch_settings *ret,
                         struct err *err) {
    struct fetch_settings s = {0};
    json_error_t e;
    int r = text_decode(text, &n, TEXT_REPLACE_INVALID, err);
    if (r < 0) return err_wrap(err, r, "cannot read %s", path);
    if (strspn(*text, " \t\r\n") == n) return 0;
    auto_json json_t *doc = json_loadb(*text, n, JSON_DECODE_ANY, &e);
    if (!doc) /* do not quote the file: it may contain passwords */
        return err_set(err, -EINVAL, "%s is not valid JSON: see line %d, column %d", path, e.line,
                       e.column);
    r = json_is_null(doc) ? 0 : parse_settings_object(&s, doc, err);
    if (r < 0) {
        fetch_settings_fini(&s);
        return err_wrap(err, r, "%s", path);
    }
    *ret = s;
    return 0;
}

int fetch_settings_read(struct fetch_settings *ret, struct err *err) {
    const char *own = getenv("ORLOP_REGISTRIES");
    const char *path = str_empty(own) ? "/etc/orlop/registries.json" : own;
    char *text = NULL;
    size_t n = 0;
    struct stat st;
    *ret = (struct fetch_settings){0};
    int r = fd_read_file(AT_FDCWD, path, SETTINGS_MAX, &text, &n);
    if (r == -ENOENT) return 0;
    if (r < 0) return err_set(err, r, "cannot read %s", path);
    r = fetch_settings_parse(&text, n, path, ret, err);
    explicit_bzero(text, strlen(text));
    mem_free(text);
    if (r == 0 && ret->n_logins && stat(path, &st) == 0 && st.st_mode & S_IROTH)
        return err_say(err, -EINVAL, "%s has passwords and is world-readable: run chmod 600", path);
    return r;
}
