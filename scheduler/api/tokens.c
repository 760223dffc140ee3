// SPDX-License-Identifier: Apache-2.0
/* Handlers for tokens, users and certificate revocation. */
#include <errno.h>

#include "handlers.h"
#include "proto/base/str.h"
#include "proto/identity/token.h"
#include "scheduler/state/identity/members.h"
#include "scheduler/state/identity/users.h"
#include "write.h"

void api__principal_remove(struct sched *s, struct bus_stream *stream,
                           const ProtobufCMessage *req) {
    const Orlop__PrincipalRemoveRequest *r = (const void *) req;
    /* A Raft member would still receive the log, and nodes would still connect to it and trust
     * it. */
    if (state_member_on(&s->state, r->name))
        bus_fail(stream, -EBUSY, "node %s is a scheduler: `orlop node demote %s` first", r->name,
                 r->name);
    else
        api__write(s, stream, ORLOP__ENTRY__WHAT_PRINCIPAL_REMOVE, req, r->request);
}

void api__fill_token_info(const struct state *s, const Orlop__StoredToken *t, char *id,
                          Orlop__TokenInfo *m) {
    orlop__token_info__init(m);
    m->id = token_id(t->hash.data, id);
    m->role = t->role;
    m->tenant = t->tenant;
    m->user = users_of_token(t);
    m->creator = t->creator;
    m->deploy_app = t->deploy_app;
    m->build = t->build;
    m->apps = t->apps;
    m->n_apps = t->n_apps;
    m->sign_in_until_unix_ms = t->sign_in_until_unix_ms;
    m->kind = t->kind;
    m->uses = t->uses;
    m->used = t->used;
    m->created_unix_ms = t->created_unix_ms;
    m->until_unix_ms = t->until_unix_ms;
    m->of_older_ca = identities_is_of_older_ca(s, t);
}

static Orlop__TokenInfo *describe_token(const struct state *s, struct arena *a,
                                        const Orlop__StoredToken *t) {
    Orlop__TokenInfo *m = arena_alloc(a, sizeof *m);
    char *id = arena_alloc(a, TOKEN_ID_MAX);
    if (!m || !id) return NULL;
    api__fill_token_info(s, t, id, m);
    return m;
}

void api__token_list(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *) {
    const struct map *table = &s->state.identities.tokens;
    Orlop__TokenListAnswer m = ORLOP__TOKEN_LIST_ANSWER__INIT;
    const Orlop__StoredToken *t;
    struct arena a;
    arena_init(&a, 1 << 20);
    m.tokens = arena_alloc(&a, (map_len(table) + 1) * sizeof(void *));
    bool ok = m.tokens != NULL;
    for (size_t i = 0; ok && (t = identities_next(table, &i));)
        ok = (m.tokens[m.n_tokens++] = describe_token(&s->state, &a, t)) != NULL;
    if (ok)
        bus_respond_pb(stream, &m.base);
    else
        bus_fail(stream, -ENOMEM, "out of memory");
    arena_fini(&a);
}

struct user_listing {
    struct arena arena;
    struct map by_name; /* -> Orlop__UserInfo */
    Orlop__UserList m;
};

/* The length of the list is a power of two whenever it is full. */
static void *append(struct arena *a, void *list, size_t *n, void *item) {
    void **to = *n & (*n - 1) ? list : arena_alloc(a, (*n ? 2 * *n : 1) * sizeof *to);
    if (!to || !item) return list;
    if (*n && to != list) memcpy(to, list, *n * sizeof *to);
    to[(*n)++] = item;
    return to;
}

static void add_credential_to_user(void *ctx, const Orlop__UserCredential *c, const char *) {
    struct user_listing *l = ctx;
    Orlop__UserInfo *user = map_get(&l->by_name, c->user);
    if (!*c->user && str_eq(c->kind, "certificate")) return; /* a node */
    if (!user && (user = arena_alloc(&l->arena, sizeof *user))) {
        orlop__user_info__init(user);
        user->name = c->user;
        l->m.users = append(&l->arena, l->m.users, &l->m.n_users, user);
        l->arena.exhausted |= map_set(&l->by_name, c->user, user) < 0;
    }
    if (user)
        user->credentials = append(&l->arena, user->credentials, &user->n_credentials,
                                   arena_copy(&l->arena, &c->base));
}

void api__user_list(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *) {
    struct user_listing l = {.m = ORLOP__USER_LIST__INIT};
    arena_init(&l.arena, 64 << 20);
    users_each_credential(&s->state, sched_now_ms(s), add_credential_to_user, &l);
    if (l.arena.exhausted)
        bus_fail(stream, -ENOMEM, "out of memory");
    else
        bus_respond_pb(stream, &l.m.base);
    map_fini(&l.by_name);
    arena_fini(&l.arena);
}
