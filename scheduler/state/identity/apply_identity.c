// SPDX-License-Identifier: Apache-2.0
#include <errno.h>
#include <string.h>

#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/identity/role.h"
#include "proto/identity/token.h"
#include "proto/validate/build_permission.h"
#include "scheduler/state/identities.h"
#include "scheduler/state/policy.h"
#include "scheduler/state/shares.h"
#include "scheduler/state/state.h"
#include "scheduler/state/tables.h"
#include "users.h"

enum { ROW_BUDGET = 64 << 10 };
static const int64_t day_ms = 24 * 3600 * 1000;
static const uint8_t placeholder_key[CERT_KEY_LEN];

/* --- rows ------------------------------------------------------------------------------------ */

struct identity_row {
    struct arena arena;
    ProtobufCMessage *m;
};

static void free_row(struct identity_row *row) {
    if (!row) return;
    arena_fini(&row->arena);
    mem_free(row);
}

/* Stores a copy of M, replacing any existing row. */
static int set_row(struct map *table, const char *key, const ProtobufCMessage *m) {
    struct identity_row *row = mem_zalloc(sizeof *row), *old = map_get(table, key);
    if (!row) return -ENOMEM;
    arena_init(&row->arena, ROW_BUDGET);
    row->m = arena_copy(&row->arena, m);
    int r = row->m ? map_set(table, key, row) : arena_error(&row->arena, "description", NULL);
    if (r < 0) {
        free_row(row);
        return r;
    }
    free_row(old);
    return 0;
}

static const void *get_row(const struct map *table, const char *key) {
    const struct identity_row *row = map_get(table, key);
    return row ? row->m : NULL;
}

const void *identities_next(const struct map *table, size_t *i) {
    void *row;
    return map_next(table, i, NULL, &row) ? ((struct identity_row *) row)->m : NULL;
}

static void fini_table(struct map *table) {
    void *row;
    for (size_t i = 0; map_next(table, &i, NULL, &row);) free_row(row);
    map_fini(table);
}

void identities_fini(struct identities *t) {
    fini_table(&t->cas);
    fini_table(&t->tokens);
    fini_table(&t->principals);
}

/* --- the CA ---------------------------------------------------------------------------------- */

const Orlop__StoredCa *identities_ca(const struct state *s) {
    const Orlop__StoredCa *ca = NULL, *next;
    for (size_t i = 0; (next = identities_next(&s->identities.cas, &i));) ca = next;
    return ca;
}

/* Users may never return to renew, so they only keep the old CA alive until their certificates must
 * have expired. */
static bool blocks_ca_removal(const struct state *s, const Orlop__StoredPrincipal *p) {
    enum role role = role_of_name(p->role);
    bool machine = role == ROLE_NODE || role == ROLE_SCHEDULER;
    return machine || s->rules < RULES_CA_ENDS ||
           s->now_ms - identities_ca(s)->created_unix_ms <= (CERT_DAYS + 1) * day_ms;
}

bool identities_ca_still_in_use(const struct state *s, const char *ca) {
    const Orlop__StoredPrincipal *p;
    for (size_t i = 0; (p = identities_next(&s->identities.principals, &i));)
        if (!p->removed_unix_ms && str_eq(p->ca, ca) && blocks_ca_removal(s, p)) return true;
    return false;
}

static int add_ca(struct state *s, const Orlop__StoredCa *ca, struct err *why) {
    if (!*ca->name || !*ca->cert || !*ca->key)
        return err_say(why, -EINVAL, "a CA needs a name, a certificate and a key");
    if (map_len(&s->identities.cas) >= IDENTITIES_CAS_MAX || get_row(&s->identities.cas, ca->name))
        return err_say(why, -EBUSY, "a CA rotation is already in progress");
    if (map_len(&s->identities.cas) > 0 && !*ca->joined)
        return err_say(why, -EEXIST, "the cluster already has a CA");
    return set_row(&s->identities.cas, ca->name, &ca->base);
}

/* Ignored if the CA was rotated meanwhile: a member that was removed before the rotation may know
 * this key. */
static int change_log_key(struct state *s, const Orlop__EntryCa *e) {
    const Orlop__StoredCa *last = identities_ca(s);
    if (!last || !str_eq(last->name, e->log_key_of) || last->log_key.len) return 0;
    Orlop__StoredCa m = *last;
    m.log_key = e->log_key;
    return set_row(&s->identities.cas, last->name, &m.base);
}

