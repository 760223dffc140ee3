// SPDX-License-Identifier: Apache-2.0
#include "untrusted.h"

#include <errno.h>

#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/model/egress.h"
#include "proto/model/microvm.h"
#include "scheduler/state/nodes/node_support.h"
#include "scheduler/state/policy.h"

int untrusted_check(const Orlop__Tenant *t, const Orlop__Tenant *old, struct err *why) {
    const struct {
        const char *what;
        bool present;
    } required[] = {{"--isolation microvm", str_eq(t->isolation, MICROVM_CLASS)},
                    {"an --egress policy", *t->egress != 0},
                    {"a --cpus limit", t->cpu_millis > 0},
                    {"a --memory limit", t->memory_bytes > 0},
                    {"a --disk limit", t->disk_bytes > 0},
                    {"a --tasks limit", t->tasks > 0},
                    {"a --volumes limit", t->volumes > 0},
                    {"a --ports limit", t->ports > 0},
                    {"a --requests limit", t->requests != UINT32_MAX},
                    {"a --connections limit", t->connections != UINT32_MAX},
                    {"a --bandwidth limit", t->link_bytes > 0},
                    {"a --disk-rate limit", t->device_bytes > 0}};
    /* An existing tenant may have containers that share the node's kernel. */
    if (old && !old->untrusted != !t->untrusted)
        return err_say(why, -EINVAL, "`untrusted` cannot be changed after tenant %s is created",
                       old->name);
    for (size_t i = 0; t->untrusted && i < array_len(required); i++)
        if (!required[i].present)
            return err_say(why, -EINVAL, "an untrusted tenant must have %s", required[i].what);
    return 0;
}

static int check_kvm(const struct state *s, struct err *why) {
    const struct node *n = NULL;
    list_each (it, &s->nodes_changed) {
        n = list_entry(it, struct node, changed);
        if (str_eq(n->inventory->microvms, "kvm")) return 0;
    }
    if (!n) return err_say(why, -ENOTSUP, "no node has registered yet; retry");
    return err_say(why, -ENOTSUP,
                   "an untrusted tenant needs a node with KVM micro-VMs (setup: `orlop help "
                   "microvms`). Node %s: %s",
                   n->name,
                   *n->inventory->microvms ? "emulation is not a security boundary"
                                           : n->inventory->no_microvms);
}

int untrusted_admit_tenant(const struct state *s, const Orlop__Tenant *t, struct err *why) {
    const Orlop__Tenant *old = state_tenant(s, t->name);
    int r = untrusted_check(t, NULL, why);
    if (!r && t->untrusted && !old) r = check_kvm(s, why);
    return r;
}

int untrusted_check_app_egress(const struct state *s, const Orlop__App *app, struct err *why) {
    const Orlop__Tenant *t = *app->tenant ? state_tenant(s, app->tenant) : NULL;
    for (size_t i = 0; t && *t->egress && i < app->n_services; i++) {
        const Orlop__Service *d = app->services[i];
        int r = egress_check(d->egress, why);
        if (!r) r = egress_check_within_tenant_policy(t->egress, d->egress, why);
        if (r < 0) return err_wrap(why, r, "service %.64s", d->name);
    }
    return 0;
}
