// SPDX-License-Identifier: Apache-2.0
/* Webhook payloads in the Standard Webhooks, Slack or Discord format, their signatures and the retry policy. No I/O. */
#ifndef ORLOP_SCHEDULER_FEATURES_WEBHOOKS_PAYLOAD_H
#define ORLOP_SCHEDULER_FEATURES_WEBHOOKS_PAYLOAD_H

#include "api.pb-c.h"
#include "proto/base/buf.h"
#include "proto/base/list.h"
#include "proto/ipc/webhook_protocol.h"

enum {
    PAYLOAD_TRIES = 8,
    PAYLOAD_PAUSE_MAX_MS = 30 * 60 * 1000,
    PAYLOAD_ID_MAX = 64,
    PAYLOAD_TEXT_MAX =
        1600, /* below Discord's 2000 characters and, once escaped, below WEBHOOK_BODY_MAX */
};

struct webhook_payload {
    struct list link;
    char id[PAYLOAD_ID_MAX]; /* the same in each attempt */
    uint64_t idx;            /* of its event; both 0: it has none */
    int64_t time_ms;
    bool of_tenant;
    bool urgent; /* the start or end of a critical problem */
    char body[];
};

/* E has its app's full name. FORMAT is a StoredWebhook.format. NULL: out of memory. mem_free. */
struct webhook_payload *payload_new(const Orlop__Event *e, const char *id, const char *format);

/* A chat message with TEXT, in the FORMAT "slack" or "discord". */
struct webhook_payload *payload_new_text(const char *text, const char *id, const char *format);
/* The text of E in a chat. */
void payload_describe_event(struct buf *b, const Orlop__Event *e);
/* The webhook-id of E, which is the same on every scheduler. Returns BUF. */
char *payload_id_of(const Orlop__Event *e, char buf[static PAYLOAD_ID_MAX]);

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
