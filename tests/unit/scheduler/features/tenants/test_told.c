// SPDX-License-Identifier: Apache-2.0
/* What one node is told stays within what it takes, whatever a tenant deploys, changes or leaves behind. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "bounds_rig.h"
#include "proto/base/mem.h"
#include "proto/model/defaults.h"
#include "scheduler/features/tenants/state/quota.h"
#include "scheduler/features/tenants/state/quota_counts.h"
#include "scheduler/plan/plan.h"
#include "scheduler/plan/predict.h"
#include "scheduler/session/view.h"
#include "scheduler/state/apply/apply.h"
#include "scheduler/state/placement/rules_place.h"
#include "scheduler/state/rules.h"
#include "scheduler/state/tables.h"

/* --- what nodes are told --------------------------------------------------------------------- */

static int admit_scale(const char *app, uint32_t replicas, struct err *why) {
    Orlop__AppScaleRequest r = ORLOP__APP_SCALE_REQUEST__INIT;
    Orlop__ScaleTo one = ORLOP__SCALE_TO__INIT, *list = &one;
    one.service = "web";
    one.replicas = replicas;
    r.app = app;
    r.services = &list;
    r.n_services = 1;
    *why = (struct err){0};
    return apply_admits_scale(&state, &r, why);
}

/* By what it brings, by how often, and beside what is there already. */
static void test_tasks_larger_than_a_node_takes_are_refused(void **) {
    static struct large a, b;
    struct err why;
    make_large(&a, "a", 21, CONFIGS);
    assert_int_equal(admit(&a, &why), -ENOSPC);
    assert_non_null(strstr(why.text, "would take 20 MiB of 20: use fewer replicas"));
    make_large(&a, "a", 12, CONFIGS);
    assert_int_equal(admit(&a, &why), 0);
    take_in(&a);
    assert_int_equal(admit(&a, &why), 0);
    assert_int_equal(admit_scale("a", 20, &why), 0);
    assert_int_equal(admit_scale("a", 21, &why), -ENOSPC);
    make_large(&b, "b", 9, CONFIGS);
    assert_int_equal(admit(&b, &why), -ENOSPC);
    make_large(&b, "b", 8, CONFIGS);
    assert_int_equal(admit(&b, &why), 0);
    make_large(&b, "b", 9, 1);
    assert_int_equal(admit(&b, &why), 0);
    take_in(&b);
    make_large(&b, "b", 9, CONFIGS); /* smaller secrets became larger ones */
    assert_int_equal(admit(&b, &why), -ENOSPC);
    make_large(&b, "b", 1, CONFIGS); /* who takes less may always come */
    assert_int_equal(admit(&b, &why), 0);
}

/* Many apps on one node, though the cluster has room. */
static void test_a_node_that_is_told_enough_gets_no_more(void **) {
    Orlop__Service web = ORLOP__SERVICE__INIT;
    struct spec_service def = {.def = &web, .task_bytes = 1 << 20};
    struct node n = {.name = "n1", .told_bytes = 2 * LIMIT_NODE_TASKS_BYTES - def.task_bytes};
    struct err why = {0};
    web.name = "web";
    assert_int_equal(rule_spec_fits(&n, &def, &why), 0);
    n.told_bytes++;
    assert_int_equal(rule_spec_fits(&n, &def, &why), -ENOSPC);
    assert_string_equal(why.text,
                        "web needs 1024 KiB for its definition, secrets and configs; node n1 "
                        "allows 40 MiB, and 39 are in use");
}

static void test_a_view_larger_than_nodes_take_is_refused(void **) {
    static struct large a, b;
    static char target[201];
    struct err why;
    memset(target, 'a', sizeof target - 1);
    make_large(&a, "a", 1, 0);
    add_links(&a, NETWORKS, target);
    assert_int_equal(admit(&a, &why), 0);
    take_in(&a);
    make_large(&b, "b", 1, 0);
    add_links(&b, NETWORKS, target);
    for (size_t i = 0; i < NETWORKS; i++) b.names[i][0] = 'm';
    assert_int_equal(admit(&b, &why), -ENOSPC);
    assert_non_null(strstr(why.text, "names, links and addresses of all services"));
    add_links(&b, NETWORKS, "short");
    for (size_t i = 0; i < NETWORKS; i++) b.names[i][0] = 'm';
    assert_int_equal(admit(&b, &why), 0);
}

