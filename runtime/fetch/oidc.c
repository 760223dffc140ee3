// SPDX-License-Identifier: Apache-2.0
/* The provider's side of a sign-in: discovery, the code's exchange for an ID token, and the person's claims. */
#include <errno.h>
#include <stdio.h>

#include "proto/base/buf.h"
#include "proto/base/mem.h"
#include "proto/codec/base64.h"
#include "proto/validate/oidc_url.h"
#include "runtime/fetch/id_token.h"
#include "runtime/fetch/job.h"

enum { FORM_MAX = 32 << 10, CLAIMS_MAX = 4096, CLAIM_TEXT_MAX = 512, CLAIM_DEPTH_MAX = 4 };

/* --- discovery ------------------------------------------------------------------------------- */

static size_t length_without_slash(const char *url) {
    return strlen(url) - str_ends(url, "/");
}

/* People copy the issuer with or without its final slash, so the document's spelling is the one that tokens must have. */
static int discover(struct job_client *c, const char *issuer, json_t **ret, struct err *err) {
    static const char *const endpoints[] = {"authorization_endpoint", "token_endpoint", "jwks_uri"};
    const size_t len = length_without_slash(issuer);
    auto_free char *url = mem_printf("%.*s/.well-known/openid-configuration", (int) len, issuer);
    if (!url) return err_say(err, -ENOMEM, "out of memory");
    const int r = job_request_json(c, (struct http_call){.url = url}, ret, err);
    if (r < 0) return err_wrap(err, r, "cannot read the provider's configuration");

    const char *stated = json_text_of(*ret, "issuer");
    if (length_without_slash(stated) != len || strncmp(stated, issuer, len) != 0)
        return err_say(err, -EBADMSG,
                       "the provider calls itself \"%.100s\"; give that URL to `orlop sso set`",
                       stated);
    for (size_t i = 0; i < array_len(endpoints); i++)
        if (!oidc_url_is_safe(json_text_of(*ret, endpoints[i])))
            return err_say(err, -EBADMSG, "the provider's %s is not an HTTPS URL", endpoints[i]);
    return 0;
}

/* Some providers refuse a scope that they do not know. */
static char *choose_scope(const Orlop__SsoProvider *p, const json_t *configuration,
                          struct arena *a) {
    static const char *const usual[] = {"profile", "email", "groups"};
    struct buf scope;
    buf_init(&scope, FORM_MAX);
    buf_puts(&scope, "openid");
    for (size_t i = 0; i < p->n_scopes; i++)
        if (!str_eq(p->scopes[i], "openid")) buf_printf(&scope, " %s", p->scopes[i]);
    for (size_t i = 0; !p->n_scopes && i < array_len(usual); i++)
        if (json_has_text(json_object_get(configuration, "scopes_supported"), usual[i]))
            buf_printf(&scope, " %s", usual[i]);
    char *text = buf_error(&scope) ? NULL : arena_strdup(a, buf_str(&scope));
    buf_fini(&scope);
    return text;
}

/* --- the code -------------------------------------------------------------------------------- */

static void add_form_field(struct buf *form, const char *name, const char *value) {
    auto_free char *escaped = http_escape(value);
    if (escaped)
        buf_printf(form, "&%s=%s", name, escaped);
    else
        form->error = -ENOMEM;
}

/* RFC 6749, 2.3.1. */
static char *basic_authorization(const Orlop__SsoProvider *p) {
    auto_free char *id = http_escape(p->client_id), *secret = http_escape(p->client_secret);
    auto_free char *pair = id && secret ? mem_printf("%s:%s", id, secret) : NULL;
    auto_free char *encoded = pair ? base64_of_text(pair) : NULL;
    return encoded ? mem_printf("Basic %s", encoded) : NULL;
}

static int describe_refusal(const struct fetch_response *a, struct err *err) {
    json_auto_t *body = json_loads(a->text, 0, NULL);
    if (a->status >= 500 || !*json_text_of(body, "error")) return err->code;
    return err_say(err, -ENOKEY, "the provider has refused the code: %.40s %.120s",
                   json_text_of(body, "error"), json_text_of(body, "error_description"));
}

static int exchange_code(struct job_client *c, const Orlop__OidcJob *job,
                         const json_t *configuration, json_t **ret, struct err *err) {
    const Orlop__SsoProvider *p = job->provider;
    const json_t *methods = json_object_get(configuration, "token_endpoint_auth_methods_supported");
    const bool uses_header =
        *p->client_secret && (!methods || json_has_text(methods, "client_secret_basic"));
    auto_free char *authorization = uses_header ? basic_authorization(p) : NULL;

    struct buf form;
    buf_init(&form, FORM_MAX);
    buf_puts(&form, "grant_type=authorization_code");
    add_form_field(&form, "code", job->code);
    add_form_field(&form, "redirect_uri", job->redirect_uri);
    add_form_field(&form, "code_verifier", job->verifier);
    if (!uses_header) add_form_field(&form, "client_id", p->client_id);
    if (!uses_header && *p->client_secret) add_form_field(&form, "client_secret", p->client_secret);

    const struct http_call call = {.url = json_text_of(configuration, "token_endpoint"),
                                   .authorization = authorization,
                                   .form = buf_str(&form),
                                   .stays = true};
    const int r = buf_error(&form) || (uses_header && !authorization)
                      ? err_say(err, -ENOMEM, "out of memory")
                      : job_request_json(c, call, ret, err);
    buf_fini(&form);
    return r == -EREMOTEIO ? describe_refusal(&c->response, err) : r;
}

