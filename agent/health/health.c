// SPDX-License-Identifier: Apache-2.0
/* A timer starts each probe through the keeper. A probe that times out is killed and counts as failed. If the keeper
 * is lost or busy, the probe does not count and is retried soon. */
#include "agent/health/health.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>

#include "agent/core/keeper_client.h"
#include "agent/health/hooks.h"
#include "agent/health/probe_log.h"
#include "agent/health/tail.h"
#include "agent/reconcile/stall.h"
#include "proto/base/clock.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/ratelimit.h"
#include "proto/base/timer.h"
#include "proto/model/fair_share.h"
#include "proto/model/tenant_index.h"

enum { LATER_MS = 200 };

struct health_watch {
    struct task *task;
    struct health *health;
    struct health_state state;
    struct fair_share turn; /* in one of the lists of struct health while it probes */
    bool probing, excused, extended;
    struct hooks_exec exec;
    int64_t deadline_ms;
    struct timer timer;
};

struct health {
    struct core *core;
    struct klink *klink;
    struct list firsts, others; /* probes under way: the only one of its app; more of them */
    struct ratelimit change_limits[TENANT_INDEXES]; /* per tenant, in ms */
};

static void on_timer(void *ctx);

static void schedule(struct health_watch *w) {
    int64_t now = clock_mono_ms(), at = w->probing ? w->deadline_ms : w->state.next_ms;
    timer_start(&w->timer, w->health->core->loop, at - now, on_timer, w);
}

static void post(struct health_watch *w, const char *text) {
    core_event(w->health->core, &(struct rec_event){.kind = REC_EV_HEALTH,
                                                    .task = w->task->id,
                                                    .attempt = w->task->attempt,
                                                    .health = w->state.health,
                                                    .text = text});
}

static void probe_over(struct health_watch *w) {
    w->probing = w->excused = w->extended = false;
    fair_share_release(&w->turn);
}

/* Not the workload's fault. */
static void no_verdict(struct health_watch *w) {
    probe_over(w);
    tail_free(steal_ptr(&w->exec.output));
    w->state.next_ms = clock_mono_ms() + LATER_MS;
    schedule(w);
}

/* Each is a status, of which a node may send only so many, and news for all nodes. */
static void limit_changes(struct health_watch *w) {
    const char *app = w->task->st->spec->app;
    if (!w->task->st->owner.set) return;
    struct ratelimit *limit = &w->health->change_limits[tenant_index(app)];
    int64_t now = clock_mono_ms();
    ratelimit_charge(limit, HEALTH_CHANGE_MS, now);
    int64_t delay =
        ratelimit_delay(limit, (int64_t) HEALTH_CHANGES_AT_ONCE * HEALTH_CHANGE_MS, now);
    if (w->state.next_ms < now + delay) w->state.next_ms = now + delay;
}

static void record(const struct health_watch *w, const struct probe_result *result) {
    struct probe_log *log = w->task->parts.probes;
    if (log->n == PROBE_LOG_MAX)
        memmove(log->results, log->results + 1, --log->n * sizeof *log->results);
    struct probe_result *last = &log->results[log->n++];
    *last = *result;
    last->ended_unix_ms = clock_unix_ms();
    last->started_unix_ms = last->ended_unix_ms - (clock_mono_ms() - w->state.begun_ms);
    /* A pause resets state.failures, but does not end the streak. */
    log->failing_streak = w->state.failures ? log->failing_streak + 1 : 0;
}

static void finish(struct health_watch *w, const struct probe_result *result, const char *text) {
    bool ok = result->exit_code == 0;
    if (!ok && w->excused) {
        no_verdict(w);
        return;
    }
    struct tail *output = steal_ptr(&w->exec.output); /* TEXT may lie there */
    probe_over(w);
    bool look = w->state.looks, changed = health_state_result(&w->state, ok, clock_mono_ms());
    if (ok || !look) record(w, result);
    if (changed) limit_changes(w);
    schedule(w); /* first: the verdict may end the watch */
    if (changed)
        log_info("task.health", "task=%s attempt=%u health=%s output=\"%s\"", w->task->id,
                 w->task->attempt, ok ? "healthy" : "unhealthy", ok ? "" : text);
    if (changed || (!ok && !look)) post(w, ok ? "" : text);
    tail_free(output);
}

static void fail_without_exit(struct health_watch *w, const char *text) {
    struct probe_result result = {.exit_code = PROBE_NO_EXIT_CODE};
    snprintf(result.output, sizeof result.output, "%.*s", TAIL_MAX, text);
    str_make_printable(result.output, "");
    finish(w, &result, text);
}

static void on_closed(void *ctx, int status, int32_t wait_status, const struct err *err) {
    struct health_watch *w = container_of((struct hooks_exec *) ctx, struct health_watch, exec);
    if (klink_exec_is_retryable(status)) {
        no_verdict(w);
        return;
    }
    if (status < 0) {
        fail_without_exit(w, err->text);
        return;
    }
    struct probe_result result = {.exit_code = WIFEXITED(wait_status)
                                                   ? WEXITSTATUS(wait_status)
                                                   : 128 + WTERMSIG(wait_status)};
    tail_copy(w->exec.output, result.output);
    finish(w, &result, tail_summary(w->exec.output, wait_status));
}

