// SPDX-License-Identifier: Apache-2.0
/* Happy path   timer -> exec through the keeper -> its output read as it comes -> exit -> verdict ->
 *              event.
 * Timeout      the probe is abandoned (killed by the keeper) and counts as failed.
 * Keeper gone  the probe is killed with it; counts as nothing, the next one follows soon. So it is when the
 *              keeper has no place for it.
 */
#include "agent/health.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "agent/keeper_link.h"
#include "agent/prepare/confine.h"
#include "agent/tail.h"
#include "proto/share.h"
#include "runtime/base/clock.h"
#include "runtime/base/fd.h"
#include "runtime/base/log.h"
#include "runtime/base/mem.h"

enum { LATER_MS = 200 };

struct watch {
    char task[TASK_ID_MAX];
    uint32_t attempt;
    struct health *health;
    struct arena arena;
    struct spec_health spec; /* copied: the prepared spec may be replaced */
    char **env, *user, *cwd;
    size_t n_env;
    struct health_state state;
    char *app;
    struct share turn; /* in one of the lists of struct health while it probes */
    bool probing, ended;
    uint64_t exec;
    int64_t deadline_ms;
    uv_timer_t timer;
    struct tail *output; /* NULL: no probe runs */
};

struct health {
    struct core *core;
    struct klink *klink;
    struct map watches;
    struct list firsts, others; /* probes under way: the only one of its app; more of them */
};

static void on_timer(uv_timer_t *t);

static void schedule(struct watch *w) {
    int64_t now = clock_mono_ms(), at = w->probing ? w->deadline_ms : w->state.next_ms;
    uv_timer_start(&w->timer, on_timer, at > now ? (uint64_t) (at - now) : 0, 0);
}

static void post(struct watch *w, const char *text) {
    core_event(w->health->core, &(struct rec_event){.kind = REC_EV_HEALTH,
                                                    .task = w->task,
                                                    .attempt = w->attempt,
                                                    .health = w->state.health,
                                                    .text = text});
}

static void probe_over(struct watch *w) {
    w->probing = false;
    share_give(&w->turn);
}

static void finish(struct watch *w, bool ok, const char *text) {
    struct tail *output = steal_ptr(&w->output); /* TEXT may lie there */
    probe_over(w);
    bool look = w->state.looks, changed = health_state_result(&w->state, ok, clock_mono_ms());
    if (changed || (!ok && !look)) post(w, ok ? "" : text);
    if (changed)
        log_info("task.health", "task=%s attempt=%u health=%s output=\"%s\"", w->task, w->attempt,
                 ok ? "healthy" : "unhealthy", ok ? "" : text);
    tail_free(output);
    if (!w->ended) schedule(w);
}

static void on_started(void *ctx, int32_t pid, int master) {
    (void) ctx;
    (void) pid;
    fd_close(&master);
}

static void on_closed(void *ctx, int status, int32_t wait_status, const struct err *err) {
    struct watch *w = ctx;
    if (klink_exec_had_no_place(status)) { /* no verdict: not the workload's fault */
        probe_over(w);
        tail_free(steal_ptr(&w->output));
        w->state.next_ms = clock_mono_ms() + LATER_MS;
        schedule(w);
        return;
    }
    bool ok = status == 0 && wait_status == 0;
    finish(w, ok, status < 0 ? err->text : tail_say(w->output, wait_status));
}

static const struct klink_exec_ops exec_ops = {.started = on_started, .closed = on_closed};

static int probe(struct watch *w) {
    auto_fd int null = open("/dev/null", O_RDWR | O_CLOEXEC);
    if (null < 0) return -errno;
    struct err err = {0};
    const struct task *t = rec_task(&w->health->core->rec, w->task);
    if (!t || !t->st) return -ESRCH;
    const Orlop__Service *s = t->st->spec->spec;
    auto_fd int seccomp = -1;
    Orlop__KeeperExec e = ORLOP__KEEPER_EXEC__INIT;
    int r = confine_exec(s, false, &e, &seccomp, &err);
    if (r < 0) return r;
    e.task = w->task;
    e.upkeep = true;
    e.argv = w->spec.test;
    e.n_argv = w->spec.n_test;
    e.env = w->env;
    e.n_env = w->n_env;
    e.user = w->user;
    e.cwd = w->cwd;
    e.fd_stdin = 0;
    e.fd_stdout = e.fd_stderr = 1;
    e.fd_seccomp = seccomp < 0 ? -1 : 2;
    r = tail_new(w->health->core->loop, &w->output);
    if (r < 0) return r;
    int fds[] = {null, tail_fd(w->output), seccomp};
    r = klink_exec(w->health->klink, &e, fds, seccomp < 0 ? 2 : 3, &exec_ops, w, &w->exec);
    if (r < 0) tail_free(steal_ptr(&w->output));
    return r;
}