int apply__ca(struct state *s, const Orlop__EntryCa *e, struct err *why) {
    if (e->add) return add_ca(s, e->add, why);
    if (e->log_key.len) return change_log_key(s, e);
    const Orlop__StoredCa *last = identities_ca(s);
    if (!get_row(&s->identities.cas, e->drop) || str_eq(last->name, e->drop))
        return err_say(why, -ENOENT, "there is no older CA %s", e->drop);
    if (identities_ca_still_in_use(s, e->drop))
        return err_say(why, -EBUSY, "%s has signed certificates that are in use", e->drop);
    free_row(map_del(&s->identities.cas, e->drop));
    return 0;
}

/* --- tokens ---------------------------------------------------------------------------------- */

static bool is_token_spent(const Orlop__StoredToken *t, int64_t now_ms) {
    return now_ms >= t->until_unix_ms || (t->uses && t->used >= t->uses);
}

static const Orlop__StoredToken *find_token(const struct state *s, ProtobufCBinaryData hash) {
    char id[TOKEN_ID_MAX];
    if (hash.len != TOKEN_HASH_LEN) return NULL;
    const Orlop__StoredToken *t = get_row(&s->identities.tokens, token_id(hash.data, id));
    return t && memcmp(t->hash.data, hash.data, TOKEN_HASH_LEN) == 0 ? t : NULL;
}

const Orlop__StoredToken *identities_find_token(const struct state *s, const char *id) {
    return get_row(&s->identities.tokens, id);
}

bool identities_is_of_older_ca(const struct state *s, const Orlop__StoredToken *t) {
    const Orlop__StoredCa *ca = identities_ca(s);
    if (ca && t->kind && !*ca->joined) return false; /* the first CA is no rotation */
    return ca && t->created_unix_ms < ca->created_unix_ms;
}

bool identities_token_is_valid(const struct state *s, const Orlop__StoredToken *t, int64_t now_ms) {
    return !is_token_spent(t, now_ms) && !identities_is_of_older_ca(s, t);
}

static int check_token_ignoring_ca(const struct state *s, ProtobufCBinaryData hash, int64_t now_ms,
                                   const Orlop__StoredToken **ret, struct err *why) {
    const Orlop__StoredToken *t = *ret = find_token(s, hash);
    if (!t)
        return err_say(why, -EACCES,
                       "the cluster does not know this token: it was removed or mistyped; run "
                       "'orlop token create' on a scheduler for a new one");
    if (is_token_spent(t, now_ms))
        return err_say(why, -EACCES,
                       "this token %s; run 'orlop token create' on a scheduler for a new one",
                       now_ms >= t->until_unix_ms ? "has expired" : "was used up");
    return 0;
}

int identities_check_join_token(const struct state *s, ProtobufCBinaryData hash, int64_t now_ms,
                                const Orlop__StoredToken **ret, struct err *why) {
    int r = check_token_ignoring_ca(s, hash, now_ms, ret, why);
    if (!*ret || !identities_is_of_older_ca(s, *ret)) return r;
    *ret = NULL;
    return err_say(why, -EACCES,
                   "this token was revoked by 'orlop ca rotate'; run 'orlop token create' on a "
                   "scheduler for a new one");
}

const Orlop__StoredToken *identities_find_bearer_token(const struct state *s, const uint8_t *hash,
                                                       int64_t now_ms) {
    const Orlop__StoredToken *t =
        find_token(s, (ProtobufCBinaryData){TOKEN_HASH_LEN, (uint8_t *) (uintptr_t) hash});
    return t && t->kind && identities_token_is_valid(s, t, now_ms) ? t : NULL;
}

/* Its user can get another one at any time, so it may be evicted. */
static bool is_replaceable_token(const Orlop__StoredToken *t) {
    return t->kind == ORLOP__TOKEN_KIND__TOKEN_LINK ||
           t->kind == ORLOP__TOKEN_KIND__TOKEN_SESSION || t->sign_in_until_unix_ms;
}

static void forget_token(struct state *s, const Orlop__StoredToken *t) {
    char id[TOKEN_ID_MAX];
    free_row(map_del(&s->identities.tokens, token_id(t->hash.data, id)));
}

static void forget_old_tokens(struct state *s) {
    const Orlop__StoredToken *t;
    for (size_t i = 0; (t = identities_next(&s->identities.tokens, &i));)
        if (s->now_ms >
            t->until_unix_ms + (is_replaceable_token(t) ? 0 : IDENTITIES_ENDED_DAYS * day_ms))
            forget_token(s, t);
}

