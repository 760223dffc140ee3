// SPDX-License-Identifier: Apache-2.0
/* A ticket ties the end of a sign-in to the browser tab that began it. The state, nonce and PKCE verifier are derived from it
 * with the leader's key, so that unauthenticated clients cannot make the leader store anything. Pure. */
#ifndef ORLOP_SCHEDULER_FEATURES_SSO_TICKET_H
#define ORLOP_SCHEDULER_FEATURES_SSO_TICKET_H

#include <stdint.h>

#include "proto/base/err.h"

enum {
    TICKET_KEY_LEN = 32,
    TICKET_RANDOM_LEN = 32,
    TICKET_WORD_MAX = 44, /* 32 bytes in base64url */
    TICKET_TEXT_MAX = 24 + TICKET_WORD_MAX,
    TICKET_LIFETIME_MS = 10 * 60 * 1000,
};

struct ticket_secrets {
    char state[TICKET_WORD_MAX], nonce[TICKET_WORD_MAX], verifier[TICKET_WORD_MAX],
        challenge[TICKET_WORD_MAX];
};

void ticket_make(const uint8_t random[static TICKET_RANDOM_LEN], int64_t now_ms,
                 char ret[static TICKET_TEXT_MAX]);
/* Whether TICKET claims to be recent. Only its state proves that. */
bool ticket_is_recent(const char *ticket, int64_t now_ms);
/* False: out of memory. */
must_use bool ticket_derive(const uint8_t key[static TICKET_KEY_LEN], const char *ticket,
                            const char *redirect_uri, struct ticket_secrets *ret);
bool ticket_has_state(const struct ticket_secrets *t, const char *state);

#endif
