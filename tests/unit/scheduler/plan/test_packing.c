// SPDX-License-Identifier: Apache-2.0
/* Workloads, at random and of real Compose files, placed in the order in which they come. A cluster that packs needs at most 3 % more nodes than best fit
 * decreasing, which knows all of them beforehand; one that spreads keeps equal nodes even. PACKING_SEEDS=A-B runs those. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/mem.h"
#include "scheduler/plan/place.h"
#include "scheduler/state/rules.h"
#include "tests/lib/made.h"

enum { SEEDS = 4, NODES = 400, INVENTED = 200, APP_SERVICES = 50, LINE = 80, MIB_A_CORE = 4096 };
enum { SERVICES_MAX = 300, TURNS_MAX = 20000, FILES_MAX = 100 };

struct size {
    uint32_t cpu, mib;
};

/* In each turn a service gets its replicas, or as many more. */
struct workload {
    struct size nodes[NODES], services[SERVICES_MAX];
    uint32_t replicas[SERVICES_MAX], turns[TURNS_MAX], n_services, n_turns;
};

static uint64_t state_of_random;

static uint32_t below(uint32_t n) {
    state_of_random = state_of_random * 6364136223846793005u + 1442695040888963407u;
    return (uint32_t) (state_of_random >> 33) % n;
}

/* Of CORES processors; or of half, as many or twice as many. */
static void invent_nodes(struct workload *w, uint32_t cores, bool equal) {
    static const uint32_t halves[] = {1, 2, 2, 4};
    for (size_t i = 0; i < NODES; i++) {
        uint32_t n = equal ? cores : cores * halves[below(array_len(halves))] / 2;
        w->nodes[i] = (struct size){1000 * n, MIB_A_CORE * n};
    }
}

/* Sizes as people write them, and anything between; 2 to 8 GiB for a processor. */
static void invent(struct workload *w, unsigned long seed) {
    static const uint32_t round[] = {100, 250, 250, 500, 1000, 2000, 4000};
    state_of_random = seed;
    invent_nodes(w, 16, seed & 1);
    w->n_services = w->n_turns = INVENTED;
    for (uint32_t i = 0; i < INVENTED; i++) {
        uint32_t cpu = seed & 2 ? round[below(array_len(round))] : 100 + below(2400);
        w->services[i] = (struct size){cpu, cpu * (2048u << below(3)) / 1000};
        w->replicas[i] = 1 + below(below(10) ? 12 : 100);
        w->turns[i] = i;
    }
}

/* LIMITS: they count where there is no reservation. */
static void add_recorded(struct workload *w, char *line, bool limits) {
    struct size s, most;
    uint32_t replicas;
    for (char *word; (word = strsep(&line, " "));) {
        assert_int_equal(
            sscanf(word, "%ux%u/%u,%u/%u", &replicas, &s.cpu, &most.cpu, &s.mib, &most.mib), 5);
        if (limits && !s.cpu) s.cpu = most.cpu;
        if (limits && !s.mib) s.mib = most.mib;
        if (!s.cpu && !s.mib) continue;
        assert_true(w->n_services < SERVICES_MAX);
        w->replicas[w->n_services] = replicas;
        w->services[w->n_services++] = s;
    }
}

/* Files are drawn until they would fill 70 of the mean nodes. */
static void draw_recorded(struct workload *w, unsigned long seed) {
    const uint32_t cores = seed & 2 ? 8 : 4;
    uint32_t first[FILES_MAX + 1] = {0}, n = 0;
    char line[1024];
    FILE *f = fopen(RECORDED, "re");
    assert_non_null(f);
    w->n_services = w->n_turns = 0;
    while (n < FILES_MAX && fgets(line, sizeof line, f)) {
        if (*line == '#') continue;
        add_recorded(w, line, seed & 2);
        first[++n] = w->n_services;
    }
    fclose(f);
    ensure(n);
    state_of_random = seed;
    invent_nodes(w, cores, seed & 1);
    for (struct size all = {0}; all.cpu < 70 * 1000 * cores && all.mib < 70 * MIB_A_CORE * cores;)
        for (uint32_t file = below(n), i = first[file]; i < first[file + 1]; i++) {
            assert_true(w->n_turns < TURNS_MAX);
            w->turns[w->n_turns++] = i;
            all.cpu += w->replicas[i] * w->services[i].cpu;
            all.mib += w->replicas[i] * w->services[i].mib;
        }
}

