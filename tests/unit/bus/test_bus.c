// SPDX-License-Identifier: Apache-2.0
/* Requests and streams between two buses: credit, ends, failures, connections that break. */
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proto/bus/internal.h"
#include "rig.h"

static void test_request_is_answered(void **state) {
    struct rig *r = *state;
    rig_listen(r);
    rig_dial(r);
    static struct rec rec = {0};
    (void) rig_request(r, &rec, M_ECHO, "\1\2\3");
    rec.next_in = 1;
    assert_true(rig_until_closed(r, &rec));
    assert_int_equal(rec.messages, 1);
    assert_int_equal(rec.bytes, 3);
    assert_false(rec.torn);
    assert_int_equal(rec.ends, 1);
    assert_int_equal(rec.closed, 1);
    assert_int_equal(rec.err.code, 0);
}

static void test_refused_request_brings_code_and_sentence(void **state) {
    struct rig *r = *state;
    rig_listen(r);
    rig_dial(r);
    static struct rec refused = {0}, ignored = {0};
    (void) rig_request(r, &refused, M_REFUSE, "db");
    (void) rig_request(r, &ignored, M_IGNORE, "");
    assert_true(rig_until_closed(r, &refused));
    assert_true(rig_until_closed(r, &ignored));
    assert_int_equal(refused.err.code, -ENOENT);
    assert_string_equal(refused.err.text, "no such thing as 'db'");
    assert_int_equal(ignored.err.code, -ENOSYS);
}

static void test_local_socket_is_private_and_names_the_peer(void **state) {
    struct rig *r = *state;
    rig_listen(r);
    rig_dial(r);
    struct stat st;
    assert_int_equal(stat(r->url + strlen("ipc://"), &st), 0);
    assert_int_equal(st.st_mode & 0777, 0600);
    assert_int_equal(bus_conn_peer(r->accepted).uid, getuid());
    assert_int_equal(bus_conn_peer(r->accepted).pid, getpid());
}

static void test_both_sides_open_streams(void **state) {
    struct rig *r = *state;
    rig_listen(r);
    rig_dial(r);
    static struct rec up = {.next_in = 'u'}, down = {.next_in = 'd'};
    (void) rig_request(r, &up, M_ECHO, "u");
    assert_int_equal(bus_request(r->accepted, M_ECHO, "d", 1, &rec_ops, &down, &down.s), 0);
    assert_true(rig_until_closed(r, &up));
    assert_true(rig_until_closed(r, &down));
    assert_int_equal(up.bytes + down.bytes, 2);
    assert_false(up.torn || down.torn);
    assert_int_equal(down.err.code, 0);
}

static bool slow_is_full(struct rig *r, void *arg) {
    (void) arg;
    return r->recs[0].held > BUS_WINDOW / 2 + 4 * 100000;
}

static bool got_all(struct rig *r, void *arg) {
    (void) r;
    const struct rec *rec = arg;
    return rec->bytes == 100 * 100000;
}

/* The slow reader's stream stops at the window, another one on the same connection runs; then the
 * slow one takes everything in order. */
static void test_slow_reader_stops_its_own_stream_only(void **state) {
    struct rig *r = *state;
    rig_listen(r);
    rig_dial(r);
    static struct rec slow = {.to_send = 100, .size = 100000},
                      fast = {.to_send = 100, .size = 100000};
    (void) rig_request(r, &slow, M_TAKE_HOLD, "");
    (void) rig_request(r, &fast, M_TAKE, "");
    rec_pump(&slow);
    rec_pump(&fast);
    size_t two = 2;
    assert_true(rig_until(r, server_has, &two));
    assert_true(rig_until(r, got_all, &r->recs[1]));
    assert_true(rig_until(r, slow_is_full, NULL));
    assert_true(r->recs[0].bytes <= BUS_WINDOW + BUS_WINDOW / 2);
    assert_true(slow.to_send > 80);
    assert_int_equal(bus_send(slow.s, "x", BUS_WINDOW / 2), -EAGAIN);
    r->recs[0].hold = false;
    bus_consumed(r->recs[0].s, r->recs[0].held);
    assert_true(rig_until(r, got_all, &r->recs[0]));
    assert_false(r->recs[0].torn || r->recs[1].torn);
}

