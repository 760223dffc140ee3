// SPDX-License-Identifier: Apache-2.0
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>

#include "agent/reconcile/internal.h"
#include "proto/base/backoff.h"
#include "proto/base/str.h"
#include "proto/model/memory_shortage.h"
#include "proto/model/microvm.h"
#include "proto/model/shared_ns.h"

static const Orlop__Service *service_of(const struct task *t) {
    return t->st ? t->st->spec->spec : NULL;
}

static Orlop__RestartPolicy__Condition condition_of(const struct task *t) {
    const Orlop__Service *s = service_of(t);
    return s && s->restart ? s->restart->condition : ORLOP__RESTART_POLICY__CONDITION__NO;
}

static bool runs_under_lease(const Orlop__Service *s) {
    return s->on_partition == ORLOP__SERVICE__ON_PARTITION__STOP || s->lease_extra_ms;
}

bool rec__awaits_lease(const struct rec *r, const struct task *t) {
    const Orlop__Service *s = t->st->spec->spec;
    return !r->leased && (runs_under_lease(s) || s->start_needs_lease);
}

int64_t rec__fence_ms(const struct rec *r, const struct task *t) {
    const Orlop__Service *s = service_of(t);
    return r->leased || !s || !runs_under_lease(s) ? INT64_MAX
                                                   : r->lease_end_ms + s->lease_extra_ms;
}

bool rec__never_again(const struct task *t) {
    Orlop__RestartPolicy__Condition c = condition_of(t);
    return c == ORLOP__RESTART_POLICY__CONDITION__NO ||
           c == ORLOP__RESTART_POLICY__CONDITION__CONDITION_UNSET;
}

static int64_t backoff_ms(const Orlop__RestartPolicy *p, uint32_t failures) {
    if (p->delay_ms) return (int64_t) (p->delay_ms < INT32_MAX ? p->delay_ms : INT32_MAX);
    return backoff_nth(failures, REC_BACKOFF_MIN_MS, REC_BACKOFF_MAX_MS);
}

struct rec__verdict rec__policy(const struct task *t, int64_t ran_ms, uint32_t *ret_failures) {
    const Orlop__Service *s = service_of(t);
    struct rec__verdict v = {0};
    *ret_failures = t->failures;
    if (!s || !s->restart || rec__never_again(t) || t->st->orders.last) return v;
    const Orlop__RestartPolicy *p = s->restart;
    int64_t window = p->window_ms ? (int64_t) (p->window_ms & INT32_MAX) : REC_WINDOW_MS;
    uint32_t failures = ran_ms >= window ? 0 : t->failures;
    bool failed = !t->run.exit_known || t->run.exit_code != 0;
    if (p->condition == ORLOP__RESTART_POLICY__CONDITION__ON_FAILURE && !failed) return v;
    if (p->max_attempts && failures >= p->max_attempts) return v;
    v.again = true;
    v.delay_ms = backoff_ms(p, failures);
    *ret_failures = failures + 1;
    return v;
}

static bool share_address(const struct task *a, const struct task *b) {
    const Orlop__TaskSpec *x = a->st->spec, *y = b->st->spec;
    for (size_t i = 0; i < x->n_addresses; i++)
        for (size_t k = 0; k < y->n_addresses; k++)
            if (x->addresses[i]->network == y->addresses[k]->network &&
                x->addresses[i]->address == y->addresses[k]->address)
                return true;
    return false;
}

static bool share_volume(const struct task *a, const struct task *b) {
    const Orlop__TaskSpec *x = a->st->spec, *y = b->st->spec;
    for (size_t i = 0; i < x->n_volumes; i++)
        for (size_t k = 0; k < y->n_volumes; k++)
            if (str_eq(x->volumes[i]->name, y->volumes[k]->name)) return true;
    return false;
}

static bool same_service(const struct task *a, const struct task *b) {
    return a->service == b->service;
}

/* A container that is started again has the files of the task before, which must be out of them. */
static bool share_root(const struct task *t, const struct task *o) {
    bool same = !str_empty(t->st->spec->root) && str_eq(t->st->spec->root, o->st->spec->root);
    return same && o->state < TASK_GONE;
}

