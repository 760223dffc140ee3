// SPDX-License-Identifier: Apache-2.0
/* Container lifecycle commands: stop, start, restart, kill, remove. A container is a slot of a service. The planner
 * creates no task for a stopped slot until `start`, `restart` or `up`. Its last task keeps its files, logs and exit
 * code. */
#include <errno.h>
#include <signal.h>
#include <stdio.h>

#include "apply_internal.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/model/tenant.h"
#include "proto/validate/check.h"
#include "scheduler/state/data/data_inventory.h"
#include "scheduler/state/data/data_unsaved.h"
#include "scheduler/state/job_state.h"
#include "scheduler/state/leftovers.h"
#include "scheduler/state/net_standalone.h"
#include "scheduler/state/policy.h"
#include "scheduler/state/rules_move.h"
#include "scheduler/state/state_feature.h"
#include "scheduler/state/swap_locks.h"

enum { ANSWER_LIST_MAX = 48 << 10, SIGNAL_MAX = 64 };

struct life {
    struct state *s;
    const Orlop__AppLifeRequest *r;
    const struct map *chosen; /* services that are named */
    struct service *svc;
    uint32_t slot;
    struct task *newest; /* from current_task() */
    bool touched;        /* the container changes */
};

static struct task *oldest_task(const struct service *svc, uint32_t slot) {
    struct task *t = state_newest(svc, slot);
    while (t && t->older) t = t->older;
    return t;
}

/* The task that users see as the container: the newest, or an older live one if the newest failed
 * to replace it. */
static struct task *current_task(const struct state *s, const struct service *svc, uint32_t slot) {
    struct task *newest = rule_newest(s, svc, slot);
    if (!newest || !rule_final(newest)) return newest;
    for (struct task *t = oldest_task(svc, slot); t; t = t->newer)
        if (rule_lives(t)) return t;
    return newest;
}

/* --- stopped slots ---------------------------------------------------------------------------- */

static void mark_stopped(struct life *l) {
    l->svc->n_resting += slots_add(&l->svc->resting, l->slot);
}

static bool clear_stopped(struct life *l) {
    bool rested = slots_del(&l->svc->resting, l->slot);
    l->svc->n_resting -= rested;
    return rested;
}

void apply__clear_stopped(struct service *svc) {
    svc->resting = (struct slots){0};
    svc->n_resting = 0;
}

/* --- commands -------------------------------------------------------------------------------- */

static int set_stop_timeout(struct state *s, struct task *t, bool has_timeout,
                            uint64_t timeout_ms) {
    Orlop__TaskOrders orders = t->more->orders;
    orders.has_timeout = has_timeout;
    orders.timeout_ms = timeout_ms;
    state__touch_task(s, t);
    return task__set_orders(t, &orders);
}

static int set_kill_flag(struct task *t) {
    Orlop__TaskOrders *orders = task__mutable_orders(t);
    if (orders) orders->kill = true;
    return orders ? 0 : -ENOMEM;
}

static int set_stop_signal(struct task *t, int32_t signal) {
    Orlop__TaskOrders *orders = task__mutable_orders(t);
    if (orders) orders->stop_signal = signal;
    return orders ? 0 : -ENOMEM;
}

static int set_stop_timeout_and_signal(struct life *l) {
    int r = 0;
    for (struct task *t = oldest_task(l->svc, l->slot); t && !r; t = t->newer) {
        if (rule_final(t)) continue;
        r = set_stop_timeout(l->s, t, l->r->has_timeout, l->r->timeout_ms);
        if (!r && l->r->signal && l->s->rules >= RULES_STOP_SIGNAL)
            r = set_stop_signal(t, l->r->signal);
    }
    return r;
}

static void emit_action(struct life *l, const char *what) {
    l->touched = true;
    state__emit(l->s, CHANGE_TASK_TOLD, l->svc->app, l->svc, l->newest, what);
}

static int stop_container(struct life *l) {
    bool rests = slots_has(&l->svc->resting, l->slot); /* a second stop may shorten the timeout */
    if (rule_over(l->newest) || (rests && rule_final(l->newest))) return 0;
    if (set_stop_timeout_and_signal(l) < 0) return -ENOMEM;
    mark_stopped(l);
    emit_action(l, "stopped by `orlop stop`");
    return 0;
}

/* Clears the recorded completions, so that dependents wait for the new run. */
static void run_again(struct life *l) {
    l->newest->renew = true;
    l->svc->n_facts = 0;
}

