// SPDX-License-Identifier: Apache-2.0
/* No two numbers that a tenant chooses multiply in one piece of the scheduler's work. Calls are counted, not time. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "proto/base/image_name.h"
#include "proto/base/str.h"
#include "proto/validate/check.h"
#include "scheduler/api/describe.h"
#include "scheduler/features/jobs/state/job_app.h"
#include "scheduler/features/snapshots/file.h"
#include "scheduler/features/snapshots/replication.h"
#include "scheduler/features/snapshots/state/clone.h"
#include "scheduler/features/snapshots/state/move.h"
#include "scheduler/features/snapshots/state/selection.h"
#include "scheduler/features/snapshots/state/snaps.h"
#include "scheduler/features/snapshots/state/swaps.h"
#include "scheduler/features/tenants/state/quota_counts.h"
#include "scheduler/plan/address.h"
#include "scheduler/plan/gate.h"
#include "scheduler/plan/place_why.h"
#include "scheduler/plan/plan.h"
#include "scheduler/plan/predict.h"
#include "scheduler/plan/preempt.h"
#include "scheduler/state/apply/apply.h"
#include "scheduler/state/apps/names.h"
#include "scheduler/state/data/locality.h"
#include "scheduler/state/data/volname.h"
#include "scheduler/state/network/blocks.h"
#include "scheduler/state/network/net.h"
#include "scheduler/state/placement/preemption.h"
#include "scheduler/state/release/update.h"
#include "scheduler/state/tables.h"
#include "tenancy.h"

enum { SERVICES = 40, MOUNTS = 100, APPS = 4 };

static size_t compared, parsed, filled, ranked, searched, claimed, explained, looked_up;
typeof(preemption_may_take) __real_preemption_may_take, __wrap_preemption_may_take;
typeof(template_gives_volume) __real_template_gives_volume, __wrap_template_gives_volume;
typeof(strcmp) __real_strcmp, __wrap_strcmp;
typeof(image_name_parse) __real_image_name_parse, __wrap_image_name_parse;
typeof(str_to_ipv4) __real_str_to_ipv4, __wrap_str_to_ipv4;
typeof(blocks_of) __real_blocks_of, __wrap_blocks_of;
typeof(preemption_claimant) __real_preemption_claimant, __wrap_preemption_claimant;
typeof(place__refuse) __real_place__refuse, __wrap_place__refuse;
typeof(task_head) __real_task_head, __wrap_task_head;
typeof(map_get) __real_map_get, __wrap_map_get;

void *__wrap_map_get(const struct map *m, const char *key) {
    looked_up++;
    return __real_map_get(m, key);
}

uint16_t __wrap_task_head(struct task *t) {
    searched++;
    return __real_task_head(t);
}

const struct block *__wrap_blocks_of(const struct network *n, uint32_t address) {
    searched++;
    return __real_blocks_of(n, address);
}

int __wrap_preemption_claimant(const struct service *svc, struct claimant *ret) {
    claimed++;
    return __real_preemption_claimant(svc, ret);
}

int __wrap_place__refuse(const struct place *p, const struct node *home, const char *what,
                         const struct err *last, struct err *why) {
    explained++;
    return __real_place__refuse(p, home, what, last, why);
}

int __wrap_str_to_ipv4(const char *s, uint32_t *ret) {
    parsed++;
    return __real_str_to_ipv4(s, ret);
}

int __wrap_strcmp(const char *a, const char *b) {
    compared++;
    return __real_strcmp(a, b);
}

int __wrap_image_name_parse(const char *name, char **ret, char *ret_hex, struct err *err) {
    parsed++;
    return __real_image_name_parse(name, ret, ret_hex, err);
}

bool __wrap_template_gives_volume(const char *name, const char *service, const char *volume) {
    filled++;
    return __real_template_gives_volume(name, service, volume);
}

bool __wrap_preemption_may_take(const struct claimant *c, const struct task *victim) {
    ranked++;
    return __real_preemption_may_take(c, victim);
}

static char *word(const char *head, size_t n) {
    static char words[14 * MOUNTS][32];
    static size_t next;
    assert_true(next < array_len(words));
    snprintf(words[next], sizeof words[next], "%s%zu", head, n);
    return words[next++];
}

/* SERVICES of acme that all have the same MOUNTS volumes, and no replicas. */
static struct {
    struct shop shop;
    Orlop__Service services[SERVICES], *service_list[SERVICES];
    Orlop__Mount mounts[MOUNTS], *mount_list[MOUNTS];
    Orlop__Volume volumes[MOUNTS], *volume_list[MOUNTS];
} big;

static void make_big(struct fixture *f) {
    struct shop *s = &big.shop;
    assert_int_equal(tenancy_set(f, tenancy_tenant("acme"), true).code, 0);
    tenancy_shop_init(s, "acme");
    for (size_t i = 0; i < MOUNTS; i++) {
        *(big.mount_list[i] = &big.mounts[i]) = s->mount;
        *(big.volume_list[i] = &big.volumes[i]) = s->volume;
        big.mounts[i].target = word("/v", i);
        big.mounts[i].source = big.volumes[i].key = big.volumes[i].name = big.mounts[i].target + 1;
    }
    s->web.mounts = big.mount_list;
    s->web.replicas = 0;
    s->web.n_networks = s->app.n_networks = 0;
    s->web.n_mounts = s->app.n_volumes = MOUNTS;
    for (size_t i = 0; i < SERVICES; i++) {
        *(big.service_list[i] = &big.services[i]) = s->web;
        big.services[i].name = word("s", i);
    }
    s->app.services = big.service_list;
    s->app.volumes = big.volume_list;
    s->app.n_services = SERVICES;
}

