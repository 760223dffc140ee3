// SPDX-License-Identifier: Apache-2.0
#include "sign_in.h"

#include <ctype.h>
#include <errno.h>
#include <stdio.h>

#include "proto/base/buf.h"
#include "proto/base/clock.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/identity/token.h"
#include "proto/platform/os.h"
#include "rights.h"
#include "scheduler/api/write.h"
#include "scheduler/core/fetch_job.h"
#include "state/settings.h"

enum {
    CALLS_MAX = 8,
    DISCOVERY_MS = 60000,
    CODE_MAX = 4096,
    CALL_BUDGET = 64 << 10,
    URL_BYTES = 16 << 10
};

/* A request that waits for the provider. */
struct call {
    struct list link;
    struct sched *sched;
    struct bus_stream *stream;
    struct fetch_job *job;
    struct arena arena;
    const ProtobufCMessage *request;
    void (*answer)(struct call *c, const Orlop__OidcResult *result);
};

/* --- calls ----------------------------------------------------------------------------------- */

static void free_call(struct call *c) {
    fetch_job_cancel(c->job);
    list_del(&c->link);
    sign_ins_of(c->sched)->n_calls--;
    arena_fini(&c->arena);
    mem_free(c);
}

static void on_client_closed(void *ctx, struct bus_stream *, const struct err *err) {
    (void) err;
    free_call(ctx);
}

static void detach_client(struct call *c) {
    static const struct bus_stream_ops nobody = {0};
    bus_stream_accept(c->stream, &nobody, NULL);
}

static void on_job_done(void *ctx, Orlop__FetchJobResult *result) {
    struct call *c = ctx;
    c->job = NULL;
    detach_client(c);
    if (!result->oidc) {
        log_warn("sso.failed", "error=\"%s\"", result->error);
        bus_fail(c->stream, result->error_code == -ENOKEY ? -ENOKEY : -EREMOTEIO,
                 "sign-in failed: %s", result->error);
    } else if (!c->sched->ready || !c->sched->state.sso) {
        bus_fail(c->stream, -ESTALE, "the cluster has changed meanwhile; sign in again");
    } else {
        c->answer(c, result->oidc);
    }
    free_call(c);
}

static void start_call(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req,
                       Orlop__OidcJob *job,
                       void (*answer)(struct call *c, const Orlop__OidcResult *result)) {
    static const struct bus_stream_ops ops = {.closed = on_client_closed};
    struct sign_ins *all = sign_ins_of(s);
    Orlop__FetchJob m = ORLOP__FETCH_JOB__INIT;
    struct err err = {-ENOMEM, "out of memory"};
    struct call *c = all->n_calls < CALLS_MAX ? mem_alloc(sizeof *c) : NULL;
    if (!c) {
        bus_fail(stream, -EBUSY, "too many sign-ins are waiting for the provider; retry");
        return;
    }
    *c = (struct call){.sched = s, .stream = stream, .answer = answer};
    list_add_tail(&all->calls, &c->link);
    all->n_calls++;
    arena_init(&c->arena, CALL_BUDGET);
    c->request = arena_copy(&c->arena, req);

    job->provider = s->state.sso->provider;
    job->now_unix_s = sched_now_ms(s) / 1000;
    m.oidc = job;
    if (c->request && fetch_job_start(s, &m, on_job_done, c, &c->job, &err) == 0) {
        bus_stream_accept(stream, &ops, c);
        return;
    }
    bus_fail(stream, err.code, "%s", err.text);
    free_call(c);
}

void sign_in_reset(struct sched *s) {
    struct sign_ins *all = sign_ins_of(s);
    all->discovered_ms = 0;
    list_each_safe (it, &all->calls) {
        struct call *c = list_entry(it, struct call, link);
        detach_client(c);
        bus_fail(c->stream, -ESTALE, "the cluster has changed meanwhile; sign in again");
        free_call(c);
    }
}

