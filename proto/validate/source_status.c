// SPDX-License-Identifier: Apache-2.0
#include "source_status.h"

#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <strings.h>

#include "proto/base/buf.h"
#include "proto/base/str.h"
#include "source_settings.h"

enum { API_MAX = 256, PATH_MAX_LEN = 400 };

#define NAME_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_.~"

/* The parts of a repository's URL. */
struct repository {
    char host[API_MAX];          /* with the port, if that is one for HTTP */
    char path[PATH_MAX_LEN + 1]; /* "acme/shop" */
    const char *scheme;          /* of its web server */
};

static bool copy_part(char *to, size_t size, const char *from, size_t len) {
    return (size_t) snprintf(to, size, "%.*s", (int) len, from) < size;
}

static bool parse_repository(const char *url, struct repository *ret) {
    const char *scheme_end = strstr(url, "://"), *host = scheme_end ? scheme_end + 3 : url;
    const size_t user_len = strcspn(host, "@/");
    if (host[user_len] == '@') host += user_len + 1;

    /* The brackets of an IPv6 address enclose colons that end no host name. */
    size_t name_len = *host == '[' ? strcspn(host, "]") : 0;
    name_len += strcspn(host + name_len, ":/");
    const size_t authority_len = scheme_end ? strcspn(host, "/") : name_len;

    const char *path = host + authority_len;
    path += strspn(path, ":/");
    size_t path_len = strlen(path);
    while (path_len && path[path_len - 1] == '/') path_len--;
    if (path_len > 4 && strncmp(path + path_len - 4, ".git", 4) == 0) path_len -= 4;

    ret->scheme = str_starts(url, "http://") ? "http" : "https";
    return copy_part(ret->host, sizeof ret->host, host,
                     source_url_is_http(url) ? authority_len : name_len) &&
           copy_part(ret->path, sizeof ret->path, path, path_len) && strchr(ret->path, '/') &&
           !ret->path[strspn(ret->path, NAME_CHARACTERS "/")];
}

/* The start of "OWNER/NAME" in PATH. What precedes it is the prefix under which the server is installed. */
static const char *last_two_segments(const char *path) {
    const char *at = strrchr(path, '/');
    while (at > path && at[-1] != '/') at--;
    return at;
}

static void add_default_api(struct buf *url, const char *provider, const struct repository *r) {
    const bool is_github_com =
        !strcasecmp(r->host, "github.com") || !strcasecmp(r->host, "ssh.github.com");
    const int prefix_len = (int) (last_two_segments(r->path) - r->path);
    if (str_eq(provider, "gitlab"))
        buf_printf(url, "%s://%s/api/v4", r->scheme, r->host);
    else if (str_eq(provider, "gitea"))
        buf_printf(url, "%s://%s/%.*sapi/v1", r->scheme, r->host, prefix_len, r->path);
    else if (is_github_com)
        buf_puts(url, "https://api.github.com");
    else
        buf_printf(url, "%s://%s/api/v3", r->scheme, r->host);
}

/* GitLab has nested groups, and takes the whole path as one segment. */
static void add_gitlab_project(struct buf *url, const char *path) {
    buf_puts(url, "/projects/");
    for (const char *c = path; *c; c++)
        if (*c == '/')
            buf_puts(url, "%2F");
        else
            buf_printf(url, "%c", *c);
}

bool source_api_url(const Orlop__SourceSettings *m, char ret[static SOURCE_STATUS_URL_MAX]) {
    struct repository r;
    struct buf url;
    if (!parse_repository(m->url, &r)) return false;

    buf_init(&url, SOURCE_STATUS_URL_MAX - 1);
    if (*m->status_api)
        buf_printf(&url, "%.*s", (int) strlen(m->status_api) - str_ends(m->status_api, "/"),
                   m->status_api);
    else
        add_default_api(&url, m->status_provider, &r);

    if (str_eq(m->status_provider, "gitlab"))
        add_gitlab_project(&url, r.path);
    else
        buf_printf(&url, "/repos/%s", last_two_segments(r.path));

    const bool complete = !buf_error(&url);
    snprintf(ret, SOURCE_STATUS_URL_MAX, "%s", buf_str(&url));
    buf_fini(&url);
    return complete;
}

bool source_status_url(const Orlop__SourceSettings *m, const char *commit,
                       char ret[static SOURCE_STATUS_URL_MAX]) {
    if (!source_api_url(m, ret)) return false;
    const size_t len = strlen(ret), room = SOURCE_STATUS_URL_MAX - len;
    return (size_t) snprintf(ret + len, room, "/statuses/%s", commit) < room;
}

/* Viewers see the settings, so the URL may have neither a user nor a query. */
static bool is_api_url(const char *url) {
    if (!source_url_is_http(url) || strlen(url) >= API_MAX) return false;
    const char *host = strstr(url, "://") + 3;
    return (isalnum((unsigned char) *host) || *host == '[') &&
           !host[strspn(host, NAME_CHARACTERS "/:[]")];
}

/* The token becomes the value of a header. */
static bool is_token(const char *token) {
    for (const char *c = token; *c; c++)
        if (*c <= ' ' || *c > '~') return false;
    return strlen(token) <= SOURCE_STATUS_TOKEN_MAX;
}

int source_status_check(const Orlop__SourceSettings *m, const Orlop__SourceCredentials *credentials,
                        struct err *why) {
    const char *provider = m->status_provider, *token = credentials->status_token;
    char url[SOURCE_STATUS_URL_MAX];
    if (!*provider && !*token && !*m->status_api) return 0;

    if (!*provider || !*token)
        return err_say(why, -EINVAL, "commit statuses need both --status and --status-token");
    if (!str_eq(provider, "github") && !str_eq(provider, "gitlab") && !str_eq(provider, "gitea"))
        return err_say(why, -EINVAL, "commit statuses go to github, gitlab or gitea");
    if (!is_token(token))
        return err_say(why, -EINVAL, "the status token must be one word of at most %d characters",
                       SOURCE_STATUS_TOKEN_MAX);
    if (*m->status_api && !is_api_url(m->status_api))
        return err_say(why, -EINVAL,
                       "the status API must have the form https://HOST/PATH, without a user or "
                       "query");
    if (!source_status_url(m, "", url))
        return err_say(why, -EINVAL,
                       "commit statuses need a repository URL that ends with OWNER/NAME");
    return 0;
}
