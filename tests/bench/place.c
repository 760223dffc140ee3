// SPDX-License-Identifier: Apache-2.0
/* What the planner costs, in this process: NODES unequal machines in 40 racks of 5 zones, SERVICES of very unequal size,
 * REPLICAS in all, of which 30 % spread by zone, 10 % by zone and rack, 20 % want a disk, 20 % have a limit for each
 * node. Prints, by CPU time:
 *
 *   batches   choices of a node per second, one service after the other
 *   one p99   the same for one replica of any service, when nine of ten are there; its p99 in us
 *   planned   replicas per second from nothing to assigned: entries, addresses and apply included; no log
 *   bytes     of memory for each task */
#include <malloc.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "runtime/base/mem.h"
#include "runtime/base/str.h"
#include "scheduler/plan/plan.h"
#include "scheduler/state/rules.h"
#include "scheduler/state/rules_place.h"
#include "tests/lib/made.h"

enum { APP_SERVICES = 20, APP_REPLICAS = 10000, LINE = 200, SINGLES_MAX = 20000, LOOK_EVERY = 16 };

struct service_of {
    char app[16], name[16], line[LINE];
    uint32_t replicas;
};

static uint32_t n_nodes, n_services;
static struct service_of *services;
static double seconds;

static uint64_t chance = 88172645463325252u;
static uint32_t below(uint32_t n) {
    chance ^= chance << 13;
    chance ^= chance >> 7;
    chance ^= chance << 17;
    return (uint32_t) (chance >> 32) % n;
}

static double cpu_s(void) {
    struct timespec t;
    clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &t);
    return (double) t.tv_sec + (double) t.tv_nsec * 1e-9;
}

/* --- the cluster ----------------------------------------------------------------------------- */

static void add_node(struct state *s, uint32_t number) {
    static const uint32_t cores[] = {4, 8, 8, 16, 16, 32, 32, 48, 64, 96, 128};
    Orlop__Inventory inv = ORLOP__INVENTORY__INIT;
    uint32_t rack = below(40);
    char name[16], zone[16], in_rack[16];
    const char *labels[] = {zone, in_rack, below(10) < 6 ? "disk=ssd" : "disk=hdd"};
    snprintf(name, sizeof name, "n%u", number);
    snprintf(zone, sizeof zone, "zone=z%u", rack % 5);
    snprintf(in_rack, sizeof in_rack, "rack=r%u", rack);
    inv.cpu_millis = 1000 * cores[below(array_len(cores))];
    inv.memory_bytes = inv.cpu_millis * 4 << 20;
    made_node(s, name, &inv, labels, array_len(labels));
}

/* Four fifths of all processors are wanted in the end. */
static void describe_services(uint32_t replicas) {
    double sum = 0, *weight = calloc(n_services, sizeof *weight);
    services = calloc(n_services, sizeof *services);
    ensure(weight && services);
    for (uint32_t i = 0; i < n_services; i++) {
        double a = (below(1 << 20) + 1) / (double) (1 << 20),
               b = below(1 << 20) / (double) (1 << 20);
        sum += weight[i] = exp(1.5 * sqrt(-2 * log(a)) * cos(2 * 3.14159265 * b));
    }
    uint32_t mean = (uint32_t) (n_nodes * 41000.0 * 0.8 / replicas), left = 0;
    for (uint32_t i = 0; i < n_services; i++) {
        struct service_of *d = &services[i];
        if (i % APP_SERVICES == 0) left = APP_REPLICAS;
        double share = weight[i] / sum * replicas;
        d->replicas = share < 1 ? 1 : share > left / 2.0 ? left / 2 : (uint32_t) share;
        left -= d->replicas;
        snprintf(d->app, sizeof d->app, "a%u", i / APP_SERVICES);
        snprintf(d->name, sizeof d->name, "s%u", i % APP_SERVICES);
        uint32_t how = below(10);
        char more[80] = "";
        if (how < 4) strcat(more, " spread=node.labels.zone");
        if (how < 1) strcat(more, " spread=node.labels.rack");
        if (how >= 8)
            snprintf(more, sizeof more, " per_node=%u",
                     2 + d->replicas / (n_nodes / 4 + 1) + below(3));
        if (below(10) < 2) strcat(more, " where=node.labels.disk==ssd");
        snprintf(d->line, sizeof d->line, "service %s replicas=%u cpu=%u memory=%u net=n%s",
                 d->name, d->replicas, below(2 * mean + 1), 1 + below(2 * mean * 3 + 1), more);
    }
    free(weight);
}