/* A connection full of what others want to send is no reason to be taken for dead. */
static void test_urgent_stream_passes_a_full_queue(void **state) {
    struct rig *r = *state;
    rig_listen(r);
    rig_dial(r);
    static struct rec bulk[4], plain, urgent;
    static char block[BUS_WINDOW / 2];
    static struct rec asker;
    size_t one = 1;
    assert_int_equal(bus_request(r->accepted, M_TAKE, NULL, 0, &rec_ops, &asker, &asker.s), 0);
    assert_true(rig_until(r, server_has, &one));
    for (size_t i = 0; i < array_len(bulk); i++) {
        (void) rig_request(r, &bulk[i], M_TAKE_HOLD, "");
        while (bus_send(bulk[i].s, block, sizeof block) == 0) continue;
    }
    (void) rig_request(r, &plain, M_TAKE, "");
    (void) rig_request(r, &urgent, M_TAKE, "");
    bus_stream_urgent(urgent.s);
    assert_int_equal(bus_send(plain.s, "x", 1), -EAGAIN);
    assert_int_equal(bus_send(urgent.s, "x", 1), 0);
    assert_int_equal(bus_send(r->recs[0].s, block, sizeof block), -EAGAIN);
    assert_int_equal(bus_send(r->recs[0].s, "x", 1), 0); /* nor for a short answer to fail */
    assert_int_equal(bus_send(r->recs[0].s, "x", 1), -EAGAIN);
}

static bool all_have_come(struct rig *r, void *arg) {
    return r->recs[0].messages + r->recs[1].messages == *(size_t *) arg;
}

/* A reader takes a few frames a turn, however short they are. */
static void test_tiny_messages_keep_nobody_waiting(void **state) {
    struct rig *r = *state;
    enum { EACH = 20000 };
    rig_listen(r);
    rig_dial(r);
    static struct rec empty = {.to_send = EACH}, tiny = {.to_send = EACH, .size = 1}, other;
    (void) rig_request(r, &empty, M_TAKE, "");
    (void) rig_request(r, &tiny, M_TAKE, "");
    rec_pump(&empty);
    rec_pump(&tiny);
    (void) rig_request(r, &other, M_ECHO, "x");
    assert_true(rig_until_closed(r, &other));
    assert_in_range(r->recs[0].messages + r->recs[1].messages, 1, EACH / 2);
    size_t all = 2 * EACH;
    assert_true(rig_until(r, all_have_come, &all));
    assert_false(r->recs[1].torn);
}

static void test_messages_of_every_size_arrive_whole(void **state) {
    struct rig *r = *state;
    rig_listen(r);
    rig_dial(r);
    static const size_t sizes[] = {
        0, 1, 4093, 65536, BUS_WINDOW / 2 + 1, BUS_WINDOW + 7, BUS_FRAME_MAX};
    for (size_t i = 0; i < sizeof sizes / sizeof *sizes; i++) {
        struct rec rec = {0};
        r->push_messages = 3;
        r->push_size = sizes[i];
        (void) rig_request(r, &rec, M_PUSH, "");
        assert_true(rig_until_closed(r, &rec));
        assert_int_equal(rec.err.code, 0);
        assert_int_equal(rec.messages, 3);
        assert_int_equal(rec.bytes, 3 * sizes[i]);
        assert_false(rec.torn);
    }
}

static bool has_bytes(struct rig *r, void *arg) {
    return r->n_recs > 0 && r->recs[0].bytes == *(size_t *) arg;
}

/* The loop does not run, so nobody reads: each message is gone within its tick until the socket is
 * full, and the one that nng had to give back arrives once, in its place. */
