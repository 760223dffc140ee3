// SPDX-License-Identifier: Apache-2.0
/* What one name, one address, or all strangers may take of a listener on tls://: places, streams, queues, handshakes. */
#include <netinet/in.h>
#include <sys/eventfd.h>
#include <sys/resource.h>

#include "proto/base/clock.h"
#include "proto/base/fd.h"
#include "proto/bus/internal.h"
#include "tls_rig.h"

/* Its bytes are not even waited for. */
static void test_who_has_no_certificate_is_brief(void **state) {
    struct rig *r = *state;
    struct rec rec = {.next_in = 'x'};
    auto_free char *text = mem_zalloc(BUS_ANON_FRAME_MAX + 1);
    memset(text, 'x', BUS_ANON_FRAME_MAX);
    r->client_id = stranger;
    rig_listen(r);
    rig_dial(r);
    assert_echo(r);
    (void) rig_request(r, &rec, M_ECHO, text);
    assert_true(rig_until(r, is_down, NULL));
    assert_int_equal(rec.bytes, 0);
}

/* Who joins is done by then; others keep their places for those who have a certificate. */
static void test_who_has_no_certificate_does_not_stay(void **state) {
    struct rig *r = *state;
    r->client_id = stranger;
    rig_listen(r);
    rig_dial(r);
    assert_echo(r);
    assert_true(rig_until(r, is_down, NULL));
}

static bool have_come(struct rig *r, void *arg) {
    return r->accepted_ups >= *(const unsigned *) arg;
}

static bool is_bounded(struct rig *r, void *) {
    return r->accepted_ups - r->accepted_downs <= STRANGERS_MAX;
}

static void note_closed(void *ctx) {
    *(bool *) ctx = true;
}

static bool is_true(struct rig *, void *arg) {
    return *(const bool *) arg;
}

/* More than there may be at a time: the first ones make room, also for themselves when they come back. */
static void test_strangers_leave_room_for_members(void **state) {
    static const struct bus_conn_ops ops = {0};
    struct rig *r = *state;
    struct bus *others;
    struct bus_conn *conn;
    bool closed = false;
    unsigned all = STRANGERS_MAX + 20;
    rig_listen(r);
    assert_int_equal(bus_new(&r->loop, &others), 0);
    assert_int_equal(bus_set_identity(others, stranger, NULL), 0);
    for (unsigned i = 0; i < all; i++)
        assert_int_equal(bus_dial(others, r->url, &ops, NULL, &conn, NULL), 0);
    assert_true(rig_until(r, have_come, &all));
    assert_true(rig_until(r, is_bounded, NULL));
    bus_close(others, note_closed, &closed);
    assert_true(rig_until(r, is_true, &closed));
    rig_dial(r);
    assert_int_equal(bus_conn_peer(r->accepted).role, ROLE_NODE);
    assert_echo(r);
}

static bool one_has_left(struct rig *r, void *) {
    return r->accepted_downs > 0;
}

/* With one certificate, from however many machines. */
static void test_the_oldest_of_a_name_makes_room(void **state) {
    static const struct bus_conn_ops ops = {0};
    struct rig *r = *state;
    struct bus_conn *second;
    unsigned both = 2;
    rig_listen(r);
    rig_dial(r);
    struct bus_group *its = map_get(&r->listener->members, "beta");
    assert_int_equal(its->max, NAME_CONNS_MAX);
    its->max = 1;
    assert_int_equal(bus_dial(r->client, r->url, &ops, NULL, &second, NULL), 0);
    assert_true(rig_until(r, have_come, &both));
    assert_true(rig_until(r, one_has_left, NULL));
    assert_int_equal(its->n, 1);
}

