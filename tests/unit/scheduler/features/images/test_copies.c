// SPDX-License-Identifier: Apache-2.0
/* Second copies of local images: the choice of a node, timeouts and concurrency. The clock, the bus and the holders are mocks. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <time.h>

#include "images.pb-c.h"
#include "proto/base/str.h"
#include "scheduler/fanout/node_call.h"
#include "scheduler/features/images/image_copies.h"
#include "scheduler/features/images/state/local_images.h"

enum { NODES = 6, FAILURES = 32 };

static char names[NODES][4] = {"n0", "n1", "n2", "n3", "n4", "n5"};
static char digests[][2] = {"1", "2", "3", "4"};

static struct {
    struct sched sched;
    struct image_copies copies;
    struct node nodes[NODES];
    Orlop__Inventory inventories[NODES];
    const char *disconnected;
    size_t n_images;
    int64_t now_ms;
    const struct bus_stream_ops *ops;
} f;

/* --- mocks; a stream is its own context --- */

int __wrap_clock_gettime(clockid_t id, struct timespec *ret);
int __wrap_clock_gettime(clockid_t, struct timespec *ret) {
    *ret = (struct timespec){.tv_sec = f.now_ms / 1000};
    return 0;
}
typeof(local_images_visit) __wrap_local_images_visit;
int __wrap_local_images_visit(const struct state *, unsigned, image_holder_visitor *visit,
                              void *ctx) {
    const Orlop__App app = ORLOP__APP__INIT;
    const struct task t = {.node = f.nodes, .status.state = ORLOP__TASK_STATE__RUNNING};
    for (size_t i = 0; i < f.n_images; i++) {
        const struct image_holder h = {
            .digest = digests[i], .image = digests[i], .app = &app, .task = &t};
        assert_int_equal(visit(ctx, &h), 0);
    }
    return 0;
}
struct bus_conn *__wrap_agents_conn(void *agents, const char *node);
struct bus_conn *__wrap_agents_conn(void *, const char *node) {
    return str_eq(node, f.disconnected) ? NULL : (void *) &f;
}
typeof(bus_request_pb) __wrap_bus_request_pb;
int __wrap_bus_request_pb(struct bus_conn *, uint32_t, const ProtobufCMessage *,
                          const struct bus_stream_ops *ops, void *ctx, struct bus_stream **ret) {
    f.ops = ops;
    *ret = ctx;
    return 0;
}
typeof(bus_end) __wrap_bus_end;
void __wrap_bus_end(struct bus_stream *) {
}
typeof(bus_stream_accept) __wrap_bus_stream_accept;
void __wrap_bus_stream_accept(struct bus_stream *, const struct bus_stream_ops *, void *) {
}
typeof(sched_propose_one) __wrap_sched_propose_one;
int __wrap_sched_propose_one(struct sched *, Orlop__Entry__WhatCase, void *, sched_cb, void *) {
    return 0;
}
typeof(bus_cancel) __wrap_bus_cancel;
void __wrap_bus_cancel(struct bus_stream *s) {
    f.ops->closed(s, s, &(struct err){.code = -ECANCELED});
}
typeof(bus_fail) __wrap_bus_fail;
void __wrap_bus_fail(struct bus_stream *s, int code, const char *fmt, ...) {
    (void) fmt;
    f.ops->closed(s, s, &(struct err){.code = code});
}

/* --- the fixture --- */

static unsigned copying_after(int64_t ms) {
    f.now_ms += ms;
    image_copies_tick(&f.copies);
    return f.copies.copying;
}

static void respond(const struct tracked_image *image, int code) {
    struct bus_stream *s = image->call->stream;
    if (!code) f.ops->data(s, s, (const uint8_t *) "", 0);
    f.ops->closed(s, s, &(struct err){.code = code});
}

/* Node n0 has all images, and the first N_UP nodes are up. Returns the first image. */
static struct tracked_image *start(size_t n_up, size_t n_images) {
    memset(&f, 0, sizeof f);
    f.disconnected = "";
    f.n_images = n_images;
    f.copies.sched = &f.sched;
    f.sched.ready = true;
    f.sched.cluster = (void *) &f;
    f.sched.state.applied_idx = 1;
    for (size_t i = 0; i < NODES; i++) {
        orlop__inventory__init(&f.inventories[i]);
        f.inventories[i].rules = STATE_VERSION_NEWEST;
        f.nodes[i] =
            (struct node){.name = names[i], .inventory = &f.inventories[i], .up = i < n_up};
        assert_int_equal(map_set(&f.sched.state.nodes, names[i], &f.nodes[i]), 0);
    }
    assert_int_equal(copying_after(IMAGE_COPIES_SCAN_MS), 0);
    for (size_t i = 0; i < n_images; i++) respond(map_get(&f.copies.images, digests[i]), 0);
    return map_get(&f.copies.images, digests[0]);
}

