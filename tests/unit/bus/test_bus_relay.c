// SPDX-License-Identifier: Apache-2.0
/* A stream that is relayed to another connection: what is passed on, and how much all relays may keep. */
#include "proto/bus/internal.h"
#include "rig.h"

/* client == accepted -> (relay) -> accepted -> client: both hops over the same pair of buses. */
static void relay_to_client(struct rig *r) {
    rig_listen(r);
    rig_dial(r);
    r->relay_to = r->accepted;
}

static void test_relay_passes_data_and_end(void **state) {
    struct rig *r = *state;
    relay_to_client(r);
    r->push_messages = 500;
    r->push_size = 50000;
    static struct rec rec = {0};
    char body[2] = {M_PUSH, 0};
    (void) rig_request(r, &rec, M_RELAY, body);
    assert_true(rig_until_closed(r, &rec));
    assert_int_equal(rec.err.code, 0);
    assert_int_equal(rec.bytes, 500 * 50000);
    assert_false(rec.torn);
    assert_true(rig_until_closed(r, &r->recs[0]));
    assert_int_equal(r->recs[0].err.code, 0);
}

static bool holds_all(struct rig *r, void *arg) {
    return r->n_recs && r->recs[0].messages == *(size_t *) arg;
}

/* More of them than go at once; their credit is given once. */
static void test_relay_passes_on_what_came_before_it(void **state) {
    struct rig *r = *state;
    enum { SIZE = 128, HELD = 5000, LATER = 10000 };
    static struct rec asker = {.to_send = HELD, .size = SIZE};
    uint8_t body[SIZE];
    struct bus_stream *to;
    size_t held = HELD;
    relay_to_client(r);
    (void) rig_request(r, &asker, M_TAKE_HOLD, "");
    rec_pump(&asker);
    assert_true(rig_until(r, holds_all, &held));
    assert_int_equal(bus_request(r->relay_to, M_TAKE, NULL, 0, &rec_ops, NULL, &to), 0);
    for (size_t i = 0; i < HELD; i++) {
        for (size_t k = 0; k < SIZE; k++) body[k] = (uint8_t) (i * SIZE + k);
        assert_int_equal(bus_relay_first(to, body, SIZE), 0);
    }
    bus_relay(r->recs[0].s, to);
    asker.to_send = LATER;
    asker.end_after = true;
    rec_pump(&asker);
    assert_true(rig_until_closed(r, &asker));
    assert_int_equal(asker.err.code, 0);
    assert_int_equal(r->recs[1].messages, HELD + LATER);
    assert_false(r->recs[1].torn);
}

static bool is_ended(struct rig *, void *arg) {
    return ((const struct rec *) arg)->ends > 0;
}

static void count_end(void *ctx, struct bus_stream *) {
    ((struct rec *) ctx)->ends++;
}

/* Else it would keep a stream of the connection to who answers, which all share. */
static void test_relay_ends_for_an_asker_that_never_does(void **state) {
    static const struct bus_stream_ops never_ends = {.end = count_end};
    static struct rec rec;
    struct rig *r = *state;
    const char body[] = {M_PUSH};
    relay_to_client(r);
    assert_int_equal(bus_request(r->dialed, M_RELAY, body, sizeof body, &never_ends, &rec, &rec.s),
                     0);
    assert_true(rig_until(r, is_ended, &rec));
    assert_true(rig_until_closed(r, &r->recs[0]));
    assert_int_equal(r->recs[0].err.code, 0);
}

static void test_relay_passes_errors_both_ways(void **state) {
    struct rig *r = *state;
    relay_to_client(r);
    static struct rec refused = {0}, cancelled = {0};
    char body[3] = {M_REFUSE, 'x', 0};
    (void) rig_request(r, &refused, M_RELAY, body);
    assert_true(rig_until_closed(r, &refused));
    assert_int_equal(refused.err.code, -ENOENT);
    assert_string_equal(refused.err.text, "no such thing as 'x'");
    body[0] = M_TAKE;
    (void) rig_request(r, &cancelled, M_RELAY, body);
    take_one(r);
    bus_cancel(cancelled.s);
    assert_true(rig_until_closed(r, &r->recs[0]));
    assert_int_equal(r->recs[0].err.code, -ECANCELED);
}

enum { RELAYS = 40, RELAYS_KEPT = BUS_RELAY_BYTES / BUS_WINDOW };

static bool relay_is_full(struct rig *r, void *arg) {
    size_t *seen = arg;
    bool stuck = r->recs[0].bytes > 0 && *seen == r->recs[0].bytes;
    *seen = r->recs[0].bytes;
    return stuck && *seen > BUS_WINDOW / 2;
}

static void test_relay_stops_the_sender_of_a_slow_reader(void **state) {
    struct rig *r = *state;
    relay_to_client(r);
    static struct rec rec = {.to_send = 100, .size = 100000, .end_after = true};
    char body[2] = {M_TAKE_HOLD, 0};
    (void) rig_request(r, &rec, M_RELAY, body);
    take_one(r);
    rec_pump(&rec);
    size_t seen = 0;
    assert_true(rig_until(r, relay_is_full, &seen));
    assert_true(rec.to_send > 60);              /* a window on each hop */
    static struct rec other = {.next_in = 'o'}; /* the connection is free for others */
    (void) rig_request(r, &other, M_ECHO, "o");
    assert_true(rig_until_closed(r, &other));
    r->recs[0].hold = false;
    bus_consumed(r->recs[0].s, r->recs[0].held);
    assert_true(rig_until_closed(r, &rec));
    assert_int_equal(rec.err.code, 0);
    assert_int_equal(r->recs[0].bytes, 100 * 100000);
    assert_false(r->recs[0].torn);
}

