// SPDX-License-Identifier: Apache-2.0
/* What many connections cost that do nothing, or do not read. */
#include "rig.h"

#include <fcntl.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "bus.pb-c.h"
#include "proto/base/fd.h"
#include "proto/bus/frame.h"
#include "tests/lib/heap.h"

enum { PEERS = 500, IDLE_BYTES = 4096 };

static int peers[PEERS];

static bool all_accepted(struct rig *r, void *arg) {
    return r->accepted_ups == *(unsigned *) arg;
}

/* A plain socket, so that the heap of this process has the listener's side only. */
static int connect_one(struct rig *r, unsigned nth) {
    struct sockaddr_un addr = {.sun_family = AF_UNIX};
    snprintf(addr.sun_path, sizeof addr.sun_path, "%.100s", r->url + strlen("ipc://"));
    int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    assert_true(fd >= 0);
    assert_int_equal(connect(fd, (struct sockaddr *) &addr, sizeof addr), 0);
    assert_true(rig_until(r, all_accepted, &nth));
    return fd;
}

static void ask(int fd, uint32_t method) {
    struct frame f = {.kind = ORLOP__ENVELOPE__KIND__OPEN, .stream = 1, .method = method};
    uint8_t head[FRAME_HEAD_MAX];
    size_t n = frame_head(&f, head);
    assert_int_equal(write(fd, head, n), n);
}

static bool answered(struct rig *r, void *arg) {
    char c;
    (void) r;
    return recv(*(int *) arg, &c, 1, MSG_PEEK | MSG_DONTWAIT) == 1;
}

static void test_idle_connection_costs_little(void **state) {
    struct rig *r = *state;
    rig_listen(r);
    size_t before = 0;
    for (unsigned i = 0; i < PEERS; i++) {
        if (i == PEERS / 2) before = heap_bytes(); /* tables have grown, pools are there */
        peers[i] = connect_one(r, i + 1);
        ask(peers[i], M_REFUSE);
        assert_true(rig_until(r, answered, &peers[i]));
    }
    size_t each = (heap_bytes() - before) / (PEERS - PEERS / 2);
    print_message("%zu bytes for an idle connection\n", each);
    assert_true(each <= IDLE_BYTES);
    for (unsigned i = 0; i < PEERS; i++) fd_close(&peers[i]);
}

static bool has_gone(struct rig *r, void *arg) {
    return r->accepted_downs >= *(unsigned *) arg;
}

/* Each would leave a MiB in the queue of its connection. */
static void test_peers_that_do_not_read_share_a_limit(void **state) {
    enum { SILENT = 100, FIT = BUS_QUEUE_BYTES >> 20, SLACK = 4 << 20 };
    struct rig *r = *state;
    r->push_messages = 1000;
    r->push_size = 100000;
    rig_listen(r);
    rig_dial(r);
    size_t before = heap_bytes();
    for (unsigned i = 0; i < SILENT; i++) {
        peers[i] = connect_one(r, i + 2);
        ask(peers[i], M_PUSH);
        assert_true(rig_until(r, answered, &peers[i]));
        size_t held = heap_bytes() - before;
        if (held > BUS_QUEUE_BYTES + SLACK) fail_msg("%u peers hold %zu bytes", i + 1, held);
    }
    unsigned too_many = SILENT - FIT;
    assert_true(rig_until(r, has_gone, &too_many));
    static struct rec rec = {.next_in = 'u'};
    (void) rig_request(r, &rec, M_ECHO, "u");
    assert_true(rig_until_closed(r, &rec));
    assert_int_equal(rec.bytes, 1); /* who reads does not notice */
    for (unsigned i = 0; i < SILENT; i++) fd_close(&peers[i]);
}

static bool has_taken(struct rig *r, void *arg) {
    return r->n_recs == *(size_t *) arg;
}

/* As a leader does with reads: all in one turn, long after they were asked. */
static void answer_taken(struct rig *r, size_t from, size_t to, size_t bytes) {
    Orlop__Envelope m = ORLOP__ENVELOPE__INIT;
    auto_free uint8_t *body = mem_zalloc(bytes);
    m.body = (ProtobufCBinaryData){bytes, body};
    for (size_t i = from; i < to; i++) bus_respond_pb(r->recs[i].s, &m.base);
}

