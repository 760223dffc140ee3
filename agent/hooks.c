// SPDX-License-Identifier: Apache-2.0
/* Happy path   exec through the keeper -> its output read as it comes -> exit 0 -> the next one.
 * It fails     post_start: REC_EV_HOOK_FAILED. pre_stop: logged, the next one.
 * Keeper gone  the hook is killed with it; it is run again by the next keeper, or when this one has a place. */
#include "agent/hooks.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "agent/keeper_link.h"
#include "agent/prepare/confine.h"
#include "agent/tail.h"
#include "runtime/base/fd.h"
#include "runtime/base/log.h"
#include "runtime/base/mem.h"

enum { AGAIN_MS = 200, WORDS_BYTES = 1 << 20 };

struct run {
    struct hooks *hooks; /* NULL: it is over */
    char task[TASK_ID_MAX];
    uint32_t attempt;
    bool stops; /* pre_stop */
    size_t at;  /* the hook that runs, or is next */
    bool executing;
    uint64_t exec;
    struct tail *said; /* of the last hook */
    struct arena arena;
    char **env, *user, *cwd; /* the service's; copied, as prepared specs are replaced */
    size_t n_env;
    uv_timer_t again;
};

struct hooks {
    struct core *core;
    struct klink *klink;
    struct map runs; /* by task */
};

static void advance(struct run *r);

/* ---- the end of a run ---- */

static void on_timer_closed(uv_handle_t *h) {
    struct run *r = h->data;
    arena_fini(&r->arena);
    mem_free(r);
}

static void run_end(struct run *r) {
    if (r->executing) klink_exec_abandon(r->hooks->klink, r->exec);
    r->executing = false;
    (void) map_del(&r->hooks->runs, r->task);
    r->hooks = NULL;
    tail_free(r->said);
    uv_close((uv_handle_t *) &r->again, on_timer_closed);
}

static void over(struct run *r) {
    const struct hooks *h = r->hooks;
    bool stops = r->stops;
    char task[TASK_ID_MAX];
    memcpy(task, r->task, sizeof task);
    run_end(r);
    if (stops)
        core_event(h->core, &(struct rec_event){
                                .kind = REC_EV_PRE_STOP_OVER, .task = task, .attempt = r->attempt});
}

/* ---- one hook ---- */

static const struct task *task_of(const struct run *r) {
    const struct task *t = rec_task(&r->hooks->core->rec, r->task);
    return t && t->st && t->attempt == r->attempt ? t : NULL;
}

static Orlop__Hook *const *list_of(const struct task *t, bool stops, size_t *ret_n) {
    const Orlop__Service *s = t->st->spec->spec;
    *ret_n = stops ? s->n_pre_stop : s->n_post_start;
    return stops ? s->pre_stop : s->post_start;
}

static void failed(struct run *r, const Orlop__Hook *hook, const char *why) {
    struct core *core = r->hooks->core;
    char text[ERR_TEXT_MAX];
    snprintf(text, sizeof text, "its %s hook %.80s failed: %.120s",
             r->stops ? "pre_stop" : "post_start", hook->command[0], why);
    log_warn("task.hook", "task=%s err=\"%s\"", r->task, text);
    if (r->stops) {
        r->at++;
        advance(r);
        return;
    }
    char task[TASK_ID_MAX];
    uint32_t attempt = r->attempt;
    memcpy(task, r->task, sizeof task);
    run_end(r);
    core_event(core,
               &(struct rec_event){
                   .kind = REC_EV_HOOK_FAILED, .task = task, .attempt = attempt, .text = text});
}

static void on_started(void *ctx, int32_t pid, int master) {
    (void) ctx;
    (void) pid;
    fd_close(&master);
}

static void on_again(uv_timer_t *timer) {
    advance(timer->data);
}

/* Who killed it? If that was the end of the task, then there is no task in a moment. */
static void on_killed(uv_timer_t *timer) {
    struct run *r = timer->data;
    const struct task *t = task_of(r);
    size_t n;
    if (t && t->state == TASK_RUNNING)
        failed(r, list_of(t, r->stops, &n)[r->at], "it was killed");
    else
        over(r);
}

static void on_closed(void *ctx, int status, int32_t wait_status, const struct err *err) {
    struct run *r = ctx;
    size_t n;
    r->executing = false;
    const struct task *t = task_of(r);
    if (status == -ESRCH || !t) {
        over(r); /* the task has ended */
    } else if (klink_exec_had_no_place(status)) {
        uv_timer_start(&r->again, on_again, AGAIN_MS, 0);
    } else if (status == 0 && WIFSIGNALED(wait_status) && WTERMSIG(wait_status) == SIGKILL) {
        uv_timer_start(&r->again, on_killed, AGAIN_MS, 0);
    } else if (status < 0 || wait_status != 0) {
        failed(r, list_of(t, r->stops, &n)[r->at],
               status < 0 ? err->text : tail_say(r->said, wait_status));
    } else {
        r->at++;
        advance(r);
    }
}

static const struct klink_exec_ops exec_ops = {.started = on_started, .closed = on_closed};

