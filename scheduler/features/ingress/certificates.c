// SPDX-License-Identifier: Apache-2.0
#include "certificates.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <sys/socket.h>

#include "proto/base/clock.h"
#include "proto/base/log.h"
#include "proto/identity/route_cert.h"
#include "proto/ipc/acme.h"
#include "proto/platform/helper.h"
#include "scheduler/fanout/operation.h"
#include "scheduler/features/ingress/state/acme_settings.h"
#include "scheduler/features/ingress/state/ingress_config.h"
#include "scheduler/features/ingress/state/routes.h"
#include "scheduler/session/agents.h"

enum { CERTIFICATES_BUSY_MS = 100 };

struct certificate_order {
    struct operation op;
    struct certificates *owner;
    struct acme_order asked;
    struct acme_result got;
    uint64_t ver; /* version of the ingress settings that the order uses */
    int64_t deadline_ms;
    struct helper client;
};

static op_step poll_order, order_recorded;

static struct certificate_order *order_of(struct operation *op) {
    return container_of(op, struct certificate_order, op);
}

static void end_order(struct operation *op) {
    struct certificate_order *o = order_of(op);
    if (o->owner->order == o) o->owner->order = NULL;
    (void) helper_stop(&o->client, SIGKILL);
    explicit_bzero(&o->asked, sizeof o->asked);
    explicit_bzero(&o->got, sizeof o->got);
}

static int spawn_acme_helper(struct certificate_order *o, struct err *err) {
    int r = helper_start(&o->client, (const char *[]){"orlop-fetch", "acme", NULL}, -1, err);
    if (!r && send(o->client.control, &o->asked, sizeof o->asked, MSG_NOSIGNAL | MSG_DONTWAIT) < 0)
        r = err_set(err, -errno, "cannot start orlop-fetch");
    return r;
}

/* After a failure, the next tick finds what is still due. */
static int propose_certificate(struct certificates *c, Orlop__EntryCertificate *e, op_step *next) {
    return op_propose(&c->order->op, ORLOP__ENTRY__WHAT_CERTIFICATE, e, next);
}

/* --- results, which are untrusted: the helper has parsed input from the network --------------- */

static int check_issued_certificate(const struct state *s, const char *host, const char *pem,
                                    struct site_times *t, struct err *err) {
    const Orlop__EntryCertificate *old = ingress_acme_certificate(s, host);
    int64_t now_s = clock_unix_ms() / 1000;
    int r = route_cert_validate_and_normalize(pem, strlen(pem), host, t, NULL, err);
    if (r < 0) return r;
    /* A certificate that is already due for renewal would be ordered in a loop. */
    if (t->from_s < 0 || t->from_s > t->until_s ||
        t->until_s - (t->until_s - t->from_s) / 3 <= now_s)
        return err_say(err, -EINVAL, "most of its validity period has passed; check the clocks");
    int chain = old ? route_cert_check_chain(old->pem.data, old->pem.len, now_s, false, NULL) : -1;
    return chain < 0 ? 0 : route_cert_check_chain(pem, strlen(pem), now_s, chain > 0, err);
}

static int record_order_result(struct certificates *c, Orlop__EntryCertificate *e) {
    const struct state *s = &c->sched->state;
    struct acme_result *got = &c->order->got;
    struct site_times t = {0};
    struct err err = {0};
    if (!*got->refusal && check_issued_certificate(s, e->host, got->pem, &t, &err) < 0)
        snprintf(got->refusal, sizeof got->refusal, "the ACME server's certificate is unusable: %s",
                 err.text);
    e->refusal = got->refusal;
    if (*e->refusal) {
        log_warn("acme.refused", "host=%s next=\"`orlop why` shows the reason\"", e->host);
        e->retry_after_s = got->retry_after_s;
        if (c->order->ver != ingress_settings_version(s))
            return OP_DONE; /* the new settings are tried at once */
    } else {
        log_info("acme.given", "host=%s", e->host);
        e->pem = (ProtobufCBinaryData){strlen(got->pem), (uint8_t *) got->pem};
        e->from_unix_s = t.from_s;
        e->until_unix_s = t.until_s;
    }
    return propose_certificate(c, e, order_recorded);
}

