// SPDX-License-Identifier: Apache-2.0
/* What a tenant can send that no `orlop` would: the state stays whole and readable, and others are not held up. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "bus.pb-c.h"
#include "crafted_rig.h"
#include "proto/base/mem.h"
#include "scheduler/api/socket.h"
#include "scheduler/features/images/state/image_holders.h"
#include "scheduler/plan/plan.h"
#include "scheduler/plan/predict.h"
#include "scheduler/session/view.h"
#include "scheduler/state/network/net.h"
#include "scheduler/state/persist/state_codec.h"
#include "scheduler/state/rules.h"
#include "scheduler/state/tables.h"
#include "tests/lib/made.h"

static int read_snapshot(const uint8_t *data, size_t len) {
    struct state copy;
    state_init(&copy);
    int r = state_decode(&copy, data, len, &(struct err){0});
    state_fini(&copy);
    return r;
}

static void assert_restores(const struct state *s) {
    auto_free uint8_t *data = NULL;
    size_t len;
    assert_int_equal(state_encode(s, &data, &len), 0);
    assert_int_equal(read_snapshot(data, len), 0);
}

static void test_a_character_that_is_cut_spoils_no_snapshot(void **state) {
    struct fixture *f = *state;
    struct shop s;
    struct arena a;
    char why[400];
    auto_free uint8_t *data = NULL;
    size_t len;
    tenancy_shop_init(&s, "acme");
    assert_int_equal(tenancy_up(f, &s).code, 0);
    tenancy_run_task(f, "acme@shop", 1);
    s.web.image = "image:2";
    snprintf(why, sizeof why, "%298s!\xc3\xa9", ""); /* 300 bytes of it are kept */
    fail_update(f, &s, why);
    assert_int_equal(state_encode(&f->state, &data, &len), 0);
    arena_init(&a, 1 << 20);
    assert_non_null(arena_unpack(&a, &orlop__snapshot__descriptor, data, len));
    arena_fini(&a);

    uint8_t *cut = memmem(data, len, "  !?", 4);
    assert_non_null(cut);
    cut[3] = 0xc3; /* as an older release has written it */
    assert_int_equal(read_snapshot(data, len), 0);
}

/* A tenant may run the images that its apps have, and is asked for its right to those alone that are run or mounted. */
static void test_a_digest_beside_a_volume_gives_no_image(void **state) {
    struct fixture *f = *state;
    struct shop s;
    struct map images = {0};
    Orlop__AppApplyRequest r = ORLOP__APP_APPLY_REQUEST__INIT;
    Orlop__Entry e = ORLOP__ENTRY__INIT;
    tenancy_shop_init(&s, "acme");
    s.mount.image_digest = "sha256:anothers";
    assert_non_null(strstr(tenancy_up(f, &s).text, "mount /data has an image digest"));
    r.request = tenancy_request(f); /* an older release has let it into the log */
    r.app = &s.app;
    e.what_case = ORLOP__ENTRY__WHAT_APP_APPLY;
    e.app_apply = &r;
    assert_int_equal(tenancy_apply_one(f, &e).code, 0);
    assert_int_equal(image_holders_visit(&f->state, HOLDERS_ALL, image_holders_add_digest, &images),
                     0);
    assert_null(map_get(&images, s.mount.image_digest));
    map_fini(&images);
}

/* --- one-offs -------------------------------------------------------------------------------- */

static void make_oneoff(struct shop *s, Orlop__OneOff *of) {
    orlop__one_off__init(of);
    of->service = "web";
    s->web.name = s->web.container_name = "once";
    s->web.replicas = 1;
    s->web.oneoff = of;
}

static struct err run(struct fixture *f, struct shop *s) {
    Orlop__AppRunRequest r = ORLOP__APP_RUN_REQUEST__INIT;
    r.request = tenancy_request(f);
    r.app = &s->app;
    r.service = "acme@once";
    return ask(f, ORLOP__ENTRY__WHAT_APP_RUN, &r);
}

