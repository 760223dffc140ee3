// SPDX-License-Identifier: Apache-2.0
/* Work on the agent's loop grows with the sum of what a tenant has, never with the product. Counted in names that
 * are compared, and in visits of the reconciler to a task. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>

#include "agent/prepare/prepared.h"
#include "agent/requests.h"
#include "agent/task/actions.h"
#include "api.pb-c.h"
#include "bus.pb-c.h"
#include "proto/base/clock.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "streams.h"
#include "world.h"

enum { MANY = 100, EACH = 10 }; /* comparisons for each of them, at most */

static struct world w;
static struct agent agent;
static thread_local size_t compared;
static size_t visits;
static bool linked, cleaned; /* the one task has its link; it was told to be cleaned */

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */
int __real_strcmp(const char *a, const char *b);
int __wrap_strcmp(const char *a, const char *b);
const struct strv *__wrap_astore_volumes_gone(const struct astore *s);
int __wrap_cleanup_attempt(const struct paths *p, const char *sandbox, const char *cgroup,
                           struct err *err);
bool __wrap_net_link_exists(const char *name);
int __wrap_net_link_delete(const char *name, struct err *err);
void __real_core_event(struct core *c, const struct rec_event *ev);
void __wrap_core_event(struct core *c, const struct rec_event *ev);
struct astore_task *__wrap_astore_task(const struct astore *s, const char *id);
int __wrap_cleanup_task(const struct paths *p, const char *task, struct err *err);
void __wrap_core_task_event(struct core *c, enum rec_event_kind kind, const char *task);
bool __real_rec__advance(struct rec *r, struct task *t);
bool __wrap_rec__advance(struct rec *r, struct task *t);

bool __wrap_rec__advance(struct rec *r, struct task *t) {
    visits++;
    return __real_rec__advance(r, t);
}

void __wrap_core_task_event(struct core *, enum rec_event_kind, const char *) {
}

struct astore_task *__wrap_astore_task(const struct astore *, const char *id) {
    return map_get(&w.tables.tasks, id);
}

int __wrap_cleanup_task(const struct paths *, const char *, struct err *err) {
    return err_set(err, -ENOTCONN, "there is no keeper to be told next");
}

int __wrap_strcmp(const char *a, const char *b) {
    compared++;
    return __real_strcmp(a, b);
}

const struct strv *__wrap_astore_volumes_gone(const struct astore *) {
    return &w.tables.volumes_gone;
}

int __wrap_cleanup_attempt(const struct paths *, const char *, const char *, struct err *err) {
    (void) err;
    return 0;
}

bool __wrap_net_link_exists(const char *) {
    return linked;
}

int __wrap_net_link_delete(const char *, struct err *err) {
    (void) err;
    linked = false;
    return 0;
}

void __wrap_core_event(struct core *, const struct rec_event *ev) {
    cleaned = ev->kind == REC_EV_CLEANED;
}
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */

static Orlop__Method method; /* that is asked for next */

static void serve(struct bus_stream *s, const uint8_t *body, size_t len) {
    requests_open(&agent, s, method, body, len);
}

static int set_up(void **) {
    world_init(&w, 1);
    world_list(&w, NULL, 0);
    agent = (struct agent){.logs = (void *) &agent}; /* it is not about to end */
    if (streams_open(serve) < 0) return -1;
    agent.core.loop = &streams.loop;
    snprintf(agent.core.paths.state, sizeof agent.core.paths.state, "%s", streams.dir);
    core_init_work_queues(&agent.core);
    return 0;
}

static int tear_down(void **) {
    actions_forget_volumes(&agent);
    world_fini(&w);
    return streams_close();
}

/* Task 1.1.<i> has acme@v<i>. */
static void run_with_volumes(void) {
    char id[32], volume[32];
    for (unsigned i = 0; i < MANY; i++) {
        snprintf(id, sizeof id, "1.1.%u", i);
        snprintf(volume, sizeof volume, "acme@v%u", i);
        world_run(&w, &(struct world_task){.id = id, .service = "web", .volume = volume});
    }
    agent.core.rec = w.rec; /* borrowed */
}

static void on_list(void *, struct bus_stream *, const uint8_t *body, size_t len) {
    streams_append(body, len);
}

