// SPDX-License-Identifier: Apache-2.0
/* Requests that wait for news of an app: how many there may be, and what a turn costs. Bus and answers are played. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <string.h>

#include "scheduler/api/blocker.h"
#include "scheduler/api/describe.h"
#include "scheduler/api/handlers.h"
#include "scheduler/core/fairness.h"
#include "scheduler/core/feature.h"
#include "scheduler/session/agents.h"
#include "scheduler/state/shares.h"
#include "scheduler/state/tables.h"

struct bus_stream {
    const struct bus_stream_ops *ops;
    void *ctx;
    int failed;
    unsigned answers;
    uint64_t mark; /* of the last answer */
    bool settled;
};

static struct {
    uv_loop_t loop;
    struct sched sched;
    unsigned looks;
    bool settled;
    struct agents_info node;
} f;

void bus_stream_accept(struct bus_stream *s, const struct bus_stream_ops *ops, void *ctx) {
    s->ops = ops;
    s->ctx = ctx;
}
void bus_respond_pb(struct bus_stream *s, const ProtobufCMessage *m) {
    const Orlop__AppStatusAnswer *a = (const void *) m;
    s->mark = a->mark;
    s->answers++;
    s->settled = a->n_services && a->services[0]->settled;
}
void bus_fail(struct bus_stream *s, int code, const char *fmt, ...) {
    (void) fmt;
    s->failed = code;
}
bool api__leads(const struct sched *, struct bus_stream *) {
    return true;
}
void sched_add_waiter(struct sched *s, struct sched_waiter *w) {
    list_add_tail(&s->waiting, &w->link);
}
void fairness_run_waiter(struct sched *, struct sched_waiter *w) {
    w->turn(w);
}
void sched_drop_waiter(struct sched_waiter *w) {
    list_del(&w->link);
}
const struct sched_deleted *sched_deleted(const struct sched *, const char *) {
    return NULL;
}
uint64_t agents_acked_idx(const struct agents *) {
    return 0;
}
struct agents_info agents_info_of(const struct agents *, const char *) {
    return f.node;
}
void describe_init(struct describe *d, struct sched *s) {
    *d = (struct describe){.s = &s->state};
    arena_init(&d->arena, 1 << 20);
}
const struct feature *const sched_features[SCHED_FEATURES_MAX + 1] = {NULL};
Orlop__ServiceStatus *describe_service(struct describe *d, const struct service *svc, bool) {
    Orlop__ServiceStatus *m = arena_alloc(&d->arena, sizeof *m);
    static Orlop__TaskInfo task, *one_task = &task;
    orlop__service_status__init(m);
    m->tasks = &one_task;
    m->service = svc->name;
    m->settled = f.settled;
    f.looks++;
    return m;
}
char *describe_printf(struct describe *d, const char *fmt, ...) {
    return arena_strdup(&d->arena, fmt);
}
const char *blocker_of_service(struct blockers *, const struct service *,
                               const Orlop__ServiceStatus *) {
    return "";
}
const char *blocker_of_task_node(struct blockers *, const struct task *) {
    return "";
}
void blockers_fini(struct blockers *) {
}

static int setup(void **) {
    memset(&f, 0, sizeof f);
    assert_int_equal(uv_loop_init(&f.loop), 0);
    f.sched.loop = &f.loop;
    f.sched.ready = true;
    list_init(&f.sched.waiting);
    list_init(&f.sched.held);
    state_init(&f.sched.state);
    f.sched.state.rules = STATE_VERSION_NEWEST;
    return 0;
}

static int teardown(void **) {
    state_fini(&f.sched.state);
    assert_int_equal(uv_run(&f.loop, UV_RUN_DEFAULT), 0);
    return uv_loop_close(&f.loop);
}

static int ask(struct bus_stream *s, const char *app, uint64_t seen) {
    Orlop__AppStatusRequest r = ORLOP__APP_STATUS_REQUEST__INIT;
    *s = (struct bus_stream){0};
    r.app = app;
    r.seen_mark = seen;
    r.hold_ms = 60000;
    api__app_status(&f.sched, s, &r.base);
    return s->failed;
}

