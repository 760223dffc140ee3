// SPDX-License-Identifier: Apache-2.0
/* A failed post_start raises REC_EV_HOOK_FAILED; a failed pre_stop is logged and the next hook runs. If the keeper
 * is lost or busy, the hook is retried. */
#include "agent/health/hooks.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "agent/core/keeper_client.h"
#include "agent/health/tail.h"
#include "agent/prepare/confine.h"
#include "agent/prepare/env.h"
#include "proto/base/fd.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/timer.h"

enum { AGAIN_MS = 200, WORDS_BYTES = 1 << 20 };

struct hook_run {
    struct core *core;
    struct klink *klink;
    struct task *task;
    uint32_t attempt; /* pre_stop may outlast it */
    bool stops;       /* pre_stop */
    size_t at;        /* the hook that runs, or is next */
    bool executing;
    struct hooks_exec exec; /* of the last hook */
    struct timer again;
};

static void advance(struct hook_run *r);

/* ---- the end of a run ---- */

void hooks_end(struct task *t) {
    struct hook_run *r = steal_ptr(&t->parts.hooks);
    if (!r) return;
    if (r->executing) klink_exec_abandon(r->klink, r->exec.id);
    tail_free(r->exec.output);
    timer_stop(&r->again);
    mem_free(r);
}

static void end_with(struct hook_run *r, enum rec_event_kind kind, const char *text) {
    struct core *core = r->core;
    struct rec_event ev = {.kind = kind, .task = r->task->id, .attempt = r->attempt, .text = text};
    hooks_end(r->task); /* frees R */
    core_event(core, &ev);
}

static void over(struct hook_run *r) {
    if (r->stops)
        end_with(r, REC_EV_PRE_STOP_OVER, NULL);
    else
        hooks_end(r->task);
}

/* ---- one hook ---- */

/* NULL: there are no more, or their attempt is over. */
static const Orlop__Hook *hook_at_hand(const struct hook_run *r) {
    const Orlop__Service *s = r->task->st->spec->spec;
    size_t n = r->stops ? s->n_pre_stop : s->n_post_start;
    if (r->task->attempt != r->attempt || r->at >= n) return NULL;
    return (r->stops ? s->pre_stop : s->post_start)[r->at];
}

static void failed(struct hook_run *r, const char *why) {
    char text[ERR_TEXT_MAX];
    snprintf(text, sizeof text, "%s hook %.80s failed: %.120s",
             r->stops ? "pre_stop" : "post_start", hook_at_hand(r)->command[0], why);
    log_warn("task.hook", "task=%s err=\"%s\"", r->task->id, text);
    if (!r->stops) {
        end_with(r, REC_EV_HOOK_FAILED, text);
        return;
    }
    r->at++;
    advance(r);
}

static void on_again(void *ctx) {
    advance(ctx);
}

/* Who killed it? If that was the end of the task, then there is no task in a moment. */
static void on_killed(void *ctx) {
    struct hook_run *r = ctx;
    if (hook_at_hand(r) && r->task->state == TASK_RUNNING)
        failed(r, "it was killed");
    else
        over(r);
}

static void on_closed(void *ctx, int status, int32_t wait_status, const struct err *err) {
    struct hook_run *r = container_of((struct hooks_exec *) ctx, struct hook_run, exec);
    r->executing = false;
    if (status == -ESRCH || !hook_at_hand(r)) {
        over(r); /* the task has ended */
    } else if (klink_exec_is_retryable(status)) {
        timer_start(&r->again, r->core->loop, AGAIN_MS, on_again, r);
    } else if (status == 0 && WIFSIGNALED(wait_status) && WTERMSIG(wait_status) == SIGKILL) {
        timer_start(&r->again, r->core->loop, AGAIN_MS, on_killed, r);
    } else if (status < 0 || wait_status != 0) {
        failed(r, status < 0 ? err->text : tail_summary(r->exec.output, wait_status));
    } else {
        r->at++;
        advance(r);
    }
}