static void ask_cheaply(Orlop__Method what, const ProtobufCMessage *q) {
    static const struct bus_stream_ops ops = {.data = on_list, .closed = streams_on_closed};
    struct bus_stream *s;
    method = what;
    compared = 0;
    assert_int_equal(bus_request_pb(streams.conn, what, q, &ops, NULL, &s), 0);
    bus_end(s);
    streams_run_until(streams_closed);
    assert_in_range(compared, 0, EACH * MANY);
}

static void test_a_question_for_usage_looks_at_its_names_once(void **) {
    Orlop__TaskUsageRequest q = ORLOP__TASK_USAGE_REQUEST__INIT;
    char here[] = "1.1.7", elsewhere[] = "2.1.0";
    const char *names[MANY];
    run_with_volumes();
    for (size_t i = 0; i < MANY; i++) names[i] = i < MANY - 2 ? elsewhere : here;
    q.tasks = names;
    q.n_tasks = MANY;
    ask_cheaply(ORLOP__METHOD__TASK_USAGE, &q.base);
    Orlop__TaskUsageAnswer *m =
        orlop__task_usage_answer__unpack(NULL, streams.out_len, (const uint8_t *) streams.out);
    assert_non_null(m);
    assert_int_equal(m->n_tasks, 1);
    assert_string_equal(m->tasks[0]->task, here);
    orlop__task_usage_answer__free_unpacked(m, NULL);
}

static void test_a_list_of_volumes_looks_at_the_tasks_once(void **) {
    const Orlop__VolumeListRequest q = ORLOP__VOLUME_LIST_REQUEST__INIT;
    char path[128];
    run_with_volumes();
    for (unsigned i = 1; i <= MANY; i++) { /* the last is nobody's */
        snprintf(path, sizeof path, "%s/volumes/acme@v%u/_data", streams.dir, i);
        assert_int_equal(fd_mkdirs(AT_FDCWD, path, 0700), 0);
    }
    ask_cheaply(ORLOP__METHOD__VOLUME_LIST, &q.base);
    Orlop__VolumeListAnswer *m =
        orlop__volume_list_answer__unpack(NULL, streams.out_len, (const uint8_t *) streams.out);
    assert_non_null(m);
    assert_int_equal(m->n_volumes, MANY);
    snprintf(path, sizeof path, "acme@v%d", MANY);
    for (size_t i = 0; i < m->n_volumes; i++)
        assert_int_equal(m->volumes[i]->in_use, !str_eq(m->volumes[i]->name, path));
    orlop__volume_list_answer__free_unpacked(m, NULL);
}

static void test_volumes_that_wait_for_their_removal_cost_an_event_little(void **) {
    char name[32];
    run_with_volumes();
    for (unsigned i = 0; i < 2 * MANY; i++) { /* in use, then under way */
        snprintf(name, sizeof name, "acme@v%u", i);
        assert_int_equal(strv_add(&w.tables.volumes_gone, name), 0);
        if (i >= MANY) assert_true(actions_claim_volume(&agent, name));
    }
    for (int event = 0; event < 2; event++) {
        compared = 0;
        actions_remove_volumes(&agent);
        assert_in_range(compared, 0, EACH * MANY);
        assert_int_equal(agent.core.jobs, 0);
    }
}

static void test_who_shares_a_namespace_costs_an_event_little(void **) {
    char id[32], service[32];
    for (unsigned i = 0; i < MANY; i++) {
        snprintf(service, sizeof service, "web%u", i);
        snprintf(id, sizeof id, "1.1.%u", i);
        world_run(&w, &(struct world_task){.id = id, .service = service});
        snprintf(id, sizeof id, "1.2.%u", i);
        world_run(&w, &(struct world_task){.id = id, .service = "side", .shares = service});
    }
    compared = 0;
    world_simple(&w, REC_EV_CLIENT, "1.1.0");
    assert_in_range(compared, 0, EACH * MANY);
    struct task *t = rec_task(&w.rec, "1.2.7");
    t->run.mates[0] += 5; /* as when tasks before it are deleted */
    world_simple(&w, REC_EV_CLIENT, "1.1.0");
    world_expect(&w, "");
    world_exited(&w, "1.1.7", 1, 0);
    assert_int_equal(t->state, TASK_STOPPING);
}

