// SPDX-License-Identifier: Apache-2.0
/* A tenant's quotas of disk and of volumes. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <string.h>

#include "proto/base/mem.h"
#include "scheduler/features/tenants/state/quota.h"
#include "scheduler/plan/plan.h"
#include "scheduler/state/apply/apply_internal.h"
#include "scheduler/state/data/locality.h"
#include "scheduler/state/persist/state_codec.h"
#include "scheduler/state/placement/rules_place.h"
#include "scheduler/state/tables.h"
#include "tenancy.h"

/* `down` leaves volumes: they count until somebody removes them. */
static void test_volumes_count_without_their_app(void **state) {
    struct fixture *f = *state;
    struct shop s, other;
    struct quota_use u;
    Orlop__Tenant t = tenancy_tenant("acme");
    t.volumes = 1;
    assert_int_equal(tenancy_set(f, t, true).code, 0);
    tenancy_shop_init(&s, "acme");
    assert_int_equal(tenancy_up(f, &s).code, 0);
    struct task *one = tenancy_run_task(f, "acme@shop", 1);
    assert_int_equal(locality_record_task(&f->state, one), 0);
    assert_int_equal(quota_total_usage(&f->state, "acme", &u), 0);
    assert_int_equal(u.volumes, 1);
    assert_int_equal(tenancy_down(f, "acme@shop").code, 0);
    tenancy_end(f, one);
    assert_int_equal(quota_total_usage(&f->state, "acme", &u), 0);
    assert_int_equal(u.volumes, 1);

    tenancy_shop_init(&other, "acme");
    tenancy_call_it(&other, "second", "second_default", "second_data");
    struct err why = tenancy_up(f, &other);
    assert_int_equal(why.code, -EDQUOT);
    assert_string_equal(why.text,
                        "this would exceed the quota of volumes of tenant acme: 2 of 1; 1 "
                        "in use, including volume shop_data, which no app uses");
    f->state.rules = RULES_VOLUMES_LEFT - 1; /* a scheduler of before would let it */
    assert_int_equal(tenancy_up(f, &other).code, 0);
    f->state.rules = STATE_VERSION_NEWEST;
    tenancy_shop_init(&s, "acme");
    assert_int_equal(tenancy_up(f, &other).code, 0); /* too many: but no more than there are */
    assert_int_equal(tenancy_up(f, &s).code, 0);
    s.volume.name = "shop_new"; /* the old one would stay */
    assert_int_equal(tenancy_up(f, &s).code, -EDQUOT);
}

/* The node is still removing it when the container is placed, and makes it anew for that one. */
static void test_a_volume_that_is_wanted_again_during_its_removal_counts(void **state) {
    struct fixture *f = *state;
    struct shop s;
    struct quota_use u;
    Orlop__EntryVolume removed = ORLOP__ENTRY_VOLUME__INIT;
    Orlop__Entry e = ORLOP__ENTRY__INIT;
    removed.volume = "acme@shop_data";
    e.what_case = ORLOP__ENTRY__WHAT_VOLUME;
    e.volume = &removed;
    assert_int_equal(tenancy_set(f, tenancy_tenant("acme"), true).code, 0);
    tenancy_shop_init(&s, "acme");
    assert_int_equal(tenancy_up(f, &s).code, 0);
    struct task *one = tenancy_run_task(f, "acme@shop", 1);
    assert_int_equal(locality_record_task(&f->state, one), 0);
    assert_int_equal(tenancy_apply_one(f, &e).code, 0);
    assert_int_equal(tenancy_down(f, "acme@shop").code, 0);
    tenancy_end(f, one);
    assert_int_equal(quota_total_usage(&f->state, "acme", &u), 0);
    assert_int_equal(u.volumes, 1);
    assert_int_equal(tenancy_apply_one(f, &e).code, 0);
    assert_int_equal(quota_total_usage(&f->state, "acme", &u), 0);
    assert_int_equal(u.volumes, 0);
}

