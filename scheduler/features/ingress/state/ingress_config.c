// SPDX-License-Identifier: Apache-2.0
#include "ingress_config.h"

#include <errno.h>
#include <stdio.h>

#include "acme_settings.h"
#include "own_hosts.h"
#include "proto/base/backoff.h"
#include "proto/base/mem.h"
#include "proto/identity/route_cert.h"
#include "proto/ipc/acme.h"
#include "proto/validate/route_options.h"
#include "routes.h"
#include "scheduler/state/changes.h"
#include "scheduler/state/previews.h"
#include "scheduler/state/rows.h"

enum { ROUTING_BUDGET = 1 << 20, ROUTING_TEXT_MAX = 1024 };
constexpr int64_t ROUTING_LAST_S = 253402300799; /* end of 9999, the last X.509 time */

struct routing {
    Orlop__StoredRouting *m;
    uint64_t ver, view_ver;
    struct map certificates; /* host -> Orlop__StoredCertificate (rows.h), the oldest first */
};

/* --- settings -------------------------------------------------------------------------------- */

const Orlop__StoredRouting *ingress_settings(const struct state *s) {
    static Orlop__Routing usual = {PROTOBUF_C_MESSAGE_INIT(&orlop__routing__descriptor),
                                   .http_port = ROUTE_HTTP_PORT,
                                   .https_port = ROUTE_HTTPS_PORT,
                                   .acme_server = "",
                                   .acme_root = "",
                                   .acme_eab_id = "",
                                   .acme_email = "",
                                   .api_host = "",
                                   .webhook_host = "",
                                   .sandbox_hosts = ""};
    static const Orlop__StoredRouting unsaid = {
        PROTOBUF_C_MESSAGE_INIT(&orlop__stored_routing__descriptor), .routing = &usual,
        .thumbprint = "", .challenge_token = ""};
    return s->routing ? s->routing->m : &unsaid;
}

uint64_t ingress_settings_version(const struct state *s) {
    return s->routing ? s->routing->ver : 0;
}

uint64_t ingress_view_ver(const struct state *s) {
    return s->routing ? s->routing->view_ver : 0;
}

bool ingress_is_proxy(const struct state *s, const char *node) {
    const Orlop__Routing *r = ingress_settings(s)->routing;
    for (size_t i = 0; i < r->n_nodes; i++)
        if (str_eq(r->nodes[i], node)) return true;
    return false;
}

static int check_settings(const Orlop__StoredRouting *m, struct err *why) {
    const Orlop__Routing *r = m->routing;
    if (!r) return err_say(why, -EINVAL, "the request has no settings");
    if (r->n_nodes > ROUTE_NODES_MAX)
        return err_say(why, -EINVAL, "at most %d nodes run a proxy", ROUTE_NODES_MAX);
    if (r->http_port > UINT16_MAX || r->https_port > UINT16_MAX ||
        (r->http_port ? r->http_port : ROUTE_HTTP_PORT) ==
            (r->https_port ? r->https_port : ROUTE_HTTPS_PORT))
        return err_say(why, -EINVAL, "HTTP and HTTPS need a port each, from 1 to 65535");
    int e = route_check_ip_ranges(r->trusted_proxies, r->n_trusted_proxies, why);
    if (!e) e = route_check_ip_ranges(r->proxy_protocol, r->n_proxy_protocol, why);
    if (!e) e = own_hosts_check(r, why);
    return e ? e : acme_settings_check(m, why);
}

static int check_requested_settings(const struct state *s, const Orlop__StoredRouting *m,
                                    struct err *why) {
    int e = check_settings(m, why);
    for (size_t i = 0; !e && i < m->routing->n_nodes; i++) {
        const char *node = m->routing->nodes[i];
        if (!state_node(s, node) && !ingress_is_proxy(s, node))
            e = err_say(why, -ENOENT, "there is no node %.64s", node);
        for (size_t k = 0; !e && k < i; k++)
            if (str_eq(node, m->routing->nodes[k]))
                e = err_say(why, -EINVAL, "node %s is named twice", node);
    }
    return e ? e : own_hosts_check_unused(s, m->routing, why);
}

int ingress_admit_settings(const struct state *s, const Orlop__RouteSetRequest *r,
                           struct err *why) {
    const Orlop__StoredRouting m = acme_settings_merge(ingress_settings(s), r);
    if (r->wanted) pb_forget_unknown(&r->wanted->base);
    int e = check_requested_settings(s, &m, why);
    if (!e) e = own_hosts_admit(s, m.routing, why);
    if (e < 0 || !*m.routing->acme_root) return e;
    e = route_cert_check_root(m.routing->acme_root, why);
    return e < 0 ? err_wrap(why, e, "root certificate of the ACME server") : 0;
}

