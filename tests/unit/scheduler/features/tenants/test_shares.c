// SPDX-License-Identifier: Apache-2.0
/* Tenants leave room to others: in the store, the answers, the events and the loop's time. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/bus/bus.h"
#include "proto/validate/check.h"
#include "scheduler/core/events.h"
#include "scheduler/features/tenants/state/quota_counts.h"
#include "scheduler/features/tenants/state/tenants.h"
#include "scheduler/plan/predict.h"
#include "scheduler/session/view.h"
#include "scheduler/state/data/locality.h"
#include "scheduler/state/data/volname.h"
#include "scheduler/state/quota_nodes.h"
#include "scheduler/state/shares.h"
#include "scheduler/state/tables.h"
#include "tenancy.h"

static struct err make_secret(struct fixture *f, const char *tenant_name, int number, size_t len) {
    static uint8_t data[CHECK_CONTENT_BYTES];
    Orlop__StoredContent c = ORLOP__STORED_CONTENT__INIT;
    Orlop__ContentCreateRequest r = ORLOP__CONTENT_CREATE_REQUEST__INIT;
    Orlop__Entry e = ORLOP__ENTRY__INIT;
    char name[16];
    snprintf(name, sizeof name, "s%d", number);
    r.request = tenancy_request(f);
    r.tenant = tenant_name;
    r.content = &c;
    c.name = name;
    c.data = (ProtobufCBinaryData){len, data};
    e.what_case = ORLOP__ENTRY__WHAT_CONTENT_CREATE;
    e.content_create = &r;
    return tenancy_apply_one(f, &e);
}

/* Whatever tenants store, one leaves room to the next, and all of them to the administrators. */
static void test_a_tenant_has_its_share_of_the_store(void **state) {
    struct fixture *f = *state;
    enum { LEN = CHECK_CONTENT_BYTES, EACH = 4 };
    char who[32][4];
    int refused = 0;
    for (size_t i = 0; i < array_len(who); i++) {
        snprintf(who[i], sizeof who[i], "t%zu", i);
        assert_int_equal(tenancy_set(f, tenancy_tenant(who[i]), true).code, 0);
        for (int k = 0; k < EACH && !refused; k++) refused = make_secret(f, who[i], k, LEN).code;
        struct err why = make_secret(f, who[i], EACH, LEN);
        assert_true(refused || why.code == -EDQUOT);
        if (!i)
            assert_string_equal(why.text,
                                "the secrets and configs of a tenant have at most 2048 KiB: "
                                "these would have 2500, and 2000 are in use");
    }
    assert_int_equal(refused, -ENOSPC);
    for (int k = 0; k < 8; k++) assert_int_equal(make_secret(f, "", k, LEN).code, 0);
}

static void test_a_tenant_that_is_gone_leaves_no_secret(void **state) {
    assert_int_equal(make_secret(*state, "gone", 1, 1).code, -ENOENT);
}

static void note(struct events *e, const char *whose) {
    struct change c = {.kind = CHANGE_TENANT_LIMIT, .tenant = whose, .text = "x"};
    events_note(e, &c);
}

static size_t count_events(const struct events *e, const char *app) {
    size_t n = 0;
    Orlop__Event ev;
    for (uint64_t at = 0; events_get(e, &at, &ev); at++) n += str_eq(ev.app, app);
    return n;
}

