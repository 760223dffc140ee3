// SPDX-License-Identifier: Apache-2.0
#include "network_faults.h"

#include <stdio.h>
#include <string.h>

#include "proto/base/mem.h"
#include "scheduler/session/agents.h"
#include "scheduler/state/apps/names.h"
#include "scheduler/state/network/net.h"
#include "scheduler/state/rules.h"

/* Every node forwards published ports, and counts those connections too. */
static const struct node *node_at_connection_limit(const struct agents *agents,
                                                   const struct task *t) {
    const struct app *a = t->service->app;
    if (agents_at_connection_limit(agents, t->node, a->owner.name)) return t->node;
    map_each_while (t->def->def->n_ports, struct node, n, &a->state->nodes)
        if (agents_at_connection_limit(agents, n, a->owner.name)) return n;
    return NULL;
}

static bool check_connection_limit(const struct agents *agents, const struct task *t,
                                   struct network_fault *ret) {
    const struct node *n = t->service->app->owner.set ? node_at_connection_limit(agents, t) : NULL;
    if (!n) return false;
    ret->finding.kind = PROBLEM_IMPAIRED;
    ret->finding.remedy =
        "use fewer connections, or have the tenant's `--connections` quota raised";
    snprintf(ret->text, sizeof ret->text,
             "node %s has refused connections of tenant %s, which reached its connection limit",
             n->name, t->service->app->owner.name);
    return true;
}

/* A host subnet that is wider than NET proves nothing: it may be a summary route, or several merged subnets. */
static const Orlop__Reach *host_subnet_within(const struct node *n, const struct network *net) {
    if (!net || net->macvlan || net->internal) return NULL;
    for (size_t i = 0; i < n->inventory->n_reaches; i++) {
        const Orlop__Reach *m = n->inventory->reaches[i];
        if (m->prefix_len >= net->prefix_len && net_contains(net, m->subnet)) return m;
    }
    return NULL;
}

static bool check_subnet_conflict(const struct agents *agents, const struct task *t,
                                  struct network_fault *ret) {
    char cidr[POOLS_CIDR_MAX];
    (void) agents;
    for (size_t i = 0; i < t->n_addresses; i++) {
        const struct network *net = state_network(t->node->state, t->addresses[i].network);
        const Orlop__Reach *m = host_subnet_within(t->node, net);
        if (!m) continue;
        ret->finding.kind = PROBLEM_IMPAIRED;
        ret->finding.delay_ms = PROBLEM_STARTUP_MS;
        ret->finding.remedy = "give the network another subnet, then run `orlop up`";
        snprintf(ret->text, sizeof ret->text,
                 "network %s contains %s, which node %s also reaches via %s: the addresses of "
                 "containers and of hosts there conflict",
                 net->name, pools_format_cidr(m->subnet, m->prefix_len, cidr), t->node->name,
                 m->by);
        return true;
    }
    return false;
}

static bool is_published_with_ipv6(const Orlop__Service *def, uint32_t target) {
    for (size_t i = 0; i < def->n_ports; i++) {
        const Orlop__Port *p = def->ports[i];
        if (p->target == target && p->protocol != ORLOP__PORT__PROTOCOL__UDP &&
            (!*p->host_ip || (strchr(p->host_ip, ':') && strcmp(p->host_ip, "::1") != 0)))
            return true; /* the port proxy relays loopback clients over IPv4 */
    }
    return false;
}

/* Other containers can fall back to IPv4. An outside client of a published port may have only IPv6. */
static bool check_ipv4_only(const struct agents *agents, const struct task *t,
                            struct network_fault *ret) {
    char name[STATE_NAME_MAX];
    const uint32_t port = agents_ipv4_only_port(agents, t);
    if (!port) return false;
    ret->is_note = !is_published_with_ipv6(t->def->def, port);
    ret->finding.kind = PROBLEM_PORT_CLOSED;
    ret->finding.delay_ms = PROBLEM_STARTUP_MS;
    ret->finding.remedy = "make the server listen on [::], or publish the port on an IPv4 address";
    snprintf(ret->text, sizeof ret->text,
             "%s has an IPv6 address, but listens on %u only with IPv4: %s are refused; make it "
             "listen on [::]",
             state_task_name(t, name), port,
             ret->is_note ? "clients that do not fall back to IPv4"
                          : "IPv6 clients of its published port");
    return true;
}

bool network_faults_next(const struct agents *agents, const struct service *svc, size_t *at,
                         struct network_fault *ret) {
    static bool (*const checks[])(const struct agents *, const struct task *,
                                  struct network_fault *) = {
        check_connection_limit, check_subnet_conflict, check_ipv4_only};
    ret->is_note = false;
    ret->finding = (struct finding){.service = svc};
    while (*at < array_len(checks)) {
        const size_t check = (*at)++;
        list_each_entry (const struct task, t, &svc->tasks, service_link)
            if (t->node && t->n_addresses && rule_serving(t) && checks[check](agents, t, ret))
                return true;
    }
    return false;
}