static void test_send_needs_no_other_thread_until_the_socket_is_full(void **state) {
    struct rig *r = *state;
    rig_listen(r);
    rig_dial(r);
    static struct rec rec = {.size = 100};
    size_t bytes = 0;
    (void) rig_request(r, &rec, M_TAKE, "");
    for (; !r->dialed->wire->sending && bytes < BUS_WINDOW / 2; bytes += rec.size) {
        rec.to_send = 1;
        rec_pump(&rec);
        conn__tick(r->dialed);
        assert_true(list_empty(&r->dialed->ready));
        assert_int_equal(wire_queued(r->dialed->wire) > 0, r->dialed->wire->sending);
    }
    assert_true(bytes > 10 * rec.size);
    assert_true(rig_until(r, has_bytes, &bytes));
    assert_false(r->recs[0].torn);
}

static void note_timeout(uv_prepare_t *p) {
    *(int *) p->data = uv_backend_timeout(p->loop);
}

/* The command line runs the loop turn by turn until a callback has come. */
static void test_loop_does_not_sleep_in_the_turn_of_a_callback(void **state) {
    struct rig *r = *state;
    rig_listen(r);
    rig_dial(r);
    static struct rec rec;
    static uv_prepare_t before_poll;
    static int timeout_ms = -1;
    before_poll.data = &timeout_ms;
    uv_prepare_init(&r->loop, &before_poll);
    uv_prepare_start(&before_poll, note_timeout);
    bus_cancel(rig_request(r, &rec, M_TAKE, ""));
    uv_run(&r->loop, UV_RUN_ONCE);
    uv_close((uv_handle_t *) &before_poll, NULL);
    assert_int_equal(rec.closed, 1);
    assert_int_equal(timeout_ms, 0);
}

static void test_send_limits(void **state) {
    struct rig *r = *state;
    rig_listen(r);
    rig_dial(r);
    static struct rec rec = {0};
    (void) rig_request(r, &rec, M_TAKE, "");
    assert_int_equal(bus_send(rec.s, "", (size_t) BUS_FRAME_MAX + 1), -EFBIG);
    bus_end(rec.s);
    bus_end(rec.s);
    assert_int_equal(bus_send(rec.s, "", 1), -EPIPE);
    assert_true(rig_until_closed(r, &rec));
    assert_int_equal(rec.err.code, 0);
    struct bus_stream *s;
    assert_int_equal(
        bus_request(r->dialed, M_TAKE, "", (size_t) BUS_FRAME_MAX + 1, &rec_ops, &rec, &s), -EFBIG);
}

static void test_half_close_lets_the_other_side_go_on(void **state) {
    struct rig *r = *state;
    rig_listen(r);
    rig_dial(r);
    static struct rec rec = {0};
    (void) rig_request(r, &rec, M_TAKE, "");
    take_one(r);
    r->recs[0].to_send = 50; /* so that its end() does not end */
    r->recs[0].size = 1000;
    bus_end(rec.s);
    r->recs[0].end_after = true;
    rec_pump(&r->recs[0]);
    assert_true(rig_until_closed(r, &rec));
    assert_true(rig_until_closed(r, &r->recs[0]));
    assert_int_equal(rec.bytes, 50000);
    assert_int_equal(rec.err.code, 0);
    assert_int_equal(r->recs[0].err.code, 0);
    assert_int_equal(r->recs[0].ends, 1);
}

/* Who ends it, how, and after what. */
static void test_cancel_and_fail_at_every_stage(void **state) {
    struct rig *r = *state;
    rig_listen(r);
    rig_dial(r);
    enum { AT_ONCE, ACCEPTED, AFTER_DATA, AFTER_END, STAGES };
    for (int stage = 0; stage < STAGES; stage++)
        for (int by_server = 0; by_server < 2; by_server++)
            for (int fail = 0; fail < 2; fail++) {
                if (by_server && stage == AT_ONCE) continue;
                struct rec rec = {0};
                r->n_recs = 0;
                memset(&r->recs[0], 0, sizeof r->recs[0]);
                (void) rig_request(r, &rec, M_TAKE, "");
                if (stage != AT_ONCE) take_one(r);
                /* to_send: so that their end() does not end */
                rec.to_send = r->recs[0].to_send = 1;
                rec.size = 10;
                if (stage == AFTER_DATA) rec_pump(&rec);
                struct bus_stream *s = by_server ? r->recs[0].s : rec.s;
                if (stage == AFTER_END) bus_end(s);
                if (fail)
                    bus_fail(s, EIO, "enough");
                else
                    bus_cancel(s);
                bus_cancel(s);
                assert_int_equal(rec.closed, 0);
                assert_true(rig_until_closed(r, &rec));
                assert_true(rig_until_closed(r, &r->recs[0]));
                assert_int_equal(rec.err.code, fail ? -EIO : -ECANCELED);
                assert_int_equal(r->recs[0].err.code, fail ? -EIO : -ECANCELED);
                if (fail) assert_string_equal(rec.err.text, "enough");
                assert_int_equal(rec.closed, 1);
            }
    assert_int_equal(r->downs, 0);
}

