// SPDX-License-Identifier: Apache-2.0
/* Handlers for tokens and certificate revocation. */
#include <errno.h>

#include "handlers.h"
#include "proto/identity/token.h"
#include "scheduler/state/members.h"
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

void api__token_info(const struct state *s, const Orlop__StoredToken *t, char *id,
                     Orlop__TokenInfo *m) {
    orlop__token_info__init(m);
    m->id = (char *) (uintptr_t) token_id(t->hash.data, id);
    m->role = t->role;
    m->tenant = t->tenant;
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
    api__token_info(s, t, id, m);
    return m;
}

void api__token_list(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req) {
    const struct map *table = &s->state.identities.tokens;
    Orlop__TokenListAnswer m = ORLOP__TOKEN_LIST_ANSWER__INIT;
    const Orlop__StoredToken *t;
    struct arena a;
    (void) req;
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