/* --- what a tenant has one node told ---------------------------------------------------------- */

/* The tenants acme and globex, and so many nodes. Returns the first one, n0. */
static struct node *make_cluster(int nodes) {
    char name[16];
    state.rules = STATE_VERSION_NEWEST;
    make_tenant("acme");
    make_tenant("globex");
    for (int i = 0; i < nodes; i++) {
        struct node *n;
        snprintf(name, sizeof name, "n%d", i);
        assert_int_equal(state__add_node(&state, name, &n), 0);
        assert_int_equal(state__set_node_inventory(n, NULL), 0);
        n->up = true;
    }
    return state_node(&state, "n0");
}

static void make_on_n0(struct large *l, const char *tenant, const char *name, uint32_t replicas,
                       size_t configs) {
    static Orlop__Placement placement = ORLOP__PLACEMENT__INIT;
    static const char *constraint = "node.id == n0";
    placement.constraints = &constraint;
    placement.n_constraints = 1;
    make_large(l, name, replicas, configs);
    l->web.placement = &placement;
    l->app.tenant = tenant;
}

/* `orlop up`, and what follows from it. OBEYS: the containers start and end as they are told. */
static int up_with(struct large *l, Orlop__RegistryLogin *login, bool obeys) {
    Orlop__AppApplyRequest r = ORLOP__APP_APPLY_REQUEST__INIT;
    Orlop__RequestId id = request();
    char app[TENANT_FULL_MAX];
    struct map apps = {0};
    r.app = &l->app;
    r.tenant = l->app.tenant;
    r.request = &id;
    r.remove_orphans = true;
    r.logins = &login;
    r.n_logins = login != NULL;
    int e = apply_admits_app(&state, &r, NULL);
    if (e < 0) return e;
    assert_int_equal(apply_one(ORLOP__ENTRY__WHAT_APP_APPLY, &r).code, 0);
    tenant_full(r.tenant, l->app.name, app);
    for (int quiet = 0; quiet < 2;) {
        int planned = predict_plan(&state, app, state.now_ms + DEFAULT_MONITOR_MS, &apps, NULL);
        int said = obeys ? predict_task_statuses(&state, app, state.now_ms) : 0;
        assert_true(planned >= 0 && said >= 0);
        quiet = planned || said ? 0 : quiet + 1;
    }
    map_fini(&apps);
    return 0;
}

/* Of the set that N gets when it connects. */
static size_t bytes_told(const struct node *n) {
    struct view_sent sent = {0};
    struct view_shared shared = {0};
    const struct view_request r = {
        .s = &state, .node = n, .full = true, .sent = &sent, .shared = &shared};
    struct list parts;
    size_t bytes = 0;
    bool any;
    list_init(&parts);
    assert_int_equal(view_build(&r, &parts, &any), 0);
    list_each (it, &parts) bytes += list_entry(it, struct view_part, link)->len;
    view_free_parts(&parts);
    view_sent_fini(&sent);
    view_shared_fini(&shared);
    return bytes;
}

static struct task *web_of(const char *app, uint32_t slot) {
    return state_newest(state_service(&state, app, "web"), slot);
}

static void test_tenants_leave_room_on_each_node(void **) {
    static struct large a;
    struct err why = {0};
    make_cluster(5);
    make_on_n0(&a, "acme", "a", 41, CONFIGS);
    assert_int_equal(up_with(&a, NULL, true), 0);
    assert_non_null(web_of("acme@a", 20)->node);
    assert_null(web_of("acme@a", 21)->node);
    assert_int_equal(plan_waiting(&state, web_of("acme@a", 21), UINT64_MAX, &why), -ENOSPC);
    assert_non_null(strstr(why.text, "1 without room for more definitions"));
    make_on_n0(&a, "globex", "a", 11, CONFIGS);
    assert_int_equal(up_with(&a, NULL, true), 0);
    assert_non_null(web_of("globex@a", 10)->node);
    assert_null(web_of("globex@a", 11)->node);
    make_on_n0(&a, "", "a", 10, CONFIGS);
    assert_int_equal(up_with(&a, NULL, true), 0);
    assert_non_null(web_of("a", 10)->node);
}