static bool closed_enough(struct rig *, void *arg) {
    const struct rec *recs = arg;
    size_t n = 0;
    for (size_t i = 0; i < RELAYS; i++) n += recs[i].closed;
    return n >= RELAYS - RELAYS_KEPT;
}

/* Each keeps a window of 1 MiB; those that find no room in BUS_RELAY_BYTES are ended with a
 * sentence, the others are whole. */
static void test_relays_together_keep_no_more_than_their_bound(void **state) {
    struct rig *r = *state;
    relay_to_client(r);
    static struct rec recs[RELAYS];
    char body[2] = {M_TAKE_HOLD, 0};
    for (size_t i = 0; i < RELAYS; i++) {
        recs[i] = (struct rec){.to_send = 30, .size = 100000, .end_after = true};
        (void) rig_request(r, &recs[i], M_RELAY, body);
        rec_pump(&recs[i]);
    }
    assert_true(rig_until(r, closed_enough, recs));
    for (size_t i = 0; i < r->n_recs; i++) {
        r->recs[i].hold = false;
        if (r->recs[i].s) bus_consumed(r->recs[i].s, r->recs[i].held);
    }
    size_t ended = 0;
    for (size_t i = 0; i < RELAYS; i++) {
        assert_true(rig_until_closed(r, &recs[i]));
        ended += recs[i].err.code == -EBUSY && strstr(recs[i].err.text, "too slowly");
        if (recs[i].err.code == 0) assert_int_equal(recs[i].to_send, 0);
    }
    assert_int_equal(ended, RELAYS - RELAYS_KEPT);
    for (size_t i = 0; i < r->n_recs; i++) {
        assert_true(rig_until_closed(r, &r->recs[i]));
        assert_false(r->recs[i].torn);
        if (r->recs[i].err.code == 0) assert_int_equal(r->recs[i].bytes, 30 * 100000);
    }
}

enum { SMALL = BUS_WINDOW / 4, SMALL_RELAYS = BUS_RELAY_BYTES / SMALL };

static bool has_sent_or_ended(struct rig *, void *arg) {
    const struct rec *rec = arg;
    return !rec->to_send || rec->closed;
}

static bool has_all(struct rig *r, void *arg) {
    return r->n_recs == *(size_t *) arg && r->recs[r->n_recs - 1].bytes >= BUS_WINDOW;
}

/* Its reader takes one window of the N pieces. */
static void relay_unread(struct rig *r, struct rec *rec, size_t n) {
    char body[2] = {M_TAKE_HOLD, 0};
    size_t readers = r->n_recs + 1;
    *rec = (struct rec){.to_send = n, .size = SMALL / 2};
    (void) rig_request(r, rec, M_RELAY, body);
    rec_pump(rec);
    assert_true(rig_until(r, has_sent_or_ended, rec));
    if (!rec->closed) assert_true(rig_until(r, has_all, &readers));
}

static bool is_dialed(struct rig *r, void *) {
    return bus_conn_is_up(r->dialed);
}

static void wait_for_echo(struct rig *r) {
    static struct rec echo;
    echo = (struct rec){.next_in = 'o'};
    (void) rig_request(r, &echo, M_ECHO, "o");
    assert_true(rig_until_closed(r, &echo));
}

static void test_relays_that_one_leaves_unread_end_none_of_another(void **state) {
    struct rig *r = *state;
    static struct rec small[SMALL_RELAYS], large;
    const size_t window = BUS_WINDOW / (SMALL / 2);
    size_t ended = 0;
    relay_to_client(r);
    for (size_t i = 0; i < SMALL_RELAYS; i++) relay_unread(r, &small[i], window + 1);
    wait_for_echo(r);
    struct bus_conn *first = r->dialed;
    assert_true(rig_try_dial(r, NULL));
    assert_true(rig_until(r, is_dialed, NULL));
    relay_unread(r, &large, window + 4);
    wait_for_echo(r);
    r->dialed = first;
    wait_for_echo(r);
    for (size_t i = 0; i < SMALL_RELAYS; i++) ended += small[i].closed;
    assert_false(large.closed);
    assert_true(ended > 0);
}

static void test_relay_broken_connection_ends_both(void **state) {
    struct rig *r = *state;
    relay_to_client(r);
    static struct rec rec = {0};
    char body[2] = {M_TAKE, 0};
    (void) rig_request(r, &rec, M_RELAY, body);
    take_one(r);
    bus_conn_close(r->accepted);
    assert_true(rig_until_closed(r, &rec));
    assert_true(rig_until_closed(r, &r->recs[0]));
    assert_int_equal(rec.err.code, -ECONNRESET);
    r->relay_to = NULL;
}

int main(void) {
#define T(name) cmocka_unit_test_setup_teardown(name, rig_setup, rig_teardown)
    const struct CMUnitTest tests[] = {
        T(test_relay_passes_data_and_end),
        T(test_relay_passes_on_what_came_before_it),
        T(test_relay_ends_for_an_asker_that_never_does),
        T(test_relay_passes_errors_both_ways),
        T(test_relay_stops_the_sender_of_a_slow_reader),
        T(test_relays_together_keep_no_more_than_their_bound),
        T(test_relay_broken_connection_ends_both),
        T(test_relays_that_one_leaves_unread_end_none_of_another),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