/* Where W's probe counts while it is under way. NULL: it has to wait. */
static struct list *turn_of(struct health *h, const struct watch *w) {
    struct share_count n = share_count(&h->firsts, w->app);
    if (n.app == 0 && (!tenant_len(w->app) || n.tenant < HEALTH_TENANT_APPS_MAX)) return &h->firsts;
    bool is_free = share_is_free(&h->others, w->app, HEALTH_IN_FLIGHT_MAX, HEALTH_TENANT_MAX);
    return is_free ? &h->others : NULL;
}

static void begin(struct watch *w) {
    struct list *turn = turn_of(w->health, w);
    int r = turn ? probe(w) : -EAGAIN;
    if (r < 0) { /* no turn, or nothing to do it with: soon again, no verdict */
        w->state.next_ms = clock_mono_ms() + LATER_MS;
        schedule(w);
        return;
    }
    w->probing = true;
    share_take(turn, &w->turn, w->app);
    w->deadline_ms = health_state_begin(&w->state, clock_mono_ms());
    schedule(w);
}

static void on_timer(uv_timer_t *t) {
    struct watch *w = container_of(t, struct watch, timer);
    if (w->ended) return;
    if (!w->probing) {
        begin(w);
        return;
    }
    char text[HEALTH_OUTPUT_MAX];
    klink_exec_abandon(w->health->klink, w->exec);
    snprintf(text, sizeof text, "the check did not end within %llu ms",
             (unsigned long long) w->spec.timeout_ms);
    finish(w, false, text);
}

static void watch_free(struct watch *w) {
    arena_fini(&w->arena);
    mem_free(w);
}

static void on_timer_closed(uv_handle_t *h) {
    watch_free(container_of((uv_timer_t *) h, struct watch, timer));
}

static void watch_end(struct watch *w) {
    w->ended = true;
    if (w->probing) {
        klink_exec_abandon(w->health->klink, w->exec);
        probe_over(w);
    }
    tail_free(steal_ptr(&w->output));
    w->health = NULL;
    uv_timer_stop(&w->timer);
    uv_close((uv_handle_t *) &w->timer, on_timer_closed);
}

static struct watch *watch_new(struct health *h, const struct task *t, const struct prepared *p) {
    struct watch *w = mem_zalloc(sizeof *w);
    if (!w) return NULL;
    arena_init(&w->arena, 4 << 20);
    snprintf(w->task, sizeof w->task, "%s", t->id);
    w->attempt = t->attempt;
    w->health = h;
    w->spec = p->merged.health;
    w->spec.test = arena_copy_words(&w->arena, p->merged.health.test, p->merged.health.n_test);
    w->env = arena_copy_words(&w->arena, p->merged.env, p->merged.n_env);
    w->n_env = p->merged.n_env;
    w->user = arena_strdup(&w->arena, p->merged.user);
    w->cwd = arena_strdup(&w->arena, p->merged.cwd);
    w->app = arena_strdup(&w->arena, t->st ? t->st->spec->app : "");
    if (w->spec.test && w->env && w->user && w->cwd && w->app) return w;
    watch_free(w);
    return NULL;
}

void health_watch(struct health *h, const struct task *t, const struct prepared *p) {
    struct watch *known = map_get(&h->watches, t->id);
    if (!p->merged.health.enabled || (known && known->attempt == t->attempt)) return;
    if (known) health_unwatch(h, t->id);
    struct watch *w = watch_new(h, t, p);
    if (!w || map_set(&h->watches, t->id, w) < 0)
        core_fatal("no memory for a health check", -ENOMEM);
    Orlop__Health known_health = t->run.health == ORLOP__HEALTH__HEALTH_NONE
                                     ? ORLOP__HEALTH__HEALTH_STARTING
                                     : t->run.health;
    health_state_init(&w->state, &w->spec, known_health, t->was_healthy, clock_mono_ms());
    uv_timer_init(h->core->loop, &w->timer);
    if (known_health != t->run.health) post(w, "");
    schedule(w);
}

void health_unwatch(struct health *h, const char *task) {
    struct watch *w = map_del(&h->watches, task);
    if (w) watch_end(w);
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

void health_close(struct health *h) {
    if (!h) return;
    const char *key;
    void *value;
    for (size_t i = 0; map_next(&h->watches, &i, &key, &value);) watch_end(value);
    map_fini(&h->watches);
    mem_free(h);
}
