// SPDX-License-Identifier: Apache-2.0
/* The two requests of a sign-in, on the leader. See README.md. Loop thread only. */
#ifndef ORLOP_SCHEDULER_FEATURES_SSO_SIGN_IN_H
#define ORLOP_SCHEDULER_FEATURES_SSO_SIGN_IN_H

#include "proto/validate/oidc_url.h"
#include "scheduler/features/descriptors.h"
#include "ticket.h"

enum { SIGN_IN_SCOPE_MAX = 1024 };

struct sign_ins {
    uint8_t key[TICKET_KEY_LEN];
    uint64_t key_idx; /* the leadership that KEY belongs to */
    struct map used;  /* the recent tickets that have been given a session */
    size_t n_calls;   /* each waits for a helper */
    struct list calls;
    unsigned ticks;

    /* The last discovery. */
    int64_t discovered_ms; /* monotonic; 0: none */
    char endpoint[OIDC_URL_MAX], scope[SIGN_IN_SCOPE_MAX];
};

static inline struct sign_ins *sign_ins_of(const struct sched *s) {
    return feature_data(s, &sso_feature);
}

void sign_in_handle_start(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req);
void sign_in_handle_finish(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req);
/* The settings are about to change: fails the sign-ins that wait for the provider. */
void sign_in_reset(struct sched *s);

#endif
