// SPDX-License-Identifier: Apache-2.0
/* Which node is to keep a copy of an image that one machine alone has. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <time.h>

#include "proto/base/str.h"
#include "scheduler/features/images/image_copies.h"
#include "scheduler/features/images/state/images.h"
#include "scheduler/state/spec.h"

enum { NODES = 6, REFUSALS = 32 };

static bool is_there(void *ctx, const char *node) {
    return !str_eq(node, ctx);
}

static void test_a_copy_goes_where_what_runs_from_it_can_go(void **state) {
    static char names[NODES][8] = {"holder", "down", "drained", "arm", "away", "good"};
    static char amd64[] = "amd64", arm64[] = "arm64";
    Orlop__Inventory inventory[NODES];
    struct node nodes[NODES] = {0};
    struct state s = {0};
    (void) state;
    for (int i = 0; i < NODES; i++) {
        orlop__inventory__init(&inventory[i]);
        inventory[i].arch = amd64;
        nodes[i] = (struct node){.name = names[i], .inventory = &inventory[i], .up = true};
        assert_int_equal(map_set(&s.nodes, names[i], &nodes[i]), 0);
    }
    nodes[1].up = false;
    nodes[2].mode = ORLOP__NODE_MODE__NODE_DRAINING;
    inventory[3].arch = arm64;
    for (unsigned refused = 0; refused < REFUSALS; refused++)
        assert_ptr_equal(
            image_copies_choose_node(&s, "sha256:1", &nodes[0], refused, is_there, names[4]),
            &nodes[5]);
    nodes[5].up = false;
    assert_null(image_copies_choose_node(&s, "sha256:1", &nodes[0], 0, is_there, names[4]));
    map_fini(&s.nodes);
}

/* The one that has no room is not asked for ever. */
static void test_after_refusals_all_nodes_are_asked(void **state) {
    static char names[NODES][8] = {"n0", "n1", "n2", "n3", "n4", "n5"};
    Orlop__Inventory inventory = ORLOP__INVENTORY__INIT;
    struct node nodes[NODES] = {0};
    struct state s = {0};
    unsigned asked = 0;
    char none[] = "";
    (void) state;
    for (int i = 0; i < NODES; i++) {
        nodes[i] = (struct node){.name = names[i], .inventory = &inventory, .up = true};
        assert_int_equal(map_set(&s.nodes, names[i], &nodes[i]), 0);
    }
    for (unsigned refused = 0; refused < REFUSALS; refused++)
        asked |=
            1u << (image_copies_choose_node(&s, "sha256:1", &nodes[0], refused, is_there, none) -
                   nodes);
    assert_int_equal(asked, (1u << NODES) - 2);
    map_fini(&s.nodes);
}

/* --- the clock, the bus and the images are played --- */

static struct {
    int64_t now_ms;
    Orlop__ImageName files[4];
    size_t n_files;
    const struct bus_stream_ops *ops;
    void *ctx;
    unsigned asked;
} f;

int __wrap_clock_gettime(clockid_t id, struct timespec *ret);
int __wrap_clock_gettime(clockid_t id, struct timespec *ret) {
    (void) id;
    *ret = (struct timespec){.tv_sec = f.now_ms / 1000};
    return 0;
}
typeof(images_next) __wrap_images_next;
const Orlop__ImageName *__wrap_images_next(const struct state *s, size_t *i) {
    (void) s;
    return *i < f.n_files ? &f.files[(*i)++] : NULL;
}
struct bus_conn *__wrap_agents_conn(void *agents, const char *node);
struct bus_conn *__wrap_agents_conn(void *agents, const char *node) {
    (void) agents, (void) node;
    return (void *) &f;
}
typeof(bus_request_pb) __wrap_bus_request_pb;
int __wrap_bus_request_pb(struct bus_conn *c, uint32_t method, const ProtobufCMessage *m,
                          const struct bus_stream_ops *ops, void *ctx, struct bus_stream **ret) {
    (void) c, (void) method, (void) m;
    f.ops = ops;
    f.ctx = ctx;
    f.asked++;
    *ret = ctx;
    return 0;
}
typeof(bus_end) __wrap_bus_end;
void __wrap_bus_end(struct bus_stream *s) {
    (void) s;
}
typeof(bus_stream_accept) __wrap_bus_stream_accept;
void __wrap_bus_stream_accept(struct bus_stream *s, const struct bus_stream_ops *ops, void *ctx) {
    (void) s, (void) ops, (void) ctx;
}
typeof(bus_cancel) __wrap_bus_cancel;
void __wrap_bus_cancel(struct bus_stream *s) {
    f.ops->closed(s, s, &(struct err){.code = -ECANCELED});
}
typeof(bus_fail) __wrap_bus_fail;
void __wrap_bus_fail(struct bus_stream *s, int code, const char *fmt, ...) {
    (void) fmt;
    f.ops->closed(f.ctx, s, &(struct err){.code = code});
}

