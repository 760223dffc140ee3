// SPDX-License-Identifier: Apache-2.0
#include "proto/model/macvlan.h"

#include <errno.h>
#include <string.h>

#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/model/microvm.h"
#include "proto/model/value.h"

uint32_t macvlan_mode(const char *name) {
    enum { PRIVATE = 1, VEPA = 2, BRIDGE = 4 }; /* linux/if_link.h, which the client lacks */
    if (!*name || str_eq(name, "bridge")) return BRIDGE;
    return str_eq(name, "private") ? PRIVATE : str_eq(name, "vepa") ? VEPA : 0;
}

bool macvlan_equal(const Orlop__Macvlan *a, const Orlop__Macvlan *b) {
    if (!a || !b) return a == b;
    return str_eq(a->parent, b->parent) && macvlan_mode(a->mode) == macvlan_mode(b->mode);
}

Orlop__Macvlan *macvlan_copy(const Orlop__Macvlan *m) {
    size_t parent = strlen(m->parent) + 1, mode = strlen(m->mode) + 1;
    Orlop__Macvlan *copy = mem_zalloc(sizeof *copy + parent + mode);
    if (!copy) return NULL;
    orlop__macvlan__init(copy);
    copy->parent = memcpy(copy + 1, m->parent, parent);
    copy->mode = memcpy((char *) (copy + 1) + parent, m->mode, mode);
    return copy;
}

int macvlan_check_network(const Orlop__Network *n, struct err *err) {
    const Orlop__Macvlan *m = n->macvlan;
    if (!*m->parent)
        return err_say(err, -EINVAL,
                       "macvlan needs the option `parent`, the node's interface on the LAN");
    if (!*n->subnet) return err_say(err, -EINVAL, "macvlan needs the subnet of the LAN");
    if (!macvlan_mode(m->mode))
        return err_say(err, -EINVAL,
                       "macvlan_mode \"%.40s\" is not supported: use bridge, private or vepa",
                       m->mode);
    return value_interface(m->parent, err);
}

int macvlan_check_service(const Orlop__Service *s, const Orlop__ServiceNetwork *use,
                          struct err *err) {
    const char *why = NULL;
    if (microvm_wanted(s)) why = "micro-VMs do not support it";
    if (*s->egress) why = "it would bypass the egress policy";
    /* A static address keeps replicas, and a container and its replacement, from running together. */
    if (*use->mac_address && !*use->ipv4_address)
        why = "`mac_address` needs an `ipv4_address`, so that only one container has it at a time";
    return why ? err_say(err, -EINVAL, "service %.63s cannot join macvlan network %.63s: %s",
                         s->name, use->network, why)
               : 0;
}
