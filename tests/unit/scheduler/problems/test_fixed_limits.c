// SPDX-License-Identifier: Apache-2.0
/* A cluster of 1,000 ordinary apps fits the fixed limits, each limit holds at its size, and `status` warns before. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>

#include "proto/base/mem.h"
#include "proto/validate/route.h"
#include "proto/validate/source_settings.h"
#include "scheduler/api/handlers.h"
#include "scheduler/features/descriptors.h"
#include "scheduler/features/snapshots/api.h"
#include "scheduler/features/snapshots/state/snaps.h"
#include "scheduler/features/sources/state/sources.h"
#include "scheduler/problems/limits.h"
#include "scheduler/problems/table.h"
#include "scheduler/state/apps/secret_store.h"
#include "scheduler/state/data/data_list.h"
#include "scheduler/state/data/locality.h"
#include "scheduler/state/data/volname.h"
#include "scheduler/state/tables.h"
#include "tenancy.h"

enum { APPS = 1000, NAME_BYTES = 48 };

static struct sched sched;
static struct arena responses;
static const void *response;
static unsigned searches_of_all_apps;

typeof(bus_respond_pb) __wrap_bus_respond_pb;
typeof(volname_user) __wrap_volname_user, __real_volname_user;

void __wrap_bus_respond_pb(struct bus_stream *, const ProtobufCMessage *m) {
    assert_in_range(protobuf_c_message_get_packed_size(m), 0, BUS_FRAME_MAX);
    response = arena_copy(&responses, m);
}

const struct app *__wrap_volname_user(const struct state *s, const char *volume,
                                      const struct app *but) {
    searches_of_all_apps++;
    return __real_volname_user(s, volume, but);
}

static const void *call(const struct fixture *f, method_handler *handler,
                        const ProtobufCMessage *req) {
    sched.state = f->state;
    arena_fini(&responses);
    arena_init(&responses, 256 << 20);
    response = NULL;
    handler(&sched, NULL, req);
    assert_non_null(response);
    return response;
}

static char *numbered(const char *prefix, size_t n, char buf[static NAME_BYTES]) {
    snprintf(buf, NAME_BYTES, "%s%zu", prefix, n);
    return buf;
}

static void expect_round_trip(const struct fixture *f) {
    struct state loaded;
    tenancy_expect_snapshot_opens(&f->state, &loaded);
    assert_int_equal(map_len(&loaded.contents), map_len(&f->state.contents));
    assert_int_equal(map_len(&loaded.sources), map_len(&f->state.sources));
    assert_true(pools_same(&loaded.pools, &f->state.pools));
    const struct snaps_uses before = snaps_sum_usage(&f->state, "acme@"),
                            after = snaps_sum_usage(&loaded, "acme@");
    assert_memory_equal(&before, &after, sizeof before);
    state_fini(&loaded);
}

/* --- warnings --------------------------------------------------------------------------------- */

static struct problem_table problems;

static void add_problem(void *, const Orlop__Problem *m, int64_t delay_ms) {
    assert_int_equal(problem_table_add(&problems, m, delay_ms, 0), 0);
}

static const struct problem_sink sink = {.add = add_problem, .now_ms = 1700000000000};

/* "LIMIT: TEXT;" for each problem that was reported since the last call. */
static const char *take_warnings(void) {
    static char text[1024];
    struct problem_cursor at = {0};
    size_t n = 0;
    *text = '\0';
    for (const struct problem *p; (p = problem_table_next(&problems, &at));) {
        assert_string_equal(p->m.code, "limit.near");
        n += (size_t) snprintf(text + n, sizeof text - n, "%s: %s;", p->m.limit, p->m.text);
    }
    problem_table_clear(&problems);
    return text;
}

static const char *warnings_of_state(const struct fixture *f) {
    limits_check_state(&sink, &f->state);
    return take_warnings();
}