static void test_a_oneoff_is_one_container_of_a_service(void **state) {
    struct fixture *f = *state;
    struct shop s;
    Orlop__OneOff of;
    tenancy_shop_init(&s, "acme");
    assert_int_equal(tenancy_up(f, &s).code, 0);
    make_oneoff(&s, &of);
    s.web.mode = ORLOP__SERVICE__MODE__GLOBAL;
    assert_string_equal(run(f, &s).text, "a one-off container must use replicated mode");
    s.web.mode = ORLOP__SERVICE__MODE__REPLICATED;
    s.volume.name = "of-{{.Service.Name}}";
    of.service = "caf\xc3\xa9/node";
    assert_int_equal(run(f, &s).code, -EINVAL);
    of.service = "web";
    assert_int_equal(run(f, &s).code, 0);
}

static void remove_app(struct fixture *f, const char *app) {
    Orlop__AppRemoveRequest r = ORLOP__APP_REMOVE_REQUEST__INIT;
    r.request = tenancy_request(f);
    r.app = app;
    assert_string_equal(ask(f, ORLOP__ENTRY__WHAT_APP_REMOVE, &r).text, "");
}

static void delete_app(struct fixture *f, const char *app) {
    Orlop__EntryAppDelete e = ORLOP__ENTRY_APP_DELETE__INIT;
    e.app = app;
    assert_string_equal(ask(f, ORLOP__ENTRY__WHAT_APP_DELETE, &e).text, "");
}

/* The shop is being removed, and then a one-off of another app joins its network. */
static struct network *join_late(struct fixture *f) {
    struct shop s, other;
    Orlop__OneOff of;
    tenancy_shop_init(&s, "acme");
    tenancy_shop_init(&other, "acme");
    other.app.name = "other";
    other.network.name = "other_default";
    assert_int_equal(tenancy_up(f, &s).code, 0);
    assert_int_equal(tenancy_up(f, &other).code, 0);
    remove_app(f, "acme@shop");
    make_oneoff(&other, &of);
    other.network.name = "shop_default";
    assert_string_equal(run(f, &other).text, "");
    return state_network_named(&f->state, "acme", "shop_default");
}

static void test_a_network_that_is_joined_late_outlives_its_app(void **state) {
    struct fixture *f = *state;
    const struct network *n = join_late(f);
    delete_app(f, "acme@shop");
    assert_null(n->app);
    assert_string_equal(n->left_by, "shop");
    assert_restores(&f->state);
}

static void test_a_retired_one_goes_with_its_last_user(void **state) {
    struct fixture *f = *state;
    struct network *n = join_late(f);
    assert_int_equal(net_retire(&f->state, n), 0);
    delete_app(f, "acme@shop");
    assert_null(n->app);
    assert_restores(&f->state);
    remove_app(f, "acme@other");
    delete_app(f, "acme@other");
    assert_int_equal(f->state.networks.n, 0);
}

/* The network would point to the service after that is gone. */
static void test_a_change_in_place_gives_up_the_address_of_before(void **state) {
    struct fixture *f = *state;
    struct shop s;
    Orlop__AppApplyRequest r = ORLOP__APP_APPLY_REQUEST__INIT;
    tenancy_shop_init(&s, "acme");
    s.web.replicas = 1;
    s.network.subnet = "10.80.0.0/24";
    s.joined.ipv4_address = "10.80.0.10";
    assert_string_equal(tenancy_up(f, &s).text, "");
    struct task *t = tenancy_run_task(f, "acme@shop", 1);
    s.joined.ipv4_address = "10.80.0.11";
    fail_update(f, &s, "no room");
    t->status.state = ORLOP__TASK_STATE__SHUTDOWN; /* stopped */
    t->holds = false;
    t->service->n_resting += slots_add(&t->service->resting, 1);
    r.request = tenancy_request(f);
    r.app = &s.app;
    r.tenant = "acme";
    r.in_place = true;
    s.app.remove_ended = true; /* another revision, and the same service */
    assert_string_equal(ask(f, ORLOP__ENTRY__WHAT_APP_APPLY, &r).text, "");
    const struct network *n = state_network_named(&f->state, "acme", "shop_default");
    assert_null(index_get(&n->reserved, 0x0a50000a));
    assert_ptr_equal(index_get(&n->reserved, 0x0a50000b), t->service);
}

