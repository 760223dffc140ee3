// SPDX-License-Identifier: Apache-2.0
/* Many tasks: one entry for them, a network that holds them, and what nodes are told of them. */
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
#include "proto/model/endpoints.h"
#include "scheduler/core/events.h"
#include "scheduler/plan/plan.h"
#include "scheduler/session/serving.h"
#include "scheduler/session/view.h"
#include "scheduler/state/network/net.h"
#include "scheduler/state/network_admin/net_growth.h"
#include "scheduler/state/rules.h"
#include "tests/lib/invariants.h"
#include "tests/lib/made.h"

enum { NODES = 4 };

static void make_cluster(struct state *s, uint32_t rules) {
    Orlop__Inventory inv = ORLOP__INVENTORY__INIT;
    char name[16];
    state_init(s);
    s->rules = rules;
    inv.cpu_millis = 10000;
    inv.memory_bytes = UINT64_C(8) << 30;
    for (unsigned i = 1; i <= NODES; i++) {
        inv.rules = STATE_VERSION_NEWEST;
        snprintf(name, sizeof name, "n%u", i);
        made_node(s, name, &inv, NULL, 0);
    }
}

static void want(struct state *s, const char *app, uint32_t replicas, const char *more) {
    char line[128];
    const char *lines[] = {"network n", line};
    snprintf(line, sizeof line, "service web net=n replicas=%u %s", replicas, more);
    made_app(s, app, lines, 2);
}

/* How many entries it had. */
static size_t plan_once(struct state *s) {
    auto_free struct plan *p = mem_alloc(sizeof *p);
    struct err why;
    plan_init(p, s, s->now_ms, UINT64_MAX);
    assert_int_equal(plan_app(p, state_app(s, "a")), 0);
    size_t n = p->n;
    if (n) assert_int_equal(made_apply_all(s, p->entries, n, &why), 0);
    plan_fini(p);
    return n;
}

static size_t settle(struct state *s) {
    size_t all = 0;
    for (size_t n; (n = plan_once(s));) all += n;
    return all;
}

static struct task *web(const struct state *s, uint32_t slot) {
    return state_newest(state_service(s, "a", "web"), slot);
}

/* --- one entry ------------------------------------------------------------------------------- */

static void test_one_entry_does_what_many_did(void **state) {
    struct state one, many;
    (void) state;
    make_cluster(&one, STATE_VERSION_NEWEST);
    make_cluster(&many, STATE_VERSION_NEWEST);
    want(&one, "a", 110, "cpu=400"); /* 100 fit */
    assert_int_equal(settle(&one), 1 + 10);
    size_t entries = 0;
    for (uint32_t replicas = 10; replicas <= 110; replicas += 10) { /* too few for a bulk entry */
        want(&many, "a", replicas, "cpu=400");
        entries += settle(&many);
    }
    assert_int_equal(entries, 110 + 100);
    for (uint32_t slot = 1; slot <= 110; slot++) {
        const struct task *x = web(&one, slot), *y = web(&many, slot);
        assert_int_equal(x->node ? x->node->number : 0, y->node ? y->node->number : 0);
        assert_int_equal(x->n_addresses, slot <= 100);
        assert_int_equal(x->addresses[0].address, y->addresses[0].address);
    }
    invariants_check(&one);
    invariants_snapshot(&one);
    state_fini(&one);
    state_fini(&many);
}

static void test_each_of_many_is_held_to_its_conditions(void **state) {
    auto_free struct plan *p = mem_alloc(sizeof *p);
    struct state s;
    struct err why;
    (void) state;
    make_cluster(&s, STATE_VERSION_NEWEST);
    want(&s, "a", PLAN_MANY_MIN, "");
    plan_init(p, &s, s.now_ms, UINT64_MAX);
    assert_int_equal(plan_app(p, state_app(&s, "a")), 0);
    Orlop__EntryTasksMake *e = p->entries[0]->tasks_make;
    s.rules = RULES_MANY_TASKS - 1;
    assert_int_equal(made_apply_all(&s, p->entries, 1, &why), -EINVAL);
    s.rules = STATE_VERSION_NEWEST;
    e->n_addresses--;
    assert_int_equal(made_apply_all(&s, p->entries, 1, &why), -EINVAL);
    e->n_addresses++;
    assert_int_equal(map_len(&s.tasks), 0);
    e->slots[0] = SLOTS_MAX + 1;
    e->nodes[1] = NODES + 1;
    e->addresses[4] = e->addresses[3];
    state_node_numbered(&s, e->nodes[2])->mod = s.applied_idx; /* it has changed since */
    assert_int_equal(made_apply_all(&s, p->entries, 1, &why), 0);
    assert_null(web(&s, 1));
    assert_true(!web(&s, 2)->node && !web(&s, 3)->node && web(&s, 4)->node && !web(&s, 5)->node);
    assert_int_equal(made_apply_all(&s, p->entries, 1, &why), -ESTALE);
    plan_fini(p);
    settle(&s);
    for (uint32_t slot = 1; slot <= PLAN_MANY_MIN; slot++) assert_non_null(web(&s, slot)->node);
    invariants_check(&s);
    state_fini(&s);
}