/* Whoever is loud pushes out his own. */
static void test_a_tenant_has_its_share_of_events(void **) {
    struct events *e;
    uint64_t newest;
    Orlop__Event ev;
    assert_int_equal(events_new(&e), 0);
    note(e, "quiet");
    for (int i = 0; i < 10; i++) note(e, NULL);
    for (int i = 0; i < 3 * EVENTS_MAX; i++) note(e, "loud");
    assert_int_equal(count_events(e, "quiet@"), 1);
    assert_int_equal(count_events(e, ""), 10);
    newest = events_next(e) - 1;
    assert_true(events_get(e, &newest, &ev));
    assert_int_equal(newest, events_next(e) - 1);
    for (int i = 0; i < EVENTS_MAX; i++) note(e, NULL); /* those of no tenant, as ever */
    assert_int_equal(count_events(e, ""), EVENTS_MAX);
    const struct change again = {.kind = CHANGE_TENANT_LIMIT, .tenant = "far", .text = "on n1"};
    for (int i = 0; i < 10; i++) events_repeat(e, &again);
    assert_int_equal(count_events(e, ""), EVENTS_MAX - 1);
    assert_string_equal(events_limit(e, "far@", 0), again.text);
    for (int i = 0; i < 3 * EVENTS_MAX; i++) note(e, "loud");
    assert_int_equal(count_events(e, "loud@"), shares_one(EVENTS_MAX));
    events_free(e);
}

static void test_a_plain_node_has_half_of_the_events(void **state) {
    static struct state s = {.n_members = 1, .members = {{.node = "first"}}};
    const struct node n = {.number = 2, .name = "plain", .state = &s};
    struct events *e;
    (void) state;
    assert_int_equal(events_new(&e), 0);
    for (int i = 0; i < EVENTS_MAX; i++) note(e, NULL);
    note(e, "quiet");
    for (int i = 0; i < 2 * EVENTS_MAX; i++)
        events_note(e, &(struct change){.kind = CHANGE_NODE_SYNCED, .node = &n});
    assert_int_equal(count_events(e, "quiet@"), 1);
    events_free(e);
}

/* N ports, from FIRST on. */
static void publish(struct shop *s, uint32_t first, size_t n) {
    static Orlop__Port ports[LIMIT_PORTS], *list[LIMIT_PORTS];
    for (uint32_t i = 0; i < n; i++) {
        *(list[i] = &ports[i]) = s->port;
        ports[i].published = ports[i].target = first + i;
    }
    s->web.ports = list;
    s->web.n_ports = n;
}

static void test_tenants_leave_ports_to_others(void **state) {
    enum { SHARE = LIMIT_PORTS / 8 };
    struct fixture *f = *state;
    struct shop s;
    char name[] = "a";
    for (uint32_t i = 0; i < 7; i++, name[0]++) {
        tenancy_open_shop(f, &s, name);
        publish(&s, 10000 + 1000 * i, SHARE + 1);
        tenancy_expect(tenancy_up(f, &s), -EDQUOT, "would have 513 published ports; at most 512");
        s.web.n_ports--;
        assert_int_equal(tenancy_up(f, &s).code, i < 6 ? 0 : -ENOSPC);
    }
    tenancy_shop_init(&s, "");
    publish(&s, 20000, LIMIT_PORTS / 4);
    assert_int_equal(tenancy_up(f, &s).code, 0);
}

static void test_shares_hold_for_changes_that_were_on_their_way_together(void **state) {
    struct fixture *f = *state;
    struct shop s;
    tenancy_open_shop(f, &s, "acme");
    Orlop__AppApplyRequest r = tenancy_up_of(&s);
    publish(&s, 10000, 300);
    assert_int_equal(tenancy_apply_unasked(f, ORLOP__ENTRY__WHAT_APP_APPLY, &r).code, 0);
    s.app.name = s.network.name = "second";
    publish(&s, 11000, 300);
    tenancy_expect(tenancy_apply_unasked(f, ORLOP__ENTRY__WHAT_APP_APPLY, &r), -EDQUOT,
                   "600 published ports");
    Orlop__Tenant t = tenancy_tenant("acme");
    t.ports = 600; /* an administrator may give it more */
    assert_int_equal(tenancy_set(f, t, false).code, 0);
    assert_int_equal(tenancy_apply_unasked(f, ORLOP__ENTRY__WHAT_APP_APPLY, &r).code, 0);

    static char dir[4000] = "/";
    memset(dir + 1, 'x', sizeof dir - 2);
    s.web.n_ports = 0;
    s.web.working_dir = dir;
    s.web.replicas = 5000;
    tenancy_expect(tenancy_apply_unasked(f, ORLOP__ENTRY__WHAT_APP_APPLY, &r), -EDQUOT,
                   "no room for it on the nodes");
    f->state.rules = RULES_SHARES_HOLD - 1; /* an older log has it */
    assert_int_equal(tenancy_apply_unasked(f, ORLOP__ENTRY__WHAT_APP_APPLY, &r).code, 0);
}

