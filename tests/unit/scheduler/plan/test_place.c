// SPDX-License-Identifier: Apache-2.0
/* Clusters, services and what happens to them, at random. The index, which lives through all of it, picks the node that the plain
 * search picks; no constraint is broken and no capacity exceeded; who is made to leave has a lower priority; and no claim outlasts
 * its victims. A failure prints its seed: PLACE_SEEDS=A-B runs those. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "scheduler/plan/fit.h"
#include "scheduler/plan/plan.h"
#include "scheduler/state/place_policy.h"
#include "scheduler/state/placement/preemption.h"
#include "scheduler/state/rules_move.h"
#include "tests/lib/made.h"

enum { SEEDS = 150, SERVICES = 6, LINE = 400, PICKS = 25, ROUNDS = 8 };

static uint64_t state_of_random;
static unsigned long seed, n_found, n_victims;

#define holds(what)                                                                                \
    do {                                                                                           \
        if (!(what)) fail_msg("PLACE_SEEDS=%lu-%lu: %s", seed, seed, #what);                       \
    } while (0)

static uint32_t below(uint32_t n) {
    state_of_random = state_of_random * 6364136223846793005u + 1442695040888963407u;
    return (uint32_t) (state_of_random >> 33) % n;
}

static bool chance(uint32_t percent) {
    return below(100) < percent;
}

/* Few sizes and values: nodes that are equal, and ties. */
static void add_nodes(struct state *s, uint32_t n) {
    for (uint32_t i = s->next_node + 1; n--; i++) {
        Orlop__Inventory inv = ORLOP__INVENTORY__INIT;
        char name[16], zone[16], rack[16];
        const char *labels[4];
        size_t n_labels = 0;
        snprintf(name, sizeof name, "n%u", i);
        snprintf(zone, sizeof zone, "zone=%u", below(3));
        snprintf(rack, sizeof rack, "rack=%u", below(6));
        if (chance(80)) labels[n_labels++] = zone;
        if (chance(60)) labels[n_labels++] = rack;
        if (chance(50)) labels[n_labels++] = "disk=ssd";
        inv.cpu_millis = 1000 * (1 + below(3));
        inv.memory_bytes = (uint64_t) (1 + below(3)) << 30;
        inv.rules = chance(50) ? STATE_VERSION_NEWEST : 0;
        inv.limits_disk = chance(50);
        if (chance(80)) made_gpus(&inv, below(4));
        if (chance(50)) labels[n_labels++] = "resource.licence=2";
        made_node(s, name, &inv, labels, n_labels);
    }
}

static void add_services(struct state *s, const char *app, uint32_t *port) {
    static const char *const options[] = {" spread=node.labels.zone",
                                          " spread=node.labels.rack",
                                          " where=node.labels.disk==ssd",
                                          " where=node.hostname!=n2",
                                          " per_node=1",
                                          " per_node=3",
                                          " port=/host",
                                          " mount=data:/data",
                                          " mount=/srv:/srv",
                                          " gpu=any",
                                          " gpu=all",
                                          " gpu=reserved",
                                          " resource=licence",
                                          " root=64",
                                          " order=start-first",
                                          " partition=stop",
                                          " prefer=node.labels.disk==ssd",
                                          " avoid=node.labels.zone==1",
                                          " avoid=node.hostname==n1",
                                          " prefer=service==s1",
                                          " prefer=service==s3",
                                          " avoid=service==s2",
                                          " avoid=service==s3"};
    char text[SERVICES][LINE];
    uint32_t first = 0;
    const char *lines[1 + SERVICES] = {"volume data"};
    for (uint32_t i = 0; i < SERVICES; i++) {
        bool shares = i && chance(20);
        uint32_t replicas = 1 + below(shares ? first : 12);
        if (!i) first = replicas;
        size_t at = (size_t) snprintf(text[i], LINE, "service s%u replicas=%u cpu=%u memory=%u", i,
                                      replicas, 50 * below(8), 50 * below(8));
        if (shares) at += (size_t) snprintf(text[i] + at, LINE - at, " shares=s0 needs=s0:started");
        if (chance(40)) at += (size_t) snprintf(text[i] + at, LINE - at, " priority=%u", below(3));
        for (size_t k = 0; k < array_len(options); k++) {
            if (!chance(k < 2 ? 30 : 10) || (k == 5 && strstr(text[i], "per_node"))) continue;
            if (strstr(options[k], "port=") && strstr(text[i], "shares=")) continue;
            if (strstr(options[k], "port="))
                at += (size_t) snprintf(text[i] + at, LINE - at, " port=%u:80/host", ++*port);
            else
                at += (size_t) snprintf(text[i] + at, LINE - at, "%s", options[k]);
        }
        lines[1 + i] = text[i];
    }
    made_app(s, app, lines, 1 + SERVICES);
}