/* --- others' ports --------------------------------------------------------------------------- */

static void publish(struct shop *s, const char *tenant, const char *address) {
    tenancy_shop_init(s, tenant);
    s->web.replicas = 1;
    s->web.ports = s->ports;
    s->web.n_ports = 1;
    s->port.published = 8080;
    s->port.host_ip = address;
}

static void test_a_port_is_anothers_however_its_address_is_written(void **state) {
    static const struct {
        char *has, *wants;
        int code;
    } cases[] = {{"0.0.0.0", "192.0.2.1", -EADDRINUSE},
                 {"192.0.2.1", "0.0.0.0", -EADDRINUSE},
                 {"::", "2001:db8::1", -EADDRINUSE},
                 {"2001:db8::1", "2001:DB8:0::1", -EADDRINUSE},
                 {"192.0.2.1", "192.0.2.2", 0}};
    struct shop s;
    for (size_t i = 0; i < array_len(cases); i++) {
        publish(&s, "", cases[i].has);
        assert_string_equal(tenancy_up(*state, &s).text, "");
        publish(&s, "acme", cases[i].wants);
        assert_int_equal(tenancy_up(*state, &s).code, cases[i].code);
    }
}

/* As `docker create` does it. */
static struct err create(struct fixture *f, struct shop *s, bool start) {
    Orlop__AppApplyRequest r = ORLOP__APP_APPLY_REQUEST__INIT;
    r.request = tenancy_request(f);
    r.app = &s->app;
    r.tenant = s->app.tenant;
    r.create = s->app.ports_at_run = true;
    r.start = start;
    return ask(f, ORLOP__ENTRY__WHAT_APP_APPLY, &r);
}

static void test_strangers_take_no_turns_with_a_port(void **state) {
    struct fixture *f = *state;
    struct shop s, own;
    publish(&s, "", "");
    publish(&own, "acme", "");
    assert_string_equal(tenancy_up(f, &s).text, "");
    assert_int_equal(create(f, &own, true).code, -EADDRINUSE);
    own.port.published = s.port.published = 8081;
    assert_string_equal(create(f, &own, false).text, "");
    assert_int_equal(tenancy_up(f, &s).code, -EADDRINUSE);
    own.app.name = own.network.name = "next"; /* its own containers do */
    assert_string_equal(tenancy_up(f, &own).text, "");
    own.app.name = own.network.name = "third";
    assert_string_equal(create(f, &own, false).text, "");
}

static size_t ports_told(const struct node *n, const char *app) {
    struct view_sent sent = {0};
    struct view_shared shared = {0};
    const struct view_request r = {
        .s = n->state, .node = n, .full = true, .sent = &sent, .shared = &shared};
    struct list parts;
    struct arena a;
    size_t ports = 0;
    bool any;
    list_init(&parts);
    arena_init(&a, 1 << 20);
    assert_int_equal(view_build(&r, &parts, &any), 0);
    const struct view_part *p = list_entry(parts.next, struct view_part, link);
    const Orlop__AgentDown *m = arena_unpack(&a, &orlop__agent_down__descriptor, p->data, p->len);
    for (size_t i = 0; i < m->wanted->n_services; i++)
        if (strcmp(m->wanted->services[i]->app, app) == 0) ports += m->wanted->services[i]->n_ports;
    arena_fini(&a);
    view_free_parts(&parts);
    view_sent_fini(&sent);
    view_shared_fini(&shared);
    return ports;
}