/* Only this leader knows which tickets were used, so it accepts no others. */
static const uint8_t *current_key(struct sched *s) {
    struct sign_ins *all = sign_ins_of(s);
    if (all->key_idx != s->started_idx) {
        ensure(os_random(all->key, sizeof all->key) == 0);
        all->key_idx = s->started_idx;
        all->discovered_ms = 0;
    }
    return all->key;
}

/* --- the start ------------------------------------------------------------------------------- */

static void add_parameter(struct buf *url, const char *name, const char *value) {
    buf_printf(url, "&%s=", name);
    for (const unsigned char *c = (const unsigned char *) value; *c; c++)
        buf_printf(url, isalnum(*c) || strchr("-._~", *c) ? "%c" : "%%%02X", *c);
}

static void send_authorization_url(struct sched *s, struct bus_stream *stream,
                                   const Orlop__SignInStartRequest *r) {
    const struct sign_ins *all = sign_ins_of(s);
    Orlop__SignInStart m = ORLOP__SIGN_IN_START__INIT;
    uint8_t random[TICKET_RANDOM_LEN];
    char ticket[TICKET_TEXT_MAX];
    struct ticket_secrets t = {0};
    struct buf url;
    ensure(os_random(random, sizeof random) == 0);
    ticket_make(random, sched_now_ms(s), ticket);
    const bool derived = ticket_derive(current_key(s), ticket, r->redirect_uri, &t);

    buf_init(&url, URL_BYTES);
    buf_printf(&url, "%s%cresponse_type=code&code_challenge_method=S256", all->endpoint,
               strchr(all->endpoint, '?') ? '&' : '?');
    add_parameter(&url, "client_id", s->state.sso->provider->client_id);
    add_parameter(&url, "redirect_uri", r->redirect_uri);
    add_parameter(&url, "scope", all->scope);
    add_parameter(&url, "state", t.state);
    add_parameter(&url, "nonce", t.nonce);
    add_parameter(&url, "code_challenge", t.challenge);

    m.issuer = s->state.sso->provider->issuer;
    m.url = buf_str(&url);
    m.ticket = ticket;
    if (derived && !buf_error(&url))
        bus_respond_pb(stream, &m.base);
    else
        bus_fail(stream, -ENOMEM, "out of memory");
    buf_fini(&url);
}

static void answer_after_discovery(struct call *c, const Orlop__OidcResult *result) {
    struct sign_ins *all = sign_ins_of(c->sched);
    if (!oidc_url_is_safe(result->authorization_endpoint) ||
        strlen(result->scope) >= sizeof all->scope) {
        bus_fail(c->stream, -EREMOTEIO,
                 "sign-in failed: the provider's authorization endpoint or the scopes are invalid");
        return;
    }
    snprintf(all->endpoint, sizeof all->endpoint, "%s", result->authorization_endpoint);
    snprintf(all->scope, sizeof all->scope, "%s", result->scope);
    all->discovered_ms = clock_mono_ms();
    send_authorization_url(c->sched, c->stream, (const void *) c->request);
}

void sign_in_handle_start(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req) {
    const Orlop__SignInStartRequest *r = (const void *) req;
    const struct sign_ins *all = sign_ins_of(s);
    Orlop__SignInStart m = ORLOP__SIGN_IN_START__INIT;
    Orlop__OidcJob job = ORLOP__OIDC_JOB__INIT;
    (void) current_key(s);
    if (r->probe || !s->state.sso) {
        if (s->state.sso) m.issuer = s->state.sso->provider->issuer;
        bus_respond_pb(stream, &m.base);
    } else if (strlen(r->redirect_uri) >= OIDC_URL_MAX) {
        bus_fail(stream, -EINVAL, "the dashboard's address is too long");
    } else if (all->discovered_ms && clock_mono_ms() - all->discovered_ms < DISCOVERY_MS) {
        send_authorization_url(s, stream, r);
    } else {
        start_call(s, stream, req, &job, answer_after_discovery);
    }
}