static void test_cancel_within_data(void **state) {
    struct rig *r = *state;
    rig_listen(r);
    rig_dial(r);
    r->push_messages = 1000;
    r->push_size = 10000;
    static struct rec cancels = {.cancel_on_data = true}, fails = {.fail_on_data = true};
    (void) rig_request(r, &cancels, M_PUSH, "");
    (void) rig_request(r, &fails, M_PUSH, "");
    assert_true(rig_until_closed(r, &cancels));
    assert_true(rig_until_closed(r, &fails));
    assert_true(rig_until_closed(r, &r->recs[0]));
    assert_true(rig_until_closed(r, &r->recs[1]));
    assert_int_equal(cancels.messages, 1);
    assert_int_equal(r->recs[0].err.code, -ECANCELED);
    assert_int_equal(r->recs[1].err.code, -EIO);
}

static bool down_at_both(struct rig *r, void *arg) {
    (void) arg;
    return r->downs > 0 && r->accepted_downs > 0;
}

static void test_close_within_data_ends_all_streams_once(void **state) {
    struct rig *r = *state;
    rig_listen(r);
    rig_dial(r);
    r->push_messages = 100;
    r->push_size = 10000;
    static struct rec closes = {.close_on_data = true}, other = {0};
    (void) rig_request(r, &closes, M_PUSH, "");
    (void) rig_request(r, &other, M_PUSH, "");
    assert_true(rig_until(r, down_at_both, NULL));
    assert_int_equal(closes.closed, 1);
    assert_int_equal(other.closed, 1);
    assert_int_equal(other.err.code, -ECONNRESET);
    assert_int_equal(r->recs[0].err.code, -ECONNRESET);
    assert_int_equal(r->downs, 1);
    assert_int_equal(r->down_err.code, -ECANCELED);
}

static bool up_again(struct rig *r, void *arg) {
    (void) arg;
    return r->ups >= 2 && r->accepted_ups >= 2;
}

static void test_broken_connection_ends_streams_and_comes_back(void **state) {
    struct rig *r = *state;
    rig_listen(r);
    rig_dial(r);
    static struct rec recs[20] = {0};
    for (size_t i = 0; i < 20; i++) (void) rig_request(r, &recs[i], M_TAKE, "");
    size_t twenty = 20;
    assert_true(rig_until(r, server_has, &twenty));
    rig_close_server(r);
    for (size_t i = 0; i < 20; i++) {
        assert_true(rig_until_closed(r, &recs[i]));
        assert_int_equal(recs[i].err.code, -ECONNRESET);
        assert_int_equal(r->recs[i].closed, 1);
    }
    struct bus_stream *s;
    assert_int_equal(bus_request(r->dialed, M_ECHO, "x", 1, &rec_ops, &recs[0], &s), -ENOTCONN);
    rig_listen(r);
    assert_true(rig_until(r, up_again, NULL));
    assert_int_equal(r->downs, 1);
    static struct rec rec = {.next_in = 'x'};
    (void) rig_request(r, &rec, M_ECHO, "x");
    assert_true(rig_until_closed(r, &rec));
    assert_int_equal(rec.err.code, 0);
}

static bool dial_failed(struct rig *r, void *arg) {
    return r->dial_failures >= *(unsigned *) arg;
}