static void test_a_port_of_a_node_is_for_who_was_placed_with_it(void **state) {
    struct fixture *f = *state;
    struct shop s, other;
    struct node *second;
    assert_int_equal(state__add_node(&f->state, "second", &second), 0);
    assert_int_equal(state__set_node_inventory(second, NULL), 0);
    assert_int_equal(tenancy_set(f, tenancy_tenant("other"), true).code, 0);
    tenancy_shop_init(&s, "acme");
    tenancy_shop_init(&other, "other");
    s.web.replicas = 1;
    publish_8080(&other, true);
    assert_string_equal(tenancy_up(f, &s).text, "");
    const struct node *n = tenancy_run_task(f, "acme@shop", 1)->node;
    assert_string_equal(tenancy_up(f, &other).text, "");
    tenancy_run_task(f, "other@shop", 1);
    publish_8080(&s, true);
    other.web.image = "image:2"; /* an update as such takes no port away */
    assert_int_equal(tenancy_up(f, &s).code, -EADDRINUSE); /* it would wait for the other's end */
    f->state.rules = RULES_PORTS_OF_OTHERS - 1;
    assert_string_equal(tenancy_up(f, &s).text, "");
    assert_string_equal(tenancy_up(f, &other).text, "");
    assert_int_equal(ports_told(n, "acme@shop"), 0);
    assert_int_equal(ports_told(n, "other@shop"), 1);
    s.port.host = false;
    s.port.published++;
    assert_string_equal(tenancy_up(f, &s).text, "");
    assert_int_equal(ports_told(n, "acme@shop"), 1);
}

static void test_an_administrator_keeps_a_port_that_a_tenant_has_too(void **state) {
    struct fixture *f = *state;
    struct shop s, admins;
    struct node *second;
    assert_int_equal(state__add_node(&f->state, "second", &second), 0);
    assert_int_equal(state__set_node_inventory(second, NULL), 0);
    tenancy_shop_init(&s, "acme");
    tenancy_shop_init(&admins, "");
    publish_8080(&s, true);
    publish_8080(&admins, true);
    f->state.rules = RULES_PORTS_OF_OTHERS - 1;
    assert_string_equal(tenancy_up(f, &s).text, "");
    tenancy_run_task(f, "acme@shop", 1);
    assert_string_equal(tenancy_up(f, &admins).text, "");
    f->state.rules = STATE_VERSION_NEWEST;
    assert_string_equal(tenancy_up(f, &admins).text, "");
    admins.web.image = "image:2";
    assert_string_equal(tenancy_up(f, &admins).text, "");
    assert_int_equal(tenancy_up(f, &s).code, -EADDRINUSE);
    admins.port.host = false;
    assert_int_equal(tenancy_up(f, &admins).code, -EADDRINUSE);
    admins.port.host = true;
    admins.app.name = admins.network.name = "next";
    assert_int_equal(tenancy_up(f, &admins).code, -EADDRINUSE);
}

/* The one-off S, which has ended. It counts for no quota, and its ports are free. */
static struct task *run_to_its_end(struct fixture *f, struct shop *s) {
    struct task *t;
    assert_string_equal(run(f, s).text, "");
    struct service *svc = state_service(&f->state, "acme@shop", "once");
    assert_int_equal(state__add_task(&f->state, svc, "1.99.1", 1, svc->oneoff, &t), 0);
    t->status.state = ORLOP__TASK_STATE__COMPLETE;
    t->want = ORLOP__WANT__WANT_RUN;
    assert_true(rule_over(t));
    return t;
}

static void test_a_oneoff_is_not_started_by_anothers_name(void **state) {
    struct fixture *f = *state;
    struct shop s;
    Orlop__OneOff of;
    Orlop__AppLifeRequest r = ORLOP__APP_LIFE_REQUEST__INIT;
    const char *name = "shop-web-1";
    tenancy_shop_init(&s, "acme");
    assert_int_equal(tenancy_up(f, &s).code, 0);
    make_oneoff(&s, &of);
    s.web.container_name = name;
    const struct task *t = run_to_its_end(f, &s);
    tenancy_run_task(f, "acme@shop", 1);
    r.request = tenancy_request(f);
    r.app = "acme@shop";
    r.verb = ORLOP__LIFE_VERB__LIFE_START;
    r.names = &name;
    r.n_names = 1;
    assert_string_equal(ask(f, ORLOP__ENTRY__WHAT_APP_LIFE, &r).text, "");
    assert_true(rule_over(t));
}