static int record_renewal_time(struct certificates *c, Orlop__EntryCertificate *e) {
    char at[ROUTE_CERT_TIME_MAX];
    const Orlop__EntryCertificate *current = ingress_acme_certificate(&c->sched->state, e->host);
    if (*c->order->got.refusal)
        log_warn("acme.renewal_info", "host=%s err=\"request failed\" next=\"retry later\"",
                 e->host);
    if (!current || !(e->renew_unix_s = renewal_info_pick_renewal_time(current, &c->order->got)))
        return OP_DONE;
    log_info("acme.renewal_info", "host=%s renew=\"%s\"", e->host,
             route_cert_format_time(e->renew_unix_s, at));
    return propose_certificate(c, e, order_recorded);
}

/* FAULT is NULL if the result has arrived. */
static int finish_order(struct certificates *c, const char *fault) {
    struct certificate_order *o = c->order;
    struct acme_result *got = &o->got;
    Orlop__EntryCertificate e = ORLOP__ENTRY_CERTIFICATE__INIT;
    e.host = o->asked.host;
    e.server = o->asked.server;
    if (fault) snprintf(got->refusal, sizeof got->refusal, "%s", fault);
    got->pem[sizeof got->pem - 1] = got->refusal[sizeof got->refusal - 1] = 0;
    str_make_printable(got->refusal, "");
    if (got->retry_after_s > ACME_RETRY_AFTER_MAX_S) got->retry_after_s = ACME_RETRY_AFTER_MAX_S;
    int r = o->asked.renewal_info ? record_renewal_time(c, &e) : record_order_result(c, &e);
    renewal_info_schedule(&c->renewal, e.host, got, clock_mono_ms());
    return r;
}

/* --- an order in progress -------------------------------------------------------------------- */

/* The CA's request may reach any proxy. Proxies that are down or faulty are not awaited. */
static bool proxies_ready_for_challenge(const struct sched *s) {
    const Orlop__Routing *r = ingress_settings(&s->state)->routing;
    bool any = false;
    for (size_t i = 0; i < r->n_nodes; i++) {
        const struct node *n = state_node(&s->state, r->nodes[i]);
        const struct agents_proxy *p = n && n->up ? agents_proxy_of(s->agents, n->name) : NULL;
        bool knows = p && p->idx >= ingress_view_ver(&s->state);
        if (p && !knows && !*p->fault) return false;
        any |= knows;
    }
    return any;
}

static int poll_later(struct operation *op) {
    return op_delay(op, CERTIFICATES_BUSY_MS, poll_order);
}

static int publish_challenge_token(struct certificates *c) {
    const struct state *s = &c->sched->state;
    struct certificate_order *o = c->order;
    Orlop__EntryCertificate e = ORLOP__ENTRY_CERTIFICATE__INIT;
    e.host = o->asked.host;
    e.challenge_token = o->got.token;
    if (!str_eq(ingress_settings(s)->challenge_token, o->got.token))
        return propose_certificate(c, &e, poll_later);
    if (proxies_ready_for_challenge(c->sched)) {
        *o->got.token = 0;
        (void) send(o->client.control, "", 1,
                    MSG_NOSIGNAL | MSG_DONTWAIT); /* recv detects a helper exit */
    }
    return poll_later(&o->op);
}

static int poll_order(struct operation *op) {
    struct certificate_order *o = order_of(op);
    struct certificates *c = o->owner;
    ssize_t n = recv(o->client.control, &o->got, sizeof o->got, MSG_DONTWAIT);
    o->got.token[sizeof o->got.token - 1] = 0;
    if (n == sizeof o->got && !acme_is_token(o->got.token)) return finish_order(c, NULL);
    if (n != sizeof o->got && (n >= 0 || errno != EAGAIN))
        return finish_order(c, "orlop-fetch exited without a response");
    if (clock_mono_ms() > o->deadline_ms) return finish_order(c, "the ACME order timed out");
    return *o->got.token ? publish_challenge_token(c) : poll_later(op);
}

/* --- starting an order ----------------------------------------------------------------------- */

static struct certificate_order *new_order(struct certificates *c, const char *host) {
    static const struct op_kind kind = {.size = sizeof(struct certificate_order),
                                        .finish = end_order};
    struct certificate_order *o = c->order = op_new(c->sched, &kind, NULL);
    o->owner = c;
    o->ver = ingress_settings_version(&c->sched->state);
    snprintf(o->asked.host, sizeof o->asked.host, "%s", host);
    return o;
}