static void test_dial_before_the_listener_is_there(void **state) {
    struct rig *r = *state;
    rig_listen(r);
    rig_dial(r);
    rig_close_server(r);
    unsigned two = 2;
    assert_true(rig_until(r, dial_failed, &two));
    rig_listen(r);
    assert_true(rig_until(r, up_again, NULL));
}

static void test_listen_where_somebody_listens_is_refused(void **state) {
    struct rig *r = *state;
    rig_listen(r);
    static const struct bus_conn_ops none = {0};
    struct err err = {0};
    struct bus_listener *l = NULL;
    assert_int_equal(bus_listen(r->server, r->url, &none, NULL, &l, &err), -EADDRINUSE);
    assert_non_null(strstr(err.text, "is already listening on"));
    assert_null(l);
    assert_int_equal(bus_listen(r->server, "udp://x", &none, NULL, &l, &err), -EPROTONOSUPPORT);
    char url[128];
    snprintf(url, sizeof url, "ipc://%s", r->dir);
    assert_int_equal(bus_listen(r->server, url, &none, NULL, &l, &err), -EEXIST);
    snprintf(url, sizeof url, "ipc://%s/none/x", r->dir);
    assert_true(bus_listen(r->server, url, &none, NULL, &l, &err) < 0);
    rig_dial(r); /* the first one still works */
}

/* Of this process, with PORT at either end. */
static unsigned sockets_without_delay(int port) {
    unsigned n = 0;
    for (int fd = 0; fd < 1024; fd++) {
        struct sockaddr_in here = {0}, there = {0};
        int on = 0;
        if (getsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, &(socklen_t){sizeof on}) < 0 ||
            getsockname(fd, (struct sockaddr *) &here, &(socklen_t){sizeof here}) < 0 ||
            getpeername(fd, (struct sockaddr *) &there, &(socklen_t){sizeof there}) < 0)
            continue;
        n += on && (ntohs(here.sin_port) == port || ntohs(there.sin_port) == port);
    }
    return n;
}

static void test_tcp(void **state) {
    struct rig *r = *state;
    snprintf(r->url, sizeof r->url, "tcp://127.0.0.1:0");
    rig_listen(r);
    int port = bus_listener_port(r->listener);
    assert_true(port > 0);
    snprintf(r->url, sizeof r->url, "tcp://127.0.0.1:%d", port);
    rig_dial(r);
    assert_int_equal(bus_conn_peer(r->accepted).uid, (uid_t) -1);
    assert_int_equal(sockets_without_delay(port), 2);
    r->push_messages = 200;
    r->push_size = 100000;
    static struct rec rec = {0};
    (void) rig_request(r, &rec, M_PUSH, "");
    assert_true(rig_until_closed(r, &rec));
    assert_int_equal(rec.bytes, 200 * 100000);
    assert_false(rec.torn);
}

static bool all_closed(struct rig *r, void *arg) {
    (void) r;
    const struct rec *recs = arg;
    for (size_t i = 0; i < 1000; i++)
        if (!recs[i].closed) return false;
    return true;
}

static void test_thousand_streams(void **state) {
    struct rig *r = *state;
    rig_listen(r);
    rig_dial(r);
    r->push_messages = 20;
    r->push_size = 1000;
    struct rec *recs = mem_array(1000, sizeof *recs);
    for (size_t i = 0; i < 1000; i++) (void) rig_request(r, &recs[i], M_PUSH, "");
    assert_true(rig_until(r, all_closed, recs));
    for (size_t i = 0; i < 1000; i++) {
        assert_int_equal(recs[i].bytes, 20000);
        assert_int_equal(recs[i].err.code, 0);
        assert_false(recs[i].torn);
    }
    mem_free(recs);
}

static bool request_is_over(struct rig *r, void *arg) {
    const struct rec *rec = arg;
    (void) r;
    return rec->closed > 0;
}

static bool is_up(struct rig *r, void *arg) {
    (void) arg;
    return bus_conn_is_up(r->dialed);
}