static const struct klink_exec_ops exec_ops = {.closed = on_closed};

static int probe(struct health_watch *w) {
    struct err err = {0};
    Orlop__Hook command = ORLOP__HOOK__INIT;
    command.command = w->state.spec->test;
    command.n_command = w->state.spec->n_test;
    int r = tail_new(w->health->core->loop, &w->exec.output);
    if (r == 0) r = hooks_exec(w->health->klink, w->task, &command, &w->exec, &err);
    if (r < 0) tail_free(steal_ptr(&w->exec.output));
    return r;
}

/* Where W's probe counts while it is under way. NULL: it has to wait. */
static struct list *turn_of(struct health *h, const char *app) {
    struct share_count n = fair_share_count(&h->firsts, app);
    if (n.app == 0 && (!tenant_of(app).set || n.tenant < HEALTH_TENANT_APPS_MAX)) return &h->firsts;
    bool is_free = fair_share_is_free(&h->others, app, HEALTH_IN_FLIGHT_MAX, HEALTH_TENANT_MAX);
    return is_free ? &h->others : NULL;
}

static void begin(struct health_watch *w) {
    /* Probes let a healthy micro-VM sleep. In any other state they resume it, or that state would never change. */
    w->exec.background = w->state.health == ORLOP__HEALTH__HEALTH_HEALTHY && !w->state.failures;
    if (w->exec.background && w->task->parts.asleep) {
        health_state_skip(&w->state, clock_mono_ms());
        schedule(w);
        return;
    }
    struct list *turn = turn_of(w->health, w->task->st->spec->app);
    int r = turn && !w->task->parts.stilled ? probe(w) : -EAGAIN;
    if (r < 0) { /* no turn, or nothing to do it with: soon again, no verdict */
        w->state.next_ms = clock_mono_ms() + LATER_MS;
        schedule(w);
        return;
    }
    w->probing = true;
    fair_share_take(turn, &w->turn, w->task->st->spec->app);
    w->deadline_ms = health_state_begin(&w->state, clock_mono_ms());
    schedule(w);
}

static void on_timer(void *ctx) {
    struct health_watch *w = ctx;
    if (!w->probing) {
        begin(w);
        return;
    }
    if (w->task->parts.stilled) { /* CRIU gives up when a process that it holds is killed */
        timer_start(&w->timer, w->health->core->loop, LATER_MS, on_timer, w);
        return;
    }
    const int64_t now_ms = clock_mono_ms();
    stall_extend_deadline(&w->deadline_ms, &w->extended, now_ms);
    if (now_ms < w->deadline_ms) {
        schedule(w);
        return;
    }
    char text[HEALTH_OUTPUT_MAX];
    klink_exec_abandon(w->health->klink, w->exec.id);
    snprintf(text, sizeof text, "health check timed out after %llu ms",
             (unsigned long long) w->state.spec->timeout_ms);
    fail_without_exit(w, text);
}

void health_watch(struct health *h, struct task *t) {
    const struct prepared *p = t->parts.prepared;
    if (!p || !p->merged.health.enabled || t->parts.health) return;
    struct health_watch *w = t->parts.health = core_require_alloc(mem_zalloc(sizeof *w));
    *w = (struct health_watch){.task = t, .health = h, .exec.ops = &exec_ops};
    Orlop__Health known_health = t->run.health == ORLOP__HEALTH__HEALTH_NONE
                                     ? ORLOP__HEALTH__HEALTH_STARTING
                                     : t->run.health;
    if (!t->parts.probes) t->parts.probes = core_require_alloc(mem_zalloc(sizeof *t->parts.probes));
    if (t->run.health == ORLOP__HEALTH__HEALTH_NONE) t->parts.probes->failing_streak = 0;
    health_state_init(&w->state, &p->merged.health, known_health, t->was_healthy, clock_mono_ms());
    schedule(w);
    if (known_health != t->run.health) post(w, "");
}

bool health_is_probing(const struct task *t) {
    return t->parts.health && t->parts.health->probing;
}

void health_ignore_failure(struct task *t) {
    if (health_is_probing(t)) t->parts.health->excused = true;
}

void health_unwatch(struct task *t) {
    struct health_watch *w = steal_ptr(&t->parts.health);
    if (!w) return;
    if (w->probing) {
        klink_exec_abandon(w->health->klink, w->exec.id);
        probe_over(w);
    }
    tail_free(w->exec.output);
    timer_stop(&w->timer);
    mem_free(w);
}

int health_new(struct core *core, struct klink *k, struct health **ret) {
    struct health *h = mem_zalloc(sizeof *h);
    if (!h) return -ENOMEM;
    h->core = core;
    h->klink = k;
    list_init(&h->firsts);
    list_init(&h->others);
    *ret = h;
    return 0;
}

void health_free(struct health *h) {
    mem_free(h);
}
