// SPDX-License-Identifier: Apache-2.0
#include "users.h"

#include <ctype.h>
#include <errno.h>

#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/identity/role.h"
#include "proto/identity/token.h"
#include "proto/validate/check.h"

enum { LISTED_MAX = 100, RESPONSE_BUDGET_BYTES = 1 << 20 };

const char *users_of_principal(const Orlop__StoredPrincipal *p) {
    const enum role role = role_of_name(p->role);
    return role == ROLE_NODE || role == ROLE_SCHEDULER ? "" : *p->user ? p->user : p->name;
}

const char *users_of_token(const Orlop__StoredToken *t) {
    return *t->user ? t->user : t->creator;
}

void users_each_credential(const struct state *s, int64_t now_ms, users_visit *visit, void *ctx) {
    static char kinds[][12] = {"join token", "API token", "login link", "session"};
    Orlop__UserCredential c = ORLOP__USER_CREDENTIAL__INIT;
    const Orlop__StoredPrincipal *p;
    const Orlop__StoredToken *t;
    char id[TOKEN_ID_MAX];
    for (size_t i = 0; (p = identities_next(&s->identities.principals, &i));) {
        c.kind = "certificate";
        c.id = p->name;
        c.role = p->role;
        c.tenant = p->tenant;
        c.deploy_app = p->deploy_app;
        c.may_build = p->build != NULL;
        c.apps = p->apps;
        c.n_apps = p->n_apps;
        c.sign_in_until_unix_ms = p->sign_in_until_unix_ms;
        c.user = users_of_principal(p);
        if (!p->removed_unix_ms) visit(ctx, &c, p->creator);
    }
    for (size_t i = 0; (t = identities_next(&s->identities.tokens, &i));) {
        if (!identities_token_is_valid(s, t, now_ms) || t->kind >= array_len(kinds)) continue;
        (void) token_id(t->hash.data, id);
        c.kind = kinds[t->kind];
        c.id = id;
        c.role = t->role;
        c.tenant = t->tenant;
        c.deploy_app = t->deploy_app;
        c.may_build = t->build != NULL;
        c.apps = t->apps;
        c.n_apps = t->n_apps;
        c.sign_in_until_unix_ms = t->sign_in_until_unix_ms;
        c.user = users_of_token(t);
        visit(ctx, &c, t->creator);
    }
}

struct user_grant users_grant_of(const struct state *s, const char *credential) {
    const Orlop__StoredPrincipal *p =
        str_starts(credential, USERS_CERTIFICATE)
            ? identities_find(s, credential + strlen(USERS_CERTIFICATE))
            : NULL;
    const Orlop__StoredToken *t = str_starts(credential, USERS_TOKEN)
                                      ? identities_find_token(s, credential + strlen(USERS_TOKEN))
                                      : NULL;
    if (p) return (struct user_grant){p->apps, p->n_apps, p->build, p->sign_in_until_unix_ms};
    if (t) return (struct user_grant){t->apps, t->n_apps, t->build, t->sign_in_until_unix_ms};
    return (struct user_grant){0};
}

int users_check_apps(enum role role, const char *const *apps, size_t n, struct err *why) {
    if ((role == ROLE_DEVELOPER) != (n > 0))
        return err_say(why, -EINVAL, "the role developer needs apps, and no other role has any");
    if (n > USERS_APPS_MAX)
        return err_say(why, -EINVAL, "a developer operates at most %d apps", USERS_APPS_MAX);
    for (size_t i = 0; i < n; i++)
        if (!check_is_app_name(apps[i]))
            return err_say(why, -EINVAL, "invalid app name \"%.64s\"", apps[i]);
    return 0;
}

bool users_remove_app(const char **apps, size_t *n, const char *app) {
    const size_t had = *n;
    *n = 0;
    for (size_t i = 0; i < had; i++)
        if (!str_eq(apps[i], app)) apps[(*n)++] = apps[i];
    return *n || !had;
}

int users_check_name(const char *name, struct err *why) {
    size_t n = 0;
    while (isalnum((unsigned char) name[n]) || (name[n] && strchr("-_.@", name[n]))) n++;
    if (n && n <= CERT_NAME_MAX && !name[n]) return 0;
    return err_say(why, -EINVAL, "a user's name has 1 to %d letters, digits and -_.@",
                   CERT_NAME_MAX);
}

int users_admit_revoke(const Orlop__UserRevokeRequest *r, struct err *why) {
    return *r->name ? 0 : err_say(why, -EINVAL, "the request names no user");
}

struct revocation {
    const char *user;
    struct arena arena;
    Orlop__UserRevocation m;
    Orlop__UserCredential *revoked[LISTED_MAX], *given[LISTED_MAX];
};

static void classify_credential(void *ctx, const Orlop__UserCredential *c, const char *creator) {
    struct revocation *v = ctx;
    Orlop__UserRevocation *m = &v->m;
    if (str_eq(c->user, v->user)) {
        if (m->revoked_count++ < LISTED_MAX)
            m->revoked[m->n_revoked++] = arena_copy(&v->arena, &c->base);
    } else if (str_eq(creator, v->user)) {
        if (m->given_count++ < LISTED_MAX) m->given[m->n_given++] = arena_copy(&v->arena, &c->base);
    } else if (!*c->user && !str_eq(c->kind, "certificate")) {
        m->unowned_tokens++;
    }
}

static int revoke_listed(struct state *s, struct revocation *v, struct buf *response) {
    size_t len;
    auto_free uint8_t *packed = v->arena.exhausted ? NULL : pb_pack(&v->m.base, &len);
    if (!packed || buf_add(response, packed, len) < 0) return -ENOMEM;
    return identities_revoke_user(s, v->user);
}

int apply__user_revoke(struct state *s, const Orlop__UserRevokeRequest *r, struct buf *response,
                       struct err *why) {
    struct revocation v = {.user = r->name, .m = ORLOP__USER_REVOCATION__INIT};
    int e = users_admit_revoke(r, why);
    if (e < 0) return e;
    v.m.revoked = v.revoked;
    v.m.given = v.given;
    arena_init(&v.arena, RESPONSE_BUDGET_BYTES);
    users_each_credential(s, s->now_ms, classify_credential, &v);
    e = v.m.revoked_count || v.m.given_count
            ? revoke_listed(s, &v, response)
            : err_say(why, -ENOENT, "no certificate or token belongs to %.64s; see `orlop user ls`",
                      r->name);
    arena_fini(&v.arena);
    return e;
}
