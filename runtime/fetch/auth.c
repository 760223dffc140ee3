// SPDX-License-Identifier: Apache-2.0
#include "runtime/fetch/auth.h"

#include <errno.h>
#include <string.h>

#include "proto/base/buf.h"
#include "proto/base/mem.h"
#include "proto/codec/base64.h"
#include "runtime/fetch/challenge.h"
#include "runtime/image/json.h"

enum { TOKEN_MAX = 32 << 10, TOKEN_ANSWER_MAX = 64 << 10 };

/* Wipes S, so that a later allocation does not contain the secret. */
static void free_secret(char *s) {
    if (s) explicit_bzero(s, strlen(s));
    mem_free(s);
}

void auth_init(struct auth *a, const struct fetch_login *login, const char *repository,
               bool in_clear) {
    *a = (struct auth){.login = login, .repository = repository, .in_clear = in_clear};
    pthread_mutex_init(&a->mutex, NULL); /* cannot fail with default attributes */
}

void auth_fini(struct auth *a) {
    free_secret(steal_ptr(&a->value));
    pthread_mutex_destroy(&a->mutex);
}

int auth_copy_header_value(struct auth *a, char **ret, unsigned *ret_number) {
    pthread_mutex_lock(&a->mutex);
    *ret_number = a->number;
    *ret = a->value ? mem_strdup(a->value) : NULL;
    int r = a->value && !*ret ? -ENOMEM : 0;
    pthread_mutex_unlock(&a->mutex);
    return r;
}

/* --- logins ---------------------------------------------------------------------------------- */

static char *basic_auth_value(const struct fetch_login *l) {
    static const char scheme[] = "Basic ";
    char *pair = mem_printf("%s:%s", l->user, l->password);
    if (!pair) return NULL;
    size_t n = strlen(pair);
    char *value = mem_alloc(strlen(scheme) + BASE64_SIZE(n));
    if (value) base64_encode(pair, n, 0, stpcpy(value, scheme));
    free_secret(pair);
    return value;
}

/* --- tokens ---------------------------------------------------------------------------------- */

/* The token goes into a header, so control characters could inject another one. */
static bool is_header_safe(const char *s) {
    for (; *s; s++)
        if (*s <= ' ' || *s > '~') return false;
    return true;
}

int auth_parse_token_response(const char *text, size_t n, char **ret, struct err *err) {
    auto_json json_t *doc = NULL;
    const char *token = NULL;
    int r = image__json_load(text, n, "the token server's response", &doc, err);
    if (r < 0) return r;
    if (json_is_object(doc)) r = image__json_string(doc, "token", &token, err);
    if (r == 0 && str_empty(token)) r = image__json_string(doc, "access_token", &token, err);
    if (r < 0) return r;
    if (str_empty(token) || strlen(token) > TOKEN_MAX || !is_header_safe(token))
        return err_say(err, -EBADMSG, "the token server's response has no token");
    *ret = mem_strdup(token);
    return *ret ? 0 : err_set(err, -ENOMEM, "token");
}

static int append_token_response(void *ctx, const struct fetch_response *, const char *data,
                                 size_t n, struct err *err) {
    if (buf_add(ctx, data, n) == 0) return 0;
    return err_say(err, -EBADMSG, "the token server's response is too large");
}

/* Builds "service=...&scope=...". A query repeats `scope`; a FORM has one, separated by spaces. */
static char *scope_query(const struct auth *a, const struct fetch_challenge *c, bool form) {
    auto_free char *service = http_escape(c->service);
    auto_free char *name = http_escape(a->repository);
    auto_free char *from = http_escape(a->from ? a->from : "");
    if (!service || !name || !from) return NULL;
    const char *also = !*from ? "" : form ? "%20repository%3A" : "&scope=repository%3A";
    const char *key = *service ? "service=" : "", *and = *service ? "&" : "";
    if (!*name) return mem_printf("%s%s", key, service); /* only checking the credentials */
    return mem_printf("%s%s%sscope=repository%%3A%s%%3Apull%s%s%s%s", key, service, and, name,
                      a->push ? "%2Cpush" : "", also, from, *from ? "%3Apull" : "");
}

/* Only a refresh token is sent as a form. Servers differ in how they handle a password in a form,
 * so a password goes into the Authorization header. */
static char *build_refresh_token_form(const char *query, const struct fetch_login *l) {
    char *token = http_escape(l->token);
    char *form = token ? mem_printf("grant_type=refresh_token&client_id=orlop&%s&refresh_token=%s",
                                    query, token)
                       : NULL;
    free_secret(token);
    return form;
}

static bool has_usable_credentials(const struct auth *a) {
    return a->login && !a->login_refused && (*a->login->user || *a->login->token);
}