/* Join tokens have their own limit, and so have the other tokens of the administrators and of each tenant. */
static bool shares_token_limit(const struct state *s, const Orlop__StoredToken *a,
                               const Orlop__StoredToken *b) {
    if (s->rules >= RULES_JOIN_TOKENS && !a->kind != !b->kind) return false;
    return s->rules < RULES_TENANT_TOKENS || !a->kind || str_eq(a->tenant, b->tenant);
}

size_t identities_api_tokens_max(const struct state *s) {
    return s->rules < RULES_LARGER_LIMITS ? IDENTITIES_TOKENS_MAX : IDENTITIES_API_TOKENS_MAX;
}

struct token_counts identities_count_tokens(const struct state *s, int64_t now_ms) {
    struct token_counts n = {0};
    const Orlop__StoredToken *t;
    for (size_t i = 0; (t = identities_next(&s->identities.tokens, &i));) {
        if (is_replaceable_token(t) || !identities_token_is_valid(s, t, now_ms)) continue;
        n.join += !t->kind;
        n.api += t->kind && !*t->tenant;
        n.of_tenants += t->kind && *t->tenant;
    }
    return n;
}

/* At the limit, the oldest browser token is evicted. */
static int make_room_for_token(struct state *s, const Orlop__StoredToken *next, struct err *why) {
    const Orlop__StoredToken *t, *evicted = NULL;
    size_t n = 0, of_tenants = 0;
    for (size_t i = 0; (t = identities_next(&s->identities.tokens, &i));) {
        of_tenants += t->kind && *t->tenant;
        if (!shares_token_limit(s, t, next)) continue;
        if (!evicted && is_replaceable_token(t)) evicted = t;
        n++;
    }
    const bool tenants_full =
        next->kind && *next->tenant && of_tenants >= IDENTITIES_TENANT_TOKENS_MAX;
    const size_t max =
        next->kind && !*next->tenant ? identities_api_tokens_max(s) : IDENTITIES_TOKENS_MAX;
    if (n < max && !tenants_full) return 0;
    if (evicted) {
        forget_token(s, evicted);
        return 0;
    }
    return err_say(why, -ENOSPC, "the limit of %zu tokens%s is reached: remove some",
                   tenants_full ? IDENTITIES_TENANT_TOKENS_MAX : max,
                   tenants_full ? " for all tenants together" : "");
}

int identities_admit_token_create(const Orlop__TokenCreateRequest *r, struct err *why) {
    const bool deploys = role_of_name(r->role) == ROLE_DEPLOYER;
    if (*r->user && !str_eq(r->user, r->creator) && users_check_name(r->user, why) < 0)
        return -EINVAL;
    const bool develops = role_of_name(r->role) == ROLE_DEVELOPER;
    if (users_check_apps(role_of_name(r->role), r->apps, r->n_apps, why) < 0) return -EINVAL;
    if (r->build && !develops && (!deploys || r->kind))
        return err_say(why, -EINVAL,
                       "only a deploy token for a context can get the permission to build");
    return build_permission_check(r->build, why) < 0 ? -EINVAL : 0;
}

/* The creator may have been revoked while the request was on its way into the log. */
static int check_creator(const struct state *s, const char *credential, struct err *why) {
    const bool revoked = str_starts(credential, USERS_TOKEN)
                             ? !get_row(&s->identities.tokens, credential + strlen(USERS_TOKEN))
                             : str_starts(credential, USERS_CERTIFICATE) &&
                                   !identities_find(s, credential + strlen(USERS_CERTIFICATE));
    return revoked ? err_say(why, -EKEYREVOKED, "the %.80s was revoked", credential) : 0;
}

static int check_owner(const struct state *s, const Orlop__TokenCreateRequest *r, struct err *why) {
    const enum role role = role_of_name(r->role);
    const struct app *a = state_app(s, r->deploy_app);
    if (*r->user && (role == ROLE_NODE || role == ROLE_SCHEDULER))
        return err_say(why, -EINVAL, "a node belongs to no user");
    if (r->sign_in_until_unix_ms && (role == ROLE_NODE || role == ROLE_SCHEDULER))
        return err_say(
            why, -EPERM,
            "a node's certificate would outlast your sign-in; create this token on a node");
    if ((role == ROLE_DEPLOYER) != (*r->deploy_app != '\0'))
        return err_say(why, -EINVAL, "a deploy token has both the role deployer and an app");
    if (role == ROLE_DEPLOYER && (!a || a->removing || a->owner.set))
        return err_say(why, -ENOENT, "there is no app %.64s; deploy it first", r->deploy_app);
    if (role == ROLE_DEPLOYER && r->kind > ORLOP__TOKEN_KIND__TOKEN_API)
        return err_say(why, -EINVAL, "the dashboard needs the role admin or viewer");
    return check_creator(s, r->credential, why);
}