static int start_container(struct life *l) {
    bool over = rule_over(l->newest), rested = clear_stopped(l);
    if (!rested && !over) return 0;
    Orlop__TaskOrders orders = l->newest->more->orders;
    orders.next_client = l->r->client;
    if (task__set_orders(l->newest, &orders) < 0) return -ENOMEM;
    if (rule_final(l->newest)) run_again(l);
    emit_action(l, "started by `orlop start`");
    return 0;
}

static int restart_container(struct life *l) {
    if (rule_final(l->newest) || slots_has(&l->svc->resting, l->slot)) return start_container(l);
    if (!l->newest->node || l->newest->want != ORLOP__WANT__WANT_RUN) return 0;
    if (set_stop_timeout_and_signal(l) < 0) return -ENOMEM;
    run_again(l);
    l->svc->restarted_idx = l->s->applied_idx;
    emit_action(l, "restarted by `orlop restart`");
    return 0;
}

static struct task *next_unended(struct task *t) {
    while (t && rule_final(t)) t = t->newer;
    return t;
}

static int kill_now(struct life *l) {
    if (rule_final(l->newest) || (!l->newest->node && l->s->rules < RULES_KILL_PENDING)) return 0;
    mark_stopped(l);
    emit_action(l, "killed by `orlop kill`");
    for (struct task *t = next_unended(oldest_task(l->svc, l->slot)), *next; t; t = next) {
        next = next_unended(t->newer); /* stopping T may delete finished tasks */
        int r = set_kill_flag(t);
        if (!r) r = apply__stop_task(l->s, t);
        if (r < 0) return r;
    }
    return 0;
}

/* A container that exits after one of these signals is not restarted. */
static bool is_termination_signal(int32_t signal) {
    return signal == SIGTERM || signal == SIGINT || signal == SIGQUIT;
}

static int send_signal(struct life *l) {
    struct task *t = l->newest;
    if (!l->r->signal || l->r->signal == SIGKILL) return kill_now(l);
    if (t->status.state != ORLOP__TASK_STATE__RUNNING || t->want == ORLOP__WANT__WANT_STOP)
        return 0;
    Orlop__TaskOrders *orders = task__mutable_orders(t);
    if (!orders) return -ENOMEM;
    orders->signals++;
    orders->last_signals = orders->last_signals << 8 | (uint8_t) l->r->signal;
    orders->last |= is_termination_signal(l->r->signal);
    state__touch_task(l->s, t);
    char what[48];
    snprintf(what, sizeof what, "signal %d by `orlop kill`", l->r->signal);
    emit_action(l, what);
    return 0;
}

static int set_paused(struct life *l, bool paused) {
    struct task *t = l->newest;
    if (rule_paused(t) == paused || t->status.state != ORLOP__TASK_STATE__RUNNING ||
        t->want != ORLOP__WANT__WANT_RUN)
        return 0;
    Orlop__TaskOrders *orders = task__mutable_orders(t);
    if (!orders) return -ENOMEM;
    orders->pause_boot = paused ? t->status.boot : 0;
    orders->pause_attempt = paused ? t->status.attempt : 0;
    t->ready_ms = rule_healthy(t) ? l->s->now_ms : 0;
    state__touch_task(l->s, t);
    emit_action(l, paused ? "paused by `orlop pause`" : "unpaused");
    return 0;
}

static int remove_ended(struct life *l) {
    bool left = leftovers_may_forget(l->newest) && slots_has(&l->svc->resting, l->slot);
    if (!rule_final(l->newest) && !left) return 0;
    for (struct task *t = oldest_task(l->svc, l->slot); t; t = t->newer) {
        t->forget = true;
        if (l->r->volumes) unsaved__release(t, UNSAVED_ALL);
    }
    mark_stopped(l);
    emit_action(l, "removed by `orlop rm`");
    return 0;
}

static int apply_lifecycle_command(struct life *l) {
    switch (l->r->verb) {
    case ORLOP__LIFE_VERB__LIFE_STOP:
        return stop_container(l);
    case ORLOP__LIFE_VERB__LIFE_START:
        return start_container(l);
    case ORLOP__LIFE_VERB__LIFE_RESTART:
        return restart_container(l);
    case ORLOP__LIFE_VERB__LIFE_KILL:
        return send_signal(l);
    case ORLOP__LIFE_VERB__LIFE_PAUSE:
    case ORLOP__LIFE_VERB__LIFE_UNPAUSE:
        return set_paused(l, l->r->verb == ORLOP__LIFE_VERB__LIFE_PAUSE);
    case ORLOP__LIFE_VERB__LIFE_REMOVE:
        return remove_ended(l);
    case ORLOP__LIFE_VERB__LIFE_RENAME: /* apply__rename */
    case ORLOP__LIFE_VERB__LIFE_UNSET:
    case _ORLOP__LIFE_VERB_IS_INT_SIZE:
        break;
    }
    return 0;
}