static void test_a_oneoff_does_not_follow_whose_namespace_it_had(void **state) {
    struct fixture *f = *state;
    struct shop s, once;
    struct node *before;
    Orlop__OneOff of;
    Orlop__Dependency on = ORLOP__DEPENDENCY__INIT, *list[] = {&on};
    Orlop__Service *both[] = {&once.web, &s.web};
    tenancy_shop_init(&s, "acme");
    tenancy_shop_init(&once, "acme");
    assert_int_equal(tenancy_up(f, &s).code, 0);
    make_oneoff(&once, &of);
    once.web.network_of = on.service = "web";
    once.web.n_networks = 0;
    on.condition = ORLOP__DEPENDENCY__CONDITION__STARTED;
    once.web.depends_on = list;
    once.web.n_depends_on = 1;
    once.app.services = both;
    once.app.n_services = 2;
    struct task *t = run_to_its_end(f, &once);
    assert_int_equal(state__add_node(&f->state, "before", &before), 0);
    state__assign_task_to_node(t, before, false);
    tenancy_run_task(f, "acme@shop", 1)->status.attempt = 1;
    assert_true(rule_over(t));
}

/* --- the pools ------------------------------------------------------------------------------- */

/* The shop with another network each time, until that is refused: how often it was not. */
static size_t rename_network(struct fixture *f, bool held) {
    char name[32], full[48];
    for (size_t n = 0; n < net_pools(&f->state).subnets; n++) {
        struct shop s;
        Orlop__OneOff of;
        Orlop__AppApplyRequest r = ORLOP__APP_APPLY_REQUEST__INIT;
        Orlop__AppRunRequest once = ORLOP__APP_RUN_REQUEST__INIT;
        Orlop__Entry e = ORLOP__ENTRY__INIT;
        tenancy_shop_init(&s, "acme");
        s.network.name = name;
        snprintf(name, sizeof name, "n%zu", n);
        r.request = tenancy_request(f);
        r.app = &s.app;
        r.tenant = "acme";
        e.what_case = ORLOP__ENTRY__WHAT_APP_APPLY; /* as one of several on their way */
        e.app_apply = &r;
        if (tenancy_apply_one(f, &e).code == -EDQUOT) return n;
        if (!held) continue;
        make_oneoff(&s, &of);
        s.web.name = s.web.container_name = name;
        once.service = full;
        snprintf(full, sizeof full, "acme@%s", name);
        once.request = tenancy_request(f);
        once.app = &s.app;
        assert_string_equal(ask(f, ORLOP__ENTRY__WHAT_APP_RUN, &once).text, "");
    }
    return SIZE_MAX;
}

static void use_small_pools(struct fixture *f) {
    assert_int_equal(pools_parse("10.80.0.0/14", "10.96.0.0/22", &f->state.pools, NULL), 0);
}

static void test_networks_that_were_renamed_count_while_they_rest(void **state) {
    struct fixture *f = *state;
    struct state copy;
    auto_free uint8_t *data = NULL;
    size_t len;
    use_small_pools(f);
    assert_int_equal(rename_network(f, false), 32);
    state_init(&copy); /* all schedulers count the same */
    assert_int_equal(state_encode(&f->state, &data, &len), 0);
    assert_int_equal(state_decode(&copy, data, len, &(struct err){0}), 0);
    assert_int_equal(net_in_cooldown(&copy, "acme").subnets, 31);
    state_fini(&copy);
}