static int stop(void **) {
    image_copies_clear(&f.copies);
    map_fini(&f.sched.state.nodes);
    return 0;
}

/* --- tests --- */

static void test_copy_goes_to_a_node_that_could_run_it(void **) {
    const struct tracked_image *image = start(NODES, 1);
    f.nodes[1].up = false;
    f.nodes[2].mode = ORLOP__NODE_MODE__NODE_DRAINING;
    f.inventories[3].arch = "arm64";
    f.disconnected = "n4";
    for (unsigned i = 0; i < FAILURES; i++)
        assert_ptr_equal(image_locations_choose_node(&image->locations, i), &f.nodes[5]);
    f.nodes[5].up = false;
    assert_null(image_locations_choose_node(&image->locations, 0));
}

static void test_after_failures_all_nodes_are_tried(void **) {
    const struct tracked_image *image = start(NODES, 1);
    unsigned tried = 0;
    for (unsigned i = 0; i < FAILURES; i++)
        tried |= 1u << (image_locations_choose_node(&image->locations, i) - f.nodes);
    assert_int_equal(tried, (1u << NODES) - 2);
}

static void test_timeout_frees_the_slot(void **) {
    const struct tracked_image *image = start(2, 1);
    assert_int_equal(copying_after(IMAGE_COPIES_TIMEOUT_MS), 1);
    assert_int_equal(copying_after(IMAGE_COPIES_SCAN_MS), 0);
    respond(image, 0); /* the periodic check of n0 */
    assert_int_equal(copying_after(IMAGE_COPIES_RETRY_MS), 1);

    respond(image, -EIO);
    assert_int_equal(copying_after(IMAGE_COPIES_RETRY_MS), 1);

    f.ops->data(image->call, NULL, NULL, 0); /* a response without an end */
    assert_int_equal(copying_after(IMAGE_COPIES_TIMEOUT_MS + IMAGE_COPIES_SCAN_MS), 0);
}

static void test_unresponsive_node_does_not_block_others(void **) {
    start(2, array_len(digests));
    assert_int_equal(copying_after(IMAGE_COPIES_SCAN_MS), IMAGE_COPIES_AT_ONCE);
    f.nodes[1].mode = ORLOP__NODE_MODE__NODE_CORDONED;
    f.nodes[2].up = true;
    assert_int_equal(copying_after(IMAGE_COPIES_SCAN_MS), IMAGE_COPIES_AT_ONCE + 1);
    assert_true(image_copies_pending(&f.copies, "3", "n2"));
}

static void test_drain_makes_another_copy(void **) {
    const struct tracked_image *image = start(3, 1);
    respond(image, 0);
    assert_int_equal(copying_after(IMAGE_COPIES_SCAN_MS), 0);
    f.nodes[0].mode = ORLOP__NODE_MODE__NODE_DRAINING;
    assert_int_equal(copying_after(IMAGE_COPIES_SCAN_MS), 1);
}

static void test_node_that_returns_empty_gets_a_new_copy(void **) {
    const struct tracked_image *image = start(2, 1);
    respond(image, 0);
    f.nodes[0].up = false;
    assert_int_equal(copying_after(IMAGE_COPIES_SCAN_MS), 0);
    assert_null(image_locations_only_node(&image->locations));

    f.nodes[0].up = true;
    assert_int_equal(copying_after(IMAGE_COPIES_SCAN_MS), 0);
    respond(image, -ENOENT);
    assert_string_equal(image_locations_only_node(&image->locations), "n1");
    assert_true(image_copies_pending(&f.copies, "1", "n0"));
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(test_copy_goes_to_a_node_that_could_run_it, stop),
        cmocka_unit_test_teardown(test_after_failures_all_nodes_are_tried, stop),
        cmocka_unit_test_teardown(test_timeout_frees_the_slot, stop),
        cmocka_unit_test_teardown(test_unresponsive_node_does_not_block_others, stop),
        cmocka_unit_test_teardown(test_drain_makes_another_copy, stop),
        cmocka_unit_test_teardown(test_node_that_returns_empty_gets_a_new_copy, stop),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