static int check_token(const struct state *s, const Orlop__TokenCreateRequest *r, struct err *why) {
    const Orlop__TokenKind kind = r->kind;
    if (!kind && !identities_ca(s))
        return err_say(why, -EINVAL, "this node does not accept joins yet: run 'orlop init'");
    if (r->hash.len != TOKEN_HASH_LEN)
        return err_say(why, -EINVAL, "a token's hash has %d bytes", TOKEN_HASH_LEN);
    if (*r->tenant && !state_tenant(s, r->tenant))
        return err_say(why, -ENOENT, "there is no tenant %.64s", r->tenant);
    enum role role = role_of_name(r->role);
    if (role == ROLE_NONE || role == ROLE_TENANT || role == ROLE_TENANT_VIEWER)
        return err_say(why, -EINVAL, "unknown role '%.40s': use node, scheduler, admin or viewer",
                       r->role);
    if (role == ROLE_SANDBOXES && kind != ORLOP__TOKEN_KIND__TOKEN_API)
        return err_say(why, -EINVAL, "the role sandboxes is only for API tokens");
    if (*r->tenant && role != ROLE_ADMIN && role != ROLE_VIEWER && role != ROLE_SANDBOXES)
        return err_say(why, -EINVAL, "a tenant's token must have the role admin or viewer");
    if (kind && role != ROLE_ADMIN && role != ROLE_VIEWER && role != ROLE_DEPLOYER &&
        role != ROLE_SANDBOXES && role != ROLE_DEVELOPER)
        return err_say(why, -EINVAL, "an API token must have the role admin or viewer");
    if ((unsigned) kind > ORLOP__TOKEN_KIND__TOKEN_SESSION)
        return err_say(why, -EINVAL, "there is no such kind of token");
    if (r->ttl_ms <= 0 || r->ttl_ms > IDENTITIES_TTL_DAYS_MAX * day_ms)
        return err_say(why, -EINVAL, "a token is valid for up to %d days", IDENTITIES_TTL_DAYS_MAX);
    return check_owner(s, r, why);
}

static void end_token_with_its_sign_in(Orlop__StoredToken *t) {
    if (t->sign_in_until_unix_ms && t->until_unix_ms > t->sign_in_until_unix_ms)
        t->until_unix_ms = t->sign_in_until_unix_ms;
}

/* Consumes the login link, and gives T its role, tenant and owner. */
static int exchange_login_link_for_session(struct state *s, Orlop__StoredToken *t,
                                           ProtobufCBinaryData hash, struct err *why) {
    const Orlop__StoredToken *link =
        hash.len == TOKEN_HASH_LEN ? identities_find_bearer_token(s, hash.data, s->now_ms) : NULL;
    char id[TOKEN_ID_MAX];
    if (!link || link->kind != ORLOP__TOKEN_KIND__TOKEN_LINK)
        return err_say(why, -ENOKEY, IDENTITIES_NO_LINK);
    t->role = link->role;
    t->tenant = link->tenant;
    t->user = link->user;
    t->creator = link->creator;
    t->apps = link->apps;
    t->n_apps = link->n_apps;
    t->build = link->build;
    t->sign_in_until_unix_ms = link->sign_in_until_unix_ms;
    end_token_with_its_sign_in(t);
    int r = set_row(&s->identities.tokens, token_id(t->hash.data, id), &t->base);
    if (r == 0) forget_token(s, link);
    return r;
}

