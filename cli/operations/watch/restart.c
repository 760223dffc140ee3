// SPDX-License-Identifier: Apache-2.0
#include "restart.h"

#include <errno.h>
#include <stdio.h>

#include "cli/client/open.h"
#include "cli/operations/containers/lifecycle.h"
#include "cli/output/logview.h"
#include "cli/output/progress.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"

enum {
    BRIEFLY_MS = 500,   /* an exit within this time is a failed start */
    PATIENCE_MS = 60000 /* bounded, because it delays other changes */
};

struct restarted {
    const Orlop__LifeContainer *was;
    const Orlop__TaskInfo *now; /* NULL: not seen yet */
    uint64_t mark;
    uint32_t attempt;      /* the attempt that was seen starting */
    int64_t stays_mono_ms; /* counts as started if still running then */
    enum progress_mark state;
};

struct follow {
    struct client *client;
    struct arena arena;
    struct progress progress;
    struct restarted *list;
    size_t n;
};

static int send_lifecycle_request(struct follow *f, Orlop__LifeVerb verb, const char *app,
                                  const char *name) {
    Orlop__AppLifeRequest q = ORLOP__APP_LIFE_REQUEST__INIT;
    const Orlop__AppLifeAnswer *a;
    q.app = app;
    q.names = &name;
    q.n_names = 1;
    q.verb = verb;
    q.no_deps = true;
    int r = client_call_write(f->client, ORLOP__METHOD__APP_LIFE, &q, &f->arena, &a);
    if (r) return r;
    f->n = a->n_containers;
    f->list = need(arena_alloc(&f->arena, (f->n + 1) * sizeof *f->list));
    for (size_t i = 0; i < f->n; i++) f->list[i] = (struct restarted){.was = a->containers[i]};
    return 0;
}

/* Long-polls until the container's state changes, or for HOLD_MS. */
static int poll_container(struct follow *f, struct restarted *c, int64_t hold_ms) {
    Orlop__TaskInspectRequest q = ORLOP__TASK_INSPECT_REQUEST__INIT;
    q.task = c->was->name;
    q.hold_ms = hold_ms > 0 ? (uint32_t) hold_ms : 0;
    q.seen_mark = c->mark;
    const Orlop__TaskInspectAnswer *a;
    struct err err = {0};
    int r = client_try(f->client, ORLOP__METHOD__TASK_INSPECT, &q, &f->arena, &a, &err);
    if (r == -EINTR) return EXIT_INTERRUPTED;
    if (r < 0) return cli_fail(cli_exit_of(r), "%s", err.text);
    c->now = a->info;
    c->mark = a->mark;
    return 0;
}

/* Whether C has exited since it started, even if it has been restarted. */
static bool is_down_again(const struct restarted *c) {
    return c->now->status->state != ORLOP__TASK_STATE__RUNNING ||
           c->now->status->attempt != c->attempt;
}

static void update_progress(struct restarted *c, Orlop__LifeVerb verb, int64_t now_ms) {
    if (c->stays_mono_ms) {
        c->state = is_down_again(c)             ? PROGRESS_FAILED
                   : now_ms >= c->stays_mono_ms ? PROGRESS_DONE
                                                : PROGRESS_BUSY;
        return;
    }
    c->state = lifecycle_progress(verb, LIFECYCLE_STARTED, c->now, c->was->task);
    if (verb == ORLOP__LIFE_VERB__LIFE_STOP || c->state != PROGRESS_DONE) return;
    c->stays_mono_ms = now_ms + BRIEFLY_MS;
    c->attempt = c->now->status->attempt;
    c->state =
        c->now->status->state == ORLOP__TASK_STATE__RUNNING ? PROGRESS_BUSY : PROGRESS_FAILED;
}

static void print_progress(struct follow *f) {
    for (size_t i = 0; i < f->n; i++) {
        const struct restarted *c = &f->list[i];
        const Orlop__TaskStatus *s = c->now ? c->now->status : NULL;
        if (c->state == PROGRESS_FAILED && s->exit_known)
            progress_line(&f->progress, s->exit_code ? PROGRESS_FAILED : PROGRESS_DONE,
                          c->was->name, "Exited (%d)", s->exit_code);
        else if (c->state == PROGRESS_FAILED)
            progress_line(&f->progress, c->state, c->was->name, "Failed: %s", s->reason);
        else
            progress_line(&f->progress, c->state, c->was->name, "%s",
                          c->state == PROGRESS_DONE ? "Started" : "Restarting");
    }
    progress_show(&f->progress);
}

/* Waits until C runs or exits. With STAYS, it must keep running for BRIEFLY_MS. */
static int wait_for_container(struct follow *f, struct restarted *c, Orlop__LifeVerb verb,
                              bool stays, int64_t give_up) {
    while (c->state == PROGRESS_BUSY && (stays || !c->stays_mono_ms)) {
        int r =
            poll_container(f, c, (c->stays_mono_ms ? c->stays_mono_ms : give_up) - clock_mono_ms());
        if (r) return r;
        int64_t now = clock_mono_ms();
        update_progress(c, verb, now);
        if (verb != ORLOP__LIFE_VERB__LIFE_STOP) print_progress(f);
        if (c->state == PROGRESS_BUSY && now >= give_up)
            return cli_fail(EXIT_DEPLOYMENT, "timed out waiting for %s: %s", c->was->name,
                            str_empty(c->now->waiting) ? c->now->status->reason : c->now->waiting);
    }
    return 0;
}

static int follow(struct follow *f, Orlop__LifeVerb verb) {
    int64_t give_up = clock_mono_ms() + PATIENCE_MS;
    int r = 0;
    for (size_t i = 0; i < f->n && !r; i++)
        r = wait_for_container(f, &f->list[i], verb, false, give_up);
    for (size_t i = 0; i < f->n && !r; i++)
        r = wait_for_container(f, &f->list[i], verb, true, give_up);
    return r;
}

/* The last log line of this attempt usually explains the failure. */
static void print_last_log_line(struct cli *cli, const char *app, const struct restarted *c) {
    Orlop__LogsRequest q = ORLOP__LOGS_REQUEST__INIT;
    const char *name = c->was->name;
    q.app = app;
    q.services = &name;
    q.n_services = 1;
    q.tail = 1;
    q.since_unix_ns = c->now->status->started_unix_ms * 1000000;
    if (q.since_unix_ns) (void) logview_run(cli, (struct logview){.to_stderr = true}, &q);
}

static int restart_or_stop_and_wait(struct cli *cli, Orlop__LifeVerb verb, const char *app,
                                    const char *name) {
    struct follow f = {0};
    int r = client_open(cli, &f.client);
    if (r) return r;
    arena_init(&f.arena, CLIENT_ARENA_MAX);
    progress_begin(&f.progress);
    f.progress.kind = "Container";
    r = send_lifecycle_request(&f, verb, app, name);
    if (!r) r = follow(&f, verb);
    progress_end(&f.progress);
    for (size_t i = 0; i < f.n; i++)
        if (f.list[i].state == PROGRESS_FAILED) print_last_log_line(cli, app, &f.list[i]);
    arena_fini(&f.arena);
    client_close(f.client);
    return r;
}

int watch_restart(struct cli *cli, const char *app, const char *service) {
    return restart_or_stop_and_wait(cli, ORLOP__LIFE_VERB__LIFE_RESTART, app, service);
}

int watch_stop_container(struct cli *cli, const char *app, const char *name) {
    return restart_or_stop_and_wait(cli, ORLOP__LIFE_VERB__LIFE_STOP, app, name);
}