static int store_settings(struct state *s, const Orlop__StoredRouting *m, struct err *why) {
    void *row;
    int e = row_new(&m->base, ROUTING_BUDGET, "the settings of routes", &row, why);
    if (e < 0) return e;
    if (!s->routing && !(s->routing = mem_zalloc(sizeof *s->routing))) {
        row_free(row);
        return -ENOMEM;
    }
    row_free(s->routing->m);
    Orlop__StoredRouting *own = s->routing->m = row;
    if (!own->routing->http_port) own->routing->http_port = ROUTE_HTTP_PORT;
    if (!own->routing->https_port) own->routing->https_port = ROUTE_HTTPS_PORT;
    s->routing->view_ver = s->applied_idx;
    return 0;
}

static bool removes_route_node(const struct state *s, const Orlop__Routing *wanted) {
    size_t kept = 0;
    for (size_t i = 0; i < wanted->n_nodes; i++) kept += ingress_is_proxy(s, wanted->nodes[i]);
    return kept < ingress_settings(s)->routing->n_nodes;
}

int apply__route_set(struct state *s, const Orlop__RouteSetRequest *r, struct err *why) {
    Orlop__StoredRouting m = acme_settings_merge(ingress_settings(s), r);
    char nodes[ERR_TEXT_MAX], text[ROUTING_TEXT_MAX];
    void *value;
    int e = check_requested_settings(s, &m, why);
    if (!e && s->rules >= RULES_ROUTE_REMOVALS && removes_route_node(s, m.routing))
        m.node_removed_unix_ms = s->now_ms;
    if (!e) e = store_settings(s, &m, why);
    if (e < 0) return e;
    s->routing->ver = s->applied_idx;
    for (size_t i = 0; map_next(&s->routing->certificates, &i, NULL, &value);)
        ((Orlop__StoredCertificate *) value)->refusals = 0; /* the cause may be fixed */
    routes_mark_services_changed(s, NULL);
    str_join(r->wanted->nodes, r->wanted->n_nodes, nodes, sizeof nodes);
    snprintf(text, sizeof text, "proxies on %s; ACME server: %.200s", *nodes ? nodes : "no node",
             *r->wanted->acme_server ? r->wanted->acme_server : "none");
    state__emit(s, CHANGE_ROUTING, NULL, NULL, NULL, text);
    return 0;
}

/* --- certificates ---------------------------------------------------------------------------- */

const Orlop__StoredCertificate *ingress_certificate(const struct state *s, const char *host) {
    return s->routing ? map_get(&s->routing->certificates, host) : NULL;
}

const Orlop__EntryCertificate *ingress_acme_certificate(const struct state *s, const char *host) {
    const Orlop__StoredCertificate *c = ingress_certificate(s, host);
    const char *server = ingress_settings(s)->routing->acme_server;
    return c && c->last->pem.len && *server && str_eq(c->last->server, server) ? c->last : NULL;
}

/* A certificate for each preview would soon reach the CA's rate limit. Only the DNS challenge can give a wildcard. */
const char *ingress_certificate_host(const struct service *svc, const Orlop__Route *r) {
    const struct state *s = svc->app->state;
    const Orlop__Preview *preview = state_preview(s, svc->app->name);
    const Orlop__PreviewSettings *m = preview ? state_preview_settings(s, preview->original) : NULL;
    const bool is_covered = m && route_matches_pattern(r->host, m->hosts) &&
                            acme_settings_use_dns(ingress_settings(s)->routing, m->domain);
    return is_covered ? m->hosts : r->host;
}

bool ingress_needs_certificate(const struct service *svc, const Orlop__Route *r) {
    return !r->plain && !*r->certificate &&
           routes_tenant_may_use_host(svc->app->state, svc->app->spec->app->tenant, r->host);
}

int64_t ingress_certificate_due_ms(const struct state *s, const char *host) {
    const Orlop__StoredCertificate *c = ingress_certificate(s, host);
    if (c && c->refusals) {
        int64_t ours_ms = backoff_nth(c->refusals - 1, INGRESS_PAUSE_MS, INGRESS_PAUSE_MAX_MS);
        int64_t servers_ms = (int64_t) c->last->retry_after_s * 1000;
        return c->refused_unix_ms + (servers_ms > ours_ms ? servers_ms : ours_ms);
    }
    const Orlop__EntryCertificate *last = ingress_acme_certificate(s, host);
    if (!last) return 0;
    if (last->renew_unix_s) return last->renew_unix_s * 1000;
    return last->until_unix_s * 1000 - (last->until_unix_s - last->from_unix_s) * 1000 / 3;
}