static struct err apply_unasked(struct fixture *f, Orlop__AppApplyRequest r) {
    Orlop__Entry e = ORLOP__ENTRY__INIT;
    r.request = tenancy_request(f);
    r.app = &big.shop.app;
    r.tenant = r.app->tenant;
    e.what_case = ORLOP__ENTRY__WHAT_APP_APPLY;
    e.app_apply = &r;
    return tenancy_apply_one(f, &e);
}

static void test_logins_times_images_hold_up_nobody(void **state) {
    struct fixture *f = *state;
    Orlop__RegistryLogin logins[CHECK_LOGINS_MAX], *list[CHECK_LOGINS_MAX];
    Orlop__AppApplyRequest r = ORLOP__APP_APPLY_REQUEST__INIT;
    struct shop s;
    make_big(f);
    for (size_t i = 0; i < MOUNTS; i++) big.mounts[i].kind = ORLOP__MOUNT__KIND__IMAGE;
    for (size_t i = 0; i < CHECK_LOGINS_MAX; i++) {
        orlop__registry_login__init(list[i] = &logins[i]);
        logins[i].registry = word("registry.example:", i);
    }
    big.services[0].replicas = 1;
    r.logins = list;
    r.n_logins = CHECK_LOGINS_MAX;
    assert_int_equal(apply_unasked(f, r).code, 0);
    tenancy_shop_init(&s, "");
    parsed = 0;
    assert_int_equal(tenancy_up(f, &s).code, 0);
    assert_in_range(parsed, MOUNTS, 4 * MOUNTS);
}

static void test_a_clone_does_not_hold_each_mount_against_each_volume(void **state) {
    struct fixture *f = *state;
    Orlop__AppCloneRequest q = ORLOP__APP_CLONE_REQUEST__INIT;
    struct arena a;
    make_big(f);
    assert_int_equal(tenancy_up(f, &big.shop).code, 0);
    big.shop.app.n_services = 1;
    for (size_t i = 0; i < MOUNTS; i++) big.volumes[i].name = word("other", i);
    for (size_t i = 0; i < APPS; i++) {
        big.shop.app.name = word("app", i);
        assert_int_equal(tenancy_up(f, &big.shop).code, 0);
    }
    q.app = "acme@shop";
    q.name = "copy";
    arena_init(&a, 64 << 20);
    compared = 0;
    assert_int_equal(clone_precheck(&a, &f->state, &q, NULL), 0);
    assert_in_range(compared, 0, 2 * SERVICES * MOUNTS * MOUNTS); /* its own, in clone_app */
    arena_fini(&a);
}

static void test_placeholders_are_not_filled_in_for_each_name(void **state) {
    struct fixture *f = *state;
    struct shop s;
    assert_int_equal(tenancy_set(f, tenancy_tenant("acme"), true).code, 0);
    tenancy_shop_init(&s, "acme");
    s.volume.name = "{{.Service.Name}}{{.Task.Slot}}0-{{.Task.Slot}}";
    assert_int_equal(tenancy_up(f, &s).code, 0);
    const struct spec *p = state_app(&f->state, "acme@shop")->spec;
    const char *const names[] = {"web10-1", "web120-12", "web10-2",  "web120-1",
                                 "web0-",   "web010-01", "web10-1x", "web10",
                                 "web",     "db10-1",    ""};
    for (size_t i = 0; i < array_len(names); i++) {
        char full[TENANT_FULL_MAX];
        tenant_full("acme", names[i], full);
        assert_int_equal(template_gives_volume(p->app->volumes[0]->name, "web", full), i < 2);
        filled = 0;
        assert_int_equal(volname_is_in_spec(p, full), i < 2);
        assert_int_equal(filled, 0);
    }
}

/* Each name of a volume is held against them. */
static void test_placeholders_count_while_an_update_may_go_back_to_them(void **state) {
    enum { EACH = CHECK_TENANT_TEMPLATES, FIT = QUOTA_TEMPLATES_MAX / EACH };
    static char names[EACH][32];
    struct fixture *f = *state;
    f->state.rules =
        RULES_STORED_RELEASE - 1; /* in later versions, all services return to one release */
    make_big(f);
    for (unsigned i = 0; i < EACH; i++) {
        big.volumes[i].name = names[i];
        snprintf(names[i], sizeof names[i], "{{.Service.Name}}-%u", i);
    }
    for (size_t i = 0; i < SERVICES; i++) big.services[i].n_mounts = 0;
    for (size_t i = 0; i < FIT; i++) {
        big.services[i].n_mounts = EACH;
        big.services[i].replicas = 1;
        assert_string_equal(tenancy_up(f, &big.shop).text, "");
        tenancy_run_task_of(f, state_service(&f->state, "acme@shop", big.services[i].name), 1);
        big.services[i].n_mounts = 0;
    }
    assert_non_null(volname_user(&f->state, "acme@s3-5", NULL));
    big.services[FIT].n_mounts = EACH;
    tenancy_expect(tenancy_up(f, &big.shop), -EDQUOT, "288 mounts of volumes with placeholders");
}

