// SPDX-License-Identifier: Apache-2.0
#include "agent/volumes/anonymous_watch.h"

#include <errno.h>
#include <stdio.h>
#include <sys/inotify.h>
#include <unistd.h>

#include "agent/prepare/anonymous_scan.h"
#include "agent/prepare/dirs.h"
#include "proto/base/clock.h"
#include "proto/base/fd.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"

enum {
    WATCHES_MAX = 32,  /* per task; only the periodic scan covers further directories */
    SCAN_GAP_MS = 200, /* between two scans of a task; large volumes add to it */
    ENTRIES_PER_GAP_MS = 10,
    GAPS_PER_PERIOD = 25,
};

struct anonymous_watch {
    struct core *core;
    anonymous_watch_fn *changed;
    void *ctx;
    struct map tasks; /* ID -> struct watched_task */
    int inotify;      /* -1: not needed yet, or unavailable */
    uv_poll_t poll;
    size_t refs; /* the owner, `poll`, and each task */
    bool closed;
};

struct watched_task {
    struct anonymous_watch *owner;
    char id[TASK_ID_MAX];
    int state; /* of the task, at its last report */
    bool unchanged, reported;
    bool scanning, stale; /* stale: the running scan may have missed a write */
    /* The first scan that begins after the container is gone. */
    enum { FINAL_NOT_DUE, FINAL_DUE, FINAL_RUNNING, FINAL_DONE } final_scan;
    int64_t not_before_ms;
    struct timer timer;

    /* The thread pool owns these during a scan. */
    int inotify, watches[WATCHES_MAX];
    size_t n_watches;
    struct anonymous_scan scan;
    bool result;
};

static void unref_watch(struct anonymous_watch *w) {
    if (--w->refs) return;
    fd_close(&w->inotify);
    map_fini(&w->tasks);
    mem_free(w);
}

static void untrack(struct watched_task *x) {
    timer_stop(&x->timer);
    map_del(&x->owner->tasks, x->id);
    unref_watch(x->owner);
    mem_free(x);
}

/* ---- scans ---- */

/* The kernel removes a watch after its first event, so a busy volume costs a few events per scan. */
static void watch_directory(int dir, void *ctx) {
    struct watched_task *x = ctx;
    char path[32];
    if (x->inotify < 0 || x->n_watches == WATCHES_MAX) return;
    snprintf(path, sizeof path, "/proc/self/fd/%d", dir);
    x->watches[x->n_watches++] = inotify_add_watch(
        x->inotify, path, IN_ONESHOT | IN_CREATE | IN_DELETE | IN_MODIFY | IN_MOVE | IN_MOVE_SELF);
}

static void run_scan(void *ctx) {
    struct watched_task *x = ctx;
    char dir[PREPARE_PATH_MAX], parent[PREPARE_PATH_MAX + 16];
    snprintf(parent, sizeof parent, "%s/" PREPARE_ANONYMOUS,
             prepare_task_dir(&x->owner->core->paths, x->id, dir));
    x->n_watches = 0;
    x->scan = (struct anonymous_scan){.on_directory = watch_directory, .ctx = x};
    x->result = anonymous_volumes_are_unchanged(parent, &x->scan);
}

static void start_scan(void *ctx);

static void on_scanned(void *ctx) {
    struct watched_task *x = ctx;
    struct anonymous_watch *w = x->owner;
    struct task *t = w->closed ? NULL : rec_task(&w->core->rec, x->id);
    bool exists = t && prepare_has_anonymous_volumes(&w->core->paths, x->id);
    int64_t gap_ms = SCAN_GAP_MS + (int64_t) (x->scan.entries / ENTRIES_PER_GAP_MS);
    x->scanning = false;
    x->unchanged = x->result;
    x->not_before_ms = clock_mono_ms() + gap_ms;
    const bool was_final = x->final_scan == FINAL_RUNNING;
    if (was_final) x->final_scan = FINAL_DONE;
    if (t && (!exists || was_final || x->unchanged != x->reported)) w->changed(w->ctx, t);
    if (exists && x->final_scan == FINAL_DUE)
        timer_start(&x->timer, w->core->loop, 0, start_scan, x);
    else if (exists)
        timer_start(&x->timer, w->core->loop, x->stale ? gap_ms : gap_ms * GAPS_PER_PERIOD,
                    start_scan, x);
    else
        untrack(x);
}