static void test_disk_is_the_sum_of_limits(void **state) {
    struct fixture *f = *state;
    struct shop s;
    const uint64_t gib = UINT64_C(1) << 30, logs = 3 * UINT64_C(10) << 20;
    Orlop__Tenant t = tenancy_tenant("acme");
    tenancy_shop_init(&s, "acme");
    assert_int_equal(tenancy_set(f, t, true).code, 0);
    assert_int_equal(tenancy_up(f, &s).code, 0);
    t.disk_bytes = 4 * gib;
    assert_int_equal(tenancy_set(f, t, false).code, 0);
    struct err why = tenancy_scale(f, "acme@shop", 1);
    assert_int_equal(why.code, -EDQUOT);
    assert_non_null(strstr(why.text, "service web predates the disk quota"));

    /* Two roots and a volume of the usual size, and their logs. */
    assert_int_equal(tenancy_up(f, &s).code, 0);
    const struct app *a = state_app(&f->state, "acme@shop");
    assert_int_equal(a->spec->app->services[0]->resources->root_bytes, gib);
    assert_int_equal(a->spec->app->volumes[0]->size_bytes, gib);
    struct quota_use u;
    assert_int_equal(quota_total_usage(&f->state, "acme", &u), 0);
    assert_int_equal(u.disk_bytes, 3 * gib + 2 * logs);
    why = tenancy_scale(f, "acme@shop", 3);
    assert_int_equal(why.code, -EDQUOT);
    assert_non_null(
        strstr(why.text, "quota of disk of tenant acme: 4186 of 4096 MiB; 3132 MiB in use"));
    Orlop__Logging logging = ORLOP__LOGGING__INIT;
    s.web.logging = &logging;
    logging.max_size_bytes = gib;
    logging.max_files = 1;
    assert_int_equal(tenancy_up(f, &s).code, -EDQUOT);
    logging.max_size_bytes = 1; /* no file is that small */
    logging.max_files = 1000;
    assert_int_equal(tenancy_up(f, &s).code, -EDQUOT);
    s.web.logging = NULL;

    /* `down` leaves the volume, which has its room until somebody removes it. */
    struct task *one = tenancy_run_task(f, "acme@shop", 1);
    assert_int_equal(locality_record_task(&f->state, one), 0);
    assert_int_equal(tenancy_down(f, "acme@shop").code, 0);
    tenancy_end(f, one);
    assert_int_equal(quota_total_usage(&f->state, "acme", &u), 0);
    assert_int_equal(u.disk_bytes, gib);
    tenancy_call_it(&s, "second", "second_default", "second_data");
    s.volume.size_bytes = 2 * gib;
    s.web.replicas = 1;
    why = tenancy_up(f, &s);
    assert_int_equal(why.code, -EDQUOT);
    assert_non_null(
        strstr(why.text, "1024 MiB in use, including volume shop_data, which no app uses"));

    uint8_t *bytes;
    size_t len;
    struct state restored;
    state_init(&restored);
    assert_int_equal(state_encode(&f->state, &bytes, &len), 0);
    why = (struct err){0};
    if (state_decode(&restored, bytes, len, &why) < 0) fail_msg("%s", why.text);
    assert_int_equal(quota_total_usage(&restored, "acme", &u), 0);
    assert_int_equal(u.disk_bytes, gib);
    mem_free(bytes);
    state_fini(&restored);
    locality_forget(&f->state, "acme@shop_data");
    assert_int_equal(tenancy_up(f, &s).code, 0);
}

/* acme has room for two roots, and a shop that takes nothing. */
static void open_small_disk(struct fixture *f, struct shop *s) {
    Orlop__Tenant t = tenancy_tenant("acme");
    t.disk_bytes = UINT64_C(2500) << 20;
    assert_int_equal(tenancy_set(f, t, true).code, 0);
    tenancy_shop_init(s, "acme");
    s->web.replicas = 0;
    s->web.n_mounts = s->app.n_volumes = 0;
    assert_int_equal(tenancy_up(f, s).code, 0);
}

static void run_to_its_end(struct fixture *f, const char *service) {
    tenancy_end(f, tenancy_run_task_of(f, state_service(&f->state, "acme@shop", service), 1));
}