static void test_many_get_no_addresses_of_another_network(void **state) {
    auto_free struct plan *p = mem_alloc(sizeof *p);
    struct state s;
    struct err why;
    (void) state;
    make_cluster(&s, STATE_VERSION_NEWEST);
    want(&s, "a", PLAN_MANY_MIN, "");
    want(&s, "b", 1, "");
    plan_init(p, &s, s.now_ms, UINT64_MAX);
    assert_int_equal(plan_app(p, state_app(&s, "a")), 0);
    Orlop__EntryTasksMake *e = p->entries[0]->tasks_make;
    const struct network *other = state_network_named(&s, "", "b_n");
    e->networks[0] = other->id;
    for (uint32_t i = 0; i < e->n_addresses; i++) e->addresses[i] = other->subnet + 2 + i;
    assert_int_equal(made_apply_all(&s, p->entries, 1, &why), 0);
    for (uint32_t slot = 1; slot <= PLAN_MANY_MIN; slot++) assert_null(web(&s, slot)->node);
    plan_fini(p);
    state_fini(&s);
}

/* --- nodes ----------------------------------------------------------------------------------- */

static void test_a_global_service_has_a_slot_on_the_last_node(void **state) {
    Orlop__Inventory inv = ORLOP__INVENTORY__INIT;
    struct state s;
    (void) state;
    make_cluster(&s, RULES_MANY_NODES - 1);
    s.next_node = STATE_NODES_MAX - 1;
    made_node(&s, "old", &inv, NULL, 0);
    assert_int_equal(state_node(&s, "old")->number, STATE_NODES_MAX - STATE_NODES_MAX_BEFORE);
    s.rules = STATE_VERSION_NEWEST;
    s.next_node = STATE_NODES_MAX - 1;
    made_node(&s, "last", &inv, NULL, 0);
    want(&s, "a", 1, "mode=global");
    settle(&s);
    assert_ptr_equal(web(&s, 15000)->node, state_node(&s, "last"));
    invariants_check(&s);
    invariants_snapshot(&s);
    state_fini(&s);
}

/* --- networks -------------------------------------------------------------------------------- */

static const struct network *network_of(const struct state *s, const char *app) {
    return list_entry(state_app(s, app)->networks.next, struct network, app_link);
}

static void test_a_new_network_holds_its_app(void **state) {
    struct state s;
    char name[16];
    (void) state;
    make_cluster(&s, RULES_LARGE_NETWORKS - 1);
    want(&s, "old", 2100, "");
    assert_int_equal(network_of(&s, "old")->prefix_len, 22);
    s.rules = STATE_VERSION_NEWEST;
    want(&s, "small", 500, "");
    assert_int_equal(network_of(&s, "small")->prefix_len, 22);
    want(&s, "a", 2100, "");
    assert_int_equal(network_of(&s, "a")->prefix_len, 19);
    assert_int_equal(settle(&s), 2);
    assert_non_null(web(&s, 2100)->node);
    for (unsigned i = 0; i < 40; i++) { /* more than the pool has: the last ones get less */
        snprintf(name, sizeof name, "b%u", i);
        want(&s, name, 10000, "");
        const struct network *n = network_of(&s, name);
        assert_true(i > 20 ? n->prefix_len >= 17 : n->prefix_len == 17);
        assert_int_equal(n->subnet << n->prefix_len, 0);
        list_each_entry (const struct network, o, &s.networks_changed, changed)
            assert_true(o == n || (o->subnet ^ n->subnet) >> (32 - n->prefix_len));
    }
    assert_int_equal(network_of(&s, "b39")->prefix_len, 22);
    state_fini(&s);
}