struct most_due {
    const struct state *s;
    int64_t now_ms;
    const char *turn, *tenant, *host;
    int64_t ms; /* when HOST became due */
};

/* A tenant can add any number of hosts and must not starve others. Hosts without a tenant come
 * first; tenants follow round-robin by name. */
static int compare_tenants_round_robin(const char *turn, const char *a, const char *b) {
    if (!*a || !*b) return !*b - !*a;
    int had = (strcmp(a, turn) <= 0) - (strcmp(b, turn) <= 0);
    return had ? had : strcmp(a, b);
}

static bool select_if_more_urgent(void *ctx, struct service *svc, const Orlop__Route *r) {
    struct most_due *d = ctx;
    const char *tenant = svc->app->spec->app->tenant;
    const char *host = ingress_certificate_host(svc, r);
    if (!ingress_needs_certificate(svc, r) ||
        !acme_settings_can_order(ingress_settings(d->s)->routing, host))
        return false;
    int64_t ms = ingress_certificate_due_ms(d->s, host);
    if (!ms && *tenant) ms = d->now_ms; /* renewals precede a tenant's new hosts */
    int order = d->host ? compare_tenants_round_robin(d->turn, tenant, d->tenant) : -1;
    if (ms > d->now_ms || order > 0 || (!order && ms >= d->ms)) return false;
    d->tenant = tenant;
    d->host = host;
    d->ms = ms;
    return false;
}

const char *ingress_next_host_to_order(const struct state *s, int64_t now_ms,
                                       char turn[static TENANT_NAME_MAX]) {
    struct most_due d = {.s = s, .now_ms = now_ms, .turn = turn, .tenant = ""};
    const Orlop__Routing *settings = ingress_settings(s)->routing;
    if (!*settings->acme_server) return NULL;
    for (enum own_route kind = 0; kind < OWN_ROUTES; kind++) {
        const char *host = own_host(settings, kind);
        if (*host && ingress_certificate_due_ms(s, host) <= now_ms) return host;
    }
    (void) routes_each(s, select_if_more_urgent, &d);
    if (*d.tenant) snprintf(turn, TENANT_NAME_MAX, "%s", d.tenant);
    return d.host;
}

static void free_certificate(void *row) {
    Orlop__StoredCertificate *c = row;
    if (c && c->last->pem.len) explicit_bzero(c->last->pem.data, c->last->pem.len);
    row_free(c);
}

static int check_certificate(const Orlop__EntryCertificate *e, struct err *why) {
    if (!e || e->pem.len > ROUTE_PEM_MAX || strlen(e->server) >= ACME_URL_MAX ||
        strlen(e->refusal) >= ACME_REFUSAL_MAX || e->from_unix_s < 0 ||
        e->from_unix_s > e->until_unix_s || e->until_unix_s > ROUTING_LAST_S ||
        e->renew_unix_s < 0 || e->renew_unix_s > ROUTING_LAST_S ||
        (*e->challenge_token && !acme_is_token(e->challenge_token)))
        return err_say(why, -EINVAL, "a certificate is damaged");
    return route_check_host_pattern(e->host, why);
}

static int store_certificate(struct routing *r, const Orlop__StoredCertificate *m,
                             struct err *why) {
    void *row;
    int e = row_new(&m->base, ROUTING_BUDGET, "a certificate", &row, why);
    if (e < 0) return e;
    const Orlop__StoredCertificate *c = row; /* M may borrow from the row that is freed next */
    free_certificate(map_del(&r->certificates, c->last->host));
    e = map_set(&r->certificates, c->last->host, row);
    if (e < 0) free_certificate(row);
    return e;
}

/* Returns true, which stops the iteration, if memory runs out. */
static bool collect_host(void *hosts, struct service *svc, const Orlop__Route *r) {
    return map_set(hosts, ingress_certificate_host(svc, r), svc) < 0;
}

