// SPDX-License-Identifier: Apache-2.0
#include "settings.h"

#include <errno.h>

#include "proto/validate/oidc_url.h"
#include "scheduler/state/identity/users.h"

enum {
    WORD_MAX = 512,
    SCOPES_MAX = 16,
    CA_MAX = 32 << 10,
    MAX_AGE_MIN_MS = 1000,
    MAX_AGE_MAX_DAYS = 90
};

static bool is_short_line(const char *text) {
    for (const unsigned char *c = (const unsigned char *) text; *c; c++)
        if (*c < ' ' || *c == 0x7f) return false;
    return strlen(text) <= WORD_MAX && str_is_utf8(text, strlen(text));
}

int sso_check_provider(const Orlop__SsoProvider *p, struct err *why) {
    if (!oidc_url_is_safe(p->issuer) || strchr(p->issuer, '?'))
        return err_say(why, -EINVAL,
                       "the issuer must be a URL like https://id.example.com, without a query");
    if (!*p->client_id || !is_short_line(p->client_id) || !is_short_line(p->client_secret))
        return err_say(
            why, -EINVAL,
            "the client ID is required; it and the secret are one line of at most %d bytes each",
            WORD_MAX);
    if (*p->ca && (strlen(p->ca) > CA_MAX || !strstr(p->ca, "-----BEGIN CERTIFICATE-----")))
        return err_say(why, -EINVAL, "the CA must be a PEM certificate of at most %d KiB",
                       CA_MAX >> 10);
    if (p->max_age_ms &&
        (p->max_age_ms < MAX_AGE_MIN_MS || p->max_age_ms > MAX_AGE_MAX_DAYS * INT64_C(86400000)))
        return err_say(why, -EINVAL, "a sign-in lasts from a second to %d days", MAX_AGE_MAX_DAYS);

    if (p->n_scopes > SCOPES_MAX)
        return err_say(why, -EINVAL, "there can be at most %d scopes", SCOPES_MAX);
    for (size_t i = 0; i < p->n_scopes; i++)
        if (!*p->scopes[i] || !is_short_line(p->scopes[i]) || strchr(p->scopes[i], ' '))
            return err_say(why, -EINVAL, "a scope is one word, such as groups");
    return 0;
}

int sso_check_rule(const Orlop__SsoRule *r, struct err *why) {
    const enum role role = role_of_name(r->role);
    if (!*r->claim || !*r->value || !is_short_line(r->claim) || !is_short_line(r->value))
        return err_say(
            why, -EINVAL,
            "a rule needs a claim and a value of at most %d bytes each, such as groups=developers",
            WORD_MAX);
    if (role != ROLE_ADMIN && role != ROLE_DEVELOPER && role != ROLE_VIEWER)
        return err_say(why, -EINVAL, "a rule's role is admin, developer or viewer");
    return users_check_apps(role, r->apps, r->n_apps, why);
}
