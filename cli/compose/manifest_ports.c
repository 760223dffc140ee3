// SPDX-License-Identifier: Apache-2.0
/* Converts `ports` and `expose`, and detects host port conflicts. */
#include <string.h>

#include "manifest.h"
#include "network_options.h"

enum { SPARE_PORTS = 64 }; /* of a range: so far a service can be scaled without the file */

/* Whether a port of the one address is one of the other, too: "" is every one, "0.0.0.0" and "::"
 * those of a family. */
static bool meet(const char *a, const char *b) {
    if (!*a || !*b || str_eq(a, b)) return true;
    bool six = strchr(a, ':');
    const char *any = six ? "::" : "0.0.0.0";
    return six == (strchr(b, ':') != NULL) && (str_eq(a, any) || str_eq(b, any));
}

/* Ports of one app on the host: no two may meet. */
static void claim(struct cf_manifest *m, const struct cf_node *at, const char *protocol,
                  const char *ip, uint32_t port) {
    struct compose_project *c = m->c;
    const char *key = cf_printf(c, "%s/%u", protocol, port);
    struct cf_node *holders = cf_get(m->published, key);
    if (!holders) {
        holders = cf_new(c, CF_SEQ, at);
        cf_put(c, m->published, key, holders);
    }
    for (uint32_t i = 0; i < holders->n; i++) {
        if (!meet(holders->items[i]->s, ip)) continue;
        cf_issue(c, at, "port-conflict", "port %u/%s of the host is published twice (line %u)",
                 port, protocol, holders->items[i]->line);
        return;
    }
    cf_push(c, holders, cf_new_str(c, ip, at));
}

/* Of the words the schema says which are done; in permissive mode a port with others is left out.
 */
static bool is_done(struct compose_project *c, const struct cf_node *n, uint32_t replicas) {
    const char *protocol = cf_get_str(n, "protocol"), *mode = cf_get_str(n, "mode");
    const char *published = cf_get_str(n, "published");
    bool known = str_eq(protocol, "udp") || str_eq(protocol, "tcp");
    bool mode_done = str_eq(mode, "ingress") ||
                     (str_eq(mode, "host") && (replicas < 2 || !str_empty(published)));
    if (!mode_done)
        cf_refuse(c, cf_get(n, "mode"),
                  "`mode: %.20s` without a `published` port is not supported for %u replicas", mode,
                  replicas);
    return known && mode_done;
}

/* "8080-8082": a port for each replica, and for those to come. */
static void add_range(struct cf_manifest *m, Orlop__Service *s, const struct cf_node *n,
                      const Orlop__Port *like) {
    const char *text = cf_get_str(n, "published"), *dash = strchr(text, '-');
    uint32_t first = 0, last = 0;
    if (str_to_u32(cf_strndup(m->c, text, (size_t) (dash - text)), 65535, &first) < 0 ||
        str_to_u32(dash + 1, 65535, &last) < 0 || !first || last < first) {
        cf_issue(m->c, n, "port", "invalid published port: %.60s", text);
        return;
    }
    uint32_t most = s->replicas > SPARE_PORTS ? s->replicas : SPARE_PORTS;
    for (uint32_t i = 0; i <= last - first && i < most; i++) {
        Orlop__Port *p = cf_m_alloc(m, sizeof *p);
        *p = *like;
        p->host = false; /* it is one task's anyway */
        p->slot = i + 1;
        p->first = first;
        p->last = last;
        CF_M_ADD(m, s->ports, s->n_ports, p);
    }
}

/* Ports are published on the service's first network that is not internal. */
static const char *default_host_ip(const struct cf_manifest *m, const Orlop__Service *s) {
    for (size_t i = 0; i < s->n_networks; i++) {
        const struct cf_node *n = cf_get(cf_get(m->model, "networks"), s->networks[i]->network);
        if (!cf_get_bool(n, "internal"))
            return cf_get_str(cf_get(n, "driver_opts"), NETWORK_OPTION_HOST_IP);
    }
    return NULL;
}

static void add_port(struct cf_manifest *m, Orlop__Service *s, const struct cf_node *n) {
    const char *protocol = cf_get_str(n, "protocol"), *published = cf_get_str(n, "published");
    if (!is_done(m->c, n, s->replicas) || *s->network_mode || *s->network_of) return;
    Orlop__Port *p = cf_m_alloc(m, sizeof *p);
    orlop__port__init(p);
    p->protocol = str_eq(protocol, "udp") ? ORLOP__PORT__PROTOCOL__UDP : ORLOP__PORT__PROTOCOL__TCP;
    p->target = (uint32_t) cf_get(n, "target")->u;
    p->host_ip = cf_m_text(m, cf_get_str(n, "host_ip"));
    if (!*p->host_ip) p->host_ip = cf_m_text(m, default_host_ip(m, s));
    p->host = str_eq(cf_get_str(n, "mode"), "host");
    if (published && strchr(published, '-')) {
        add_range(m, s, n, p);
        return;
    }
    if (!str_empty(published) && str_to_u32(published, 65535, &p->published) < 0)
        cf_issue(m->c, n, "port", "invalid published port: %.60s", published);
    if (p->published) claim(m, n, protocol, p->host_ip, p->published);
    CF_M_ADD(m, s->ports, s->n_ports, p);
}

/* "80", "80/udp", "3000-3005": the short syntax of ports without the host's part. */
static void add_expose(struct cf_manifest *m, Orlop__Service *s, const struct cf_node *n) {
    struct cf_node *list = cf_new(m->c, CF_SEQ, n);
    const char *wrong =
        strchr(n->s, ':') ? "expected only a container port" : cf_parse_port(m->c, n->s, n, list);
    if (wrong) cf_issue(m->c, n, "port", "invalid exposed port \"%.60s\": %s", n->s, wrong);
    for (uint32_t i = 0; !wrong && i < list->n; i++) {
        const char *protocol = cf_get_str(list->items[i], "protocol");
        if (str_eq(protocol, "sctp")) {
            cf_refuse(m->c, n, "protocol sctp is not supported: use tcp or udp");
            return;
        }
        Orlop__Expose *e = cf_m_alloc(m, sizeof *e);
        orlop__expose__init(e);
        e->port = (uint32_t) cf_get(list->items[i], "target")->u;
        e->protocol =
            str_eq(protocol, "udp") ? ORLOP__PORT__PROTOCOL__UDP : ORLOP__PORT__PROTOCOL__TCP;
        CF_M_ADD(m, s->expose, s->n_expose, e);
    }
}

/* As with Docker, such a service runs all the same. */
static bool leads_outside(const struct cf_manifest *m, const Orlop__Service *s) {
    const struct cf_node *all = cf_get(m->model, "networks");
    bool outside = s->n_networks == 0;
    for (size_t i = 0; i < s->n_networks; i++)
        outside |= !cf_get_bool(cf_get(all, s->networks[i]->network), "internal");
    return outside;
}

void cf_m_ports(struct cf_manifest *m, Orlop__Service *s, const struct cf_node *service) {
    const struct {
        const char *key;
        void (*add)(struct cf_manifest *m, Orlop__Service *s, const struct cf_node *n);
    } lists[] = {{"ports", add_port}, {"expose", add_expose}};
    for (size_t k = 0; k < array_len(lists); k++) {
        const struct cf_node *list = cf_get(service, lists[k].key);
        if (k == 0 && list && !leads_outside(m, s)) {
            cf_warn(m->c, list, "ignored",
                    "nothing is published: all networks of the service are internal");
            continue;
        }
        for (uint32_t i = 0; list && i < list->n; i++) {
            lists[k].add(m, s, list->items[i]);
        }
    }
}
