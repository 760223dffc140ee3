// SPDX-License-Identifier: Apache-2.0
#include "agent/store/proxy.h"

#include <arpa/inet.h>
#include <stdio.h>

#include "proto/base/str.h"

static void parse_ranges(const char *const *texts, size_t n, struct astore_ranges *ret) {
    for (size_t i = 0; i < n && i < ROUTE_LIST_MAX; i++)
        if (cidr_parse(texts[i], &ret->v[ret->n])) ret->n++;
}

void astore_proxy_from_pb(struct astore_proxy *p, const Orlop__ViewProxy *m) {
    *p = (struct astore_proxy){0};
    if (!m) return;
    p->draining = m->draining;
    p->http_port = m->http_port;
    p->https_port = m->https_port;
    snprintf(p->thumbprint, sizeof p->thumbprint, "%s", m->thumbprint);
    snprintf(p->challenge_token, sizeof p->challenge_token, "%s", m->challenge_token);
    parse_ranges(m->trusted_proxies, m->n_trusted_proxies, &p->trusted_proxies);
    parse_ranges(m->proxy_protocol, m->n_proxy_protocol, &p->proxy_protocol);
}

static const char **format_ranges(const struct astore_ranges *r, const char **list,
                                  char texts[][ROUTE_RANGE_MAX]) {
    for (size_t i = 0; i < r->n; i++) {
        char ip[INET6_ADDRSTRLEN] = "";
        (void) inet_ntop(r->v[i].v6 ? AF_INET6 : AF_INET, r->v[i].bytes, ip, sizeof ip);
        snprintf(texts[i], ROUTE_RANGE_MAX, "%s/%u", ip, r->v[i].prefix_len);
        list[i] = texts[i];
    }
    return list;
}

Orlop__ViewProxy *astore_proxy_to_pb(const struct astore_proxy *p,
                                     struct astore_proxy_message *storage) {
    Orlop__ViewProxy *m = &storage->m;
    if (!p->http_port) return NULL;
    orlop__view_proxy__init(m);
    m->draining = p->draining;
    m->http_port = p->http_port;
    m->https_port = p->https_port;
    m->thumbprint = p->thumbprint;
    m->challenge_token = p->challenge_token;
    m->n_trusted_proxies = p->trusted_proxies.n;
    m->trusted_proxies = format_ranges(&p->trusted_proxies, storage->lists[0], storage->texts[0]);
    m->n_proxy_protocol = p->proxy_protocol.n;
    m->proxy_protocol = format_ranges(&p->proxy_protocol, storage->lists[1], storage->texts[1]);
    return m;
}

static bool ranges_equal(const struct astore_ranges *a, const struct astore_ranges *b) {
    return a->n == b->n && memcmp(a->v, b->v, a->n * sizeof *a->v) == 0;
}

bool astore_proxy_equal(const struct astore_proxy *a, const struct astore_proxy *b) {
    return a->http_port == b->http_port && a->https_port == b->https_port &&
           a->draining == b->draining && str_eq(a->thumbprint, b->thumbprint) &&
           str_eq(a->challenge_token, b->challenge_token) &&
           ranges_equal(&a->trusted_proxies, &b->trusted_proxies) &&
           ranges_equal(&a->proxy_protocol, &b->proxy_protocol);
}