static void test_a_tenant_has_its_share_of_services(void **state) {
    static Orlop__Service all[CHECK_SERVICES_MAX], *list[CHECK_SERVICES_MAX];
    static char names[CHECK_SERVICES_MAX][8];
    struct fixture *f = *state;
    struct shop s;
    char app[] = "a";
    tenancy_open_shop(f, &s, "acme");
    s.web.n_networks = s.app.n_networks = 0;
    for (unsigned i = 0; i < CHECK_SERVICES_MAX; i++) {
        *(list[i] = &all[i]) = s.web;
        all[i].name = names[i];
        snprintf(names[i], sizeof names[i], "s%u", i);
    }
    s.app.name = app;
    s.app.services = list;
    s.app.n_services = QUOTA_TEMPLATES_MAX + 1;
    s.volume.name = "{{.Service.Name}}";
    tenancy_expect(tenancy_up(f, &s), -EDQUOT, "257 mounts of volumes with placeholders");
    s.volume.name = "data";
    s.app.n_services = CHECK_SERVICES_MAX;
    for (int i = 0; i < 4; i++, app[0]++) assert_int_equal(tenancy_up(f, &s).code, 0);
    tenancy_expect(tenancy_up(f, &s), -EDQUOT, "5000 services");
}

static void test_a_tenants_dry_run_has_an_end(void **state) {
    struct fixture *f = *state;
    struct shop s;
    struct state copy;
    struct err why = {0};
    Orlop__Entry e = ORLOP__ENTRY__INIT;
    tenancy_open_shop(f, &s, "acme");
    Orlop__AppApplyRequest r = tenancy_up_of(&s);
    r.request = tenancy_request(f);
    e.what_case = ORLOP__ENTRY__WHAT_APP_APPLY;
    e.app_apply = &r;
    s.web.replicas = LIMIT_REPLICAS;
    assert_int_equal(predict_write_on_copy(&f->state, f->state.now_ms, &e, &copy, &why), 0);
    assert_int_equal(predict_outcome(&copy, &e, "acme@shop", &why), -E2BIG);
    assert_non_null(strstr(why.text, "too large for a tenant's dry run"));
    state_fini(&copy);
}

static void keep_text(void *ctx, const struct change *c) {
    if (c->kind == CHANGE_APP_DELETED) snprintf(ctx, ERR_TEXT_MAX, "%s", c->text);
}

/* `up` and `down -v` of an app of TENANT with N volumes: PREFIX-1 and so on. */
static void remove_volumes(struct fixture *f, const char *tenant, const char *prefix, uint32_t n) {
    char name[64], app[TENANT_FULL_MAX];
    struct shop s;
    Orlop__AppRemoveRequest remove = ORLOP__APP_REMOVE_REQUEST__INIT;
    Orlop__EntryAppDelete gone = ORLOP__ENTRY_APP_DELETE__INIT;
    Orlop__Entry e = ORLOP__ENTRY__INIT;
    tenancy_shop_init(&s, tenant);
    s.volume.name = name;
    snprintf(name, sizeof name, "%s-{{.Task.Slot}}", prefix);
    s.web.replicas = n;
    assert_int_equal(tenancy_up(f, &s).code, 0);
    remove.app = gone.app = app;
    (void) tenant_full(tenant, "shop", app);
    remove.volumes = true;
    assert_int_equal(tenancy_ask(f, ORLOP__ENTRY__WHAT_APP_REMOVE, &remove).code, 0);
    e.what_case = ORLOP__ENTRY__WHAT_APP_DELETE;
    e.app_delete = &gone;
    assert_int_equal(tenancy_apply_one(f, &e).code, 0);
}

