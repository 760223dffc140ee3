// SPDX-License-Identifier: Apache-2.0
#include "gate.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "scheduler/state/apps/job_state.h"
#include "scheduler/state/placement/preemption.h"
#include "scheduler/state/release/interim.h"
#include "scheduler/state/release/release.h"
#include "scheduler/state/release/rules_update.h"
#include "scheduler/state/release/trial.h"
#include "scheduler/state/release/update.h"
#include "scheduler/state/rules.h"
#include "scheduler/state/slots.h"
#include "scheduler/state/state_feature.h"
#include "scheduler/state/swap_locks.h"
#include "scheduler/state/tables.h"

const char *gate_state_name(Orlop__TaskState state) {
    static const char *const names[] = {"unknown",  "pending",   "assigned", "preparing",
                                        "starting", "running",   "stopping", "complete",
                                        "failed",   "shut down", "rejected", "orphaned"};
    return (size_t) state < array_len(names) ? names[state] : names[0];
}

static struct gate_seen look(struct gate_memo *m, const struct state *s, const struct service *d) {
    for (size_t i = 0; m && i < m->n && i < GATE_MEMO_MAX; i++)
        if (m->of[i] == d) return m->seen[i];
    size_t n = 0;
    struct gate_seen v = {.failed = true};
    list_each (it, &d->tasks) {
        const struct task *t = list_entry(it, struct task, service_link);
        n++;
        if (!rule_current(t) && !rule_is_kept_by_paused_update(t)) continue;
        if (rule_final(t) && t->want == ORLOP__WANT__WANT_STOP) continue;
        v.newest = t;
        v.started |= rule_started(t);
        v.serving |= rule_serving(t);
        v.healthy |= rule_serving(t) && t->status.health == ORLOP__HEALTH__HEALTH_HEALTHY;
        if (rule_newest(s, d, t->slot) != t)
            continue; /* replaced: what became of it is no verdict */
        if (!rule_final(t) || rule_replaceable(t)) v.failed = false;
    }
    v.failed &= v.newest != NULL;
    if (m && n >= GATE_MEMO_TASKS) {
        m->of[m->n % GATE_MEMO_MAX] = d;
        m->seen[m->n++ % GATE_MEMO_MAX] = v;
    }
    return v;
}

static const char *doing(const struct gate_seen *v, char buf[static 200]) {
    const struct task *t = v->newest;
    if (!t) return "it has no container yet";
    if (t->node && !t->node->up && !rule_final(t)) {
        snprintf(buf, 200, "its node %s is down", t->node->name);
        return buf;
    }
    if (rule_paused(t)) return "it is paused";
    const char *health = t->status.state != ORLOP__TASK_STATE__RUNNING ? ""
                         : t->status.health == ORLOP__HEALTH__HEALTH_UNHEALTHY
                             ? ", but its health check fails"
                         : t->status.health == ORLOP__HEALTH__HEALTH_STARTING
                             ? ", its health check has not succeeded yet"
                             : "";
    bool failed = t->status.state == ORLOP__TASK_STATE__FAILED && t->status.exit_known;
    if (failed && t->status.exit_code == 0) return "it was interrupted by a shutdown of its node";
    if (failed)
        snprintf(buf, 200, "it failed with exit code %d", t->status.exit_code);
    else
        snprintf(buf, 200, "it is %s%s", gate_state_name(t->status.state), health);
    return buf;
}

static enum gate shut(const struct gate_seen *v, const char *service, const char *what,
                      struct err *why) {
    char buf[200];
    err_say(why, -EAGAIN, "waits for %s to %s: %s", service, what, doing(v, buf));
    return v->failed ? GATE_NEVER : GATE_WAITS;
}

static enum gate check_one(struct gate_memo *m, const struct state *s, const struct service *d,
                           const struct spec_service *wanted, const Orlop__Dependency *dep,
                           struct err *why) {
    struct gate_seen v = look(m, s, d);
    if (dep->condition == ORLOP__DEPENDENCY__CONDITION__COMPLETED) {
        if (state__has_completed_hash(d, wanted->hash)) return GATE_OPEN;
        return shut(&v, d->name, "complete", why);
    }
    if (dep->condition == ORLOP__DEPENDENCY__CONDITION__HEALTHY) {
        if (v.healthy) return GATE_OPEN;
        if (!v.serving) return shut(&v, d->name, "be healthy", why);
        err_say(why, -EINVAL, "waits for %s to be healthy, but %s has no health check", d->name,
                d->name);
        return GATE_NEVER;
    }
    return v.started ? GATE_OPEN : shut(&v, d->name, "start", why);
}