/* As one of today begins. */
static void make_new_cluster(struct state *s) {
    make_cluster(s, STATE_VERSION_NEWEST);
    s->pools.chosen = true;
}

static void test_a_network_grows_around_what_runs(void **state) {
    struct state s;
    (void) state;
    make_new_cluster(&s);
    s.next_network = 4; /* its subnet is not the first of what it becomes */
    want(&s, "a", 2, "");
    want(&s, "b", 2, "");
    settle(&s);
    const struct network *n = network_of(&s, "a"), before = *n;
    const struct task *first = web(&s, 1);
    want(&s, "a", NET_SMALL_TASKS - 1, "");
    settle(&s);
    assert_int_equal(n->prefix_len, 22);
    want(&s, "a", 4100, "");
    settle(&s);
    assert_true(n->prefix_len == 18 && n->subnet < before.subnet && n->gateway == before.gateway);
    assert_true(web(&s, 1) == first && first->want == ORLOP__WANT__WANT_RUN);
    for (uint32_t slot = 1; slot <= 4100; slot++) {
        assert_non_null(web(&s, slot)->node);
        assert_in_range(web(&s, slot)->addresses[0].address % 1024, 1, 1022);
    }
    want(&s, "a", 4100, "image=web:2");
    assert_ptr_equal(network_of(&s, "a"), n);
    invariants_snapshot(&s);
    state_fini(&s);
}

static void expect_no_growth(const struct state *s, int code, const char *text) {
    struct err why = {0};
    assert_int_equal(net_may_grow(s, network_of(s, "a"), 21, &why), code);
    assert_string_equal(why.text, text);
}

static void test_what_keeps_a_network_from_growing_is_told(void **state) {
    const char *vm[] = {"network n internal", "service web net=n isolation=microvm"};
    const char *chosen[] = {"network n subnet=10.90.0.0/22", "service web net=n"};
    struct state s;
    struct err why = {0};
    (void) state;
    make_cluster(&s, STATE_VERSION_NEWEST);
    want(&s, "a", 1, "");
    want(&s, "b", 1, "");
    want(&s, "a", 1022, "");
    settle(&s);
    assert_int_equal(plan_waiting(&s, web(&s, 1022), UINT64_MAX, &why), -ENOSPC);
    assert_non_null(
        strstr(why.text, "1021 containers, and cannot grow: network b_n uses the adjacent subnet"));
    state_fini(&s);
    make_new_cluster(&s);
    state_node_numbered(&s, 1)->inventory->microvms = (char[]){"kvm"};
    made_app(&s, "a", vm, 2);
    settle(&s);
    expect_no_growth(&s, -EBUSY, "the IP routes of micro-VM a-web-1 cannot change while it runs");
    state_fini(&s);
    make_new_cluster(&s);
    made_app(&s, "a", chosen, 2);
    expect_no_growth(&s, -ENOTSUP, "network a_n cannot grow to /21");
    state_fini(&s);
}

/* --- what nodes are told --------------------------------------------------------------------- */

struct hearer {
    struct view_sent sent;
    uint64_t idx;
    struct arena arena; /* all that it has heard */
    Orlop__ViewService has;
    size_t bytes; /* of the last set */
};

static void hear(struct hearer *h, const struct state *s, const struct node *n,
                 struct view_shared *shared) {
    const bool needs_all = !h->idx || h->idx < s->tombs_since;
    const struct view_request r = {
        .s = s, .node = n, .full = needs_all, .from = h->idx, .sent = &h->sent, .shared = shared};
    struct list parts;
    bool any;
    list_init(&parts);
    assert_int_equal(view_build(&r, &parts, &any), 0);
    list_each_entry (const struct view_part, p, &parts, link) {
        const Orlop__AgentDown *d =
            arena_unpack(&h->arena, &orlop__agent_down__descriptor, p->data, p->len);
        h->bytes = p->len;
        if (!d->wanted->n_services) continue;
        const Orlop__ViewService *now = d->wanted->services[0], old = h->has;
        assert_int_equal(endpoints_apply_changes(&old, now, &h->arena, &h->has), 0);
    }
    view_free_parts(&parts);
    h->idx = s->applied_idx;
}

