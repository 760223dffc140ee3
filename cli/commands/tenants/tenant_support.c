// SPDX-License-Identifier: Apache-2.0
#include "tenant_support.h"

#include <stdio.h>
#include <string.h>

#include "cli/output/render.h"
#include "proto/base/str.h"
#include "proto/model/value.h"

static void add_name(char *list, size_t size, const char *name) {
    size_t len = strlen(list);
    snprintf(list + len, size - len, "%s%s", len ? ", " : "", name);
}

/* A node reports only its CPU count, so its CPUs are assumed to be numbered from 0. */
static bool lacks_cpus(const Orlop__Inventory *has, const char *cpuset) {
    char all[32];
    snprintf(all, sizeof all, "0-%llu", (unsigned long long) (has->cpu_millis / 1000 - 1));
    return *cpuset && value_cpuset_is_within(all, all) && !value_cpuset_is_within(cpuset, all);
}

static void add_node_capabilities(struct tenant_support *o, const Orlop__Tenant *t,
                                  const Orlop__NodeInfo *n) {
    static const Orlop__Inventory none = ORLOP__INVENTORY__INIT;
    const Orlop__Inventory *has = n->inventory ? n->inventory : &none;
    o->microvms |= str_eq(has->microvms, "kvm"); /* emulation is not a security boundary */
    if (!*o->no_microvms) snprintf(o->no_microvms, sizeof o->no_microvms, "%s", has->no_microvms);
    if (!has->limits_disk) add_name(o->no_disk, sizeof o->no_disk, n->name);
    if (!has->user_namespaces) add_name(o->no_userns, sizeof o->no_userns, n->name);
    if (lacks_cpus(has, t->cpuset)) add_name(o->no_cpus, sizeof o->no_cpus, n->name);
}

void tenant_support_query_nodes(struct client *c, const Orlop__Tenant *t,
                                struct tenant_support *ret) {
    Orlop__Empty q = ORLOP__EMPTY__INIT;
    struct err err = {0};
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    const Orlop__NodeListAnswer *list;
    *ret = (struct tenant_support){0};
    if (client_try(c, ORLOP__METHOD__NODE_LIST, &q, &a, &list, &err) == 0) {
        for (size_t i = 0; i < list->n_nodes; i++) add_node_capabilities(ret, t, list->nodes[i]);
    }
}

static void print_untrusted_tenant_notice(const Orlop__Tenant *t) {
    fprintf(stderr,
            "orlop: %s runs only in KVM micro-VMs, with egress policy %s. %s`orlop tenant inspect "
            "%s` shows its limits\n",
            t->name, t->egress,
            t->default_cpu_millis && t->default_memory_bytes
                ? ""
                : "Each service must set `cpus` and `mem_limit`; ",
            t->name);
}

static void print_trusted_tenant_warnings(const struct tenant_support *o, const Orlop__Tenant *t,
                                          bool chosen) {
    fprintf(stderr,
            "orlop: without --untrusted, a tenant is a safeguard against mistakes, not against "
            "malicious code%s\n",
            *t->egress ? "" : ". It can reach your private network; --egress restricts that");
    if (!chosen && o->microvms)
        fprintf(stderr,
                "orlop: each container of %s runs in a micro-VM; `orlop tenant update --isolation "
                "any %s` lets its Compose files choose\n",
                t->name, t->name);
    else if (!chosen)
        render_message(
            "orlop: containers of %s share the kernel of their node, so a kernel exploit "
            "exposes every container there. No node runs micro-VMs with KVM%s%s",
            t->name, *o->no_microvms ? ": " : "", o->no_microvms);
    if (!*t->userns && *o->no_userns && !str_eq(t->isolation, "microvm"))
        fprintf(stderr,
                "orlop: containers of %s run without user namespaces, which are not available on "
                "%s; see `orlop help user-namespaces`\n",
                t->name, o->no_userns);
    if (!t->disk_bytes)
        fprintf(stderr, "orlop: tenant %s has no disk quota; set one with --disk\n", t->name);
}

void tenant_support_print_isolation(const struct tenant_support *o, const Orlop__Tenant *t,
                                    bool chosen) {
    if (t->untrusted)
        print_untrusted_tenant_notice(t);
    else
        print_trusted_tenant_warnings(o, t, chosen);
    tenant_support_warn_disk_cpuset(o, t);
}

void tenant_support_warn_disk_cpuset(const struct tenant_support *o, const Orlop__Tenant *t) {
    if (t->disk_bytes && *o->no_disk && !t->untrusted)
        fprintf(stderr,
                "orlop: %s cannot enforce disk quotas, and will reject containers of %s except "
                "micro-VMs: the state directory must be on xfs, or on ext4 made with -O "
                "quota,project, mounted with prjquota\n",
                o->no_disk, t->name);
    if (*o->no_cpus)
        fprintf(stderr,
                "orlop: some of the CPUs %s are missing on %s: containers of %s cannot start or "
                "restart there; `orlop tenant update --cpuset all %s` removes the restriction\n",
                t->cpuset, o->no_cpus, t->name, t->name);
}