/* One request and a stream of messages while one allocation fails: all of it ends, with or without
 * success, exactly once. */
static bool run_with_failure(struct rig *r, unsigned long nth) {
    struct err err = {0};
    struct rec rec = {0};
    mem_fail_after(nth);
    r->push_messages = 3;
    r->push_size = 100000;
    if (bus_new(&r->loop, &r->server) < 0 || bus_new(&r->loop, &r->client) < 0) return false;
    if (!rig_try_listen(r, &err) || !rig_try_dial(r, &err)) return false;
    if (!rig_until(r, is_up, NULL)) fail_msg("allocation %lu: never up", nth);
    int e = bus_request(r->dialed, M_PUSH, "x", 1, &rec_ops, &rec, &rec.s);
    if (e < 0) {
        assert_int_equal(rec.closed, 0);
        return false;
    }
    if (!rig_until(r, request_is_over, &rec)) fail_msg("allocation %lu: no end", nth);
    assert_int_equal(rec.closed, 1);
    return rec.err.code == 0 && rec.bytes == 300000;
}

static void test_failing_allocations_end_streams_and_nothing_else(void **state) {
    (void) state;
    enum { ALLOCATIONS_MAX = 200 };
    unsigned long nth = 1, survived = 0;
    for (; nth < ALLOCATIONS_MAX && survived < 5; nth++) {
        void *s;
        assert_int_equal(rig_setup(&s), 0);
        bool ok = run_with_failure(s, nth);
        mem_fail_after(0);
        survived = ok ? survived + 1 : 0;
        assert_int_equal(rig_teardown(&s), 0);
    }
    assert_true(survived == 5); /* the last ones came after all allocations */
}

static void test_close_with_everything_under_way(void **state) {
    struct rig *r = *state;
    rig_listen(r);
    rig_dial(r);
    r->push_messages = 1000;
    r->push_size = 100000;
    static struct rec recs[10];
    memset(recs, 0, sizeof recs);
    for (size_t i = 0; i < 10; i++) (void) rig_request(r, &recs[i], M_PUSH, "");
    assert_true(rig_until(r, server_has, &(size_t){10}));
    /* the teardown closes both buses now */
}

static void test_errors_of_nng_keep_their_meaning(void **state) {
    (void) state;
    static const struct {
        int nng, code;
    } cases[] = {
        {6, -ECONNREFUSED},
        {7, -ECONNRESET}, /* closed */
        {8, -EAGAIN},
        {1000, -EIO},                       /* internal */
        {0x10000000 + ENETDOWN, -ENETDOWN}, /* of the system */
        {998, -EIO},                        /* of a later nng */
    };
    for (size_t i = 0; i < array_len(cases); i++)
        assert_int_equal(wire__errno(cases[i].nng), cases[i].code);
}

int main(void) {
#define T(name) cmocka_unit_test_setup_teardown(name, rig_setup, rig_teardown)
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_errors_of_nng_keep_their_meaning),
        T(test_request_is_answered),
        T(test_refused_request_brings_code_and_sentence),
        T(test_local_socket_is_private_and_names_the_peer),
        T(test_both_sides_open_streams),
        T(test_slow_reader_stops_its_own_stream_only),
        T(test_urgent_stream_passes_a_full_queue),
        T(test_tiny_messages_keep_nobody_waiting),
        T(test_messages_of_every_size_arrive_whole),
        T(test_send_needs_no_other_thread_until_the_socket_is_full),
        T(test_loop_does_not_sleep_in_the_turn_of_a_callback),
        T(test_send_limits),
        T(test_half_close_lets_the_other_side_go_on),
        T(test_cancel_and_fail_at_every_stage),
        T(test_cancel_within_data),
        T(test_close_within_data_ends_all_streams_once),
        T(test_broken_connection_ends_streams_and_comes_back),
        T(test_dial_before_the_listener_is_there),
        T(test_listen_where_somebody_listens_is_refused),
        T(test_tcp),
        T(test_thousand_streams),
        cmocka_unit_test(test_failing_allocations_end_streams_and_nothing_else),
        T(test_close_with_everything_under_way),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
