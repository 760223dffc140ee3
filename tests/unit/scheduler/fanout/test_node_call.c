// SPDX-License-Identifier: Apache-2.0
/* Requests to nodes, over a mock bus. Like the real one, it reports a closed stream later. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>

#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "scheduler/fanout/node_call.h"
#include "scheduler/session/agents.h"

enum { WIDTH = 2, DECODE_BYTES = 1024 };

struct bus_stream {
    const struct bus_stream_ops *ops;
    void *ctx;
    int code;
};

static struct {
    uv_loop_t loop;
    struct sched sched;
    struct bus_stream streams[4];
    struct node_call *calls[WIDTH];
    size_t sent, next, decoded, rejected, done;
    int code;
} f;

struct bus_conn *agents_conn(const struct agents *, const char *node) {
    return str_eq(node, "down") ? NULL : (void *) &f;
}
void bus_stream_accept(struct bus_stream *s, const struct bus_stream_ops *ops, void *ctx) {
    *s = (struct bus_stream){.ops = ops, .ctx = ctx};
}
int bus_request_pb(struct bus_conn *, uint32_t, const ProtobufCMessage *,
                   const struct bus_stream_ops *ops, void *ctx, struct bus_stream **ret) {
    *ret = &f.streams[f.sent++];
    bus_stream_accept(*ret, ops, ctx);
    return 0;
}
void bus_cancel(struct bus_stream *s) {
    if (!s->code) s->code = -ECANCELED;
}
void bus_relay(struct bus_stream *a, struct bus_stream *b) {
    a->ops = b->ops = NULL;
}
void bus_observe(struct bus_stream *s, const struct bus_stream_ops *ops, void *ctx) {
    bus_stream_accept(s, ops, ctx);
}

static void respond(size_t i, size_t name_len) {
    char name[2 * DECODE_BYTES] = "";
    Orlop__ImageRef m = ORLOP__IMAGE_REF__INIT;
    size_t len;
    m.name = memset(name, 'x', name_len);
    auto_free uint8_t *body = pb_pack(&m.base, &len);
    f.streams[i].ops->data(f.streams[i].ctx, &f.streams[i], body, len);
}

static void close_stream(size_t i) {
    struct bus_stream *s = &f.streams[i];
    s->ops->closed(s->ctx, s, &(struct err){.code = s->code});
}

static void on_response(void *, struct node_call *, const void *message) {
    f.decoded += message != NULL;
    f.rejected += message == NULL;
}

static void on_done(void *, const struct node_call *, const struct err *err) {
    f.done++;
    f.code = err->code;
}

static bool call_next(void *ctx, struct node_call **handle) {
    static const char *const nodes[] = {"a", "down", "b", "c"};
    static const struct node_call_ops ops = {.type = &orlop__image_ref__descriptor,
                                             .decode_bytes = DECODE_BYTES,
                                             .response = on_response,
                                             .done = on_done};
    if (f.next == array_len(nodes)) return false;
    int r = node_call_start(&f.sched, nodes[f.next++], 0, NULL, &ops, ctx, handle);
    assert_int_equal(r, *handle ? 0 : -ENOTCONN);
    return true;
}

static bool fill(void) {
    return node_calls_start_in_free_slots(f.calls, WIDTH, call_next, NULL);
}

static int setup(void **) {
    memset(&f, 0, sizeof f);
    f.sched.loop = &f.loop;
    return uv_loop_init(&f.loop) < 0 || !fill();
}

static int teardown(void **) {
    (void) uv_run(&f.loop, UV_RUN_NOWAIT);
    return uv_loop_close(&f.loop);
}

static void test_concurrency_is_bounded(void **) {
    assert_int_equal(f.sent, WIDTH);
    close_stream(0);
    assert_true(fill());
    assert_string_equal(f.calls[0]->node, "c");
    close_stream(2);
    assert_true(fill());
    close_stream(1);
    assert_false(fill());
}

static void test_decoding_is_bounded(void **) {
    respond(0, 1);
    respond(0, 1);
    respond(1, DECODE_BYTES);
    assert_true(f.decoded == 1 && f.rejected == 1);
    close_stream(0);
    close_stream(1);
}

static void test_a_timeout_does_not_replace_an_earlier_result(void **) {
    for (size_t i = 0; i < WIDTH; i++) node_call_set_timeout(&f.sched, f.calls[i], 0);
    f.streams[1].code = -ENOENT;
    assert_int_equal(uv_run(&f.loop, UV_RUN_DEFAULT), 0);
    close_stream(0);
    assert_int_equal(f.code, -ETIMEDOUT);
    close_stream(1);
    assert_int_equal(f.code, -ENOENT);
}

static void test_no_callback_follows_cancel_or_detach(void **) {
    node_call_set_timeout(&f.sched, f.calls[0], INT32_MAX);
    node_call_cancel(f.calls[0]);
    node_call_detach(f.calls[1]);
    assert_true(f.streams[0].code == -ECANCELED && f.streams[1].code == 0);
    assert_true(fill()); /* reuses the first handle before its old stream closes */
    respond(1, 1);
    close_stream(0);
    close_stream(1);
    assert_true(f.decoded == 0 && f.done == 0 && f.calls[0]);
    close_stream(2);
}

static void test_a_relayed_call_can_be_cancelled(void **) {
    node_call_relay(f.calls[0], f.calls[1]);
    node_call_cancel(f.calls[0]);
    close_stream(0);
    close_stream(1);
    assert_int_equal(f.done, 1);
}

#define TEST(t) cmocka_unit_test_setup_teardown(t, setup, teardown)

int main(void) {
    const struct CMUnitTest tests[] = {
        TEST(test_concurrency_is_bounded),
        TEST(test_decoding_is_bounded),
        TEST(test_a_timeout_does_not_replace_an_earlier_result),
        TEST(test_no_callback_follows_cancel_or_detach),
        TEST(test_a_relayed_call_can_be_cancelled),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