/* Whether some replica of SVC last ran DEF, and is only to be started again. With IS_FALLBACK, the tasks of the
 * rejected update do not count as the last run, but `start` may have marked one of them. */
static bool restarts(const struct service *svc, const struct spec_service *def, bool is_fallback) {
    const uint32_t replicas = rule_replicas(svc);
    struct slots seen = {0};
    for (struct list *it = svc->tasks.prev; it != &svc->tasks; it = it->prev) { /* newest first */
        const struct task *t = list_entry(it, struct task, service_link);
        const bool same = str_eq(t->def->hash, def->hash), rejected = is_fallback && !same;
        if (t->slot > replicas || !(rejected ? t->renew : rule_started(t)) ||
            !slots_add(&seen, t->slot))
            continue;
        if (rejected || (same && (t->renew || t->generation < svc->current_from))) return true;
    }
    return false;
}

static bool is_active(struct gate_memo *m, const struct service *d,
                      const struct spec_service *wanted) {
    const struct spec *p = d->app->spec;
    const struct spec_service *now = m && spec_is_global(wanted) ? state_def_in(p, d) : NULL;
    if (!now) return rule_active(d);
    size_t i = (size_t) (now - p->services);
    ensure(i < array_len(m->active));
    if (m->app != d->app) memset(m->active, 0, sizeof m->active);
    m->app = d->app;
    if (!m->active[i].known) m->active[i].is = rule_active(d);
    m->active[i].known = true;
    return m->active[i].is;
}

static bool runs_fallback(const struct service *svc) {
    const bool has_returned = update_has_failed(svc) && svc->update.good && !rule_is_oneshot(svc);
    return has_returned || update_is_blocked(svc);
}

bool gate_was_passed(const struct service *svc) {
    const struct spec_service *wanted = rule_wanted(svc);
    if (runs_fallback(svc)) return true;
    list_each (it, &svc->tasks) {
        const struct task *o = list_entry(it, struct task, service_link);
        if (rule_started(o) && spec_is_alike(o->def, wanted)) return true;
    }
    return false;
}

/* How far a definition of a service has come. */
enum standing {
    STANDING_UNKNOWN,
    STANDING_NEW,        /* it is being rolled out */
    STANDING_RESTARTING, /* it has run, and is to start again */
    STANDING_IN_SERVICE, /* a further task only replaces or adds a replica */
    STANDING_FALLBACK,   /* the last good one, in place of a blocked or failed update */
};

/* A job's run has the accepted definition, so it does not wait for the candidates of its dependencies. */
static bool is_run_beside_candidate(const struct service *svc, const Orlop__Service *def) {
    const Orlop__OneOff *run = jobs_run_of(svc);
    const struct service *job = run ? map_get(&svc->app->services, run->service) : NULL;
    if (!job) return false;
    for (size_t i = 0; i < def->n_depends_on; i++) {
        const struct service *d = map_get(&svc->app->services, def->depends_on[i]->service);
        if (d && release_is_trying(d)) return true;
    }
    return release_is_trying(job);
}

static enum standing standing_of(const struct service *svc, const struct spec_service *def) {
    if (is_run_beside_candidate(svc, def->def)) return STANDING_FALLBACK;
    const struct spec_service *wanted = rule_wanted(svc);
    if (!wanted || !spec_is_alike(def, wanted) || update_is_advancing(svc)) return STANDING_NEW;
    if (runs_fallback(svc)) return STANDING_FALLBACK;
    enum standing standing = STANDING_NEW;
    list_each (it, &svc->tasks) {
        const struct task *t = list_entry(it, struct task, service_link);
        if (!rule_started(t) || !spec_is_alike(t->def, def) || t->generation < svc->fresh_from)
            continue;
        if (rule_current(t) && (t->want == ORLOP__WANT__WANT_RUN || preemption_left_for(t)))
            return STANDING_IN_SERVICE;
        standing = STANDING_RESTARTING;
    }
    return standing;
}