/* Each was admitted beside a state without the other. */
static void test_two_changes_together_are_no_more_work_than_one_may_be(void **state) {
    static uint8_t data[CHECK_CONTENT_BYTES];
    struct fixture *f = *state;
    Orlop__Content config = ORLOP__CONTENT__INIT, *configs = &config;
    Orlop__ContentUse uses[4], *list[4];
    const Orlop__AppApplyRequest r = ORLOP__APP_APPLY_REQUEST__INIT;
    make_big(f);
    config.name = "conf";
    for (size_t i = 0; i < array_len(uses); i++) {
        orlop__content_use__init(list[i] = &uses[i]);
        uses[i].source = config.name;
        uses[i].target = word("/conf", i);
    }
    for (size_t i = 0; i < SERVICES; i++) {
        big.services[i].configs = list;
        big.services[i].n_configs = array_len(uses);
    }
    big.shop.app.configs = &configs;
    big.shop.app.n_configs = 1;
    assert_int_equal(apply_unasked(f, r).code, 0);
    config.data = (ProtobufCBinaryData){sizeof data, data};
    big.shop.app.n_services = 1;
    struct err why = apply_unasked(f, r);
    assert_int_equal(why.code, -EINVAL);
    assert_non_null(strstr(why.text, "each counted for every service"));
}

enum { CHAIN = 400 };

/* CHAIN services of acme, of which each waits for the end of the one before. The last one runs. */
static void up_chain(struct fixture *f) {
    static Orlop__Service services[CHAIN], *list[CHAIN];
    static Orlop__Dependency needs[CHAIN], *need_list[CHAIN];
    static char names[CHAIN][8];
    struct shop *s = &big.shop;
    assert_int_equal(tenancy_set(f, tenancy_tenant("acme"), true).code, 0);
    tenancy_shop_init(s, "acme");
    s->web.n_networks = s->app.n_networks = s->web.n_mounts = 0;
    for (unsigned i = 0; i < CHAIN; i++) {
        *(list[i] = &services[i]) = s->web;
        services[i].name = names[i];
        snprintf(names[i], sizeof names[i], "s%u", i);
        services[i].replicas = i == CHAIN - 1;
        orlop__dependency__init(need_list[i] = &needs[i]);
        needs[i].service = names[i];
        needs[i].condition = ORLOP__DEPENDENCY__CONDITION__COMPLETED;
        services[i].depends_on = i ? &need_list[i - 1] : NULL;
        services[i].n_depends_on = i > 0;
    }
    s->app.services = list;
    s->app.n_services = CHAIN;
    assert_string_equal(tenancy_up(f, s).text, "");
    tenancy_run_task_of(f, state_service(&f->state, "acme@shop", names[CHAIN - 1]), 1);
}

static void test_a_dry_run_does_not_hold_each_service_against_each(void **state) {
    struct fixture *f = *state;
    up_chain(f);
    compared = 0;
    assert_int_equal(predict_task_statuses(&f->state, "acme@shop", f->state.now_ms), 0);
    assert_in_range(compared, 0, 20 * CHAIN);
}

static void test_a_chain_that_leaves_is_gone_through_once(void **state) {
    struct fixture *f = *state;
    struct plan p;
    up_chain(f);
    struct app *a = state_app(&f->state, "acme@shop");
    a->removing = true;
    plan_init(&p, &f->state, f->state.now_ms, 0);
    compared = 0;
    assert_int_equal(plan_app(&p, a), 0);
    assert_in_range(compared, 0, 20 * CHAIN);
    plan_fini(&p);
}

/* CHAIN services of acme with one replica each, not yet brought up. */
static Orlop__Service *make_many(struct fixture *f) {
    static Orlop__Service services[CHAIN], *list[CHAIN];
    static char names[CHAIN][8];
    struct shop *s = &big.shop;
    assert_int_equal(tenancy_set(f, tenancy_tenant("acme"), true).code, 0);
    tenancy_shop_init(s, "acme");
    s->web.n_networks = s->app.n_networks = s->web.n_mounts = 0;
    s->web.replicas = 1;
    for (unsigned i = 0; i < CHAIN; i++) {
        *(list[i] = &services[i]) = s->web;
        services[i].name = names[i];
        snprintf(names[i], sizeof names[i], "s%u", i);
    }
    s->app.services = list;
    s->app.n_services = CHAIN;
    return services;
}