static void test_a_warning_begins_at_80_percent_of_the_limit_or_of_the_tenants_share(void **) {
    static const struct limit_def def = {"things", "things", "remove some"};
    limit_check_shared(&sink, &def, (struct limit_usage){799, 1000}, 599);
    assert_string_equal(take_warnings(), "");
    limit_check_shared(&sink, &def, (struct limit_usage){800, 1000}, 0);
    assert_string_equal(take_warnings(), "things: the cluster has 800 of at most 1000 things;");
    limit_check_shared(&sink, &def, (struct limit_usage){700, 1000}, 600);
    assert_string_equal(take_warnings(),
                        "things: all tenants together have 600 of at most 750 things;");
}

static void test_each_limit_of_a_node_is_a_problem_of_its_own(void **) {
    struct limit_usage usage[NODE_LIMIT__COUNT];
    struct problem_cursor at = {0};
    size_t n = 0;
    for (size_t i = 0; i < NODE_LIMIT__COUNT; i++) usage[i] = (struct limit_usage){9, 10};
    limits_check_node(&sink, "n1", usage);
    for (const struct problem *p; (p = problem_table_next(&problems, &at)); n++)
        assert_true(*p->m.limit && str_starts(p->m.text, "node n1 has 9 of at most 10 "));
    assert_int_equal(n, NODE_LIMIT__COUNT);
    problem_table_clear(&problems);
}

/* --- networks, routes and volumes ------------------------------------------------------------- */

/* App "aN" has a volume, a network and N_ROUTES routes. */
static struct err deploy(struct fixture *f, size_t n, size_t n_routes) {
    char name[NAME_BYTES], hosts[ROUTES_OF_SERVICE_MAX][NAME_BYTES];
    Orlop__Route routes[ROUTES_OF_SERVICE_MAX], *list[ROUTES_OF_SERVICE_MAX];
    struct shop s;
    tenancy_shop_init(&s, "");
    tenancy_call_it(&s, numbered("a", n, name), name, name);
    for (size_t i = 0; i < n_routes; i++) {
        orlop__route__init(list[i] = &routes[i]);
        routes[i].host = hosts[i];
        snprintf(hosts[i], NAME_BYTES, "h%zu.a%zu.test", i, n);
        routes[i].port = 80;
    }
    s.web.routes = list;
    s.web.n_routes = n_routes;
    return tenancy_up(f, &s);
}

static struct err set_pool(struct fixture *f, const char *cidr) {
    Orlop__PoolsRequest r = ORLOP__POOLS_REQUEST__INIT;
    r.networks = cidr;
    return tenancy_apply_unasked(f, ORLOP__ENTRY__WHAT_POOLS_SET, &r);
}

static void test_the_network_pool_grows_around_the_virtual_ips(void **state) {
    struct fixture *f = *state;
    char remedy[PROBLEM_REMEDY_MAX];
    size_t n = 0;
    f->state.pools.chosen = true;
    while (n < 819) assert_int_equal(deploy(f, n++, 0).code, 0);
    assert_string_equal(warnings_of_state(f), "");
    while (n < 1023) assert_int_equal(deploy(f, n++, 0).code, 0); /* an update needs a spare */
    tenancy_expect(deploy(f, n, 0), -ENOSPC, "`orlop network pool`");
    assert_string_equal(
        warnings_of_state(f),
        "networks: the cluster has 1023 of at most 1024 subnets of the network pool;");
    pools_advise_on_growth(&f->state.pools, remedy, sizeof remedy);
    assert_non_null(strstr(remedy, "`orlop network pool 10.64.0.0/10`"));

    tenancy_expect(set_pool(f, "10.128.0.0/10"), -EBUSY, "does not contain the current pool");
    tenancy_expect(set_pool(f, "10.80.0.0/13"), -EBUSY, "does not contain the current pool");
    assert_int_equal(set_pool(f, "10.64.0.0/10").code, 0);
    assert_int_equal(f->state.pools.vips, POOLS_FIXED.vips);
    assert_string_equal(warnings_of_state(f), "");

    while (n < 2200) assert_int_equal(deploy(f, n++, 0).code, 0); /* past the virtual IPs */
    const struct network *network;
    for (size_t i = 0; (network = index_next(&f->state.networks, &i));)
        assert_int_not_equal(network->subnet >> 16, f->state.pools.vips >> 16);
    expect_round_trip(f);
}