static void expect_all_endpoints(const struct hearer *h, const struct state *s,
                                 const struct node *n) {
    const struct service *svc = state_service(s, "a", "web");
    const struct serving v = serving_summarize_service(svc, n);
    size_t count = 0;
    list_each (it, &svc->tasks) {
        Orlop__Endpoint e;
        size_t i = 0;
        if (!serving_endpoint(&v, list_entry(it, struct task, service_link), h->has.network, &e))
            continue;
        while (i < h->has.n_endpoints && h->has.endpoints[i]->address != e.address) i++;
        assert_in_range(i + 1, 1, h->has.n_endpoints);
        assert_string_equal(h->has.endpoints[i]->task, e.task);
        assert_int_equal(h->has.endpoints[i]->slot, e.slot);
        assert_int_equal(h->has.endpoints[i]->serving, e.serving);
        assert_int_equal(h->has.endpoints[i]->leaving, e.leaving);
        count++;
    }
    assert_int_equal(h->has.n_endpoints, count);
}

static void report(struct state *s, const struct task *t, Orlop__TaskState state) {
    Orlop__TaskStatus st = ORLOP__TASK_STATUS__INIT, *list[] = {&st};
    Orlop__EntryTaskStatus e = ORLOP__ENTRY_TASK_STATUS__INIT;
    char id[STATE_TASK_ID_MAX];
    if (!t || !t->node) return;
    if (t->want != ORLOP__WANT__WANT_RUN)
        state = ORLOP__TASK_STATE__SHUTDOWN; /* it starts no more */
    snprintf(id, sizeof id, "%s", t->id);
    st.task = id;
    st.boot = st.attempt = 1;
    st.state = state;
    st.gone = rule_state_is_final(state);
    e.node = t->node->name;
    e.tasks = list;
    e.n_tasks = 1;
    made_apply(s, ORLOP__ENTRY__WHAT_TASK_STATUS, &e);
}

/* Nodes hear at their own pace, the first one after each step; the last one is of an older release. */
static void test_changes_add_up_to_all_endpoints(void **state) {
    struct hearer h[NODES] = {0};
    struct view_shared shared = {0};
    struct state s;
    uint32_t chance = 1;
    (void) state;
    make_cluster(&s, STATE_VERSION_NEWEST);
    for (size_t i = 0; i < NODES; i++) arena_init(&h[i].arena, 64 << 20);
    for (unsigned step = 0; step < 600; step++) {
        chance = chance * 1664525 + 1013904223;
        uint32_t slot = 1 + (chance >> 8) % 40;
        if (step % 50 == 0) /* the port puts it in every node's view */
            want(&s, "a", step % 150 == 100 ? 1 : 20 + slot / 2, "port=8080:80");
        s.now_ms += 10000; /* addresses come back */
        plan_once(&s);
        report(&s, web(&s, slot),
               chance >> 31 ? ORLOP__TASK_STATE__RUNNING : ORLOP__TASK_STATE__REJECTED);
        for (uint32_t i = 0; i < NODES; i++) {
            if (step % (1 + 9 * i * i)) continue;
            hear(&h[i], &s, state_node_numbered(&s, i + 1), &shared);
            expect_all_endpoints(&h[i], &s, state_node_numbered(&s, i + 1));
        }
    }
    assert_true(shared.n_logs > 1); /* it has begun anew */
    for (size_t i = 0; i < NODES; i++) {
        view_sent_fini(&h[i].sent);
        arena_fini(&h[i].arena);
    }
    view_shared_fini(&shared);
    state_fini(&s);
}

static void test_a_change_costs_a_few_bytes(void **state) {
    struct hearer h = {0};
    struct view_shared shared = {0};
    struct state s;
    (void) state;
    make_cluster(&s, STATE_VERSION_NEWEST);
    arena_init(&h.arena, 64 << 20);
    want(&s, "a", 400, "");
    settle(&s);
    hear(&h, &s, state_node_numbered(&s, 1), &shared);
    expect_all_endpoints(&h, &s, state_node_numbered(&s, 1));
    assert_in_range(shared.services.n, 1, 1);
    report(&s, web(&s, 2), ORLOP__TASK_STATE__RUNNING);
    hear(&h, &s, state_node_numbered(&s, 1), &shared);
    expect_all_endpoints(&h, &s, state_node_numbered(&s, 1));
    assert_in_range(h.bytes, 1, 100);
    view_sent_fini(&h.sent);
    arena_fini(&h.arena);
    view_shared_fini(&shared);
    state_fini(&s);
}