static void test_the_files_of_a_one_off_count_after_its_end(void **state) {
    struct fixture *f = *state;
    struct shop s;
    open_small_disk(f, &s);
    for (int i = 0; i < 2; i++) {
        assert_int_equal(tenancy_run_once(f, &s, i ? "second" : "first").code, 0);
        run_to_its_end(f, i ? "second" : "first");
    }
    struct err why = tenancy_run_once(f, &s, "third");
    assert_int_equal(why.code, -EDQUOT);
    assert_non_null(strstr(why.text, "including first, which has exited"));
    assert_int_equal(tenancy_scale(f, "acme@shop", 1).code, -EDQUOT);
    s.web.image = "image:2";
    assert_int_equal(tenancy_up(f, &s).code, 0);
}

static void test_a_smaller_root_gives_no_room_while_the_larger_is_there(void **state) {
    struct fixture *f = *state;
    struct shop s;
    open_small_disk(f, &s);
    s.web.replicas = 1;
    s.resources.root_bytes = UINT64_C(2000) << 20;
    assert_int_equal(tenancy_up(f, &s).code, 0);
    struct task *large = tenancy_run_task(f, "acme@shop", 1);
    s.resources.root_bytes = 100 << 20;
    assert_int_equal(tenancy_up(f, &s).code, 0);
    s.resources.root_bytes = 0;
    tenancy_call_it(&s, "second", "second_default", "second_data");
    assert_int_equal(tenancy_up(f, &s).code, -EDQUOT);
    tenancy_end(f, large);
    assert_non_null(
        strstr(tenancy_up(f, &s).text, "2030 MiB in use, including older files of shop-web-1"));
    assert_int_equal(state__delete_task(&f->state, large), 0);
    assert_int_equal(tenancy_up(f, &s).code, 0);
}

/* It was stopped while it waited for a node. */
static struct task *end_before_its_start(struct fixture *f, const char *service) {
    struct service *svc = state_service(&f->state, "acme@shop", service);
    struct task *t;
    char id[32];
    snprintf(id, sizeof id, "1.%u.1", ++f->tasks);
    assert_int_equal(state__add_task(&f->state, svc, id, 1, state_newest_spec(svc), &t), 0);
    tenancy_tell_to_end(t);
    tenancy_end(f, t);
    return t;
}

static int copy_into(struct fixture *f, const struct task *t) {
    Orlop__EntryTaskPlace place = ORLOP__ENTRY_TASK_PLACE__INIT;
    Orlop__Entry e = ORLOP__ENTRY__INIT;
    place.task = t->id;
    place.node = "node";
    e.what_case = ORLOP__ENTRY__WHAT_TASK_PLACE;
    e.task_place = &place;
    return tenancy_apply_one(f, &e).code;
}

static void test_a_copy_gives_no_root_beyond_the_quota(void **state) {
    struct fixture *f = *state;
    struct shop s;
    open_small_disk(f, &s);
    s.web.replicas = 1;
    s.resources.root_bytes = UINT64_C(2000) << 20;
    assert_int_equal(tenancy_up(f, &s).code, 0);
    struct task *large = end_before_its_start(f, "web"), *once[2];
    s.resources.root_bytes = 0;
    assert_int_equal(tenancy_up(f, &s).code, 0);
    for (int i = 0; i < 2; i++) {
        assert_int_equal(tenancy_run_once(f, &s, i ? "second" : "first").code, 0);
        once[i] = end_before_its_start(f, i ? "second" : "first");
    }
    struct node *n = tenancy_run_task(f, "acme@shop", 1)->node;
    assert_int_equal(copy_into(f, once[0]), 0);
    assert_int_equal(copy_into(f, once[1]), -EDQUOT);
    assert_int_equal(copy_into(f, large), -EDQUOT);
    assert_null(large->node);
    n->up = false; /* nothing counts there */
    assert_int_equal(copy_into(f, large), -EHOSTDOWN);
    n->up = true;

    Orlop__Tenant lowered = tenancy_tenant("acme");
    lowered.disk_bytes = 1 << 20;
    assert_int_equal(tenancy_set(f, lowered, false).code, 0);
    assert_int_equal(copy_into(f, end_before_its_start(f, "web")), 0); /* its replica counts */
    f->state.rules = RULES_ENDED_COUNT - 1;
    assert_int_equal(copy_into(f, large), 0);
}

/* Nodes have come and gone: the one that is left has the number 9. */
static struct service *open_among_gaps(struct fixture *f, struct shop *s) {
    struct node *n;
    open_small_disk(f, s);
    f->state.next_node = 8;
    assert_int_equal(state__add_node(&f->state, "node", &n), 0);
    assert_int_equal(state__set_node_inventory(n, NULL), 0);
    n->up = true;
    return state_service(&f->state, "acme@shop", "web");
}

