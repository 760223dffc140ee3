// SPDX-License-Identifier: Apache-2.0
/* What a deployment or a failover does to existing containers, apart from replacing them. */
#include <errno.h>
#include <stdio.h>

#include "apply_internal.h"
#include "lifecycle_container.h"
#include "proto/base/str.h"
#include "scheduler/state/data/data_inventory.h"
#include "scheduler/state/rules_move.h"
#include "scheduler/state/state_feature.h"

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
            l.newest = life_current_task(s, l.svc, l.slot);
            l.touched = false;
            if (!l.newest && life_clear_stopped(&l)) /* it was removed */
                life_emit_action(&l, "to be recreated by `orlop up`");
            else if (!l.newest)
                continue;
            else if (rule_paused(l.newest))
                (void) life_set_paused(&l, false);
            else
                (void) life_start_container(&l);
            n += l.touched;
        }
        /* A migration also runs again if it has no current task, as after a rejection. */
        if (replicas && a->spec->services[i].awaited && s->rules >= RULES_STORED_RELEASE)
            l.svc->n_facts = 0;
        if (l.svc->job.stopped && request_includes_service(r, l.svc->name))
            STATE_FEATURES_NOTIFY(service_stopped, s, l.svc, false);
        if (n) life_mark_changed(s, l.svc);
        all += n;
    }
    return all;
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
    life_mark_stopped(l);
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
        if (life_set_stop_timeout_and_signal(l) < 0) return -ENOMEM;
        life_emit_action(l, "stopped by `orlop up --no-start`: the file has changed");
    }
    l->touched = true;
    life_mark_stopped(l);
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
            l.newest = life_current_task(s, l.svc, l.slot);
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
        if (any) life_mark_changed(s, l.svc);
    }
    return 0;
}

int apply__stop_timeout(struct state *s, struct app *a, const Orlop__AppApplyRequest *r) {
    map_each (struct service, svc, &a->services) {
        list_each_entry (struct task, t, &svc->tasks, service_link) {
            if (rule_final(t) || (rule_current(t) && !svc->removed)) continue;
            if (life_set_stop_timeout(s, t, true, r->timeout_ms) < 0) return -ENOMEM;
        }
    }
    return 0;
}

/* Includes finished tasks, because the node keeps their anonymous volumes for the successor. */
int apply__renew_anonymous_volumes(struct state *s, struct app *a) {
    map_each (struct service, svc, &a->services) {
        list_each_entry (struct task, t, &svc->tasks, service_link) {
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
        l.newest = life_current_task(s, svc, l.slot);
        if (!l.newest || !has_worked_since(l.newest, since_ms)) continue;
        (void) life_clear_stopped(&l);
        life_run_again(&l);
        life_emit_action(&l, reason);
    }
    if (l.touched) life_mark_changed(s, svc);
}

int apply__repeat_migrations(struct state *s, struct app *a, const char *const *services, size_t n,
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
    const struct task *t = life_current_task(svc->app->state, svc, 1);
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