static size_t count_gone(const struct state *s, const char *of) {
    size_t n = 0;
    list_each (it, &s->volumes_gone) n += tenant_same(list_entry(it, struct tomb, link)->name, of);
    return n;
}

/* A node that is away hears of them when it is back. */
static void test_a_tenant_cancels_no_removal_of_others(void **state) {
    struct fixture *f = *state;
    struct state restored;
    char tenant[] = "a", prefix[] = "a", kept[ERR_TEXT_MAX] = "";
    assert_int_equal(tenancy_set(f, tenancy_tenant("quiet"), true).code, 0);
    remove_volumes(f, "", "data", 3);
    remove_volumes(f, "quiet", "data", 3);
    for (int i = 0; i < 5; i++, tenant[0]++) {
        assert_int_equal(tenancy_set(f, tenancy_tenant(tenant), true).code, 0);
        for (prefix[0] = 'a'; prefix[0] < (i < 3 ? 'd' : 'b'); prefix[0]++)
            remove_volumes(f, tenant, prefix, 100);
    }
    remove_volumes(f, "d", "more", 100);
    tenancy_expect_snapshot_opens(&f->state, &restored);
    assert_int_equal(count_gone(&restored, ""), 3);
    assert_int_equal(count_gone(&restored, "quiet@"), 3);
    assert_int_equal(restored.n_volumes_gone, 3 + STATE_TENANTS_VOLUMES_GONE_MAX);
    state_fini(&restored);

    /* Nor its own, by names that were never made: what no node is told to remove goes on counting. */
    assert_int_equal(locality_record_volume_node(&f->state, "a@real-999", "node", 0), 0);
    state_observe(&f->state, keep_text, kept);
    remove_volumes(f, "a", "real", 999);
    assert_non_null(locality_node(&f->state, "a@real-999"));
    assert_non_null(strstr(kept, "run `orlop down -v` again"));
}

static size_t asked;
typeof(volname_user) __real_volname_user, __wrap_volname_user;

const struct app *__wrap_volname_user(const struct state *s, const char *volume,
                                      const struct app *but) {
    asked++;
    return __real_volname_user(s, volume, but);
}

/* `up` and `down -v` of S, which is acme's shop. Calls are counted from its end on. */
static void come_and_go(struct fixture *f, struct shop *s) {
    Orlop__AppRemoveRequest remove = ORLOP__APP_REMOVE_REQUEST__INIT;
    Orlop__EntryAppDelete gone = ORLOP__ENTRY_APP_DELETE__INIT;
    Orlop__Entry e = ORLOP__ENTRY__INIT;
    assert_string_equal(tenancy_up(f, s).text, "");
    remove.app = gone.app = "acme@shop";
    remove.volumes = true;
    assert_int_equal(tenancy_ask(f, ORLOP__ENTRY__WHAT_APP_REMOVE, &remove).code, 0);
    e.what_case = ORLOP__ENTRY__WHAT_APP_DELETE;
    e.app_delete = &gone;
    asked = 0;
    assert_int_equal(tenancy_apply_one(f, &e).code, 0);
}

static void test_a_volume_is_removed_once_for_all_its_replicas(void **state) {
    struct fixture *f = *state;
    struct shop s;
    struct node *n;
    tenancy_open_shop(f, &s, "acme");
    s.volume.name = "{{.Service.Name}}";
    s.web.replicas = 2000;
    come_and_go(f, &s);
    assert_int_equal(asked, 1);

    /* Most numbers are no node's. A global service has copies, also when it has no replicas any more. */
    assert_int_equal(state__add_node(&f->state, "last", &n), 0);
    assert_int_equal(state__set_node_inventory(n, NULL), 0);
    assert_int_equal(state__set_node_number(n, 15000), 0);
    s.volume.name = "data-{{.Task.Slot}}";
    s.web.mode = ORLOP__SERVICE__MODE__GLOBAL;
    for (s.web.replicas = 0; s.web.replicas < 2; s.web.replicas++) {
        assert_int_equal(locality_record_volume_node(&f->state, "acme@data-15000/last", "last", 0),
                         0);
        come_and_go(f, &s);
        assert_int_equal(asked, 1);
        assert_null(locality_node(&f->state, "acme@data-15000/last"));
    }
}