static void test_a_global_service_is_created_only_for_nodes(void **state) {
    struct fixture *f = *state;
    struct shop s;
    const struct service *svc = open_among_gaps(f, &s);
    s.web.mode = ORLOP__SERVICE__MODE__GLOBAL;
    s.web.replicas = 1;
    Orlop__AppApplyRequest r = tenancy_up_of(&s);
    r.create = true;
    assert_int_equal(tenancy_ask(f, ORLOP__ENTRY__WHAT_APP_APPLY, &r).code, 0);
    assert_int_equal(svc->app->n_tasks, 1);
    assert_int_equal(copy_into(f, state_newest(svc, 9)), 0);
    assert_int_equal(copy_into(f, end_before_its_start(f, "web")), -ECANCELED);
}

static void test_a_global_service_keeps_nothing_in_the_slots_of_no_node(void **state) {
    struct fixture *f = *state;
    struct shop s;
    struct quota_use use;
    struct service *svc = open_among_gaps(f, &s);
    s.web.replicas = 2;
    assert_int_equal(tenancy_up(f, &s).code, 0);
    struct task *runs = tenancy_run_task(f, "acme@shop", 1);
    tenancy_end(f, tenancy_run_task(f, "acme@shop", 2));
    s.web.mode = ORLOP__SERVICE__MODE__GLOBAL;
    s.web.replicas = 1;
    assert_int_equal(tenancy_up(f, &s).code, 0);
    assert_int_equal(quota_total_usage(&f->state, "acme", &use), 0);
    assert_int_equal(use.tasks, 2);
    assert_int_equal(svc->app->n_tasks, 1);
    assert_int_equal(apply__end_task(&f->state, runs, ORLOP__TASK_STATE__SHUTDOWN, false, ""), 0);
    assert_int_equal(svc->app->n_tasks, 0);
}

static void test_the_oldest_runs_of_a_job_make_room_for_the_next(void **state) {
    struct fixture *f = *state;
    Orlop__Schedule daily = ORLOP__SCHEDULE__INIT;
    Orlop__JobRunRequest r = ORLOP__JOB_RUN_REQUEST__INIT;
    Orlop__Entry e = ORLOP__ENTRY__INIT;
    struct shop s;
    char name[32];
    open_small_disk(f, &s);
    daily.text = "@daily";
    daily.keep = 100;
    s.web.schedule = &daily;
    assert_int_equal(tenancy_up(f, &s).code, 0);
    r.app = "acme@shop";
    r.service = "web";
    e.what_case = ORLOP__ENTRY__WHAT_JOB_RUN;
    e.job_run = &r;
    for (int i = 1; i <= 4; i++) {
        r.request = tenancy_request(f);
        assert_string_equal(tenancy_apply_one(f, &e).text, "");
        snprintf(name, sizeof name, "run-1-%d", i);
        run_to_its_end(f, name);
    }
    assert_int_equal(map_len(&state_app(&f->state, r.app)->services), 1 + 2);
    assert_non_null(state_service(&f->state, r.app, "run-1-3"));
}

/* A log, or another scheduler, of an older release. */
static void test_by_older_rules_it_does_not_count(void **state) {
    struct fixture *f = *state;
    struct shop s;
    tenancy_fill_quota(f, &s);
    f->state.rules = RULES_SERVING_STAYS;
    tenancy_tell_to_end(tenancy_run_task(f, "acme@shop", 1));
    assert_int_equal(tenancy_down(f, "acme@shop").code, 0);
    tenancy_call_it(&s, "second", "second_default", "second_data");
    assert_int_equal(tenancy_up(f, &s).code, 0);
}

/* --- volumes, as they are on the nodes ------------------------------------------------------- */

static const uint64_t GIB = UINT64_C(1) << 30;