static void test_a_run_does_not_try_each_name_that_is_taken(void **state) {
    struct fixture *f = *state;
    Orlop__Service *services = make_many(f);
    Orlop__Schedule daily = ORLOP__SCHEDULE__INIT;
    Orlop__AppRunRequest r;
    char names[CHAIN][32];
    struct arena a;
    daily.text = "@daily";
    daily.keep = 1;
    services[0].schedule = &daily;
    services[0].replicas = 0;
    for (unsigned i = 1; i < CHAIN; i++) {
        services[i].container_name = names[i];
        snprintf(names[i], sizeof names[i], "shop-s0-run-%u", i);
    }
    assert_string_equal(tenancy_up(f, &big.shop).text, "");
    for (unsigned i = 1; i < CHAIN; i++)
        tenancy_run_task_of(f, state_service(&f->state, "acme@shop", services[i].name), 1);
    arena_init(&a, 1 << 20);
    compared = 0;
    assert_int_equal(
        job_app_make_run_request(state_service(&f->state, "acme@shop", "s0"), 0, &a, &r, NULL), 0);
    assert_in_range(compared, 0, 20 * CHAIN);
    assert_true(r.app->services[0]->oneoff->run >= CHAIN);
    arena_fini(&a);
}

/* An administrator has CHAIN containers on the node, and acme's wait for a place. Returns what a plan for these costs. */
static size_t plan_many(struct fixture *f) {
    struct shop other;
    struct plan p;
    struct map apps = {0};
    tenancy_shop_init(&other, "");
    other.web.replicas = CHAIN;
    assert_string_equal(tenancy_up(f, &other).text, "");
    for (uint32_t slot = 1; slot <= CHAIN; slot++) tenancy_run_task(f, "shop", slot);
    assert_string_equal(tenancy_up(f, &big.shop).text, "");
    assert_int_equal(predict_plan(&f->state, "acme@shop", f->state.now_ms, &apps, NULL), 1);
    plan_init(&p, &f->state, f->state.now_ms, 0);
    compared = ranked = 0;
    assert_int_equal(plan_app(&p, state_app(&f->state, "acme@shop")), 0);
    assert_int_equal(p.n, 0);
    plan_fini(&p);
    return compared;
}

static void test_who_shares_a_namespace_is_not_looked_for_on_each_node(void **state) {
    struct fixture *f = *state;
    Orlop__Service *services = make_many(f);
    Orlop__Dependency needs[CHAIN], *list[CHAIN];
    Orlop__Placement nowhere = ORLOP__PLACEMENT__INIT;
    nowhere.constraints = (const char *[]){"node.id == none"};
    nowhere.n_constraints = 1;
    for (unsigned i = 1; i < CHAIN; i += 2) {
        orlop__dependency__init(list[i] = &needs[i]);
        needs[i].service = services[i].network_of = services[i - 1].name;
        needs[i].condition = ORLOP__DEPENDENCY__CONDITION__STARTED;
        services[i].depends_on = &list[i];
        services[i].n_depends_on = 1;
        services[i].placement = &nowhere;
    }
    assert_in_range(plan_many(f), 0, 50 * CHAIN);
}

static void test_few_services_search_all_nodes_for_room_in_vain(void **state) {
    struct fixture *f = *state;
    Orlop__Service *services = make_many(f);
    Orlop__Choice choice = ORLOP__CHOICE__INIT;
    choice.priority = 1;
    big.shop.resources.cpu_reservation_millis = 500;
    for (unsigned i = 0; i < CHAIN; i++) services[i].choice = &choice;
    (void) plan_many(f);
    assert_in_range(ranked, CHAIN, PREEMPT_PLAN_MAX * CHAIN);
}

static void test_other_apps_use_up_no_searches_for_room(void **state) {
    struct fixture *f = *state;
    Orlop__Choice choice = ORLOP__CHOICE__INIT;
    struct plan p;
    choice.priority = 1;
    make_many(f)->choice = &choice;
    big.shop.app.n_services = 1;
    big.shop.resources.cpu_reservation_millis = 500;
    (void) plan_many(f);
    plan_init(&p, &f->state, f->state.now_ms, 0);
    p.preempting.found = PREEMPT_PLAN_MAX;
    ranked = 0;
    assert_int_equal(plan_app(&p, state_app(&f->state, "acme@shop")), 0);
    plan_fini(&p);
    assert_true(ranked > 0);
}

/* The first N of SERVICES are needed by S. */
static void need(Orlop__Service *s, const Orlop__Service *services, size_t n) {
    static Orlop__Dependency needs[CHAIN], *list[CHAIN];
    for (size_t i = 0; i < n; i++) {
        orlop__dependency__init(list[i] = &needs[i]);
        needs[i].service = services[i].name;
        needs[i].condition = ORLOP__DEPENDENCY__CONDITION__STARTED;
    }
    s->depends_on = list;
    s->n_depends_on = n;
}

/* All replicas of acme's service NAME run. */
static struct service *run_all(struct fixture *f, const char *name) {
    struct service *svc = state_service(&f->state, "acme@shop", name);
    for (uint32_t slot = 1; slot <= rule_replicas(svc); slot++) tenancy_run_task_of(f, svc, slot);
    return svc;
}