static void test_the_network_pool_does_not_grow_over_a_nodes_route(void **state) {
    struct fixture *f = *state;
    Orlop__Reach lan = ORLOP__REACH__INIT;
    Orlop__Inventory inventory = ORLOP__INVENTORY__INIT;
    struct node *n;
    assert_int_equal(deploy(f, 0, 0).code, 0);
    f->state.rules = RULES_LARGER_LIMITS - 1;
    tenancy_expect(set_pool(f, "10.64.0.0/11"), -EBUSY, "while networks exist");
    f->state.rules = RULES_LARGER_LIMITS;

    assert_int_equal(state__add_node(&f->state, "n1", &n), 0);
    assert_int_equal(state__set_node_inventory(n, &inventory), 0);
    tenancy_expect(set_pool(f, "10.64.0.0/11"), -EBUSY, "n1 runs an older release");

    lan.subnet = 0x0a700000;
    lan.prefix_len = 24;
    inventory.rules = RULES_LARGER_LIMITS;
    inventory.reaches = (Orlop__Reach *[]){&lan};
    inventory.n_reaches = 1;
    assert_int_equal(state__set_node_inventory(n, &inventory), 0);
    tenancy_expect(set_pool(f, "10.64.0.0/10"), -EADDRINUSE, "n1 reaches 10.112.0.0/24");
    assert_int_equal(set_pool(f, "10.64.0.0/11").code, 0);
}

static void test_routes(void **state) {
    enum { EACH = 25 };
    struct fixture *f = *state;
    size_t n = 0;
    f->state.rules = RULES_LARGER_LIMITS - 1;
    while (n < ROUTES_MAX_BEFORE / EACH) assert_int_equal(deploy(f, n++, EACH).code, 0);
    tenancy_expect(deploy(f, n, 1), -ENOSPC, "at most 1000 routes");
    f->state.rules = RULES_LARGER_LIMITS;
    while (n < ROUTES_MAX / EACH) assert_int_equal(deploy(f, n++, EACH).code, 0);
    tenancy_expect(deploy(f, n, 1), -ENOSPC, "at most 4000 routes");

    sched.state = f->state;
    ingress_feature.cluster_problems(&sched, &sink);
    assert_string_equal(take_warnings(), "routes: the cluster has 4000 of at most 4000 routes;");
}

static void test_the_inventory_does_not_search_all_apps_for_each_volume(void **state) {
    struct fixture *f = *state;
    auto_data_list struct data_list all = {0};
    char name[NAME_BYTES];
    for (size_t i = 0; i < APPS; i++) {
        assert_int_equal(deploy(f, i, 0).code, 0);
        const struct task *t = tenancy_run_task(f, numbered("a", i, name), 1);
        assert_int_equal(locality_record_task(&f->state, t), 0);
    }
    searches_of_all_apps = 0;
    assert_int_equal(data_list(&f->state, (struct data_filter){0}, &all), 0);
    assert_int_equal(searches_of_all_apps, 0);
    assert_int_equal(all.n, APPS);
    for (size_t i = 0; i < all.n; i++) assert_string_equal(all.v[i]->app, all.v[i]->name);
}

/* --- secrets ---------------------------------------------------------------------------------- */

static struct err add_secret(struct fixture *f, size_t n, const char *label) {
    char name[NAME_BYTES];
    Orlop__KeyValue pair = ORLOP__KEY_VALUE__INIT, *labels[] = {&pair};
    Orlop__StoredContent content = ORLOP__STORED_CONTENT__INIT;
    Orlop__ContentCreateRequest r = ORLOP__CONTENT_CREATE_REQUEST__INIT;
    pair.key = "note";
    pair.value = label;
    content.name = numbered("s", n, name);
    content.data = (ProtobufCBinaryData){1, (uint8_t *) "x"};
    content.labels = labels;
    content.n_labels = 1;
    r.content = &content;
    return tenancy_apply_unasked(f, ORLOP__ENTRY__WHAT_CONTENT_CREATE, &r);
}