static void test_volumes_that_are_kept_are_not_all_asked_for(void **state) {
    struct fixture *f = *state;
    struct shop s;
    tenancy_open_shop(f, &s, "acme");
    tenancy_call_it(&s, "other", "other_default", "data-{{.Task.Slot}}");
    assert_string_equal(tenancy_up(f, &s).text, "");
    tenancy_call_it(&s, "shop", "shop_default", s.volume.name);
    s.web.replicas = 2000;
    come_and_go(f, &s);
    assert_int_equal(asked, CHECK_TENANT_VOLUMES);
}

static void note_change(void *ctx, const struct change *c) {
    events_note(ctx, c);
}

static void test_events_of_a_tenants_networks_are_its_own(void **state) {
    struct fixture *f = *state;
    struct shop s;
    struct events *e;
    Orlop__NetworkCreateRequest create = ORLOP__NETWORK_CREATE_REQUEST__INIT;
    Orlop__NetworkRemoveRequest remove = ORLOP__NETWORK_REMOVE_REQUEST__INIT;
    tenancy_open_shop(f, &s, "acme");
    assert_int_equal(events_new(&e), 0);
    state_observe(&f->state, note_change, e);
    create.tenant = remove.tenant = "acme";
    create.network = &s.network;
    remove.name = s.network.name;
    assert_int_equal(tenancy_ask(f, ORLOP__ENTRY__WHAT_NETWORK_CREATE, &create).code, 0);
    assert_int_equal(tenancy_ask(f, ORLOP__ENTRY__WHAT_NETWORK_REMOVE, &remove).code, 0);
    assert_int_equal(count_events(e, "acme@"), 2);
    events_free(e);
}

/* A write of the client NUMBER, which is refused when it is applied. */
static void write_as(struct fixture *f, uint32_t number, const char *app) {
    memcpy(f->client + 4, &number, sizeof number);
    assert_int_equal(tenancy_scale(f, app, 1).code, -ENOENT);
}

/* What a client that is forgotten repeats is done twice. */
static void test_a_tenant_pushes_out_no_clients_of_others(void **state) {
    struct fixture *f = *state;
    uint8_t admins[16], quiet[16];
    uint32_t n = 0;
    write_as(f, n++, "shop");
    memcpy(admins, f->client, sizeof admins);
    write_as(f, n++, "quiet@shop");
    memcpy(quiet, f->client, sizeof quiet);
    while (n < STATE_CLIENTS_MAX) write_as(f, n++, "loud@shop");
    struct fixture later = *f;
    tenancy_expect_snapshot_opens(&f->state, &later.state);
    for (int i = 0; i < 10; i++) write_as(&later, n++, "loud@shop");
    assert_non_null(state_client(&later.state, quiet));
    for (int i = 0; i < 10; i++) write_as(&later, n++, "third@shop");
    assert_non_null(state_client(&later.state, quiet));
    assert_non_null(state_client(&later.state, admins));
    assert_int_equal(map_len(&later.state.clients), STATE_CLIENTS_MAX);
    state_fini(&later.state);
}

/* As if the client NUMBER had been answered at length. */
static const struct client *answered(struct fixture *f, uint32_t number, const char *app) {
    write_as(f, number, app);
    struct client *c = list_entry(f->state.clients_by_age.prev, struct client, age);
    c->error = 0;
    c->answer = mem_zalloc(c->answer_len = 48 << 10);
    return c;
}