static void test_few_share_the_namespaces_of_one(void **state) {
    struct fixture *f = *state;
    Orlop__Service *services = make_many(f);
    Orlop__Placement how = ORLOP__PLACEMENT__INIT;
    const char *constraints[CHECK_TENANT_CONSTRAINTS];
    for (size_t i = 1; i < CHAIN; i++) {
        need(&services[i], services, 1);
        *(i % 2 ? &services[i].network_of : &services[i].ipc_of) = services[0].name;
    }
    big.shop.app.n_services = CHECK_TENANT_SHARERS + 2;
    assert_non_null(strstr(tenancy_up(f, &big.shop).text, "65 services sharing one service's"));
    big.shop.app.n_services--;
    assert_string_equal(tenancy_up(f, &big.shop).text, "");

    for (size_t i = 0; i < array_len(constraints); i++) constraints[i] = "node.id != a";
    how.constraints = constraints;
    how.n_constraints = array_len(constraints);
    for (size_t i = 0; i < CHECK_TENANT_SHARERS_NEEDS / how.n_constraints; i++)
        services[i + 1].placement = &how;
    assert_string_equal(tenancy_up(f, &big.shop).text, "");
    services[1].n_mounts = 1;
    assert_non_null(strstr(tenancy_up(f, &big.shop).text, "257 mounts and constraints"));
    big.shop.app.tenant = "";
    big.shop.app.n_services = CHAIN;
    assert_string_equal(tenancy_up(f, &big.shop).text, "");
}

static void test_a_restart_is_not_looked_for_with_each_dependency(void **state) {
    struct fixture *f = *state;
    Orlop__Service *services = make_many(f), *last = &services[CHAIN - 1];
    need(last, services, CHAIN - 1);
    last->replicas = CHAIN;
    assert_string_equal(tenancy_up(f, &big.shop).text, "");
    struct service *svc = run_all(f, last->name);
    state_newest(svc, 1)->renew = true;
    svc->restarted_idx = f->state.applied_idx + 1; /* after the deployment */
    compared = 0;
    assert_int_equal(gate_check(&f->state, svc, rule_wanted(svc), NULL), GATE_OPEN);
    assert_in_range(compared, 0, 20 * CHAIN);

    struct describe d = {.s = &f->state};
    compared = 0;
    for (uint32_t slot = 1; slot <= CHAIN; slot++) { /* nor with each that waits for its slot */
        struct task *next;
        struct err why;
        char id[16];
        snprintf(id, sizeof id, "2.2.%u", slot);
        assert_int_equal(state__add_task(&f->state, svc, id, slot, svc->app->spec, &next), 0);
        next->status.state = ORLOP__TASK_STATE__PENDING;
        describe_trouble(&d, next, &why);
        assert_int_equal(why.code, -EBUSY);
    }
    assert_in_range(compared, 0, 40 * CHAIN);
}

static void test_an_update_counts_dependencies_once_for_all_that_are_unhealthy(void **state) {
    struct fixture *f = *state;
    Orlop__Service *services = make_many(f);
    struct update_count c;
    need(&services[1], services, 1);
    services[0].replicas = services[1].replicas = CHAIN;
    big.shop.app.n_services = 2;
    assert_string_equal(tenancy_up(f, &big.shop).text, "");
    run_all(f, services[0].name);
    struct service *svc = run_all(f, services[1].name);
    for (uint32_t slot = 1; slot <= CHAIN; slot++)
        state_newest(svc, slot)->status.health = ORLOP__HEALTH__HEALTH_UNHEALTHY;
    compared = 0;
    update_count(&f->state, svc, 0, false, &c);
    assert_in_range(compared, 0, 20 * CHAIN);
    assert_int_equal(c.failed, 0); /* what they need has only just come */
    update_count(&f->state, svc, UPDATE_PROGRESS_MS - 1, false, &c);
    assert_int_equal(c.failed, CHAIN);
}

static void test_a_snapshot_does_not_go_through_its_services_for_each_mount(void **state) {
    struct fixture *f = *state;
    Orlop__Service *services = make_many(f);
    const char *names[CHAIN - 1];
    struct choice c;
    for (size_t i = 0; i < array_len(names); i++) names[i] = services[i].name;
    big.shop.mount.source = "";
    big.shop.mount.of_service = names[CHAIN - 2];
    services[0].n_mounts = 1;
    services[0].replicas = 10 * CHAIN;
    assert_string_equal(tenancy_up(f, &big.shop).text, "");
    const struct app *a = state_app(&f->state, "acme@shop");
    compared = 0;
    assert_int_equal(selection_make(&c, a, names, array_len(names), 0, NULL), 0);
    assert_in_range(compared, 0, CHAIN * CHAIN); /* their list is made once */
    assert_int_equal(c.snap.n_left_out, 0);
    selection_fini(&c);
}

static void test_services_without_copies_are_not_looked_for_each_second(void **state) {
    static struct sched s;
    struct fixture *f = *state;
    Orlop__Service *services = make_many(f);
    Orlop__SnapshotPolicy policy = ORLOP__SNAPSHOT_POLICY__INIT;
    Orlop__Snap m = ORLOP__SNAP__INIT;
    const char *names[CHAIN - 1];
    char digest[SNAPS_DIGEST_MAX];
    for (size_t i = 0; i < array_len(names); i++) {
        names[i] = services[i].name;
        services[i].snapshot = &policy;
    }
    m.app = "acme@shop";
    m.manifest = digest;
    m.services = names;
    m.n_services = array_len(names);
    assert_int_equal(snaps__store_manifest(&f->state, &big.shop.app, digest), 0);
    assert_int_equal(snaps__set(&f->state, &m), 0);
    s.state.snaps = f->state.snaps;
    compared = 0;
    replication_tick(&(struct snapshots){.sched = &s}, 0);
    assert_in_range(compared, 0, CHAIN);
}

