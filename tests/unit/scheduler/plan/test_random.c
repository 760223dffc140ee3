// SPDX-License-Identifier: Apache-2.0
/* Users, nodes and time at random, the invariants after every entry. Two kinds of run: after an administrator's updates
 * everybody behaves, and the cluster must come to rest as wanted; after all verbs of everybody (random_verbs.h) it must be
 * possible to remove everything. A failure prints its seed and its trace. RANDOM_SEEDS=FIRST-LAST runs others. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "random_verbs.h"
#include "scenario.h"

enum { SEEDS = 200, STEPS = 120, VERBS_SEEDS = 120, SCRIPT_MAX = 1 << 20 };

static const char *pick(const char *const *v, size_t n) {
    return v[random_below((uint32_t) n)];
}

/* db <- migrate (one-shot) <- api <- web, of changing images, sizes and conditions. */
static void apply_app(struct buf *b, const char *app) {
    static const char *const conditions[] = {"started", "healthy", "started:restart"};
    static const char *const updates[] = {"",
                                          " order=start-first",
                                          " order=start-first failure=rollback monitor=5000",
                                          " failure=rollback parallel=2",
                                          " order=start-first failure=continue parallel=0",
                                          " ratio=400 monitor=5000 delay=3000",
                                          " order=start-first mount=data:/data monitor=100",
                                          " mode=global",
                                          " partition=stop order=start-first",
                                          " failure=rollback ip=10.90.0.5",
                                          " failure=rollback ip=10.90.0.6"};
    static const char *const forced[] = {"", "", "", "", " force=db", " again=db", " again=api"};
    buf_printf(b, "$ network default%s\n",
               str_eq(app, "one") && random_below(4) ? " subnet=10.90.0.0/24" : "");
    if (random_below(3)) buf_puts(b, "$ network back internal\n");
    /* Made by hand, or the other app's. */
    bool joins = str_eq(app, "two") && random_below(2);
    if (joins)
        buf_printf(b, "$ network door external name=%s\n",
                   random_below(2) ? "shared" : "one_default");
    buf_puts(b, "$ volume data\n");
    buf_printf(b, "$ service db net=default image=db:%u\n", random_below(2));
    buf_printf(b, "$ service migrate net=default%s needs=db:started\n", joins ? " net=door" : "");
    const char *update = pick(updates, array_len(updates));
    /* One draw for each statement: compilers evaluate arguments in different orders, and a seed must give one script. */
    const uint32_t tag = random_below(3);
    const char *image = random_below(4) ? "api" : "bad";
    buf_printf(b, "$ service api net=default replicas=%u image=%s:%u needs=migrate:completed%s\n",
               strstr(update, "global") ? 1 : random_below(4), image, tag, update);
    if (random_below(4)) {
        const char *condition = pick(conditions, 3);
        const uint32_t web_tag = random_below(2);
        buf_printf(b, "$ service web net=default%s replicas=%u image=web:%u needs=api:%s\n",
                   joins ? " net=door" : "", 1 + random_below(3), web_tag, condition);
    }
    buf_printf(b, "$ apply %s%s\n", app, pick(forced, array_len(forced)));
}

/* What a node may say of any task, in any order: apply must take it or leave it. */
static void say(struct buf *b, const char *app) {
    static const char *const services[] = {"db", "migrate", "api", "web"};
    static const char *const words[] = {"running",
                                        "running healthy",
                                        "running unhealthy",
                                        "running starting",
                                        "preparing",
                                        "starting",
                                        "failed exit=1",
                                        "failed exit=1 gone",
                                        "complete exit=0",
                                        "complete exit=0 gone",
                                        "rejected",
                                        "rejected gone",
                                        "shutdown",
                                        "shutdown gone",
                                        "stopping",
                                        "running attempt=2",
                                        "running attempt=3 healthy"};
    const char *report = pick(words, array_len(words));
    const uint32_t slot = 1 + random_below(3);
    buf_printf(b, "$ maybe %s-%s-%u %s\n", app, pick(services, 4), slot, report);
}

static uint32_t nodes;

