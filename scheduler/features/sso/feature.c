// SPDX-License-Identifier: Apache-2.0
/* The methods of sign-in, and the end of its certificates. See README.md. */
#include "scheduler/api/write.h"
#include "scheduler/features/descriptors.h"
#include "sign_in.h"
#include "state/settings.h"

enum { EXPIRY_CHECK_TICKS = 5 };

static void change_settings(struct sched *s, struct bus_stream *stream,
                            const ProtobufCMessage *req) {
    Orlop__SsoChangeRequest r = *(const Orlop__SsoChangeRequest *) (const void *) req;
    pb_forget_unknown(&r.base);
    if (!r.allow) sign_in_reset(s);
    api__write(s, stream, ORLOP__ENTRY__WHAT_SSO_CHANGE, &r.base, r.request);
}

static void show_settings(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *) {
    Orlop__SsoSettings m = ORLOP__SSO_SETTINGS__INIT;
    Orlop__SsoProvider provider;
    if (s->state.sso) {
        m = *s->state.sso;
        provider = *m.provider;
        provider.client_secret = "";
        provider.max_age_ms = sso_max_age_ms(m.provider);
        m.provider = &provider;
    }
    bus_respond_pb(stream, &m.base);
}

/* Requests are refused from the moment that a sign-in ends. The entry also closes its connections, such as a terminal's. */
static void revoke_expired_certificates(struct sched *s, bool) {
    const Orlop__StoredPrincipal *p;
    Orlop__SignInExpiry e = ORLOP__SIGN_IN_EXPIRY__INIT;
    if (!s->ready || !s->state.sso || sign_ins_of(s)->ticks++ % EXPIRY_CHECK_TICKS) return;
    for (size_t i = 0; (p = identities_next(&s->state.identities.principals, &i));) {
        if (p->removed_unix_ms || !identities_sign_in_has_ended(p, sched_now_ms(s))) continue;
        (void) sched_propose_one(s, ORLOP__ENTRY__WHAT_SIGN_IN_EXPIRY, &e, NULL,
                                 NULL); /* the next check repeats it */
        return;
    }
}

static void start(struct sched *s) {
    list_init(&sign_ins_of(s)->calls);
}

static void fini(struct sched *s) {
    map_fini(&sign_ins_of(s)->used);
}

static const struct method_binding methods[] = {
    {ORLOP__SSO_METHOD__SSO_CHANGE, .handler = change_settings},
    {ORLOP__SSO_METHOD__SSO_SHOW, .handler = show_settings},
    {ORLOP__SSO_METHOD__SIGN_IN_START, .handler = sign_in_handle_start},
    {ORLOP__SSO_METHOD__SIGN_IN_FINISH, .handler = sign_in_handle_finish},
    {0},
};

const struct feature sso_feature = {
    .methods = methods,
    .data_size = sizeof(struct sign_ins),
    .start = start,
    .stop = sign_in_reset,
    .fini = fini,
    .tick = revoke_expired_certificates,
};