static void start_scan(void *ctx) {
    struct watched_task *x = ctx;
    struct core *core = x->owner->core;
    if (core->stop == CORE_EXITS) return;
    x->scanning = true;
    x->stale = false;
    x->inotify = x->owner->inotify;
    if (x->final_scan == FINAL_DUE) x->final_scan = FINAL_RUNNING;
    core_queue_job(core, x->final_scan == FINAL_RUNNING ? CORE_TASKS : CORE_QUERIES,
                   core_app_of_task(core, x->id), run_scan, on_scanned, x);
}

static void scan_soon(struct watched_task *x) {
    if (x->scanning)
        x->stale = true;
    else
        timer_start(&x->timer, x->owner->core->loop,
                    x->final_scan == FINAL_DUE ? 0 : x->not_before_ms - clock_mono_ms(), start_scan,
                    x);
}

/* ---- inotify ---- */

static bool has_watch(const struct watched_task *x, int wd) {
    for (size_t i = 0; i < x->n_watches; i++)
        if (x->watches[i] == wd) return true;
    return false;
}

static void handle_event(struct anonymous_watch *w, const struct inotify_event *e) {
    map_each (struct watched_task, x, &w->tasks) {
        if (x->scanning) {
            x->stale = true;
        } else if (x->unchanged && (e->mask & IN_Q_OVERFLOW || has_watch(x, e->wd))) {
            x->unchanged = false;
            scan_soon(x);
        }
    }
}

static void on_inotify_readable(uv_poll_t *poll, int, int) {
    struct anonymous_watch *w = poll->data;
    char buf[4096];
    struct inotify_event e;
    ssize_t n = read(w->inotify, buf, sizeof buf);
    for (size_t at = 0; n > 0 && at + sizeof e <= (size_t) n; at += sizeof e + e.len) {
        memcpy(&e, buf + at, sizeof e);
        if (!(e.mask & IN_IGNORED)) handle_event(w, &e);
    }
}

static void open_inotify(struct anonymous_watch *w) {
    w->inotify = inotify_init1(IN_NONBLOCK | IN_CLOEXEC);
    int r = w->inotify < 0 ? -errno : uv_poll_init(w->core->loop, &w->poll, w->inotify);
    if (r < 0) {
        fd_close(&w->inotify);
        log_warn("volume.watch", "err=\"%s\" next=\"anonymous volumes are only polled\"",
                 err_text(r));
        return;
    }
    w->refs++;
    w->poll.data = w;
    uv_poll_start(&w->poll, UV_READABLE, on_inotify_readable);
}

/* ---- interface ---- */

void anonymous_watch_update_task_status(struct anonymous_watch *w, const struct task *t,
                                        Orlop__TaskStatus *status) {
    struct watched_task *x = map_get(&w->tasks, t->id);
    if (!x) {
        if (w->inotify < 0) open_inotify(w);
        x = core_require_alloc(mem_zalloc(sizeof *x));
        x->owner = w;
        x->state = -1;
        memcpy(x->id, t->id, sizeof x->id);
        if (map_set(&w->tasks, x->id, x) < 0) core_fatal("cannot track anonymous volumes", -ENOMEM);
        w->refs++;
    }
    const bool has_gone = status->gone && x->final_scan == FINAL_NOT_DUE;
    if (has_gone) x->final_scan = FINAL_DUE;
    if (has_gone || x->state != t->state) scan_soon(x);
    x->state = t->state;
    status->anonymous_unchanged = x->reported = x->unchanged;
    if (x->final_scan != FINAL_DONE && w->core->stop == CORE_RUNS) status->gone = false;
}

struct anonymous_watch *anonymous_watch_new(struct core *core, anonymous_watch_fn *changed,
                                            void *ctx) {
    struct anonymous_watch *w = core_require_alloc(mem_zalloc(sizeof *w));
    *w = (struct anonymous_watch){
        .core = core, .changed = changed, .ctx = ctx, .inotify = -1, .refs = 1};
    return w;
}

static void on_poll_closed(uv_handle_t *h) {
    unref_watch(h->data);
}

void anonymous_watch_close(struct anonymous_watch *w) {
    void *value;
    if (!w) return;
    w->closed = true;
    for (size_t i = 0; map_next(&w->tasks, &i, NULL, &value);)
        if (!((struct watched_task *) value)->scanning) untrack(value);
    if (w->inotify >= 0) uv_close((uv_handle_t *) &w->poll, on_poll_closed);
    unref_watch(w);
}