static struct node *any_node(const struct state *s) {
    void *n = NULL;
    size_t at = 0;
    for (uint32_t k = 1 + below((uint32_t) map_len(&s->nodes)); k; k--)
        map_next(&s->nodes, &at, NULL, &n);
    return n;
}

/* --- each choice ----------------------------------------------------------------------------- */

int __real_fit_pick(const struct place *p, const struct node **ret);
int __wrap_fit_pick(const struct place *p, const struct node **ret);

int __wrap_fit_pick(const struct place *p, const struct node **ret) {
    const struct node *right = NULL;
    int r = __real_fit_pick(p, ret), s = place_search(p, &right, NULL);
    holds(r == s || (r == -EAGAIN && s < 0));
    if (r == 0 && *ret != right)
        fail_msg("PLACE_SEEDS=%lu-%lu: %s of %s: index %s, search %s", seed, seed, p->svc->name,
                 p->svc->app->name, (*ret)->name, right->name);
    n_found += r == 0;
    return r;
}

struct given {
    const struct node *node;
    const struct service *svc;
    const struct spec_service *def;
};

/* As no planner does: back and forth between services, and nothing of it is applied. */
static void pick_wildly(const struct state *s) {
    struct loads loads = {0};
    struct given given[PICKS];
    const struct service *svc = NULL;
    for (uint32_t i = 0, n = 0; i < PICKS; i++) {
        char name[8];
        snprintf(name, sizeof name, "s%u", below(SERVICES));
        if (!svc || chance(15)) svc = state_service(s, chance(50) ? "one" : "two", name);
        struct place p = {.s = s,
                          .svc = svc,
                          .spec = state_spec_of(svc),
                          .def = rule_wanted(svc),
                          .slot = 1 + below(12),
                          .loads = &loads};
        if (chance(10)) p.but = any_node(s);
        if (chance(5)) p.only = any_node(s);
        const struct node *node;
        if (place_pick(&p, &node, NULL) == 0 && chance(85)) {
            given[n++] = (struct given){node, chance(95) ? svc : NULL, p.def};
            assert_int_equal(loads_add(&loads, node, given[n - 1].svc, p.def), 0);
        }
        if (n && chance(8)) {
            struct given *g = &given[below(n)];
            assert_int_equal(loads_subtract(&loads, g->node, g->svc, g->def), 0);
            *g = given[--n];
        }
    }
    loads_fini(&loads);
}

/* --- what is applied ------------------------------------------------------------------------- */

static void assigned_well(const struct task *t) {
    const Orlop__Placement *how = t->def->def->placement;
    const struct node *n = t->node;
    uint64_t cpu = 0, memory = 0;
    uint32_t mates = 0;
    list_each_entry (const struct task, o, &n->tasks, node_link) {
        cpu += o->holds ? o->def->def->resources->cpu_reservation_millis : 0;
        memory += o->holds ? o->def->def->resources->memory_reservation_bytes : 0;
        mates += o->service == t->service && rule_lives(o) && rule_settled(o);
    }
    holds(n->up && n->mode == ORLOP__NODE_MODE__NODE_ACTIVE);
    holds(cpu * 100 <= n->inventory->cpu_millis * n->state->placing.cpu_percent);
    holds(memory * 100 <= n->inventory->memory_bytes * n->state->placing.memory_percent);
    for (size_t i = 0; how && i < how->n_constraints; i++)
        holds(rule_meets(n, how->constraints[i]));
    holds(!how || !how->max_replicas_per_node || mates <= how->max_replicas_per_node);
    holds(!t->def->def->n_ports || mates <= 1);
}

