// SPDX-License-Identifier: Apache-2.0
#include "certificates.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <sys/socket.h>

#include "proto/base/clock.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/identity/route_cert.h"
#include "proto/ipc/acme.h"
#include "proto/model/state_version.h"
#include "proto/platform/helper.h"
#include "scheduler/features/ingress/state/ingress_config.h"
#include "scheduler/session/agents.h"

enum { CERTIFICATES_BUSY_MS = 100 };

struct certificate_order {
    struct acme_order asked;
    struct acme_result got;
    uint64_t ver; /* of the settings that it is by */
    int64_t deadline_ms;
    struct helper client;
};

static void end_order(struct certificates *c) {
    struct certificate_order *o = steal_ptr(&c->order);
    if (!o) return;
    (void) helper_stop(&o->client, SIGKILL);
    explicit_bzero(o, sizeof *o);
    mem_free(o);
}

static int spawn_client(struct certificate_order *o, struct err *err) {
    int r = helper_start(&o->client, (const char *[]){"orlop-fetch", "acme", NULL}, -1, err);
    if (!r && send(o->client.control, &o->asked, sizeof o->asked, MSG_NOSIGNAL | MSG_DONTWAIT) < 0)
        r = err_set(err, -errno, "cannot start orlop-fetch");
    return r;
}

static void certificate_proposed(void *ctx, int status, uint64_t idx) {
    struct certificates *c = ctx;
    (void) status; /* what is still due is found again */
    (void) idx;
    c->proposing = false;
}

/* The client has read what strangers sent, and is believed no more than they are. */
static void take_result(struct certificate_order *o, Orlop__EntryCertificate *e) {
    struct acme_result *got = &o->got;
    struct site_times t;
    struct err err = {0};
    got->pem[sizeof got->pem - 1] = got->refusal[sizeof got->refusal - 1] = 0;
    str_make_printable(got->refusal, "");
    e->refusal = got->refusal;
    if (*got->refusal) return;
    int r = route_cert_read(got->pem, strlen(got->pem), o->asked.host, &t, NULL, &err);
    /* One that is to be renewed at once would be ordered without end. */
    if (!r && (t.from_s < 0 || t.from_s > t.until_s ||
               t.until_s - (t.until_s - t.from_s) / 3 <= clock_unix_ms() / 1000))
        r = err_say(&err, -EINVAL, "most of its validity period has passed; check the clocks");
    if (r < 0) {
        snprintf(got->refusal, sizeof got->refusal, "the ACME server's certificate is unusable: %s",
                 err.text);
        return;
    }
    e->pem = (ProtobufCBinaryData){strlen(got->pem), (uint8_t *) got->pem};
    e->from_unix_s = t.from_s;
    e->until_unix_s = t.until_s;
}

/* FAULT: NULL, its result has come. */
static void finish_order(struct certificates *c, const char *fault) {
    struct certificate_order *o = c->order;
    Orlop__EntryCertificate e = ORLOP__ENTRY_CERTIFICATE__INIT;
    e.host = o->asked.host;
    e.server = o->asked.server;
    if (fault) snprintf(o->got.refusal, sizeof o->got.refusal, "%s", fault);
    take_result(o, &e);
    if (e.pem.len)
        log_info("acme.given", "host=%s", e.host);
    else
        log_warn("acme.refused", "host=%s next=\"`orlop why` shows the reason\"", e.host);
    /* A refusal of what people have changed meanwhile would keep the next try waiting. */
    if (e.pem.len || o->ver == ingress_ver(&c->sched->state))
        c->proposing = sched_propose_one(c->sched, ORLOP__ENTRY__WHAT_CERTIFICATE, &e,
                                         certificate_proposed, c) == 0;
    end_order(c);
}

static void look_at_order(struct certificates *c) {
    struct certificate_order *o = c->order;
    ssize_t n = recv(o->client.control, &o->got, sizeof o->got, MSG_DONTWAIT);
    if (n == sizeof o->got)
        finish_order(c, NULL);
    else if (n >= 0 || errno != EAGAIN)
        finish_order(c, "orlop-fetch exited without a response");
    else if (clock_mono_ms() > o->deadline_ms)
        finish_order(c, "the ACME order timed out after 3 minutes");
}

static void begin_order(struct certificates *c, const char *host) {
    const Orlop__StoredRouting *m = ingress_settings(&c->sched->state);
    struct certificate_order *o = c->order = mem_zalloc(sizeof *o);
    struct err err = {0};
    if (!o) return;
    struct acme_order *q = &o->asked;
    o->ver = ingress_ver(&c->sched->state);
    o->deadline_ms = clock_mono_ms() + ACME_ORDER_MS;
    snprintf(q->server, sizeof q->server, "%s", m->routing->acme_server);
    snprintf(q->root, sizeof q->root, "%s", m->routing->acme_root);
    snprintf(q->email, sizeof q->email, "%s", m->routing->acme_email);
    snprintf(q->host, sizeof q->host, "%s", host);
    if (m->account_key.len) memcpy(q->account_key, m->account_key.data, m->account_key.len);
    if (spawn_client(o, &err) < 0) finish_order(c, err.text);
}

/* The server's question may come to any of them. One that has a fault, or is down, is not waited for. */
static bool proxies_can_answer(const struct sched *s) {
    const Orlop__Routing *r = ingress_settings(&s->state)->routing;
    bool any = false;
    for (size_t i = 0; i < r->n_nodes; i++) {
        const struct node *n = state_node(&s->state, r->nodes[i]);
        const struct agents_proxy *p = n && n->up ? agents_proxy_of(s->agents, n->name) : NULL;
        bool knows = p && p->idx >= ingress_ver(&s->state);
        if (p && !knows && !*p->fault && n->inventory->rules >= RULES_ROUTES) return false;
        any |= knows;
    }
    return any;
}

static void poll_orders(void *ctx) {
    struct certificates *c = ctx;
    const struct sched *s = c->sched;
    if (!s->ready) end_order(c);
    if (c->order) {
        look_at_order(c);
    } else if (s->ready && !c->proposing && proxies_can_answer(s)) {
        const char *host = ingress_next_due(&s->state, clock_unix_ms(), c->turn);
        if (host) begin_order(c, host);
    }
    if (c->order || c->proposing)
        timer_start(&c->timer, s->loop, CERTIFICATES_BUSY_MS, poll_orders, c);
}

void certificates_tick(struct certificates *c, struct sched *s) {
    c->sched = s;
    poll_orders(c);
}

void certificates_close(struct certificates *c) {
    end_order(c);
    timer_stop(&c->timer);
}