static void test_a_tenant_has_its_share_of_answers(void **state) {
    struct fixture *f = *state;
    struct shop s;
    Orlop__AppLifeRequest r = ORLOP__APP_LIFE_REQUEST__INIT;
    const struct client *admins = answered(f, 1, "none"), *quiet = answered(f, 2, "quiet@none");
    const struct client *oldest = answered(f, 3, "acme@none"), *newest = NULL;
    for (uint32_t n = 4; n < 50; n++) newest = answered(f, n, "acme@none");
    write_as(f, 0, "acme@none");
    tenancy_open_shop(f, &s, "acme");
    s.web.replicas = 100;
    assert_int_equal(tenancy_up(f, &s).code, 0);
    for (uint32_t slot = 1; slot <= s.web.replicas; slot++) tenancy_run_task(f, "acme@shop", slot);
    r.app = "acme@shop";
    r.verb = ORLOP__LIFE_VERB__LIFE_STOP;
    tenancy_expect(tenancy_ask(f, ORLOP__ENTRY__WHAT_APP_LIFE, &r), 0, "");
    assert_null(oldest->answer);
    assert_int_equal(oldest->error, -ESTALE);
    assert_non_null(strstr(oldest->error_text, "was applied"));
    assert_true(admins->answer && quiet->answer && newest->answer);
    assert_non_null(state_client(&f->state, f->client)->answer);
}

/* If S is taken, the node of its container takes what it is told, within the memory that was counted. */
static int offer(struct fixture *f, struct shop *s) {
    struct view_sent sent = {0};
    struct view_shared shared = {0};
    struct list parts;
    struct arena a;
    bool any;
    int e = tenancy_up(f, s).code;
    if (e < 0) return e;
    const struct task *t = tenancy_run_task(f, "acme@shop", 1);
    const struct view_request r = {
        .s = &f->state, .node = t->node, .full = true, .sent = &sent, .shared = &shared};
    list_init(&parts);
    arena_init(&a, SIZE_MAX / 2);
    assert_int_equal(view_build(&r, &parts, &any), 0);
    list_each_entry (const struct view_part, p, &parts, link) {
        assert_in_range(p->len, 0, BUS_FRAME_MAX);
        assert_non_null(arena_unpack(&a, &orlop__agent_down__descriptor, p->data, p->len));
    }
    assert_in_range(a.used, 0, 5 * t->node->told_bytes);
    arena_fini(&a);
    view_free_parts(&parts);
    view_sent_fini(&sent);
    view_shared_fini(&shared);
    return 0;
}

/* The one container of acme has its volume N times. */
static void mount_often(struct fixture *f, struct shop *s, size_t n) {
    static Orlop__Mount mounts[LIMIT_SERVICE_MOUNTS], *list[LIMIT_SERVICE_MOUNTS];
    static char targets[LIMIT_SERVICE_MOUNTS][24];
    assert_int_equal(tenancy_set(f, tenancy_tenant("acme"), true).code, 0);
    tenancy_shop_init(s, "acme");
    for (size_t i = 0; i < n; i++) {
        *(list[i] = &mounts[i]) = s->mount;
        mounts[i].target = targets[i];
        snprintf(targets[i], sizeof targets[i], "/v%zu", i);
    }
    s->web.mounts = list;
    s->web.n_mounts = n;
    s->web.replicas = 1;
}

static void test_a_task_fits_a_message_to_its_node(void **state) {
    enum { LARGE = 6 << 20, SMALL = 15 << 10 };
    static_assert(QUOTA_TASK_BYTES + CHECK_LOGINS_MAX * 3 * CHECK_LOGIN_BYTES <=
                      BUS_FRAME_MAX - 4 * VIEW_PART_BYTES,
                  "with logins, behind others");
    Orlop__KeyValue of_service = ORLOP__KEY_VALUE__INIT, of_volume = of_service;
    auto_free char *text = mem_zalloc(LARGE + 1);
    struct shop s;
    mount_often(*state, &s, LIMIT_SERVICE_MOUNTS);
    of_service.value = memset(text, 'x', LARGE);
    of_volume.value = text + LARGE - SMALL;
    s.web.labels = (Orlop__KeyValue *[]){&of_service};
    s.volume.labels = (Orlop__KeyValue *[]){&of_volume};
    s.web.n_labels = s.volume.n_labels = 1;
    assert_int_equal(offer(*state, &s), -EINVAL);
    s.web.n_labels = 0;
    assert_int_equal(offer(*state, &s), 0);
    s.web.n_labels = 1;
    assert_int_equal(tenancy_run_once(*state, &s, "once").code, -EINVAL);
}

