// SPDX-License-Identifier: Apache-2.0
/* The decisions of path probing, on a simulated network. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "agent/network/probe_table.h"
#include "runtime/net/probe_frame.h"

/* On the wire: VXLAN, WireGuard, IPv4 and two Ethernet headers. */
enum { SMALL_FRAME = PROBE_SMALL_BYTES + 124, FULL_FRAME = 1514 };

static struct probe_table table;
static struct network {
    bool blocked;
    uint32_t black_hole; /* the peer whose path drops full-size packets */
    size_t bytes;
    unsigned loss_percent, reconnects, alternates;
    uint64_t random;
    struct {
        uint32_t number;
        enum probe_kind kind;
    } sent[(1 + PROBE_SIZE_RETRIES) * PROBE_PENDING_MAX + PROBE_BATCH];
    size_t n_sent;
} net;

static void on_send(void *, const struct probe_peer *p, enum probe_kind kind) {
    assert_true(net.n_sent < array_len(net.sent));
    net.sent[net.n_sent].number = p->number;
    net.sent[net.n_sent++].kind = kind;
}

static void on_reconnect(void *, const struct probe_peer *p) {
    net.reconnects++;
    net.alternates += p->alternate;
}

static bool round_trip(void) {
    for (int i = 0; i < 2; i++) {
        net.random = net.random * 6364136223846793005u + 1442695040888963407u;
        if ((net.random >> 33) % 100 < net.loss_percent) return false;
    }
    return !net.blocked;
}

static void exchange(struct probe_peer *p, size_t request_bytes, size_t response_bytes) {
    bool full_size = request_bytes == FULL_FRAME;
    net.bytes += request_bytes + response_bytes;
    if (full_size && p->number == net.black_hole) return;
    if (round_trip()) probe_table_handle_response(&table, p, full_size);
}

static void deliver(void) {
    for (size_t i = 0; i < net.n_sent; i++) {
        struct probe_peer *p = probe_table_find(&table, net.sent[i].number);
        enum probe_kind kind = net.sent[i].kind;
        if (kind == PROBE_KIND_OUTBOUND) exchange(p, FULL_FRAME, SMALL_FRAME);
        if (kind >= PROBE_KIND_ECHO) exchange(p, FULL_FRAME, FULL_FRAME);
        if (kind == PROBE_KIND_SMALL || kind == PROBE_KIND_DIAGNOSE)
            exchange(p, SMALL_FRAME, SMALL_FRAME);
    }
    net.n_sent = 0;
}

static void rounds(unsigned n) {
    while (n--) {
        probe_table_run_round(&table);
        deliver();
    }
}

static void set_peers(uint32_t n) {
    struct probe_peer *v = mem_array(n + 1, sizeof *v);
    assert_non_null(v);
    for (uint32_t i = 0; i < n; i++) v[i] = (struct probe_peer){.number = n + 1 - i};
    probe_table_set_peers(&table, 1, v, n);
    deliver();
}

static int setup(void **) {
    static const struct probe_ops ops = {on_send, on_reconnect};
    net = (struct network){.random = 1};
    probe_table_init(&table, &ops, NULL);
    set_peers(1);
    return 0;
}

static int teardown(void **) {
    probe_table_fini(&table);
    return 0;
}

#define assert_fault(kind) assert_int_equal(table.peers[0].fault, ORLOP__PATH_FAULT__KIND__##kind)

static void test_each_fault_is_classified_and_cleared(void **) {
    net.blocked = true;
    rounds(PROBE_LIMIT);
    assert_fault(NONE);
    rounds(1);
    assert_fault(NO_RESPONSE);
    probe_table_handle_fault_notice(&table, table.peers);
    rounds(1);
    assert_fault(ONE_WAY);
    rounds(PROBE_LIMIT);
    assert_fault(NO_RESPONSE);
    net.blocked = false;
    net.black_hole = table.peers[0].number;
    rounds(2);
    assert_fault(NONE);
    rounds(PROBE_LIMIT);
    assert_fault(MTU);
    net.black_hole = 0;
    rounds(1);
    assert_fault(NONE);
    assert_false(probe_table_run_round(&table));
}

static void test_a_day_of_packet_loss_is_no_fault(void **) {
    set_peers(4);
    table.changed = false;
    net.loss_percent = 10;
    rounds(2 * 86400);
    assert_false(table.changed);
    assert_int_equal(net.reconnects, 0);
}

static void test_a_round_is_bounded_and_all_peers_get_a_turn(void **) {
    set_peers(4000);
    probe_table_run_round(&table);
    assert_in_range(net.n_sent, PROBE_BATCH, 2 * PROBE_BATCH);
    deliver();
    rounds(1000);
    assert_int_equal(table.n_confirmed, 4000);
    net.blocked = true;
    rounds(4000);
    assert_true(list_empty(&table.idle) && list_empty(&table.pending));
    net.blocked = false;
    rounds(1000);
    assert_true(list_empty(&table.failed));
}