/* They are kept for their logs, each with its definition. */
static void test_a_tenants_ended_containers_do_not_overwhelm_a_node(void **) {
    static struct large a;
    static const char *names[] = {"a", "b", "c", "d"},
                      *images[] = {"image:1", "image:2", "image:3"};
    static char text[968], keys[LINKS][16];
    const struct node *n = make_cluster(1);
    memset(text, 'a', sizeof text - 1);
    for (size_t i = 0; i < array_len(names) * array_len(images); i++) {
        make_on_n0(&a, "acme", names[i / array_len(images)], 9, 0);
        add_links(&a, 0, text);
        for (size_t k = 0; k < LINKS; k++) {
            a.links[k].key = keys[k];
            snprintf(keys[k], sizeof *keys, "l%zu", k);
        }
        a.web.image = images[i % array_len(images)];
        a.web.labels = a.link_list;
        a.web.n_labels = a.web.image == images[2] ? 0 : LINKS;
        a.web.n_external_links = 0;
        assert_int_equal(up_with(&a, NULL, true), 0);
    }
    assert_in_range(bytes_told(n), 16 << 20, LIMIT_NODE_TASKS_BYTES);
}

/* A node whose Report is refused never gets the set that would make it shorter. */
static void test_tenants_small_containers_fit_into_a_report(void **) {
    static struct large a;
    const struct node *n = make_cluster(1);
    make_on_n0(&a, "acme", "a", 4097, 0);
    assert_int_equal(up_with(&a, NULL, false), 0);
    assert_int_equal(n->n_tasks, 4096);
    make_on_n0(&a, "globex", "a", 2049, 0);
    assert_int_equal(up_with(&a, NULL, false), 0);
    assert_int_equal(n->n_tasks, 6144);
    make_on_n0(&a, "", "a", 1, 0);
    assert_int_equal(up_with(&a, NULL, false), 0);
    assert_non_null(web_of("a", 1)->node);
}

/* Each container is told the newest ones. */
static void test_a_tenants_later_logins_do_not_overwhelm_a_node(void **) {
    static struct large a;
    static char token[CHECK_LOGIN_BYTES];
    Orlop__RegistryLogin login = ORLOP__REGISTRY_LOGIN__INIT;
    make_cluster(5);
    login.registry = "reg.example";
    login.user = "me";
    login.password = memset(token, 'a', sizeof token - 1);
    make_on_n0(&a, "acme", "a", 1500, 0);
    a.web.image = "reg.example/image:1";
    assert_int_equal(up_with(&a, NULL, false), 0);
    assert_int_equal(up_with(&a, &login, false), -EDQUOT);
    login.password += sizeof token / 2;
    assert_int_equal(up_with(&a, &login, false), 0);
}

static void test_a_login_that_overtakes_a_plan_does_not_overwhelm_a_node(void **) {
    static struct large a;
    static struct plan p;
    static char token[CHECK_LOGIN_BYTES];
    Orlop__RegistryLogin login = ORLOP__REGISTRY_LOGIN__INIT;
    Orlop__AppApplyRequest r = ORLOP__APP_APPLY_REQUEST__INIT;
    Orlop__EntryBatch b = ORLOP__ENTRY_BATCH__INIT;
    Orlop__RequestId id;
    const struct node *n = make_cluster(5);
    login.registry = "reg.example";
    login.user = login.password = memset(token, 'a', sizeof token - 1);
    make_on_n0(&a, "acme", "a", 1000, 0);
    a.web.image = "reg.example/image:1";
    r.app = &a.app;
    r.tenant = a.app.tenant;
    r.request = &id;
    id = request();
    assert_int_equal(apply_one(ORLOP__ENTRY__WHAT_APP_APPLY, &r).code, 0);
    plan_init(&p, &state, state.now_ms, UINT64_MAX);
    assert_int_equal(plan_app(&p, state_app(&state, "acme@a")), 0);
    r.logins = (Orlop__RegistryLogin *[]){&login};
    r.n_logins = 1;
    id = request();
    assert_int_equal(apply_one(ORLOP__ENTRY__WHAT_APP_APPLY, &r).code, 0);
    b.entries = p.entries;
    b.n_entries = p.n;
    assert_int_equal(apply_batch(&state, state.applied_idx + 1, &b, NULL), 0);
    plan_fini(&p);
    assert_in_range(bytes_told(n), 16 << 20, LIMIT_NODE_TASKS_BYTES);
}