static void mark_changed(struct state *s, struct service *svc) {
    state__bump(&svc->mod, &svc->mod_before, s->applied_idx);
    state__touch_service(s, svc);
}

/* --- `up` ------------------------------------------------------------------------------------ */

static bool request_includes_service(const Orlop__AppApplyRequest *r, const char *service) {
    for (size_t i = 0; i < r->n_only; i++)
        if (str_eq(r->only[i], service)) return true;
    for (size_t i = 0; !r->n_only && i < r->app->n_services; i++)
        if (str_eq(r->app->services[i]->name, service)) return true;
    return false;
}

/* Unlike other one-shot services, a `pre_start` step does not run with every `up`. */
static bool is_completed_step(const struct state *s, const struct service *svc,
                              const struct spec_service *def) {
    return s->rules >= RULES_PRE_START && *def->def->pre_start_of &&
           state__has_completed_hash(svc, def->hash);
}

uint32_t apply__start_stopped_containers(struct state *s, struct app *a,
                                         const Orlop__AppApplyRequest *r) {
    static const Orlop__AppLifeRequest none = ORLOP__APP_LIFE_REQUEST__INIT;
    uint32_t all = 0;
    for (size_t i = 0; i < a->spec->app->n_services; i++) {
        struct life l = {.s = s, .r = &none};
        uint32_t n = 0;
        l.svc = map_get(&a->services, a->spec->app->services[i]->name);
        if (is_completed_step(s, l.svc, &a->spec->services[i])) continue;
        uint32_t replicas = request_includes_service(r, l.svc->name) ? rule_replicas(l.svc) : 0;
        for (l.slot = 1; l.slot <= replicas; l.slot++) {
            l.newest = current_task(s, l.svc, l.slot);
            l.touched = false;
            if (!l.newest && clear_stopped(&l)) /* it was removed */
                emit_action(&l, "to be recreated by `orlop up`");
            else if (!l.newest)
                continue;
            else if (rule_paused(l.newest))
                (void) set_paused(&l, false);
            else
                (void) start_container(&l);
            n += l.touched;
        }
        /* A migration also runs again if it has no current task, as after a rejection. */
        if (replicas && a->spec->services[i].awaited && s->rules >= RULES_STORED_RELEASE)
            l.svc->n_facts = 0;
        if (l.svc->job.stopped && request_includes_service(r, l.svc->name))
            STATE_FEATURES_NOTIFY(service_stopped, s, l.svc, false);
        if (n) mark_changed(s, l.svc);
        all += n;
    }
    return all;
}

/* --- migrations whose work may be lost ------------------------------------------------------- */

static int add_dependents(const Orlop__App *app, struct map *chosen) {
    for (size_t before = 0; before != map_len(chosen);) {
        before = map_len(chosen);
        for (size_t i = 0; i < app->n_services; i++) {
            const Orlop__Service *def = app->services[i];
            for (size_t k = 0; k < def->n_depends_on; k++)
                if (map_get(chosen, def->depends_on[k]->service) &&
                    map_set(chosen, def->name, chosen) < 0)
                    return -ENOMEM;
        }
    }
    return 0;
}

/* A running migration has lost its steps so far, and may wait for ever on its connection to the dead node. */
static bool has_worked_since(const struct task *t, int64_t since_ms) {
    if (rule_final(t))
        return rule_over(t) && t->status.state == ORLOP__TASK_STATE__COMPLETE &&
               t->ended_ms >= since_ms;
    return t->want == ORLOP__WANT__WANT_RUN && rule_started(t) && t->node->up &&
           !slots_has(&t->service->resting, t->slot);
}

static void repeat_migration(struct state *s, struct service *svc, int64_t since_ms,
                             const char *reason) {
    static const Orlop__AppLifeRequest none = ORLOP__APP_LIFE_REQUEST__INIT;
    struct life l = {.s = s, .r = &none, .svc = svc};
    for (l.slot = 1; l.slot <= rule_replicas(svc); l.slot++) {
        l.newest = current_task(s, svc, l.slot);
        if (!l.newest || !has_worked_since(l.newest, since_ms)) continue;
        (void) clear_stopped(&l);
        run_again(&l);
        emit_action(&l, reason);
    }
    if (l.touched) mark_changed(s, svc);
}

