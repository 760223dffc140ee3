// SPDX-License-Identifier: Apache-2.0
/* Refusals from when nodes of any release could be part of a cluster. */
#include <errno.h>

#include "proto/model/checkout_mount.h"
#include "scheduler/state/compat.h"
#include "scheduler/state/nodes/node_support.h"

static int refuse(const struct node *n, int code, struct err *why) {
    return err_say(why, code, "node %s runs an older release of Orlop; upgrade or remove it",
                   n->name);
}

int compat_check_placement(const struct node *n, const struct spec_service *def, struct err *why) {
    const uint32_t supported = n->inventory->rules;
    if (supported >= 10) return 0;

    const bool ignores_egress =
        supported < 8 && n->state->rules >= 8 && node_support_needs_egress(n->state, def);
    const bool lacks_sandboxes = supported < 9 && *def->def->sandbox;
    if (ignores_egress || lacks_sandboxes || checkout_mount_is_in_service(def->def))
        return refuse(n, -ENOSPC, why);
    return 0;
}

/* Returns CODE if the release of a node, or of one that is up, lacks the state version VERSION. */
static int check_nodes(const struct state *s, uint32_t version, bool only_up, int code,
                       struct err *why) {
    list_each_entry (const struct node, n, &s->nodes_changed, changed)
        if ((n->up || !only_up) && n->inventory->rules < version) return refuse(n, code, why);
    return 0;
}

int compat_check_macvlan(const struct state *s, struct err *why) {
    if (s->rules < 8)
        return err_say(why, -ENOTSUP, "the cluster's state version did not support macvlan");
    return check_nodes(s, 8, true, -ENOTSUP, why);
}

int compat_check_tenant_ipv6(const struct state *s, struct err *why) {
    return check_nodes(s, 8, false, -ENOTSUP, why);
}

int compat_check_network_growth(const struct state *s, struct err *why) {
    return check_nodes(s, 7, false, -EBUSY, why);
}
