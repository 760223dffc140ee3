// SPDX-License-Identifier: Apache-2.0
/* Plays random histories on the reference model (release_model.h) and on the scheduler (release_sim.h), and compares
 * them after each step. RELEASE_SEEDS=FIRST-LAST selects the histories. A single seed also prints its trace. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdio.h>
#include <stdlib.h>

#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "random_verbs.h"
#include "release_sim.h"

enum { SEEDS = 300, STEPS = 8, TEXT_MAX = 1 << 16 };

struct history {
    struct model_setup setup;
    struct model_release file; /* the Compose file */
    int last_image, last_secret, last_route;
    struct model model;
    struct sim *sim;
    struct buf log;
};

static int below(int n) {
    return (int) random_below((uint32_t) n);
}

static bool one_in(int n) {
    return below(n) == 0;
}

/* --- edits of the Compose file --------------------------------------------------------------- */

static void set_secret(struct history *h, int secret) {
    static const int users[] = {DB, WEB, WORKER, JOB};
    for (size_t i = 0; i < array_len(users); i++) h->file.of[users[i]].version.secret = secret;
}

static void change_image(struct history *h, int s) {
    static const char *const labels[] = {[GOOD] = "", [BAD] = "(bad)", [SLOW] = "(slow)"};
    enum behavior behavior = one_in(4) ? BAD : GOOD;
    if ((s == DB && one_in(4)) || (model_is_migration(s) && one_in(2))) behavior = SLOW;

    int image = ++h->last_image;
    assert_true(image < IMAGES_MAX);
    h->setup.images[image] = behavior;
    h->file.of[s].version.image = image;
    buf_printf(&h->log, "%s=v%d%s ", sim_service_names[s], image, labels[behavior]);
}

static void add_or_remove_extra(struct history *h) {
    if (h->file.of[EXTRA].version.image) {
        h->file.of[EXTRA] = (struct model_definition){0};
        buf_puts(&h->log, "no-extra ");
    } else {
        h->file.of[EXTRA] = (struct model_definition){.replicas = 1, .route = 1};
        change_image(h, EXTRA);
    }
}

static void edit_file(struct history *h) {
    int s = one_in(2) ? WEB : WORKER;
    switch (below(10)) {
    case 0:
        set_secret(h, ++h->last_secret);
        buf_printf(&h->log, "secret=%d ", h->last_secret);
        break;
    case 1:
        h->file.of[s].replicas = 1 + below(REPLICAS_MAX);
        buf_printf(&h->log, "%s.replicas=%d ", sim_service_names[s], h->file.of[s].replicas);
        break;
    case 2:
        h->file.of[WEB].route = ++h->last_route;
        buf_printf(&h->log, "route=%d ", h->last_route);
        break;
    case 3:
        add_or_remove_extra(h);
        break;
    case 4:
    case 5:
        change_image(h, s);
        break;
    default:
        s = below(SERVICES);
        change_image(h, h->file.of[s].version.image ? s : SCHEMA);
        break;
    }
}

/* --- steps: each returns false if it is not possible now ------------------------------------- */

static void deploy(struct history *h, int only) {
    buf_printf(&h->log, "up %s", only == ALL_SERVICES ? "all" : sim_service_names[only]);
    model_up(&h->model, &h->file, only);
    sim_up(h->sim, &h->file, only);
}

static void reset_file(struct history *h) {
    h->file = h->model.accepted;
    set_secret(h, h->file.of[WEB].version.secret);
    buf_puts(&h->log, "file=accepted ");
}

static bool step_up(struct history *h) {
    if (one_in(3)) reset_file(h);
    for (int edits = below(5); edits > 0; edits--) edit_file(h);
    deploy(h, ALL_SERVICES);
    return true;
}

/* Not compared: `up SERVICE` also applies a secret that SERVICE does not use, and skips a database that has joined. */
static bool changes_secret(const struct history *h) {
    const struct model *m = &h->model;
    const struct model_release *base =
        m->has_candidate && !m->rejecting ? &m->candidate : &m->accepted;
    for (int s = 0; s < SERVICES; s++)
        if (base->of[s].version.secret != h->file.of[s].version.secret) return true;
    return false;
}

static bool step_up_service(struct history *h) {
    int s = below(SERVICES);
    if (!h->file.of[s].version.image) return false;
    if (one_in(2)) edit_file(h);
    if (!h->file.of[s].version.image) s = WEB;
    if (!model_selects(s, DB) && changes_secret(h)) s = WORKER;
    if (!one_in(4)) change_image(h, s);
    deploy(h, s);
    return true;
}