static void test_a_task_counts_as_its_node_keeps_it(void **state) {
    static Orlop__KeyValue empty = ORLOP__KEY_VALUE__INIT, *labels[5000];
    struct shop s;
    mount_often(*state, &s, 8);
    for (size_t i = 0; i < array_len(labels); i++) labels[i] = &empty;
    s.volume.labels = labels;
    s.volume.n_labels = array_len(labels);
    assert_int_equal(offer(*state, &s), 0);
}

/* Proxies get routes whole, and no share counts them. */
static void test_a_tenant_sends_nodes_no_unknown_fields(void **state) {
    struct fixture *f = *state;
    Orlop__Route route = ORLOP__ROUTE__INIT;
    struct shop s;
    mount_often(f, &s, 1);
    route.base.unknown_fields = &(ProtobufCMessageUnknownField){.tag = 9999};
    route.base.n_unknown_fields = 1;
    s.web.routes = (Orlop__Route *[]){&route};
    s.web.n_routes = 1;
    assert_int_equal(tenants_enforce_isolation(&f->state, &s.app, NULL), 0);
    assert_int_equal(route.base.n_unknown_fields, 0);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_a_tenant_has_its_share_of_the_store, tenancy_setup,
                                        tenancy_teardown),
        cmocka_unit_test_setup_teardown(test_a_tenant_that_is_gone_leaves_no_secret, tenancy_setup,
                                        tenancy_teardown),
        cmocka_unit_test(test_a_tenant_has_its_share_of_events),
        cmocka_unit_test(test_a_plain_node_has_half_of_the_events),
        cmocka_unit_test_setup_teardown(test_tenants_leave_ports_to_others, tenancy_setup,
                                        tenancy_teardown),
        cmocka_unit_test_setup_teardown(
            test_shares_hold_for_changes_that_were_on_their_way_together, tenancy_setup,
            tenancy_teardown),
        cmocka_unit_test_setup_teardown(test_a_tenant_has_its_share_of_services, tenancy_setup,
                                        tenancy_teardown),
        cmocka_unit_test_setup_teardown(test_a_tenants_dry_run_has_an_end, tenancy_setup,
                                        tenancy_teardown),
        cmocka_unit_test_setup_teardown(test_a_tenant_cancels_no_removal_of_others, tenancy_setup,
                                        tenancy_teardown),
        cmocka_unit_test_setup_teardown(test_a_volume_is_removed_once_for_all_its_replicas,
                                        tenancy_setup, tenancy_teardown),
        cmocka_unit_test_setup_teardown(test_volumes_that_are_kept_are_not_all_asked_for,
                                        tenancy_setup, tenancy_teardown),
        cmocka_unit_test_setup_teardown(test_events_of_a_tenants_networks_are_its_own,
                                        tenancy_setup, tenancy_teardown),
        cmocka_unit_test_setup_teardown(test_a_tenant_pushes_out_no_clients_of_others,
                                        tenancy_setup, tenancy_teardown),
        cmocka_unit_test_setup_teardown(test_a_tenant_has_its_share_of_answers, tenancy_setup,
                                        tenancy_teardown),
        cmocka_unit_test_setup_teardown(test_a_task_fits_a_message_to_its_node, tenancy_setup,
                                        tenancy_teardown),
        cmocka_unit_test_setup_teardown(test_a_task_counts_as_its_node_keeps_it, tenancy_setup,
                                        tenancy_teardown),
        cmocka_unit_test_setup_teardown(test_a_tenant_sends_nodes_no_unknown_fields, tenancy_setup,
                                        tenancy_teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