int apply__token_create(struct state *s, const Orlop__TokenCreateRequest *r, struct err *why) {
    forget_old_tokens(s);
    int e = check_token(s, r, why);
    if (e < 0) return e;
    char id[TOKEN_ID_MAX];
    if (get_row(&s->identities.tokens, token_id(r->hash.data, id)))
        return err_say(why, -EEXIST, "token %s already exists; retry", id);
    Orlop__StoredToken t = ORLOP__STORED_TOKEN__INIT;
    t.hash = r->hash;
    t.role = r->role;
    t.tenant = r->tenant;
    if (*r->tenant) t.role = role_name(role_in_tenant(role_of_name(r->role)));
    t.user = r->user;
    t.creator = r->creator;
    t.deploy_app = r->deploy_app;
    t.build = r->build;
    t.kind = r->kind;
    t.uses = t.kind ? 0 : r->uses;
    t.created_unix_ms = s->now_ms;
    t.until_unix_ms = s->now_ms + r->ttl_ms;
    t.apps = r->apps;
    t.n_apps = r->n_apps;
    t.sign_in_until_unix_ms = r->sign_in_until_unix_ms;
    end_token_with_its_sign_in(&t);

    const bool is_new_sign_in = t.sign_in_until_unix_ms && !*r->credential;
    if (t.kind == ORLOP__TOKEN_KIND__TOKEN_SESSION && !is_new_sign_in)
        return exchange_login_link_for_session(s, &t, r->link, why);
    e = make_room_for_token(s, &t, why);
    return e < 0 ? e : set_row(&s->identities.tokens, id, &t.base);
}

int apply__token_remove(struct state *s, const Orlop__TokenRemoveRequest *r, struct err *why) {
    struct identity_row *row = map_del(&s->identities.tokens, r->id);
    if (!row) return err_say(why, -ENOENT, "there is no token %.40s", r->id);
    free_row(row);
    return 0;
}

/* --- principals ------------------------------------------------------------------------------ */

const Orlop__StoredPrincipal *identities_find_including_removed(const struct state *s,
                                                                const char *name) {
    return get_row(&s->identities.principals, name);
}

const Orlop__StoredPrincipal *identities_find(const struct state *s, const char *name) {
    const Orlop__StoredPrincipal *p = identities_find_including_removed(s, name);
    return p && !p->removed_unix_ms ? p : NULL;
}

const Orlop__StoredPrincipal *identities_find_key(const struct state *s, ProtobufCBinaryData key) {
    const Orlop__StoredPrincipal *p;
    for (size_t i = 0; (p = identities_next(&s->identities.principals, &i));)
        if (!p->removed_unix_ms && p->key.len == key.len &&
            memcmp(p->key.data, key.data, key.len) == 0)
            return p;
    return NULL;
}

const Orlop__StoredPrincipal *identities_first_scheduler(const struct state *s) {
    const Orlop__StoredPrincipal *p;
    for (size_t i = 0; (p = identities_next(&s->identities.principals, &i));)
        if (!p->removed_unix_ms && role_of_name(p->role) == ROLE_SCHEDULER) return p;
    return NULL;
}

static int check_principal(const struct state *s, const Orlop__StoredPrincipal *p,
                           struct err *why) {
    if (!*p->name || strlen(p->name) > CERT_NAME_MAX || !p->id ||
        role_of_name(p->role) == ROLE_NONE || p->key.len != CERT_KEY_LEN ||
        (p->only_key.len && p->only_key.len != CERT_KEY_LEN))
        return err_say(why, -EINVAL, "the new member has an invalid name, role or key");
    if (map_len(&s->identities.principals) >= IDENTITIES_MAX)
        return err_say(why, -ENOSPC, "a cluster has at most %d members", IDENTITIES_MAX);
    return 0;
}

int identities_check_member_limit(const struct state *s, const char *tenant, struct err *why) {
    const Orlop__StoredPrincipal *p;
    size_t own = 0, tenants = 0;
    for (size_t i = 0; *tenant && (p = identities_next(&s->identities.principals, &i));) {
        own += str_eq(p->tenant, tenant);
        tenants += *p->tenant != 0;
    }
    if (own >= shares_one(IDENTITIES_MAX))
        return err_say(why, -EDQUOT,
                       "tenant %s has reached its limit of %zu members, including those removed in "
                       "the last %d days",
                       tenant, own, CERT_DAYS);
    if (tenants >= shares_all(IDENTITIES_MAX) ||
        map_len(&s->identities.principals) >= IDENTITIES_MAX - 1)
        return err_say(
            why, -ENOSPC,
            "a cluster has at most %d members%s, including those removed in the last %d days",
            *tenant ? (int) shares_all(IDENTITIES_MAX) : IDENTITIES_MAX - 1,
            *tenant ? " of tenants" : "", CERT_DAYS);
    return 0;
}

bool identities_has_recorded_keys(const Orlop__StoredPrincipal *p) {
    return p->only_key.len || p->n_keys;
}

bool identities_has_pinned_key(const Orlop__StoredPrincipal *p) {
    return p->only_key.len && memcmp(p->only_key.data, placeholder_key, CERT_KEY_LEN) != 0;
}

