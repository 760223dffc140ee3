// SPDX-License-Identifier: Apache-2.0
#include "membership.h"

#include <errno.h>

#include "cli/client/context.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"

enum { POLL_INTERVAL_MS = 100 };

static const Orlop__Empty empty = ORLOP__EMPTY__INIT;

int membership_check_host_is_member(const Orlop__Cluster *cluster, const struct host *h) {
    for (size_t i = 0; h->is_member && i < cluster->n_principals; i++)
        for (size_t k = 0;
             str_eq(cluster->principals[i]->name, h->identity.name) && k < cluster->n_cas; k++)
            if (str_eq(cluster->cas[k]->name, h->identity.issuer)) return 0;
    if (!h->is_member)
        return cli_fail(EXIT_FAILED, "%s is not a node of this cluster; 'orlop node add' adds it",
                        host_label(h));
    return cli_fail(EXIT_FAILED,
                    "%s is node %s of another cluster, or was removed from this one; to move it, "
                    "run 'orlop join --again' there",
                    host_label(h), h->identity.name);
}

int membership_fetch_cluster(struct client *c, struct arena *a, const Orlop__Cluster **ret) {
    Orlop__Cluster *response = NULL;
    int r = client_call(c, ORLOP__METHOD__CLUSTER_SHOW, &empty, a, &response);
    *ret = response;
    return r;
}

int membership_fetch_nodes(struct client *c, struct arena *a, const Orlop__NodeListAnswer **ret) {
    Orlop__NodeListAnswer *response = NULL;
    int r = client_call(c, ORLOP__METHOD__NODE_LIST, &empty, a, &response);
    *ret = response;
    return r;
}

const Orlop__NodeInfo *membership_find(const Orlop__NodeListAnswer *nodes, const char *name) {
    for (size_t i = 0; i < nodes->n_nodes; i++)
        if (str_eq(nodes->nodes[i]->name, name)) return nodes->nodes[i];
    return NULL;
}

bool membership_is_ready(const Orlop__NodeInfo *n) {
    return n && n->inventory && n->connected && str_eq(n->state, "up") &&
           !str_eq(n->scheduler, "silent");
}

int membership_wait_node_ready(struct client *c, const char *node, const char *version,
                               uint32_t timeout_s) {
    int64_t deadline = clock_mono_ms() + (int64_t) timeout_s * 1000;
    struct err why = {0};
    do {
        SCOPED_ARENA(a, CLIENT_ARENA_MAX);
        Orlop__NodeListAnswer *nodes;
        if (client_try(c, ORLOP__METHOD__NODE_LIST, &empty, &a, &nodes, &why) < 0) continue;
        const Orlop__NodeInfo *n = membership_find(nodes, node);
        if (!membership_is_ready(n))
            (void) err_say(
                &why, -EAGAIN,
                "it is not connected to the leader; check 'orlop doctor' there, and the firewall");
        else if (version && !str_eq(n->inventory->version, version))
            (void) err_say(&why, -EAGAIN, "it runs %s instead of %s", n->inventory->version,
                           version);
        else
            return 0;
    } while (clock_mono_ms() < deadline && client_wait(c, POLL_INTERVAL_MS) == 0);
    return cli_fail(EXIT_FAILED, "node %s is not ready after %u s: %s", node, timeout_s, why.text);
}

int membership_save_host_in_context(const char *context, const struct host *h) {
    auto_free char *line = need(mem_printf("%s %s", h->identity.name, h->url));
    auto_strv struct strv urls = {0}, hosts = {0};
    context_read_list_file(context, CONTEXT_SSH, &urls);
    context_read_list_file(context, CONTEXT_HOSTS, &hosts);
    int r = urls.n && h->identity.role == ROLE_SCHEDULER
                ? context_add_to_list_file(context, CONTEXT_SSH, h->url)
                : 0;
    if (r || strv_has(&hosts, line)) return r;
    if (hosts.n) context_forget_node(context, h->identity.name); /* its previous address */
    return context_add_to_list_file(context, CONTEXT_HOSTS, line);
}