static void test_large_answers_are_refused_and_their_connection_stays(void **state) {
    enum { LARGE = 8 };
    static struct rec recs[LARGE + 1];
    struct rig *r = *state;
    size_t n = array_len(recs);
    rig_listen(r);
    rig_dial(r);
    for (size_t i = 0; i < n; i++) (void) rig_request(r, &recs[i], M_TAKE, "");
    assert_true(rig_until(r, has_taken, &n));
    answer_taken(r, 0, LARGE, 7 << 20);
    answer_taken(r, LARGE, n, 4096);
    for (size_t i = 0; i < n; i++) {
        assert_true(rig_until_closed(r, &recs[i]));
        assert_int_equal(recs[i].err.code, i == 0 || i == LARGE ? 0 : -EAGAIN);
    }
    assert_int_equal(r->accepted_downs, 0);
}

/* A node's has waited longest, and is the older one. */
static void test_a_shared_connection_is_not_ended_for_others(void **state) {
    enum { OTHERS = 6 };
    struct rig *r = *state;
    size_t n = 0;
    unsigned too_many = 2;
    rig_listen(r);
    while (n <= OTHERS) {
        peers[n] = connect_one(r, (unsigned) n + 1);
        ask(peers[n++], M_TAKE);
        assert_true(rig_until(r, has_taken, &n));
    }
    bus_stream_urgent(r->recs[0].s);
    answer_taken(r, 0, n, 7 << 20);
    assert_true(rig_until(r, has_gone, &too_many));
    assert_int_equal(r->recs[0].closed, 0);
    for (size_t i = 0; i < n; i++) fd_close(&peers[i]);
}

/* As a leader does with one that is for all nodes. */
static void test_large_requests_are_refused_before_shared_connections_end(void **state) {
    enum { NODES = 16, LARGE = 7 << 20 };
    static const struct bus_stream_ops nobody = {0};
    auto_free uint8_t *body = mem_zalloc(LARGE);
    struct rig *r = *state;
    struct bus_stream *s;
    size_t n = 0;
    int e = 0;
    rig_listen(r);
    while (n < NODES) {
        peers[n] = connect_one(r, (unsigned) n + 1);
        ask(peers[n++], M_TAKE);
        assert_true(rig_until(r, has_taken, &n));
        bus_stream_urgent(r->recs[n - 1].s);
    }
    for (size_t i = 0; i < n; i++)
        e = bus_request(bus_stream_conn(r->recs[i].s), M_TAKE, body, LARGE, &nobody, NULL, &s);
    assert_int_equal(e, -ENOBUFS);
    assert_int_equal(
        bus_request(bus_stream_conn(r->recs[n - 1].s), M_TAKE, "", 0, &nobody, NULL, &s), 0);
    assert_true(rig_until(r, answered, &peers[n - 1]));
    for (size_t i = 0; i < n; i++) assert_int_equal(r->recs[i].closed, 0);
    for (size_t i = 0; i < n; i++) fd_close(&peers[i]);
}

static int raise_limit(void **state) {
    (void) state;
    struct rlimit files;
    getrlimit(RLIMIT_NOFILE, &files);
    files.rlim_cur = files.rlim_max;
    return setrlimit(RLIMIT_NOFILE, &files);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_idle_connection_costs_little, rig_setup, rig_teardown),
        cmocka_unit_test_setup_teardown(test_peers_that_do_not_read_share_a_limit, rig_setup,
                                        rig_teardown),
        cmocka_unit_test_setup_teardown(test_large_answers_are_refused_and_their_connection_stays,
                                        rig_setup, rig_teardown),
        cmocka_unit_test_setup_teardown(test_a_shared_connection_is_not_ended_for_others, rig_setup,
                                        rig_teardown),
        cmocka_unit_test_setup_teardown(
            test_large_requests_are_refused_before_shared_connections_end, rig_setup, rig_teardown),
    };
    return cmocka_run_group_tests(tests, raise_limit, NULL);
}
