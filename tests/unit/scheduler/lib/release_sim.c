// SPDX-License-Identifier: Apache-2.0
#include "release_sim.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "scheduler/state/persist/state_codec.h"
#include "scheduler/state/release/release.h"
#include "scheduler/state/rules.h"
#include "tests/lib/invariants.h"

enum { SCRIPT_MAX = 4 << 20, ROUNDS_MAX = 300, LONGEST_MONITOR_MS = 10000 };

const char *const sim_service_names[SERVICES] = {"db",     "schema", "seed", "web",
                                                 "worker", "extra",  "job"};

void sim_command(struct sim *sim, const char *format, ...) {
    char line[512] = "$ ";
    va_list args;
    va_start(args, format);
    vsnprintf(line + 2, sizeof line - 2, format, args);
    va_end(args);
    scenario__lines(&sim->scenario, line);
}

struct sim *sim_new(const struct model_setup *setup) {
    struct sim *sim = mem_zalloc(sizeof *sim);
    ensure(sim);
    sim->setup = setup;
    buf_init(&sim->script, SCRIPT_MAX);
    scenario__init(&sim->scenario, &sim->script);
    sim->scenario.skip_invariants = true;
    sim_command(sim, "node n1");
    sim_command(sim, "asks");
    return sim;
}

void sim_free(struct sim *sim) {
    scenario__fini(&sim->scenario);
    buf_fini(&sim->script);
    mem_free(sim);
}

/* --- commands -------------------------------------------------------------------------------- */

static void declare_service(struct sim *sim, int s, const struct model_definition *def) {
    static const char *const options[SERVICES] = {
        [DB] = "health mount=data:/data",
        [SCHEMA] = "needs=db:healthy",
        [SEED] = "needs=schema:completed",
        [WEB] = "health needs=seed:completed",
        [WORKER] = "health needs=db:healthy",
        [EXTRA] = "health",
        [JOB] = "schedule=@daily",
    };
    static const char *const actions[] = {
        [ACTION_ROLLBACK] = "",
        [ACTION_PAUSE] = " order=start-first monitor=5000 failure=pause",
        [ACTION_CONTINUE] = " order=start-first monitor=5000 failure=continue",
    };
    char route[64] = "", secret[32] = "";
    if (def->version.secret)
        snprintf(secret, sizeof secret, " secret=password:%c", 'A' + def->version.secret);
    if (def->route)
        snprintf(route, sizeof route, " route=r%d.%s.test", def->route, sim_service_names[s]);

    sim_command(sim, "service %s image=v%d replicas=%d net=default restart=no %s%s%s%s%s",
                sim_service_names[s], def->version.image, def->replicas, options[s], secret, route,
                actions[sim->setup->action[s]], sim->setup->canary[s] ? " canary=10" : "");
}

void sim_up(struct sim *sim, const struct model_release *file, int only) {
    sim_command(sim, "network default");
    sim_command(sim, "volume data");
    for (int s = 0; s < SERVICES; s++)
        if (file->of[s].version.image) declare_service(sim, s, &file->of[s]);

    struct buf selection;
    buf_init(&selection, SCRIPT_MAX);
    if (only != ALL_SERVICES) buf_puts(&selection, " orphans");
    for (int s = 0; only != ALL_SERVICES && s < SERVICES; s++)
        if (model_selects(only, s)) buf_printf(&selection, " only=%s", sim_service_names[s]);
    sim_command(sim, "apply a start%s", buf_str(&selection));
    buf_fini(&selection);
}

void sim_reload(struct sim *sim) {
    struct state *s = &sim->scenario.s;
    state_observer observer = s->observer;
    auto_free uint8_t *snapshot = NULL;
    struct err why = {0};
    size_t len;
    ensure(state_encode(s, &snapshot, &len) == 0);

    state_fini(s);
    state_init(s);
    ensure(state_decode(s, snapshot, len, &why) == 0);
    state_observe(s, observer, &sim->scenario);
    buf_puts(&sim->script, "# Raft snapshot round trip\n");
}

/* --- observations ---------------------------------------------------------------------------- */

static int number_after_letter(const char *text) {
    return (int) strtol(text + 1, NULL, 10);
}

static struct model_definition definition_in(const struct spec *p, const char *service) {
    const struct spec_service *found = spec_find(p, service);
    struct model_definition out = {0};
    if (!found) return out;

