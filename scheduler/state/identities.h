// SPDX-License-Identifier: Apache-2.0
/* The cluster's CAs, tokens and principals. There are two CAs during a rotation. See scheduler/cluster/README.md.
 * A principal is a node, scheduler or user with a certificate. Every request is checked against this table, so
 * removing a principal revokes its certificates. Its row stays until they expire, because to a follower an unknown
 * principal may simply be new.
 * Event loop only. Returned rows are valid until the next apply. */
#ifndef ORLOP_SCHEDULER_STATE_IDENTITIES_H
#define ORLOP_SCHEDULER_STATE_IDENTITIES_H

#include "proto/base/map.h"
#include "proto/codec/arena.h"
#include "proto/identity/cert.h"
#include "raft.pb-c.h"

enum {
    IDENTITIES_CAS_MAX = 2,
    IDENTITIES_TOKENS_MAX = 256,         /* join tokens; other tokens of one tenant */
    IDENTITIES_API_TOKENS_MAX = 4096,    /* other tokens without a tenant, such as deploy tokens */
    IDENTITIES_TENANT_TOKENS_MAX = 4096, /* other tokens of all tenants together */
    IDENTITIES_MAX = 20000,
    IDENTITIES_KEYS_MAX = 8, /* per principal; older keys become invalid */
    IDENTITIES_TTL_DAYS_MAX = 365,
    IDENTITIES_ENDED_DAYS = 7, /* how long an expired or used token is still recognised */
};

#define IDENTITIES_NO_LINK                                                                         \
    "this link has expired or was already used: 'orlop dashboard' creates a new one"

struct state;

struct identities {
    struct map cas;        /* name -> struct identity_row of a StoredCa, the older first */
    struct map tokens;     /* id -> ... of a StoredToken */
    struct map principals; /* name -> ... of a StoredPrincipal */
};

/* Whether a certificate signed by the older CA may still be in use. */
bool identities_ca_still_in_use(const struct state *s, const char *ca);
/* Returns the signing CA; NULL before `orlop init`. */
const Orlop__StoredCa *identities_ca(const struct state *s);
const Orlop__StoredPrincipal *identities_find_including_removed(const struct state *s,
                                                                const char *name);
/* These skip removed principals. */
const Orlop__StoredPrincipal *identities_find(const struct state *s, const char *name);
const Orlop__StoredPrincipal *identities_find_key(const struct state *s, ProtobufCBinaryData key);
/* False if P dates from an older release. Its key is then trusted on first use. */
bool identities_has_recorded_keys(const Orlop__StoredPrincipal *p);
/* Whether P is permanently bound to one key. */
bool identities_has_pinned_key(const Orlop__StoredPrincipal *p);
/* One of P's certificates has KEY. */
bool identities_has_key(const Orlop__StoredPrincipal *p, const uint8_t key[static CERT_KEY_LEN]);
const Orlop__StoredPrincipal *identities_first_scheduler(const struct state *s); /* the first one */
/* Whether T predates `ca rotate`. It is then invalid, as its creator may have been removed. */
bool identities_is_of_older_ca(const struct state *s, const Orlop__StoredToken *t);
bool identities_token_is_valid(const struct state *s, const Orlop__StoredToken *t, int64_t now_ms);
/* Validates a join token; -EACCES with the reason. Sets *RET even if the token is used up or expired, and to NULL if
 * it is unknown or from an older CA. */
must_use int identities_check_join_token(const struct state *s, ProtobufCBinaryData hash,
                                         int64_t now_ms, const Orlop__StoredToken **ret,
                                         struct err *why);
/* Returns the API token, of any kind, with this hash if it is valid at NOW_MS; otherwise NULL. */
const Orlop__StoredToken *identities_find_bearer_token(const struct state *s, const uint8_t *hash,
                                                       int64_t now_ms);
/* By its ID, whether or not it is valid. */
const Orlop__StoredToken *identities_find_token(const struct state *s, const char *id);
/* Valid tokens, except browser tokens, which are evicted to make room. */
struct token_counts {
    size_t join, api /* without a tenant */, of_tenants;
};
struct token_counts identities_count_tokens(const struct state *s, int64_t now_ms);
size_t identities_api_tokens_max(const struct state *s);
must_use int identities_admit_token_create(const Orlop__TokenCreateRequest *r, struct err *why);
/* Admission: checks the member limit for TENANT ("": none), counting removed members with unexpired certificates.
 * Leaves one row free, because apply cannot renew in a full table. */
must_use int identities_check_member_limit(const struct state *s, const char *tenant,
                                           struct err *why);
/* Iterates in order, with cursor *I; NULL at the end. */
const void *identities_next(const struct map *table, size_t *i);

/* Revokes the tenant's certificates and tokens. -ENOMEM. */
must_use int identities_forget_tenant(struct state *s, const char *tenant);
/* The same for those of USER, which is not "" (users.h). -ENOMEM. */
must_use int identities_revoke_user(struct state *s, const char *user);
/* Revokes the credentials that operate only APP, and takes it from the other developers. */
must_use int identities_revoke_app(struct state *s, const char *app);
static inline bool identities_sign_in_has_ended(const Orlop__StoredPrincipal *p, int64_t now_ms) {
    return p->sign_in_until_unix_ms && p->sign_in_until_unix_ms <= now_ms;
}
/* Revokes the certificates and tokens of the sign-ins that end by UNTIL_MS. -ENOMEM. */
must_use int identities_end_sign_ins(struct state *s, int64_t until_ms);
/* Forgets keys that may have been rotated since this state was saved, so that they are learned again. -ENOMEM. */
must_use int identities_forget_keys(struct state *s);
/* Frees the first scheduler's identity for a replacement node. It is unusable until that writes its key. -ENOMEM. */
must_use int identities_unpin_scheduler_key(struct state *s);
/* Removes NAME's scheduler role; a no-op if it has no certificate. -ENOMEM. */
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
must_use int identities_save_to_snapshot(struct arena *a, const struct state *s,
                                         Orlop__Snapshot *out);
must_use int identities_restore(struct state *s, const Orlop__Snapshot *m, struct err *err);
void identities_fini(struct identities *t);

#endif
