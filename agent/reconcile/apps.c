// SPDX-License-Identifier: Apache-2.0
/* Groups the tasks by app, and decides which apps a step must advance. A task's conditions concern only its own app, except
 * that it may wait for an address or a start slot that any other task holds. So an app is advanced
 * - after an event of one of its tasks, or of the whole node;
 * - when one of its timers expires;
 * - after any change on the node, if one of its tasks waits for another app. */
#include <errno.h>
#include <string.h>

#include "agent/reconcile/internal.h"
#include "proto/base/mem.h"

static const char *app_name(const struct task *t) {
    return t->st ? t->st->spec->app : "";
}

static void free_app_if_empty(struct rec *r, struct rec_app *app) {
    if (app->tasks.n) return;
    list_del(&app->due);
    list_del(&app->timed);
    list_del(&app->contending);
    (void) map_del(&r->apps, app->name);
    mem_free(app->tasks.v);
    mem_free(app);
}

static struct rec_app *find_or_add_app(struct rec *r, const char *name) {
    struct rec_app *app = map_get(&r->apps, name);
    if (app) return app;

    app = mem_zalloc(sizeof *app + strlen(name) + 1);
    if (!app || map_set(&r->apps, name, app) < 0) {
        mem_free(app);
        return NULL;
    }
    memcpy(app->name, name, strlen(name));
    return app;
}

int rec__join_app(struct rec *r, struct task *t) {
    struct rec_app *app = find_or_add_app(r, app_name(t));
    if (!app) return -ENOMEM;

    if (vec_push(&app->tasks, t) < 0) {
        free_app_if_empty(r, app);
        return -ENOMEM;
    }
    t->app = app;
    return 0;
}

void rec__leave_app(struct rec *r, struct task *t) {
    struct rec_app *app = steal_ptr(&t->app);
    size_t at = 0;
    while (app->tasks.v[at] != t) at++;

    app->tasks.n--;
    for (; at < app->tasks.n; at++) app->tasks.v[at] = app->tasks.v[at + 1];
    free_app_if_empty(r, app);
}

/* ---- which apps are due ---- */

static void add_once(struct list *head, struct list *link) {
    if (list_empty(link)) list_add_tail(head, link);
}

void rec__wake_app(struct rec *r, struct rec_app *app) {
    add_once(&r->due_apps, &app->due);
}

void rec__wake_all_apps(struct rec *r) {
    void *app;
    for (size_t i = 0; map_next(&r->apps, &i, NULL, &app);) rec__wake_app(r, app);
}

void rec__wait_for_other_apps(struct rec *r, const struct task *t) {
    add_once(&r->contending_apps, &t->app->contending);
}

void rec__wake_contending_apps(struct rec *r) {
    list_each_safe (it, &r->contending_apps) {
        list_del(it); /* it registers again if it still has to wait */
        rec__wake_app(r, list_entry(it, struct rec_app, contending));
    }
}

static void wake_apps_with_expired_timers(struct rec *r) {
    list_each (it, &r->timed_apps) {
        struct rec_app *app = list_entry(it, struct rec_app, timed);
        if (app->wake_ms <= r->now_ms) rec__wake_app(r, app);
    }
}

/* ---- timers ---- */

static int64_t earlier(int64_t a, int64_t b) {
    return a < b ? a : b;
}

/* Once a time has passed, something else holds the task back. */
static int64_t if_ahead(int64_t at_ms, int64_t now_ms) {
    return at_ms > now_ms ? at_ms : INT64_MAX;
}

static int64_t task_wake_ms(const struct rec *r, const struct task *t) {
    const int64_t now_ms = r->now_ms;
    const struct attempt *a = &t->run;
    int64_t w = t->deadline_ms;
    if (t->state == TASK_DRAINING) w = earlier(w, a->drain_check_ms);
    if (a->freezing && !a->paused) w = earlier(w, a->freeze_check_ms);
    if (t->dirty) w = earlier(w, if_ahead(a->clean_after_ms, now_ms));
    if (t->state == TASK_WAITING) w = earlier(w, if_ahead(a->not_before_ms, now_ms));
    if (t->state == TASK_WAITING) w = earlier(w, if_ahead(a->turn_ms, now_ms));
    if (t->state == TASK_WAITING) w = earlier(w, if_ahead(a->deps_deadline_ms, now_ms));
    if (t->state == TASK_RUNNING) w = earlier(w, if_ahead(a->describe_after_ms, now_ms));
    if (t->state == TASK_RUNNING) w = earlier(w, if_ahead(rec__fence_ms(r, t), now_ms));
    return w;
}

static void set_app_timer(struct rec *r, struct rec_app *app) {
    app->wake_ms = if_ahead(r->hurry_ms, r->now_ms);
    for (size_t i = 0; i < app->tasks.n; i++)
        app->wake_ms = earlier(app->wake_ms, task_wake_ms(r, app->tasks.v[i]));

    if (app->wake_ms == INT64_MAX)
        list_del(&app->timed);
    else
        add_once(&r->timed_apps, &app->timed);
}

int64_t rec_next_ms(const struct rec *r) {
    int64_t next = INT64_MAX;
    list_each (it, &r->timed_apps)
        next = earlier(next, list_entry(it, struct rec_app, timed)->wake_ms);
    return next;
}

/* ---- advancing ---- */

/* One task may release what another waits for. States only move forward, so this ends. Returns whether any has moved. */
static bool advance_app(struct rec *r, struct rec_app *app) {
    bool any_moved = false;
    for (bool moved = true; moved;) {
        moved = false;
        for (size_t i = 0; i < app->tasks.n; i++)
            while (rec__advance(r, app->tasks.v[i])) moved = any_moved = true;
    }
    set_app_timer(r, app);
    return any_moved;
}

void rec__advance_due_apps(struct rec *r) {
    wake_apps_with_expired_timers(r);
    while (!list_empty(&r->due_apps)) {
        struct rec_app *app = list_entry(r->due_apps.next, struct rec_app, due);
        list_del(&app->due);
        if (advance_app(r, app)) rec__wake_contending_apps(r);
    }
}
