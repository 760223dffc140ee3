// SPDX-License-Identifier: Apache-2.0
/* How the leader determines public endpoints, and which reported path faults it accepts. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <stdio.h>

#include "proto/base/clock.h"
#include "proto/base/str.h"
#include "proto/model/node_files.h"
#include "scheduler/session/nat.h"
#include "scheduler/session/path_faults.h"
#include "scheduler/session/session.h"
#include "scheduler/state/apply/apply_internal.h"

enum { PRIVATE = 0x0a000005, PUBLIC_A = 0x64400001, PUBLIC_B = 0x64400002 };

static struct sched sched;
static Orlop__Inventory inventory;
static uint8_t key[32];

static int setup(void **) {
    state_init(&sched.state);
    sched.state.rules = STATE_VERSION_NEWEST;
    sched.state.applied_idx = 7;
    orlop__inventory__init(&inventory);
    inventory.address = PRIVATE;
    inventory.answers_probes = true;
    inventory.wireguard_key = (ProtobufCBinaryData){sizeof key, key};
    return 0;
}

static int teardown(void **) {
    state_fini(&sched.state);
    return 0;
}

/* Registers NODE with `inventory`, connecting from SOURCE. */
static struct path_end hello(const char *node, uint32_t source) {
    SCOPED_ARENA(a, 1 << 20);
    Orlop__Inventory inv = inventory;
    Orlop__EntryNodeRegister e = ORLOP__ENTRY_NODE_REGISTER__INIT;
    e.node = arena_strdup(&a, node);
    e.store = (ProtobufCBinaryData){16, key};
    e.inventory = &inv;
    assert_int_equal(nat_detect_public_address(&sched.state, node, source, &a, &inv), 0);
    assert_int_equal(apply__node_register(&sched.state, &e, NULL), 0);
    return path_end_of_inventory(node, &inv);
}

static void test_an_endpoint_is_configured_or_observed(void **) {
    Orlop__NodeNat m;
    assert_int_equal(hello("a", PRIVATE).nat.address, 0);
    assert_int_equal(hello("a", 0x7f000001).nat.address, 0);
    assert_int_equal(hello("a", PUBLIC_A).nat.address, PUBLIC_A);
    assert_int_equal(hello("a", PRIVATE).nat.address, PUBLIC_A);
    assert_int_equal(hello("a", PUBLIC_B).nat.address, PUBLIC_B);
    inventory.nat = node_nat_to_pb(&(struct node_nat){PUBLIC_A, 99, true}, &m);
    const struct node_nat got = hello("a", PUBLIC_B).nat, want = {PUBLIC_A, 99, false};
    assert_memory_equal(&got, &want, sizeof got);
    m.port = 70000;
    assert_int_equal(hello("a", PRIVATE).nat.address, 0);
    inventory.answers_probes = false;
    assert_int_equal(hello("old", PUBLIC_A).nat.address, 0);
}

static void test_equal_addresses_need_two_sites_and_wireguard_everywhere(void **) {
    assert_false(hello("a", PUBLIC_A).nat.shares_address);
    assert_false(hello("b", PUBLIC_A).nat.shares_address);
    assert_true(hello("b", PUBLIC_B).nat.shares_address);
    assert_true(hello("a", PUBLIC_A).nat.shares_address);
    inventory.wireguard_key.len = 0;
    const struct path_end plain = hello("plain", PUBLIC_B);
    assert_false(plain.nat.shares_address);
    inventory.wireguard_key.len = sizeof key;
    assert_false(hello("c", PUBLIC_B).nat.shares_address);
    const struct path_end a = hello("a", PUBLIC_A);
    const Orlop__PathFault fault = ORLOP__PATH_FAULT__INIT;
    assert_true(a.nat.shares_address);
    assert_non_null(strstr(node_path_remedy(&a, &plain, &fault), "needs WireGuard"));
}

static void test_a_slow_or_down_peer_is_no_path_fault(void **) {
    static struct session sessions[2];
    static struct agent agent[2];
    const char *const names[] = {"a", "b"};
    struct agents agents = {.sched = &sched};
    struct node *n[2];
    Orlop__PathFault fault = ORLOP__PATH_FAULT__INIT, *list = &fault, out[NODE_PATH_FAULTS_MAX];
    Orlop__Heartbeat h = ORLOP__HEARTBEAT__INIT;
    for (int i = 0; i < 2; i++) {
        hello(names[i], 0);
        n[i] = state_node(&sched.state, names[i]);
        n[i]->up = true;
        sessions[i].stage = SESSION_SYNCED;
        sessions[i].acked_idx = sched.state.applied_idx;
        agent[i].session = &sessions[i];
        agent[i].heard_ms = INT64_MAX;
        assert_int_equal(map_set(&agents.by_node, names[i], &agent[i]), 0);
    }
    h.path_faults = &list;
    h.n_path_faults = 1;
    fault.kind = ORLOP__PATH_FAULT__KIND__NO_RESPONSE;
    fault.number = UINT32_MAX;
    path_faults_record(&agent[0], &h);
    assert_int_equal(path_faults_of(&agents, n[0], out), 0);
    fault.number = n[1]->number;
    path_faults_record(&agent[0], &h);
    assert_int_equal(path_faults_of(&agents, n[0], out), 1);

    n[1]->up = false;
    assert_int_equal(path_faults_of(&agents, n[0], out), 0);
    n[1]->up = true;
    sessions[1].acked_idx--;
    assert_int_equal(path_faults_of(&agents, n[0], out), 0);
    sessions[1].acked_idx++;
    agent[1].heard_ms = clock_mono_ms() - 3000;
    assert_int_equal(path_faults_of(&agents, n[0], out), 0);
    agent[1].heard_ms = INT64_MAX;

    fault.kind = ORLOP__PATH_FAULT__KIND__ONE_WAY;
    fault.number = n[0]->number;
    path_faults_record(&agent[1], &h);
    assert_int_equal(path_faults_of(&agents, n[0], out), 0);
    assert_int_equal(path_faults_of(&agents, n[1], out), 1);
    map_fini(&agents.by_node);
}

static void test_endpoint_syntax(void **) {
    static const char *const bad[] = {"",
                                      ":1",
                                      "name",
                                      "192.0.2.1:",
                                      "192.0.2.1:0",
                                      "192.0.2.1:65536",
                                      "192.0.2.1:1:2",
                                      "[192.0.2.1]",
                                      "2001:db8::1",
                                      "127.0.0.1",
                                      "224.0.0.1"};
    struct node_nat nat;
    char text[64], ip[STR_IPV4_MAX];
    for (size_t i = 0; i < array_len(bad); i++)
        assert_int_equal(node_endpoint_parse(bad[i], &nat), -EINVAL);
    for (uint32_t i = 0, random = 1; i < 10000; i++) {
        random = random * 1664525 + 1013904223;
        uint32_t port = 1 + random % 70000;
        snprintf(text, sizeof text, "%s:%u", str_from_ipv4(random, ip), port);
        bool parsed = node_endpoint_parse(text, &nat) == 0;
        assert_int_equal(parsed, node_nat_is_valid(random, port));
        assert_true(!parsed || (nat.address == random && nat.port == port));
    }
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void) {
    const struct CMUnitTest tests[] = {
        TEST(test_an_endpoint_is_configured_or_observed),
        TEST(test_equal_addresses_need_two_sites_and_wireguard_everywhere),
        TEST(test_a_slow_or_down_peer_is_no_path_fault),
        cmocka_unit_test(test_endpoint_syntax),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
