// SPDX-License-Identifier: Apache-2.0
/* A node asks for an image that another one has: who hears what when that one takes no more streams. The bus is
 * played: what ends is told when the test says so, as the loop does it a turn later. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <stdio.h>

#include "bus.pb-c.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "scheduler/features/images/distribute.h"
#include "scheduler/features/images/image_authz.h"
#include "scheduler/features/images/image_search.h"
#include "scheduler/features/images/leader.h"
#include "scheduler/session/agents.h"

enum { STREAMS = 32 };

struct bus_conn {
    const char *node;
};
struct bus_stream {
    struct bus_conn *conn;
    const struct bus_stream_ops *ops;
    void *ctx;
    uint32_t method;
    int over; /* errno of its end, still to be told */
    struct bus_stream *relayed;
};

static struct {
    struct bus_conn asker, owner;
    struct bus_stream streams[STREAMS];
    size_t n;
    int fetch_error;
    bool unneeded;
} f;
static uv_loop_t loop;
static struct images_leader images;

const struct feature images_feature = {0};
const struct feature *const sched_features[SCHED_FEATURES_MAX + 1] = {&images_feature};

/* --- the bus --- */

struct bus_conn *agents_conn(const struct agents *, const char *node) {
    return str_eq(node, "asker") ? &f.asker : &f.owner;
}
struct bus_conn *bus_stream_conn(struct bus_stream *s) {
    return s->conn;
}
struct bus_peer bus_conn_peer(const struct bus_conn *c) {
    struct bus_peer p = {.uid = (uid_t) -1};
    snprintf(p.name, sizeof p.name, "%s", c->node);
    return p;
}
void bus_stream_accept(struct bus_stream *s, const struct bus_stream_ops *ops, void *ctx) {
    s->ops = ops;
    s->ctx = ctx;
}
int bus_request_pb(struct bus_conn *c, uint32_t method, const ProtobufCMessage *,
                   const struct bus_stream_ops *ops, void *ctx, struct bus_stream **ret) {
    if (method == ORLOP__METHOD__IMAGE_FETCH && f.fetch_error) return f.fetch_error;
    assert_true(f.n < STREAMS);
    f.streams[f.n] = (struct bus_stream){.conn = c, .ops = ops, .ctx = ctx, .method = method};
    *ret = &f.streams[f.n++];
    return 0;
}
void bus_fail(struct bus_stream *s, int code, const char *fmt, ...) {
    (void) fmt;
    s->over = code;
}
void bus_cancel(struct bus_stream *s) {
    s->over = -ECANCELED;
}
void bus_relay(struct bus_stream *a, struct bus_stream *b) {
    a->relayed = b;
}
void bus_observe(struct bus_stream *s, const struct bus_stream_ops *ops, void *ctx) {
    bus_stream_accept(s, ops, ctx);
}

struct node *state_node(const struct state *s, const char *name) {
    return map_get(&s->nodes, name);
}

bool image_authz_peer_may_fetch(const struct sched *, const struct bus_conn *c,
                                const char *digest) {
    assert_ptr_equal(c, &f.asker);
    return !f.unneeded && *digest;
}
bool image_authz_task_uses(const struct task *t, const char *digest) {
    return t && *digest;
}

/* In the order in which they began, or the other way round. */
static void tell_ends(bool last_first) {
    for (size_t k = 0; k < f.n; k++) {
        struct bus_stream *s = &f.streams[last_first ? f.n - 1 - k : k];
        struct err err = {.code = s->over};
        if (!s->over) continue;
        s->over = 0;
        if (s->ops && s->ops->closed) s->ops->closed(s->ctx, s, &err);
    }
}

/* --- */

/* Who asks, and the one other node that is asked whether it has the image. */
static struct bus_stream *begin(struct sched *s, struct node nodes[static 2]) {
    static char asker[] = "asker", owner[] = "owner", digest[] = "sha256:1";
    Orlop__ImageRef ref = ORLOP__IMAGE_REF__INIT;
    memset(&f, 0, sizeof f);
    s->loop = &loop;
    s->feature_data[0] = &images;
    list_init(&images.searches);
    f.asker.node = asker;
    nodes[0].name = asker;
    nodes[1].name = owner;
    for (int i = 0; i < 2; i++)
        assert_int_equal(map_set(&s->state.nodes, nodes[i].name, &nodes[i]), 0);
    f.n = 1;
    f.streams[0].conn = &f.asker;
    ref.name = digest;
    image_relay_request(s, &f.streams[0], &ref.base);
    assert_int_equal(f.n, 2);
    assert_int_equal(f.streams[1].method, ORLOP__METHOD__IMAGE_RESOLVE);
    return &f.streams[1];
}