/* How many of a row of entries, one for each slot, were done. */
static unsigned replace_all(struct state *s, bool beside) {
    auto_free struct plan *p = mem_alloc(sizeof *p);
    const struct service *svc = state_service(s, "a", "web");
    uint32_t replicas = rule_replicas(svc);
    unsigned done = 0;
    struct err why;
    plan_init(p, s, s->now_ms, UINT64_MAX);
    for (uint32_t slot = 1; slot <= replicas; slot++)
        if (beside)
            plan__create(p, svc, slot, web(s, slot));
        else
            plan__drain_alone(p, web(s, slot));
    assert_int_equal(made_apply_all(s, p->entries, p->n, &why), -EBUSY);
    plan_fini(p);
    for (uint32_t slot = 1; slot <= replicas; slot++)
        done += web(s, slot)->older || web(s, slot)->want != ORLOP__WANT__WANT_RUN;
    return done;
}

/* Though it is not counted anew for each of them. */
static void test_a_row_of_entries_keeps_to_what_an_update_allows(void **state) {
    char more[64];
    (void) state;
    for (unsigned round = 0; round < 2 * 12; round++) {
        struct state s;
        unsigned parallel = 1 + round / 2;
        make_cluster(&s, STATE_VERSION_NEWEST);
        want(&s, "a", 20, "image=web:1");
        settle(&s);
        for (uint32_t slot = 1; slot <= 20; slot++)
            report(&s, web(&s, slot), ORLOP__TASK_STATE__RUNNING);
        snprintf(more, sizeof more, "image=web:2 parallel=%u", parallel);
        want(&s, "a", 20, more);
        assert_int_equal(replace_all(&s, round % 2), parallel);
        state_fini(&s);
    }
}

static void test_what_are_no_changes_is_refused(void **) {
    static const struct {
        const char *bytes;
        size_t len;
        int result;
    } cases[] = {
        {"\x08"
         "addr\1\0\2"
         "19"
         "\x0c"
         "addr",
         15, 0},
        {"\x08"
         "addr\1\0\2"
         "1",
         9, -EBADMSG}, /* cut short */
        {"\x08"
         "addr\1\0\2"
         "1\0",
         10, -EBADMSG}, /* no text */
        {"\x08"
         "addr\1\0\1"
         "x"
         "\x0c"
         "addr",
         14, -EBADMSG}, /* nothing to count on */
        {"\x0c"
         "addr",
         5, -EBADMSG},
        {"\x10"
         "addr",
         5, -EBADMSG},
        {"\x04"
         "add",
         4, -EBADMSG},
    };
    for (size_t i = 0; i < array_len(cases); i++) {
        const ProtobufCBinaryData d = {cases[i].len, (uint8_t *) (uintptr_t) cases[i].bytes};
        assert_int_equal(endpoints_check(d), cases[i].result);
    }
}

/* --- events ---------------------------------------------------------------------------------- */

static void test_the_ring_keeps_the_newest_in_order(void **) {
    struct events *e;
    Orlop__Event m;
    assert_int_equal(events_new(&e), 0);
    for (uint64_t i = 0; i < 3 * EVENTS_MAX + 5; i++)
        events_note(e, &(struct change){.kind = CHANGE_LEADER, .idx = i});
    uint64_t at = 0;
    for (uint64_t i = 2 * EVENTS_MAX + 5; i < 3 * EVENTS_MAX + 5; i++, at++) {
        assert_true(events_get(e, &at, &m));
        assert_true(at == i && m.idx == i);
    }
    assert_false(events_get(e, &at, &m));
    events_free(e);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_one_entry_does_what_many_did),
        cmocka_unit_test(test_each_of_many_is_held_to_its_conditions),
        cmocka_unit_test(test_many_get_no_addresses_of_another_network),
        cmocka_unit_test(test_a_global_service_has_a_slot_on_the_last_node),
        cmocka_unit_test(test_a_new_network_holds_its_app),
        cmocka_unit_test(test_a_network_grows_around_what_runs),
        cmocka_unit_test(test_what_keeps_a_network_from_growing_is_told),
        cmocka_unit_test(test_changes_add_up_to_all_endpoints),
        cmocka_unit_test(test_a_change_costs_a_few_bytes),
        cmocka_unit_test(test_a_row_of_entries_keeps_to_what_an_update_allows),
        cmocka_unit_test(test_what_are_no_changes_is_refused),
        cmocka_unit_test(test_the_ring_keeps_the_newest_in_order),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