static void make(struct state *s, const struct workload *w) {
    char name[16], text[APP_SERVICES][LINE];
    const char *lines[APP_SERVICES];
    state_init(s);
    s->rules = STATE_VERSION_NEWEST;
    for (size_t i = 0; i < NODES; i++) {
        Orlop__Inventory inv = ORLOP__INVENTORY__INIT;
        inv.cpu_millis = w->nodes[i].cpu;
        inv.memory_bytes = (uint64_t) w->nodes[i].mib << 20;
        snprintf(name, sizeof name, "n%zu", i);
        made_node(s, name, &inv, NULL, 0);
    }
    for (uint32_t i = 0; i < w->n_services; i++) {
        uint32_t at = i % APP_SERVICES;
        lines[at] = text[at];
        snprintf(text[at], LINE, "service s%u cpu=%u memory=%u", i, w->services[i].cpu,
                 w->services[i].mib);
        snprintf(name, sizeof name, "a%u", i / APP_SERVICES);
        if (at == APP_SERVICES - 1 || i == w->n_services - 1) made_app(s, name, lines, at + 1);
    }
}

/* RET: by node, what it has got. */
static void place_all(const struct workload *w, bool pack, struct size ret[static NODES]) {
    struct state s;
    struct loads loads = {0};
    make(&s, w);
    made_placing(&s, pack, 0);
    for (uint32_t turn = 0; turn < w->n_turns; turn++) {
        const uint32_t i = w->turns[turn];
        char app[16], name[16];
        snprintf(app, sizeof app, "a%u", i / APP_SERVICES);
        snprintf(name, sizeof name, "s%u", i);
        const struct service *svc = state_service(&s, app, name);
        const struct place p = {.s = &s,
                                .svc = svc,
                                .spec = state_spec_of(svc),
                                .def = rule_wanted(svc),
                                .slot = 1,
                                .loads = &loads};
        bool has[NODES] = {0};
        for (uint32_t k = 0; k < w->replicas[i]; k++) {
            const struct node *n;
            assert_int_equal(place_pick(&p, &n, NULL), 0);
            assert_int_equal(loads_add(&loads, n, svc, p.def), 0);
            assert_true(pack || !has[n->number - 1]);
            has[n->number - 1] = true;
            ret[n->number - 1].cpu += w->services[i].cpu;
            ret[n->number - 1].mib += w->services[i].mib;
        }
    }
    loads_fini(&loads);
    state_fini(&s);
}

/* --- best fit decreasing --------------------------------------------------------------------- */

/* Processors and memory in one unit. */
static uint64_t bulk(struct size s) {
    return (uint64_t) s.cpu * MIB_A_CORE + (uint64_t) s.mib * 1000;
}

/* The node in use that has least left then; else the largest empty one. */
static size_t best_fit(const struct workload *w, const struct size *used, struct size s) {
    size_t best = NODES, empty = NODES;
    uint64_t least = UINT64_MAX;
    for (size_t i = 0; i < NODES; i++) {
        if (!bulk(used[i]) && (empty == NODES || w->nodes[i].cpu > w->nodes[empty].cpu)) empty = i;
        if (!bulk(used[i]) || used[i].cpu + s.cpu > w->nodes[i].cpu ||
            used[i].mib + s.mib > w->nodes[i].mib)
            continue;
        if (bulk(w->nodes[i]) - bulk(used[i]) >= least) continue;
        least = bulk(w->nodes[i]) - bulk(used[i]);
        best = i;
    }
    return best < NODES ? best : empty;
}