static int check_realm(const struct auth *a, const struct fetch_response *refused,
                       const struct fetch_challenge *c, struct err *err) {
    if (!str_starts(c->realm, "https://") && !str_starts(c->realm, "http://"))
        return err_say(err, -EBADMSG, "%s requires a token, but names no token server",
                       refused->host);
    /* Plain HTTP is allowed on loopback, and for registries that are configured as insecure. */
    bool clear = str_starts(c->realm, "http://") && !http_is_loopback(c->realm) && !a->in_clear;
    if (clear && has_usable_credentials(a))
        return err_say(
            err, -EACCES,
            "%s asks for credentials to be sent unencrypted to %.80s; fix the registry's token URL",
            refused->host, c->realm);
    return 0;
}

static int request_token(struct auth *a, struct http *h, const struct fetch_challenge *c,
                         struct fetch_response *answer, struct buf *body, struct err *err) {
    bool login = has_usable_credentials(a), refresh = login && *a->login->token;
    auto_free char *query = scope_query(a, c, refresh);
    if (!query) return err_set(err, -ENOMEM, "token");
    auto_free char *url =
        refresh ? mem_strdup(c->realm)
                : mem_printf("%s%c%s", c->realm, strchr(c->realm, '?') ? '&' : '?', query);
    char *form = refresh ? build_refresh_token_form(query, a->login) : NULL;
    char *header = login && !refresh ? basic_auth_value(a->login) : NULL;
    const struct http_call call = {.url = url,
                                   .authorization = header,
                                   .form = form,
                                   .take = append_token_response,
                                   .ctx = body};
    int r = !url || (refresh && !form) || (login && !refresh && !header)
                ? err_set(err, -ENOMEM, "token")
                : http_request_with_redirects(h, &call, answer, err);
    free_secret(form);
    free_secret(header);
    return r;
}

/* A rate limit or server error does not mean that the credentials are wrong. */
static bool is_transient(long status) {
    return status == 408 || status == 429 || status >= 500;
}

static int obtain_token(struct auth *a, struct http *h, const struct fetch_response *refused,
                        const struct fetch_challenge *c, struct fetch_response *answer,
                        struct err *err) {
    struct buf body;
    char *token = NULL;
    int r = check_realm(a, refused, c, err);
    if (r < 0) return r;
    buf_init(&body, TOKEN_ANSWER_MAX);
    r = request_token(a, h, c, answer, &body, err);
    if (r == 0 && answer->status != 200 && a->from && !is_transient(answer->status)) {
        a->from = NULL; /* retry without access to the mount source */
        buf_reset(&body);
        r = request_token(a, h, c, answer, &body, err);
    }
    if (r == 0 && answer->status != 200 && has_usable_credentials(a) &&
        !is_transient(answer->status)) {
        a->login_refused = true;
        buf_reset(&body);
        r = request_token(a, h, c, answer, &body, err);
    }
    if (r == 0 && is_transient(answer->status))
        r = err_say(err, -EIO, "%s, the token server of %s, returned HTTP %ld", answer->host,
                    refused->host, answer->status);
    if (r == 0 && answer->status != 200) r = -EACCES;
    if (r == 0) r = auth_parse_token_response(buf_str(&body), body.len, &token, err);
    if (r == 0) {
        free_secret(a->value);
        a->value = mem_printf("Bearer %s", token);
        if (!a->value) r = err_set(err, -ENOMEM, "token");
    }
    free_secret(token);
    if (body.data) explicit_bzero(body.data, body.len);
    buf_fini(&body);
    return r;
}

static int renew_authorization(struct auth *a, struct http *h, const struct fetch_response *refused,
                               struct fetch_response *ret, struct err *err) {
    struct fetch_challenge c;
    fetch_challenge_parse(refused->challenge, &c);
    if (c.bearer) return obtain_token(a, h, refused, &c, ret, err);
    /* A Basic challenge can follow a Bearer token. */
    bool tried = a->value && str_starts(a->value, "Basic ");
    if (!c.basic || !has_usable_credentials(a) || tried || *a->login->token) return -EACCES;
    free_secret(a->value);
    a->value = basic_auth_value(a->login);
    return a->value ? 0 : err_set(err, -ENOMEM, "login");
}

int auth_renew(struct auth *a, struct http *h, const struct fetch_response *refused,
               unsigned number, struct fetch_response *ret, struct err *err) {
    pthread_mutex_lock(&a->mutex);
    int r = a->number == number ? renew_authorization(a, h, refused, ret, err)
                                /* If the number has changed, another thread has already renewed
                                 * it. */
                                : 0;
    if (r == 0 && a->number == number) a->number++;
    if (r == -EACCES && (!a->value || str_starts(a->value, "Basic ")))
        a->login_refused |= has_usable_credentials(a);
    pthread_mutex_unlock(&a->mutex);
    return r;
}