/* acme may have 10 GiB; the roots of its shop take next to nothing, and the volume has 4 GiB. */
static void limit_disk(struct fixture *f, struct shop *s) {
    static Orlop__Logging none = ORLOP__LOGGING__INIT;
    Orlop__Tenant t = tenancy_tenant("acme");
    t.disk_bytes = 10 * GIB;
    assert_int_equal(tenancy_set(f, t, true).code, 0);
    tenancy_shop_init(s, "acme");
    none.driver = "none";
    s->web.logging = &none;
    s->resources.root_bytes = 16 << 20;
    s->volume.size_bytes = 4 * GIB;
}

/* A container of the shop has run on NODE, and has ended. */
static void use_volume(struct fixture *f, uint32_t slot, const char *node) {
    struct task *t = tenancy_run_task(f, "acme@shop", slot);
    struct node *was = t->node;
    if (!(t->node = state_node(&f->state, node))) {
        assert_int_equal(state__add_node(&f->state, node, &t->node), 0);
        assert_int_equal(state__set_node_inventory(t->node, NULL), 0);
    }
    assert_int_equal(locality_record_task(&f->state, t), 0);
    t->node = was;
    tenancy_end(f, t);
}

static void expect_use(struct fixture *f, uint64_t volumes, uint64_t gib) {
    struct quota_use u;
    assert_int_equal(quota_total_usage(&f->state, "acme", &u), 0);
    assert_int_equal(u.volumes, volumes);
    assert_int_equal(u.disk_bytes / GIB, gib);
}

static void test_volumes_of_replicas_that_are_gone_count(void **state) {
    struct fixture *f = *state;
    struct shop s, other;
    limit_disk(f, &s);
    s.volume.name = "d-{{.Task.Slot}}";
    assert_int_equal(tenancy_up(f, &s).code, 0);
    use_volume(f, 1, "node");
    expect_use(f, 2, 8); /* one is there, and one will be */
    use_volume(f, 2, "node");
    assert_int_equal(tenancy_scale(f, "acme@shop", 0).code, 0);
    expect_use(f, 2, 8);
    tenancy_shop_init(&other, "acme");
    tenancy_call_it(&other, "second", "second_default", "second_data");
    other.web.replicas = 1;
    struct err why = tenancy_up(f, &other);
    assert_int_equal(why.code, -EDQUOT);
    assert_non_null(strstr(why.text, "including volume d-1, which no app uses"));
    assert_int_equal(tenancy_scale(f, "acme@shop", 2).code, 0); /* they are the same again */
    assert_int_equal(tenancy_scale(f, "acme@shop", 3).code, -EDQUOT);
    assert_int_equal(tenancy_scale(f, "acme@shop", 0).code, 0);
    f->state.rules = RULES_VOLUMES_ON_NODES - 1; /* as an older log has it */
    assert_int_equal(tenancy_up(f, &other).code, 0);
}

static void test_a_volume_counts_for_each_service_that_it_is_named_after(void **state) {
    struct fixture *f = *state;
    struct shop s;
    limit_disk(f, &s);
    Orlop__Service b = s.web, c = s.web, *all[] = {&s.web, &b, &c};
    b.name = "b";
    c.name = "c";
    s.app.services = all;
    s.app.n_services = 3;
    assert_int_equal(tenancy_up(f, &s).code, 0);
    expect_use(f, 1, 4);
    s.volume.name = "{{.Service.Name}}";
    assert_int_equal(tenancy_up(f, &s).code, -EDQUOT);
}

static void test_a_volume_counts_with_the_largest_size_that_it_has_had(void **state) {
    struct fixture *f = *state;
    struct shop s;
    limit_disk(f, &s);
    s.volume.size_bytes = 9 * GIB;
    assert_int_equal(tenancy_up(f, &s).code, 0);
    use_volume(f, 1, "node");
    s.volume.size_bytes = 16 << 20;
    assert_int_equal(tenancy_up(f, &s).code, 0);
    use_volume(f, 1, "node");
    expect_use(f, 1, 9);
    s.resources.root_bytes = GIB;
    struct err why = tenancy_up(f, &s);
    assert_int_equal(why.code, -EDQUOT);
    assert_non_null(strstr(why.text, "including volume shop_data, which was larger before"));

    Orlop__Tenant less = tenancy_tenant("acme"); /* who has too much can still mend what runs */
    less.disk_bytes = GIB;
    assert_int_equal(tenancy_set(f, less, false).code, 0);
    s.resources.root_bytes = 16 << 20;
    s.web.image = "image:2";
    assert_int_equal(tenancy_up(f, &s).code, 0);
}

