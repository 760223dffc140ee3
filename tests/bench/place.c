// SPDX-License-Identifier: Apache-2.0
/* What the planner costs, in this process: NODES unequal machines in 40 racks of 5 zones, SERVICES of very unequal size,
 * REPLICAS in all, of which 30 % spread by zone, 10 % by zone and rack, 20 % want a disk, 20 % have a limit for each
 * node, 10 % avoid another service. Prints:
 *
 *   batches   choices of a node per second, one service after the other
 *   one p99   the same for one replica of any service, when nine of ten are there, each applied before the next; its p99 in us
 *   planned   replicas per second from nothing to assigned: addresses, entries as bytes, and apply included; no log
 *   bytes     of memory for each task, after that
 *   packed    as batches, in a cluster that packs
 *
 * By CPU time, the kernel's included. A single choice has the wall clock's where that is less: to ask for CPU time is a system call.
 * Small clusters are filled several times, for at most SECONDS. For a profile, a last argument says which of them to
 * measure: b(atches), p(acked), a(pplied), 1. With g among them, every third node has 8 GPUs, and every tenth service
 * needs one, in turn shared and reserved, unless it would take over a tenth of those that are left. */
#include <malloc.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "scheduler/plan/plan.h"
#include "scheduler/state/apply/apply.h"
#include "scheduler/state/placement/rules_place.h"
#include "scheduler/state/rules.h"
#include "tests/lib/made.h"

enum {
    APP_SERVICES = 20,
    APP_REPLICAS = 10000,
    LINE = 200,
    SINGLES = 20000,
    REPLICAS_LEAST = 1000000
};

struct service_of {
    char app[16], name[16], line[LINE];
    uint32_t replicas, placed;
    bool first; /* of its app */
};

static uint32_t n_nodes, n_services;
static struct service_of *services;
static double seconds;
static bool with_gpus;

static uint64_t chance = 88172645463325252u;
static uint32_t below(uint32_t n) {
    chance ^= chance << 13;
    chance ^= chance >> 7;
    chance ^= chance << 17;
    return (uint32_t) (chance >> 32) % n;
}

static double seconds_of(clockid_t clock) {
    struct timespec t;
    clock_gettime(clock, &t);
    return (double) t.tv_sec + (double) t.tv_nsec * 1e-9;
}

static double cpu_s(void) {
    return seconds_of(CLOCK_THREAD_CPUTIME_ID);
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
    made_gpus(&inv, with_gpus && number % 3 == 0 ? 8 : 0);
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
    uint32_t gpus = with_gpus ? n_nodes / 3 * 8 : 0;
    for (uint32_t i = 0; i < n_services; i++) {
        struct service_of *d = &services[i];
        d->first = d->replicas > left || in_app == APP_SERVICES;
        if (d->first) apps++, in_app = 0, left = APP_REPLICAS;
        left -= d->replicas;
        snprintf(d->app, sizeof d->app, "a%u", apps);
        snprintf(d->name, sizeof d->name, "s%u", in_app++);
        uint32_t how = below(10);
        char more[128] = "";
        if (how < 4) strcat(more, " spread=node.labels.zone");
        if (how < 1) strcat(more, " spread=node.labels.rack");
        if (how >= 8)
            snprintf(more, sizeof more, " per_node=%u",
                     2 + d->replicas / (n_nodes / 4 + 1) + below(3));
        if (below(10) < 2) strcat(more, " where=node.labels.disk==ssd");
        if (below(10) < 1 && in_app > 1)
            snprintf(more + strlen(more), 32, " avoid=service==s%u", below(in_app - 1));
        if (i % 10 == 0 && gpus && d->replicas <= gpus / 10) {
            gpus -= d->replicas;
            strcat(more, i % 20 ? " gpu=any" : " gpu=reserved");
        }
        snprintf(d->line, sizeof d->line, "service %s replicas=%u cpu=%u memory=%u net=n%s",
                 d->name, d->replicas, below(2 * mean + 1), 1 + below(2 * mean * 3 + 1), more);
    }
    free(weight);
}

static void add_app(struct state *s, uint32_t first) {
    size_t number = map_len(&s->apps);
    const char *lines[1 + APP_SERVICES];
    char network[LINE];
    size_t n = 0;
    snprintf(network, sizeof network, "network n subnet=%zu.%zu.0.0/16", 100 + number / 256,
             number % 256);
    lines[n++] = network;
    for (uint32_t i = first; i < n_services && (i == first || !services[i].first); i++)
        lines[n++] = services[i].line;
    made_app(s, services[first].app, lines, n);
}

