// SPDX-License-Identifier: Apache-2.0
/* A user is the name that certificates and tokens have as their owner; there is no table of users. Event loop only. */
#ifndef ORLOP_SCHEDULER_STATE_USERS_H
#define ORLOP_SCHEDULER_STATE_USERS_H

#include "proto/base/buf.h"
#include "scheduler/state/state.h"

#define USERS_TOKEN "token "
#define USERS_CERTIFICATE "certificate "

/* "" for nodes and schedulers. */
const char *users_of_principal(const Orlop__StoredPrincipal *p);
/* "" for a token of an older release. A join token that names no user belongs to its creator until it is used. */
const char *users_of_token(const Orlop__StoredToken *t);

/* CREATOR made C, or the token that it joined with. C's texts are valid during the call. */
typedef void users_visit(void *ctx, const Orlop__UserCredential *c, const char *creator);
/* Visits the certificates and tokens that are valid at NOW_MS. */
void users_each_credential(const struct state *s, int64_t now_ms, users_visit *visit, void *ctx);

enum { USERS_APPS_MAX = 256 };

/* What a credential has besides its role. Borrowed from the state. */
struct user_grant {
    const char **apps; /* of a developer */
    size_t n_apps;
    Orlop__BuildPermission *build; /* NULL: none */
    int64_t sign_in_until_ms;      /* 0: it comes from no sign-in */
};
/* CREDENTIAL is as in AuditRecord. An unknown one has nothing. */
struct user_grant users_grant_of(const struct state *s, const char *credential);

/* -EINVAL unless a credential with ROLE can have these apps. */
must_use int users_check_apps(enum role role, const char *const *apps, size_t n, struct err *why);
/* Removes APP from a developer's *N APPS. Returns false if that was the last one. */
bool users_remove_app(const char **apps, size_t *n, const char *app);
/* -EINVAL unless NAME can be the name of a user. */
must_use int users_check_name(const char *name, struct err *why);
must_use int users_admit_revoke(const Orlop__UserRevokeRequest *r, struct err *why);
must_use int apply__user_revoke(struct state *s, const Orlop__UserRevokeRequest *r,
                                struct buf *response, struct err *why);

#endif
