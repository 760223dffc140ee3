// SPDX-License-Identifier: Apache-2.0
/* Which replicas a proxy uses while it cannot reach some nodes. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "agent/network/avoid.h"
#include "agent/network/desired.h"
#include "agent/traffic/weights.h"

enum { NODES = 3 };
static Orlop__ViewNetwork network = ORLOP__VIEW_NETWORK__INIT;

const Orlop__ViewNetwork *desired_net_find_network(const struct astore *, uint32_t) {
    return &network;
}

struct astore_task *astore_task(const struct astore *, const char *) {
    return NULL;
}

void *core_require_alloc(void *p) {
    assert_non_null(p);
    return p;
}

/* ROLES has a replica for each node: o(ld), c(anary), or a canary that also s(erves) other traffic. FAILED has an x for
 * each unreachable node. Returns their weights at a share of 20%, or without ROUTES whether they serve. */
static const char *shares(const char *roles, const char *failed, bool routes) {
    static char names[NODES][2] = {"a", "b", "c"}, result[NODES + 1];
    static Orlop__ViewRoute blocks[NODES], *block_list[NODES];
    struct core core = {0};
    Orlop__Endpoint endpoints[NODES], *list[NODES];
    Orlop__ViewTraffic traffic = ORLOP__VIEW_TRAFFIC__INIT;
    Orlop__ViewService service = ORLOP__VIEW_SERVICE__INIT, *s = &service;
    uint32_t canaries[NODES];
    struct arena storage;
    for (uint32_t i = 0; i < NODES; i++) {
        orlop__view_route__init(block_list[i] = &blocks[i]);
        orlop__endpoint__init(list[i] = &endpoints[i]);
        blocks[i].node = names[i];
        blocks[i].prefix_len = 32;
        blocks[i].address = endpoints[i].address = i + 1;
        endpoints[i].serving = roles[i] != 'c';
        if (roles[i] != 'o') canaries[traffic.n_canaries++] = i + 1;
        if (failed[i] == 'x') assert_int_equal(map_set(&core.unreachable, names[i], names[i]), 0);
    }
    network.routes = block_list;
    network.n_routes = service.n_endpoints = NODES;
    traffic.canaries = canaries;
    traffic.canary_percent = 20;
    service.endpoints = list;
    service.traffic = &traffic;
    (void) (routes ? avoid_unreachable_backends : avoid_unreachable_endpoints)(&core, &s, 1,
                                                                               &storage);
    const struct weights w = weights_compute_canary_split(s);
    for (size_t i = 0; i < NODES; i++)
        result[i] = (char) ('0' + (routes ? weights_of_endpoint(&w, s->endpoints[i])
                                          : (uint32_t) s->endpoints[i]->serving));
    arena_fini(&storage);
    map_fini(&core.unreachable);
    return result;
}

static void test_unreachable_canary_gets_no_requests(void **) {
    assert_string_equal(shares("sss", "-x-", true), "101");
    assert_string_equal(shares("ooc", "--x", true), "110");
}

static void test_reachable_replicas_keep_the_share(void **) {
    assert_string_equal(shares("occ", "---", true), "811");
    assert_string_equal(shares("occ", "-x-", true), "401");
    assert_string_equal(shares("ooc", "x--", true), "041");
}

static void test_canary_replaces_unreachable_replicas_only_for_routes(void **) {
    assert_string_equal(shares("ooc", "xx-", true), "001");
    assert_string_equal(shares("ooc", "xx-", false), "110");
    assert_string_equal(shares("ooc", "xxx", true), "221");
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_unreachable_canary_gets_no_requests),
        cmocka_unit_test(test_reachable_replicas_keep_the_share),
        cmocka_unit_test(test_canary_replaces_unreachable_replicas_only_for_routes),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
