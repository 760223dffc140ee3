// SPDX-License-Identifier: Apache-2.0
/* What is heard of links, addresses and routes, message by message. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <arpa/inet.h>
#include <cmocka.h>
#include <linux/rtnetlink.h>

#include "proto/base/mem.h"
#include "runtime/net/iproute.h"
#include "runtime/net/watch.h"

enum { OWN = 4711, OTHER = 4712, POOL = 0x0a500000 };

static bool in_pool(const void *, uint32_t subnet, uint32_t prefix_len) {
    return prefix_len >= 8 && (subnet ^ POOL) >> (32 - (prefix_len < 12 ? prefix_len : 12)) == 0;
}

static const struct watch w = {.route_port = OWN, .concerns = in_pool};

static struct watch_events address_gone(uint32_t port) {
    alignas(struct nlmsghdr) char buf[256];
    struct watch_events ev = {0};
    struct ifaddrmsg *ifa;
    struct nlmsghdr *h = netlink_begin(buf, RTM_DELADDR, 0, sizeof *ifa, &ifa);
    ifa->ifa_family = AF_INET;
    h->nlmsg_pid = port;
    watch__rt_message(&w, h, &ev);
    return ev;
}

/* With an address its routes go, and nobody tells. Those of gateways have none, and go with each app. */
static void test_own_addresses_say_nothing_of_the_overlay(void **) {
    assert_false(address_gone(OWN).overlay);
    assert_true(address_gone(OTHER).overlay);
    assert_true(address_gone(0).overlay);
}

static void test_routes_of_the_host_into_the_pool_count(void **) {
    static const struct {
        const char *name;
        uint32_t subnet;
        uint8_t prefix_len, protocol;
        bool counts;
    } cases[] = {
        {"a site", 0x0a540000, 16, RTPROT_STATIC, true},
        {"all of it, and more", 0x0a000000, 8, RTPROT_KERNEL, true},
        {"elsewhere", 0x0a700000, 16, RTPROT_STATIC, false},
        {"the default route", 0, 0, RTPROT_STATIC, false},
        {"a task", 0x0a500002, 32, RTPROT_BOOT, false},
        {"ours", 0x0a500000, 22, IPROUTE_PROTOCOL, false},
    };
    for (size_t i = 0; i < array_len(cases); i++) {
        for (int gone = 0; gone < 2; gone++) {
            alignas(struct nlmsghdr) char buf[256];
            struct watch_events ev = {0};
            struct rtmsg *rt;
            struct nlmsghdr *h =
                netlink_begin(buf, gone ? RTM_DELROUTE : RTM_NEWROUTE, 0, sizeof *rt, &rt);
            rt->rtm_family = AF_INET;
            rt->rtm_dst_len = cases[i].prefix_len;
            rt->rtm_protocol = cases[i].protocol;
            mnl_attr_put_u32(h, RTA_DST, htonl(cases[i].subnet));
            watch__rt_message(&w, h, &ev);
            if (ev.routes != cases[i].counts) fail_msg("%s", cases[i].name);
        }
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_own_addresses_say_nothing_of_the_overlay),
        cmocka_unit_test(test_routes_of_the_host_into_the_pool_count),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