int apply__repeat_migrations(struct state *s, struct app *a, char *const *services, size_t n,
                             int64_t since_ms) {
    struct map chosen = {0};
    int r = 0;
    for (size_t i = 0; !r && i < n; i++) r = map_set(&chosen, services[i], &chosen);
    if (!r) r = add_dependents(a->spec->app, &chosen);
    for (size_t i = 0; !r && i < a->spec->app->n_services; i++) {
        const struct spec_service *def = &a->spec->services[i];
        if (def->awaited && map_get(&chosen, def->def->name))
            repeat_migration(s, map_get(&a->services, def->def->name), since_ms,
                             "runs again, because the standby copy is older");
    }
    map_fini(&chosen);
    return r;
}

static bool will_be_replaced(const struct service *svc, const struct spec_service *def) {
    const struct task *t = current_task(svc->app->state, svc, 1);
    return t && !spec_is_alike(t->def, def);
}

int apply__repeat_migrations_for_commit(struct state *s, struct app *a) {
    if (s->rules < RULES_COMMIT_MIGRATES) return 0;

    struct map affected = {0};
    int r = 0;
    for (size_t i = 0; !r && i < a->spec->app->n_services; i++) {
        const struct spec_service *def = &a->spec->services[i];
        if (!def->awaited && will_be_replaced(map_get(&a->services, def->def->name), def))
            r = map_set(&affected, def->def->name, &affected);
    }
    if (!r) r = add_dependents(a->spec->app, &affected);

    for (size_t i = 0; !r && i < a->spec->app->n_services; i++) {
        const struct spec_service *def = &a->spec->services[i];
        struct service *svc = map_get(&a->services, def->def->name);
        if (def->awaited && map_get(&affected, svc->name) && !will_be_replaced(svc, def))
            repeat_migration(s, svc, 0, "runs again, because the commit replaces a dependency");
    }
    map_fini(&affected);
    return r;
}

/* --- selecting containers --------------------------------------------------------------------- */

/* `start` also selects dependencies, and `restart` selects dependents with depends_on.restart.
 * Returns the service that D adds, or NULL. */
static const char *implied_service(const Orlop__AppLifeRequest *r, const struct map *chosen,
                                   const Orlop__Service *def, const Orlop__Dependency *d) {
    const char *of = r->verb == ORLOP__LIFE_VERB__LIFE_START ? def->name : d->service;
    const char *to = r->verb == ORLOP__LIFE_VERB__LIFE_START ? d->service : def->name;
    if (r->verb == ORLOP__LIFE_VERB__LIFE_RESTART && !d->restart) return NULL;
    return map_get(chosen, of) && !map_get(chosen, to) ? to : NULL;
}

static int select_services(const struct app *a, const Orlop__AppLifeRequest *r, struct map *ret) {
    bool more = r->verb == ORLOP__LIFE_VERB__LIFE_START ||
                (r->verb == ORLOP__LIFE_VERB__LIFE_RESTART && !r->no_deps);
    for (size_t i = 0; i < r->n_names; i++)
        if (spec_find(a->spec, r->names[i]) && map_set(ret, r->names[i], ret) < 0) return -ENOMEM;
    while (more) { /* at most once for each level of dependencies */
        more = false;
        for (size_t i = 0; i < a->spec->app->n_services; i++) {
            const Orlop__Service *def = a->spec->app->services[i];
            for (size_t k = 0; k < def->n_depends_on; k++) {
                const char *name = implied_service(r, ret, def, def->depends_on[k]);
                if (name && map_set(ret, name, ret) < 0) return -ENOMEM;
                more |= name != NULL;
            }
        }
    }
    return 0;
}

/* Stop, kill, pause and unpause on a job apply to its runs. Runs are never restarted, and `rm`
 * keeps the job's history. */
static bool applies_to_job_runs(const Orlop__AppLifeRequest *r) {
    return r->verb == ORLOP__LIFE_VERB__LIFE_STOP || r->verb == ORLOP__LIFE_VERB__LIFE_KILL ||
           r->verb == ORLOP__LIFE_VERB__LIFE_PAUSE || r->verb == ORLOP__LIFE_VERB__LIFE_UNPAUSE;
}

static bool is_container_selected(const struct life *l) {
    char name[STATE_NAME_MAX];
    bool of_service = !l->svc->oneoff || (jobs_run_of(l->svc) && applies_to_job_runs(l->r));
    if (of_service && (!l->r->n_names || map_get(l->chosen, jobs_service_name(l->svc))))
        return true;
    state_task_name(l->newest, name);
    for (size_t i = 0; i < l->r->n_names; i++)
        if (str_eq(l->r->names[i], name)) return true;
    return false;
}