/* --- the claims ------------------------------------------------------------------------------ */

/* Anyone can enter another person's address at some providers. */
static bool is_email_verified(const json_t *claims) {
    return json_is_true(json_object_get(claims, "email_verified"));
}

/* Many providers leave groups and names out of the ID token. */
static int add_user_info(struct job_client *c, const json_t *configuration, const json_t *tokens,
                         json_t *claims, struct err *err) {
    const char *url = json_text_of(configuration, "userinfo_endpoint"),
               *token = json_text_of(tokens, "access_token");
    if (!oidc_url_is_safe(url) || !*token || strpbrk(token, "\r\n")) return 0;

    json_auto_t *info = NULL;
    auto_free char *authorization = mem_printf("Bearer %s", token);
    if (!authorization) return err_say(err, -ENOMEM, "out of memory");
    const int r = job_request_json(
        c, (struct http_call){.url = url, .authorization = authorization, .stays = true}, &info,
        err);
    if (r < 0) return err_wrap(err, r, "cannot read the user's details");
    if (!str_eq(json_text_of(info, "sub"), json_text_of(claims, "sub")))
        return err_say(err, -ENOKEY, "the provider has sent the details of another user");

    /* `email_verified` is about the address beside it. */
    if (!is_email_verified(claims)) (void) json_object_del(claims, "email");
    if (!is_email_verified(info)) (void) json_object_del(info, "email");
    if (json_object_get(info, "email")) (void) json_object_del(claims, "email_verified");
    return json_object_update_missing(claims, info) < 0 ? err_say(err, -ENOMEM, "out of memory")
                                                        : 0;
}

static void add_claim(struct arena *a, const char *name, const char *value, Orlop__OidcResult *to) {
    if (strlen(value) > CLAIM_TEXT_MAX) return; /* no rule can match it */
    Orlop__OidcClaim *m = to->n_claims < CLAIMS_MAX ? arena_alloc(a, sizeof *m) : NULL;
    a->exhausted |= !m;
    if (!m) return;
    orlop__oidc_claim__init(m);
    m->name = arena_strdup(a, name);
    m->value = arena_strdup(a, value);
    to->claims[to->n_claims++] = m;
}

static void flatten_claim(struct arena *a, const char *name, json_t *value, unsigned depth,
                          Orlop__OidcResult *to) {
    char text[CLAIM_TEXT_MAX + 1];
    const char *key;
    json_t *member;
    if (json_is_string(value)) add_claim(a, name, json_string_value(value), to);
    if (json_is_boolean(value)) add_claim(a, name, json_is_true(value) ? "true" : "false", to);
    if (json_is_integer(value) &&
        snprintf(text, sizeof text, "%lld", json_integer_value(value)) > 0)
        add_claim(a, name, text, to);
    if (depth == CLAIM_DEPTH_MAX) return;

    for (size_t i = 0; i < json_array_size(value); i++)
        flatten_claim(a, name, json_array_get(value, i), depth + 1, to);
    json_object_foreach(value, key, member) if (snprintf(text, sizeof text, "%s%s%s", name,
                                                         *name ? "." : "", key) < (int) sizeof text)
        flatten_claim(a, text, member, depth + 1, to);
}

static int identify_person(struct job_client *c, const Orlop__OidcJob *job,
                           const json_t *configuration, Orlop__OidcResult *ret, struct err *err) {
    const struct id_token_expectation want = {.issuer = json_text_of(configuration, "issuer"),
                                              .client_id = job->provider->client_id,
                                              .nonce = job->nonce,
                                              .now_s = job->now_unix_s};
    json_auto_t *tokens = NULL, *keys = NULL, *claims = NULL;
    int r = exchange_code(c, job, configuration, &tokens, err);
    if (!r)
        r = job_request_json(c, (struct http_call){.url = json_text_of(configuration, "jwks_uri")},
                             &keys, err);
    if (!r) r = id_token_verify(json_text_of(tokens, "id_token"), keys, &want, &claims, err);
    if (!r) r = add_user_info(c, configuration, tokens, claims, err);
    if (r < 0) return r;

    if (!is_email_verified(claims)) (void) json_object_del(claims, "email");
    ret->claims = arena_alloc(&c->arena, CLAIMS_MAX * sizeof *ret->claims);
    if (ret->claims) flatten_claim(&c->arena, "", claims, 0, ret);
    return c->arena.exhausted
               ? err_say(err, -E2BIG, "the user has more than %d claims and groups", CLAIMS_MAX)
               : 0;
}

int oidc_run_job(struct job_client *c, const Orlop__OidcJob *job, Orlop__OidcResult *ret,
                 struct err *err) {
    json_auto_t *configuration = NULL;
    const int r = discover(c, job->provider->issuer, &configuration, err);
    if (r < 0) return r;
    if (*job->code) return identify_person(c, job, configuration, ret, err);

    ret->authorization_endpoint =
        arena_strdup(&c->arena, json_text_of(configuration, "authorization_endpoint"));
    ret->scope = choose_scope(job->provider, configuration, &c->arena);
    return ret->authorization_endpoint && ret->scope ? 0 : err_say(err, -ENOMEM, "out of memory");
}