bool identities_has_key(const Orlop__StoredPrincipal *p, const uint8_t key[static CERT_KEY_LEN]) {
    if (p->only_key.len)
        return identities_has_pinned_key(p) && memcmp(p->only_key.data, key, CERT_KEY_LEN) == 0;
    for (size_t i = 0; i < p->n_keys; i++)
        if (p->keys[i].len == CERT_KEY_LEN && memcmp(p->keys[i].data, key, CERT_KEY_LEN) == 0)
            return true;
    return false;
}

/* Appends FROM's keys to those of M. */
static void add_keys(Orlop__StoredPrincipal *m, const Orlop__StoredPrincipal *from) {
    for (size_t i = 0; i < from->n_keys && m->n_keys < IDENTITIES_KEYS_MAX; i++)
        if (from->keys[i].len == CERT_KEY_LEN && !identities_has_key(m, from->keys[i].data))
            m->keys[m->n_keys++] = from->keys[i];
}

/* Records a renewed certificate's key and CA. The newest keys come first, so one that several
 * machines share and keep presenting is not evicted. `only_key` replaces all other keys and is
 * immutable, because a later entry could come from a compromised scheduler. */
static int update_principal(struct state *s, const Orlop__StoredPrincipal *p, struct err *why) {
    const Orlop__StoredPrincipal *old = identities_find(s, p->name);
    if (!old || old->id != p->id)
        return err_say(why, -ENOENT, "%s is no longer a member of the cluster", p->name);
    Orlop__StoredPrincipal m = *old;
    ProtobufCBinaryData keys[IDENTITIES_KEYS_MAX];
    if (*p->ca) m.ca = p->ca;
    m.keys = keys;
    m.n_keys = 0;
    if (p->only_key.len && !identities_has_pinned_key(old)) m.only_key = p->only_key;
    if (!m.only_key.len) {
        add_keys(&m, p);
        add_keys(&m, old);
    }
    return set_row(&s->identities.principals, p->name, &m.base);
}

static int add_principal(struct state *s, const Orlop__StoredPrincipal *p, const char *role,
                         const char *tenant) {
    Orlop__StoredPrincipal m = *p;
    m.role = role;
    m.tenant = tenant;
    m.joined_unix_ms = s->now_ms;
    int r = set_row(&s->identities.principals, p->name, &m.base);
    if (r == 0) state__emit(s, CHANGE_PRINCIPAL_JOINED, NULL, NULL, NULL, p->name);
    return r;
}

static int count_token_use(struct state *s, const Orlop__StoredToken *t) {
    char id[TOKEN_ID_MAX];
    Orlop__StoredToken m = *t;
    m.used++;
    return set_row(&s->identities.tokens, token_id(t->hash.data, id), &m.base);
}

/* Idempotent: an interrupted join is retried with the same key. */
static int join_with_token(struct state *s, const Orlop__EntryPrincipal *e, struct err *why) {
    const Orlop__StoredToken *t = NULL;
    if (identities_find_key(s, e->principal->key)) return 0;
    int r = s->rules >= RULES_TOKENS_END
                ? identities_check_join_token(s, e->token, s->now_ms, &t, why)
                : check_token_ignoring_ca(s, e->token, s->now_ms, &t, why);
    if (r < 0) return r;
    if (identities_find(s, e->principal->name) || state_node(s, e->principal->name))
        return err_say(why, -EEXIST, "a node or user named %s already exists", e->principal->name);
    Orlop__StoredPrincipal p = *e->principal;
    p.user = t->user;
    p.creator = t->creator;
    p.deploy_app = t->deploy_app;
    p.build = t->build;
    p.apps = t->apps;
    p.n_apps = t->n_apps;
    p.sign_in_until_unix_ms = t->sign_in_until_unix_ms;
    r = add_principal(s, &p, t->role, t->tenant);
    return r < 0 ? r : count_token_use(s, t);
}

int apply__principal(struct state *s, const Orlop__EntryPrincipal *e, struct err *why) {
    if (!e->principal)
        return err_say(why, -EINVAL, "the log entry for a certificate names no node or user");
    int r = check_principal(s, e->principal, why);
    if (r < 0) return r;
    if (e->token.len) return join_with_token(s, e, why);
    if (map_len(&s->identities.principals) == 0)
        return add_principal(s, e->principal, e->principal->role, e->principal->tenant);
    return update_principal(s, e->principal, why);
}