static bool is_start_or_restart(const Orlop__AppLifeRequest *r) {
    return r->verb == ORLOP__LIFE_VERB__LIFE_START || r->verb == ORLOP__LIFE_VERB__LIFE_RESTART;
}

static bool is_sigkill_request(const Orlop__AppLifeRequest *r) {
    return r->verb == ORLOP__LIFE_VERB__LIFE_KILL && (!r->signal || r->signal == SIGKILL);
}

/* Only stop and kill are allowed on an app that is being removed. */
static bool speeds_up_removal(const struct state *s, const Orlop__AppLifeRequest *r) {
    return s->rules >= RULES_SHARES &&
           (is_sigkill_request(r) || r->verb == ORLOP__LIFE_VERB__LIFE_STOP);
}

static bool is_kill_during_swap_undo(const struct state *s, const Orlop__AppLifeRequest *r) {
    return is_sigkill_request(r) && swaps_is_undo_stopping_tasks(snaps_find_app_swap(s, r->app));
}

/* Returns the task with the ID NAME if it was replaced in its slot but has not ended yet. */
static struct task *find_replaced_task(const struct state *s, const struct app *a,
                                       const char *name) {
    struct task *t = s->rules >= RULES_KILL_OLDER ? state_task(s, name) : NULL;
    bool is = t && t->service->app == a && t->node && !rule_final(t) &&
              current_task(s, t->service, t->slot) != t;
    return is ? t : NULL;
}

static int check_is_kill(const Orlop__AppLifeRequest *r, const char *name, struct err *why) {
    if (is_sigkill_request(r)) return 0;
    return err_say(why, -EINVAL, "%s has been replaced and is stopping: it can only be killed",
                   name);
}

static bool is_stopping_command(const Orlop__AppLifeRequest *r) {
    if (r->verb == ORLOP__LIFE_VERB__LIFE_KILL)
        return !r->signal || r->signal == SIGKILL || is_termination_signal(r->signal);
    return r->verb == ORLOP__LIFE_VERB__LIFE_STOP || r->verb == ORLOP__LIFE_VERB__LIFE_PAUSE ||
           r->verb == ORLOP__LIFE_VERB__LIFE_REMOVE;
}

/* Rejects stopping a service during a swap, which would start it again. One-offs may be stopped,
 * since the swap waits for them. */
static int check_stop_not_during_swap(const struct state *s, const struct app *a,
                                      const Orlop__AppLifeRequest *r, struct err *why) {
    const Orlop__Swap *w = snaps_find_app_swap(s, r->app);
    if (!w || a->removing || !is_stopping_command(r) || is_kill_during_swap_undo(s, r)) return 0;
    bool meets = !r->n_names;
    for (size_t i = 0; !meets && i < r->n_names; i++) {
        char full[TENANT_FULL_MAX];
        const struct task *t = state_task_named(s, tenant_beside(r->app, r->names[i], full));
        meets = snaps_swap_includes_service(w, r->names[i]) ||
                (t && !t->service->oneoff && snaps_swap_includes_service(w, t->service->name));
    }
    return meets ? swaps_check_none_in_progress(s, r->app, why) : 0;
}

static bool selects_slot(const void *ctx, const struct service *svc, uint32_t slot) {
    struct life l = *(const struct life *) ctx;
    l.newest = current_task(svc->app->state, svc, slot);
    if (!l.newest) return false;
    l.svc = l.newest->service;
    return is_container_selected(&l);
}

static int check_start_quota(const struct app *a, const Orlop__AppLifeRequest *r, struct err *why) {
    struct map chosen = {0};
    const struct life selection = {.r = r, .chosen = &chosen};
    int e = select_services(a, r, &chosen);
    if (!e) e = state_policy.check_start(&(struct starting){a, selects_slot, &selection}, why);
    map_fini(&chosen);
    return e;
}

