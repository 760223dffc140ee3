// SPDX-License-Identifier: Apache-2.0
/* A node that was taken over is the only one that is known to have an image, and does not give it: who asks gets it from
 * the one that keeps a copy. The bus is played: what ends is told when the test says so. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "images.pb-c.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "scheduler/core/roles.h"
#include "scheduler/features/images/distribute.h"
#include "scheduler/features/images/image_authz.h"
#include "scheduler/features/images/leader.h"
#include "scheduler/features/images/state/images.h"
#include "scheduler/features/images/state/local_images.h"
#include "scheduler/session/agents.h"

enum { STREAMS = 32 };
enum { ASKER, HONEST, TAKEN, NODES };
static char names[NODES][8] = {"asker", "honest", "taken"};

struct bus_conn {
    struct node node;
};
struct bus_stream {
    struct bus_conn *conn;
    const struct bus_stream_ops *ops;
    void *ctx;
    uint32_t method;
    int code; /* of its end; 0: it is open */
    bool told;
};

static struct {
    uv_loop_t loop;
    struct sched sched;
    struct images_leader images;
    struct task runs; /* on the one that was taken over */
    struct bus_conn conns[NODES];
    struct bus_stream streams[STREAMS];
    size_t n;
} f;

const struct feature images_feature = {0};
const struct feature *const sched_features[SCHED_FEATURES_MAX + 1] = {&images_feature};

bool local_images_forbid_pull(const struct state *, const char *) {
    return false;
}
const Orlop__ImageName *images_find_imported(const struct state *, const char *, const char *) {
    return NULL;
}

/* --- the bus --- */

struct bus_conn *agents_conn(const struct agents *, const char *node) {
    for (size_t i = 0; i < NODES; i++)
        if (str_eq(node, names[i])) return &f.conns[i];
    return NULL;
}
struct bus_conn *bus_stream_conn(struct bus_stream *s) {
    return s->conn;
}
struct bus_peer bus_conn_peer(const struct bus_conn *) {
    return (struct bus_peer){0};
}
void bus_stream_accept(struct bus_stream *s, const struct bus_stream_ops *ops, void *ctx) {
    s->ops = ops;
    s->ctx = ctx;
}
static struct bus_stream *open_stream(struct bus_conn *c, uint32_t method) {
    assert_true(f.n < STREAMS);
    f.streams[f.n] = (struct bus_stream){.conn = c, .method = method};
    return &f.streams[f.n++];
}
int bus_request_pb(struct bus_conn *c, uint32_t method, const ProtobufCMessage *,
                   const struct bus_stream_ops *ops, void *ctx, struct bus_stream **ret) {
    *ret = open_stream(c, method);
    bus_stream_accept(*ret, ops, ctx);
    return 0;
}
int bus_send_pb(struct bus_stream *s, const ProtobufCMessage *) {
    return s->code ? -EPIPE : 0;
}
void bus_fail(struct bus_stream *s, int code, const char *fmt, ...) {
    (void) fmt;
    if (!s->code) s->code = code;
}
void bus_cancel(struct bus_stream *s) {
    bus_fail(s, -ECANCELED, "cancelled");
}
void bus_relay(struct bus_stream *, struct bus_stream *) {
}
void bus_observe(struct bus_stream *s, const struct bus_stream_ops *ops, void *ctx) {
    bus_stream_accept(s, ops, ctx);
}
void bus_end(struct bus_stream *) {
}

bool roles_may_act_as_node(const struct bus_peer *p, const char *node) {
    return p && node;
}
bool image_authz_node_may_fetch(const struct sched *s, const char *node, const char *digest) {
    return s && node && digest;
}
bool image_authz_task_uses(const struct task *t, const char *digest) {
    return t && digest;
}
struct node *state_node(const struct state *, const char *) {
    return NULL; /* no address: by the scheduler */
}

/* --- */

