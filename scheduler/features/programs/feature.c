// SPDX-License-Identifier: Apache-2.0
/* Reports schedulers that lack a program which only the leader runs. Otherwise nobody would notice until after an election. */
#include <stdio.h>

#include "programs.pb-c.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/platform/host_programs.h"
#include "scheduler/fanout/node_call.h"
#include "scheduler/features/descriptors.h"
#include "scheduler/problems/derive.h"

enum {
    REVIEW_TICKS = 3,
    RECHECK_MS = 300000,
    RETRY_MS = 10000, /* while a program is missing, or the node does not respond */
    RESPONSE_BYTES = 64 << 10,
};

/* Whether one scheduler has the programs of one feature. */
struct check {
    char node[sizeof((struct member *) NULL)->node];
    bool is_needed;
    int64_t due_ms; /* monotonic */
    struct node_call *call;
    struct program_advice missing; /* `problem` is "" if nothing is known to be missing */
};

struct programs {
    struct map checks; /* by "NODE FEATURE" */
    unsigned ticks;
};

static void on_response(void *ctx, struct node_call *, const void *message) {
    struct check *k = ctx;
    const Orlop__ProgramsResponse *r = message;
    if (!r) return;

    const struct host_program *p = r->n_missing ? host_program_named(r->missing[0]->name) : NULL;
    if (p) {
        k->missing = host_program_install_advice(p, r->missing[0]->version,
                                                 package_manager_named(r->package_manager));
    } else {
        k->missing = (struct program_advice){0};
        k->due_ms = clock_mono_ms() + RECHECK_MS;
    }
}

static void ask_node(struct sched *s, struct check *k, const char *feature) {
    static const struct node_call_ops ops = {.type = &orlop__programs_response__descriptor,
                                             .decode_bytes = RESPONSE_BYTES,
                                             .response = on_response};
    Orlop__ProgramsRequest q = ORLOP__PROGRAMS_REQUEST__INIT;
    q.feature = feature;
    k->due_ms = clock_mono_ms() + RETRY_MS;
    if (node_call_start(s, k->node, ORLOP__PROGRAMS_METHOD__NODE_PROGRAMS, &q.base, &ops, k,
                        &k->call) == 0)
        node_call_set_timeout(s, k->call, RETRY_MS);
}

static struct check *find_or_add_check(struct programs *p, const char *node, const char *feature) {
    auto_free char *key = mem_printf("%s %s", node, feature);
    if (!key) sched_die("out of memory");
    struct check *k = map_get(&p->checks, key);
    if (k) return k;

    k = mem_zalloc(sizeof *k);
    if (!k || map_set(&p->checks, key, k) < 0) sched_die("out of memory");
    snprintf(k->node, sizeof k->node, "%s", node);
    return k;
}

/* Removes the checks that are not marked as needed, and clears the mark of the others. */
static void sweep_checks(struct programs *p) {
    const char *key;
    void *value;
    for (size_t i = 0; map_next(&p->checks, &i, &key, &value);) {
        struct check *k = value;
        if (k->is_needed) {
            k->is_needed = false;
            continue;
        }
        node_call_cancel(k->call);
        mem_free(map_del(&p->checks, key));
    }
}

/* A single scheduler is the leader already, so its jobs report what they lack. */
static void start_due_checks(struct sched *s, struct programs *p) {
    auto_strv struct strv features = {0};
    if (s->state.n_members < 2) return;
    feature_each (f, leader_programs)
        if (f->leader_programs(&s->state, &features) < 0) sched_die("out of memory");

    for (size_t i = 0; i < s->state.n_members; i++) {
        for (size_t f = 0; f < features.n; f++) {
            struct check *k = find_or_add_check(p, s->state.members[i].node, features.v[f]);
            k->is_needed = true;
            if (!k->call && k->due_ms <= clock_mono_ms()) ask_node(s, k, features.v[f]);
        }
    }
}

static void stop_checks(struct sched *s) {
    struct programs *p = feature_data(s, &programs_feature);
    sweep_checks(p);
    map_fini(&p->checks);
    p->ticks = 0;
}

static void tick_checks(struct sched *s, bool) {
    struct programs *p = feature_data(s, &programs_feature);
    if (!s->ready) {
        stop_checks(s);
    } else if (p->ticks++ % REVIEW_TICKS == 0) {
        start_due_checks(s, p);
        sweep_checks(p);
    }
}

/* A node has one problem of a kind, so it names the first missing program. */
static const struct program_advice *first_missing_program(const struct programs *p,
                                                          const char *node) {
    map_each (const struct check, k, &p->checks)
        if (*k->missing.problem && str_eq(k->node, node)) return &k->missing;
    return NULL;
}

static void report_missing_programs(struct sched *s, const struct problem_sink *to) {
    const struct programs *p = feature_data(s, &programs_feature);
    for (size_t i = 0; i < s->state.n_members; i++) {
        const char *node = s->state.members[i].node;
        const struct program_advice *missing = first_missing_program(p, node);
        if (!missing) continue;

        auto_free char *remedy =
            *missing->remedy ? mem_printf("on %s: %s", node, missing->remedy) : NULL;
        const struct finding f = {.kind = PROBLEM_PROGRAM_MISSING, .node = node, .remedy = remedy};
        problem_report(to, f, "on scheduler %s, %s while it is the leader", node, missing->problem);
    }
}

const struct feature programs_feature = {
    .data_size = sizeof(struct programs),
    .stop = stop_checks,
    .tick = tick_checks,
    .cluster_problems = report_missing_programs,
};
