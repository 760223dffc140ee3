// SPDX-License-Identifier: Apache-2.0
#include "wait_started.h"

#include <errno.h>
#include <stdio.h>

#include "deploy.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"

static const Orlop__TaskInfo *find_task(const Orlop__AppStatusAnswer *in, const char *task) {
    for (size_t i = 0; in && i < in->n_services; i++)
        for (size_t k = 0; k < in->services[i]->n_tasks; k++)
            if (str_eq(in->services[i]->tasks[k]->task, task)) return in->services[i]->tasks[k];
    return NULL;
}

static Orlop__TaskState state_of(const Orlop__TaskInfo *t) {
    return t && t->status ? t->status->state : ORLOP__TASK_STATE__PENDING;
}

bool started_task_exited_before_up(const Orlop__AppStatusAnswer *before, const Orlop__TaskInfo *t) {
    return state_of(find_task(before, t->task)) >= ORLOP__TASK_STATE__COMPLETE;
}

enum progress_mark started_progress(const Orlop__AppStatusAnswer *before,
                                    const Orlop__ServiceStatus *s, const Orlop__TaskInfo *t) {
    if (!t->current || started_task_exited_before_up(before, t)) return PROGRESS_BUSY;
    if (state_of(t) >= ORLOP__TASK_STATE__RUNNING && t->status->started_unix_ms)
        return PROGRESS_DONE;
    if (state_of(t) >= ORLOP__TASK_STATE__COMPLETE) return PROGRESS_FAILED;
    return s->failed && !s->running ? PROGRESS_FAILED : PROGRESS_BUSY;
}

struct follow {
    struct client *client;
    const struct started *what;
    struct progress progress;
    struct deploy_seen seen;
    struct wait wait;
};

static void print_progress(struct follow *f, enum progress_mark mark, const Orlop__TaskInfo *t) {
    bool ran = state_of(find_task(f->what->before, t->task)) == ORLOP__TASK_STATE__RUNNING;
    progress_line(&f->progress, mark, t->name, "%s",
                  mark == PROGRESS_FAILED ? "Error"
                  : mark == PROGRESS_BUSY ? "Starting"
                  : ran                   ? "Running"
                                          : "Started");
}

static int report_failure(const Orlop__TaskInfo *t) {
    const char *why = !str_empty(t->waiting) ? t->waiting : t->status ? t->status->reason : "";
    bool ran = t->status && t->status->started_unix_ms;
    (void) cli_fail(EXIT_DEPLOYMENT, "container %s %s: %s", t->name,
                    ran ? "failed" : "cannot start", str_empty(why) ? "unknown reason" : why);
    return EXIT_DEPLOYMENT;
}

/* Returns an exit code, or -1 to poll again. */
static int poll_status(struct follow *f, struct arena *a) {
    const struct started *what = f->what;
    const Orlop__AppStatusAnswer *now;
    struct err err = {0};
    size_t busy = 0;
    const Orlop__TaskInfo *failed = NULL;
    int r = deploy_next_status(f->client, what->app, &f->seen,
                               wait_long_poll_ms(&f->wait, clock_mono_ms()), a, &now, &err);
    if (r == -EINTR) return EXIT_INTERRUPTED;
    if (r < 0) return cli_fail(cli_exit_of(r), "%s", err.text);
    if (!now->exists || now->removing)
        return cli_fail(EXIT_DEPLOYMENT, "app %s was removed meanwhile", what->app);
    r = deploy_check_replaced(now, what->revision, what->services->v, what->services->n);
    if (r) return r;
    for (size_t i = 0; i < now->n_services; i++) {
        const Orlop__ServiceStatus *s = now->services[i];
        uint32_t seen = 0;
        if (!strv_has(what->services, s->service)) continue;
        bool job = strv_has(what->jobs, s->service);
        for (size_t k = 0; k < s->n_tasks; k++) {
            const Orlop__TaskInfo *t = s->tasks[k];
            if (!t->newest || t->slot > s->replicas) continue;
            enum progress_mark mark = started_progress(what->before, s, t);
            print_progress(f, mark, t);
            seen++;
            busy += mark == PROGRESS_BUSY;
            if (mark == PROGRESS_FAILED || (job && s->failed && !s->running)) failed = t;
        }
        busy += seen < s->replicas || (job && s->running);
    }
    progress_show(&f->progress);
    if (failed) return report_failure(failed);
    for (size_t i = 0; i < now->n_services; i++) {
        const Orlop__ServiceStatus *s = now->services[i];
        if (strv_has(what->services, s->service) && deploy_update_failed(s))
            return cli_fail(EXIT_DEPLOYMENT, "service %s of %s: %s", s->service, what->app,
                            s->update_text);
    }
    if (!busy) return EXIT_OK;
    const struct deploy d = {.app = what->app,
                             .only = what->services->v,
                             .n_only = what->services->n,
                             .timeout_s = what->timeout_s};
    r = deploy_check_wait(&f->wait, &d, now);
    return r ? r : -1;
}

int wait_started_run(struct client *c, const struct started *what) {
    struct follow f = {.client = c,
                       .what = what,
                       .seen = {.revision = what->revision},
                       .wait = wait_start(what->timeout_s, clock_mono_ms())};
    int r = -1;
    progress_begin(&f.progress);
    f.progress.kind = "Container";
    client_catch_interrupt(c);
    while (r < 0) {
        struct arena a;
        arena_init(&a, CLIENT_ARENA_MAX);
        r = poll_status(&f, &a);
        arena_fini(&a);
    }
    progress_end(&f.progress);
    return r;
}
