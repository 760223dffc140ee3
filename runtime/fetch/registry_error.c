// SPDX-License-Identifier: Apache-2.0
#include "runtime/fetch/registry_error.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "runtime/image/json.h"

enum { MESSAGE_MAX = 100 };

/* Writes ": " and the message of the registry's first error, or "". It often gives the real cause,
 * such as an expired token or a policy. */
static void extract_message(const struct fetch_response *a, char ret[static MESSAGE_MAX]) {
    const char *message = NULL;
    json_t *list = NULL;
    *ret = 0;
    auto_json json_t *doc = json_loads(a->text, 0, NULL); /* HTTP_TEXT_MAX bytes at most */
    if (!json_is_object(doc) || image__json_array(doc, "errors", &list, NULL) < 0) return;
    const json_t *first = json_array_get(list, 0);
    if (!json_is_object(first) || image__json_string(first, "message", &message, NULL) < 0 ||
        str_empty(message))
        return;
    (void) snprintf(ret, MESSAGE_MAX, ": %s", message);
    str_make_printable(ret, "");
}

static int access_denied_error(const struct fetch_response *a, const struct fetch_image *i,
                               enum cause_login login, struct err *err) {
    char why[MESSAGE_MAX];
    extract_message(a, why);
    switch (login) {
    case CAUSE_NO_LOGIN:
        return err_say(err, -EACCES,
                       "%s requires credentials for %s, or has no such image: `orlop login %s`%s",
                       i->registry, i->repository, i->registry, why);
    case CAUSE_LOGIN_REFUSED:
        return err_say(
            err, -EACCES,
            "%s rejected the credentials for %s: they are wrong or expired: `orlop login %s`%s",
            i->registry, i->repository, i->registry, why);
    case CAUSE_LOGIN:
        break;
    }
    return err_say(
        err, -EACCES,
        "%s has no %s, or the credentials lack access or have expired: `orlop login %s`%s",
        i->registry, i->repository, i->registry, why);
}

static int not_found_error(const struct fetch_response *a, const struct fetch_image *i,
                           struct err *err) {
    char why[MESSAGE_MAX];
    extract_message(a, why);
    if (*i->hex)
        return err_say(err, -ENOENT, "%s has no image sha256:%.12s of %s (any more)%s", i->registry,
                       i->hex, i->repository, why);
    return err_say(err, -ENOENT, "%s has no %s:%s%s", i->registry, i->repository, i->tag, why);
}

static int rate_limit_error(const struct fetch_response *a, const struct fetch_image *i,
                            enum cause_login login, struct err *err) {
    char when[64] = "for up to a few hours";
    if (a->retry_after_s > 0)
        (void) snprintf(when, sizeof when, "for %lld minutes",
                        (long long) (a->retry_after_s + 59) / 60);
    return err_say(err, -EDQUOT, "%s is rate limiting pulls from this node's address %s%s%s%s",
                   i->registry, when, login == CAUSE_NO_LOGIN ? ": `orlop login " : "",
                   login == CAUSE_NO_LOGIN ? i->registry : "",
                   login == CAUSE_NO_LOGIN ? "` raises the limit" : "");
}

int registry_error(const struct fetch_response *a, const struct fetch_image *i,
                   enum cause_login login, struct err *err) {
    char why[MESSAGE_MAX];
    if (a->elsewhere)
        return err_say(err, -EIO, "%s, where %s stores its images, returned HTTP %ld", a->host,
                       i->registry, a->status);
    if (a->status == 401 || (a->status == 403 && !str_starts(a->type, "text/html")))
        return access_denied_error(a, i, login, err);
    if (a->status == 407)
        return err_say(err, -EACCES, "the proxy in HTTPS_PROXY requires valid credentials");
    if (str_starts(a->type, "text/html") && a->status < 500)
        return err_say(err, -EBADMSG,
                       "%s returned a web page (HTTP %ld): it is not a registry, or a proxy "
                       "intercepted the request",
                       a->host, a->status);
    if (a->status == 404) return not_found_error(a, i, err);
    if (a->status == 429) return rate_limit_error(a, i, login, err);
    extract_message(a, why);
    return err_say(err, -EIO, "%s returned HTTP %ld%s", a->host, a->status, why);
}

int registry_push_error(const struct fetch_response *a, const struct fetch_image *i,
                        enum cause_login login, struct err *err) {
    char why[MESSAGE_MAX];
    bool refused = a->status == 401 || (a->status == 403 && !str_starts(a->type, "text/html"));
    extract_message(a, why);
    if (refused && login == CAUSE_NO_LOGIN)
        return err_say(err, -EACCES, "%s requires credentials: `orlop login %s`", i->registry,
                       i->registry);
    if (refused)
        return err_say(err, -EACCES, "%s denies these credentials write access to %s%s",
                       i->registry, *i->repository ? i->repository : "it", why);
    if (a->status == 404)
        return err_say(err, -ENOENT, "%s has no repository %s: you may need to create it first%s",
                       i->registry, i->repository, why);
    return registry_error(a, i, login, err);
}