static struct task *add_task_to(struct service *svc, unsigned n) {
    char id[STATE_TASK_ID_MAX];
    struct task *t;
    snprintf(id, sizeof id, "1.1.%u", n);
    assert_int_equal(
        state__add_task(svc->app->state, svc, id, n % SLOTS_MAX + 1, svc->app->spec, &t), 0);
    return t;
}

static void test_all_tasks_are_not_gone_through_for_each_id(void **state) {
    enum { TASKS = 500 };
    struct fixture *f = *state;
    struct shop s;
    struct task *t[TASKS];
    char id[STATE_CONTAINER_MAX];
    assert_int_equal(tenancy_set(f, tenancy_tenant("acme"), true).code, 0);
    tenancy_shop_init(&s, "acme");
    assert_int_equal(tenancy_up(f, &s).code, 0);
    struct service *web = state_service(&f->state, "acme@shop", "web");
    for (unsigned i = 0; i < TASKS; i++) t[i] = add_task_to(web, i);
    searched = 0;
    for (unsigned i = 0; i < TASKS; i++) {
        assert_ptr_equal(names_find_task(&f->state, "acme@", task_container(t[i], id)), t[i]);
        assert_null(names_find_task(&f->state, "other@", id));
    }
    assert_in_range(searched, 0, 20 * TASKS);
    assert_int_equal(state__delete_task(&f->state, t[TASKS - 1]), 0);
    for (unsigned i = 0; i < 20; i++) assert_null(names_find_task(&f->state, "acme@", id));
    t[0] = add_task_to(web, TASKS);
    for (unsigned i = 0; i < 20; i++)
        assert_ptr_equal(names_find_task(&f->state, "acme@", task_container(t[0], id)), t[0]);
}

static void test_no_task_is_held_against_each_length_of_an_id(void **state) {
    struct fixture *f = *state;
    struct shop s;
    struct names names;
    char ids[50][STATE_CONTAINER_MAX];
    const char *said[array_len(ids)];
    assert_int_equal(tenancy_set(f, tenancy_tenant("acme"), true).code, 0);
    tenancy_shop_init(&s, "acme");
    assert_int_equal(tenancy_up(f, &s).code, 0);
    struct service *web = state_service(&f->state, "acme@shop", "web");
    const struct task *meant = add_task_to(web, 1), *other = add_task_to(web, 2);
    for (size_t i = 0; i < array_len(ids); i++) {
        said[i] = ids[i];
        task_container(meant, ids[i]);
        ids[i][13 + i] = '\0';
    }
    assert_int_equal(names_init(&names, said, array_len(said)), 0);
    assert_true(names_match(&f->state, "acme@", &names, meant));
    looked_up = 0;
    assert_false(names_match(&f->state, "acme@", &names, other));
    assert_in_range(looked_up, 0, 10);
    names_fini(&names);
}

static void test_an_import_asks_each_node_once(void **state) {
    struct fixture *f = *state;
    Orlop__Service *services = make_many(f);
    Orlop__Placement here = ORLOP__PLACEMENT__INIT, nowhere = here;
    Orlop__SnapImportRequest q = ORLOP__SNAP_IMPORT_REQUEST__INIT;
    Orlop__SnapFileContent content = ORLOP__SNAP_FILE_CONTENT__INIT;
    Orlop__Snap snap = ORLOP__SNAP__INIT;
    Orlop__EntrySnapAdd e = ORLOP__ENTRY_SNAP_ADD__INIT;
    struct arena a;
    const char *node;
    here.constraints = (const char *[]){"node.id == node"};
    nowhere.constraints = (const char *[]){"node.id == none"};
    here.n_constraints = nowhere.n_constraints = 1;
    for (size_t i = 0; i < CHAIN; i++) services[i].placement = i < CHAIN - 1 ? &here : &nowhere;
    services[0].replicas = CHAIN;
    assert_string_equal(tenancy_up(f, &big.shop).text, "");
    run_all(f, services[0].name);
    q.tenant = "acme";
    snap.app = "acme@shop";
    content.snap = &snap;
    arena_init(&a, 1 << 20);
    compared = 0;
    assert_int_equal(snap_file_build_import_entry(&a, &f->state, &q, &content, &e, &node, NULL),
                     -ENOENT);
    assert_in_range(compared, CHAIN, 20 * CHAIN);
    arena_fini(&a);
}