/* No GPU is reserved twice, and no node gives out more than its two licences. */
static void reservations_are_exclusive(const struct node *n) {
    size_t licences = 0;
    unsigned gpus = 0;
    list_each_entry (const struct task, t, &n->tasks, node_link) {
        const Orlop__Service *def = t->def->def;
        licences += t->holds ? def->n_generic_resources : 0;
        for (size_t i = 0; t->holds && i < def->n_device_requests; i++) {
            if (!*def->device_requests[i]->resource) continue;
            unsigned gpu = 1U << (*t->more->devices->names[i] - '0');
            holds(!(gpus & gpu) && !(gpu >> n->inventory->n_devices));
            gpus |= gpu;
        }
    }
    holds(licences <= (map_get(&n->labels, "resource.licence") ? 2 : 0));
}

static void observe(void *, const struct change *c) {
    if (c->kind == CHANGE_TASK_ASSIGNED) assigned_well(c->task);
    if (c->kind == CHANGE_TASK_ASSIGNED) reservations_are_exclusive(c->task->node);
    n_victims += c->kind == CHANGE_TASK_PREEMPTED;
}

static void claims_are_fair(const struct plan *p) {
    for (size_t i = 0; i < p->n; i++) {
        if (p->entries[i]->what_case != ORLOP__ENTRY__WHAT_TASK_CLAIM) continue;
        const Orlop__EntryTaskClaim *e = p->entries[i]->task_claim;
        const Orlop__Choice *own = state_task(p->s, e->task)->def->def->choice;
        for (size_t k = 0; k < e->n_victims; k++) {
            const Orlop__Choice *other = state_task(p->s, e->victims[k])->def->def->choice;
            holds(own && own->priority > (other ? other->priority : 0));
        }
    }
}

static bool plan_once(struct state *s) {
    auto_free struct plan *p = mem_alloc(sizeof *p);
    struct err why;
    void *a;
    assert_non_null(p);
    plan_init(p, s, s->now_ms, UINT64_MAX);
    for (size_t i = 0; map_next(&s->apps, &i, NULL, &a);) assert_int_equal(plan_app(p, a), 0);
    claims_are_fair(p);
    bool any = p->n > 0;
    int r = made_apply_all(s, p->entries, p->n, &why);
    plan_fini(p);
    /* One volume may be placed twice by one plan. */
    if (r == -ENOSPC) fail_msg("PLACE_SEEDS=%lu-%lu: %s", seed, seed, why.text);
    return any;
}

/* What is told to stop has gone, all else runs; FAILING of a hundred end by themselves, and may hold on. */
static bool obey(struct state *s, uint32_t failing) {
    enum { MOST = 64 };
    bool any = false;
    map_each (struct node, n, &s->nodes) {
        Orlop__TaskStatus said[MOST], *list[MOST];
        char ids[MOST][STATE_TASK_ID_MAX];
        Orlop__EntryTaskStatus e = ORLOP__ENTRY_TASK_STATUS__INIT;
        list_each_entry (const struct task, t, &n->tasks, node_link) {
            bool stops = t->want == ORLOP__WANT__WANT_STOP || rule_final(t),
                 fails = chance(failing);
            if (!n->up || !t->holds || e.n_tasks == MOST || (!stops && !fails && rule_started(t)))
                continue;
            Orlop__TaskStatus *st = list[e.n_tasks] = &said[e.n_tasks];
            orlop__task_status__init(st);
            snprintf(str_writable(st->task = ids[e.n_tasks++]), sizeof ids[0], "%s", t->id);
            st->boot = st->attempt = 1;
            st->started_unix_ms = s->now_ms;
            st->state = stops   ? ORLOP__TASK_STATE__SHUTDOWN
                        : fails ? ORLOP__TASK_STATE__REJECTED
                                : ORLOP__TASK_STATE__RUNNING;
            st->gone = stops || chance(50);
        }
        e.node = n->name;
        e.tasks = list;
        if (e.n_tasks) made_apply(s, ORLOP__ENTRY__WHAT_TASK_STATUS, &e);
        any |= e.n_tasks > 0;
    }
    return any;
}