/* G judges the tasks that D wants now. During a rollout those may belong to another release than
 * the dependant: an old dependant needs no new migration, and a new one must not start on an old D. */
static enum gate across_releases(enum gate g, enum standing standing, const struct service *d,
                                 const Orlop__Dependency *dep, struct err *why) {
    if (dep->condition == ORLOP__DEPENDENCY__CONDITION__COMPLETED) {
        bool passed =
            standing == STANDING_FALLBACK || (standing == STANDING_IN_SERVICE && g == GATE_NEVER);
        return passed ? GATE_OPEN : g;
    }
    bool needs_new = standing == STANDING_NEW || (standing == STANDING_RESTARTING && dep->restart);
    if (!needs_new || !update_is_blocked(d)) return g;
    err_say(why, -EAGAIN, "waits for %s to %s: its update waits for a dependency", d->name,
            dep->condition == ORLOP__DEPENDENCY__CONDITION__HEALTHY ? "be healthy" : "start");
    return GATE_WAITS;
}

/* A stopped dependency usually holds up nothing. But stopping or removing a migration does not make it succeed. One that
 * was only created is skipped, as `up --no-deps` expects. */
static bool is_unfinished_migration(const struct service *d, const struct spec_service *wanted,
                                    const Orlop__Dependency *dep) {
    if (dep->condition != ORLOP__DEPENDENCY__CONDITION__COMPLETED || dep->optional ||
        !d->n_resting || state__has_completed_hash(d, wanted->hash))
        return false;
    const struct task *t = state_newest(d, 1);
    if (!t || release_is_trying(d) || update_has_failed(d)) return true;
    while (t && !t->assigned_idx) t = t->older;
    return t && t->status.state != ORLOP__TASK_STATE__COMPLETE;
}

const struct service *gate_failed_dependency(struct gate_memo *m, const struct service *svc,
                                             const struct spec_service *def) {
    for (size_t i = 0; i < def->def->n_depends_on; i++) {
        const Orlop__Dependency *dep = def->def->depends_on[i];
        const struct service *d = map_get(&svc->app->services, dep->service);
        const struct spec_service *wanted = d && !dep->optional ? rule_wanted(d) : NULL;
        if (!wanted || !is_active(m, d, wanted)) continue;
        const enum gate g = check_one(m, d->app->state, d, wanted, dep, NULL);
        if (g == GATE_NEVER || (g == GATE_WAITS && wanted->awaited &&
                                trial_restarts_endlessly(look(m, d->app->state, d).newest)))
            return d;
    }
    return NULL;
}

/* A search through dependencies that are waiting for their own. */
struct startup_search {
    struct gate_memo *memo;
    const struct app *app;
    bool accepted_only;  /* ignore candidate migrations, which may never end */
    uint64_t since_idx;  /* ignore services that were started before this entry */
    unsigned steps_left; /* indirect dependencies to check; the rest count as met */
};
enum { STARTUP_SEARCH_STEPS = 64 };
const struct service *gate_find_failure(struct gate_memo *m, const struct service *svc,
                                        const struct spec_service *def) {
    const struct spec_service *queue[STARTUP_SEARCH_STEPS] = {def};
    size_t n = 1;
    for (size_t at = 0; at < n; at++) {
        const struct service *failed = gate_failed_dependency(m, svc, queue[at]);
        if (failed) return failed;

        for (size_t i = 0; i < queue[at]->def->n_depends_on && n < array_len(queue); i++) {
            const Orlop__Dependency *dep = queue[at]->def->depends_on[i];
            const struct service *d = map_get(&svc->app->services, dep->service);
            const struct spec_service *next = d && !dep->optional ? rule_wanted(d) : NULL;
            if (next && next->awaited && !state__has_completed_hash(d, next->hash))
                queue[n++] = next;
        }
    }
    return NULL;
}

enum startup { STARTUP_DONE, STARTUP_STALLED, STARTUP_IN_PROGRESS };

static bool is_making_progress(const struct task *t) {
    return rule_lives(t) && t->node->up && !rule_paused(t) && !trial_restarts_endlessly(t) &&
           t->status.health != ORLOP__HEALTH__HEALTH_UNHEALTHY;
}