/* `orlop up --no-start`; IN_PLACE: the containers that are there are taken along. */
static int create(struct large *l, bool in_place) {
    Orlop__AppApplyRequest r = ORLOP__APP_APPLY_REQUEST__INIT;
    Orlop__RequestId id = request();
    r.app = &l->app;
    r.tenant = l->app.tenant;
    r.request = &id;
    r.create = r.remove_orphans = true;
    r.in_place = in_place;
    int e = apply_admits_app(&state, &r, NULL);
    assert_int_equal(apply_one(ORLOP__ENTRY__WHAT_APP_APPLY, &r).code, e);
    return e;
}

/* As copies into them do that are on their way together. Returns how many containers of APP have come to n0. */
static uint32_t place_all(const char *app) {
    Orlop__EntryTaskPlace e = ORLOP__ENTRY_TASK_PLACE__INIT;
    uint32_t n = 0;
    e.node = "n0";
    for (; web_of(app, n + 1); n++) {
        e.task = web_of(app, n + 1)->id;
        if (apply_one(ORLOP__ENTRY__WHAT_TASK_PLACE, &e).code) break;
    }
    return n;
}

/* About 1 MiB of them. */
static void annotate(struct large *l) {
    static char text[968], keys[LINKS][16];
    add_links(l, 0, memset(text, 'a', sizeof text - 1));
    for (size_t k = 0; k < LINKS; k++) {
        l->links[k].key = keys[k];
        snprintf(keys[k], sizeof *keys, "l%zu", k);
    }
    l->web.annotations = l->link_list;
    l->web.n_annotations = LINKS;
    l->web.n_external_links = 0;
}

static void test_a_tenants_changes_in_place_do_not_overwhelm_a_node(void **) {
    static struct large a;
    const struct node *n = make_cluster(8);
    make_on_n0(&a, "acme", "a", 70, 0);
    assert_int_equal(create(&a, false), 0);
    assert_int_equal(place_all("acme@a"), 70);
    annotate(&a);
    int e = create(&a, true);
    assert_in_range(bytes_told(n), 1, LIMIT_NODE_TASKS_BYTES);
    assert_int_equal(e, -EDQUOT);
    a.web.n_annotations = LINKS / 10;
    assert_int_equal(create(&a, true), 0);
    assert_int_equal(web_of("acme@a", 1)->def->def->n_annotations, LINKS / 10);
}

static void test_a_tenants_copies_do_not_overwhelm_a_node(void **) {
    static struct large a;
    make_cluster(5);
    make_on_n0(&a, "acme", "a", 30, 0);
    annotate(&a);
    assert_int_equal(create(&a, false), 0);
    assert_int_equal(place_all("acme@a"), 20);
}