/* The certificate limit exceeds the route limit, so a full table has an unused entry. */
static int drop_unused_certificate(struct state *s) {
    struct map hosts = {0};
    const char *host;
    bool failed = routes_each(s, collect_host, &hosts);
    for (size_t i = 0; !failed && map_next(&s->routing->certificates, &i, &host, NULL);) {
        if (map_get(&hosts, host) || own_hosts_include(s->routing->m->routing, host)) continue;
        free_certificate(map_del(&s->routing->certificates, host));
        break;
    }
    map_fini(&hosts);
    return failed ? -ENOMEM : 0;
}

static bool emit_certificate_event(void *ctx, struct service *svc, const Orlop__Route *r) {
    const Orlop__EntryCertificate *e = ctx;
    char text[ROUTING_TEXT_MAX];
    if (!str_eq(ingress_certificate_host(svc, r), e->host) || r->plain || *r->certificate)
        return false;
    snprintf(text, sizeof text, "%s: %s", e->host,
             !e->pem.len  ? e->refusal
             : *e->server ? "given"
                          : "self-signed");
    state__emit(svc->app->state, CHANGE_CERTIFICATE, svc->app, svc, NULL, text);
    return true;
}

static int set_challenge_token(struct state *s, const char *token, struct err *why) {
    Orlop__StoredRouting m = *s->routing->m;
    m.challenge_token = token;
    return store_settings(s, &m, why);
}

int apply__certificate(struct state *s, const Orlop__EntryCertificate *e, struct err *why) {
    if (!s->routing) return err_say(why, -ECANCELED, "no ACME server is configured");
    int r = check_certificate(e, why);
    if (r < 0) return r;
    if (*e->challenge_token) return set_challenge_token(s, e->challenge_token, why);
    const Orlop__StoredCertificate *old = ingress_certificate(s, e->host);
    if (e->renew_unix_s) {
        if (old) old->last->renew_unix_s = e->renew_unix_s;
        return 0;
    }
    Orlop__StoredCertificate m = ORLOP__STORED_CERTIFICATE__INIT;
    Orlop__EntryCertificate last = !e->pem.len && old ? *old->last : *e;
    m.last = &last;
    if (!e->pem.len) { /* the previous certificate stays in use */
        last.refusal = e->refusal;
        last.retry_after_s = e->retry_after_s;
        m.refusals = old ? old->refusals + 1 : 1;
        m.refused_unix_ms = s->now_ms;
    }
    if (!old && map_len(&s->routing->certificates) >= routes_max(s) + INGRESS_SPARE_CERTIFICATES)
        r = drop_unused_certificate(s);
    if (!r) r = store_certificate(s->routing, &m, why);
    if (r < 0) return r;
    if (e->pem.len) routes_mark_services_changed(s, e->host);
    if (e->pem.len && own_hosts_include(s->routing->m->routing, e->host))
        s->routing->view_ver = s->applied_idx;
    (void) routes_each(s, emit_certificate_event, (void *) (uintptr_t) e);
    return 0;
}

/* --- snapshots ------------------------------------------------------------------------------- */

int ingress_save_state(struct arena *a, const struct state *s, Orlop__Snapshot *out) {
    if (!s->routing) return 0;
    out->routing = s->routing->m;
    out->certificates = rows_list(a, &s->routing->certificates, &out->n_certificates);
    return out->certificates ? 0 : -ENOMEM;
}

int ingress_load_state(struct state *s, const Orlop__Snapshot *m, struct err *why) {
    if (!m->routing) return 0;
    int e = check_settings(m->routing, why);
    if (!e) e = store_settings(s, m->routing, why);
    if (!e) s->routing->ver = s->applied_idx;
    for (size_t i = 0; !e && i < m->n_certificates; i++) {
        const Orlop__StoredCertificate *c = m->certificates[i];
        bool timely = c->refused_unix_ms >= 0 && c->refused_unix_ms <= ROUTING_LAST_S * 1000;
        e = check_certificate(timely ? c->last : NULL, why);
        if (!e) e = store_certificate(s->routing, c, why);
    }
    return e < 0 && e != -ENOMEM ? err_wrap(why, -EBADMSG, "ingress settings") : e;
}

int ingress_clamp_times(struct state *s) {
    map_each_while (s->routing, Orlop__StoredCertificate, c, &s->routing->certificates)
        if (c->refused_unix_ms > s->now_ms) c->refused_unix_ms = s->now_ms;
    return 0;
}

void ingress_fini(struct state *s) {
    if (!s->routing) return;
    rows_fini(&s->routing->certificates, free_certificate);
    row_free(s->routing->m);
    mem_free(steal_ptr(&s->routing));
}