static void test_a_node_that_has_the_image_gets_the_request(void **) {
    static struct sched s;
    struct node nodes[2] = {0};
    struct bus_stream *asked = begin(&s, nodes);
    asked->ops->data(asked->ctx, asked, NULL, 0);
    assert_int_equal(f.n, 3);
    assert_ptr_equal(f.streams[0].relayed, &f.streams[2]);
    tell_ends(false);
    map_fini(&s.state.nodes);
}

/* The search is over when the last node has answered: what ends later must not come back to it. */
static void test_a_node_that_takes_no_more_streams_ends_the_search_once(void **) {
    for (int last_first = 0; last_first < 2; last_first++) {
        static struct sched s;
        struct node nodes[2] = {0};
        struct bus_stream *asked = begin(&s, nodes);
        f.fetch_error = -EMFILE;
        asked->ops->data(asked->ctx, asked, NULL, 0);
        assert_int_equal(f.streams[0].over, -EAGAIN);
        assert_null(f.streams[0].ops->closed);
        tell_ends(last_first);
        map_fini(&s.state.nodes);
        s.state.nodes = (struct map){0};
    }
}

static void time_is_up(uv_handle_t *h, void *) {
    if (h->type == UV_TIMER && uv_is_active(h)) ((uv_timer_t *) h)->timer_cb((uv_timer_t *) h);
}

static void test_a_node_that_is_silent_holds_no_search_for_ever(void **) {
    static struct sched s;
    struct node nodes[2] = {0};
    (void) begin(&s, nodes);
    uv_walk(&loop, time_is_up, NULL);
    tell_ends(false);
    assert_int_equal(f.streams[0].over, -ENOENT);
    map_fini(&s.state.nodes);
}

static int ask_again(struct sched *s) {
    static char digest[] = "sha256:1";
    Orlop__ImageRef ref = ORLOP__IMAGE_REF__INIT;
    struct bus_stream *stream = &f.streams[f.n++];
    stream->conn = &f.asker;
    ref.name = digest;
    image_relay_request(s, stream, &ref.base);
    return stream->over;
}

/* Each is a question to all nodes. */
static void test_a_node_has_few_searches_at_once(void **) {
    static struct sched s;
    struct node nodes[2] = {0};
    (void) begin(&s, nodes);
    for (int i = 1; i < IMAGE_SEARCH_PER_NODE; i++) assert_int_equal(ask_again(&s), 0);
    assert_int_equal(ask_again(&s), -EAGAIN);
    f.asker.node = "another";
    assert_int_equal(ask_again(&s), 0);
    uv_walk(&loop, time_is_up, NULL);
    tell_ends(false);
    assert_true(list_empty(&images.searches));
    map_fini(&s.state.nodes);
}

/* Whoever has the keys of a node does not collect the images of others. */
static void test_a_node_gets_no_image_that_it_does_not_need(void **) {
    static char digest[] = "sha256:1";
    static struct sched s;
    Orlop__ImageRef ref = ORLOP__IMAGE_REF__INIT;
    memset(&f, 0, sizeof f);
    f.unneeded = true;
    f.n = 1;
    f.streams[0].conn = &f.asker;
    ref.name = digest;
    image_relay_request(&s, &f.streams[0], &ref.base);
    assert_int_equal(f.streams[0].over, -EPERM);
    assert_int_equal(f.n, 1);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_node_that_has_the_image_gets_the_request),
        cmocka_unit_test(test_a_node_that_takes_no_more_streams_ends_the_search_once),
        cmocka_unit_test(test_a_node_that_is_silent_holds_no_search_for_ever),
        cmocka_unit_test(test_a_node_has_few_searches_at_once),
        cmocka_unit_test(test_a_node_gets_no_image_that_it_does_not_need),
    };
    if (uv_loop_init(&loop) < 0) return 1;
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    (void) uv_run(&loop, UV_RUN_NOWAIT); /* frees the timers */
    return failed || uv_loop_close(&loop) < 0;
}