/* A frame that never ends would keep its room. The counts are as if other tenants had taken the rest. */
static void test_large_frames_of_tenants_have_a_bound(void **state) {
    static const struct bus_conn_ops ops = {0};
    struct rig *r = *state;
    struct identity *tenant = authority_issue(&ours, ROLE_TENANT, "ann", 0);
    auto_free char *text = mem_zalloc(BYTES_RX_BULK / 2 + 1);
    struct bus_conn *second;
    memset(text, 'x', BYTES_RX_BULK / 2); /* thousands of these add up */
    r->client_id = tenant;
    rig_listen(r);
    rig_dial(r);
    struct bus_listener *l = r->listener;
    struct rec fits = {.next_in = 'x'}, too_much = fits;
    (void) rig_request(r, &fits, M_IGNORE, text);
    assert_true(rig_until_closed(r, &fits));
    assert_int_equal(r->accepted_downs, 0);
    l->tenants_receiving += RECEIVING_TENANTS_MAX;
    (void) rig_request(r, &too_much, M_IGNORE, text);
    assert_true(rig_until_closed(r, &too_much));
    assert_true(rig_until(r, one_has_left, NULL));
    l->tenants_receiving = 0;

    unsigned n = 2;
    assert_true(rig_until(r, have_come, &n)); /* again */
    l->tenants_conns += TENANTS_CONNS_MAX - 1;
    assert_int_equal(bus_dial(r->client, r->url, &ops, NULL, &second, NULL), 0);
    n = 3;
    assert_true(rig_until(r, have_come, &n));
    assert_int_equal(l->tenants_conns, TENANTS_CONNS_MAX);
    identity_free(tenant);
}

static void test_who_was_disowned_has_the_place_of_a_stranger(void **state) {
    struct rig *r = *state;
    rig_listen(r);
    rig_dial(r);
    assert_ptr_not_equal(r->accepted->group, &r->listener->strangers);
    assert_int_equal(map_len(&r->listener->members), 1);
    assert_int_equal(peer__max_frames_per_turn(r->accepted), FRAMES_PER_TURN);
    bus_conn_revoke(r->accepted);
    assert_int_equal(peer__max_frames_per_turn(r->accepted), 1);
    assert_ptr_equal(r->accepted->group, &r->listener->strangers);
    assert_int_equal(map_len(&r->listener->members), 0);
    assert_echo(r);
}

static bool is_not(void *ctx, const struct bus_peer *p) {
    return strcmp(p->name, ctx) != 0;
}

static void test_only_who_does_not_stay_is_hung_up(void **state) {
    struct rig *r = *state;
    char other[] = "gamma", its[] = "beta";
    rig_listen(r);
    rig_dial(r);
    bus_disconnect_unless(r->server, is_not, other);
    assert_echo(r);
    bus_disconnect_unless(r->server, is_not, its);
    assert_true(rig_until(r, one_has_left, NULL));
}

/* One more of ID. Returns the listener's end; *RET, which may be NULL, is the other one. */
static struct bus_conn *dial_more(struct rig *r, const struct identity *id, struct bus_conn **ret) {
    r->client_id = id;
    r->ups = 0;
    rig_dial(r);
    if (ret) *ret = r->dialed;
    return r->accepted;
}

static void never_ends(void *ctx, struct bus_stream *) {
    ++*(unsigned *) ctx;
}

static bool has_all(struct rig *, void *arg) {
    return *(const unsigned *) arg == STREAMS_USER;
}

static int ask_once(struct rig *r) {
    struct rec rec = {.next_in = 'x'};
    (void) rig_request(r, &rec, M_ECHO, "x");
    assert_true(rig_until_closed(r, &rec));
    return rec.err.code;
}

static void test_connections_of_a_name_share_their_streams(void **state) {
    static const struct bus_stream_ops ops = {.end = never_ends};
    static unsigned answered;
    struct rig *r = *state;
    struct identity *ann = authority_issue(&ours, ROLE_TENANT, "ann", 0);
    struct bus_conn *first;
    struct bus_stream *s;
    rig_listen(r);
    (void) dial_more(r, ann, &first);
    for (int i = 0; i < STREAMS_USER; i++)
        assert_int_equal(bus_request(first, M_ECHO, "x", 1, &ops, &answered, &s), 0);
    assert_true(rig_until(r, has_all, &answered));
    struct bus_conn *second = dial_more(r, ann, NULL);
    assert_int_equal(ask_once(r), -EMFILE);
    assert_int_equal(peer__max_frames_per_turn(second), FRAMES_PER_TURN / 2);
    bus_conn_close(first);
    assert_true(rig_until(r, one_has_left, NULL));
    assert_int_equal(r->listener->tenants_streams, 0);
    r->listener->tenants_streams += STREAMS_TENANTS; /* as if others had the rest */
    assert_int_equal(ask_once(r), 0);
    identity_free(ann);
}

