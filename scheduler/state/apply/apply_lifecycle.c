// SPDX-License-Identifier: Apache-2.0
/* Requests to stop, start, restart, kill, pause or remove containers: which they select, their checks, and the response. */
#include <errno.h>
#include <signal.h>

#include "apply_internal.h"
#include "lifecycle_container.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/model/tenant.h"
#include "proto/validate/check.h"
#include "scheduler/state/apps/job_state.h"
#include "scheduler/state/data/data_inventory.h"
#include "scheduler/state/network_admin/net_standalone.h"
#include "scheduler/state/policy.h"
#include "scheduler/state/rules_move.h"
#include "scheduler/state/state_feature.h"
#include "scheduler/state/swap_locks.h"

enum { ANSWER_LIST_MAX = 48 << 10, SIGNAL_MAX = 64 };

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
              life_current_task(s, t->service, t->slot) != t;
    return is ? t : NULL;
}

static int check_is_kill(const Orlop__AppLifeRequest *r, const char *name, struct err *why) {
    if (is_sigkill_request(r)) return 0;
    return err_say(why, -EINVAL, "%s has been replaced and is stopping: it can only be killed",
                   name);
}

static bool is_stopping_command(const Orlop__AppLifeRequest *r) {
    if (r->verb == ORLOP__LIFE_VERB__LIFE_KILL)
        return !r->signal || r->signal == SIGKILL || life_is_termination_signal(r->signal);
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
    l.newest = life_current_task(svc->app->state, svc, slot);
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
    Orlop__LifeContainer *c = pb_new(&out->arena, life_container);
    if (!c) return -ENOMEM;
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
        l->newest = life_current_task(l->s, l->svc, l->slot);
        l->touched = false;
        if (!l->newest || !is_container_selected(l)) continue;
        int r = delete_failed_replacements(l);
        if (r == 0) r = life_apply_command(l);
        if (r == 0 && l->touched) r = add_container_to_response(out, l);
        if (r == 0 && l->newest->forget) r = apply__settle_ended(l->s, l->svc, l->slot);
        if (r < 0) return r;
        any |= l->touched;
    }
    if (!any) return 0;
    if (l->svc->oneoff && l->r->verb == ORLOP__LIFE_VERB__LIFE_REMOVE)
        return apply__drop_oneoff(l->s, l->svc);
    life_mark_changed(l->s, l->svc);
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
            if (r->has_timeout && life_set_stop_timeout_and_signal(&l) < 0) return -ENOMEM;
            if (r->verb != ORLOP__LIFE_VERB__LIFE_KILL) continue;
            if (!a->removing && l.newest->more->orders.kill) continue; /* already killed */
            int e = life_set_kill_flag(l.newest);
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
        if (life_set_kill_flag(t) < 0) return -ENOMEM;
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
