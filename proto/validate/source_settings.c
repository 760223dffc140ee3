// SPDX-License-Identifier: Apache-2.0
#include "source_settings.h"

#include <ctype.h>
#include <errno.h>

#include "build_permission.h"
#include "check.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"

enum { TEXT_MAX = 200, URL_MAX = 1024, LIST_MAX = 16, APP_MAX = 63 };

bool source_url_is_http(const char *url) {
    return str_starts(url, "https://") || str_starts(url, "http://");
}

bool source_is_commit_id(const char *text) {
    const size_t n = strspn(text, "0123456789abcdef");
    return !text[n] && (n == 40 || n == 64);
}

static bool is_safe_argument(const char *text, size_t max, const char *forbidden) {
    for (const char *c = text; *c; c++)
        if (iscntrl((unsigned char) *c) || strchr(forbidden, *c)) return false;
    return strlen(text) <= max && *text != '-';
}

/* The messages do not repeat the URL, which may contain a password. */
static int check_url(const char *url, struct err *why) {
    const char *scheme_end = strstr(url, "://"), *host = scheme_end ? scheme_end + 3 : url;
    const size_t authority = strcspn(host, "/");
    const char *at = memchr(host, '@', authority), *name = at ? at + 1 : host;
    const char *colon = memchr(name, ':', authority - (size_t) (name - host));
    if (at && (source_url_is_http(url) || memchr(host, ':', (size_t) (at - host))))
        return err_say(why, -EINVAL,
                       "the URL must not contain a user or password; pass them with --token-user "
                       "and --token");
    const bool known = scheme_end ? source_url_is_http(url) || str_starts(url, "ssh://")
                                  : colon && colon[1] && colon[1] != ':' && colon[1] != '-';
    if (known && (isalnum((unsigned char) *name) || *name == '[') && *host != '-' &&
        is_safe_argument(url, URL_MAX, " \"\\"))
        return 0;
    return err_say(why, -EINVAL,
                   "the URL must have the form https://HOST/PATH, http://HOST/PATH, "
                   "ssh://USER@HOST/PATH or USER@HOST:PATH");
}

static bool is_safe_relative_path(const char *path) {
    for (const char *at = path; (at = strstr(at, "..")); at += 2)
        if ((at == path || at[-1] == '/') && (!at[2] || at[2] == '/')) return false;
    return *path != '/' && is_safe_argument(path, TEXT_MAX, "");
}

static int check_credentials(const char *url, const Orlop__SourceCredentials *m, struct err *why) {
    const char *const texts[] = {m->ssh_key, m->known_hosts, m->token, m->ca};
    for (size_t i = 0; i < array_len(texts); i++)
        if (strlen(texts[i]) > SOURCE_CREDENTIAL_MAX)
            return err_say(why, -EINVAL, "a key, token or certificate file has at most %d KiB",
                           SOURCE_CREDENTIAL_MAX >> 10);
    if (!is_safe_argument(m->token_user, TEXT_MAX, ":") || strpbrk(m->token, "\r\n"))
        return err_say(why, -EINVAL, "the token and its user must each be one line");
    if (source_url_is_http(url) && *m->ssh_key)
        return err_say(why, -EINVAL, "an SSH key needs an SSH URL; for HTTP, use --token");
    if (!source_url_is_http(url) && (!*m->ssh_key || *m->token))
        return err_say(why, -EINVAL, "an SSH URL needs a deploy key (--ssh-key), and no token");
    if (*m->ssh_key && !strstr(m->ssh_key, "PRIVATE KEY-----"))
        return err_say(why, -EINVAL, "the SSH key is not a private key; do not pass the .pub file");
    return check_logins(m->logins, m->n_logins, why);
}

int source_check_app_name(const char *name, struct err *why) {
    const size_t n = strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789_-");
    if (n && n <= APP_MAX && !name[n] && isalnum((unsigned char) *name)) return 0;
    return err_say(why, -EINVAL,
                   "an app's name has at most %d of a-z, 0-9, _ and -, the first a letter or digit",
                   APP_MAX);
}

bool source_builds(const Orlop__SourceSettings *m) {
    return m->build || m->allow_build;
}

bool source_reads_sops_literally(const Orlop__SourceSettings *m) {
    return !str_eq(m->sops_values, SOURCE_SOPS_COMPOSE);
}

int source_settings_check(const Orlop__SourceSettings *m,
                          const Orlop__SourceCredentials *credentials, struct err *why) {
    if (!m || !credentials) return err_say(why, -EINVAL, "the request lacks the source's settings");
    if (source_check_app_name(m->app, why) < 0 || check_url(m->url, why) < 0) return -EINVAL;
    if (!is_safe_argument(m->ref, TEXT_MAX, " ~^:?*[\\") || source_is_commit_id(m->ref))
        return err_say(why, -EINVAL, "the ref must be the name of a branch or tag");
    bool inside =
        is_safe_relative_path(m->path) && m->n_files <= LIST_MAX && m->n_profiles <= LIST_MAX;
    for (size_t i = 0; i < m->n_files; i++)
        inside &=
            *m->files[i] && *m->files[i] != '/' && is_safe_argument(m->files[i], TEXT_MAX, "");
    for (size_t i = 0; i < m->n_profiles; i++)
        inside &= is_safe_argument(m->profiles[i], TEXT_MAX, "");
    if (!inside)
        return err_say(why, -EINVAL,
                       "the path and files must be relative and inside the repository, with at "
                       "most %d files and %d profiles of %d bytes each",
                       LIST_MAX, LIST_MAX, TEXT_MAX);
    if (m->every_seconds > SOURCE_EVERY_MAX_S)
        return err_say(why, -EINVAL, "a source is polled at least every 24 hours");
    if (m->image_wait_seconds > SOURCE_EVERY_MAX_S)
        return err_say(why, -EINVAL, "a source waits at most 24 hours for images");
    if (m->build && m->allow_build)
        return err_say(why, -EINVAL,
                       "a source builds either without root (--build) or as root (--allow-build)");
    if (build_permission_check(m->build, why) < 0) return -EINVAL;
    if (m->image_wait_seconds && source_builds(m))
        return err_say(why, -EINVAL,
                       "a source either builds its images or waits for them "
                       "(--wait-for-images)");
    if (m->promote_only && (source_builds(m) || m->image_wait_seconds))
        return err_say(why, -EINVAL,
                       "a source with --promote-only neither builds images nor waits for them");
    if (m->max_bytes && (m->max_bytes < 1 << 20 || m->max_bytes > UINT64_C(64) << 30))
        return err_say(why, -EINVAL, "the size limit is between 1 MiB and 64 GiB");
    if (*m->sops_values && !str_eq(m->sops_values, SOURCE_SOPS_COMPOSE) &&
        !str_eq(m->sops_values, SOURCE_SOPS_LITERAL))
        return err_say(why, -EINVAL, "--sops-values must be compose or literal");
    return check_credentials(m->url, credentials, why);
}