/* Each app has a sidecar, so every visit to an app compares names. */
static void run_many_apps(void) {
    char id[32], app[32];
    for (unsigned i = 0; i < MANY; i++) {
        snprintf(app, sizeof app, "app%u", i);
        snprintf(id, sizeof id, "1.1.%u", i);
        world_run(&w, &(struct world_task){.id = id, .app = app, .service = "web"});
        snprintf(id, sizeof id, "1.2.%u", i);
        world_run(&w,
                  &(struct world_task){.id = id, .app = app, .service = "side", .shares = "web"});
    }
    compared = 0;
}

static void test_an_event_visits_only_its_own_app(void **) {
    run_many_apps();
    world_exited(&w, "1.1.7", 1, 0);
    world_tick(&w, 1);
    assert_in_range(compared, 1, MANY / 2);
    assert_int_equal(rec_task(&w.rec, "1.2.7")->state, TASK_STOPPING);
}

static void test_reconnection_and_shutdown_are_linear(void **) {
    char id[32];
    run_many_apps();
    for (unsigned i = 0; i < MANY; i++) {
        snprintf(id, sizeof id, "1.1.%u", i);
        world_simple(&w, REC_EV_COMMITTED, id);
    }
    assert_in_range(compared, 0, EACH * MANY);

    world_simple(&w, REC_EV_HALT, NULL);
    assert_in_range(compared, 0, 2 * EACH * MANY);
    assert_int_equal(rec_task(&w.rec, "1.2.7")->state, TASK_STOPPING);
}

enum { DB = 1, WEB, SIDECAR };

static const char *replica(unsigned service, unsigned i) {
    static char id[32];
    snprintf(id, sizeof id, "1.%u.%u", service, i);
    return id;
}

static int state_of(unsigned service, unsigned i) {
    return rec_task(&w.rec, replica(service, i))->state;
}

/* MANY replicas of db, and as many of web, which depends on it. */
static void run_one_large_app(void) {
    struct world_task t = {.service = "db", .restart = ORLOP__RESTART_POLICY__CONDITION__ALWAYS};
    for (unsigned i = 0; i < MANY; i++) {
        t.id = replica(DB, i);
        world_run(&w, &t);
    }
    t.service = "web";
    t.depends = "db";
    t.condition = ORLOP__DEPENDENCY__CONDITION__STARTED;
    for (unsigned i = 0; i < MANY; i++) {
        t.id = replica(WEB, i);
        world_run(&w, &t);
    }
    compared = visits = 0;
}

static void test_an_event_visits_only_its_task_and_those_that_wait_for_it(void **) {
    run_one_large_app();
    world_run(&w,
              &(struct world_task){.id = replica(SIDECAR, 0), .service = "side", .shares = "db"});

    visits = 0;
    world_exited(&w, replica(DB, 7), 1, 0);
    assert_in_range(visits, 1, EACH);
    assert_int_equal(state_of(SIDECAR, 0), TASK_RUNNING);

    visits = 0;
    world_exited(&w, replica(DB, 0), 1, 0);
    assert_in_range(visits, 2, EACH); /* the sidecar looks for its owner */
}

static void test_an_assignment_visits_only_the_tasks_that_it_changes(void **) {
    run_one_large_app();
    world_run(&w, &(struct world_task){.id = replica(SIDECAR, 0), .service = "side"});
    world_want(&w, &(struct world_task){
                       .id = replica(DB, 7), .service = "db", .want = ORLOP__WANT__WANT_STOP});
    assert_int_equal(state_of(DB, 7), TASK_STOPPING);
    assert_in_range(visits, 2, MANY / 2);
    assert_in_range(compared, 0, MANY);
}

static void exit_and_clean(unsigned service, unsigned i) {
    assert_int_equal(state_of(service, i), TASK_STOPPING);
    world_exited(&w, replica(service, i), 1, 0);
    world_simple(&w, REC_EV_CLEANED, replica(service, i));
}

static void test_the_shutdown_of_one_large_app_is_linear(void **) {
    run_one_large_app();
    world_simple(&w, REC_EV_HALT, NULL);
    for (unsigned i = 0; i < MANY; i++) {
        assert_int_equal(state_of(DB, i), TASK_RUNNING);
        exit_and_clean(WEB, i);
    }
    for (unsigned i = 0; i < MANY; i++) exit_and_clean(DB, i);

    assert_true(rec_halted(&w.rec));
    assert_in_range(visits, 2 * MANY, 2 * MANY * EACH);
    assert_in_range(compared, 0, 2 * MANY * 2 * EACH);
}