static void best_fit_decreasing(const struct workload *w, struct size ret[static NODES]) {
    bool done[SERVICES_MAX] = {0};
    uint32_t replicas[SERVICES_MAX] = {0};
    for (size_t i = 0; i < w->n_turns; i++) replicas[w->turns[i]] += w->replicas[w->turns[i]];
    for (size_t round = 0; round < w->n_services; round++) {
        size_t next = SIZE_MAX;
        for (size_t i = 0; i < w->n_services; i++)
            if (!done[i] && (next == SIZE_MAX || bulk(w->services[i]) > bulk(w->services[next])))
                next = i;
        done[next] = true;
        for (uint32_t k = 0; k < replicas[next]; k++) {
            size_t n = best_fit(w, ret, w->services[next]);
            assert_true(n < NODES);
            ret[n].cpu += w->services[next].cpu;
            ret[n].mib += w->services[next].mib;
        }
    }
}

static uint32_t in_use(const struct size used[static NODES]) {
    uint32_t n = 0;
    for (size_t i = 0; i < NODES; i++) n += bulk(used[i]) > 0;
    return n;
}

static void compare_packing(void (*workload)(struct workload *w, unsigned long seed)) {
    unsigned long first = 1, last = SEEDS, all = 0, all_theirs = 0, above = 0;
    const char *seeds = getenv("PACKING_SEEDS");
    double worst = 0;
    if (seeds) assert_int_equal(sscanf(seeds, "%lu-%lu", &first, &last), 2);
    for (unsigned long seed = first; seed <= last; seed++) {
        static struct workload w;
        struct size ours[NODES] = {0}, theirs[NODES] = {0};
        workload(&w, seed);
        place_all(&w, true, ours);
        best_fit_decreasing(&w, theirs);
        double ratio = (double) in_use(ours) / in_use(theirs);
        all += in_use(ours);
        all_theirs += in_use(theirs);
        above += ratio > 1.03;
        if (ratio > worst) worst = ratio;
    }
    print_message("%lu nodes against %lu; at worst %.3f times as many; %lu workloads above 1.03\n",
                  all, all_theirs, worst, above);
    assert_true(all * 100 <= all_theirs * 103);
}

static void test_packing_comes_close_to_best_fit_decreasing(void **) {
    compare_packing(invent);
}

static void test_so_it_does_with_the_sizes_of_real_files(void **) {
    compare_packing(draw_recorded);
}

/* Nothing else keeps all of them from one node. */
static void test_what_reserves_next_to_nothing_is_not_piled_up(void **) {
    static struct workload w = {
        .services = {{0, 1}}, .replicas = {300}, .n_services = 1, .n_turns = 1};
    struct size used[NODES] = {0};
    invent_nodes(&w, 8, true);
    place_all(&w, true, used);
    assert_int_equal(used[0].mib, 8 * 16);
    assert_int_equal(in_use(used), 3);
}

/* No two nodes differ by more than the largest replica, and no node has two of a service. */
static void test_spreading_keeps_equal_nodes_even(void **) {
    static struct workload w;
    struct size used[NODES] = {0};
    uint32_t least = UINT32_MAX, most = 0, largest = 0;
    invent(&w, 1);
    place_all(&w, false, used);
    for (size_t i = 0; i < w.n_services; i++)
        if (w.services[i].mib > largest) largest = w.services[i].mib;
    for (size_t i = 0; i < NODES; i++) {
        uint32_t cpu = used[i].cpu * MIB_A_CORE / 1000, mib = cpu > used[i].mib ? cpu : used[i].mib;
        if (mib < least) least = mib;
        if (mib > most) most = mib;
    }
    assert_true(most - least <= largest);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_packing_comes_close_to_best_fit_decreasing),
        cmocka_unit_test(test_so_it_does_with_the_sizes_of_real_files),
        cmocka_unit_test(test_what_reserves_next_to_nothing_is_not_piled_up),
        cmocka_unit_test(test_spreading_keeps_equal_nodes_even),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