/* acme_settings_check has bounded the lengths. */
static void add_order_secrets(const Orlop__StoredRouting *m, struct acme_order *q) {
    snprintf(q->email, sizeof q->email, "%s", m->routing->acme_email);
    snprintf(q->eab_id, sizeof q->eab_id, "%s", m->routing->acme_eab_id);
    if (m->account_key.len) memcpy(q->account_key, m->account_key.data, m->account_key.len);
    if ((q->eab_key_len = m->eab_key.len)) memcpy(q->eab_key, m->eab_key.data, m->eab_key.len);
    if (!acme_settings_use_dns(m->routing, q->host)) return;
    snprintf(q->dns.provider, sizeof q->dns.provider, "%s", m->routing->acme_dns->provider);
    snprintf(q->dns.resolver, sizeof q->dns.resolver, "%s", m->routing->acme_dns->resolver);
    if (m->dns_credentials.len)
        memcpy(q->dns.credentials, m->dns_credentials.data, m->dns_credentials.len);
}

static int start_acme_helper_step(struct operation *op) {
    struct certificate_order *o = order_of(op);
    struct err err = {0};
    return spawn_acme_helper(o, &err) < 0 ? finish_order(o->owner, err.text) : poll_later(op);
}

static int self_sign(struct operation *op) {
    struct certificate_order *o = order_of(op);
    int r =
        route_cert_self_sign(o->asked.host, clock_unix_ms() / 1000, o->got.pem, sizeof o->got.pem);
    return r < 0 ? r : finish_order(o->owner, NULL);
}

static void begin_order(struct certificates *c, const char *host, bool renewal_info) {
    const Orlop__StoredRouting *m = ingress_settings(&c->sched->state);
    const Orlop__EntryCertificate *current = ingress_acme_certificate(&c->sched->state, host);
    struct certificate_order *o = new_order(c, host);
    struct acme_order *q = &o->asked;
    q->renewal_info = renewal_info;
    snprintf(q->server, sizeof q->server, "%s", m->routing->acme_server);
    snprintf(q->root, sizeof q->root, "%s", m->routing->acme_root);
    if (current) route_cert_acme_renewal_id(current->pem.data, current->pem.len, q->current_id);
    if (!renewal_info) add_order_secrets(m, q);
    o->deadline_ms = clock_mono_ms() + acme_timeout_ms(q);
    op_run(&o->op, start_acme_helper_step);
}

/* Returns true if R needed a self-signed certificate. It is stored without a server, so an ACME order stays due. */
static bool self_sign_if_needed(void *ctx, struct service *svc, const Orlop__Route *r) {
    struct certificates *c = ctx;
    if (!r->self_signed || !ingress_needs_certificate(svc, r)) return false;
    const char *host = ingress_certificate_host(svc, r);
    const Orlop__StoredCertificate *old = ingress_certificate(&c->sched->state, host);
    int64_t now_s = clock_unix_ms() / 1000;
    /* A CA's certificate is never replaced: it may only seem expired, to a leader with a wrong clock. */
    if (old && old->last->pem.len && (*old->last->server || old->last->until_unix_s > now_s))
        return false;
    op_run(&new_order(c, host)->op, self_sign);
    return true;
}

static void start_next_due_order(struct certificates *c) {
    const struct state *s = &c->sched->state;
    const char *check = renewal_info_next_due_host(&c->renewal, s, clock_mono_ms());
    if (routes_each(s, self_sign_if_needed, c)) return;
    const char *host = ingress_next_host_to_order(s, clock_unix_ms(), c->turn);
    if (host || check) begin_order(c, host ? host : check, !host);
}

/* With many hosts, waiting for the next tick would add a second to each order. */
static int start_next_order_step(struct operation *op) {
    struct certificates *c = order_of(op)->owner;
    c->order = NULL;
    certificates_tick(c, op->sched);
    return OP_DONE;
}

static int order_recorded(struct operation *op) {
    return op_delay(op, CERTIFICATES_BUSY_MS, start_next_order_step);
}

void certificates_tick(struct certificates *c, struct sched *s) {
    c->sched = s;
    if (!s->ready)
        renewal_info_reset(&c->renewal);
    else if (!c->order && proxies_ready_for_challenge(s))
        start_next_due_order(c);
}

void certificates_close(struct certificates *c) {
    renewal_info_reset(&c->renewal);
}