static unsigned open_after(struct image_copies *c, int64_t ms) {
    f.now_ms += ms;
    image_copies_scan(c);
    return c->open;
}

static void test_who_does_not_answer_gives_up_its_place(void **state) {
    static char names[2][8] = {"holder", "silent"}, digest[] = "sha256:1";
    static struct sched s;
    Orlop__Inventory inventory = ORLOP__INVENTORY__INIT;
    Orlop__Service service = {.image_digest = digest};
    struct node nodes[2];
    struct task t = {.node = nodes, .status.state = ORLOP__TASK_STATE__RUNNING};
    typeof(*t.def) def = {.def = &service};
    struct image_copies c = {.sched = &s};
    (void) state;
    s.ready = true;
    t.def = &def;
    f.n_files = 1;
    f.files[0] = (Orlop__ImageName){
        .digest = digest, .node = *names, .origin = ORLOP__IMAGE_ORIGIN__IMAGE_FILE};
    for (int i = 0; i < 2; i++) {
        nodes[i] = (struct node){.name = names[i], .inventory = &inventory, .up = true};
        assert_int_equal(map_set(&s.state.nodes, names[i], &nodes[i]), 0);
    }
    assert_int_equal(map_set(&s.state.tasks, "1.1.1", &t), 0);
    assert_int_equal(open_after(&c, IMAGE_COPIES_SCAN_MS), 1);
    assert_int_equal(open_after(&c, IMAGE_COPIES_TIMEOUT_MS), 1);
    assert_int_equal(open_after(&c, IMAGE_COPIES_SCAN_MS), 0);
    assert_int_equal(open_after(&c, IMAGE_COPIES_RETRY_MS), 1);

    char text[ERR_TEXT_MAX]; /* an older node's refusal has only a number */
    struct service svc = {0};
    list_init(&svc.tasks);
    f.ops->closed(f.ctx, NULL, &(struct err){.code = -ENOSYS, .text = "no method 620"});
    assert_true(image_copies_warn_if_single(&c, &svc, digest, text));
    assert_non_null(strstr(text, "silent must be upgraded to store a copy"));
    assert_int_equal(open_after(&c, IMAGE_COPIES_RETRY_MS), 1);

    f.now_ms += IMAGE_COPIES_TIMEOUT_MS; /* an answer without an end holds it no longer */
    f.ops->data(f.ctx, NULL, NULL, 0);
    assert_int_equal(open_after(&c, IMAGE_COPIES_SCAN_MS), 0);
    assert_int_equal(f.asked, 3);
    image_copies_clear(&c);
    map_fini(&s.state.nodes);
    map_fini(&s.state.tasks);
}

/* Three images are to go to the silent one, the last to another. */
static void test_who_has_all_places_holds_up_no_other(void **state) {
    static char names[3][8] = {"holder", "silent", "other"}, digests[4][2] = {"1", "2", "3", "4"};
    static struct sched s;
    Orlop__Inventory inventory = ORLOP__INVENTORY__INIT;
    Orlop__Service services[4];
    struct node nodes[3];
    struct task tasks[4];
    struct spec_service defs[4];
    struct image_copies c = {.sched = &s};
    (void) state;
    s.ready = true;
    for (int i = 0; i < 3; i++) {
        nodes[i] = (struct node){.name = names[i], .inventory = &inventory, .up = true};
        assert_int_equal(map_set(&s.state.nodes, names[i], &nodes[i]), 0);
    }
    f.n_files = 4;
    for (int i = 0; i < 4; i++) {
        f.files[i] = (Orlop__ImageName){.digest = digests[i],
                                        .node = names[1 + i / 3],
                                        .origin = ORLOP__IMAGE_ORIGIN__IMAGE_FILE};
        services[i] = (Orlop__Service){.image_digest = digests[i]};
        defs[i] = (struct spec_service){.def = &services[i]};
        tasks[i] = (struct task){
            .node = nodes, .def = &defs[i], .status.state = ORLOP__TASK_STATE__RUNNING};
        assert_int_equal(map_set(&s.state.tasks, digests[i], &tasks[i]), 0);
    }
    assert_int_equal(open_after(&c, IMAGE_COPIES_SCAN_MS), IMAGE_COPIES_AT_ONCE + 1);
    assert_true(image_copies_pending(&c, "4", "other"));
    assert_int_equal(open_after(&c, IMAGE_COPIES_SCAN_MS), IMAGE_COPIES_AT_ONCE + 1);
    image_copies_clear(&c);
    map_fini(&s.state.nodes);
    map_fini(&s.state.tasks);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_copy_goes_where_what_runs_from_it_can_go),
        cmocka_unit_test(test_after_refusals_all_nodes_are_asked),
        cmocka_unit_test(test_who_does_not_answer_gives_up_its_place),
        cmocka_unit_test(test_who_has_all_places_holds_up_no_other),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