int identities_demote(struct state *s, const char *name) {
    const Orlop__StoredPrincipal *p = identities_find(s, name);
    if (!p || role_of_name(p->role) != ROLE_SCHEDULER) return 0;
    Orlop__StoredPrincipal m = *p;
    m.role = role_name(ROLE_NODE);
    derived_invalidate(s); /* the node is no longer a manager */
    return set_row(&s->identities.principals, name, &m.base);
}

int identities_forget_keys(struct state *s) {
    const Orlop__StoredPrincipal *p;
    int r = 0;
    for (size_t i = 0; !r && (p = identities_next(&s->identities.principals, &i));) {
        Orlop__StoredPrincipal m = *p;
        m.n_keys = 0;
        if (p->n_keys) r = set_row(&s->identities.principals, p->name, &m.base);
    }
    return r;
}

int identities_unpin_scheduler_key(struct state *s) {
    const Orlop__StoredPrincipal *p = identities_first_scheduler(s);
    if (!p || !p->only_key.len) return 0;
    Orlop__StoredPrincipal m = *p;
    m.only_key.data = (uint8_t *) (uintptr_t) placeholder_key;
    return set_row(&s->identities.principals, p->name, &m.base);
}

static void purge_old_removed_principals(struct state *s) {
    const Orlop__StoredPrincipal *p;
    for (size_t i = 0; (p = identities_next(&s->identities.principals, &i));)
        if (p->removed_unix_ms && s->now_ms - p->removed_unix_ms > (CERT_DAYS + 1) * day_ms)
            free_row(map_del(&s->identities.principals, p->name));
}

/* Replaces the row, which invalidates P. */
static int revoke_principal(struct state *s, const Orlop__StoredPrincipal *p) {
    Orlop__StoredPrincipal m = *p;
    m.removed_unix_ms = s->now_ms;
    state__emit(s, CHANGE_PRINCIPAL_REMOVED, NULL, NULL, NULL, p->name);
    return set_row(&s->identities.principals, p->name, &m.base);
}

static void forget_tokens_of(struct state *s, const char *user) {
    const Orlop__StoredToken *t;
    for (size_t i = 0; *user && (t = identities_next(&s->identities.tokens, &i));)
        if (str_eq(users_of_token(t), user)) forget_token(s, t);
}

int identities_revoke_user(struct state *s, const char *user) {
    const Orlop__StoredPrincipal *p;
    int r = 0;
    forget_tokens_of(s, user);
    purge_old_removed_principals(s);
    for (size_t i = 0; !r && (p = identities_next(&s->identities.principals, &i));)
        if (!p->removed_unix_ms && str_eq(users_of_principal(p), user)) r = revoke_principal(s, p);
    return r;
}

int identities_revoke_app(struct state *s, const char *app) {
    int r = 0;
    map_each (const struct identity_row, row, &s->identities.tokens) {
        Orlop__StoredToken *t = (void *) row->m;
        if (str_eq(t->deploy_app, app) || !users_remove_app(t->apps, &t->n_apps, app))
            forget_token(s, t);
    }

    purge_old_removed_principals(s);
    map_each_while (!r, const struct identity_row, row, &s->identities.principals) {
        Orlop__StoredPrincipal *p = (void *) row->m;
        if (p->removed_unix_ms) continue;
        if (str_eq(p->deploy_app, app) || !users_remove_app(p->apps, &p->n_apps, app))
            r = revoke_principal(s, p);
    }
    return r;
}

int identities_end_sign_ins(struct state *s, int64_t until_ms) {
    const Orlop__StoredPrincipal *p;
    const Orlop__StoredToken *t;
    int r = 0;
    for (size_t i = 0; (t = identities_next(&s->identities.tokens, &i));)
        if (t->sign_in_until_unix_ms && t->sign_in_until_unix_ms <= until_ms) forget_token(s, t);

    purge_old_removed_principals(s);
    for (size_t i = 0; !r && (p = identities_next(&s->identities.principals, &i));)
        if (!p->removed_unix_ms && identities_sign_in_has_ended(p, until_ms))
            r = revoke_principal(s, p);
    return r;
}

int apply__principal_remove(struct state *s, const Orlop__PrincipalRemoveRequest *r,
                            struct err *why) {
    const Orlop__StoredPrincipal *p = identities_find(s, r->name);
    if (!p) return err_say(why, -ENOENT, "%.64s has no certificate of this cluster", r->name);
    purge_old_removed_principals(s);
    /* Also revokes the user's tokens, which the certificate's holder could have created. */
    if (s->rules >= RULES_USERS) forget_tokens_of(s, users_of_principal(p));
    return revoke_principal(s, p);
}

