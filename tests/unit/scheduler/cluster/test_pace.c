// SPDX-License-Identifier: Apache-2.0
/* Certificates are renewed a few at a time, and nobody takes all of them. Nor do strangers take a follower's way to the
 * leader; for that the bus and the log are played. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <stdio.h>

#include "bus.pb-c.h"
#include "scheduler/cluster/cert_limit.h"
#include "scheduler/cluster/cluster.h"
#include "scheduler/cluster/internal.h"
#include "scheduler/cluster/join.h"
#include "scheduler/cluster/peers.h"

static const int64_t second = 1000000000, begin = 100 * second;

/* How many of TIMES at NOW. */
static int ask(struct cert_limit *p, const char *who, int times, int64_t now) {
    int n = 0;
    for (int i = 0; i < times; i++) n += cert_limit_admits(p, who, now);
    return n;
}

static void test_one_member_leaves_room_to_the_others(void **) {
    struct cert_limit p = {0};
    assert_int_equal(ask(&p, "mallory", 1000, begin), CERT_LIMIT_ONE * CERT_LIMIT_BURST_S);
    assert_int_equal(ask(&p, "ann", 1, begin), 1);
    assert_int_equal(ask(&p, "mallory", 1000, begin + second), CERT_LIMIT_ONE);
    assert_int_equal(ask(&p, "mallory", 1000, begin + 100 * second),
                     CERT_LIMIT_ONE * CERT_LIMIT_BURST_S);
    cert_limit_fini(&p);
}

/* As after `ca rotate`: more than there are rows for. */
static void test_all_nodes_at_once_get_theirs_one_after_the_other(void **) {
    enum { NODES = 10000 };
    static bool done[NODES];
    struct cert_limit p = {0};
    char name[32];
    int left = NODES, rounds = 0;
    for (int64_t now = begin; left; now += second, rounds++) {
        int got = 0;
        for (int i = 0; i < NODES; i++) {
            snprintf(name, sizeof name, "n%d", i);
            if (done[i] || !cert_limit_admits(&p, name, now)) continue;
            done[i] = true;
            got++;
        }
        assert_true(got <= (rounds ? CERT_LIMIT_ALL : CERT_LIMIT_ALL * CERT_LIMIT_BURST_S));
        assert_true(map_len(&p.rows) <= CERT_LIMIT_ROWS_MAX);
        left -= got;
        assert_true(rounds < 2 * NODES / CERT_LIMIT_ALL);
    }
    cert_limit_fini(&p);
}

/* --- a follower --- */

struct bus_conn {
    struct bus_peer peer;
    size_t queued;
};
struct bus_stream {
    struct bus_conn conn;
    int relayed;
};

static struct bus_conn leader;

size_t bus_conn_queued(const struct bus_conn *c) {
    return c->queued;
}
struct bus_conn *bus_stream_conn(struct bus_stream *s) {
    return &s->conn;
}
struct bus_peer bus_conn_peer(const struct bus_conn *c) {
    return c->peer;
}
struct host_ip bus_conn_peer_ip(const struct bus_conn *c) {
    return (struct host_ip){.v4 = !c->peer.bears};
}
int bus_request(struct bus_conn *c, uint32_t, const void *, size_t len,
                const struct bus_stream_ops *, void *, struct bus_stream **ret) {
    if (c->queued >= 16 << 20) return -ENOBUFS; /* bus.h */
    c->queued += len;
    *ret = NULL;
    return 0;
}
void bus_stream_accept(struct bus_stream *, const struct bus_stream_ops *, void *) {
}
void bus_fail(struct bus_stream *s, int code, const char *fmt, ...) {
    (void) s, (void) code, (void) fmt;
}
void bus_relay(struct bus_stream *a, struct bus_stream *) {
    a->relayed++;
}
void store_get_membership_status(struct store *, struct store_view *ret) {
    *ret = (struct store_view){.self = 1, .leader = 2};
}
int store_transfer_leadership(struct store *, void (*cb)(void *ctx), void *ctx) {
    (void) cb, (void) ctx;
    return 0;
}
bool cluster_lacks_quorum(const struct store_view *v) {
    return !v->leader;
}
struct bus_conn *peers_request_conn(const struct cluster *, uint64_t) {
    return &leader;
}
bool join_has_valid_cluster_token(struct sched *s, const uint8_t *body, size_t len) {
    return s && body && len;
}

enum { ASKED = 1000 };
static const uint32_t without_role[] = {ORLOP__METHOD__JOIN, ORLOP__METHOD__TOKEN_SHOW,
                                        ORLOP__METHOD__TOKEN_EXCHANGE, ORLOP__METHOD__TOKEN_END};

/* How many of ASKED reach the leader. */
static int passed_on(uint32_t method, bool by_worker) {
    static struct sched s;
    static struct cluster c;
    struct bus_stream stream = {.conn.peer = {.uid = (uid_t) -1, .bears = by_worker}};
    s.store = (void *) &s;
    c = (struct cluster){.sched = &s};
    for (int i = 0; i < ASKED; i++) cluster_forward_to_leader(&c, &stream, method, NULL, 0);
    cert_limit_fini(&c.strangers);
    return stream.relayed;
}

static void test_whatever_needs_no_role_goes_to_the_leader_at_a_pace(void **) {
    for (size_t i = 0; i < array_len(without_role); i++)
        assert_in_range(passed_on(without_role[i], false), 1, ASKED / 2);
}

static void test_visitors_of_the_http_api_keep_no_other_from_logging_in(void **) {
    assert_int_equal(passed_on(ORLOP__METHOD__TOKEN_EXCHANGE, true), ASKED);
}

/* The leader reads nothing meanwhile. */
static void test_a_viewer_leaves_others_their_way_to_the_leader(void **) {
    static struct sched s;
    static struct cluster c = {.sched = &s};
    struct bus_stream viewer = {.conn.peer = {.uid = (uid_t) -1, .role = ROLE_VIEWER}};
    struct bus_stream tenant = {.conn.peer = {.uid = (uid_t) -1, .role = ROLE_TENANT}};
    s.store = (void *) &s;
    for (size_t len = 1; len <= BUS_FRAME_MAX; len *= 2)
        for (int i = 0; i < 2; i++)
            cluster_forward_to_leader(&c, &viewer, ORLOP__METHOD__APP_LIST, NULL, len);
    cluster_forward_to_leader(&c, &tenant, ORLOP__METHOD__APP_APPLY, NULL, BUS_FRAME_MAX);
    leader.queued = 0;
    assert_true(viewer.relayed > 0);
    assert_int_equal(tenant.relayed, 1);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_one_member_leaves_room_to_the_others),
        cmocka_unit_test(test_all_nodes_at_once_get_theirs_one_after_the_other),
        cmocka_unit_test(test_whatever_needs_no_role_goes_to_the_leader_at_a_pace),
        cmocka_unit_test(test_visitors_of_the_http_api_keep_no_other_from_logging_in),
        cmocka_unit_test(test_a_viewer_leaves_others_their_way_to_the_leader),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