static void test_networks_that_oneoffs_hold_count(void **state) {
    use_small_pools(*state);
    assert_int_equal(rename_network(*state, true), 32);
}

static void test_services_that_were_renamed_count_while_they_rest(void **state) {
    struct fixture *f = *state;
    struct shop s;
    char name[32];
    size_t n = 0;
    use_small_pools(f);
    tenancy_shop_init(&s, "acme");
    s.remove_orphans = true;
    s.web.name = name;
    do snprintf(name, sizeof name, "s%zu", n);
    while (tenancy_up(f, &s).code == 0 && ++n < 200);
    assert_int_equal(n, 127);
}

/* --- docker_api: app ------------------------------------------------------------------------- */

static int enter(const struct task *own, const struct task *t) {
    Orlop__ExecRequest r = ORLOP__EXEC_REQUEST__INIT;
    struct arena a;
    arena_init(&a, 1 << 20);
    r.task = t->id;
    int e = socket__app_restrict_request(own->service->app->state, own->service->app->name, own,
                                         ORLOP__METHOD__EXEC, &r.base, &a, &(struct err){0});
    arena_fini(&a);
    return e;
}

/* /proc/PID/root shows all that the other one has mounted. */
static void test_no_container_is_entered_that_sees_one_which_may_do_more(void **state) {
    struct fixture *f = *state;
    struct shop s, side;
    Orlop__Dependency on = ORLOP__DEPENDENCY__INIT, *list[] = {&on};
    char id[STATE_CONTAINER_MAX], mode[2 * STATE_CONTAINER_MAX];
    tenancy_shop_init(&s, "");
    tenancy_shop_init(&side, "");
    assert_string_equal(tenancy_up(f, &s).text, "");
    const struct task *own = tenancy_run_task(f, "shop", 1);
    Orlop__Service *both[] = {&s.web, &side.web};
    s.app.services = both;
    s.app.n_services = 2;
    on.service = side.web.pid_of = "web";
    on.condition = ORLOP__DEPENDENCY__CONDITION__STARTED;
    side.web.name = "side";
    side.web.depends_on = list;
    side.web.n_depends_on = 1;
    assert_string_equal(tenancy_up(f, &s).text, "");
    const struct task *harmless = tenancy_run_task(f, "shop", 2);
    assert_int_equal(enter(own, harmless), 0);

    tenancy_shop_init(&side, "");
    side.app.name = side.network.name = "debug";
    side.web.pid_mode = mode;
    snprintf(mode, sizeof mode, "container:%s", task_container(harmless, id));
    assert_string_equal(tenancy_up(f, &side).text, "");
    struct task *debugger = tenancy_run_task(f, "debug", 1);
    assert_int_equal(enter(own, harmless), -EPERM);
    debugger->status.state = ORLOP__TASK_STATE__COMPLETE;
    assert_int_equal(enter(own, harmless), 0);

    side.web.name = "side";
    side.web.pid_mode = "";
    side.web.pid_of = "web";
    side.web.depends_on = list;
    side.web.n_depends_on = 1;
    side.mount.kind = ORLOP__MOUNT__KIND__BIND;
    side.mount.source = "/etc";
    assert_string_equal(tenancy_up(f, &s).text, "");
    assert_int_equal(enter(own, harmless), -EPERM);
}

/* --- what it costs --------------------------------------------------------------------------- */

static void test_runs_by_hand_have_a_share_of_the_memory(void **state) {
    struct fixture *f = *state;
    struct shop s;
    Orlop__Schedule when = ORLOP__SCHEDULE__INIT;
    Orlop__JobRunRequest r = ORLOP__JOB_RUN_REQUEST__INIT;
    tenancy_shop_init(&s, "acme");
    when.text = "@daily";
    when.keep = 1;
    when.overlap = ORLOP__SCHEDULE__OVERLAP__ALLOW;
    s.web.schedule = &when;
    s.web.replicas = 0;
    assert_string_equal(tenancy_up(f, &s).text, "");
    r.app = "acme@shop";
    r.service = "web";
    r.request = tenancy_request(f);
    assert_string_equal(ask(f, ORLOP__ENTRY__WHAT_JOB_RUN, &r).text, "");
    state_app(&f->state, r.app)->spec->arena.used = 160 << 20; /* said, not taken */
    r.request = tenancy_request(f);
    assert_non_null(strstr(ask(f, ORLOP__ENTRY__WHAT_JOB_RUN, &r).text, "schedulers' memory"));
}

