// SPDX-License-Identifier: Apache-2.0
/* From views to nft commands, without a kernel. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "runtime/net/rules.h"
#include "runtime/net/state.h"
#include "view.h"
#include "world.h"

#define NET_A 0x4f520001u
#define TASK(n) IP(10, 80, 0, 10 + (n))

static const struct net_config cfg = {.task_pool = IP(10, 80, 0, 0),
                                      .task_pool_prefix = 12,
                                      .vip_pool = IP(10, 96, 0, 0),
                                      .vip_pool_prefix = 16};

/* A view with one service whose serving tasks are the digits of TASKS. */
static struct view *view_with(const char *tasks) {
    struct view *v = view_new();
    view_network(v, NET_A, IP(10, 80, 0, 0), IP(10, 80, 0, 1), false);
    Orlop__ViewService *s = view_service(v, "web", NET_A, IP(10, 96, 0, 1));
    for (const char *p = tasks; *p; p++) view_endpoint(s, "t", TASK((unsigned) (*p - '0')), true);
    return v;
}

static struct net__state *state_of(struct view *v) {
    struct net__state *s = NULL;
    struct err err = {0};
    struct net_view nv = view_of(v);
    if (net__state_from_view(&cfg, &nv, &s, &err) < 0) fail_msg("%s", err.text);
    return s;
}

static struct net__state *state_with(const char *tasks) {
    struct view *v = view_with(tasks);
    struct net__state *s = state_of(v);
    view_free(v);
    return s;
}

/* LOADED becomes WANTED at time NOW; the commands of it go to OUT. */
static struct net__state *move(struct net__state *loaded, struct net__state *wanted, int64_t now,
                               struct buf *out) {
    assert_int_equal(net__state_settle(wanted, loaded, now), 0);
    buf_reset(out);
    net__rules_delta(out, loaded, wanted);
    assert_int_equal(buf_error(out), 0);
    net__state_free(loaded);
    return wanted;
}

static void test_delta_golden(void **state) {
    (void) state;
    static const struct {
        const char *from, *to, *text;
    } cases[] = {
        {"12", "12", ""},
        {"12", "21", ""},
        {"", "1",
         "add chain inet orlop n1\n"
         "add rule inet orlop n1 meta mark set 0x4e000000\n"
         "add rule inet orlop n1 dnat ip to ip daddr . meta mark map @ep\n"
         "add element inet orlop ep { 10.96.0.1 . 0x4e000000 : 10.80.0.11 }\n"
         "add element inet orlop svc { 10.96.0.1 : goto n1 }\n"
         "add element inet orlop served { 10.96.0.1 }\n"},
        /* the last slot's task moves into the hole; its old place is left */
        {"123", "23",
         "add chain inet orlop n2\n"
         "add rule inet orlop n2 jump retry\n"
         "add rule inet orlop n2 meta mark set numgen random mod 2 offset 0x4e000000\n"
         "add rule inet orlop n2 dnat ip to ip daddr . meta mark map @ep\n"
         "delete element inet orlop ep { 10.96.0.1 . 0x4e000000 }\n"
         "delete element inet orlop svc { 10.96.0.1 }\n"
         "add element inet orlop ep { 10.96.0.1 . 0x4e000000 : 10.80.0.13 }\n"
         "add element inet orlop svc { 10.96.0.1 : goto n2 }\n"},
        /* a replacement changes one slot and no verdict */
        {"12", "13",
         "delete element inet orlop ep { 10.96.0.1 . 0x4e000001 }\n"
         "add element inet orlop ep { 10.96.0.1 . 0x4e000001 : 10.80.0.13 }\n"},
        {"1", "",
         "delete element inet orlop svc { 10.96.0.1 }\n"
         "delete element inet orlop served { 10.96.0.1 }\n"},
    };
    for (size_t i = 0; i < array_len(cases); i++) {
        struct buf out;
        buf_init(&out, 1 << 20);
        struct net__state *s = state_with(cases[i].from);
        net__rules_whole(&out, &cfg, s); /* its chains exist now */
        s = move(s, state_with(cases[i].to), 1000, &out);
        if (!str_eq(buf_str(&out), cases[i].text))
            fail_msg("%s -> %s:\n%s", cases[i].from, cases[i].to, buf_str(&out));
        net__state_free(s);
        buf_fini(&out);
    }
}