/* Whether DEP is met, or else whether it or something that it waits for is still starting. */
static enum startup startup_of(struct startup_search *x, const Orlop__Dependency *dep) {
    const struct service *d = map_get(&x->app->services, dep->service);
    const struct spec_service *def = d ? rule_wanted(d) : NULL;
    if (def &&
        release_has_stopped_migration(d)) { /* it still passes on the order of its dependencies */
        for (size_t i = 0; i < def->def->n_depends_on && x->steps_left; i++) {
            x->steps_left--;
            if (startup_of(x, def->def->depends_on[i]) == STARTUP_IN_PROGRESS)
                return STARTUP_IN_PROGRESS;
        }
    }
    if (!def || !is_active(x->memo, d, def)) return STARTUP_DONE;
    const enum gate g = check_one(x->memo, x->app->state, d, def, dep, NULL);
    if (g != GATE_WAITS) return g == GATE_OPEN || dep->optional ? STARTUP_DONE : STARTUP_STALLED;
    bool stalled = x->accepted_only && def->awaited && release_is_trying(d);
    if (stalled) def = state_def_in(release_accepted_spec_of(d), d);
    const struct task *t = look(x->memo, x->app->state, d).newest;
    if (t && t->node && (!rule_replaceable(t) || trial_restarts_endlessly(t))) {
        stalled = stalled || !is_making_progress(t);
    } else if (def) {
        for (size_t i = 0; i < def->def->n_depends_on && x->steps_left; i++) {
            x->steps_left--;
            const enum startup next = startup_of(x, def->def->depends_on[i]);
            if (next == STARTUP_IN_PROGRESS) return next;
            stalled = stalled || next == STARTUP_STALLED;
        }
    }
    return stalled || d->mod < x->since_idx ? STARTUP_STALLED : STARTUP_IN_PROGRESS;
}

static bool has_started_task(const struct service *svc) {
    list_each (it, &svc->tasks)
        if (rule_started(list_entry(it, struct task, service_link))) return true;
    return false;
}

/* What gate_check_with() knows about the service that waits. It is computed only if needed. */
struct dependant {
    const struct service *svc;
    const struct spec_service *def;
    enum standing standing;
    bool is_restart;
    bool is_first_start; /* also after a cluster restore, which keeps no tasks */
    struct startup_search search;
};

static void classify_dependant(struct gate_memo *m, struct dependant *x) {
    x->standing = standing_of(x->svc, x->def);
    const bool is_fallback = x->standing == STANDING_FALLBACK;
    x->is_first_start = !has_started_task(x->svc);
    /* A second attempt at an update is no restart, although its definition has run before. */
    const bool is_update = x->svc->trial == TRIAL_UPDATE && x->standing == STANDING_NEW;
    x->is_restart = !x->is_first_start && !is_update && restarts(x->svc, x->def, is_fallback);
    x->search = (struct startup_search){.memo = m,
                                        .app = x->svc->app,
                                        .accepted_only = is_fallback,
                                        .since_idx = x->is_first_start ? 0 : x->svc->restarted_idx,
                                        .steps_left = STARTUP_SEARCH_STEPS};
}

/* A service that may start although DEP is unmet still waits if DEP is starting along with it. */
static bool must_keep_start_order(struct dependant *x, const Orlop__Dependency *dep) {
    return (x->is_first_start || x->is_restart) && !x->svc->oneoff &&
           startup_of(&x->search, dep) == STARTUP_IN_PROGRESS;
}

static bool waits_behind_stopped_migration(struct gate_memo *m, struct dependant *x,
                                           const struct service *d, const Orlop__Dependency *dep) {
    if (!release_has_stopped_migration(d)) return false;
    if (!x->standing) classify_dependant(m, x);
    return must_keep_start_order(x, dep);
}

/* Whether X has worked, and is unchanged by the release that brought the candidate migration D. */
static bool predates_migration(const struct dependant *x, const struct service *d) {
    const struct spec_service *before =
        release_is_trying(d) ? state_def_in(release_accepted_spec_of(d), x->svc) : NULL;
    return before && !x->def->once && x->svc->has_worked && spec_is_alike(before, x->def);
}

