// SPDX-License-Identifier: Apache-2.0
/* The functions of net.h for the host side of a task's link. They need no struct net. */
#include <string.h>

#include "ifname.h"
#include "link_remove.h"
#include "net.h"
#include "proto/base/str.h"

void net_link_name(const char *sandbox, uint32_t network, char ret[static NET_IFNAME_MAX]) {
    static const char digits[] = "abcdefghijklmnopqrstuvwxyz234567";
    uint64_t hash = str_hash(sandbox, strlen(sandbox));
    uint64_t both[2] = {hash, network};
    hash = str_hash(both, sizeof both);
    memcpy(ret, "olv", 3);
    for (int i = 3; i < NET_IFNAME_MAX - 1; i++, hash >>= 5) ret[i] = digits[hash & 31];
    ret[NET_IFNAME_MAX - 1] = 0;
}

bool net_link_exists(const char *name) {
    return ifname_index(name) != 0;
}

int net_link_delete(const char *name, struct err *err) {
    unsigned index = ifname_index(name);
    int r = index ? link_remove(index) : 0;
    return r < 0 ? err_set(err, r, "cannot delete the link %s", name) : 0;
}