static void test_stale_slots_go_a_second_later(void **state) {
    (void) state;
    struct buf out;
    buf_init(&out, 1 << 20);
    struct net__state *s = state_with("123");
    assert_int_equal(net__state_trim_due(s), -1);
    s = move(s, state_with("1"), 5000, &out);
    assert_int_equal(net__state_trim_due(s), 6000);
    buf_reset(&out);
    net__rules_trim(&out, s, 5999);
    assert_string_equal(buf_str(&out), "");
    net__rules_trim(&out, s, 6000);
    assert_string_equal(buf_str(&out), "delete element inet orlop ep { 10.96.0.1 . 0x4e000001, "
                                       "10.96.0.1 . 0x4e000002 }\n");
    net__state_trimmed(s, 6000);
    assert_int_equal(net__state_trim_due(s), -1);
    s = move(s, state_with("12"), 7000, &out); /* and can be made again */
    assert_non_null(strstr(buf_str(&out), "add element inet orlop ep { 10.96.0.1 . 0x4e000001 : "
                                          "10.80.0.12 }\n"));
    net__state_free(s);
    buf_fini(&out);
}

static void test_stale_slots_are_used_again_within_the_second(void **state) {
    (void) state;
    struct buf out;
    buf_init(&out, 1 << 20);
    struct net__state *s = state_with("123");
    s = move(s, state_with(""), 5000, &out);
    assert_int_equal(s->n_forwards, 1);
    s = move(s, state_with("124"), 5500, &out);
    assert_null(strstr(buf_str(&out), "0x4e000001")); /* 2 is still where it was */
    assert_non_null(
        strstr(buf_str(&out), "delete element inet orlop ep { 10.96.0.1 . 0x4e000002 }\n"));
    assert_non_null(strstr(buf_str(&out),
                           "add element inet orlop ep { 10.96.0.1 . 0x4e000002 : 10.80.0.14 }\n"));
    assert_int_equal(net__state_trim_due(s), -1);
    s = move(s, state_with(""), 6000, &out);
    net__state_trimmed(s, 7000);
    assert_int_equal(s->n_forwards, 0); /* nothing of the service is left */
    net__state_free(s);
    buf_fini(&out);
}

static void test_sets_follow_networks_and_tasks(void **state) {
    (void) state;
    struct buf out;
    buf_init(&out, 1 << 20);
    struct view *v = view_with("1");
    struct net__state *s = state_of(v);
    net__rules_whole(&out, &cfg, s);
    view_network(v, NET_A + 1, IP(10, 80, 4, 0), IP(10, 80, 4, 1), true);
    view_local(v, TASK(1), IP(10, 80, 0, 1));
    s = move(s, state_of(v), 0, &out);
    assert_string_equal(buf_str(&out),
                        "add element inet orlop ours { 1330774018 }\n"
                        "add element inet orlop gateway { 1330774018 . 10.80.4.1 }\n"
                        "add element inet orlop samenet { 10.80.4.0/22 . 10.80.4.0/22 }\n"
                        "add element inet orlop internal { 1330774018 }\n"
                        "add element inet orlop_hold ours { 1330774018 }\n"
                        "add element inet orlop_hold gateway { 1330774018 . 10.80.4.1 }\n"
                        "add element inet orlop_hold samenet { 10.80.4.0/22 . 10.80.4.0/22 }\n"
                        "add element inet orlop_hold internal { 1330774018 }\n"
                        "add element inet orlop self { 10.80.0.11 . 10.80.0.11 : 10.80.0.1 }\n");
    v->n_local = 0;
    s = move(s, state_of(v), 0, &out);
    assert_string_equal(buf_str(&out),
                        "delete element inet orlop self { 10.80.0.11 . 10.80.0.11 }\n");
    net__state_free(s);
    view_free(v);
    buf_fini(&out);
}