static void end(struct bus_stream *s) {
    static const struct err none = {0};
    if (s->ops) s->ops->closed(s->ctx, s, &none);
}

/* What is not there has the mark 1, and that stays. */
static void test_tenants_leave_room_to_wait(void **) {
    static struct bus_stream all[API_WATCHES_MAX], more;
    size_t n = 0, own = shares_one(API_WATCHES_MAX);
    char name[] = "a@x";
    for (; n < shares_all(API_WATCHES_MAX); n++) {
        name[0] = (char) ('a' + n / own);
        assert_int_equal(ask(&all[n], name, 1), 0);
        if (n == own - 1) assert_int_equal(ask(&more, name, 1), -EAGAIN);
    }
    name[0] = 'z';
    assert_int_equal(ask(&more, name, 1), -EAGAIN);
    for (; n < API_WATCHES_MAX; n++) assert_int_equal(ask(&all[n], "x", 1), 0);
    assert_int_equal(ask(&more, "x", 1), -EAGAIN);
    end(&all[0]);
    assert_int_equal(ask(&all[0], "x", 1), 0);
    for (size_t i = 0; i < API_WATCHES_MAX; i++) end(&all[i]);
    assert_true(list_empty(&f.sched.held));
}

static void turn(void) {
    f.sched.turning = true;
    list_each_safe (it, &f.sched.waiting) {
        struct sched_waiter *w = list_entry(it, struct sched_waiter, link);
        w->turn(w);
    }
    f.sched.turning = false;
    map_fini(&f.sched.marks);
}

static struct service *add_web(Orlop__Port *port) {
    struct app *a;
    struct service *svc;
    struct spec *p;
    Orlop__Service web = ORLOP__SERVICE__INIT, *services = &web;
    Orlop__App app = ORLOP__APP__INIT;
    web.name = "web";
    web.ports = &port;
    web.n_ports = port != NULL;
    app.name = "shop";
    app.services = &services;
    app.n_services = 1;
    assert_int_equal(spec_copy(&app, 1, &p), 0);
    assert_int_equal(state__add_app(&f.sched.state, "shop", &a), 0);
    assert_int_equal(spec_seal(p), 0);
    a->spec = p;
    a->release.newest = spec_ref(p);
    a->release.accepted = spec_ref(p);
    assert_int_equal(state__add_service(&f.sched.state, a, "web", &svc), 0);
    return svc;
}

static void test_a_turn_looks_at_an_app_once(void **) {
    struct bus_stream s[3], first;
    add_web(NULL);
    assert_int_equal(ask(&first, "shop", 1), 0);
    assert_int_equal(first.answers, 1);
    end(&first);

    for (size_t i = 0; i < 3; i++) assert_int_equal(ask(&s[i], "shop", first.mark), 0);
    f.looks = 0;
    turn();
    assert_int_equal(f.looks, 1);
    f.settled = true;
    f.looks = 0;
    turn();
    assert_int_equal(f.looks, 1 + 3); /* and an answer each */
    for (size_t i = 0; i < 3; i++) {
        assert_int_equal(s[i].answers, 1);
        end(&s[i]);
    }
}

static void test_a_published_service_settles_once_its_node_has_the_endpoints(void **) {
    struct bus_stream first, watch;
    Orlop__Port port = ORLOP__PORT__INIT;
    struct service *svc = add_web(&port);
    static struct node node;
    static struct task task = {.node = &node};
    node.up = true;
    list_add_tail(&svc->tasks, &task.service_link);
    svc->ver = 7;
    f.settled = true;
    f.node = (struct agents_info){.connected = true, .acked_idx = 6};
    assert_int_equal(ask(&first, "shop", 0), 0);
    assert_int_equal(ask(&watch, "shop", first.mark), 0);
    f.node.acked_idx = 7;
    turn();
    end(&watch);
    list_del(&task.service_link);
    assert_false(first.settled);
    assert_true(watch.settled);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_tenants_leave_room_to_wait, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_turn_looks_at_an_app_once, setup, teardown),
        cmocka_unit_test_setup_teardown(
            test_a_published_service_settles_once_its_node_has_the_endpoints, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