/* Each alias that is the old name becomes the new one. */
static void test_a_tenants_longer_names_do_not_overwhelm_a_node(void **) {
    static struct large a;
    static const char *aliases[LIMIT_LIST];
    static const char *old = "c";
    static char name[201];
    Orlop__AppLifeRequest r = ORLOP__APP_LIFE_REQUEST__INIT;
    make_cluster(5);
    make_on_n0(&a, "acme", "b", 1, 0);
    add_links(&a, 8, old);
    a.web.container_name = old;
    for (size_t i = 0; i < LIMIT_LIST; i++) aliases[i] = old;
    for (size_t i = 0; i < a.web.n_networks; i++) {
        a.joined[i].aliases = aliases;
        a.joined[i].n_aliases = LIMIT_LIST;
    }
    assert_int_equal(create(&a, false), 0);
    assert_int_equal(place_all("acme@b"), 1);
    r.app = "acme@b";
    r.verb = ORLOP__LIFE_VERB__LIFE_RENAME;
    r.names = &old;
    r.n_names = 1;
    r.to = memset(name, 'a', sizeof name - 1);
    assert_int_equal(apply_admits(&state, ORLOP__ENTRY__WHAT_APP_LIFE, &r.base, NULL), 0);

    make_on_n0(&a, "acme", "a", 19, 0);
    annotate(&a);
    assert_int_equal(create(&a, false), 0);
    assert_int_equal(place_all("acme@a"), 19);
    Orlop__RequestId id = request();
    r.request = &id;
    assert_int_equal(apply_admits(&state, ORLOP__ENTRY__WHAT_APP_LIFE, &r.base, NULL), -EDQUOT);
    assert_int_equal(apply_one(ORLOP__ENTRY__WHAT_APP_LIFE, &r).code, -EDQUOT);
}

/* Nodes get the names with their placeholders filled in. */
static void test_a_tenants_placeholders_do_not_overwhelm_a_node(void **) {
    enum { MOUNTS = 180 };
    static struct large a;
    static Orlop__Mount mounts[MOUNTS], *list[MOUNTS];
    static char targets[MOUNTS][16], service[CHECK_NAME_MAX + 1];
    Orlop__Volume v = ORLOP__VOLUME__INIT, *volumes = &v;
    const struct node *n = make_cluster(5);
    make_on_n0(&a, "acme", "a", 420, 0);
    v.key = "v";
    v.name = "v{{.Service.Name}}{{.Service.Name}}{{.Service.Name}}{{.Service.Name}}";
    for (size_t i = 0; i < MOUNTS; i++) {
        orlop__mount__init(list[i] = &mounts[i]);
        mounts[i].kind = ORLOP__MOUNT__KIND__VOLUME;
        mounts[i].source = v.key;
        mounts[i].target = targets[i];
        snprintf(targets[i], sizeof *targets, "/%zu", i);
    }
    a.web.name = memset(service, 's', sizeof service - 1);
    a.web.mounts = list;
    a.web.n_mounts = MOUNTS;
    a.app.volumes = &volumes;
    a.app.n_volumes = 1;
    assert_int_equal(up_with(&a, NULL, false), 0);
    assert_in_range(bytes_told(n), 8 << 20, LIMIT_NODE_TASKS_BYTES);
}

/* Their containers may take a day to end. */
static void test_a_tenant_piles_up_nothing_that_is_being_removed(void **) {
    static struct large a;
    Orlop__AppRemoveRequest r = ORLOP__APP_REMOVE_REQUEST__INIT;
    char name[16], full[TENANT_FULL_MAX];
    make_cluster(1);
    for (int i = 0; i <= 2 * QUOTA_APPS_MAX; i++) {
        snprintf(name, sizeof name, "a%d", i);
        make_on_n0(&a, "acme", name, 0, 0);
        assert_int_equal(create(&a, false), i < 2 * QUOTA_APPS_MAX ? 0 : -EDQUOT);
        Orlop__RequestId id = request();
        r.request = &id;
        r.app = tenant_full("acme", name, full);
        (void) apply_one(ORLOP__ENTRY__WHAT_APP_REMOVE, &r);
    }

    make_on_n0(&a, "globex", "a", 0, 0);
    assert_int_equal(create(&a, false), 0);
    for (int i = 0; i <= QUOTA_SERVICES_MAX; i++) {
        struct service *svc;
        snprintf(name, sizeof name, "s%d", i);
        assert_int_equal(state__add_service(&state, state_app(&state, "globex@a"), name, &svc), 0);
        svc->removed = true;
    }
    assert_int_equal(create(&a, false), 0);
    a.web.name = "other";
    assert_int_equal(create(&a, false), -EDQUOT);
}