/* Alone, not a rule is about others; and each of them is a few elements. */
static void test_other_machines_are_elements(void **state) {
    (void) state;
    struct buf out;
    buf_init(&out, 1 << 20);
    struct view *v = view_with("1");
    struct net__state *s = state_of(v);
    net__rules_whole(&out, &cfg, s);
    assert_null(strstr(buf_str(&out), "peers"));
    assert_null(strstr(buf_str(&out), "7671"));
    net__state_free(s);
    v->own = (struct net_own){1, {.v4 = IP(10, 99, 0, 1)}};
    s = state_of(v);
    buf_reset(&out);
    net__rules_whole(&out, &cfg, s);
    assert_non_null(strstr(buf_str(&out), "map peers"));
    view_peer(v, "two", 2, IP(10, 99, 0, 2));
    view_peer(v, "lost", 3, 0); /* nobody knows where */
    view_route(v->networks.v[0], IP(10, 80, 1, 0), 28, "two");
    view_route(v->networks.v[0], IP(10, 80, 1, 16), 28, "lost");
    s = move(s, state_of(v), 0, &out);
    assert_string_equal(buf_str(&out),
                        "add element inet orlop peers { 10.99.0.2 . 0x024f58000002 : goto plain }\n"
                        "add element inet orlop_hold peers { 10.99.0.2 . 0x024f58000002 : goto "
                        "plain }\n"
                        "add element inet orlop home { 10.99.0.2 . 10.99.0.2 }\n"
                        "add element inet orlop entry { 02:4f:58:00:00:02 : 0x4f000002 }\n"
                        "add element inet orlop zone { 02:4f:58:00:00:02 : 2 }\n"
                        "add element inet orlop machines { 10.99.0.2 }\n"
                        "add element inet orlop_hold machines { 10.99.0.2 }\n"
                        "add element inet orlop blocks { 02:4f:58:00:00:02 . 10.80.1.0 }\n"
                        "add element inet orlop_hold blocks { 02:4f:58:00:00:02 . 10.80.1.0 }\n");
    assert_int_equal(s->n_remotes, 1);
    assert_string_equal(s->unreachable,
                        "containers on lost are unreachable: its address 0.0.0.0 is invalid");
    net__state_free(s);
    view_free(v);
    buf_fini(&out);
}

/* Clouds have what only the machine may ask at these, too. Both tables judge. */
static void test_tenants_ask_no_cloud_as_the_machine(void **state) {
    (void) state;
    static const char rule[] = "iifgroup @tenants oifgroup != @ours ip daddr { 100.100.100.200, "
                               "168.63.129.16 } drop";
    struct buf out;
    buf_init(&out, 1 << 20);
    struct view *v = view_with("1");
    struct net__state *s = state_of(v);
    net__rules_whole(&out, &cfg, s);
    const char *first = strstr(buf_str(&out), rule);
    assert_non_null(first);
    assert_non_null(strstr(first + 1, rule));
    net__state_free(s);
    view_free(v);
    buf_fini(&out);
}

/* Else they would be two answers to one question, and no rule would be loaded. */
static void test_of_two_machines_with_one_address_the_older_one_has_it(void **state) {
    (void) state;
    struct view *v = view_with("1");
    v->own = (struct net_own){1, {.v4 = IP(10, 99, 0, 1)}};
    view_peer(v, "twin", 4, IP(10, 99, 0, 2));
    view_peer(v, "two", 2, IP(10, 99, 0, 2));
    view_peer(v, "three", 3, IP(10, 99, 0, 3));
    view_route(v->networks.v[0], IP(10, 80, 1, 0), 28, "twin");
    view_route(v->networks.v[0], IP(10, 80, 1, 16), 28, "two");
    struct net__state *s = state_of(v);
    assert_int_equal(s->n_peers, 2);
    assert_int_equal(s->peers[0].number, 2);
    assert_int_equal(s->peers[1].number, 3);
    assert_int_equal(s->n_remotes, 1);
    assert_string_equal(s->unreachable, "containers on twin are unreachable: another node has its "
                                        "address 10.99.0.2");
    net__state_free(s);
    view_free(v);
}