static void test_secrets(void **state) {
    const Orlop__ContentListRequest q = ORLOP__CONTENT_LIST_REQUEST__INIT;
    struct fixture *f = *state;
    char app[NAME_BYTES], secret[NAME_BYTES];
    size_t n = 0;
    f->state.rules = RULES_LARGER_LIMITS - 1;
    while (n < 1000) assert_int_equal(add_secret(f, n++, "").code, 0);
    assert_int_equal(add_secret(f, n, "").code, -ENOSPC);
    f->state.rules = RULES_LARGER_LIMITS;
    while (n < SECRET_STORE_ITEMS_MAX) assert_int_equal(add_secret(f, n++, "").code, 0);
    assert_int_equal(add_secret(f, n, "").code, -ENOSPC);
    assert_string_equal(
        warnings_of_state(f),
        "secrets: the cluster has 10000 of at most 10000 external secrets and configs;");

    for (size_t i = 0; i < APPS; i++) { /* five apps share each secret */
        Orlop__Content external = ORLOP__CONTENT__INIT;
        struct shop s;
        tenancy_shop_init(&s, "");
        tenancy_call_it(&s, numbered("a", i, app), app, app);
        external.name = external.external = numbered("s", i / 5, secret);
        s.app.secrets = (Orlop__Content *[]){&external};
        s.app.n_secrets = 1;
        assert_int_equal(tenancy_up(f, &s).code, 0);
    }
    const Orlop__ContentListAnswer *m = call(f, api__content_list, &q.base);
    assert_true(m->n_contents == SECRET_STORE_ITEMS_MAX && !m->omitted);
    assert_true(m->contents[1]->n_apps == 5 && m->contents[APPS]->n_apps == 0);
    assert_string_equal(m->contents[1]->apps[0], "a5");
    assert_string_equal(m->contents[1]->apps[4], "a9");
    expect_round_trip(f);
}

static void test_a_list_that_is_too_large_counts_what_it_omits(void **state) {
    const Orlop__ContentListRequest q = ORLOP__CONTENT_LIST_REQUEST__INIT;
    static char label[60000];
    memset(label, 'x', sizeof label - 1);
    for (size_t i = 0; i < 200; i++) assert_int_equal(add_secret(*state, i, label).code, 0);
    const Orlop__ContentListAnswer *m = call(*state, api__content_list, &q.base);
    assert_in_range(m->omitted, 1, 100);
    assert_int_equal(m->n_contents + m->omitted, 200);
}

/* --- sources ---------------------------------------------------------------------------------- */

static struct err add_source(struct fixture *f, size_t n) {
    char name[NAME_BYTES];
    Orlop__SourceSettings settings = ORLOP__SOURCE_SETTINGS__INIT;
    Orlop__SourceCredentials credentials = ORLOP__SOURCE_CREDENTIALS__INIT;
    Orlop__SourceAddRequest r = ORLOP__SOURCE_ADD_REQUEST__INIT;
    settings.app = numbered("a", n, name);
    settings.url = "https://git.test/app.git";
    r.settings = &settings;
    r.credentials = &credentials;
    return tenancy_apply_unasked(f, ORLOP__ENTRY__WHAT_SOURCE_ADD, &r);
}