static void add_app(struct state *s, uint32_t first) {
    const char *lines[1 + APP_SERVICES];
    char network[LINE];
    size_t n = 0;
    snprintf(network, sizeof network, "network n subnet=10.%u.0.0/16", 128 + first / APP_SERVICES);
    lines[n++] = network;
    for (uint32_t i = first; i < first + APP_SERVICES && i < n_services; i++)
        lines[n++] = services[i].line;
    made_app(s, services[first].app, lines, n);
}

static void make(struct state *s) {
    state_init(s);
    s->rules = RULES_NEWEST;
    chance = 88172645463325252u;
    for (uint32_t i = 1; i <= n_nodes; i++) add_node(s, i);
    for (uint32_t i = 0; i < n_services; i += APP_SERVICES) add_app(s, i);
}

/* --- what is measured ------------------------------------------------------------------------ */

static bool choose(const struct state *s, const struct service_of *d, struct loads *loads) {
    struct service *svc = state_service(s, d->app, d->name);
    const struct node *n;
    struct place x = {.s = s,
                      .svc = svc,
                      .spec = state_spec_of(svc),
                      .def = rule_wanted(svc),
                      .slot = 1,
                      .loads = loads};
    if (place_pick(&x, &n, NULL) < 0) return false;
    ensure(loads_add(loads, n, svc, x.def) == 0);
    return true;
}

static double in_batches(void) {
    struct state s;
    struct loads loads = {0};
    uint64_t chosen = 0;
    make(&s);
    double begin = cpu_s(), now = begin;
    for (uint32_t i = 0; i < n_services && now < begin + seconds; i++)
        for (uint32_t k = 0; k < services[i].replicas && now < begin + seconds; k++) {
            if (!choose(&s, &services[i], &loads)) break;
            if (++chosen % LOOK_EVERY == 0) now = cpu_s();
        }
    double rate = (double) chosen / (cpu_s() - begin);
    loads_fini(&loads);
    state_fini(&s);
    return rate;
}

/* Plans until everything has its place, or time is up. */
static uint64_t plan_all(struct state *s, double until) {
    struct plan *p = mem_alloc(sizeof *p);
    ensure(p);
    for (uint32_t i = 0; i < n_services; i += APP_SERVICES)
        for (bool more = true; more && cpu_s() < until;) {
            plan_init(p, s, s->now_ms, UINT64_MAX);
            ensure(plan_app(p, state_app(s, services[i].app)) == 0);
            more = p->n > 0;
            struct err why;
            if (more) ensure(made_apply_all(s, p->entries, p->n, &why) == 0);
            plan_fini(p);
        }
    mem_free(p);
    uint64_t placed = 0;
    void *t;
    for (size_t i = 0; map_next(&s->tasks, &i, NULL, &t);)
        placed += ((struct task *) t)->node != NULL;
    return placed;
}

static double planned(void) {
    struct state s;
    make(&s);
    double begin = cpu_s();
    uint64_t placed = plan_all(&s, begin + seconds);
    double rate = (double) placed / (cpu_s() - begin);
    state_fini(&s);
    return rate;
}