/* Two has a block in which three has the address 5, and the half of another one. */
static void test_each_address_is_one_machines(void **state) {
    (void) state;
    struct view *v = view_with("1");
    v->own = (struct net_own){1, {.v4 = IP(10, 99, 0, 1)}};
    view_peer(v, "two", 2, IP(10, 99, 0, 2));
    view_peer(v, "three", 3, IP(10, 99, 0, 3));
    view_route(v->networks.v[0], IP(10, 80, 1, 0), 27, "two");
    view_route(v->networks.v[0], IP(10, 80, 1, 5), 32, "three");
    view_route(v->networks.v[0], IP(10, 80, 1, 40), 29, "three");
    struct net__state *s = state_of(v);
    assert_int_equal(s->n_places, 16 + 1 + 8);
    for (uint32_t i = 0; i < 16; i++) {
        assert_int_equal(s->places[i].subnet, IP(10, 80, 1, i));
        assert_int_equal(s->places[i].prefix_len, 32);
        assert_int_equal(s->places[i].number, i == 5 ? 3 : 2);
    }
    assert_int_equal(s->places[16].subnet, IP(10, 80, 1, 16));
    assert_int_equal(s->places[16].prefix_len, NET__BLOCK);
    assert_int_equal(s->places[17].subnet, IP(10, 80, 1, 40));
    assert_int_equal(s->places[24].number, 3);
    net__state_free(s);
    view_free(v);
}

/* Who is outside may write a task's address into a packet, too. */
static void test_only_tasks_are_taken_for_tasks(void **state) {
    (void) state;
    struct buf out;
    buf_init(&out, 1 << 20);
    struct net__state *s = state_with("1");
    net__rules_whole(&out, &cfg, s);
    for (const char *p = buf_str(&out); (p = strstr(p, " ip saddr . ip daddr @samenet acc")); p++)
        assert_true(str_starts(p - strlen("iifgroup @ours"), "iifgroup @ours"));
    for (const char *p = buf_str(&out); (p = strstr(p, " ip saddr . meta oifgroup @cros")); p++)
        assert_true(str_starts(p - strlen("iifgroup @ours"), "iifgroup @ours"));
    net__state_free(s);
    buf_fini(&out);
}

static void outside_network(struct view *v) {
    view_endpoint_at(v, 0, 0)->address = IP(10, 80, 4, 1);
}
static void vip_subnet(struct view *v) {
    v->networks.v[0]->subnet = IP(10, 96, 4, 0);
}
static void crooked_subnet(struct view *v) {
    v->networks.v[0]->subnet = IP(10, 80, 1, 0);
}
static void wide_subnet(struct view *v) {
    v->networks.v[0]->subnet = IP(10, 64, 0, 0);
    v->networks.v[0]->prefix_len = 10;
}
static void foreign_group(struct view *v) {
    v->networks.v[0]->id = 1;
}
static void foreign_gateway(struct view *v) {
    v->networks.v[0]->gateway = IP(10, 80, 4, 1);
}
static void overlapping(struct view *v) {
    view_network(v, NET_A + 1, IP(10, 80, 0, 0), IP(10, 80, 0, 1), false);
}
static void same_group(struct view *v) {
    view_network(v, NET_A, IP(10, 80, 4, 0), IP(10, 80, 4, 1), false);
}
static void unknown_network(struct view *v) {
    v->services.v[0]->network = NET_A + 7;
}
static void foreign_vip(struct view *v) {
    v->services.v[0]->vip = IP(10, 80, 0, 9);
}
static void huge_port(struct view *v) {
    view_port(v->services.v[0], ORLOP__PORT__PROTOCOL__TCP, 80, 65536, "");
}
static void no_target(struct view *v) {
    view_port(v->services.v[0], ORLOP__PORT__PROTOCOL__TCP, 0, 80, "");
}
static void no_host_ip(struct view *v) {
    view_port(v->services.v[0], ORLOP__PORT__PROTOCOL__TCP, 80, 80, "1.2.3.4; flush ruleset");
}

