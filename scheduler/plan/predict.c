// SPDX-License-Identifier: Apache-2.0
#include "predict.h"

#include <errno.h>

#include "plan.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "scheduler/state/apply/apply.h"
#include "scheduler/state/persist/state_codec.h"
#include "scheduler/state/release/canary.h"
#include "scheduler/state/release/trial.h"
#include "scheduler/state/release/update.h"
#include "scheduler/state/rules.h"

enum { REPORTS_MAX = 1024 };

static int copy_state(const struct state *s, struct state *copy, struct err *why) {
    uint8_t *data = NULL;
    size_t len = 0;
    state_init(copy);
    int r = state_encode(s, &data, &len);
    if (r == 0) r = state_decode(copy, data, len, why);
    mem_free(data);
    return r;
}

/* Returns 1 if any entry was accepted, 0 if none was, or a negative errno. */
static int apply_entries(struct state *s, int64_t now_ms, Orlop__Entry **entries, size_t n,
                         struct err *first) {
    Orlop__EntryBatch b = ORLOP__ENTRY_BATCH__INIT;
    struct err *results = mem_array(n + 1, sizeof *results);
    if (!results) return -ENOMEM;
    b.time_unix_ms = now_ms;
    b.entries = entries;
    b.n_entries = n;
    int r = apply_batch(s, s->applied_idx + 1, &b, results);
    if (first) *first = results[0];
    for (size_t i = 0; r == 0 && i < n; i++) r = !results[i].code;
    mem_free(results);
    return r;
}

/* Whether another service waits for SVC to complete. */
static bool is_awaited(const struct service *svc) {
    const struct spec_service *def = spec_find(svc->app->spec, svc->name);
    return (def && def->awaited) || svc->trial == TRIAL_MIGRATION;
}

/* Fills in the next status that T's node would report if nothing fails. Returns false if there is
 * none. */
static bool simulate_status(const struct task *t, bool job, int64_t now_ms,
                            Orlop__TaskStatus *ret) {
    const struct task_status *st = &t->status;
    if (!t->node || !t->holds || !t->node->up) return false;
    bool stops = t->want == ORLOP__WANT__WANT_STOP || st->state == ORLOP__TASK_STATE__STOPPING;
    bool well =
        st->state == ORLOP__TASK_STATE__RUNNING && !job &&
        (st->health == ORLOP__HEALTH__HEALTH_NONE || st->health == ORLOP__HEALTH__HEALTH_HEALTHY);
    if (!stops && !rule_final(t) && well) return false;
    orlop__task_status__init(ret);
    ret->task = t->id;
    ret->boot = st->boot ? st->boot : t->node->boot;
    ret->attempt = st->attempt ? st->attempt : 1;
    ret->started_unix_ms = st->started_unix_ms ? st->started_unix_ms : now_ms;
    ret->gone = stops || job || rule_final(t);
    if (stops || rule_final(t)) {
        ret->state = rule_final(t) ? st->state : ORLOP__TASK_STATE__SHUTDOWN;
    } else if (job) {
        ret->state = ORLOP__TASK_STATE__COMPLETE;
        ret->exit_known = true;
    } else {
        ret->state = ORLOP__TASK_STATE__RUNNING;
        ret->health = ORLOP__HEALTH__HEALTH_HEALTHY;
    }
    return true;
}

struct report {
    Orlop__TaskStatus said, *one[1];
    Orlop__EntryTaskStatus status;
    Orlop__Entry entry;
};

static Orlop__Entry *as_entry(struct report *r, const struct node *n) {
    r->one[0] = &r->said;
    orlop__entry_task_status__init(&r->status);
    r->status.node = n->name;
    r->status.tasks = r->one;
    r->status.n_tasks = 1;
    orlop__entry__init(&r->entry);
    r->entry.what_case = ORLOP__ENTRY__WHAT_TASK_STATUS;
    r->entry.task_status = &r->status;
    return &r->entry;
}

/* Applies a batch with one status entry per task. Returns 1 if any was accepted. */
static int apply_simulated_statuses(struct state *s, const struct app *a, int64_t now_ms,
                                    struct report *r, Orlop__Entry **list) {
    size_t n = 0;
    map_each (const struct service, svc, &a->services) {
        bool job = is_awaited(svc);
        list_each_entry (const struct task, t, &svc->tasks, service_link) {
            if (n == REPORTS_MAX) break;
            if (!simulate_status(t, job, now_ms, &r[n].said)) continue;
            list[n] = as_entry(&r[n], t->node);
            n++;
        }
    }
    return n ? apply_entries(s, now_ms, list, n, NULL) : 0;
}

int predict_task_statuses(struct state *s, const char *app, int64_t now_ms) {
    const struct app *a = state_app(s, app);
    if (!a || !a->n_tasks) return 0;
    size_t most = a->n_tasks < REPORTS_MAX ? a->n_tasks : REPORTS_MAX;
    struct report *r = mem_array(most, sizeof *r);
    Orlop__Entry **list = mem_array(most, sizeof *list);
    int e = r && list ? apply_simulated_statuses(s, a, now_ms, r, list) : -ENOMEM;
    mem_free(list);
    mem_free(r);
    return e;
}

