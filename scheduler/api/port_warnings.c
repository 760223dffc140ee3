// SPDX-License-Identifier: Apache-2.0
/* Warnings about published ports that a node's firewall blocks or a host process occupies. */
#include <netinet/in.h>
#include <stdio.h>
#include <string.h>

#include "describe.h"
#include "proto/base/str.h"
#include "scheduler/session/agents.h"
#include "scheduler/state/rules.h"
#include "scheduler/state/tables.h"

enum { ADVICE_MAX = 320 };

static bool is_open(const struct agents_firewall *f, uint32_t port) {
    for (size_t i = 0; i < f->n_open; i++)
        if (f->open[i].first <= port && port <= f->open[i].last) return true;
    return false;
}

static const struct agents_firewall *first_firewall_of_service_nodes(const struct describe *d,
                                                                     const struct service *svc) {
    list_each_entry (const struct task, t, &svc->tasks, service_link) {
        const struct agents_firewall *f =
            t->node && rule_lives(t) ? agents_firewall_of(d->agents, t->node->name) : NULL;
        if (f) return f;
    }
    return NULL;
}

/* Replaces the placeholders PORT and PROTOCOL in the firewall's command. */
static void expand_firewall_command(const struct agents_firewall *f, uint32_t port,
                                    const char *protocol, char *ret, size_t size) {
    char advice[ADVICE_MAX];
    const char *command = advice;
    size_t n = 0;
    snprintf(advice, sizeof advice, "%s%s", f->command, f->persist);
    *ret = 0;
    while (*command && n + 16 < size) {
        if (str_starts(command, "PORT")) {
            n += (size_t) snprintf(ret + n, size - n, "%u", port);
            command += strlen("PORT");
        } else if (str_starts(command, "PROTOCOL")) {
            n += (size_t) snprintf(ret + n, size - n, "%s", protocol);
            command += strlen("PROTOCOL");
        } else {
            ret[n++] = *command++;
            ret[n] = 0;
        }
    }
}

char *describe_closed_port(struct describe *d, const char *node, uint32_t port) {
    const struct agents_firewall *f = d->agents ? agents_firewall_of(d->agents, node) : NULL;
    char command[ADVICE_MAX];
    if (!f || is_open(f, port)) return NULL;
    expand_firewall_command(f, port, "tcp", command, sizeof command);
    return describe_printf(d, "its firewall (%s) closes port %u to other machines; to open it: %s",
                           f->name, port, command);
}

bool describe_closed_ports(struct describe *d, const struct service *svc, const char **notes,
                           size_t *n_notes) {
    const struct spec_service *wanted = rule_wanted(svc);
    const struct agents_firewall *f =
        wanted && d->agents ? first_firewall_of_service_nodes(d, svc) : NULL;
    for (size_t i = 0; f && i < wanted->def->n_ports; i++) {
        const Orlop__Port *p = wanted->def->ports[i];
        const char *protocol = p->protocol == ORLOP__PORT__PROTOCOL__UDP ? "udp" : "tcp";
        char command[ADVICE_MAX];
        if (!p->published || is_open(f, p->published)) continue;
        if (str_starts(p->host_ip, "127.") || str_eq(p->host_ip, "::1")) continue;
        expand_firewall_command(f, p->published, protocol, command, sizeof command);
        char *line = describe_printf(
            d, "port %u/%s is closed to other machines by the node's firewall (%s); to open it: %s",
            p->published, protocol, f->name, command);
        if (!line) return false;
        notes[(*n_notes)++] = line;
    }
    return true;
}

bool describe_taken_ports(struct describe *d, const struct service *svc, const char **notes,
                          size_t *n_notes) {
    const struct spec_service *wanted = rule_wanted(svc);
    bool others = d->agents && map_len(&d->s->nodes) > 1; /* on one node, the task reports it */
    for (size_t i = 0; wanted && others && i < wanted->def->n_ports; i++) {
        const Orlop__Port *p = wanted->def->ports[i];
        bool udp = p->protocol == ORLOP__PORT__PROTOCOL__UDP;
        const char *node = NULL;
        char more[32] = "";
        size_t n = p->published && !p->host
                       ? agents_port_conflicts(d->agents, udp ? IPPROTO_UDP : IPPROTO_TCP,
                                               p->published, &node)
                       : 0;
        if (n == 0) continue;
        if (n > 1) snprintf(more, sizeof more, " and %zu more", n - 1);
        char *line = describe_printf(
            d, "port %u/%s on %s%s does not reach the service: a host process is using it",
            p->published, udp ? "udp" : "tcp", node, more);
        if (!line) return false;
        notes[(*n_notes)++] = line;
    }
    return true;
}