/* Replicas may share a volume; a replacement may not share it with the one on its way out. */
struct task *rec__blocker(const struct rec *r, const struct task *t) {
    void *value;
    for (size_t i = 0; map_next(&r->tasks, &i, NULL, &value);) {
        struct task *o = value;
        if (o == t || !o->st) continue;
        if (task_leaves(o) && share_root(t, o)) return o;
        if (!task_holds(o)) continue;
        if (share_address(t, o)) return o;
        if (task_leaves(o) && same_service(t, o) && share_volume(t, o)) return o;
    }
    return NULL;
}

size_t rec__volumes_of_replicas(const struct task *t) {
    size_t n = 0;
    for (size_t i = 0; i < t->app->tasks.n; i++) {
        const struct task *o = t->app->tasks.v[i];
        if (o->st && o->state < TASK_GONE && same_service(t, o)) n += o->st->spec->n_volumes;
    }
    return n;
}

enum { SERVICE_KEY_MAX = 192 };

static const char *service_key(const char *app, const char *service,
                               char ret[static SERVICE_KEY_MAX]) {
    snprintf(ret, SERVICE_KEY_MAX, "%s/%s", app, service);
    return ret;
}

/* TAKERS: a service -> the id of the one task that takes its new connections; "": there are several. */
static int add_takers(struct map *takers, const Orlop__ViewService *s) {
    static char several[] = "";
    char key[SERVICE_KEY_MAX];
    for (size_t i = 0; i < s->n_endpoints; i++) {
        const Orlop__Endpoint *e = s->endpoints[i];
        if (!e->serving || e->leaving) continue;
        const char *known = map_get(takers, service_key(s->app, s->service, key));
        if (known && !str_eq(known, e->task)) return map_set(takers, key, several);
        if (!known && map_set(takers, key, str_writable(e->task)) < 0) return -ENOMEM;
    }
    return 0;
}

/* For all at once, and once for each set: a tenant chooses how many drain, and how many services there are. */
static void find_takers(struct rec *r) {
    struct map takers = {0};
    char key[SERVICE_KEY_MAX];
    void *value;
    int e = 0;
    for (size_t i = 0; e == 0 && map_next(r->in.services, &i, NULL, &value);)
        e = add_takers(&takers, ((const struct astore_object *) value)->message);
    for (size_t i = 0; e == 0 && map_next(&r->tasks, &i, NULL, &value);) {
        struct task *t = value;
        if (!t->st) continue;
        const char *id = map_get(&takers, service_key(t->st->spec->app, t->st->spec->service, key));
        t->has_taker = id && !str_eq(id, t->id);
    }
    map_fini(&takers);
    r->knows_takers = e == 0;
}

static bool search_taker(const struct rec *r, const struct task *t) {
    void *value;
    for (size_t i = 0; map_next(r->in.services, &i, NULL, &value);) {
        const Orlop__ViewService *s = ((const struct astore_object *) value)->message;
        if (!str_eq(s->app, t->st->spec->app) || !str_eq(s->service, t->st->spec->service))
            continue;

        for (size_t k = 0; k < s->n_endpoints; k++) {
            const Orlop__Endpoint *e = s->endpoints[k];
            if (e->serving && !e->leaving && !str_eq(e->task, t->id)) return true;
        }
    }
    return false;
}

bool rec__drain_helps(struct rec *r, const struct task *t) {
    enum { SEARCHES_MAX = 2 }; /* enough when one replica is updated */
    if (!t->st || t->st->spec->n_addresses == 0) return false;
    if (r->taker_searches < SEARCHES_MAX) {
        r->taker_searches++;
        return search_taker(r, t);
    }

    if (!r->knows_takers) find_takers(r);
    return t->has_taker || !r->knows_takers; /* without memory it may */
}

static bool local_ready(const struct task *o, Orlop__Dependency__Condition c) {
    if (c == ORLOP__DEPENDENCY__CONDITION__COMPLETED)
        return o->state >= TASK_FINAL && o->end == ORLOP__TASK_STATE__COMPLETE;
    if (o->state != TASK_RUNNING) return false;
    return c != ORLOP__DEPENDENCY__CONDITION__HEALTHY ||
           o->run.health == ORLOP__HEALTH__HEALTH_NONE ||
           o->run.health == ORLOP__HEALTH__HEALTH_HEALTHY;
}