/* Adds the apps of tasks that P preempts to the simulation. */
static int add_preempted_apps(const struct plan *p, struct map *apps) {
    for (size_t i = 0; i < p->n; i++) {
        if (p->entries[i]->what_case != ORLOP__ENTRY__WHAT_TASK_CLAIM) continue;
        const Orlop__EntryTaskClaim *e = p->entries[i]->task_claim;
        for (size_t k = 0; k < e->n_victims; k++)
            if (map_set(apps, state_task(p->s, e->victims[k])->service->app->name, apps) < 0)
                return -ENOMEM;
    }
    return 0;
}

int predict_plan(struct state *s, const char *app, int64_t now_ms, struct map *apps,
                 int64_t *ret_wake_ms) {
    struct plan *p = mem_alloc(sizeof *p);
    const struct app *a = state_app(s, app);
    if (!p) return -ENOMEM;
    plan_init(p, s, now_ms, UINT64_MAX);
    int r = a ? plan_app(p, a) : 0;
    if (r == 0) r = add_preempted_apps(p, apps);
    if (ret_wake_ms) *ret_wake_ms = p->wake_ms;
    if (r == 0 && p->n) r = apply_entries(s, now_ms, p->entries, p->n, NULL);
    plan_fini(p);
    mem_free(p);
    return r;
}

int predict_write(struct state *s, int64_t now_ms, Orlop__Entry *write, struct err *why) {
    struct err refused = {0};
    int r = apply_entries(s, now_ms, &write, 1, &refused);
    if (r < 0) return r;
    if (refused.code) *why = refused;
    return refused.code;
}

/* Estimates the work of one round. Each dependency costs a scan of that service's tasks, unless the
 * result is memoized (gate.h). */
static size_t round_cost(const struct app *a) {
    enum { LOOKS_A_STEP = 16 };
    size_t looks = 0;
    for (size_t i = 0; i < a->spec->app->n_services; i++) {
        const Orlop__Service *def = a->spec->app->services[i];
        for (size_t k = 0; k < def->n_depends_on; k++) {
            const struct service *d = map_get(&a->services, def->depends_on[k]->service);
            if (d) looks += 1 + (d->n_slots < GATE_MEMO_TASKS ? d->n_slots : GATE_MEMO_TASKS);
        }
    }
    return a->n_tasks + map_len(&a->services) + looks / LOOKS_A_STEP;
}

/* Plans each of APPS once and applies the simulated reports. Returns 1 if anything changed. */
static int simulate_round(struct state *s, struct map *apps, int64_t now_ms, size_t *steps) {
    const char *app;
    int any = 0;
    for (size_t i = 0; map_next(apps, &i, &app, NULL);) {
        const struct app *a = state_app(s, app);
        if (a) *steps += round_cost(a);
        int planned = predict_plan(s, app, now_ms, apps, NULL);
        int said = planned < 0 ? 0 : predict_task_statuses(s, app, now_ms);
        if (planned < 0 || said < 0) return planned < 0 ? planned : said;
        any |= planned | said;
    }
    return any;
}

static bool deploys_service(const Orlop__AppApplyRequest *q, const char *name) {
    for (size_t i = 0; i < q->n_only; i++)
        if (str_eq(q->only[i], name)) return true;
    return !q->n_only;
}

/* The prediction assumes that a deployment succeeds. > 0: one canary was promoted. */
static int promote_next_canary(struct state *s, const char *app, const Orlop__AppApplyRequest *q,
                               int64_t now_ms) {
    const struct app *a = state_app(s, app);
    map_each_while (a, const struct service, svc, &a->services) {
        if (!canary_is_undecided(svc) || trial_is_stopped(svc) || !deploys_service(q, svc->name))
            continue;
        Orlop__EntryCanaryVerdict verdict = ORLOP__ENTRY_CANARY_VERDICT__INIT;
        Orlop__Entry entry = ORLOP__ENTRY__INIT, *entries[] = {&entry};
        verdict.app = a->name;
        verdict.service = svc->name;
        verdict.id = canary_id(svc);
        verdict.promote = true;
        entry.what_case = ORLOP__ENTRY__WHAT_CANARY_VERDICT;
        entry.canary_verdict = &verdict;
        return apply_entries(s, now_ms, entries, 1, NULL);
    }
    return 0;
}

int predict_write_on_copy(const struct state *s, int64_t now_ms, Orlop__Entry *write,
                          struct state *copy, struct err *why) {
    const int r = copy_state(s, copy, why);
    return r < 0 ? r : predict_write(copy, now_ms, write, why);
}

int predict_outcome(struct state *copy, const Orlop__Entry *write, const char *app,
                    struct err *why) {
    int64_t now_ms = copy->now_ms;
    struct map apps = {0};
    size_t steps = 0;
    int r = map_set(&apps, app, &apps);
    for (int i = 0, quiet = 0; r >= 0 && i < PREDICT_ROUNDS_MAX && quiet < 3; i++) {
        r = simulate_round(copy, &apps, now_ms, &steps);
        if (r == 0 && quiet == 2 && write->what_case == ORLOP__ENTRY__WHAT_APP_APPLY)
            r = promote_next_canary(copy, app, write->app_apply, now_ms);
        if (r >= 0 && tenant_of(app).set && steps > PREDICT_TENANT_STEPS)
            r = err_say(why, -E2BIG, "this change to app %s is too large for a tenant's dry run",
                        tenant_bare(app));
        quiet = r ? 0 : quiet + 1;
        now_ms += PREDICT_STEP_MS; /* pauses of an update, back-off */
        if (quiet == 2) now_ms += UPDATE_CANARY_MS;
    }
    map_fini(&apps);
    return r < 0 ? r : 0;
}