static void step(struct buf *b) {
    static const char *const apps[] = {"one", "two"}, *const modes[] = {"active", "cordoned",
                                                                        "draining"};
    const char *app = pick(apps, 2);
    switch (random_below(nodes > 1 ? 18 : 17)) {
    case 0:
        apply_app(b, app);
        break;
    case 1:
        buf_printf(b, "$ scale %s api=%u\n", app, random_below(5));
        break;
    case 2:
        buf_printf(b, "$ restart %s%s\n", app, random_below(2) ? "" : " db");
        break;
    case 3:
        buf_printf(b, "$ remove %s%s\n", app, random_below(2) ? " leave" : "");
        break;
    case 4: {
        const uint32_t node = 1 + random_below(nodes);
        buf_printf(b, "$ %s n%u\n", random_below(2) ? "down" : "up", node);
        break;
    }
    case 5:
        buf_printf(b, "$ time +%u\n", random_below(150000));
        break;
    case 6:
        buf_puts(b, random_below(2) ? "$ acks off\n" : "$ acks on\n");
        break;
    case 7:
        if (random_below(4))
            buf_puts(b, "$ obey\n");
        else
            buf_printf(b, "$ wipe n%u\n", 1 + random_below(nodes));
        break;
    case 8:
        if (random_below(2))
            buf_puts(b, "$ network shared name=shared\n$ create\n");
        else
            buf_printf(b, "$ delete %s\n", random_below(2) ? "shared" : "one_default");
        break;
    case 9:
    case 10:
    case 11:
    case 12:
        buf_puts(b, "$ plan\n");
        break;
    case 17: {
        const char *mode = pick(modes, 3);
        buf_printf(b, "$ mode n%u %s\n", 1 + random_below(nodes), mode);
        break;
    }
    default:
        say(b, app);
        break;
    }
}

static void write_updates(struct buf *b, uint64_t seed) {
    random_seed(seed);
    nodes = seed % 2 ? 1 : 2 + random_below(2);
    for (uint32_t i = 1; i <= nodes; i++) buf_printf(b, "$ node n%u\n", i);
    apply_app(b, "one");
    for (int i = 0; i < STEPS; i++) step(b);
    buf_puts(b, "$ rest\n");
}

static struct buf trace;

static void show_trace(int signal) {
    (void) signal;
    (void) !write(STDERR_FILENO, trace.data, trace.len);
}

typedef void script_writer(struct buf *b, uint64_t seed);

static void run_seed(script_writer *write_script, unsigned long seed, bool show) {
    struct buf script;
    buf_init(&script, SCRIPT_MAX);
    buf_init(&trace, SCRIPT_MAX * 8);
    write_script(&script, seed);
    assert_int_equal(buf_error(&script), 0);
    fprintf(stderr, "seed %lu\r", seed);
    scenario_run(buf_str(&script), &trace);
    if (show) show_trace(0);
    buf_fini(&script);
    buf_fini(&trace);
}

static void run(script_writer *write_script, unsigned long last) {
    unsigned long first = 1;
    const char *seeds = getenv("RANDOM_SEEDS");
    if (seeds) assert_int_equal(sscanf(seeds, "%lu-%lu", &first, &last), 2);
    for (unsigned long seed = first; seed <= last; seed++)
        run_seed(write_script, seed, first == last);
}

static void test_random_runs_keep_the_invariants_and_come_to_rest(void **state) {
    (void) state;
    run(write_updates, SEEDS);
}

static void test_after_any_verbs_everything_can_be_removed(void **state) {
    (void) state;
    static const unsigned long rare_cases[] = {
        1386, /* a rename adds a revision, which the cached size of all manifests must include */
        3659, /* the removal of an app reserves an address in a network that has no services */
        3783, /* a release tolerates a new replica that has found no node */
        5814, /* the last service leaves the network of a running one-off */
        5979, /* an update waits while its failed candidate cannot be dropped, after a restore */
        8398, /* during a restore, a replica without data on a drained node is offered that node */
        8903, /* a one-off starts in a network that its app has replaced */
        9130, /* as 5979, during a move */
    };
    run(random_verbs, VERBS_SEEDS);
    for (size_t i = 0; i < array_len(rare_cases); i++) run_seed(random_verbs, rare_cases[i], false);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_random_runs_keep_the_invariants_and_come_to_rest),
        cmocka_unit_test(test_after_any_verbs_everything_can_be_removed),
    };
    signal(SIGABRT, show_trace);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