/* What is wrong with one service or network is its own fault: WHY, and the others are there. */
static void test_what_is_wrong_is_left_out_by_itself(void **state) {
    (void) state;
    static const struct {
        void (*spoil)(struct view *v);
        const char *service;
        enum net__refusal network;
    } cases[] = {
        {outside_network, "a replica's address is outside its network", NET__WANTED},
        {vip_subnet, "its network was rejected", NET__MEETS_POOL},
        {crooked_subnet, "its network was rejected", NET__NO_SUBNET},
        {wide_subnet, "its network was rejected", NET__MEETS_POOL},
        {foreign_group, "its network is unknown to this node", NET__WANTED},
        {foreign_gateway, "its network was rejected", NET__NO_GATEWAY},
        {overlapping, NULL, NET__WANTED},
        {same_group, NULL, NET__WANTED},
        {unknown_network, "its network is unknown to this node", NET__WANTED},
        {foreign_vip, "its virtual address is outside of the pool", NET__WANTED},
        {huge_port, "one of its published ports is invalid", NET__WANTED},
        {no_target, "one of its published ports is invalid", NET__WANTED},
        {no_host_ip, "one of its published ports has an invalid host address", NET__WANTED},
    };
    for (size_t i = 0; i < array_len(cases); i++) {
        struct view *v = view_with("12");
        view_network(v, NET_A + 5, IP(10, 80, 16, 0), IP(10, 80, 16, 1), false);
        Orlop__ViewService *other = view_service(v, "other", NET_A + 5, IP(10, 96, 0, 2));
        view_endpoint(other, "o", IP(10, 80, 16, 2), true);
        cases[i].spoil(v);
        struct net__state *s = state_of(v);
        const char *why = net__state_service_rejection(s, v->services.v[0]->id);
        assert_int_equal(why == NULL, cases[i].service == NULL);
        if (why) assert_string_equal(why, cases[i].service);
        const struct net__network *n = net__state_network(s, NET_A);
        assert_int_equal(n ? n->refused : NET__WANTED, cases[i].network);
        assert_int_equal(s->n_forwards, why ? 1 : 2);
        assert_null(net__state_service_rejection(s, other->id));
        assert_int_equal(s->forwards[s->n_forwards - 1].service, other->id);
        net__state_free(s);
        view_free(v);
    }
}

/* Of two networks the older one has the subnet, wherever they begin. */
static void test_overlapping_networks_leave_the_older_one(void **state) {
    (void) state;
    for (uint32_t first = 0; first < 2; first++) {
        struct view *v = view_new();
        Orlop__ViewNetwork *wide =
            view_network(v, NET_A + first, IP(172, 20, 0, 0), IP(172, 20, 0, 1), false);
        wide->prefix_len = 16;
        view_network(v, NET_A + 1 - first, IP(172, 20, 4, 0), IP(172, 20, 4, 1), false);
        view_network(v, NET_A + 2, IP(172, 20, 8, 0), IP(172, 20, 8, 1), false);
        view_network(v, NET_A + 3, IP(172, 21, 0, 0), IP(172, 21, 0, 1), false);
        struct net__state *s = state_of(v);
        assert_int_equal(net__state_network(s, NET_A)->refused, NET__WANTED);
        assert_int_equal(net__state_network(s, NET_A + 1)->refused, NET__MEETS_OTHER);
        assert_int_equal(net__state_network(s, NET_A + 2)->refused,
                         first ? NET__WANTED : NET__MEETS_OTHER);
        assert_int_equal(net__state_network(s, NET_A + 3)->refused, NET__WANTED);
        net__state_free(s);
        view_free(v);
    }
}

/* 10,000 replicas are as good as ten; with a port for each tenth of them they are more than all nodes can
 * keep: then nothing leads to that service, and to the others all. */