int apply__check_lifecycle_request(const struct state *s, const Orlop__AppLifeRequest *r,
                                   struct err *why) {
    const struct app *a = state_app(s, r->app);
    if (!a) return err_say(why, -ENOENT, "there is no app %s", tenant_bare(r->app));
    if (a->removing && !speeds_up_removal(s, r))
        return err_say(why, -EBUSY, "app %s is being removed", tenant_bare(r->app));
    if (r->verb == ORLOP__LIFE_VERB__LIFE_RENAME) return apply__may_rename(s, a, r, why);
    if (r->verb <= ORLOP__LIFE_VERB__LIFE_UNSET || r->verb > ORLOP__LIFE_VERB__LIFE_RENAME)
        return err_say(why, -ENOTSUP, "unknown container action %d", (int) r->verb);
    if (r->signal < 0 || r->signal > SIGNAL_MAX)
        return err_say(why, -EINVAL, "there is no signal %d", r->signal);
    for (size_t i = 0; i < r->n_names; i++) {
        char full[TENANT_FULL_MAX];
        const struct task *t = state_task_named(s, tenant_beside(r->app, r->names[i], full));
        if (t && t->service->oneoff && is_start_or_restart(r))
            return err_say(why, -EINVAL, "%s is %s: it runs once", r->names[i],
                           jobs_run_of(t->service) ? "a run of a job" : "a one-off container");
        if (spec_find(a->spec, r->names[i]) || (t && t->service->app == a)) continue;
        if (find_replaced_task(s, a, r->names[i])) {
            int e = check_is_kill(r, r->names[i], why);
            if (e < 0) return e;
            continue;
        }
        return err_say(why, -ENOENT, "app %s has no service or container %s", tenant_bare(a->name),
                       r->names[i]);
    }
    if (!is_start_or_restart(r)) return check_stop_not_during_swap(s, a, r, why);
    int e = net_check_start(s, a, why);
    if (!e && a->owner.set && !s->admitted) e = check_start_quota(a, r, why);
    return e < 0 ? e : apply__check_ports_for_start(s, a, why);
}

/* --- the response ----------------------------------------------------------------------------- */

struct answer {
    Orlop__AppLifeAnswer m;
    struct arena arena;
    size_t bytes;
};

static int add_container_to_response(struct answer *out, const struct life *l) {
    if (out->bytes > ANSWER_LIST_MAX) {
        out->m.unlisted++;
        return 0;
    }
    char name[STATE_NAME_MAX];
    Orlop__LifeContainer *c = arena_alloc(&out->arena, sizeof *c);
    if (!c) return -ENOMEM;
    orlop__life_container__init(c);
    c->name = arena_strdup(&out->arena, state_task_name(l->newest, name));
    c->service = arena_strdup(&out->arena, l->svc->name); /* both may be deleted next */
    c->task = arena_strdup(&out->arena, l->newest->id);
    c->slot = l->slot;
    if (!c->name || !c->service || !c->task) return -ENOMEM;
    out->m.containers[out->m.n_containers++] = c;
    out->bytes += orlop__life_container__get_packed_size(c) + 4;
    return 0;
}

/* A slot's next task continues the files of its newest one. If that is the failed replacement of the container that the
 * command stops, it is deleted now. Its node keeps its logs, as for any replaced container. */
static int delete_failed_replacements(struct life *l) {
    const bool stops = l->r->verb == ORLOP__LIFE_VERB__LIFE_STOP ||
                       l->r->verb == ORLOP__LIFE_VERB__LIFE_RESTART || is_sigkill_request(l->r);
    if (!stops || l->s->rules < RULES_SURVIVOR_RESTARTS || !rule_successor_reuses_files(l->newest))
        return 0;

    for (struct task *t; (t = state_newest(l->svc, l->slot)) != l->newest;) {
        if (!rule_final(t) || t->holds || t->unsaved || data_in_task(t)) break;
        const int r = state__delete_task(l->s, t);
        if (r < 0) return r;
    }
    return 0;
}

static int apply_to_service(struct life *l, struct answer *out) {
    uint32_t replicas = rule_replicas(l->svc);
    bool any = false;
    for (l->slot = 1; l->slot <= replicas; l->slot++) {
        l->newest = current_task(l->s, l->svc, l->slot);
        l->touched = false;
        if (!l->newest || !is_container_selected(l)) continue;
        int r = delete_failed_replacements(l);
        if (r == 0) r = apply_lifecycle_command(l);
        if (r == 0 && l->touched) r = add_container_to_response(out, l);
        if (r == 0 && l->newest->forget) r = apply__settle_ended(l->s, l->svc, l->slot);
        if (r < 0) return r;
        any |= l->touched;
    }
    if (!any) return 0;
    if (l->svc->oneoff && l->r->verb == ORLOP__LIFE_VERB__LIFE_REMOVE)
        return apply__drop_oneoff(l->s, l->svc);
    mark_changed(l->s, l->svc);
    return 0;
}