/* Deploys a0 often enough to replace all its runs, each with a full log. Returns how many logs are left. */
static size_t count_logs_after_many_runs(struct fixture *f) {
    static char log[SOURCE_LOG_MAX + 1];
    Orlop__Commit commit = ORLOP__COMMIT__INIT;
    Orlop__SourceRun run = ORLOP__SOURCE_RUN__INIT;
    Orlop__SourceProgress progress = ORLOP__SOURCE_PROGRESS__INIT;
    Orlop__Entry e = ORLOP__ENTRY__INIT;
    run.commit = &commit;
    run.result = "deployed";
    run.log = memset(log, 'x', SOURCE_LOG_MAX);
    progress.app = "a0";
    progress.changed_idx = sources_find(&f->state, "a0")->changed_idx;
    progress.run = &run;
    e.what_case = ORLOP__ENTRY__WHAT_SOURCE_PROGRESS;
    e.source_progress = &progress;
    for (size_t i = 0; i < SOURCE_RUNS_MAX; i++) assert_int_equal(tenancy_apply_one(f, &e).code, 0);

    const Orlop__StoredSource *m = sources_find(&f->state, "a0");
    size_t n = 0;
    assert_int_equal(m->n_runs, SOURCE_RUNS_MAX);
    while (n < m->n_runs && str_eq(m->runs[n]->log, log)) n++;
    return n;
}

static void test_sources(void **state) {
    struct fixture *f = *state;
    size_t n = 0;
    f->state.rules = RULES_LARGER_LIMITS - 1;
    while (n < SOURCES_MAX_BEFORE) assert_int_equal(add_source(f, n++).code, 0);
    tenancy_expect(add_source(f, n), -ENOSPC, "at most 256 sources");
    f->state.rules = RULES_LARGER_LIMITS;
    assert_int_equal(count_logs_after_many_runs(f), SOURCE_RUNS_MAX);

    while (n < SOURCES_MAX) assert_int_equal(add_source(f, n++).code, 0);
    tenancy_expect(add_source(f, n), -ENOSPC, "at most 2048 sources");
    assert_int_equal(count_logs_after_many_runs(f), 1);
    memset(f->state.source_seed, 1, sizeof f->state.source_seed);
    expect_round_trip(f);
}

/* --- snapshots -------------------------------------------------------------------------------- */

/* Snapshot N of APP, from a schedule. It replaces snapshot EXPIRED, unless that is 0. */
static struct err add_snapshot(struct fixture *f, const char *tenant, const char *app, size_t n,
                               uint64_t expired) {
    char name[NAME_BYTES], full[TENANT_FULL_MAX], tree[SNAPS_DIGEST_MAX];
    Orlop__SnapPlace place = ORLOP__SNAP_PLACE__INIT;
    Orlop__SnapPart part = ORLOP__SNAP_PART__INIT, *parts[] = {&part};
    Orlop__Snap m = ORLOP__SNAP__INIT;
    Orlop__EntrySnapAdd add = ORLOP__ENTRY_SNAP_ADD__INIT;
    Orlop__Entry e = ORLOP__ENTRY__INIT;
    struct shop s;
    tenancy_shop_init(&s, tenant);
    s.app.name = app;
    tenant_full(tenant, app, full);
    snprintf(tree, sizeof tree, "%064zx", n);
    place.kind = ORLOP__SNAP_PLACE__KIND__VOLUME;
    place.volume = m.app = full;
    part.place = &place;
    part.tree = tree;
    part.bytes = 100;
    part.nodes = (const char *[]){part.node = "node"};
    part.n_nodes = 1;
    m.id = n;
    m.name = numbered("an-app-with-a-long-name-20270101-", n, name);
    m.schedule = "@hourly";
    m.moment_unix_ms = 1700000000000;
    m.parts = parts;
    m.n_parts = 1;
    add.snap = &m;
    add.manifest = &s.app;
    add.expired_ids = &expired;
    add.n_expired_ids = expired != 0;
    e.what_case = ORLOP__ENTRY__WHAT_SNAP_ADD;
    e.snap_add = &add;
    return tenancy_apply_one(f, &e);
}

static int add_snapshot_in_turn(struct fixture *f, size_t n, uint64_t expired) {
    char app[NAME_BYTES];
    return add_snapshot(f, "", numbered("a", n % APPS, app), n, expired).code;
}