static const uint32_t cluster_peers[] = {1, 2, 4, 5, 9, 24, 100};

static void start_cluster(uint32_t peers) {
    net.blocked = false;
    net.black_hole = 0;
    set_peers(0);
    set_peers(peers);
    rounds(peers);
    assert_int_equal(table.n_confirmed, peers);
}

/* Release 0.5.0 exchanged full-size packets with PROBE_BATCH peers in every round. */
static void test_idle_probes_cost_less_than_half_of_echoes(void **) {
    enum { ROUNDS = 1000 };
    for (uint32_t peers = 1; peers < 25; peers++) {
        size_t echoes = peers < PROBE_BATCH ? peers : PROBE_BATCH;
        start_cluster(peers);
        net.bytes = 0;
        rounds(ROUNDS);
        assert_in_range(net.bytes, 1, ROUNDS * echoes * FULL_FRAME);
    }
}

/* The time from just after a round until P has a fault, with the intervals of probes.c. */
static unsigned ms_until_fault(const struct probe_peer *p) {
    unsigned ms = 0;
    for (bool overdue = false; !p->fault && ms < 100000; deliver()) {
        ms += overdue ? 500 : 1000;
        overdue = probe_table_run_round(&table);
    }
    return ms;
}

/* The bound is that of a blocked path: the wait for the peer's turn, and PROBE_LIMIT retries. */
static void test_an_mtu_fault_is_found_as_soon_as_a_blocked_path(void **) {
    for (size_t i = 0; i < array_len(cluster_peers); i++) {
        const uint32_t peers = cluster_peers[i], turn = (peers + PROBE_BATCH - 1) / PROBE_BATCH;
        for (uint32_t phase = 0; phase < turn + PROBE_SIZE_LAG_ROUNDS; phase++) {
            start_cluster(peers);
            table.round = phase;
            net.black_hole = table.peers[0].number;
            assert_in_range(ms_until_fault(table.peers), 3000, turn * 1000 + 6500);
            assert_fault(MTU);
        }
    }
}

static void test_size_checks_delay_no_turn(void **) {
    for (size_t i = 0; i < array_len(cluster_peers); i++) {
        const uint32_t peers = cluster_peers[i], turn = (peers + PROBE_BATCH - 1) / PROBE_BATCH;
        uint32_t last_probed[128] = {0};
        start_cluster(peers);
        for (uint32_t round = 1; round < 200; round++, deliver()) {
            probe_table_run_round(&table);
            for (size_t k = 0; k < net.n_sent; k++) last_probed[net.sent[k].number] = round;
            for (size_t k = 0; k < peers; k++)
                assert_in_range(round - last_probed[table.peers[k].number], 0, turn - 1);
        }
    }
}

static void test_a_notice_causes_an_echo_without_a_notice(void **) {
    probe_table_handle_fault_notice(&table, table.peers);
    probe_table_run_round(&table);
    assert_int_equal(net.n_sent, 1);
    assert_int_equal(net.sent[0].kind, PROBE_KIND_ECHO);
}

static void test_a_fault_survives_a_new_view_until_its_node_leaves(void **) {
    net.blocked = true;
    rounds(PROBE_LIMIT + 1);
    set_peers(3);
    assert_fault(NO_RESPONSE);
    assert_int_equal(table.n_confirmed, 1);
    set_peers(0);
    set_peers(1);
    assert_fault(NONE);
}

static void test_reconnects_try_the_last_endpoint_then_both(void **) {
    net.blocked = true;
    rounds(PROBE_LIMIT);
    assert_int_equal(net.reconnects, 1);
    assert_int_equal(net.alternates, 0);
    rounds(20);
    assert_int_equal(net.reconnects, 5);
    assert_int_equal(net.alternates, 2);
}

static void test_many_notices_cause_one_probe(void **) {
    net.blocked = true;
    rounds(1);
    for (int i = 0; i < 100; i++) probe_table_handle_fault_notice(&table, table.peers);
    assert_int_equal(net.n_sent, 1);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void) {
    const struct CMUnitTest tests[] = {
        TEST(test_each_fault_is_classified_and_cleared),
        TEST(test_a_day_of_packet_loss_is_no_fault),
        TEST(test_a_round_is_bounded_and_all_peers_get_a_turn),
        TEST(test_idle_probes_cost_less_than_half_of_echoes),
        TEST(test_an_mtu_fault_is_found_as_soon_as_a_blocked_path),
        TEST(test_size_checks_delay_no_turn),
        TEST(test_a_notice_causes_an_echo_without_a_notice),
        TEST(test_a_fault_survives_a_new_view_until_its_node_leaves),
        TEST(test_reconnects_try_the_last_endpoint_then_both),
        TEST(test_many_notices_cause_one_probe),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