static void test_what_has_most_is_left_out_first(void **state) {
    (void) state;
    for (uint32_t ports = 0; ports <= 40; ports += 20) {
        struct view *v = view_with("12");
        Orlop__ViewNetwork *n =
            view_network(v, NET_A + 1, IP(172, 20, 0, 0), IP(172, 20, 0, 1), false);
        n->prefix_len = 16;
        Orlop__ViewService *big = view_service(v, "big", NET_A + 1, IP(10, 96, 0, 7));
        view_replicas(big, IP(172, 20, 0, 2), LIMIT_REPLICAS);
        for (uint32_t i = 0; i < ports; i++)
            view_port(big, ORLOP__PORT__PROTOCOL__TCP, 80, 8000 + i, "");
        struct net__state *s = state_of(v);
        bool fits = (ports + 1) * LIMIT_REPLICAS <= NET__TARGETS_MAX;
        assert_int_equal(s->n_forwards, fits ? ports + 2 : 1);
        assert_int_equal(s->forwards[0].n_live, 2);
        if (fits) assert_int_equal(s->forwards[1].n_live, LIMIT_REPLICAS);
        assert_int_equal(net__state_service_rejection(s, big->id) == NULL, fits);
        net__state_free(s);
        view_free(v);
    }
}

/* Of APP in NET_A + 1, with the ports from FIRST on. */
static Orlop__ViewService *add_large(struct view *v, const char *app, uint32_t first,
                                     uint32_t ports) {
    Orlop__ViewService *s = view_service(v, "large", NET_A + 1, 0);
    mem_free(str_writable(s->app));
    s->app = mem_strdup(app);
    view_replicas(s, IP(172, 20, 0, 2), LIMIT_REPLICAS);
    for (uint32_t i = 0; i < ports; i++)
        view_port(s, ORLOP__PORT__PROTOCOL__TCP, first + i, first + i, "");
    return s;
}

static struct view *view_for_large(void) {
    struct view *v = view_with("12");
    view_network(v, NET_A + 1, IP(172, 20, 0, 0), IP(172, 20, 0, 1), false)->prefix_len = 16;
    return v;
}

static void test_a_tenant_gives_way_by_all_that_it_has(void **state) {
    (void) state;
    struct view *v = view_for_large();
    const Orlop__ViewService *largest = add_large(v, "globex@shop", 7000, 5);
    add_large(v, "acme@a", 8000, 3);
    add_large(v, "acme@b", 8100, 3);
    const Orlop__ViewService *last = add_large(v, "acme@c", 8200, 4);
    struct net__state *s = state_of(v);
    assert_null(net__state_service_rejection(s, largest->id));
    assert_non_null(net__state_service_rejection(s, last->id));
    assert_int_equal(s->n_left, 1);
    net__state_free(s);
    view_free(v);
}

/* Other machines may lead clients to these, too. */
static void test_replicas_that_do_not_serve_count_in_a_cluster(void **state) {
    (void) state;
    struct view *v = view_for_large();
    struct net__part part;
    v->own = (struct net_own){1, {.v4 = IP(10, 99, 0, 1)}};
    for (uint32_t i = 0; i < 2; i++) {
        struct net__state *loaded = state_of(v);
        Orlop__ViewService *new = add_large(v, "acme@a", 8000 + 100 * i, 7);
        for (size_t k = 0; k < new->n_endpoints; k++) new->endpoints[k]->serving = false;
        const struct net_change change = {.services = &new, .n_services = 1};
        assert_int_equal(net__state_part(&cfg, loaded, &change, 0, &part, NULL), i ? -EAGAIN : 0);
        if (!i) net__part_fini(&part);
        net__state_free(loaded);
    }
    struct net__state *s = state_of(v);
    assert_int_equal(s->n_opens, 7 * LIMIT_REPLICAS);
    assert_int_equal(s->n_left, 1);
    net__state_free(s);
    view_free(v);
}