static void test_a_volume_gets_no_room_that_a_one_off_has(void **state) {
    struct fixture *f = *state;
    struct shop s;
    limit_disk(f, &s);
    s.web.replicas = 0;
    s.resources.root_bytes = 5 * GIB;
    assert_int_equal(tenancy_up(f, &s).code, 0);
    assert_int_equal(tenancy_run_once(f, &s, "once").code, 0);
    run_to_its_end(f, "once");
    s.volume.size_bytes = 9 * GIB;
    assert_int_equal(tenancy_up(f, &s).code, -EDQUOT);
    s.volume.size_bytes = 5 * GIB;
    assert_int_equal(tenancy_up(f, &s).code, 0);
}

/* What a change replaces counts from the next one on, which must not do the same again. */
static void test_above_the_disk_no_root_is_traded_for_another(void **state) {
    struct fixture *f = *state;
    struct shop s;
    limit_disk(f, &s);
    s.web.replicas = 1;
    s.resources.root_bytes = 5 * GIB;
    s.remove_orphans = true;
    assert_int_equal(tenancy_up(f, &s).code, 0);
    tenancy_tell_to_end(tenancy_run_task(f, "acme@shop", 1));
    s.web.name = "second";
    assert_int_equal(tenancy_up(f, &s).code, 0);
    tenancy_tell_to_end(tenancy_run_task_of(f, state_service(&f->state, "acme@shop", "second"), 1));
    expect_use(f, 1, 14);
    s.web.name = "third";
    assert_int_equal(tenancy_up(f, &s).code, -EDQUOT);
}

/* The plan was made while the second `up` was on its way, which has given the volume's room to another. */
static void test_a_stale_plan_makes_no_volume(void **state) {
    struct fixture *f = *state;
    Orlop__EntryTaskAssign assign = ORLOP__ENTRY_TASK_ASSIGN__INIT;
    Orlop__Entry e = ORLOP__ENTRY__INIT;
    struct shop s;
    limit_disk(f, &s);
    s.web.n_networks = 0;
    s.volume.size_bytes = 9 * GIB;
    assert_int_equal(tenancy_up(f, &s).code, 0);
    assign.node = tenancy_run_task(f, "acme@shop", 2)->node->name;
    assert_int_equal(tenancy_create_task(f, "acme@shop"), 0);
    assign.task = state_task_named(&f->state, "acme@shop-web-1")->id;
    e.what_case = ORLOP__ENTRY__WHAT_TASK_ASSIGN;
    e.task_assign = &assign;
    s.volume.name = "other";
    assert_int_equal(tenancy_up(f, &s).code, 0);
    assert_int_equal(tenancy_apply_one(f, &e).code, -ECANCELED);
    expect_use(f, 1, 9);
    f->state.rules = RULES_WANTED_IS_PLACED - 1;
    assert_int_equal(tenancy_apply_one(f, &e).code, 0);
}

static void test_each_copy_of_a_volume_counts(void **state) {
    struct fixture *f = *state;
    struct shop s;
    char key[LOCALITY_COPY_MAX];
    limit_disk(f, &s);
    s.web.mode = ORLOP__SERVICE__MODE__GLOBAL;
    s.web.replicas = 1;
    assert_int_equal(tenancy_up(f, &s).code, 0);
    use_volume(f, 1, "node");
    use_volume(f, 2, "other");
    assert_null(locality_node(&f->state, "acme@shop_data")); /* it ties nobody */
    expect_use(f, 1, 8);
    s.web.mode = ORLOP__SERVICE__MODE__REPLICATED;
    assert_int_equal(tenancy_up(f, &s).code, 0);
    use_volume(f, 1, "other");
    assert_string_equal(locality_node(&f->state, "acme@shop_data"), "other");
    assert_int_equal(tenancy_down(f, "acme@shop").code, 0);
    expect_use(f, 1, 8);
    locality_forget(&f->state, "acme@shop_data"); /* `volume rm` on one node */
    expect_use(f, 1, 4);
    assert_non_null(locality_node(&f->state, locality_copy_key("acme@shop_data", "node", key)));
    locality_forget_everywhere(&f->state, "acme@shop_data"); /* `down -v` */
    expect_use(f, 0, 0);
}