/* The other one has read nothing for longer. */
static void test_who_fills_the_queues_by_many_connections_goes_first(void **state) {
    struct rig *r = *state;
    struct identity *ann = authority_issue(&ours, ROLE_TENANT, "ann", 0);
    struct bus_conn *hers[3];
    rig_listen(r);
    struct bus_conn *other = dial_more(r, node, NULL);
    for (size_t i = 0; i < array_len(hers); i++) hers[i] = dial_more(r, ann, NULL);
    assert_non_null(wire_reserve(other->wire, 2 * ANSWER_LARGE));
    for (size_t i = 0; i < array_len(hers); i++) {
        assert_non_null(wire_reserve(hers[i]->wire, BUS_QUEUE_BYTES / 2));
        hers[i]->moved_at = other->moved_at + 1;
    }
    queues__close_slow_readers(r->server);
    assert_true(bus_conn_is_up(other));
    assert_true(r->server->pool.held <= BUS_QUEUE_BYTES);
    identity_free(ann);
}

/* As a follower has, on its way to the leader. */
static void test_a_long_queue_to_whom_we_have_dialed_ends_no_client(void **state) {
    static const struct bus_conn_ops ops = {0};
    struct rig *r = *state;
    struct bus_conn *leader;
    rig_listen(r);
    struct bus_conn *client = dial_more(r, node, NULL);
    assert_int_equal(bus_dial(r->server, r->url, &ops, NULL, &leader, NULL), 0);
    assert_true(rig_until(r, have_come, &(unsigned){2}));
    assert_non_null(wire_reserve(leader->wire, QUEUE_HARD + 1));
    assert_non_null(wire_reserve(client->wire, 1));
    queues__close_slow_readers(r->server);
    assert_true(bus_conn_is_up(client));
    bus_conn_close(leader); /* what was reserved is no frame */
    bus_conn_close(client);
}

/* Who gives credit for what it has not read makes the queue of its session as long as it likes. */
static void test_a_node_that_reads_nothing_has_no_answer_to_others_refused(void **state) {
    struct rig *r = *state;
    struct identity *gamma = authority_issue(&ours, ROLE_NODE, "gamma", 0);
    rig_listen(r);
    struct bus_conn *follower = dial_more(r, scheduler, NULL), *slow = dial_more(r, gamma, NULL);
    struct bus_conn *taken = dial_more(r, node, NULL);
    slow->urgent = taken->urgent = 1; /* as with a session */
    assert_non_null(wire_reserve(slow->wire, QUEUE_HARD));
    assert_non_null(wire_reserve(taken->wire, BUS_QUEUE_BYTES + 1));
    queues__close_slow_readers(r->server);
    assert_true(queues__can_queue_response(follower, BUS_FRAME_MAX));
    assert_true(queues__can_queue_request(slow, BUS_WINDOW));
    assert_true(bus_conn_is_up(slow));
    bus_conn_close(slow); /* what was reserved is no frame */
    identity_free(gamma);
}

/* The peer chooses them. */
static void test_ids_of_streams_make_no_long_chain(void **state) {
    enum { N = 256 };
    static const struct bus_stream_ops nobody = {0};
    struct rig *r = *state;
    struct bus_stream *s;
    rig_listen(r);
    rig_dial(r);
    r->client->mailbox.salt = UINT64_C(0x9e3779b97f4a7c15); /* no luck */
    for (uint64_t i = 0; i < N; i++) {
        r->dialed->next_id = i << 32 | 1;
        assert_int_equal(bus_request(r->dialed, M_TAKE, "", 0, &nobody, NULL, &s), 0);
    }
    size_t used = 0;
    for (size_t i = 0; i < r->dialed->streams.cap; i++)
        used += r->dialed->streams.buckets[i] != NULL;
    assert_true(used > N / 8);
}