static bool step_scale(struct history *h) {
    int s = one_in(2) ? WEB : WORKER;
    int replicas = below(REPLICAS_MAX + 1);
    if (h->model.services[s].stopped) return false;
    buf_printf(&h->log, "scale %s=%d", sim_service_names[s], replicas);
    model_scale(&h->model, s, replicas);
    sim_command(h->sim, "scale a %s=%d", sim_service_names[s], replicas);
    return true;
}

static bool step_stop(struct history *h) {
    int s = one_in(2) ? WEB : WORKER;
    if (!h->model.services[s].replicas[0].image) return false;
    buf_printf(&h->log, "stop %s", sim_service_names[s]);
    model_stop(&h->model, s);
    sim_command(h->sim, "stop a %s", sim_service_names[s]);
    return true;
}

static bool step_start(struct history *h) {
    int s = h->model.services[WEB].stopped ? WEB : WORKER;
    if (!h->model.services[s].stopped) return false;
    buf_printf(&h->log, "start %s", sim_service_names[s]);
    model_start(&h->model, s);
    sim_command(h->sim, "start a %s", sim_service_names[s]);
    return true;
}

static bool step_decide_canary(struct history *h) {
    if (!h->model.services[WEB].canary.image) return false;
    bool promote = one_in(2);
    buf_printf(&h->log, "canary %s", promote ? "promote" : "abort");
    if (promote)
        model_promote(&h->model, WEB);
    else
        model_abort(&h->model);
    sim_command(h->sim, "canary a %s", promote ? "promote" : "abort");
    return true;
}

static bool step_finish_slow(struct history *h) {
    for (int s = 0; s < JOB; s++) {
        int image = h->model.services[s].starting.image;
        if (!image) continue;
        bool fails = one_in(3);
        h->setup.images[image] = fails ? BAD : GOOD;
        buf_printf(&h->log, "v%d %s", image, fails ? "fails" : "succeeds");
        return true;
    }
    return false;
}

static bool step_reload(struct history *h) {
    buf_puts(&h->log, "reload");
    sim_reload(h->sim);
    return true;
}

static void take_random_step(struct history *h) {
    static bool (*const steps[])(struct history *) = {
        step_up,
        step_up,
        step_up,
        step_up,
        step_up_service,
        step_scale,
        step_stop,
        step_start,
        step_start,
        step_decide_canary,
        step_decide_canary,
        step_decide_canary,
        step_finish_slow,
        step_finish_slow,
        step_finish_slow,
        step_reload,
    };
    buf_puts(&h->log, "; ");
    for (bool done = false; !done;) done = steps[below((int) array_len(steps))](h);
}

static void deploy_first_release(struct history *h) {
    static const char *const actions[] = {"rollback", "pause", "continue"};
    h->last_image = h->last_secret = h->last_route = 1;
    for (int s = 0; s < SERVICES; s++)
        if (s != EXTRA)
            h->file.of[s] = (struct model_definition){.version.image = 1, .replicas = s != JOB};
    h->file.of[WEB].replicas = 2;
    h->file.of[WEB].route = 1;
    set_secret(h, 1);

    h->setup.canary[WEB] = one_in(3);
    if (h->setup.canary[WEB]) buf_puts(&h->log, "web:canary ");
    for (int s = WEB; s <= WORKER; s++) {
        if (!one_in(3)) continue;
        h->setup.action[s] = one_in(2) ? ACTION_PAUSE : ACTION_CONTINUE;
        buf_printf(&h->log, "%s:%s ", sim_service_names[s], actions[h->setup.action[s]]);
    }

    if (one_in(4)) edit_file(h);
    deploy(h, ALL_SERVICES);
}

/* --- comparison ------------------------------------------------------------------------------ */

static void observe_model(const struct model *m, int s, struct observation *ret) {
    const struct model_service *svc = &m->services[s];
    *ret = (struct observation){.accepted = m->accepted.of[s],
                                .route = m->accepted.of[s].route,
                                .completions = svc->completions,
                                .starting_image = svc->starting.image};

    for (int i = 0; i < REPLICAS_MAX; i++)
        if (svc->replicas[i].image) ret->versions[ret->n_versions++] = svc->replicas[i];
    if (svc->canary.image) ret->versions[ret->n_versions++] = svc->canary;
    if (s == JOB) ret->versions[ret->n_versions++] = m->accepted.of[s].version;
}