    const Orlop__Service *def = found->def;
    out.version.image = number_after_letter(def->image);
    out.replicas = (int) def->replicas;
    if (def->n_secrets)
        out.version.secret = spec_secret(p, def->secrets[0]->source)->data.data[0] - 'A';
    if (def->n_routes) out.route = number_after_letter(def->routes[0]->host);
    return out;
}

static struct model_version version_of(const struct task *t) {
    return definition_in(t->spec, t->service->name).version;
}

static void observe_containers(const struct service *svc, struct observation *o) {
    list_each_entry (const struct task, t, &svc->tasks, service_link) {
        if (t->status.state != ORLOP__TASK_STATE__RUNNING) continue;
        ensure(o->n_versions < (int) array_len(o->versions));
        if (t->status.health == ORLOP__HEALTH__HEALTH_HEALTHY)
            o->versions[o->n_versions++] = version_of(t);
        else
            o->starting_image = version_of(t).image;
    }
}

void sim_observe(const struct sim *sim, int service, struct observation *ret) {
    const char *name = sim_service_names[service];
    const struct app *app = state_app(&sim->scenario.s, "a");
    const struct service *svc = state_service(&sim->scenario.s, "a", name);
    ensure(app);
    struct spec *accepted = release_pin_accepted(app);
    ensure(accepted);

    *ret = (struct observation){.accepted = definition_in(accepted, name),
                                .route = definition_in(app->spec, name).route,
                                .completions = sim->completions[service]};
    spec_unpin(accepted);

    if (svc) observe_containers(svc, ret);
    if (ret->completions) ret->versions[ret->n_versions++] = sim->completed[service];
    if (service == JOB) ret->versions[ret->n_versions++] = definition_in(app->spec, name).version;
}

bool sim_has_candidate(const struct sim *sim) {
    return state_app(&sim->scenario.s, "a")->release.candidate != NULL;
}

/* --- the node -------------------------------------------------------------------------------- */

/* Reports the next state of T, a task of service S. False: there is nothing to report. */
static bool advance_task(struct sim *sim, int s, const struct task *t, bool fail) {
    if (!t->node || !t->holds) return false;
    enum behavior behavior = sim->setup->images[number_after_letter(t->def->def->image)];
    const char *report = NULL;

    if (t->want == ORLOP__WANT__WANT_STOP || rule_final(t)) {
        report = "shutdown gone";
    } else if (behavior == GOOD && model_is_migration(s)) {
        /* As in Compose, `up` and `start` repeat a completed migration. That is not counted. */
        sim->completions[s] += sim->completed[s].image != version_of(t).image;
        sim->completed[s] = version_of(t);
        report = "complete exit=0 gone";
    } else if (behavior == GOOD && t->status.health != ORLOP__HEALTH__HEALTH_HEALTHY) {
        report = "running healthy";
    } else if (t->status.state != ORLOP__TASK_STATE__RUNNING) {
        report = model_is_migration(s) ? "running" : "running starting";
    } else if (behavior == BAD && fail) {
        report = "failed exit=1 gone";
    }

    if (report) sim_command(sim, "say %s %s", t->id, report);
    return report != NULL;
}

/* A report can delete tasks, so this returns after the first. */
static bool advance_one_task(struct sim *sim, int s, bool fail) {
    const struct service *svc = state_service(&sim->scenario.s, "a", sim_service_names[s]);
    if (!svc) return false;
    list_each (it, &svc->tasks)
        if (advance_task(sim, s, list_entry(it, struct task, service_link), fail)) return true;
    return false;
}

static bool advance_tasks(struct sim *sim, bool fail) {
    bool any = false;
    for (int s = 0; s < JOB; s++)
        while (advance_one_task(sim, s, fail)) any = true;
    return any;
}

static bool run_planner(struct sim *sim) {
    uint64_t before = sim->scenario.idx;
    sim_command(sim, "settle");
    return sim->scenario.idx != before;
}

bool sim_settle(struct sim *sim) {
    for (int round = 0; round < ROUNDS_MAX; round++) {
        (void) run_planner(sim);
        if (advance_tasks(sim, false)) continue;

        sim_command(sim, "time +%d", LONGEST_MONITOR_MS + 1);
        if (run_planner(sim) || advance_tasks(sim, true)) continue;

        invariants_check(&sim->scenario.s);
        return true;
    }
    return false;
}