static void test_published_twice_goes_to_one(void **state) {
    (void) state;
    struct view *v = view_with("12");
    view_port(v->services.v[0], ORLOP__PORT__PROTOCOL__TCP, 80, 8080, "");
    view_port(v->services.v[0], ORLOP__PORT__PROTOCOL__TCP, 81, 8080, "0.0.0.0");
    view_port(v->services.v[0], ORLOP__PORT__PROTOCOL__UDP, 80, 8080, "");
    view_port(v->services.v[0], ORLOP__PORT__PROTOCOL__TCP, 80, 8080, "10.99.0.1");
    view_port(v->services.v[0], ORLOP__PORT__PROTOCOL__TCP, 80, 0, ""); /* not chosen yet */
    view_port(v->services.v[0], ORLOP__PORT__PROTOCOL__TCP, 80, 8081, "::1");
    struct net__state *s = state_of(v);
    assert_int_equal(s->n_forwards, 4); /* VIP, tcp, udp, tcp on one address */
    net__state_free(s);
    view_free(v);
}

static void test_out_of_memory_leaves_nothing_behind(void **state) {
    (void) state;
    struct view *v = view_with("123");
    view_service(v, "other", NET_A, IP(10, 96, 0, 2));
    view_local(v, TASK(1), IP(10, 80, 0, 1));
    v->own = (struct net_own){1, {.v4 = IP(10, 99, 0, 1)}};
    view_peer(v, "two", 2, IP(10, 99, 0, 2));
    view_route(v->networks.v[0], IP(10, 80, 1, 0), 28, "two");
    struct net_view nv = view_of(v);
    struct net__state *loaded = state_with("345");
    int r = -ENOMEM;
    for (unsigned long i = 1; r != 0; i++) {
        struct net__state *s = NULL;
        mem_fail_after(i);
        r = net__state_from_view(&cfg, &nv, &s, NULL);
        if (r == 0) r = net__state_settle(s, loaded, 1);
        mem_fail_after(0);
        net__state_free(s);
        if (r != 0) assert_int_equal(r, -ENOMEM);
        assert_true(i < 1000);
    }
    net__state_free(loaded);
    view_free(v);
}

static void test_link_names_are_short_and_differ(void **state) {
    (void) state;
    char a[NET_IFNAME_MAX], b[NET_IFNAME_MAX], c[NET_IFNAME_MAX];
    net_link_name("1.2.3-4.5", NET_A, a);
    net_link_name("1.2.3-4.5", NET_A + 1, b);
    net_link_name("1.2.3-4.6", NET_A, c);
    assert_int_equal(strlen(a), 15);
    assert_true(str_starts(a, "olv"));
    assert_true(!str_eq(a, b) && !str_eq(a, c) && !str_eq(b, c));
    net_link_name("1.2.3-4.5", NET_A, b);
    assert_string_equal(a, b);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_delta_golden),
        cmocka_unit_test(test_stale_slots_go_a_second_later),
        cmocka_unit_test(test_stale_slots_are_used_again_within_the_second),
        cmocka_unit_test(test_sets_follow_networks_and_tasks),
        cmocka_unit_test(test_other_machines_are_elements),
        cmocka_unit_test(test_tenants_ask_no_cloud_as_the_machine),
        cmocka_unit_test(test_of_two_machines_with_one_address_the_older_one_has_it),
        cmocka_unit_test(test_each_address_is_one_machines),
        cmocka_unit_test(test_only_tasks_are_taken_for_tasks),
        cmocka_unit_test(test_what_is_wrong_is_left_out_by_itself),
        cmocka_unit_test(test_overlapping_networks_leave_the_older_one),
        cmocka_unit_test(test_what_has_most_is_left_out_first),
        cmocka_unit_test(test_a_tenant_gives_way_by_all_that_it_has),
        cmocka_unit_test(test_replicas_that_do_not_serve_count_in_a_cluster),
        cmocka_unit_test(test_published_twice_goes_to_one),
        cmocka_unit_test(test_out_of_memory_leaves_nothing_behind),
        cmocka_unit_test(test_link_names_are_short_and_differ),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