static void test_constraints_are_few_and_short(void **state) {
    static char text[CHECK_TENANT_PLACEMENT + 16];
    const char *list[CHECK_TENANT_CONSTRAINTS + 1];
    Orlop__Placement how = ORLOP__PLACEMENT__INIT;
    struct fixture *f = *state;
    struct shop s;
    for (size_t i = 0; i < array_len(list); i++) list[i] = "node.id != a";
    tenancy_shop_init(&s, "acme");
    s.web.placement = &how;
    how.constraints = list;
    how.n_constraints = array_len(list);
    assert_non_null(strstr(tenancy_up(f, &s).text, "33 constraints of one service"));
    how.n_constraints--;
    assert_int_equal(tenancy_up(f, &s).code, 0);
    list[0] = text;
    snprintf(text, sizeof text, "node.id != %*s", CHECK_TENANT_PLACEMENT, "a");
    assert_non_null(strstr(tenancy_up(f, &s).text, "bytes of constraints and preferences"));
    s.app.tenant = "";
    assert_int_equal(tenancy_up(f, &s).code, 0);
}

static void test_dependencies_are_few(void **state) {
    enum { SERVICES = 92 }; /* each depends on all before it: 4,186 */
    static Orlop__Service all[SERVICES], *services[SERVICES];
    static Orlop__Dependency on[SERVICES], *list[SERVICES];
    static char names[SERVICES][8];
    struct fixture *f = *state;
    struct shop s;
    for (size_t i = 0; i < SERVICES; i++) {
        orlop__service__init(services[i] = &all[i]);
        orlop__dependency__init(list[i] = &on[i]);
        snprintf(names[i], sizeof names[i], "s%zu", i);
        all[i].name = on[i].service = names[i];
        all[i].image = "image:1";
        all[i].depends_on = list;
        all[i].n_depends_on = i;
        on[i].condition = ORLOP__DEPENDENCY__CONDITION__STARTED;
    }
    tenancy_shop_init(&s, "acme");
    s.app.services = services;
    s.app.n_services = SERVICES;
    assert_non_null(strstr(tenancy_up(f, &s).text, "4186 dependencies in one app; at most 4096"));
    s.app.n_services--;
    assert_string_equal(tenancy_up(f, &s).text, "");
}

static void plan_thrice(struct state *s, const char *app) {
    struct map none = {0};
    for (int i = 0; i < 3; i++) assert_true(predict_plan(s, app, s->now_ms, &none, NULL) >= 0);
}

/* Its successors never run. */
static void test_who_does_not_get_ready_holds_up_nobodys_drain(void **state) {
    static const char *const tenants[] = {"acme", ""}, *const apps[] = {"acme@shop", "shop"};
    enum { REPLICAS = PLAN_MOVES_MAX + 1 };
    struct fixture *f = *state;
    Orlop__Inventory inv = ORLOP__INVENTORY__INIT;
    Orlop__UpdateConfig all_at_once = ORLOP__UPDATE_CONFIG__INIT;
    struct shop s;
    made_node(&f->state, "n1", &inv, NULL, 0);
    for (size_t i = 0; i < array_len(apps); i++) {
        tenancy_shop_init(&s, tenants[i]);
        s.web.n_mounts = 0;
        s.web.replicas = REPLICAS;
        s.web.update = &all_at_once;
        assert_string_equal(tenancy_up(f, &s).text, "");
        plan_thrice(&f->state, apps[i]);
        assert_true(predict_task_statuses(&f->state, apps[i], f->state.now_ms) > 0);
    }
    made_node(&f->state, "n2", &inv, NULL, 0);
    state_node(&f->state, "n1")->mode = ORLOP__NODE_MODE__NODE_DRAINING;
    derived_invalidate(&f->state);
    for (size_t i = 0; i < array_len(apps); i++) {
        plan_thrice(&f->state, apps[i]);
        assert_int_equal(state_app(&f->state, apps[i])->n_tasks, REPLICAS + PLAN_MOVES_MAX);
    }
}

