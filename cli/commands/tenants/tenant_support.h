// SPDX-License-Identifier: Apache-2.0
/* Queries which tenant isolation features the nodes support, and warns on stderr about missing ones. `tenant create`
 * defaults to micro-VMs if any node supports them. */
#ifndef ORLOP_CLI_COMMANDS_TENANTS_TENANT_SUPPORT_H
#define ORLOP_CLI_COMMANDS_TENANTS_TENANT_SUPPORT_H

#include "cli/client/client.h"

struct tenant_support {
    bool microvms;         /* some node runs them with KVM */
    char no_microvms[256]; /* one node's reason for lacking them; "" if unknown */
    char no_userns[256];   /* nodes without user namespaces, or "" */
    char no_disk[256];     /* nodes that cannot enforce disk quotas, or "" */
    char no_cpus[256];     /* nodes that lack CPUs of the cpuset, or "" */
};

void tenant_support_query_nodes(struct client *c, const Orlop__Tenant *t,
                                struct tenant_support *ret);
/* CHOSEN: the user passed --isolation, so the default is not explained. */
void tenant_support_print_isolation(const struct tenant_support *o, const Orlop__Tenant *t,
                                    bool chosen);
/* Warns about nodes that will reject the tenant's containers. */
void tenant_support_warn_disk_cpuset(const struct tenant_support *o, const Orlop__Tenant *t);

void tenant_print_leftovers(struct client *c, const char *tenant);

#endif