/* What has ended stays there for its logs; and a node that was taken over need not say that something has. */
static void test_a_node_that_a_service_has_left_learns_no_later_login(void **) {
    static struct large a;
    static char token[CHECK_LOGIN_BYTES];
    Orlop__RegistryLogin login = ORLOP__REGISTRY_LOGIN__INIT;
    const struct node *n = make_cluster(1);
    login.registry = "reg.example";
    login.user = "me";
    login.password = memset(token, 'a', sizeof token - 1);
    make_on_n0(&a, "", "a", 1, 0);
    a.web.image = "reg.example/image:1";
    assert_int_equal(up_with(&a, &login, true), 0);
    struct task *t = web_of("a", 1);
    assert_true(bytes_told(n) > sizeof token);
    t->status.state = ORLOP__TASK_STATE__FAILED;
    assert_in_range(bytes_told(n), 1, sizeof token - 1);

    t->status.state = ORLOP__TASK_STATE__RUNNING;
    a.web.replicas = 0;
    assert_int_equal(up_with(&a, &login, false), 0);
    assert_false(rule_final(t));
    assert_in_range(bytes_told(n), 1, sizeof token - 1);
}

/* While its containers take their time to end, nodes still know a service in their networks. */
static void test_links_that_count_for_nothing_are_few(void **) {
    static struct large a;
    static char target[201];
    const struct node *n = make_cluster(1);
    memset(target, 'a', sizeof target - 1);
    make_on_n0(&a, "acme", "a", 1, 0);
    add_links(&a, 8, target);
    assert_int_equal(up_with(&a, NULL, false), 0);
    assert_in_range(bytes_told(n), 3 << 20, 4 << 20);
    a.web.name = "other";
    assert_int_equal(up_with(&a, NULL, false), 0);
    assert_in_range(bytes_told(n), 3 << 20, 5 << 20);
    a.web.n_networks = 0;
    assert_int_equal(up_with(&a, NULL, false), 0);
    assert_in_range(bytes_told(n), 0, 2 << 20);
}

/* Replicas that wait are in none of the networks that old containers hold. */
static void test_a_node_that_comes_back_gets_its_set(void **) {
    static struct large a;
    struct node *n = make_cluster(1);
    for (unsigned round = 0; round < 5; round++) {
        make_on_n0(&a, "acme", "a", round < 4 ? round + 1 : LIMIT_REPLICAS, 0);
        add_links(&a, round < 4 ? NETWORKS - 1 : 1, "");
        a.web.n_external_links = 0;
        for (size_t i = 0; i < NETWORKS; i++)
            snprintf(a.names[i], sizeof *a.names, "net%u-%zu", round, i);
        if (round == 4) n->mode = ORLOP__NODE_MODE__NODE_CORDONED;
        assert_int_equal(up_with(&a, NULL, false), 0);
    }
    assert_in_range(web_of("acme@a", LIMIT_REPLICAS)->service->n_vips, 100, 128);
    n->up = false;
    assert_in_range(bytes_told(n), 1, 1 << 20);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_tasks_larger_than_a_node_takes_are_refused, setup,
                                        teardown),
        cmocka_unit_test(test_a_node_that_is_told_enough_gets_no_more),
        cmocka_unit_test_setup_teardown(test_a_view_larger_than_nodes_take_is_refused, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_tenants_leave_room_on_each_node, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_tenants_ended_containers_do_not_overwhelm_a_node,
                                        setup, teardown),
        cmocka_unit_test_setup_teardown(test_tenants_small_containers_fit_into_a_report, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_a_node_that_a_service_has_left_learns_no_later_login,
                                        setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_tenants_later_logins_do_not_overwhelm_a_node, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_a_tenants_changes_in_place_do_not_overwhelm_a_node,
                                        setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_tenants_copies_do_not_overwhelm_a_node, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_a_tenants_longer_names_do_not_overwhelm_a_node, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_a_tenants_placeholders_do_not_overwhelm_a_node, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_a_tenant_piles_up_nothing_that_is_being_removed, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_links_that_count_for_nothing_are_few, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_node_that_comes_back_gets_its_set, setup, teardown),
        cmocka_unit_test_setup_teardown(
            test_a_login_that_overtakes_a_plan_does_not_overwhelm_a_node, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
