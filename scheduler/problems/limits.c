// SPDX-License-Identifier: Apache-2.0
#include "limits.h"

#include <inttypes.h>
#include <stdio.h>

#include "proto/model/node_path.h"
#include "scheduler/state/apps/secret_store.h"
#include "scheduler/state/network/net.h"
#include "scheduler/state/shares.h"

/* NODE is NULL for the cluster. SUBJECT begins the message. */
static void report_if_near(const struct problem_sink *to, const struct limit_def *def,
                           const char *node, const char *subject, struct limit_usage u) {
    const struct finding f = {
        .kind = PROBLEM_LIMIT_NEAR, .node = node, .limit = def->name, .template = def->remedy};
    if (limit_is_near(u))
        problem_report(to, f, "%s %" PRIu64 " of at most %" PRIu64 " %s", subject, u.used, u.max,
                       def->unit);
}

void limit_check(const struct problem_sink *to, const struct limit_def *def, struct limit_usage u) {
    report_if_near(to, def, NULL, "the cluster has", u);
}

static struct limit_usage usage_of_tenants(struct limit_usage all, uint64_t of_tenants) {
    return (struct limit_usage){of_tenants, shares_all(all.max)};
}

void limit_check_shared(const struct problem_sink *to, const struct limit_def *def,
                        struct limit_usage u, uint64_t of_tenants) {
    if (limit_is_near(u))
        limit_check(to, def, u);
    else
        report_if_near(to, def, NULL, "all tenants together have", usage_of_tenants(u, of_tenants));
}

/* --- nodes ------------------------------------------------------------------------------------ */

static const struct limit_def node_limits[NODE_LIMIT__COUNT] = {
    [NODE_LIMIT_SERVICE_SERIES] = {"service-metrics", "metric series of services",
                                   "run fewer services on NODE; at the limit, it deletes the "
                                   "series that were updated least recently"},
    [NODE_LIMIT_ROUTE_SERIES] = {"route-metrics", "metric series of routes",
                                 "rename routes less often; at the limit, NODE deletes the series "
                                 "that were updated least recently"},
    [NODE_LIMIT_REPLICA_SERIES] =
        {"replica-metrics", "metric series of the last hour",
         "run fewer containers on NODE; at the limit, the charts of the last hour lack some"},
    [NODE_LIMIT_IMAGE_NAMES] = {"image-names", "image names",
                                "remove unused images with `orlop image prune --all`"},
    [NODE_LIMIT_PORTS] = {"ports", "published ports",
                          "publish smaller port ranges, or replace ports with routes"},
};

void limits_check_node(const struct problem_sink *to, const char *node,
                       const struct limit_usage usage[static NODE_LIMIT__COUNT]) {
    char subject[STATE_NAME_MAX];
    for (size_t i = 0; i < NODE_LIMIT__COUNT; i++) {
        if (!limit_is_near(usage[i])) continue;
        snprintf(subject, sizeof subject, "node %s has", node);
        report_if_near(to, &node_limits[i], node, subject, usage[i]);
    }
}

/* --- the cluster state ------------------------------------------------------------------------ */

static void check_address_pools(const struct problem_sink *to, const struct state *s) {
    static const struct limit_def vips = {"virtual-ips", "virtual IPs",
                                          "remove services, or attach them to fewer networks"};
    const struct net_use size = net_pools(s);
    char remedy[PROBLEM_REMEDY_MAX] = "";
    uint64_t of_tenants;
    const struct limit_usage subnets = {net_count_pool_subnets(s, &of_tenants), size.subnets};

    /* The advice is expensive, and an idle scheduler repeats this check. */
    if (limit_is_near(subnets) || limit_is_near(usage_of_tenants(subnets, of_tenants)))
        pools_advise_on_growth(&s->pools, remedy, sizeof remedy);
    const struct limit_def networks = {"networks", "subnets of the network pool", remedy};
    limit_check_shared(to, &networks, subnets, of_tenants);
    limit_check(to, &vips, (struct limit_usage){net_count_vips(s), size.vips});
}

static void check_secret_store(const struct problem_sink *to, const struct state *s) {
    static const char remedy[] = "remove those that `orlop secret ls` shows without an app";
    static const struct limit_def items = {"secrets", "external secrets and configs", remedy};
    static const struct limit_def size = {"secret-size", "KiB of external secrets and configs",
                                          remedy};
    const struct secret_store_size max = secret_store_max(s);
    const struct secret_store_size of_tenants = secret_store_size_of_tenants(s);

    limit_check_shared(to, &items, (struct limit_usage){map_len(&s->contents), max.items},
                       of_tenants.items);
    limit_check_shared(to, &size, (struct limit_usage){s->contents_bytes >> 10, max.bytes >> 10},
                       of_tenants.bytes >> 10);
}

static void check_identities(const struct problem_sink *to, const struct state *s) {
    static const struct limit_def certificates = {
        "certificates", "certificates of nodes and users",
        "remove those that are no longer needed; `orlop ca ls` lists them"};
    static const char remove_tokens[] = "remove unused ones; `orlop token ls` lists them";
    static const struct limit_def api = {"api-tokens", "API tokens without a tenant",
                                         remove_tokens};
    static const struct limit_def of_tenants = {"tenant-tokens", "API tokens of tenants",
                                                remove_tokens};
    static const struct limit_def join = {"join-tokens", "join tokens", remove_tokens};
    const struct token_counts tokens = identities_count_tokens(s, to->now_ms);

    limit_check(to, &certificates,
                (struct limit_usage){map_len(&s->identities.principals), IDENTITIES_MAX});
    limit_check(to, &api, (struct limit_usage){tokens.api, identities_api_tokens_max(s)});
    limit_check(to, &of_tenants,
                (struct limit_usage){tokens.of_tenants, IDENTITIES_TENANT_TOKENS_MAX});
    limit_check(to, &join, (struct limit_usage){tokens.join, IDENTITIES_TOKENS_MAX});
}

void limits_check_state(const struct problem_sink *to, const struct state *s) {
    static const struct limit_def nodes = {"nodes", "nodes",
                                           "remove unused nodes with `orlop node rm`"};
    static const struct limit_def volumes = {
        "volumes", "volumes",
        "remove unused ones with `orlop volume prune`; at the limit, the cluster forgets which "
        "nodes have the oldest ones"};

    limit_check(to, &nodes, (struct limit_usage){map_len(&s->nodes), NODE_PATH_NODES_MAX});
    limit_check(to, &volumes, (struct limit_usage){map_len(&s->homes), STATE_HOMES_MAX});
    check_address_pools(to, s);
    check_secret_store(to, s);
    check_identities(to, s);
}