static void make(struct state *s) {
    state_init(s);
    s->rules = STATE_VERSION_NEWEST;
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

/* All of it is one plan, and the index is made in it. */
static double in_batches(bool pack) {
    uint64_t chosen = 0;
    double spent = 0;
    while (chosen < REPLICAS_LEAST && spent < seconds) {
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

static void apply_as_bytes(struct state *s, struct plan *p) {
    Orlop__EntryBatch b = ORLOP__ENTRY_BATCH__INIT;
    size_t len;
    b.time_unix_ms = s->now_ms + 1;
    b.entries = p->entries;
    b.n_entries = p->n;
    auto_free uint8_t *data = pb_pack(&b.base, &len);
    ensure(data && apply_bytes(s, s->applied_idx + 1, data, len) == 0);
}

/* Plans until nothing is left to do. */
static void plan_all(struct state *s) {
    auto_free struct plan *p = mem_alloc(sizeof *p);
    ensure(p);
    for (uint32_t i = 0; i < n_services; i++)
        for (bool more = services[i].first; more;) {
            plan_init(p, s, s->now_ms, UINT64_MAX);
            ensure(plan_app(p, state_app(s, services[i].app)) == 0);
            more = p->n > 0;
            if (more) apply_as_bytes(s, p);
            plan_fini(p);
        }
}

static uint64_t count_placed(const struct state *s) {
    uint64_t placed = 0;
    void *n;
    for (size_t i = 0; map_next(&s->nodes, &i, NULL, &n);) placed += ((struct node *) n)->n_tasks;
    return placed;
}

static size_t allocated(void) {
    struct mallinfo2 m = mallinfo2();
    return m.uordblks + m.hblkhd; /* large tables are mapped */
}

/* Memory goes back to the kernel after each round: a small cluster, too, pays for pages that are new. */
static double planned(double *ret_bytes) {
    uint64_t placed = 0;
    double spent = 0;
    while (placed < REPLICAS_LEAST && spent < seconds) {
        struct state s;
        make(&s);
        malloc_trim(0);
        size_t before = allocated();
        double begin = cpu_s();
        plan_all(&s);
        spent += cpu_s() - begin;
        placed += count_placed(&s);
        *ret_bytes = (double) (allocated() - before) / (double) count_placed(&s);
        state_fini(&s);
    }
    return (double) placed / spent;
}

/* Replicas more of D, where the steps of L say. */
static void put(struct state *s, struct service_of *d, const struct loads *l) {
    static uint32_t slots[APP_REPLICAS], nodes[APP_REPLICAS], addresses[APP_REPLICAS];
    const struct service *svc = state_service(s, d->app, d->name);
    struct network *net = state_network_of(s, svc->app->spec, "n");
    Orlop__EntryTasksMake e = ORLOP__ENTRY_TASKS_MAKE__INIT;
    for (uint32_t i = 0; i < l->n; i++) {
        slots[i] = ++d->placed;
        nodes[i] = l->steps[i].node->number;
        addresses[i] = net->subnet + 2 + (uint32_t) svc->app->n_tasks + i;
    }
    e.app = svc->app->name;
    e.service = svc->name;
    e.mod = svc->mod;
    e.planned_idx = s->applied_idx;
    e.slots = slots;
    e.nodes = nodes;
    e.addresses = addresses;
    e.n_slots = e.n_nodes = e.n_addresses = l->n;
    e.networks = &net->id;
    e.n_networks = 1;
    if (l->n) made_apply(s, ORLOP__ENTRY__WHAT_TASKS_MAKE, &e);
    ensure(net->n_users >= svc->app->n_tasks); /* all are assigned */
}

/* Nine of ten replicas, where the planner puts them. */
static void fill(struct state *s) {
    for (uint32_t i = 0; i < n_services; i++) {
        struct loads loads = {0};
        const struct place x = place_of(s, &services[i], &loads);
        services[i].placed = 0;
        while (loads.n < services[i].replicas * 9 / 10 && choose(&x)) continue;
        put(s, &services[i], &loads);
        loads_fini(&loads);
    }
}

/* Ten for each service, on average. Their times go to US, behind the N that are there. */
static size_t add_singles(struct state *s, double us[static SINGLES], size_t n) {
    for (size_t tries = 0; n < SINGLES && tries < 10 * (size_t) n_services; tries++) {
        struct loads loads = {0};
        struct service_of *d = &services[below(n_services)];
        if (d->placed == d->replicas) continue;
        const struct place x = place_of(s, d, &loads);
        double cpu = cpu_s(), begin = seconds_of(CLOCK_MONOTONIC);
        const struct node *found = choose(&x);
        loads_fini(&loads);
        double wall = seconds_of(CLOCK_MONOTONIC) - begin;
        us[n++] = fmin(wall, cpu_s() - cpu) * 1e6;
        if (found) put(s, d, &(struct loads){.steps = &(struct load_step){.node = found}, .n = 1});
    }
    return n;
}

static int compare(const void *a, const void *b) {
    double x = *(const double *) a, y = *(const double *) b;
    return x < y ? -1 : x > y;
}

static double one_at_a_time(double *ret_p99_us) {
    static double us[SINGLES];
    double sum = 0, until = cpu_s() + seconds;
    size_t n = 0;
    while (n < SINGLES / 2 && cpu_s() < until) {
        struct state s;
        make(&s);
        fill(&s);
        n = add_singles(&s, us, n);
        state_fini(&s);
    }
    for (size_t i = 0; i < n; i++) sum += us[i];
    qsort(us, n, sizeof *us, compare);
    *ret_p99_us = us[n * 99 / 100];
    return (double) n / sum * 1e6;
}

int main(int argc, char **argv) {
    uint32_t replicas = 0, limit = 0;
    if (argc < 5 || argc > 6 || str_to_u32(argv[1], STATE_NODES_MAX, &n_nodes) < 0 ||
        str_to_u32(argv[2], 1 << 24, &replicas) < 0 ||
        str_to_u32(argv[3], 1 << 16, &n_services) < 0 || str_to_u32(argv[4], 3600, &limit) < 0) {
        fprintf(stderr, "usage: bench_place NODES REPLICAS SERVICES SECONDS [bpa1g]\n");
        return 2;
    }
    seconds = limit;
    const char *only = argc > 5 ? argv[5] : "bpa1";
    with_gpus = strchr(only, 'g');
    describe_services(replicas);
    double p99 = 0, bytes = 0;
    double batches = strchr(only, 'b') ? in_batches(false) : 0;
    double packed = strchr(only, 'p') ? in_batches(true) : 0;
    double all = strchr(only, 'a') ? planned(&bytes) : 0;
    double one = strchr(only, '1') ? one_at_a_time(&p99) : 0;
    printf("%.0f %.0f %.1f %.0f %.0f %.0f\n", batches, one, p99, all, bytes, packed);
    free(services);
    return 0;
}