static const struct klink_exec_ops exec_ops = {.closed = on_closed};

/* The service's variables, then the hook's: of two the later one counts. */
static const char **env_of(struct arena *a, const struct spec_merged *m, const Orlop__Hook *hook,
                           size_t *ret_n) {
    size_t n = m->n_env;
    const char **env = arena_alloc(a, (n + hook->n_environment + 1) * sizeof *env);
    if (!env) return NULL;
    if (n) memcpy(env, m->env, n * sizeof *env);
    for (size_t i = 0; i < hook->n_environment; i++) {
        const Orlop__KeyValue *kv = hook->environment[i];
        size_t key = strlen(kv->key), size = key + strlen(kv->value) + 2;
        char *text = arena_alloc(a, size);
        if (!text) return NULL;
        snprintf(text, size, "%s=%s", kv->key, kv->value);
        env[n++] = text;
    }
    *ret_n = n;
    return env_unique(env, ret_n) < 0 ? NULL : env;
}

int hooks_exec(struct klink *k, struct task *t, const Orlop__Hook *hook, struct hooks_exec *x,
               struct err *err) {
    const struct spec_merged *m = &t->parts.prepared->merged;
    auto_fd int null = open("/dev/null", O_RDWR | O_CLOEXEC);
    auto_fd int filter = -1;
    Orlop__KeeperExec e = ORLOP__KEEPER_EXEC__INIT;
    int c = null < 0 ? err_set(err, -errno, "/dev/null") : 0;
    if (c == 0)
        c = confine_exec(t->st->spec->app, t->st->spec->spec, hook->privileged, &e, &filter, err);
    if (c < 0) return c;
    struct arena a;
    arena_init(&a, WORDS_BYTES);
    e.task = t->id;
    e.upkeep = true;
    e.background = x->background;
    e.argv = hook->command;
    e.n_argv = hook->n_command;
    e.env = env_of(&a, m, hook, &e.n_env);
    e.user = *hook->user ? hook->user : m->user;
    e.cwd = *hook->working_dir ? hook->working_dir : m->cwd;
    e.fd_stdin = 0;
    e.fd_stdout = e.fd_stderr = 1;
    e.fd_seccomp = filter < 0 ? -1 : 2;
    int fds[] = {null, tail_fd(x->output), filter};
    c = e.env ? klink_exec(k, &e, fds, filter < 0 ? 2 : 3, x->ops, x, &x->id) : -ENOMEM;
    arena_fini(&a);
    return c < 0 ? err_set(err, c, "cannot send a request to the container monitor") : 0;
}

/* The next hook, or the end. */
static void advance(struct hook_run *r) {
    const Orlop__Hook *hook = hook_at_hand(r);
    if (!hook) {
        over(r);
        return;
    }
    struct err err = {0};
    tail_reset(r->exec.output);
    int c = hooks_exec(r->klink, r->task, hook, &r->exec, &err);
    r->executing = c == 0;
    if (c == -ENOTCONN || c == -EAGAIN)
        timer_start(&r->again, r->core->loop, AGAIN_MS, on_again, r);
    else if (c < 0)
        failed(r, err.text);
}

void hooks_run(struct core *core, struct klink *k, struct task *t, enum hooks_kind kind) {
    hooks_end(t); /* of an attempt that is over */
    struct hook_run new = {.core = core,
                           .klink = k,
                           .exec.ops = &exec_ops,
                           .task = t,
                           .attempt = t->attempt,
                           .stops = kind == HOOKS_PRE_STOP};
    if (!hook_at_hand(&new)) return;
    struct hook_run *r = t->parts.hooks = core_require_alloc(mem_dup(&new, sizeof new));
    int c = tail_new(core->loop, &r->exec.output);
    if (c < 0) core_fatal("cannot create a hook's output pipe", c);
    advance(r);
}