/* It had its start, and nobody gives it another. */
static bool is_over(const struct task *o) {
    return o->state >= TASK_FINAL &&
           (o->end == ORLOP__TASK_STATE__COMPLETE || o->end == ORLOP__TASK_STATE__FAILED);
}

/* Tasks on this node by what is seen: 1 ready, 0 not, -1 there are none. Of a service that had only
 * to be started, ended ones will do, unless another is still to come. */
static int judge_local(const struct rec_app *app, const Orlop__Dependency *d) {
    int verdict = -1;
    bool over = false, comes = false;
    for (size_t i = 0; i < app->tasks.n; i++) {
        const struct task *o = app->tasks.v[i];
        if (!o->st || !str_eq(o->st->spec->service, d->service)) continue;
        if (o->end == ORLOP__TASK_STATE__SHUTDOWN) continue; /* stopped, and not to come back */
        if (local_ready(o, d->condition)) return 1;
        over |= is_over(o);
        comes |= o->state < TASK_FINAL || o->state == TASK_HALTED;
        verdict = 0;
    }
    bool will_do = d->condition == ORLOP__DEPENDENCY__CONDITION__STARTED && over && !comes;
    return will_do ? 1 : verdict;
}

/* Tasks elsewhere by the last view that is known: the same three answers. */
static int judge_view(const struct rec *r, const char *app, const Orlop__Dependency *d) {
    int verdict = -1;
    void *value;
    for (size_t i = 0; map_next(r->in.services, &i, NULL, &value);) {
        const Orlop__ViewService *s = ((const struct astore_object *) value)->message;
        if (!str_eq(s->app, app) || !str_eq(s->service, d->service)) continue;
        for (size_t k = 0; k < s->n_endpoints; k++)
            if (s->endpoints[k]->serving && !s->endpoints[k]->leaving) return 1;
        if (s->n_endpoints) verdict = 0;
    }
    return verdict;
}

static bool dependency_met(const struct rec *r, const struct rec_app *app,
                           const Orlop__Dependency *d) {
    if (d->condition == ORLOP__DEPENDENCY__CONDITION__COMPLETED) {
        char key[SERVICE_KEY_MAX];
        if (map_get(r->in.facts, service_key(app->name, d->service, key))) return true;
    }
    int verdict = judge_local(app, d);
    if (verdict < 0) verdict = judge_view(r, app->name, d);
    return verdict != 0; /* a service without replicas keeps nobody waiting */
}

const Orlop__Dependency *rec__missing_dependency(const struct rec *r, const struct task *t) {
    const Orlop__Service *s = service_of(t);
    for (size_t i = 0; s && i < s->n_depends_on; i++)
        if (!dependency_met(r, t->app, s->depends_on[i])) return s->depends_on[i];
    return NULL;
}

/* The task of SERVICE in T's slot for which FITS holds: the first from *AT on, which is then its place. */
static const struct task *mate(const struct task *t, const char *service,
                               bool (*fits)(const struct task *o, const struct task *t),
                               size_t *at) {
    for (; *at < t->app->tasks.n; ++*at) {
        const struct task *o = t->app->tasks.v[*at];
        if (o->st && o->st->spec->slot == t->st->spec->slot &&
            str_eq(o->st->spec->service, service) && fits(o, t))
            return o;
    }
    *at = 0;
    return NULL;
}

static bool can_be_joined(const struct task *o, const struct task *t) {
    (void) t;
    return o->state == TASK_RUNNING && !task_leaves(o) && o->st->want == ORLOP__WANT__WANT_RUN;
}

/* Who joined a process is never older than it, so a later one is another. */
static bool is_joined(const struct task *o, const struct task *t) {
    return o->state >= TASK_RUNNING && o->state <= TASK_CLOSING && !o->run.exited &&
           o->run.start_ticks <= t->run.start_ticks;
}

const struct task *rec_namespace_owner(const struct task *t, const char *service) {
    return mate(t, service, can_be_joined, &(size_t){0});
}