/* The service's variables, then the hook's: of two the later one counts. */
static char **env_of(struct arena *a, const struct run *r, const Orlop__Hook *hook, size_t *ret_n) {
    size_t n = r->n_env;
    char **env = arena_alloc(a, (n + hook->n_environment + 1) * sizeof *env);
    if (!env) return NULL;
    if (n) memcpy(env, r->env, n * sizeof *env);
    for (size_t i = 0; i < hook->n_environment; i++) {
        const Orlop__KeyValue *kv = hook->environment[i];
        size_t key = strlen(kv->key), size = key + strlen(kv->value) + 2;
        char *text = arena_alloc(a, size);
        if (!text) return NULL;
        snprintf(text, size, "%s=%s", kv->key, kv->value);
        size_t at = 0;
        while (at < n && strncmp(env[at], text, key + 1) != 0) at++;
        env[at] = text;
        if (at == n) n++;
    }
    *ret_n = n;
    return env;
}

static int exec_hook(struct run *r, const struct task *t, const Orlop__Hook *hook, struct arena *a,
                     struct err *err) {
    auto_fd int null = open("/dev/null", O_RDWR | O_CLOEXEC);
    auto_fd int filter = -1;
    Orlop__KeeperExec e = ORLOP__KEEPER_EXEC__INIT;
    int c = null < 0 ? err_set(err, -errno, "/dev/null") : 0;
    if (c == 0) c = confine_exec(t->st->spec->spec, hook->privileged, &e, &filter, err);
    if (c < 0) return c;
    e.task = r->task;
    e.upkeep = true;
    e.argv = hook->command;
    e.n_argv = hook->n_command;
    e.env = env_of(a, r, hook, &e.n_env);
    if (!e.env) return err_set(err, -ENOMEM, "environment");
    e.user = *hook->user ? hook->user : r->user;
    e.cwd = *hook->working_dir ? hook->working_dir : r->cwd;
    e.fd_stdin = 0;
    e.fd_stdout = e.fd_stderr = 1;
    e.fd_seccomp = filter < 0 ? -1 : 2;
    int fds[] = {null, tail_fd(r->said), filter};
    c = klink_exec(r->hooks->klink, &e, fds, filter < 0 ? 2 : 3, &exec_ops, r, &r->exec);
    return c < 0 ? err_set(err, c, "ask the keeper") : 0;
}

/* The next hook, or the end. */
static void advance(struct run *r) {
    const struct task *t = task_of(r);
    size_t n = 0;
    Orlop__Hook *const *list = t ? list_of(t, r->stops, &n) : NULL;
    if (r->at >= n) {
        over(r);
        return;
    }
    struct err err = {0};
    struct arena a;
    arena_init(&a, WORDS_BYTES);
    tail_reset(r->said);
    int c = exec_hook(r, t, list[r->at], &a, &err);
    arena_fini(&a);
    r->executing = c == 0;
    if (c == -ENOTCONN || c == -EAGAIN)
        uv_timer_start(&r->again, on_again, AGAIN_MS, 0);
    else if (c < 0)
        failed(r, list[r->at], err.text);
}

/* ---- a run ---- */

static bool copy(struct run *r, const struct spec_merged *m) {
    arena_init(&r->arena, WORDS_BYTES);
    r->env = arena_copy_words(&r->arena, m->env, m->n_env);
    r->n_env = m->n_env;
    r->user = arena_strdup(&r->arena, m->user);
    r->cwd = arena_strdup(&r->arena, m->cwd);
    return r->env && r->user && r->cwd;
}

static struct run *run_new(struct hooks *h, const struct task *t, const struct prepared *prepared,
                           bool stops) {
    struct run *r = mem_zalloc(sizeof *r);
    if (!r || !copy(r, &prepared->merged) || tail_new(h->core->loop, &r->said) < 0 ||
        map_set(&h->runs, t->id, r) < 0)
        core_fatal("no memory or descriptors for a hook", -ENOMEM);
    r->hooks = h;
    r->attempt = t->attempt;
    r->stops = stops;
    snprintf(r->task, sizeof r->task, "%s", t->id);
    r->again.data = r;
    uv_timer_init(h->core->loop, &r->again);
    return r;
}

void hooks_post_start(struct hooks *h, const struct task *t, const struct prepared *p) {
    struct run *r = map_get(&h->runs, t->id);
    if (r) run_end(r); /* of an attempt that is over */
    if (t->st->spec->spec->n_post_start) advance(run_new(h, t, p, false));
}

void hooks_pre_stop(struct hooks *h, const struct task *t, const struct prepared *p) {
    struct run *r = map_get(&h->runs, t->id);
    if (r) run_end(r);
    advance(run_new(h, t, p, true));
}

void hooks_unstart(struct hooks *h, const char *task) {
    struct run *r = map_get(&h->runs, task);
    if (r && !r->stops) run_end(r);
}

int hooks_new(struct core *core, struct klink *k, struct hooks **ret) {
    struct hooks *h = mem_zalloc(sizeof *h);
    if (!h) return -ENOMEM;
    *h = (struct hooks){.core = core, .klink = k};
    *ret = h;
    return 0;
}

void hooks_close(struct hooks *h) {
    void *r;
    if (!h) return;
    for (size_t i = 0; map_next(&h->runs, &i, NULL, &r);) run_end(r);
    map_fini(&h->runs);
    mem_free(h);
}