static void test_a_swap_does_not_hold_each_mount_against_each_fill(void **state) {
    struct fixture *f = *state;
    Orlop__SnapPlace place = ORLOP__SNAP_PLACE__INIT;
    Orlop__SwapFill fill = ORLOP__SWAP_FILL__INIT, *fills[CHAIN];
    Orlop__Swap w = ORLOP__SWAP__INIT;
    make_big(f);
    assert_string_equal(tenancy_up(f, &big.shop).text, "");
    assert_string_equal(tenancy_run_once(f, &big.shop, "once").text, "");
    run_all(f, "once");
    place.volume = "acme@unused";
    fill.place = &place;
    for (size_t i = 0; i < CHAIN; i++) fills[i] = &fill;
    w.app = "acme@shop";
    w.phase = ORLOP__SWAP__PHASE__STAGING;
    w.fills = fills;
    w.n_fills = CHAIN;
    compared = 0;
    assert_int_equal(swaps_check_can_advance(&f->state, &w, 0, NULL), 0);
    assert_in_range(compared, 0, 20 * CHAIN);
    place.volume = "acme@v7";
    assert_int_equal(swaps_check_can_advance(&f->state, &w, 0, NULL), -EAGAIN);
}

static void add_nodes(struct fixture *f, size_t count) {
    for (size_t i = 0; i < count; i++) {
        char name[24];
        struct node *n;
        snprintf(name, sizeof name, "n%zu", i);
        assert_int_equal(state__add_node(&f->state, name, &n), 0);
        assert_int_equal(state__set_node_inventory(n, NULL), 0);
        n->up = true;
    }
}

static void test_a_move_does_not_hold_each_service_against_each(void **state) {
    struct fixture *f = *state;
    Orlop__Service *services = make_many(f);
    Orlop__ServiceMoveRequest q = ORLOP__SERVICE_MOVE_REQUEST__INIT;
    Orlop__SwapBeginRequest r = ORLOP__SWAP_BEGIN_REQUEST__INIT;
    struct arena a;
    add_nodes(f, 2);
    for (size_t i = 0; i < CHAIN; i++) {
        services[i].replicas = 0;
        services[i].n_mounts = i % 2 == 0;
    }
    assert_string_equal(tenancy_up(f, &big.shop).text, "");
    assert_int_equal(locality_record_volume_node(&f->state, "acme@shop_data", "n0", 0), 0);
    q.app = "acme@shop";
    q.service = "s0";
    q.node = "n1";
    arena_init(&a, 1 << 20);
    compared = 0;
    assert_int_equal(move_plan(&a, &f->state, &q, &r, NULL), 0);
    assert_int_equal(r.swap->n_services, CHAIN / 2);
    assert_in_range(compared, 0, 50 * CHAIN);
    arena_fini(&a);
}

static void test_nodes_are_not_asked_for_each_dependency_on_a_global_service(void **state) {
    enum { NODES = 50 };
    struct fixture *f = *state;
    Orlop__Service *services = make_many(f);
    Orlop__Placement nowhere = ORLOP__PLACEMENT__INIT;
    struct plan p;
    add_nodes(f, NODES);
    nowhere.constraints = (const char *[]){"node.id == none"};
    nowhere.n_constraints = 1;
    services[0].mode = ORLOP__SERVICE__MODE__GLOBAL;
    services[0].placement = &nowhere;
    for (size_t i = 1; i < CHAIN; i++) {
        services[i].replicas = 0;
        need(&services[i], services, 1);
    }
    assert_string_equal(tenancy_up(f, &big.shop).text, "");
    plan_init(&p, &f->state, f->state.now_ms, 0);
    compared = 0;
    assert_int_equal(plan_app(&p, state_app(&f->state, "acme@shop")), 0);
    assert_in_range(compared, 0, NODES * CHAIN);
    plan_fini(&p);
}

static void test_aux_addresses_are_not_read_for_each_address(void **state) {
    enum { AUX = 64, FIRST = 32, HOSTS = 256 - 3 };
    static char texts[AUX][STR_IPV4_MAX];
    static const char *aux[AUX];
    struct fixture *f = *state;
    struct shop s;
    struct plan p;
    struct err why;
    uint32_t given = 0;
    add_nodes(f, 2);
    assert_int_equal(tenancy_set(f, tenancy_tenant("acme"), true).code, 0);
    tenancy_shop_init(&s, "acme");
    for (int i = 0; i < AUX; i++) {
        aux[i] = texts[i];
        snprintf(texts[i], STR_IPV4_MAX, "10.80.0.%d", FIRST + i);
    }
    s.network.subnet = "10.80.0.0/24";
    s.network.aux_addresses = aux;
    s.network.n_aux_addresses = AUX;
    assert_string_equal(tenancy_up(f, &s).text, "");
    const struct network *n = state_network_named(&f->state, "acme", s.network.name);
    plan_init(&p, &f->state, f->state.now_ms, 0);
    parsed = 0;
    for (uint32_t address; (address = address_allocate(&p, n, 1, NULL)); given++)
        assert_not_in_range(address - n->subnet, FIRST, FIRST + AUX - 1);
    assert_int_equal(address_explain_exhaustion(&p, n, &why), -ENOSPC);
    assert_int_equal(given, HOSTS - AUX);
    assert_non_null(strstr(why.text, "has room for 189 containers"));
    assert_in_range(parsed, 0, 2 * AUX);
    plan_fini(&p);
}

