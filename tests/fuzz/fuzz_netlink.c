// SPDX-License-Identifier: Apache-2.0
/* Bytes as what the kernel says about links, addresses, neighbours, nftables and connections. */
#include <stdint.h>
#include <string.h>

#include "proto/base/mem.h"
#include "runtime/net/conntrack.h"
#include "runtime/net/fastpath_attach.h"
#include "runtime/net/firewall_rule.h"
#include "runtime/net/listeners.h"
#include "runtime/net/netlink.h"
#include "runtime/net/overlay_netlink.h"
#include "runtime/net/watch.h"
#include "runtime/net/wireguard.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void take_key(void *arg, const uint8_t *key) {
    memcpy(arg, key, NET_KEY_BYTES);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    uint8_t key[NET_KEY_BYTES];
    struct watch w = {.own_port = 7};
    struct watch_events ev = {0};
    struct firewall firewall = {0};
    struct firewall_chain chain = {0};
    auto_free char *copy = mem_alloc(size + 1); /* aligned, and its end is watched */
    if (!copy || size > 65536) return 0;
    memcpy(copy, data, size);
    int left = (int) size;
    for (const struct nlmsghdr *h = (const void *) copy; netlink_ok(h, left);
         h = mnl_nlmsg_next(h, &left)) {
        struct netlink_link link;
        struct netlink_address address;
        struct netlink_route route;
        struct conntrack_entry entry;
        struct listener listener;
        struct overlay__route far_route;
        struct overlay__rule far_rule;
        struct overlay__device far_device;
        if (netlink_parse_link(h, &link) == 0) ensure(strlen(link.name) < sizeof link.name);
        if (netlink_parse_address(h, &address) == 0) ensure(address.prefix_len <= 32);
        (void) netlink_parse_neighbour(h, &address);
        if (netlink_parse_route(h, &route) == 0) ensure(route.prefix_len <= 32);
        (void) conntrack__parse(h, &entry);
        (void) listeners__parse(h, &listener);
        (void) overlay__parse_route(h, &far_route);
        (void) overlay__parse_rule(h, &far_rule);
        overlay__parse_device(h, &far_device);
        wireguard__parse_device_keys(h, key, take_key, key);
        (void) fastpath__parse_filter_program_id(h);
        watch__nft_message(&w, h, &ev);
        watch__rt_message(&w, h, &ev);
        firewall__parse_chain(&firewall, h);
        firewall__parse_rule(&chain, h);
        ensure(firewall_rule_read_nft(h).n_ports <= FIREWALL_RULE_RANGES_MAX);
        struct firewall_set set = {0};
        firewall_set_read_elements(&set, h);
        firewall_set_open_ports(&set, &firewall);
        ensure(chain.n_ours <= FIREWALL_OURS_MAX && firewall.n <= FIREWALL_CHAINS_MAX);
    }
    return 0;
}