static void test_the_label_limit_counts_the_result(void **state) {
    struct state *s = &((struct fixture *) *state)->state;
    Orlop__Inventory inventory = ORLOP__INVENTORY__INIT;
    const struct {
        uint32_t rules;
        char *set, *remove;
        int code;
    } cases[] = {{RULES_LABEL_COUNT - 1, "k0", NULL, -ENOSPC},
                 {RULES_LABEL_COUNT, "k0", NULL, 0},
                 {RULES_LABEL_COUNT, "new", "absent", -ENOSPC},
                 {RULES_LABEL_COUNT, "new", "k0", 0}};
    made_node(s, "n1", &inventory, NULL, 0);
    for (int i = 0; i < STATE_LABELS_MAX; i++) {
        auto_free char *label = mem_printf("k%d=v", i);
        made_labels(s, "n1", (const char *[]){label}, 1);
    }
    for (size_t i = 0; i < array_len(cases); i++) {
        Orlop__KeyValue label = ORLOP__KEY_VALUE__INIT, *set[] = {&label, &label};
        Orlop__NodeLabelRequest r = ORLOP__NODE_LABEL_REQUEST__INIT;
        Orlop__Entry e = ORLOP__ENTRY__INIT, *entries[] = {&e};
        const char *remove = cases[i].remove;
        label.key = cases[i].set, label.value = "w";
        r.request = made_request(), r.node = "n1";
        r.set = set, r.n_set = array_len(set), r.remove = &remove, r.n_remove = remove != NULL;
        e.what_case = ORLOP__ENTRY__WHAT_NODE_LABEL, e.node_label = &r;
        s->rules = cases[i].rules;
        assert_int_equal(made_apply_all(s, entries, 1, &(struct err){0}), cases[i].code);
        assert_int_equal(map_len(&state_node(s, "n1")->labels), STATE_LABELS_MAX);
    }
}

int main(void) {
#define T(name) cmocka_unit_test_setup_teardown(name, setup, tenancy_teardown)
    const struct CMUnitTest tests[] = {
        T(test_a_character_that_is_cut_spoils_no_snapshot),
        T(test_a_digest_beside_a_volume_gives_no_image),
        T(test_a_oneoff_is_one_container_of_a_service),
        T(test_a_network_that_is_joined_late_outlives_its_app),
        T(test_a_retired_one_goes_with_its_last_user),
        T(test_a_change_in_place_gives_up_the_address_of_before),
        T(test_a_port_is_anothers_however_its_address_is_written),
        T(test_strangers_take_no_turns_with_a_port),
        T(test_a_oneoff_is_not_started_by_anothers_name),
        T(test_a_oneoff_does_not_follow_whose_namespace_it_had),
        T(test_networks_that_were_renamed_count_while_they_rest),
        T(test_networks_that_oneoffs_hold_count),
        T(test_services_that_were_renamed_count_while_they_rest),
        T(test_a_port_of_a_node_is_for_who_was_placed_with_it),
        T(test_an_administrator_keeps_a_port_that_a_tenant_has_too),
        T(test_no_container_is_entered_that_sees_one_which_may_do_more),
        T(test_runs_by_hand_have_a_share_of_the_memory),
        T(test_constraints_are_few_and_short),
        T(test_dependencies_are_few),
        T(test_the_label_limit_counts_the_result),
        T(test_who_does_not_get_ready_holds_up_nobodys_drain),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