int identities_forget_tenant(struct state *s, const char *tenant) {
    const Orlop__StoredPrincipal *p;
    const Orlop__StoredToken *t;
    char id[TOKEN_ID_MAX];
    int r = 0;
    for (size_t i = 0; (t = identities_next(&s->identities.tokens, &i));)
        if (str_eq(t->tenant, tenant))
            free_row(map_del(&s->identities.tokens, token_id(t->hash.data, id)));
    for (size_t i = 0; !r && (p = identities_next(&s->identities.principals, &i));)
        if (str_eq(p->tenant, tenant) && !p->removed_unix_ms) r = revoke_principal(s, p);
    return r;
}

/* --- a corrected clock ----------------------------------------------------------------------- */

void identities_clamp_times(struct state *s, int64_t back_ms) {
    enum { SHORT_LIVED_MS = 25 * 3600 * 1000 }; /* a day, with a margin */
    void *row;
    for (size_t i = 0; map_next(&s->identities.tokens, &i, NULL, &row);) {
        Orlop__StoredToken *t = (void *) ((struct identity_row *) row)->m;
        if (t->created_unix_ms < s->now_ms) continue;
        /* The new time may be the wrong one, and must not permanently expire a token that programs depend on. */
        if (t->until_unix_ms - t->created_unix_ms <= SHORT_LIVED_MS) t->until_unix_ms -= back_ms;
        /* A token that a CA rotation has revoked must stay older than the CA. */
        t->created_unix_ms = identities_is_of_older_ca(s, t) ? s->now_ms - 1 : s->now_ms;
    }
    for (size_t i = 0; map_next(&s->identities.cas, &i, NULL, &row);) {
        Orlop__StoredCa *ca = (void *) ((struct identity_row *) row)->m;
        if (ca->created_unix_ms > s->now_ms) ca->created_unix_ms = s->now_ms;
    }
}

/* --- snapshots ------------------------------------------------------------------------------- */

static int put_table(struct arena *a, const struct map *table, void *ret_list, size_t *ret_n) {
    ProtobufCMessage **list = arena_alloc(a, (map_len(table) + 1) * sizeof *list);
    if (!list) return -ENOMEM;
    const void *m;
    for (size_t i = 0; (m = identities_next(table, &i));)
        list[(*ret_n)++] = (ProtobufCMessage *) (uintptr_t) m;
    memcpy(ret_list, &list, sizeof list);
    return 0;
}

int identities_save_to_snapshot(struct arena *a, const struct state *s, Orlop__Snapshot *out) {
    int r = put_table(a, &s->identities.cas, &out->cas, &out->n_cas);
    if (!r) r = put_table(a, &s->identities.tokens, &out->tokens, &out->n_tokens);
    if (!r) r = put_table(a, &s->identities.principals, &out->principals, &out->n_principals);
    return r;
}

int identities_restore(struct state *s, const Orlop__Snapshot *m, struct err *err) {
    char id[TOKEN_ID_MAX];
    int r = 0;
    if (m->n_cas > IDENTITIES_CAS_MAX ||
        m->n_tokens >
            IDENTITIES_TOKENS_MAX + IDENTITIES_API_TOKENS_MAX + IDENTITIES_TENANT_TOKENS_MAX ||
        m->n_principals > IDENTITIES_MAX)
        return err_say(err, -EBADMSG, "Raft snapshot: too many identities");
    for (size_t i = 0; i < m->n_cas && !r; i++)
        r = set_row(&s->identities.cas, m->cas[i]->name, &m->cas[i]->base);
    for (size_t i = 0; i < m->n_tokens && !r; i++) {
        const Orlop__StoredToken *t = m->tokens[i];
        if (t->hash.len != TOKEN_HASH_LEN || role_of_name(t->role) == ROLE_NONE)
            return err_say(err, -EBADMSG, "Raft snapshot: a token is damaged");
        r = set_row(&s->identities.tokens, token_id(t->hash.data, id), &t->base);
    }
    for (size_t i = 0; i < m->n_principals && !r; i++) {
        if (check_principal(s, m->principals[i], err) < 0)
            return err_say(err, -EBADMSG, "Raft snapshot: a member is damaged");
        r = set_row(&s->identities.principals, m->principals[i]->name, &m->principals[i]->base);
    }
    return r;
}
