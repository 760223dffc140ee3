// SPDX-License-Identifier: Apache-2.0
#include "rights.h"

#include <ctype.h>
#include <errno.h>
#include <openssl/sha.h>
#include <stdio.h>

#include "proto/base/hex.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"

enum { NAME_PART_MAX = 40, HASH_PART_BYTES = 5 };

static const char *first_value(const Orlop__OidcResult *person, const char *claim) {
    for (size_t i = 0; i < person->n_claims; i++)
        if (str_eq(person->claims[i]->name, claim)) return person->claims[i]->value;
    return "";
}

static bool matches(const Orlop__SsoRule *rule, const Orlop__OidcResult *person) {
    for (size_t i = 0; i < person->n_claims; i++)
        if (str_eq(person->claims[i]->name, rule->claim) &&
            str_eq(person->claims[i]->value, rule->value))
            return true;
    return false;
}

static int make_user_name(const char *issuer, const Orlop__OidcResult *person,
                          char ret[static CERT_NAME_MAX + 1]) {
    static const char *const claims[] = {"preferred_username", "email", "name", "sub"};
    uint8_t hash[SHA256_DIGEST_LENGTH];
    size_t len = 0;
    auto_free char *identity = mem_printf("%s %s", issuer, first_value(person, "sub"));
    if (!identity || !SHA256((const uint8_t *) identity, strlen(identity), hash)) return -ENOMEM;

    for (size_t i = 0; !len && i < array_len(claims); i++)
        for (const char *c = first_value(person, claims[i]); *c && *c != '@' && len < NAME_PART_MAX;
             c++)
            if (isalnum((unsigned char) *c) || (len && strchr("-_.", *c))) ret[len++] = *c;

    ret[len++] = '@';
    hex_encode(hash, HASH_PART_BYTES, ret + len);
    return 0;
}

static int rank_of(enum role role) {
    return role == ROLE_ADMIN ? 3 : role == ROLE_DEVELOPER ? 2 : role == ROLE_VIEWER;
}

static int add_apps(struct sso_rights *to, const Orlop__SsoRule *rule, struct err *why) {
    for (size_t i = 0; i < rule->n_apps; i++) {
        if (strv_has(&(struct strv){.v = to->apps, .n = to->n_apps}, rule->apps[i])) continue;
        if (to->n_apps == USERS_APPS_MAX)
            return err_say(why, -E2BIG, "the rules give %s more than %d apps", to->user,
                           USERS_APPS_MAX);
        to->apps[to->n_apps++] = rule->apps[i];
    }
    return 0;
}

int sso_rights_of(const Orlop__SsoSettings *settings, const Orlop__OidcResult *person,
                  struct sso_rights *ret, struct err *why) {
    *ret = (struct sso_rights){0};
    if (!*first_value(person, "sub"))
        return err_say(why, -EBADMSG, "the provider has named no subject");
    if (make_user_name(settings->provider->issuer, person, ret->user) < 0)
        return err_say(why, -ENOMEM, "out of memory");

    for (size_t i = 0; i < settings->n_rules; i++) {
        const enum role role = role_of_name(settings->rules[i]->role);
        if (rank_of(role) > rank_of(ret->role) && matches(settings->rules[i], person))
            ret->role = role;
    }
    if (ret->role == ROLE_NONE)
        return err_say(why, -EPERM,
                       "no rule gives %s access; an administrator can add one for a group, or with "
                       "`orlop sso allow sub=%.64s --role ROLE`",
                       ret->user, first_value(person, "sub"));

    int r = 0;
    for (size_t i = 0; !r && ret->role == ROLE_DEVELOPER && i < settings->n_rules; i++)
        if (matches(settings->rules[i], person)) r = add_apps(ret, settings->rules[i], why);
    return r;
}