/* --- the end --------------------------------------------------------------------------------- */

static int use_ticket(struct sched *s, const char *ticket, struct err *why) {
    struct map *used = &sign_ins_of(s)->used;
    const char *old;
    for (size_t i = 0; map_next(used, &i, &old, NULL);)
        if (!ticket_is_recent(old, sched_now_ms(s))) (void) map_del(used, old);
    if (map_get(used, ticket) || !ticket_is_recent(ticket, sched_now_ms(s)))
        return err_say(why, -ENOKEY,
                       "this sign-in was already used, or has expired; sign in again");
    return map_set(used, ticket, s) < 0 ? err_say(why, -ENOMEM, "out of memory") : 0;
}

static void create_session(struct call *c, const Orlop__OidcResult *person) {
    struct sched *s = c->sched;
    const Orlop__SignInRequest *r = (const void *) c->request;
    Orlop__TokenCreateRequest m = ORLOP__TOKEN_CREATE_REQUEST__INIT;
    struct sso_rights rights;
    struct err why = {0};
    if (sso_rights_of(s->state.sso, person, &rights, &why) < 0 ||
        use_ticket(s, r->ticket, &why) < 0) {
        str_make_printable(why.text, "");
        log_info("sso.refused", "user=%s", rights.user);
        bus_fail(c->stream, why.code, "%s", why.text);
        return;
    }

    log_info("sso.sign_in", "user=%s role=%s", rights.user, role_name(rights.role));
    m.request = r->request;
    m.kind = ORLOP__TOKEN_KIND__TOKEN_SESSION;
    m.hash = r->hash;
    m.role = role_name(rights.role);
    m.user = m.creator = rights.user;
    m.apps = rights.apps;
    m.n_apps = rights.n_apps;
    m.ttl_ms = sso_max_age_ms(s->state.sso->provider);
    m.sign_in_until_unix_ms = sched_now_ms(s) + m.ttl_ms;
    api__write(s, c->stream, ORLOP__ENTRY__WHAT_TOKEN_CREATE, &m.base, m.request);
}

static int check_finish_request(struct sched *s, const Orlop__SignInRequest *r,
                                struct ticket_secrets *t, struct err *why) {
    if (!s->state.sso) return err_say(why, -ENOKEY, "sign-in is disabled");
    if (!*r->code || strlen(r->code) > CODE_MAX || strlen(r->redirect_uri) >= OIDC_URL_MAX ||
        r->hash.len != TOKEN_HASH_LEN)
        return err_say(why, -EINVAL, "the request lacks a code, or is too long");
    if (!ticket_is_recent(r->ticket, sched_now_ms(s)) || map_get(&sign_ins_of(s)->used, r->ticket))
        return err_say(why, -ENOKEY,
                       "this sign-in was already used, or has expired; sign in again");
    if (!ticket_derive(current_key(s), r->ticket, r->redirect_uri, t))
        return err_say(why, -ENOMEM, "out of memory");
    if (ticket_has_state(t, r->state)) return 0;
    return err_say(why, -ENOKEY,
                   "this sign-in began in another tab, or under another leader; sign in again");
}

void sign_in_handle_finish(struct sched *s, struct bus_stream *stream,
                           const ProtobufCMessage *req) {
    const Orlop__SignInRequest *r = (const void *) req;
    Orlop__OidcJob job = ORLOP__OIDC_JOB__INIT;
    struct ticket_secrets t;
    struct err why = {0};
    if (check_finish_request(s, r, &t, &why) < 0) {
        bus_fail(stream, why.code, "%s", why.text);
        return;
    }
    job.code = r->code;
    job.redirect_uri = r->redirect_uri;
    job.verifier = t.verifier;
    job.nonce = t.nonce;
    start_call(s, stream, req, &job, create_session);
}