static void test_snapshots(void **state) {
    const Orlop__SnapListRequest q = ORLOP__SNAP_LIST_REQUEST__INIT;
    struct fixture *f = *state;
    const Orlop__Snap *m;
    size_t n = 0;
    assert_int_equal(tenancy_set(f, tenancy_tenant("acme"), true).code, 0);
    assert_int_equal(add_snapshot(f, "acme", "shop", ++n, 0).code, 0);
    f->state.rules = RULES_LARGER_LIMITS - 1;
    while (n < SNAPS_MAX_BEFORE) assert_int_equal(add_snapshot_in_turn(f, ++n, 0), 0);
    assert_int_equal(add_snapshot_in_turn(f, n + 1, 0), -ENOSPC);
    f->state.rules = RULES_LARGER_LIMITS;
    while (n < SNAPS_MAX) assert_int_equal(add_snapshot_in_turn(f, ++n, 0), 0);
    assert_int_equal(add_snapshot_in_turn(f, n + 1, 0), -ENOSPC);

    /* A schedule continues at the limit, and an app's snapshots stay in order. */
    assert_int_equal(add_snapshot_in_turn(f, 33007, 7), 0);
    uint64_t expected = 7;
    for (size_t i = 0; (m = snaps_next_of_app(&f->state, "a7", &i));)
        assert_int_equal(m->id, expected += APPS);
    assert_int_equal(expected, 33007);

    const struct snaps_uses u = snaps_sum_usage(&f->state, "acme@");
    assert_true(u.all.snaps == SNAPS_MAX && u.all.file_bytes == 100 * SNAPS_MAX);
    assert_true(u.own.snaps == 1 && u.tenants.snaps == 1 && u.own.file_bytes == 100);
    const Orlop__SnapListAnswer *list = call(f, api__snapshot_list, &q.base);
    assert_true(list->n_snapshots == SNAPS_MAX - 1 && !list->omitted);
    expect_round_trip(f);
}

static void test_only_requested_snapshots_hold_their_manifest(void **state) {
    struct fixture *f = *state;
    assert_int_equal(add_snapshot(f, "", "shop", 1, 0).code, 0);
    Orlop__Snap automatic = *snaps_next(&f->state, &(size_t){0});
    char requested[NAME_BYTES];
    snprintf(requested, sizeof requested, "%s", automatic.name);
    automatic.name = "removed";
    automatic.of_removal = true;
    assert_int_equal(snaps__set(&f->state, &automatic), 0);
    assert_int_equal(snaps__set(&f->state, &automatic), 0);
    assert_non_null(snaps_next_requested_manifest(&f->state, &(size_t){0}));

    assert_int_equal(snaps__delete(&f->state, requested), 0);
    assert_null(snaps_next_requested_manifest(&f->state, &(size_t){0}));
    assert_non_null(snaps_next_in(&f->state, SNAPS_AUTOMATIC, &(size_t){0}));
    assert_int_equal(snaps__delete(&f->state, "removed"), 0);
    assert_null(snaps_next_in(&f->state, SNAPS_AUTOMATIC, &(size_t){0}));
    assert_int_equal(snaps_sum_usage(&f->state, "").all.state_bytes, 0);
}

int main(void) {
#define TEST(f) cmocka_unit_test_setup_teardown(f, tenancy_setup, tenancy_teardown)
    const struct CMUnitTest tests[] = {
        TEST(test_a_warning_begins_at_80_percent_of_the_limit_or_of_the_tenants_share),
        TEST(test_each_limit_of_a_node_is_a_problem_of_its_own),
        TEST(test_the_network_pool_grows_around_the_virtual_ips),
        TEST(test_the_network_pool_does_not_grow_over_a_nodes_route),
        TEST(test_routes),
        TEST(test_the_inventory_does_not_search_all_apps_for_each_volume),
        TEST(test_secrets),
        TEST(test_a_list_that_is_too_large_counts_what_it_omits),
        TEST(test_sources),
        TEST(test_snapshots),
        TEST(test_only_requested_snapshots_hold_their_manifest),
    };
    const int failed = cmocka_run_group_tests(tests, NULL, NULL);
    arena_fini(&responses);
    return failed;
}