/* The container goes where its first volume is. */
static void test_no_volume_is_made_again_beside_another(void **state) {
    struct fixture *f = *state;
    struct shop s;
    struct err why = {0};
    char key[LOCALITY_COPY_MAX];
    limit_disk(f, &s);
    s.web.n_networks = 0;
    assert_int_equal(tenancy_up(f, &s).code, 0);
    use_volume(f, 2, "other");
    Orlop__Volume first = s.volume;
    Orlop__Mount at = s.mount;
    first.name = first.key = at.source = "first";
    first.size_bytes = 16 << 20;
    at.target = "/first";
    s.app.volumes = (Orlop__Volume *[]){&first, &s.volume};
    s.web.mounts = (Orlop__Mount *[]){&at, &s.mount};
    s.app.n_volumes = s.web.n_mounts = 2;
    assert_int_equal(locality_record_volume_node(&f->state, "acme@first", "node", first.size_bytes),
                     0);
    assert_int_equal(tenancy_up(f, &s).code, 0);
    assert_int_equal(tenancy_create_task(f, "acme@shop"), 0);
    const struct task *t = state_task_named(&f->state, "acme@shop-web-1");
    const struct node *n = state_node(&f->state, "node");
    assert_int_equal(rule_may_assign(&f->state, t, n, NULL, 0, NULL), -ENOSPC);
    assert_int_equal(plan_waiting(&f->state, t, UINT64_MAX, &why), -ENOSPC);
    assert_string_equal(why.text,
                        "volume shop_data is on node other; volume first is on node node: "
                        "use `orlop move` to migrate it");
    locality_copy_key("acme@shop_data", "node", key); /* one that is there counts already */
    assert_int_equal(locality_record_volume_node(&f->state, key, "node", 4 * GIB), 0);
    assert_int_equal(rule_may_assign(&f->state, t, n, NULL, 0, NULL), 0);
}

static void test_a_global_service_goes_back_with_a_copy_on_each_node(void **state) {
    struct fixture *f = *state;
    struct shop s;
    struct node *n;
    limit_disk(f, &s);
    s.web.mode = ORLOP__SERVICE__MODE__GLOBAL;
    s.web.replicas = 1;
    assert_int_equal(tenancy_up(f, &s).code, 0);
    assert_int_equal(locality_record_task(&f->state, tenancy_run_task(f, "acme@shop", 1)), 0);
    assert_int_equal(state__add_node(&f->state, "second", &n), 0);
    assert_int_equal(state__add_node(&f->state, "third", &n), 0);
    s.web.mode = ORLOP__SERVICE__MODE__REPLICATED;
    s.web.replicas = 3;
    assert_int_equal(tenancy_up(f, &s).code, 0);
    assert_int_equal(
        quota_check_update_rollback(state_service(&f->state, "acme@shop", "web"), NULL), -EDQUOT);
}

static void test_a_rollback_counts_a_copy_where_there_is_none(void **state) {
    struct fixture *f = *state;
    Orlop__SnapPlace place = ORLOP__SNAP_PLACE__INIT;
    Orlop__SwapFill fill = ORLOP__SWAP_FILL__INIT;
    Orlop__Swap w = ORLOP__SWAP__INIT;
    struct shop s;
    limit_disk(f, &s);
    assert_int_equal(locality_record_volume_node(&f->state, "acme@data", "a", 4 * GIB), 0);
    assert_int_equal(locality_record_volume_node(&f->state, "acme@data/b", "b", 4 * GIB), 0);
    place.volume = "acme@data";
    fill.place = &place;
    fill.tree = "1";
    fill.limit_bytes = 4 * GIB;
    w.kind = ORLOP__SWAP__KIND__ROLLBACK;
    w.app = "acme@shop";
    w.fills = (Orlop__SwapFill *[]){&fill};
    w.n_fills = 1;
    fill.node = "a";
    assert_int_equal(quota_check_swap(&f->state, &w, NULL), 0);
    fill.node = "b";
    assert_int_equal(quota_check_swap(&f->state, &w, NULL), 0);
    fill.node = "c";
    assert_int_equal(quota_check_swap(&f->state, &w, NULL), -EDQUOT);
    fill.awaited = "a"; /* which is down */
    assert_int_equal(quota_check_swap(&f->state, &w, NULL), 0);
}