/* The tasks get their deadlines in a scrambled order, and every third one exits before its deadline. */
static void test_a_timer_visits_only_its_task(void **) {
    enum { STRIDE = 37 }; /* coprime to MANY */
    for (unsigned i = 0; i < MANY; i++) {
        unsigned n = i * STRIDE % MANY;
        struct world_task t = {.id = replica(WEB, n), .service = "web"};
        world_run(&w, &t);
        t.want = ORLOP__WANT__WANT_STOP;
        t.orders = (Orlop__TaskOrders){.has_timeout = true, .timeout_ms = n + 1};
        world_want(&w, &t);
    }
    for (unsigned n = 0; n < MANY; n += 3) world_exited(&w, replica(WEB, n), 1, 0);

    visits = 0;
    for (unsigned n = 0; n < MANY; n++) {
        if (n % 3) assert_int_equal(rec_next_ms(&w.rec), w.now_ms + 1);
        assert_int_equal(state_of(WEB, n), n % 3 ? TASK_STOPPING : TASK_CLOSING);
        world_tick(&w, 1);
        assert_int_equal(state_of(WEB, n), TASK_CLOSING);
    }
    assert_in_range(visits, 1, 2 * MANY);
}

static struct world_task with_address(unsigned i, Orlop__Want want) {
    static char id[32];
    snprintf(id, sizeof id, "1.1.%u", i);
    return (struct world_task){.id = id, .service = "web", .address = i + 1, .want = want};
}

static void drain_many(void) {
    for (unsigned i = 0; i < MANY; i++) {
        struct world_task t = with_address(i, ORLOP__WANT__WANT_RUN);
        world_run(&w, &t);
        t = with_address(i, ORLOP__WANT__WANT_STOP);
        world_want(&w, &t);
    }
}

static void test_who_drain_look_at_the_services_once(void **) {
    char service[32];
    drain_many();
    for (unsigned i = 0; i < MANY; i++) {
        snprintf(service, sizeof service, "other%u", i);
        world_serves(&w, service, "2.1.0", true);
    }
    for (int serving = 0; serving < 2; serving++) {
        world_serves(&w, "web", "1.1.0", serving);
        compared = 0;
        world_tick(&w, REC_DRAIN_CHECK_MS);
        assert_in_range(compared, 0, EACH * MANY);
        assert_int_equal(w.actions.n, MANY);
        for (size_t i = 0; i < MANY; i++) assert_int_equal(w.actions.v[i].arg, serving && i > 0);
    }
}

static void drain_at_once(void *ctx, const struct rec_action *a) {
    if (a->kind != REC_DRAIN_CHECK) return;
    __real_core_event(ctx, &(struct rec_event){.kind = REC_EV_DRAINED, .task = a->task->id});
}

static void ignore(void *) {
}

/* A look at all for each answer takes so long that those are asked again whose answers wait. */
static void test_answers_that_come_at_once_cost_one_look_at_all(void **) {
    static const struct core_ops ops = {.perform = drain_at_once, .settled = ignore};
    struct core *c = &agent.core;
    w.now_ms = clock_mono_ms() + DEFAULT_DRAIN_MS * 1000; /* no deadline passes */
    drain_many();
    c->rec = w.rec; /* borrowed; a list's head cannot be copied */
    list_init(&c->rec.due);
    list_init(&c->rec.slot_waiters);
    list_init(&c->rec.unsettled);
    list_move_all(&c->rec.unsettled, &w.rec.unsettled);
    c->ops = &ops;
    c->ctx = c;
    list_init(&c->events);
    compared = 0;
    __real_core_event(c, &(struct rec_event){.kind = REC_EV_VIEW, .idx = w.idx});
    core_close(c);
    assert_in_range(compared, 0, EACH * MANY);
    assert_int_equal(c->actions.n, MANY);
    for (size_t i = 0; i < MANY; i++) assert_int_equal(c->actions.v[i].kind, REC_SIGNAL);
    rec_actions_fini(&c->actions);
}

static bool is_cleaned(void) {
    return cleaned;
}

static bool link_outlives_cleaning(const char *id, const char *app, uint32_t address) {
    world_run(&w, &(struct world_task){.id = id, .app = app, .service = "web", .address = address});
    world_exited(&w, id, 1, 0);
    agent.core.rec = w.rec; /* borrowed */
    linked = true;
    cleaned = false;
    actions_perform(&agent, &(struct rec_action){REC_CLEAN, rec_task(&w.rec, id), 1});
    streams_run_until(is_cleaned);
    return linked;
}