/* G is the state of X's dependency DEP on D. Applies the exceptions for updates and restarts. */
static enum gate apply_exceptions(struct gate_memo *m, struct dependant *x, enum gate g,
                                  const struct service *d, const Orlop__Dependency *dep,
                                  struct err *why) {
    if (!x->standing) classify_dependant(m, x);
    enum gate result = across_releases(g, x->standing, d, dep, why);
    if (result == GATE_NEVER &&
        (dep->optional || (x->is_first_start && rule_is_oneshot(d) && predates_migration(x, d))))
        result = GATE_OPEN;
    /* A broken dependency that was left alone does not block a restart. But each `up` runs a
     * migration again, and it would only fail without its dependencies. */
    if (x->is_restart && !x->def->awaited && d->restarted_idx != x->svc->restarted_idx &&
        !update_is_under_way(d))
        result = GATE_OPEN;
    return result == GATE_OPEN && must_keep_start_order(x, dep) ? GATE_WAITS : result;
}

/* A removed service that still has a volume, port or device that DEF of SVC takes over; or NULL. */
static const struct service *running_predecessor(const struct service *svc,
                                                 const struct spec_service *def) {
    const struct app *a = svc->app;
    if (svc->oneoff || map_len(&a->services) == a->spec->app->n_services) return NULL;

    void *value;
    for (size_t i = 0; map_next(&a->services, &i, NULL, &value);) {
        const struct service *other = value;
        if (!other->removed || other->oneoff) continue;

        list_each (it, &other->tasks) {
            const struct task *t = list_entry(it, struct task, service_link);
            if (t->node && t->node->up && !rule_final(t) &&
                interim_displaces(t->spec, t->def->def, a->spec, def->def))
                return other;
        }
    }
    return NULL;
}

static bool waits_for_release(const struct service *svc, const struct spec_service *def,
                              struct err *why) {
    if (trial_is_cancelled(svc)) {
        err_say(why, -EAGAIN, "does not start, because its release has failed");
        return true;
    }

    const struct service *predecessor = running_predecessor(svc, def);
    if (predecessor) err_say(why, -EAGAIN, "waits for %s to stop", predecessor->name);
    return predecessor != NULL;
}

enum gate gate_check(const struct state *s, const struct service *svc,
                     const struct spec_service *def, struct err *why) {
    return gate_check_with(NULL, s, svc, def, why);
}

enum gate gate_check_with(struct gate_memo *m, const struct state *s, const struct service *svc,
                          const struct spec_service *def, struct err *why) {
    const Orlop__Swap *swap = svc->oneoff ? snaps_find_app_swap(s, svc->app->name) : NULL;
    if (snaps_swap_holds(swap)) {
        err_say(why, -EAGAIN, "waits for the %s of its app", snaps_swap_kind_name(swap));
        return GATE_WAITS;
    }
    if (waits_for_release(svc, def, why)) return GATE_WAITS;
    enum gate worst =
        svc->oneoff && STATE_FEATURES_CALL(oneoff_waits, svc, why) ? GATE_WAITS : GATE_OPEN;
    struct dependant x = {.svc = svc, .def = def};
    for (size_t i = 0; i < def->def->n_depends_on; i++) {
        const Orlop__Dependency *dep = def->def->depends_on[i];
        const struct service *d = map_get(&svc->app->services, dep->service);
        const struct spec_service *wanted = d ? rule_wanted(d) : NULL;
        struct err one = {0};
        if (wanted && !svc->oneoff && is_unfinished_migration(d, wanted, dep) &&
            !is_active(m, d, wanted) && standing_of(svc, def) == STANDING_NEW) {
            err_say(why, -EAGAIN, "waits for %s to complete: it is stopped", d->name);
            return GATE_NEVER;
        }
        if (wanted && worst == GATE_OPEN && waits_behind_stopped_migration(m, &x, d, dep)) {
            err_say(why, -EAGAIN, "waits for the dependencies of %s to start", d->name);
            worst = GATE_WAITS;
        }
        if (!wanted || !is_active(m, d, wanted)) continue;
        enum gate g = check_one(m, s, d, wanted, dep, &one);
        if (g != GATE_OPEN || update_is_blocked(d)) g = apply_exceptions(m, &x, g, d, dep, &one);
        if (g <= worst) continue;
        worst = g;
        if (why) *why = one;
    }
    return worst;
}