/* A one-off is only selected by its own name; a job run also by its job's name. */
static int apply_to_oneoffs(struct state *s, const struct app *a, const Orlop__AppLifeRequest *r,
                            const struct map *chosen, struct answer *out) {
    void *value;
    int e = 0;
    /* Never restart a one-off, even if it shares a name that apply__check_lifecycle_request resolved to another
     * container. */
    if (is_start_or_restart(r) && s->rules >= RULES_ONEOFFS_RUN_ONCE) return 0;
    for (size_t i = 0;
         !e && (r->n_names || a->spec->has_jobs) && map_next(&a->services, &i, NULL, &value);) {
        struct life l = {.s = s, .r = r, .chosen = chosen, .svc = value};
        if (l.svc->oneoff && !l.svc->removed) e = apply_to_service(&l, out);
    }
    return e;
}

/* Applies a kill or a timeout to tasks that are stopping or about to, including former replicas. */
static int apply_to_stopping(struct state *s, const struct app *a, const Orlop__AppLifeRequest *r,
                             const struct map *chosen) {
    void *value;
    for (size_t i = 0; map_next(&a->services, &i, NULL, &value);) {
        struct life l = {.s = s, .r = r, .svc = value, .chosen = chosen};
        if (!a->removing && !l.svc->held && !l.svc->removed) continue;
        list_each_safe (it, &l.svc->tasks) {
            l.newest = list_entry(it, struct task, service_link);
            l.slot = l.newest->slot;
            if (rule_final(l.newest) || !l.newest->node ||
                (r->n_names && !is_container_selected(&l)))
                continue;
            if (r->has_timeout && set_stop_timeout_and_signal(&l) < 0) return -ENOMEM;
            if (r->verb != ORLOP__LIFE_VERB__LIFE_KILL) continue;
            if (!a->removing && l.newest->more->orders.kill) continue; /* already killed */
            int e = set_kill_flag(l.newest);
            if (!e) e = apply__stop_task(s, l.newest);
            if (e < 0) return e;
        }
    }
    return 0;
}

/* Kills replaced tasks, such as one that ignores its stop signal, without stopping their slots. */
static int kill_replaced_tasks(struct state *s, const struct app *a,
                               const Orlop__AppLifeRequest *r) {
    int e = 0;
    for (size_t i = 0; i < r->n_names && !e; i++) {
        struct task *t = find_replaced_task(s, a, r->names[i]);
        if (!t) continue;
        if (set_kill_flag(t) < 0) return -ENOMEM;
        state__emit(s, CHANGE_TASK_TOLD, t->service->app, t->service, t, "killed by `orlop kill`");
        e = apply__stop_task(s, t);
    }
    return e;
}

int apply__app_lifecycle(struct state *s, const Orlop__AppLifeRequest *r, struct buf *answer,
                         struct err *why) {
    int e = apply__check_lifecycle_request(s, r, why);
    if (e < 0) return e;
    struct app *a = state_app(s, r->app);
    if (r->verb == ORLOP__LIFE_VERB__LIFE_RENAME) return apply__rename(s, a, r, why);
    struct map chosen = {0};
    struct answer out = {.m = ORLOP__APP_LIFE_ANSWER__INIT};
    arena_init(&out.arena, SPEC_BUDGET_BYTES);
    out.m.containers = arena_alloc(&out.arena, (ANSWER_LIST_MAX + 1) * sizeof(void *));
    e = out.m.containers ? select_services(a, r, &chosen) : -ENOMEM;
    if (!e) e = kill_replaced_tasks(s, a, r);
    if (!e && is_start_or_restart(r)) e = net_reattach_stopped_container(s, a);
    if (!e && a->removing) e = apply_to_stopping(s, a, r, &chosen);
    for (size_t i = 0; i < a->spec->app->n_services && !e && !a->removing; i++) {
        struct life l = {.s = s, .r = r, .chosen = &chosen};
        l.svc = map_get(&a->services, a->spec->app->services[i]->name);
        if ((is_start_or_restart(r) || r->verb == ORLOP__LIFE_VERB__LIFE_STOP) &&
            (!r->n_names || map_get(&chosen, l.svc->name)))
            STATE_FEATURES_NOTIFY(service_stopped, s, l.svc, !is_start_or_restart(r));
        e = apply_to_service(&l, &out);
    }
    if (!e && !a->removing) e = apply_to_oneoffs(s, a, r, &chosen, &out);
    if (!e && !a->removing && is_kill_during_swap_undo(s, r))
        e = apply_to_stopping(s, a, r, &chosen);
    if (!e) e = apply__respond(s, &out.m.base, &out.m.version, answer);
    arena_fini(&out.arena);
    map_fini(&chosen);
    return e;
}

