// SPDX-License-Identifier: Apache-2.0
/* scheduler/state/identities.h - the cluster's CA, the tokens to join with, and who has joined.
 *
 * Role     a *principal* is whoever has a certificate: nodes, schedulers, people. Removing one is all
 *          that it takes to void its certificates: each request is held against this table.
 *          Its row stays until the last of them has expired: who is not there at all may just be new
 *          to a follower.
 * Thread   [loop].
 * Owns     its rows, as messages; they live until the next apply.
 * Limits   two CAs (while one takes over from the other), IDENTITIES_TOKENS_MAX tokens,
 *          IDENTITIES_MAX principals.
 * See      scheduler/cluster/README.md; tests/unit/scheduler/test_identities.c
 */
#ifndef ORLOP_SCHEDULER_STATE_IDENTITIES_H
#define ORLOP_SCHEDULER_STATE_IDENTITIES_H

#include <stdbool.h>

#include "proto/arena.h"
#include "proto/identity/cert.h"
#include "raft.pb-c.h"
#include "runtime/base/map.h"

enum {
    IDENTITIES_CAS_MAX = 2,
    IDENTITIES_TOKENS_MAX = 256,
    IDENTITIES_MAX = 20000,
    IDENTITIES_KEYS_MAX =
        8, /* of one member's certificates: the older ones cannot be used any more */
    IDENTITIES_TTL_DAYS_MAX = 365,
    IDENTITIES_ENDED_DAYS = 7, /* a token that is over is still told from one that never was */
};

#define IDENTITIES_NO_LINK "this link was used, or has run out: 'orlop dashboard' gives another one"

struct state;

struct identities {
    struct map cas;        /* name -> struct identity_row of a StoredCa, the older first */
    struct map tokens;     /* id -> ... of a StoredToken */
    struct map principals; /* name -> ... of a StoredPrincipal */
};

/* Somebody has a certificate of CA, an older one, and may still come with it. */
bool identities_need_ca(const struct state *s, const char *ca);
/* NULL: `orlop init` was never said here. */
const Orlop__StoredCa *identities_ca(const struct state *s); /* that signs */
const Orlop__StoredPrincipal *identities_row(const struct state *s, const char *name);
/* Those that have not left. */
const Orlop__StoredPrincipal *identities_find(const struct state *s, const char *name);
const Orlop__StoredPrincipal *identities_find_key(const struct state *s, ProtobufCBinaryData key);
/* False: P is of an older release, and its key is learned from who first comes under its name. */
bool identities_knows_keys(const Orlop__StoredPrincipal *p);
/* P has its one key for good. */
bool identities_keeps_key(const Orlop__StoredPrincipal *p);
/* One of P's certificates has KEY. */
bool identities_has_key(const Orlop__StoredPrincipal *p, const uint8_t key[static CERT_KEY_LEN]);
const Orlop__StoredPrincipal *identities_scheduler(const struct state *s); /* the first one */
/* T was made before `ca rotate`, maybe by who has been removed since: it is good for nothing. */
bool identities_is_of_older_ca(const struct state *s, const Orlop__StoredToken *t);
/* May one join with the token of this hash at NOW_MS? -EACCES with the reason. *RET: it, also when it is used up or
 * has run out; NULL: there is none, or it is of an older CA. */
must_use int identities_admit(const struct state *s, ProtobufCBinaryData hash, int64_t now_ms,
                              const Orlop__StoredToken **ret, struct err *why);
/* The token of the API with this hash, of any kind, if it counts at NOW_MS; else NULL. */
const Orlop__StoredToken *identities_bearer(const struct state *s, const uint8_t *hash,
                                            int64_t now_ms);
/* Before the log has it: an older version would make a token to join of one for the API. */
must_use int identities_admit_token(const struct state *s, const Orlop__TokenCreateRequest *r,
                                    struct err *why);
/* Is there room for one more member of TENANT ("": of none)? A row stays until the last certificate of who has left
 * has expired. Asked before the log has it; it leaves one free, as apply renews nothing in a full table. */
must_use int identities_have_room(const struct state *s, const char *tenant, struct err *why);
/* The Ith from *i on, in order; NULL: no more. */
const void *identities_next(const struct map *table, size_t *i);

/* Nobody comes in for it any more: its certificates and tokens are void. -ENOMEM. */
must_use int identities_forget_tenant(struct state *s, const char *tenant);
/* Who does not keep its key may have got another after what this state knows: they are learned anew. -ENOMEM. */
must_use int identities_forget_keys(struct state *s);
/* A new machine takes the place of the first scheduler: nobody is that one until it has written its key. -ENOMEM. */
must_use int identities_vacate(struct state *s);
/* NAME is no scheduler any more; harmless when it has no certificate. -ENOMEM. */
must_use int identities_demote(struct state *s, const char *name);
/* The time has gone back by BACK_MS (clock_set.h). A short-lived token from the future keeps the lifetime that it had left. */
void identities_clamp_times(struct state *s, int64_t back_ms);

int apply__ca(struct state *s, const Orlop__EntryCa *e, struct err *why);
int apply__principal(struct state *s, const Orlop__EntryPrincipal *e, struct err *why);
int apply__principal_remove(struct state *s, const Orlop__PrincipalRemoveRequest *r,
                            struct err *why);
int apply__token_create(struct state *s, const Orlop__TokenCreateRequest *r, struct err *why);
int apply__token_remove(struct state *s, const Orlop__TokenRemoveRequest *r, struct err *why);

/* For snapshots; what is put is borrowed from S. */
must_use int identities_put(struct arena *a, const struct state *s, Orlop__Snapshot *out);
must_use int identities_restore(struct state *s, const Orlop__Snapshot *m, struct err *err);
void identities_fini(struct identities *t);

#endif