static struct mail_lane *lane_of(const struct rig *r, uint32_t address) {
    return mailbox_lane_of_address(&r->server->mailbox, (struct host_ip){.v4 = address});
}

/* Of the loopback, and in a lane of its own. */
static uint32_t other_address(const struct rig *r) {
    uint32_t a = INADDR_LOOPBACK;
    while (lane_of(r, a) == lane_of(r, INADDR_LOOPBACK)) a++;
    return a;
}

static void test_strangers_of_one_address_end_no_other(void **state) {
    struct rig *r = *state;
    rig_listen(r);
    r->listener->strangers.max = 2;
    struct bus_conn *joiner = dial_more(r, stranger, NULL);
    joiner->wire->recv_mail.lane = lane_of(r, other_address(r)); /* as if it came from there */
    for (int i = 0; i < 2; i++) (void) dial_more(r, stranger, NULL);
    assert_int_equal(r->listener->strangers.n, 2);
    struct bus_conn *oldest = list_entry(r->listener->strangers.conns.next, struct bus_conn, place);
    assert_ptr_equal(oldest->wire->recv_mail.lane, lane_of(r, other_address(r)));
}

struct arrivals {
    size_t wires;
    int64_t until_ms;
};

static bool have_arrived(struct rig *r, void *arg) {
    const struct arrivals *a = arg;
    return r->server->pool.wires >= a->wires || clock_mono_ms() >= a->until_ms;
}

static bool either_is_closed(struct rig *r, void *arg) {
    int *fds = arg;
    return is_closed(r, &fds[0]) || is_closed(r, &fds[1]);
}

/* All are silent. The time of the first one is up first, so it is looked at only while it has some. */
static void test_handshakes_of_one_address_end_no_other(void **state) {
    static int crowd[WIRE_SHAKES_MAX];
    struct rig *r = *state;
    struct rlimit files;
    assert_int_equal(getrlimit(RLIMIT_NOFILE, &files), 0);
    files.rlim_cur = files.rlim_max;
    if (files.rlim_max < 3 * WIRE_SHAKES_MAX || setrlimit(RLIMIT_NOFILE, &files) < 0) skip();
    rig_listen(r);
    int64_t until_ms = clock_mono_ms() + WIRE_SHAKE_MS;
    auto_fd int member = connect_from(r, other_address(r));
    size_t n = 0;
    while (n < WIRE_SHAKES_MAX && clock_mono_ms() < until_ms) {
        if (n % 64 == 0) /* or the backlog is full */
            assert_true(rig_until(r, have_arrived, &(struct arrivals){n + 1, until_ms}));
        crowd[n++] = plain_connect(r);
    }
    assert_true(rig_until(r, either_is_closed, (int[]){member, crowd[0]}));
    bool ended = is_closed(r, &member) && clock_mono_ms() < until_ms;
    while (n) fd_close(&crowd[--n]);
    assert_false(ended);
}

static struct mail mails[4];
static char delivered[array_len(mails) + 1];

static void takes_long(struct mail *m) {
    int64_t until_ms = clock_mono_ms() + MAILBOX_LANES_MS;
    delivered[strlen(delivered)] = (char) ('0' + (m - mails));
    while (clock_mono_ms() < until_ms) continue;
}

static void test_those_whom_nobody_trusts_take_turns(void **state) {
    struct rig *r = *state;
    struct identity *ann = authority_issue(&ours, ROLE_TENANT, "ann", 0);
    const struct identity *senders[] = {stranger, stranger, ann, node};
    rig_listen(r);
    for (size_t i = 0; i < array_len(mails); i++)
        mails[i] = (struct mail){.deliver = takes_long,
                                 .lane = dial_more(r, senders[i], NULL)->wire->recv_mail.lane};
    for (size_t i = 0; i < array_len(mails); i++) mailbox_push(&r->server->mailbox, &mails[i]);
    (void) uv_run(&r->loop, UV_RUN_ONCE);
    size_t in_one_turn = strlen(delivered);
    while (strlen(delivered) < array_len(mails)) (void) uv_run(&r->loop, UV_RUN_ONCE);
    assert_true(in_one_turn <= 2);
    assert_string_equal(delivered, "3021");
    identity_free(ann);
}