/* What is not remembered would not count. */
static void test_a_tenant_has_no_more_volumes_than_are_remembered(void **state) {
    struct fixture *f = *state;
    struct shop s;
    assert_int_equal(tenancy_set(f, tenancy_tenant("acme"), true).code, 0);
    tenancy_shop_init(&s, "acme");
    s.volume.name = "d-{{.Task.Slot}}";
    s.web.replicas = STATE_HOMES_MAX / 8 + 1;
    assert_string_equal(
        tenancy_up(f, &s).text,
        "tenant acme would have 8193 volumes, with each node's copy counted; at most 8192");
    s.volume.external = true; /* no node makes these: they push out nothing */
    s.web.replicas = 1;
    assert_int_equal(tenancy_up(f, &s).code, 0);
    use_volume(f, 1, "node");
    assert_int_equal(map_len(&f->state.homes), 0);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_volumes_count_without_their_app, tenancy_setup,
                                        tenancy_teardown),
        cmocka_unit_test_setup_teardown(
            test_a_volume_that_is_wanted_again_during_its_removal_counts, tenancy_setup,
            tenancy_teardown),
        cmocka_unit_test_setup_teardown(test_disk_is_the_sum_of_limits, tenancy_setup,
                                        tenancy_teardown),
        cmocka_unit_test_setup_teardown(test_the_files_of_a_one_off_count_after_its_end,
                                        tenancy_setup, tenancy_teardown),
        cmocka_unit_test_setup_teardown(test_a_smaller_root_gives_no_room_while_the_larger_is_there,
                                        tenancy_setup, tenancy_teardown),
        cmocka_unit_test_setup_teardown(test_a_copy_gives_no_root_beyond_the_quota, tenancy_setup,
                                        tenancy_teardown),
        cmocka_unit_test_setup_teardown(test_a_global_service_is_created_only_for_nodes,
                                        tenancy_setup, tenancy_teardown),
        cmocka_unit_test_setup_teardown(test_a_global_service_keeps_nothing_in_the_slots_of_no_node,
                                        tenancy_setup, tenancy_teardown),
        cmocka_unit_test_setup_teardown(test_the_oldest_runs_of_a_job_make_room_for_the_next,
                                        tenancy_setup, tenancy_teardown),
        cmocka_unit_test_setup_teardown(test_by_older_rules_it_does_not_count, tenancy_setup,
                                        tenancy_teardown),
        cmocka_unit_test_setup_teardown(test_volumes_of_replicas_that_are_gone_count, tenancy_setup,
                                        tenancy_teardown),
        cmocka_unit_test_setup_teardown(
            test_a_volume_counts_for_each_service_that_it_is_named_after, tenancy_setup,
            tenancy_teardown),
        cmocka_unit_test_setup_teardown(test_a_volume_counts_with_the_largest_size_that_it_has_had,
                                        tenancy_setup, tenancy_teardown),
        cmocka_unit_test_setup_teardown(test_a_volume_gets_no_room_that_a_one_off_has,
                                        tenancy_setup, tenancy_teardown),
        cmocka_unit_test_setup_teardown(test_above_the_disk_no_root_is_traded_for_another,
                                        tenancy_setup, tenancy_teardown),
        cmocka_unit_test_setup_teardown(test_a_stale_plan_makes_no_volume, tenancy_setup,
                                        tenancy_teardown),
        cmocka_unit_test_setup_teardown(test_each_copy_of_a_volume_counts, tenancy_setup,
                                        tenancy_teardown),
        cmocka_unit_test_setup_teardown(test_no_volume_is_made_again_beside_another, tenancy_setup,
                                        tenancy_teardown),
        cmocka_unit_test_setup_teardown(test_a_global_service_goes_back_with_a_copy_on_each_node,
                                        tenancy_setup, tenancy_teardown),
        cmocka_unit_test_setup_teardown(test_a_rollback_counts_a_copy_where_there_is_none,
                                        tenancy_setup, tenancy_teardown),
        cmocka_unit_test_setup_teardown(test_a_tenant_has_no_more_volumes_than_are_remembered,
                                        tenancy_setup, tenancy_teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
