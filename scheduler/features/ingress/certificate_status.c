// SPDX-License-Identifier: Apache-2.0
#include "certificate_status.h"

#include "proto/base/clock.h"
#include "proto/identity/route_cert.h"
#include "state/acme_settings.h"
#include "state/ingress_config.h"

enum { EXPIRY_WARNING_S = 14 * 86400 };

/* Chains of several certificates are checked only at admission: parsing them for every status would let a tenant slow
 * the leader. */
static bool is_single_certificate(const ProtobufCBinaryData *pem) {
    static const char begin[] = "-----BEGIN CERTIFICATE";
    const uint8_t *first = memmem(pem->data, pem->len, begin, strlen(begin));
    return first &&
           !memmem(first + 1, (size_t) (pem->data + pem->len - first - 1), begin, strlen(begin));
}

static char *describe_user_cert_problem(struct describe *d, const struct service *svc,
                                        Orlop__RouteInfo *m) {
    char at[ROUTE_CERT_TIME_MAX];
    struct site_times t;
    struct err why = {0};
    int64_t now_s = clock_unix_ms() / 1000;
    const Orlop__Content *c = spec_secret(svc->app->spec, m->route->certificate);
    m->certificate = "given";
    if (!c || route_cert_inspect(c->data.data, c->data.len, m->route->host, &t, &why) < 0)
        return describe_printf(d, "its certificate cannot be read: %s", why.text);
    m->expires_unix_s = t.until_s;
    if (t.from_s > now_s)
        return describe_printf(d, "its certificate is not valid before %s",
                               route_cert_format_time(t.from_s, at));
    if (t.until_s > now_s && is_single_certificate(&c->data) &&
        route_cert_check_chain(c->data.data, c->data.len, now_s, false, &why) < 0)
        return describe_printf(d, "secret %s: %s", c->name, why.text);
    if (t.until_s > now_s + EXPIRY_WARNING_S) return NULL;
    return describe_printf(d,
                           "its certificate %s %s: put a new one into secret %s, then `orlop up`",
                           t.until_s > now_s ? "expires" : "has expired",
                           route_cert_format_time(t.until_s, at), c->name);
}

/* Why HOST gets no certificate now, or NULL. */
static const char *describe_acme_order_blocker(struct describe *d, const char *host) {
    char next[ROUTE_CERT_TIME_MAX];
    const Orlop__Routing *settings = ingress_settings(d->s)->routing;
    const Orlop__StoredCertificate *c = ingress_certificate(d->s, host);
    if (!*settings->acme_server)
        return "no ACME server is configured; run `orlop route set --acme letsencrypt`, or set the "
               "route's `certificate`";
    if (!acme_settings_can_order(settings, host))
        return "a wildcard needs the DNS challenge; run `orlop route set --dns PROVIDER`, or set "
               "the route's `certificate`";
    if (!c || !c->refusals) return NULL;
    return describe_printf(
        d, "the last ACME order failed: %s; next attempt at %s, or run `orlop route retry`",
        c->last->refusal,
        route_cert_format_time(ingress_certificate_due_ms(d->s, host) / 1000, next));
}

static char *describe_acme_cert_problem(struct describe *d, const char *host, Orlop__RouteInfo *m) {
    static const char acme[] = "acme", self_signed[] = "self-signed", none[] = "none";
    char at[ROUTE_CERT_TIME_MAX];
    const Orlop__StoredCertificate *c = ingress_certificate(d->s, host);
    const char *state = "it has no certificate", *obstacle = describe_acme_order_blocker(d, host);
    m->certificate = none;
    if (c && c->last->pem.len) {
        m->expires_unix_s = c->last->until_unix_s;
        m->certificate = *c->last->server ? acme : self_signed;
        state = "its certificate is self-signed";
    }
    /* Labels without TLS settings describe a working HTTP route. */
    if (m->route->self_signed && m->route->http == ORLOP__ROUTE__HTTP__SERVE &&
        m->certificate != acme && !*ingress_settings(d->s)->routing->acme_server)
        return NULL;
    if (m->certificate == acme) {
        bool valid = m->expires_unix_s > clock_unix_ms() / 1000;
        if (valid && !obstacle) return NULL;
        state = describe_printf(d, "its certificate %s %s", valid ? "expires" : "has expired",
                                route_cert_format_time(m->expires_unix_s, at));
    }
    if (!state) return NULL;
    return obstacle ? describe_printf(d, "%s, and %s", state, obstacle)
                    : describe_printf(d, "%s: requesting one from the ACME server", state);
}

char *certificate_status(struct describe *d, const struct service *svc, Orlop__RouteInfo *m) {
    if (m->route->plain) return NULL;
    if (*m->route->certificate) return describe_user_cert_problem(d, svc, m);
    const char *host = svc ? ingress_certificate_host(svc, m->route) : m->route->host;
    return describe_acme_cert_problem(d, host, m);
}