/* A plan for acme's SERVICES, made global, when all their tasks are there and none finds a place. */
static void plan_global_in_vain(struct fixture *f, Orlop__Service *services) {
    struct map apps = {0};
    struct plan p;
    int r;
    add_nodes(f, 3);
    for (size_t i = 0; i < CHAIN; i++) services[i].mode = ORLOP__SERVICE__MODE__GLOBAL;
    assert_string_equal(tenancy_up(f, &big.shop).text, "");
    while ((r = predict_plan(&f->state, "acme@shop", f->state.now_ms, &apps, NULL)) > 0) continue;
    assert_int_equal(r, 0);
    assert_int_equal(map_len(&f->state.tasks), 3 * CHAIN);
    plan_init(&p, &f->state, f->state.now_ms, 0);
    searched = claimed = 0;
    assert_int_equal(plan_app(&p, state_app(&f->state, "acme@shop")), 0);
    assert_int_equal(p.n, 0);
    assert_true(p.wake_ms < INT64_MAX);
    plan_fini(&p);
}

static void test_a_full_network_is_searched_once(void **state) {
    struct fixture *f = *state;
    Orlop__Service *services = make_many(f);
    big.shop.network.subnet = "10.80.0.0/24";
    big.shop.app.n_networks = 1;
    for (size_t i = 0; i < CHAIN; i++) services[i].n_networks = 1;
    plan_global_in_vain(f, services);
    assert_in_range(searched, 1, 4 * 256);
}

static void test_few_tasks_search_their_one_node_for_room(void **state) {
    struct fixture *f = *state;
    Orlop__Service *services = make_many(f);
    Orlop__Choice choice = ORLOP__CHOICE__INIT;
    choice.priority = 1;
    big.shop.resources.cpu_reservation_millis = 500;
    for (size_t i = 0; i < CHAIN; i++) services[i].choice = &choice;
    plan_global_in_vain(f, services);
    assert_in_range(claimed, 1, CHAIN);
}

static void test_an_update_asks_no_reason_of_each_replica(void **state) {
    struct fixture *f = *state;
    Orlop__Service *services = make_many(f);
    struct plan p;
    big.shop.app.n_services = 1;
    big.shop.resources.cpu_reservation_millis = 10;
    services[0].replicas = CHAIN;
    assert_string_equal(tenancy_up(f, &big.shop).text, "");
    struct node *n = state_newest(run_all(f, "s0"), 1)->node;
    n->inventory->cpu_millis = 10 * CHAIN; /* a new one fits only in the place of an old one */
    services[0].image = "image:2";
    assert_string_equal(tenancy_up(f, &big.shop).text, "");
    plan_init(&p, &f->state, f->state.now_ms, 0);
    explained = 0;
    assert_int_equal(plan_app(&p, state_app(&f->state, "acme@shop")), 0);
    assert_int_equal(p.n, 1);
    assert_int_equal(p.entries[0]->what_case, ORLOP__ENTRY__WHAT_TASK_DRAIN);
    assert_in_range(explained, 0, 1);
    plan_fini(&p);
}

int main(void) {
#define TEST(f) cmocka_unit_test_setup_teardown(f, tenancy_setup, tenancy_teardown)
    const struct CMUnitTest tests[] = {
        TEST(test_logins_times_images_hold_up_nobody),
        TEST(test_a_clone_does_not_hold_each_mount_against_each_volume),
        TEST(test_placeholders_are_not_filled_in_for_each_name),
        TEST(test_placeholders_count_while_an_update_may_go_back_to_them),
        TEST(test_a_dry_run_does_not_hold_each_service_against_each),
        TEST(test_a_chain_that_leaves_is_gone_through_once),
        TEST(test_a_run_does_not_try_each_name_that_is_taken),
        TEST(test_who_shares_a_namespace_is_not_looked_for_on_each_node),
        TEST(test_few_services_search_all_nodes_for_room_in_vain),
        TEST(test_two_changes_together_are_no_more_work_than_one_may_be),
        TEST(test_few_share_the_namespaces_of_one),
        TEST(test_a_restart_is_not_looked_for_with_each_dependency),
        TEST(test_an_update_counts_dependencies_once_for_all_that_are_unhealthy),
        TEST(test_a_snapshot_does_not_go_through_its_services_for_each_mount),
        TEST(test_services_without_copies_are_not_looked_for_each_second),
        TEST(test_all_tasks_are_not_gone_through_for_each_id),
        TEST(test_no_task_is_held_against_each_length_of_an_id),
        TEST(test_an_import_asks_each_node_once),
        TEST(test_a_move_does_not_hold_each_service_against_each),
        TEST(test_nodes_are_not_asked_for_each_dependency_on_a_global_service),
        TEST(test_a_swap_does_not_hold_each_mount_against_each_fill),
        TEST(test_aux_addresses_are_not_read_for_each_address),
        TEST(test_a_full_network_is_searched_once),
        TEST(test_few_tasks_search_their_one_node_for_room),
        TEST(test_an_update_asks_no_reason_of_each_replica),
        cmocka_unit_test_setup_teardown(test_other_apps_use_up_no_searches_for_room, tenancy_setup,
                                        tenancy_teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