static void set_mode(struct state *s, struct node *n) {
    Orlop__NodeModeRequest r = ORLOP__NODE_MODE_REQUEST__INIT;
    r.request = made_request();
    r.node = n->name;
    r.mode = (Orlop__NodeMode) below(3);
    made_apply(s, ORLOP__ENTRY__WHAT_NODE_MODE, &r);
}

static void down_or_up(struct state *s, struct node *n) {
    Orlop__EntryNodeDown down = ORLOP__ENTRY_NODE_DOWN__INIT;
    Orlop__EntryNodeSync sync = ORLOP__ENTRY_NODE_SYNC__INIT;
    Orlop__EntryNodeUp up = ORLOP__ENTRY_NODE_UP__INIT;
    down.node = sync.node = up.node = n->name;
    up.acked_idx = UINT64_MAX;
    if (n->up) {
        made_apply(s, ORLOP__ENTRY__WHAT_NODE_DOWN, &down);
        return;
    }
    made_apply(s, ORLOP__ENTRY__WHAT_NODE_SYNC, &sync);
    made_apply(s, ORLOP__ENTRY__WHAT_NODE_UP, &up);
}

static void remove_node(struct state *s, const struct node *n) {
    Orlop__NodeRemoveRequest r = ORLOP__NODE_REMOVE_REQUEST__INIT;
    char name[16];
    snprintf(name, sizeof name, "%s", n->name);
    r.request = made_request();
    r.node = name;
    r.force = true;
    if (map_len(&s->nodes) > 1) made_apply(s, ORLOP__ENTRY__WHAT_NODE_REMOVE, &r);
}

static void disturb(struct state *s) {
    const char *const label[] = {chance(50) ? "zone=1" : "disk=ssd"};
    if (chance(25)) set_mode(s, any_node(s));
    if (chance(25)) down_or_up(s, any_node(s));
    if (chance(5)) made_labels(s, any_node(s)->name, label, 1);
    if (chance(5)) remove_node(s, any_node(s));
    if (chance(5)) add_nodes(s, 1);
    if (chance(3)) made_placing(s, chance(50), 0);
    s->now_ms += below(3000);
}

static void comes_to_rest(struct state *s) {
    for (int rounds = 0; plan_once(s) | obey(s, 0); rounds++) holds(rounds < 200);
    map_each (const struct node, n, &s->nodes)
        holds(list_empty(&n->claims) && !n->cpu_claimed_millis && !n->memory_claimed_bytes);
}

static void run(void) {
    struct state s;
    uint32_t port = 0; /* each is of one service */
    state_of_random = seed;
    state_init(&s);
    state_observe(&s, observe, NULL);
    s.rules = STATE_VERSION_NEWEST;
    if (chance(50)) made_placing(&s, chance(60), chance(70) ? 0 : 50 + 50 * below(4));
    add_nodes(&s, 1 + below(chance(20) ? 60 : 9));
    add_services(&s, "one", &port);
    for (uint32_t round = 0, second = below(4); round < ROUNDS; round++) {
        if (round == second) add_services(&s, "two", &port);
        (void) plan_once(&s);
        if (chance(80)) (void) obey(&s, chance(30) ? 20 : 0);
        disturb(&s);
        if (round >= second && chance(40)) pick_wildly(&s);
    }
    comes_to_rest(&s);
    state_fini(&s);
}

static void test_random_clusters_keep_the_rules(void **) {
    unsigned long first = 1, last = SEEDS;
    const char *seeds = getenv("PLACE_SEEDS");
    if (seeds) assert_int_equal(sscanf(seeds, "%lu-%lu", &first, &last), 2);
    for (seed = first; seed <= last; seed++) run();
    print_message("%lu nodes found, %lu victims\n", n_found, n_victims);
    assert_true(n_found >= (last - first) * PICKS && n_victims >= (last - first) / 4);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_random_clusters_keep_the_rules),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