/* Ends are told, and all that are asked whether they have the image say so, but who wants it. */
static void settle(void) {
    for (size_t i = 0; i < f.n; i++) {
        struct bus_stream *s = &f.streams[i];
        if (s->method == ORLOP__METHOD__IMAGE_RESOLVE && !s->code) {
            if (s->conn != &f.conns[ASKER]) s->ops->data(s->ctx, s, NULL, 0);
            bus_cancel(s);
        }
        if (!s->code || s->told) continue;
        s->told = true;
        if (s->ops->closed) s->ops->closed(s->ctx, s, &(struct err){.code = s->code});
    }
}

static struct bus_stream *want(void) {
    Orlop__ImageWanted m = ORLOP__IMAGE_WANTED__INIT;
    struct bus_stream *s = open_stream(&f.conns[ASKER], ORLOP__IMAGES_METHOD__IMAGE_SOURCE);
    m.digest = "sha256:1";
    m.node = names[ASKER];
    distribute_handle_source_request(&f.sched, s, &m.base);
    settle();
    return s;
}

/* The one that is open. */
static struct bus_stream *offer_to(size_t node) {
    for (struct bus_stream *s = f.streams; s < f.streams + f.n; s++)
        if (s->method == ORLOP__IMAGES_METHOD__IMAGE_OFFER && s->conn == &f.conns[node] && !s->code)
            return s;
    return NULL;
}

static int setup(void **) {
    memset(&f, 0, sizeof f);
    f.sched.loop = &f.loop;
    f.sched.feature_data[0] = &f.images;
    for (size_t i = 0; i < NODES; i++) {
        f.conns[i].node.name = names[i];
        assert_int_equal(map_set(&f.sched.state.nodes, names[i], &f.conns[i].node), 0);
    }
    f.runs.node = &f.conns[TAKEN].node;
    f.runs.status.state = ORLOP__TASK_STATE__RUNNING;
    assert_int_equal(map_set(&f.sched.state.tasks, "t", &f.runs), 0);
    return uv_loop_init(&f.loop);
}

static int teardown(void **) {
    distribute_close(&f.sched);
    settle();
    map_fini(&f.sched.state.nodes);
    map_fini(&f.sched.state.tasks);
    (void) uv_run(&f.loop, UV_RUN_NOWAIT);
    return uv_loop_close(&f.loop);
}

static void time_is_up(uv_handle_t *h, void *) {
    if (h->type == UV_TIMER && uv_is_active(h)) ((uv_timer_t *) h)->timer_cb((uv_timer_t *) h);
}

static void say_ready(struct bus_stream *offer) {
    assert_non_null(offer);
    offer->ops->data(offer->ctx, offer, (const uint8_t *) "", 0);
}

static void test_who_is_silent_keeps_no_image_from_others(void **) {
    (void) want();
    assert_non_null(offer_to(TAKEN));
    uv_walk(&f.loop, time_is_up, NULL);
    settle();
    assert_null(offer_to(TAKEN));
    say_ready(offer_to(HONEST));

    /* Who has answered may take its time. */
    uv_walk(&f.loop, time_is_up, NULL);
    assert_non_null(offer_to(HONEST));
}

static void test_who_refuses_keeps_no_image_from_others(void **) {
    struct bus_stream *first = want();
    bus_fail(offer_to(TAKEN), -EBUSY, "no");
    settle();
    if (first->code) { /* it is to ask again */
        settle();
        (void) want();
    }
    assert_non_null(offer_to(HONEST));
}

static void test_who_sends_nonsense_keeps_no_image_from_others(void **) {
    for (int i = 0; i < 2; i++) {
        struct bus_stream *asked = want();
        if (offer_to(HONEST)) return;
        say_ready(offer_to(TAKEN));
        bus_cancel(asked);
        settle();
    }
    (void) want();
    assert_non_null(offer_to(HONEST));
}

#define TEST(t) cmocka_unit_test_setup_teardown(t, setup, teardown)

int main(void) {
    const struct CMUnitTest tests[] = {
        TEST(test_who_is_silent_keeps_no_image_from_others),
        TEST(test_who_refuses_keeps_no_image_from_others),
        TEST(test_who_sends_nonsense_keeps_no_image_from_others),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