/* Replicas where they may be, by chance: how they came there is not measured. */
static uint64_t fill(struct state *s) {
    uint64_t filled = 0;
    for (uint32_t i = 0; i < n_services; i++) {
        const struct service_of *d = &services[i];
        struct service *svc = state_service(s, d->app, d->name);
        const struct spec_service *def = rule_wanted(svc);
        for (uint32_t slot = 1; slot <= d->replicas * 9 / 10; slot++) {
            Orlop__EntryTaskCreate c = ORLOP__ENTRY_TASK_CREATE__INIT;
            Orlop__EntryTaskAssign a = ORLOP__ENTRY_TASK_ASSIGN__INIT;
            Orlop__TaskAddress address = ORLOP__TASK_ADDRESS__INIT, *list[] = {&address};
            struct node *n = NULL;
            for (int tries = 0; tries < 100 && !n; tries++) {
                n = state_node_numbered(s, 1 + below(n_nodes));
                if (rule_belongs(n, svc, def, 0, NULL) < 0 || rule_fits(n, def, NULL) < 0) n = NULL;
            }
            if (!n) break;
            c.app = svc->app->name;
            c.service = svc->name;
            c.slot = slot;
            c.revision = svc->app->spec->revision;
            c.mod = svc->mod;
            made_apply(s, ORLOP__ENTRY__WHAT_TASK_CREATE, &c);
            const struct network *net = state_network_of(s, svc->app->spec, "n");
            address.network = net->id;
            address.address = net->subnet + 2 + (uint32_t) (filled % 60000);
            a.task = rule_newest(s, svc, slot)->id;
            a.node = n->name;
            a.mod = n->mod;
            a.addresses = list;
            a.n_addresses = 1;
            made_apply(s, ORLOP__ENTRY__WHAT_TASK_ASSIGN, &a);
            filled++;
        }
    }
    return filled;
}

static int compare(const void *a, const void *b) {
    double x = *(const double *) a, y = *(const double *) b;
    return x < y ? -1 : x > y;
}

static size_t allocated(void) {
    struct mallinfo2 m = mallinfo2();
    return m.uordblks + m.hblkhd; /* large tables are mapped */
}

static void one_at_a_time(double *ret_rate, double *ret_p99_us, double *ret_bytes) {
    static double us[SINGLES_MAX];
    struct state s;
    size_t n = 0;
    make(&s);
    size_t before = allocated();
    uint64_t filled = fill(&s);
    *ret_bytes = (double) (allocated() - before) / (double) filled;
    for (double begin = cpu_s(), now = begin; n < SINGLES_MAX && now < begin + seconds;) {
        struct loads loads = {0};
        const struct service_of *d = &services[below(n_services)];
        now = cpu_s();
        bool found = choose(&s, d, &loads);
        loads_fini(&loads);
        if (found) us[n++] = (cpu_s() - now) * 1e6;
    }
    double sum = 0;
    for (size_t i = 0; i < n; i++) sum += us[i];
    qsort(us, n, sizeof *us, compare);
    *ret_rate = (double) n / sum * 1e6;
    *ret_p99_us = us[n * 99 / 100];
    state_fini(&s);
}

int main(int argc, char **argv) {
    uint32_t replicas = 0, limit = 0;
    if (argc != 5 || str_to_u32(argv[1], STATE_NODES_MAX, &n_nodes) < 0 ||
        str_to_u32(argv[2], 1 << 24, &replicas) < 0 ||
        str_to_u32(argv[3], 1 << 16, &n_services) < 0 || str_to_u32(argv[4], 3600, &limit) < 0) {
        fprintf(stderr, "usage: bench_place NODES REPLICAS SERVICES SECONDS\n");
        return 2;
    }
    seconds = limit;
    describe_services(replicas);
    double one, p99, bytes, batches = in_batches(), all = planned();
    one_at_a_time(&one, &p99, &bytes);
    printf("%.0f %.0f %.1f %.0f %.0f\n", batches, one, p99, all, bytes);
    free(services);
    return 0;
}