/* Creates a task in the stopped state, without an exit event. */
static int create_stopped(struct life *l) {
    struct task *t;
    char id[64];
    snprintf(id, sizeof id, "%lu.%lu.%u", (unsigned long) l->s->inc,
             (unsigned long) l->s->applied_idx, ++l->s->next_task);
    int r = state__add_task(l->s, l->svc, id, l->slot, state_spec_of(l->svc), &t);
    if (r < 0) return r;
    t->want = ORLOP__WANT__WANT_STOP;
    t->generation = l->svc->generation;
    t->created_ms = t->ended_ms = t->status.ended_unix_ms = l->s->now_ms;
    t->status.state = ORLOP__TASK_STATE__SHUTDOWN;
    t->status.gone = true;
    state__touch_service(l->s, l->svc);
    state__emit(l->s, CHANGE_TASK_CREATED, l->svc->app, l->svc, t, NULL);
    mark_stopped(l);
    l->touched = true;
    return task__set_reason(t, "not started yet");
}

int apply__create_missing_containers(struct service *svc) {
    struct life l = {.s = svc->app->state, .svc = svc};
    int r = 0;
    for (l.slot = 1; !r && l.slot <= rule_replicas(svc); l.slot++)
        if (!state_newest(svc, l.slot) && !rule_is_gap(svc, l.slot)) r = create_stopped(&l);
    return r;
}

/* For `up --no-start`: the container has exited, or its definition has changed. */
static int keep_stopped(struct life *l) {
    if (!rule_final(l->newest)) {
        if (set_stop_timeout_and_signal(l) < 0) return -ENOMEM;
        emit_action(l, "stopped by `orlop up --no-start`: the file has changed");
    }
    l->touched = true;
    mark_stopped(l);
    return 0;
}

int apply__create_without_start(struct state *s, struct app *a, const Orlop__AppApplyRequest *r) {
    static const Orlop__AppLifeRequest none = ORLOP__APP_LIFE_REQUEST__INIT;
    for (size_t i = 0; i < a->spec->app->n_services; i++) {
        struct life l = {.s = s, .r = &none};
        bool any = false;
        l.svc = map_get(&a->services, a->spec->app->services[i]->name);
        uint32_t replicas = request_includes_service(r, l.svc->name) ? rule_replicas(l.svc) : 0;
        for (l.slot = 1; l.slot <= replicas; l.slot++) {
            int e = 0;
            if (rule_is_gap(l.svc, l.slot)) continue;
            l.newest = current_task(s, l.svc, l.slot);
            l.touched = false;
            if (slots_has(&l.svc->resting, l.slot) && l.newest) continue; /* `rm` leaves none */
            if (!l.newest)
                e = create_stopped(&l);
            else if (!rule_over(l.newest) && (rule_final(l.newest) || !rule_current(l.newest)))
                e = keep_stopped(&l);
            if (e < 0) return e;
            any |= l.touched;
        }
        if (!l.svc->job.last_s && request_includes_service(r, l.svc->name))
            STATE_FEATURES_NOTIFY(service_stopped, s, l.svc, true);
        if (any) mark_changed(s, l.svc);
    }
    return 0;
}

int apply__stop_timeout(struct state *s, struct app *a, const Orlop__AppApplyRequest *r) {
    void *value;
    for (size_t i = 0; map_next(&a->services, &i, NULL, &value);) {
        struct service *svc = value;
        list_each (it, &svc->tasks) {
            struct task *t = list_entry(it, struct task, service_link);
            if (rule_final(t) || (rule_current(t) && !svc->removed)) continue;
            if (set_stop_timeout(s, t, true, r->timeout_ms) < 0) return -ENOMEM;
        }
    }
    return 0;
}

/* Includes finished tasks, because the node keeps their anonymous volumes for the successor. */
int apply__renew_anonymous_volumes(struct state *s, struct app *a) {
    void *value;
    for (size_t i = 0; map_next(&a->services, &i, NULL, &value);) {
        struct service *svc = value;
        list_each (it, &svc->tasks) {
            struct task *t = list_entry(it, struct task, service_link);
            if (rule_current(t) || svc->removed || t->more->orders.renew_volumes ||
                data_outlives_task(t))
                continue;
            Orlop__TaskOrders *orders = task__mutable_orders(t);
            if (!orders) return -ENOMEM;
            orders->renew_volumes = true;
            state__touch_task(s, t);
        }
    }
    return 0;
}