/* In the app of T, the last task of SERVICE with SLOT that was assigned before NEXT. */
static const struct task *last_before(const struct task *t, const char *service, uint32_t slot,
                                      bool gone, const struct task *next) {
    const struct task *last = NULL;
    uint64_t before = next ? next->st->spec->assigned_idx : UINT64_MAX;
    for (size_t i = 0; i < t->app->tasks.n; i++) {
        const struct task *o = t->app->tasks.v[i];
        if (!o->st || (gone && o->state != TASK_GONE)) continue;
        const Orlop__TaskSpec *s = o->st->spec;
        bool same = s->slot == slot && str_eq(s->service, service);
        bool later = !last || s->assigned_idx > last->st->spec->assigned_idx;
        if (same && later && s->assigned_idx < before) last = o;
    }
    return last;
}

const struct task *rec_predecessor(const struct task *t, const struct task *next) {
    return last_before(t, t->st->spec->service, t->st->spec->slot, true, next);
}

const struct task *rec_first_replica(const struct task *t, const char *service,
                                     const struct task *next) {
    return last_before(t, service, 1, false, next);
}

/* Every node event checks all running tasks, so the search starts where the owner was last found. */
const char *rec__missing_ns_owner(struct task *t) {
    const char *joined[SHARED_NS_MAX];
    size_t n = shared_ns_services(t->st->spec->spec, joined);
    bool (*fits)(const struct task *, const struct task *) =
        t->state == TASK_RUNNING ? is_joined : can_be_joined;
    for (size_t i = 0; i < n; i++) {
        size_t *at = &t->run.mates[i];
        if (*at && mate(t, joined[i], fits, at)) continue;
        if (!mate(t, joined[i], fits, at)) return joined[i];
    }
    return NULL;
}

int rec_volume_holders(const struct rec *r, struct map *ret) {
    void *value;
    int e = 0;
    for (size_t i = 0; e == 0 && map_next(&r->tasks, &i, NULL, &value);) {
        const struct task *t = value;
        for (size_t k = 0; e == 0 && t->st && task_holds(t) && k < t->st->spec->n_volumes; k++)
            e = map_set(ret, t->st->spec->volumes[k]->name, value);
    }
    return e;
}

int64_t rec__start_ms(const struct task *t) {
    const Orlop__Service *s = service_of(t);
    return s && microvm_wanted(s) ? REC_BOOT_MS : REC_START_MS;
}

int64_t rec__grace_ms(const struct task *t) {
    const Orlop__TaskOrders *o = t->st ? &t->st->orders : NULL;
    if (o && o->has_timeout)
        return (int64_t) (o->timeout_ms < INT32_MAX ? o->timeout_ms : INT32_MAX);
    const Orlop__Service *s = service_of(t);
    if (!s || !s->has_stop_grace) return DEFAULT_STOP_GRACE_MS;
    return (int64_t) (s->stop_grace_ms < INT32_MAX ? s->stop_grace_ms : INT32_MAX);
}

int64_t rec__drain_ms(const struct task *t) {
    const Orlop__Service *s = service_of(t);
    if (!s || !s->drain_ms) return DEFAULT_DRAIN_MS;
    return (int64_t) (s->drain_ms < INT32_MAX ? s->drain_ms : INT32_MAX);
}

void rec__describe_exit(const struct task *t, char ret[static ERR_TEXT_MAX]) {
    const char *name = t->run.signal > 0 ? sigabbrev_np(t->run.signal) : NULL;
    /* The agent sent that SIGKILL, not the OOM killer. */
    bool killed = (t->state == TASK_STOPPING || t->run.kill_overdue) && t->run.signal == SIGKILL;
    if (!t->run.exit_known)
        snprintf(ret, ERR_TEXT_MAX, "exit code unknown: the container monitor did not record it");
    else if (t->run.oom && t->run.signal && !killed)
        snprintf(ret, ERR_TEXT_MAX, "%s and the kernel killed it",
                 t->run.shortage ? MEMORY_SHORTAGE_REASON : "out of memory: its limit was reached");
    else if (t->run.oom && !killed)
        snprintf(ret, ERR_TEXT_MAX,
                 "exited with code %d after the kernel killed one of its processes: %s",
                 t->run.exit_code, t->run.shortage ? MEMORY_SHORTAGE_REASON : "out of memory");
    else if (t->run.signal)
        snprintf(ret, ERR_TEXT_MAX, "killed by signal %d (SIG%s)", t->run.signal,
                 name ? name : "?");
    else
        snprintf(ret, ERR_TEXT_MAX, "exited with code %d", t->run.exit_code);
}
