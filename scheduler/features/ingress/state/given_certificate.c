// SPDX-License-Identifier: Apache-2.0
#include "given_certificate.h"

#include <errno.h>

#include "ingress_config.h"
#include "proto/base/clock.h"
#include "proto/identity/route_cert.h"
#include "routes.h"

/* The certificates that a host has now. */
struct current_certificates {
    const char *host;
    const ProtobufCBinaryData *next;
    int64_t now_s;
    bool unchanged;  /* a current certificate equals NEXT */
    bool working;    /* one is valid and complete */
    bool has_issuer; /* a working one includes its issuer */
};

static bool inspect_current_certificate(void *ctx, struct service *svc, const Orlop__Route *r) {
    struct current_certificates *c = ctx;
    if (r->plain || !str_eq(r->host, c->host)) return false;
    const Orlop__Content *given = spec_secret(svc->app->spec, r->certificate);
    const Orlop__StoredCertificate *issued = ingress_certificate(svc->app->state, r->host);
    const ProtobufCBinaryData *pem = given ? &given->data : issued ? &issued->last->pem : NULL;
    if (!pem || !pem->len) return false;
    c->unchanged = pem->len == c->next->len && memcmp(pem->data, c->next->data, pem->len) == 0;
    if (c->unchanged || c->working) return c->unchanged;
    int chain = route_cert_check_chain(pem->data, pem->len, c->now_s, false, NULL);
    c->working = chain >= 0;
    c->has_issuer = chain > 0;
    return false;
}

static int check_new_chain(const struct state *s, const char *host, const ProtobufCBinaryData *pem,
                           struct err *why) {
    struct current_certificates c = {.host = host, .next = pem, .now_s = clock_unix_ms() / 1000};
    struct site_times times;
    struct err defect = {0};
    int e = route_cert_inspect(pem->data, pem->len, host, &times, why);
    if (e < 0 || routes_each(s, inspect_current_certificate, &c)) return e;
    e = route_cert_check_chain(pem->data, pem->len, c.now_s, c.has_issuer, &defect);
    if (e == -EBADMSG) return err_say(why, -EINVAL, "%s", defect.text);
    if (e >= 0 || !c.working) return 0;
    return err_say(why, e, "%s; the current certificate stays in use", defect.text);
}

static int admit_route_certificate(const struct state *s, const struct spec *p,
                                   const Orlop__Route *r, struct err *why) {
    ProtobufCBinaryData both;
    struct site_times times;
    struct arena a;
    const Orlop__Content *chain = spec_secret(p, r->certificate);
    const char *secret = r->certificate;
    arena_init(&a, SPEC_BUDGET_BYTES);
    int e = routes_pem_from_secrets(p, r, &a, &both, why);
    if (!e && chain) e = check_new_chain(s, r->host, &chain->data, why);
    if (!e && both.len) {
        e = route_cert_validate_and_normalize(both.data, both.len, r->host, &times, NULL, why);
        if (e < 0 && route_cert_check_key(both.data, both.len, NULL) < 0) secret = r->key;
    }
    if (both.len) explicit_bzero(both.data, both.len);
    arena_fini(&a);
    return e < 0 && e != -ENOMEM ? err_wrap(why, e, "secret %.60s", secret) : e;
}

int given_certificate_admit(const struct state *s, const struct spec *p, struct err *why) {
    for (size_t i = 0; i < p->app->n_services; i++) {
        const Orlop__Service *d = p->app->services[i];
        for (size_t k = 0; k < d->n_routes; k++) {
            int e =
                *d->routes[k]->certificate ? admit_route_certificate(s, p, d->routes[k], why) : 0;
            if (e < 0) return err_wrap(why, e, "service %s", d->name);
        }
    }
    return 0;
}