static int compare_versions(const void *left, const void *right) {
    const struct model_version *a = left, *b = right;
    return a->image != b->image ? a->image - b->image : a->secret - b->secret;
}

static void log_observation(struct buf *log, const char *source, const struct observation *o) {
    buf_printf(log, " %s [", source);
    for (int i = 0; i < o->n_versions; i++)
        buf_printf(log, "v%d/%d ", o->versions[i].image, o->versions[i].secret);
    if (o->starting_image) buf_printf(log, "starting=v%d ", o->starting_image);
    if (o->completions) buf_printf(log, "completions=%d ", o->completions);
    buf_printf(log, "r%d, accepted v%d/%d x%d r%d]", o->route, o->accepted.version.image,
               o->accepted.version.secret, o->accepted.replicas, o->accepted.route);
}

static bool service_agrees(struct history *h, int s) {
    struct observation expected, actual;
    observe_model(&h->model, s, &expected);
    sim_observe(h->sim, s, &actual);
    qsort(expected.versions, (size_t) expected.n_versions, sizeof *expected.versions,
          compare_versions);
    qsort(actual.versions, (size_t) actual.n_versions, sizeof *actual.versions, compare_versions);
    if (memcmp(&expected, &actual, sizeof actual) == 0) return true;

    buf_printf(&h->log, "\n  %s:", sim_service_names[s]);
    log_observation(&h->log, "model", &expected);
    log_observation(&h->log, "scheduler", &actual);
    return false;
}

static bool settle_and_compare(struct history *h) {
    model_settle(&h->model);
    if (!sim_settle(h->sim)) {
        buf_puts(&h->log, "\n  the scheduler does not settle");
        return false;
    }

    if (h->model.unspecified) return true;

    bool agrees = h->model.has_candidate == sim_has_candidate(h->sim);
    if (!agrees)
        buf_printf(&h->log, "\n  only the %s has a candidate",
                   h->model.has_candidate ? "model" : "scheduler");
    for (int s = 0; s < SERVICES; s++) agrees &= service_agrees(h, s);
    return agrees;
}

static bool history_agrees(unsigned long seed, bool show_trace, unsigned long *ended_early) {
    struct history h = {0};
    h.model.setup = &h.setup;
    h.sim = sim_new(&h.setup);
    buf_init(&h.log, TEXT_MAX);
    random_seed(seed);
    fprintf(stderr, "seed %lu\r", seed); /* in case an invariant aborts */

    deploy_first_release(&h);
    bool agrees = settle_and_compare(&h);
    for (int i = 0; agrees && !h.model.unspecified && i < STEPS; i++) {
        take_random_step(&h);
        agrees = settle_and_compare(&h);
    }

    *ended_early += h.model.unspecified;
    if (show_trace) fputs(buf_str(&h.sim->script), stdout);
    if (show_trace || !agrees) printf("seed %lu: %s\n", seed, buf_str(&h.log));
    buf_fini(&h.log);
    sim_free(h.sim);
    return agrees;
}

static void test_the_scheduler_agrees_with_the_manual(void **) {
    unsigned long first = 1, last = SEEDS, disagreements = 0, ended_early = 0;
    const char *seeds = getenv("RELEASE_SEEDS");
    if (seeds) assert_int_equal(sscanf(seeds, "%lu-%lu", &first, &last), 2);

    for (unsigned long seed = first; seed <= last; seed++)
        disagreements += !history_agrees(seed, first == last, &ended_early);
    printf("%lu histories, %lu ended early in an unspecified state\n", last - first + 1,
           ended_early);
    assert_int_equal(disagreements, 0);
    assert_true(ended_early <= 1 + (last - first) / 25); /* or the model proves little */
}

/* These histories found faults. They change their meaning if the generator changes. */
static void test_histories_that_once_failed(void **) {
    static const unsigned long seeds[] = {455, 688, 712, 719, 769, 1045, 7594, 7842};
    unsigned long ended_early = 0;
    for (size_t i = 0; i < array_len(seeds); i++)
        assert_true(history_agrees(seeds[i], false, &ended_early));
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_scheduler_agrees_with_the_manual),
        cmocka_unit_test(test_histories_that_once_failed),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
