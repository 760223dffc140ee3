// SPDX-License-Identifier: Apache-2.0
/* Webhook payloads in the Standard Webhooks, Slack or Discord format, their signatures and the retry policy. No I/O. */
#ifndef ORLOP_SCHEDULER_FEATURES_WEBHOOKS_PAYLOAD_H
#define ORLOP_SCHEDULER_FEATURES_WEBHOOKS_PAYLOAD_H

#include "api.pb-c.h"
#include "proto/base/list.h"
#include "proto/ipc/webhook_protocol.h"

enum { PAYLOAD_TRIES = 8, PAYLOAD_PAUSE_MAX_MS = 30 * 60 * 1000 };

struct webhook_payload {
    struct list link;
    char id[64]; /* the same in each attempt */
    bool of_tenant;
    bool urgent; /* the start or end of a critical problem */
    char body[];
};

/* E has its app's full name. FORMAT is a StoredWebhook.format. NULL: out of memory. mem_free. */
struct webhook_payload *payload_new(const Orlop__Event *e, const char *id, const char *format);

/* Builds the signed request for an attempt at NOW_S. False: out of memory. */
must_use bool payload_build_signed_post(const struct webhook_payload *l,
                                        const Orlop__StoredWebhook *to, int64_t now_s,
                                        struct webhook_post *ret);

static inline bool payload_is_accepted(const struct webhook_result *r) {
    return r->status >= 200 && r->status < 300;
}
/* The back-off after failure number TRIES, with result R; -1: do not retry. */
int64_t payload_retry_delay_ms(unsigned tries, const struct webhook_result *r);

#endif
