// SPDX-License-Identifier: Apache-2.0
/* What the planner costs, in this process: NODES unequal machines in 40 racks of 5 zones, SERVICES of very unequal size,
 * REPLICAS in all, of which 30 % spread by zone, 10 % by zone and rack, 20 % want a disk, 20 % have a limit for each
 * node. Prints, by CPU time:
 *
 *   batches   choices of a node per second, one service after the other
 *   one p99   the same for one replica of any service, when nine of ten are there, each applied before the next; its p99 in us
 *   planned   replicas per second from nothing to assigned: entries, addresses and apply included; no log
 *   bytes     of memory for each task
 *   packed    as batches, in a cluster that packs */
#include <malloc.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "runtime/base/mem.h"
#include "runtime/base/str.h"
#include "scheduler/plan/plan.h"
#include "scheduler/state/blocks.h"
#include "scheduler/state/rules.h"
#include "scheduler/state/rules_place.h"
#include "tests/lib/made.h"

enum {
    APP_SERVICES = 20,
    APP_REPLICAS = 10000,
    LINE = 200,
    SINGLES_MAX = 20000,
    BATCHED_LEAST = 500000
};

struct service_of {
    char app[16], name[16], line[LINE];
    uint32_t replicas, placed;
    bool first; /* of its app */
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
    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &t);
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

/* What is too much for an app, and what rounding leaves, goes to all in turn. */
static void share_out(uint32_t replicas, const double *weight, double sum) {
    uint32_t given = 0;
    ensure(replicas <= (uint64_t) n_services * APP_REPLICAS);
    for (uint32_t i = 0; i < n_services; i++) {
        double share = weight[i] / sum * replicas;
        given += services[i].replicas = share > APP_REPLICAS ? APP_REPLICAS : (uint32_t) share;
    }
    for (uint32_t i = 0; given < replicas; i = (i + 1) % n_services)
        if (services[i].replicas < APP_REPLICAS) services[i].replicas++, given++;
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
    share_out(replicas, weight, sum);
    uint32_t mean = (uint32_t) (n_nodes * 41000.0 * 0.8 / replicas), left = 0, apps = 0, in_app = 0;
    for (uint32_t i = 0; i < n_services; i++) {
        struct service_of *d = &services[i];
        d->first = d->replicas > left || in_app == APP_SERVICES;
        if (d->first) apps++, in_app = 0, left = APP_REPLICAS;
        left -= d->replicas;
        snprintf(d->app, sizeof d->app, "a%u", apps);
        snprintf(d->name, sizeof d->name, "s%u", in_app++);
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
    size_t number = map_len(&s->apps); /* the pools are from 10.80 on */
    ensure(number < 128 + 80);
    const char *lines[1 + APP_SERVICES];
    char network[LINE];
    size_t n = 0;
    snprintf(network, sizeof network, "network n subnet=10.%zu.0.0/16", (128 + number) % 256);
    lines[n++] = network;
    for (uint32_t i = first; i < n_services && (i == first || !services[i].first); i++)
        lines[n++] = services[i].line;
    made_app(s, services[first].app, lines, n);
}

static void make(struct state *s) {
    state_init(s);
    s->rules = RULES_NEWEST;
    chance = 88172645463325252u;
    for (uint32_t i = 1; i <= n_nodes; i++) add_node(s, i);
    for (uint32_t i = 0; i < n_services; i++)
        if (services[i].first) add_app(s, i);
}

/* --- what is measured ------------------------------------------------------------------------ */

static struct place place_of(const struct state *s, const struct service_of *d,
                             struct loads *loads) {
    struct service *svc = state_service(s, d->app, d->name);
    return (struct place){.s = s,
                          .svc = svc,
                          .spec = state_spec_of(svc),
                          .def = rule_wanted(svc),
                          .slot = 1,
                          .loads = loads};
}

static const struct node *choose(const struct place *x) {
    const struct node *n;
    if (place_pick(x, &n, NULL) < 0) return NULL;
    ensure(loads_add(x->loads, n, x->svc, x->def) == 0);
    return n;
}

/* All of it is one plan, and the index is made in it. Small clusters are filled several times. */
static double in_batches(bool pack) {
    uint64_t chosen = 0;
    double spent = 0;
    while (chosen < BATCHED_LEAST && spent < seconds) {
        struct state s;
        struct loads loads = {0};
        make(&s);
        made_placing(&s, pack, 0);
        double begin = cpu_s();
        for (uint32_t i = 0; i < n_services; i++) {
            const struct place x = place_of(&s, &services[i], &loads);
            for (uint32_t k = 0; k < services[i].replicas && choose(&x); k++) chosen++;
        }
        loads_fini(&loads);
        spent += cpu_s() - begin;
        state_fini(&s);
    }
    return (double) chosen / spent;
}

/* Plans until everything has its place, or time is up. */
static uint64_t plan_all(struct state *s, double until) {
    struct plan *p = mem_alloc(sizeof *p);
    ensure(p);
    for (uint32_t i = 0; i < n_services; i++)
        for (bool more = services[i].first; more && cpu_s() < until;) {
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

/* One more replica of D, on N. */
static void put(struct state *s, struct service_of *d, const struct node *n) {
    static uint32_t hosts;
    const struct service *svc = state_service(s, d->app, d->name);
    const struct network *net = state_network_of(s, svc->app->spec, "n");
    Orlop__EntryTaskCreate c = ORLOP__ENTRY_TASK_CREATE__INIT;
    Orlop__EntryTaskAssign a = ORLOP__ENTRY_TASK_ASSIGN__INIT;
    Orlop__TaskAddress address = ORLOP__TASK_ADDRESS__INIT, *list[] = {&address};
    c.app = svc->app->name;
    c.service = svc->name;
    c.slot = ++d->placed;
    c.revision = svc->app->spec->revision;
    c.mod = svc->mod;
    made_apply(s, ORLOP__ENTRY__WHAT_TASK_CREATE, &c);
    address.network = net->id;
    do address.address = net->subnet + 2 + hosts++ % 60000;
    while (blocks_holder(net, address.address));
    a.task = rule_newest(s, svc, c.slot)->id;
    a.node = n->name;
    a.mod = n->mod;
    a.addresses = list;
    a.n_addresses = 1;
    made_apply(s, ORLOP__ENTRY__WHAT_TASK_ASSIGN, &a);
}

/* Nine of ten replicas, where the planner puts them. */
static uint64_t fill(struct state *s) {
    uint64_t filled = 0;
    for (uint32_t i = 0; i < n_services; i++) {
        struct loads loads = {0};
        const struct place x = place_of(s, &services[i], &loads);
        while (loads.n < services[i].replicas * 9 / 10 && choose(&x)) filled++;
        for (uint32_t k = 0; k < loads.n; k++) put(s, &services[i], loads.steps[k].node);
        loads_fini(&loads);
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
    for (size_t tries = 0; tries < SINGLES_MAX && tries < 10 * (size_t) n_services; tries++) {
        struct loads loads = {0};
        struct service_of *d = &services[below(n_services)];
        if (d->placed == d->replicas) continue;
        const struct place x = place_of(&s, d, &loads);
        double begin = cpu_s();
        const struct node *found = choose(&x);
        loads_fini(&loads);
        us[n++] = (cpu_s() - begin) * 1e6;
        if (found) put(&s, d, found);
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
    double one, p99, bytes, batches = in_batches(false), packed = in_batches(true), all = planned();
    one_at_a_time(&one, &p99, &bytes);
    printf("%.0f %.0f %.1f %.0f %.0f %.0f\n", batches, one, p99, all, bytes, packed);
    free(services);
    return 0;
}