static void do_nothing(struct mail *) {
}

static bool has_two(struct rig *, void *arg) {
    return ((struct mail_lane *) arg)->first->next != NULL;
}

static bool is_served(struct rig *, void *arg) {
    return !((struct mail_lane *) arg)->first;
}

/* OTHER waits in the lane of the loopback, whose turn does not come, until there is a second mail. */
static struct mail_lane *hold_lane(struct rig *r, struct mail *other) {
    struct mail_lane *l = lane_of(r, INADDR_LOOPBACK);
    *other = (struct mail){.deliver = do_nothing};
    l->first = l->last = other;
    assert_true(rig_until(r, has_two, l));
    return l;
}

static void serve_lane(struct rig *r, struct mail_lane *l) {
    struct mailbox *mb = &r->server->mailbox;
    list_add_tail(&mb->due, &l->link);
    assert_int_equal(eventfd_write(mb->fd, 1), 0);
    while (!is_served(r, l)) uv_run(&r->loop, UV_RUN_NOWAIT);
}

static void begin_to_dial(struct rig *r) {
    struct err err = {0};
    rig_listen(r);
    assert_int_equal(bus_new(&r->loop, &r->client), 0);
    assert_int_equal(bus_set_identity(r->client, r->client_id, &err), 0);
    assert_true(rig_try_dial(r, &err));
}

static void test_a_handshake_that_was_answered_waits_behind_no_new_one(void **state) {
    struct rig *r = *state;
    struct mail other;
    begin_to_dial(r);
    serve_lane(r, hold_lane(r, &other));
    struct mail_lane *l = hold_lane(r, &other);
    bool is_first = l->first != &other;
    serve_lane(r, l);
    assert_true(is_first);
}

static void test_a_handshake_that_has_waited_too_long_is_not_begun(void **state) {
    struct rig *r = *state;
    struct mail before, behind = {.deliver = do_nothing};
    begin_to_dial(r);
    struct mail_lane *l = hold_lane(r, &before);
    container_of(l->last, struct wire, recv_mail)->deadline_ms -= WIRE_SHAKE_MS / 2 + 1;
    l->last->next = &behind;
    l->last = &behind;
    serve_lane(r, l);
    while (!r->dial_failures && !r->ups) uv_run(&r->loop, UV_RUN_ONCE);
    assert_int_equal(r->ups, 0);
}

int main(void) {
#define T(name) cmocka_unit_test_setup_teardown(name, setup, rig_teardown)
    const struct CMUnitTest tests[] = {
        T(test_who_has_no_certificate_is_brief),
        T(test_who_has_no_certificate_does_not_stay),
        T(test_strangers_leave_room_for_members),
        T(test_the_oldest_of_a_name_makes_room),
        T(test_large_frames_of_tenants_have_a_bound),
        T(test_who_was_disowned_has_the_place_of_a_stranger),
        T(test_only_who_does_not_stay_is_hung_up),
        T(test_connections_of_a_name_share_their_streams),
        T(test_who_fills_the_queues_by_many_connections_goes_first),
        T(test_a_node_that_reads_nothing_has_no_answer_to_others_refused),
        T(test_a_long_queue_to_whom_we_have_dialed_ends_no_client),
        T(test_ids_of_streams_make_no_long_chain),
        T(test_strangers_of_one_address_end_no_other),
        T(test_handshakes_of_one_address_end_no_other),
        T(test_those_whom_nobody_trusts_take_turns),
        T(test_a_handshake_that_was_answered_waits_behind_no_new_one),
        T(test_a_handshake_that_has_waited_too_long_is_not_begun),
    };
    return cmocka_run_group_tests(tests, make_identities, forget_identities);
}