/* Who shares its network makes the halt last for as long as he likes, and its addresses pass on meanwhile. */
static void test_a_halt_saves_no_time_on_a_tenants_links(void **) {
    agent.core.stop = CORE_HALTS;
    assert_true(link_outlives_cleaning("1.1.0", "shop", 7));
    assert_false(link_outlives_cleaning("1.2.0", "acme@shop", 8));
}

/* `orlop run` leaves thousands, and their image says how much each has. */
static void test_a_container_that_has_ended_keeps_no_environment(void **) {
    static char variable[] = "KEY=value";
    static const char *env[] = {variable};
    Orlop__Service own = ORLOP__SERVICE__INIT;
    const struct image_config image = {
        .env = {.v = env, .n = 1}, .cmd = {.v = env, .n = 1}, .user = variable};
    struct prepared *p = prepared_new();
    world_run(&w, &(struct world_task){.id = "1.1.0", .app = "acme@shop", .service = "web"});
    struct task *t = rec_task(&w.rec, "1.1.0");
    Orlop__TaskSpec spec = *t->st->spec;
    spec.spec = &own;
    assert_int_equal(spec_merge(&p->kept, &spec, &image, &p->merged, NULL), 0);
    assert_int_equal(strv_add(&p->images, "sha256:1"), 0);
    world_exited(&w, t->id, 1, 0);
    agent.core.rec = w.rec; /* borrowed */
    t->parts.prepared = p;
    linked = cleaned = false;
    actions_perform(&agent, &(struct rec_action){REC_CLEAN, t, 1});
    streams_run_until(is_cleaned);
    assert_ptr_equal(steal_ptr(&t->parts.prepared), p);
    assert_int_equal(p->kept.used + p->arena.used, 0);
    assert_null(p->merged.env);
    assert_int_equal(p->images.n, 1);
    prepared_free(p);
}

static bool is_idle(void) {
    return agent.core.jobs == 0;
}

/* It chooses how many files its containers leave. */
static void test_a_tenants_files_are_removed_by_its_own_threads(void **) {
    world_run(&w, &(struct world_task){.id = "1.1.0", .app = "acme@shop", .service = "web"});
    agent.core.rec = w.rec;               /* borrowed */
    rec_task(&w.rec, "1.1.0")->st = NULL; /* as from TASK_DELETING on */
    actions_delete_files(&agent, "1.1.0");
    size_t taken = fair_share_count(&agent.core.threads[CORE_REMOVALS].taken, "acme@shop").tenant;
    streams_run_until(is_idle);
    assert_int_equal(taken, 1);
}

/* A restart queues one job per container in a single turn of the loop. */
static void test_queueing_a_job_does_not_visit_the_waiting_ones(void **) {
    compared = 0;
    for (unsigned i = 0; i < MANY; i++)
        core_queue_job(&agent.core, CORE_TASKS, "shop", ignore, NULL, NULL);
    size_t while_queueing = compared;
    streams_run_until(is_idle);
    assert_in_range(while_queueing, 1, EACH * MANY);
}

int main(void) {
#define T(f) cmocka_unit_test_setup_teardown(f, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        T(test_a_question_for_usage_looks_at_its_names_once),
        T(test_a_list_of_volumes_looks_at_the_tasks_once),
        T(test_volumes_that_wait_for_their_removal_cost_an_event_little),
        T(test_who_shares_a_namespace_costs_an_event_little),
        T(test_an_event_visits_only_its_own_app),
        T(test_reconnection_and_shutdown_are_linear),
        T(test_an_event_visits_only_its_task_and_those_that_wait_for_it),
        T(test_an_assignment_visits_only_the_tasks_that_it_changes),
        T(test_the_shutdown_of_one_large_app_is_linear),
        T(test_a_timer_visits_only_its_task),
        T(test_who_drain_look_at_the_services_once),
        T(test_answers_that_come_at_once_cost_one_look_at_all),
        T(test_a_halt_saves_no_time_on_a_tenants_links),
        T(test_a_container_that_has_ended_keeps_no_environment),
        T(test_a_tenants_files_are_removed_by_its_own_threads),
        T(test_queueing_a_job_does_not_visit_the_waiting_ones),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
