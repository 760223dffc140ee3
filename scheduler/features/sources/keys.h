// SPDX-License-Identifier: Apache-2.0
/* Derives an app's secrets from the cluster's seed, which must exist. One app's repository can therefore decrypt only what
 * was encrypted for that app. Pure; the functions return false if OpenSSL fails. */
#ifndef ORLOP_SCHEDULER_FEATURES_SOURCES_KEYS_H
#define ORLOP_SCHEDULER_FEATURES_SOURCES_KEYS_H

#include "proto/identity/age.h"
#include "scheduler/state/state.h"

enum { SOURCE_SECRET_TEXT_MAX = 65 };

struct source_age_keys {
    char identities[2 * AGE_TEXT_MAX]; /* the private keys, one on each line */
    char recipient[AGE_TEXT_MAX];
    char previous_recipient[AGE_TEXT_MAX]; /* "": no replaced key is in use */
};
/* The previews of an app share the key of APP.previews, and never get the original's. */
must_use bool source_age_keys(const struct state *s, const char *app, struct source_age_keys *ret);
/* A source that was removed and added again has a new one. */
must_use bool source_webhook_secret(const struct state *s, const Orlop__StoredSource *m,
                                    char ret[static SOURCE_SECRET_TEXT_MAX]);
/* Whether R has the signature or token of SECRET. */
bool source_webhook_is_authentic(const char *secret, const Orlop__SourceHookRequest *r);

#endif
