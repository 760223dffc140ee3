// SPDX-License-Identifier: Apache-2.0
#include "failure.h"

#include <stdio.h>
#include <string.h>

#include "cli/client/hint.h"
#include "cli/output/logview.h"
#include "cli/output/render.h"
#include "deploy.h"
#include "proto/base/buf.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"

enum { LOG_LINES = 10, LOGS_MAX = 3, LISTED_MAX = 12, LIST_BYTES = 8192 };
enum {
    QUIET_MS = 500, /* the scheduler logs a revert shortly after the failure */
    NOTICE_MS = 2000,
    REVERT_TIMEOUT_MS = 30000,
};

static bool has_failed(const Orlop__TaskInfo *t) {
    return t->status->state == ORLOP__TASK_STATE__FAILED || t->status->failures ||
           t->status->health == ORLOP__HEALTH__HEALTH_UNHEALTHY;
}

/* Returns only one container, because replicas usually fail alike. Skips those of the last good revision. */
static const Orlop__TaskInfo *find_failing(const Orlop__ServiceStatus *s, uint64_t revision) {
    const Orlop__TaskInfo *found = NULL;
    for (size_t i = 0; i < s->n_tasks; i++) { /* oldest first */
        const Orlop__TaskInfo *t = s->tasks[i];
        if (!t->status || !*t->node || t->revision <= s->good_revision) continue;
        if (!deploy_caused_failure(s) && (t->revision != revision || !has_failed(t))) continue;
        if (!found || has_failed(t) || !has_failed(found) || t->revision > found->revision)
            found = t;
    }
    return found;
}

static void print_failed_container_logs(struct cli *cli, const struct failed_up *up,
                                        const Orlop__AppStatusAnswer *now) {
    Orlop__LogsRequest q = ORLOP__LOGS_REQUEST__INIT;
    const char *tasks[LOGS_MAX];
    for (size_t i = 0; i < now->n_services && q.n_services < LOGS_MAX; i++) {
        const Orlop__TaskInfo *t = find_failing(now->services[i], up->revision);
        if (t && strv_has(up->services, t->service)) tasks[q.n_services++] = t->task;
    }
    q.app = up->app;
    q.services = tasks;
    q.tail = LOG_LINES;
    q.since_unix_ns = up->since_unix_ns;
    if (q.n_services) (void) logview_run(cli, (struct logview){.to_stderr = true}, &q);
}

static bool is_serving(const Orlop__ServiceStatus *s, const Orlop__TaskInfo *t) {
    const Orlop__TaskStatus *st = t->status;
    if (!st || st->state != ORLOP__TASK_STATE__RUNNING || t->want != ORLOP__WANT__WANT_RUN ||
        t->paused || *t->unknown || s->awaited)
        return false;
    if (deploy_caused_failure(s) && t->revision > s->good_revision &&
        (st->failures || st->n_silent_ports))
        return false;
    return st->health != ORLOP__HEALTH__HEALTH_UNHEALTHY &&
           st->health != ORLOP__HEALTH__HEALTH_STARTING;
}

/* Appends ", NAME (2 of 3, revision 7)". */
static void append_serving_replica_count(struct buf *b, const Orlop__ServiceStatus *s) {
    unsigned long long oldest = 0, newest = 0;
    unsigned n = 0;
    for (size_t i = 0; i < s->n_tasks; i++) {
        const Orlop__TaskInfo *t = s->tasks[i];
        if (!is_serving(s, t)) continue;
        /* The last good revision keeps older containers if it does not change their definition. */
        const uint64_t revision = t->revision < s->good_revision ? s->good_revision : t->revision;
        if (!n++ || revision < oldest) oldest = revision;
        if (revision > newest) newest = revision;
    }
    buf_printf(b, "%s%s (%u of %u", b->len ? ", " : "", s->service, n, s->replicas);
    if (oldest != newest)
        buf_printf(b, ", revisions %llu to %llu", oldest, newest);
    else if (n)
        buf_printf(b, ", revision %llu", newest);
    buf_putc(b, ')');
}

/* Whether the replicas of S that serve are about to change. Those that keep failing are not expected to. */
static bool is_rollout_unsettled(const Orlop__ServiceStatus *s) {
    uint32_t serving = 0;
    if (s->settled || *s->blocker || s->awaited || *s->schedule) return false;
    if (s->update == ORLOP__UPDATE_PHASE__UPDATE_ROLLING_BACK) return true;
    if (s->failed) return false;
    for (size_t i = 0; i < s->n_tasks; i++) {
        const Orlop__TaskInfo *t = s->tasks[i];
        if (is_serving(s, t))
            serving++;
        else if (t->status && t->want == ORLOP__WANT__WANT_RUN && t->current && has_failed(t))
            return false;
    }
    return serving + s->ended != s->replicas ||
           (s->update == ORLOP__UPDATE_PHASE__UPDATE_ROLLING && !s->good_revision);
}

static const char *find_unsettled_service(const Orlop__AppStatusAnswer *now) {
    for (size_t i = 0; i < now->n_services; i++)
        if (is_rollout_unsettled(now->services[i])) return now->services[i]->service;
    return NULL;
}

static void print_serving(const Orlop__AppStatusAnswer *now) {
    struct buf list;
    unsigned n = 0;
    buf_init(&list, LIST_BYTES);
    for (size_t i = 0; i < now->n_services; i++) {
        const Orlop__ServiceStatus *s = now->services[i];
        if (!s->replicas || s->awaited || *s->schedule || (s->ended && !s->running)) continue;
        if (n++ < LISTED_MAX) append_serving_replica_count(&list, s);
    }
    if (n > LISTED_MAX) buf_printf(&list, "; %u more services are not shown", n - LISTED_MAX);
    const char *changing = find_unsettled_service(now);
    if (changing) buf_printf(&list, "; %s is still changing", changing);
    render_message("Serving now: %s", n ? buf_str(&list) : "nothing");
    buf_fini(&list);
}

static bool may_revert(const Orlop__AppStatusAnswer *now) {
    for (size_t i = 0; i < now->n_services; i++)
        if (now->services[i]->good_revision) return true;
    return *now->revert_reason != 0;
}

static void print_serving_after_revert(struct client *c, const char *app) {
    struct deploy_seen seen = {.last_good = true};
    const int64_t start_ms = clock_mono_ms();
    int64_t changed_ms = start_ms;
    for (bool announced = false;;) {
        SCOPED_ARENA(a, CLIENT_ARENA_MAX);
        const Orlop__AppStatusAnswer *status;
        struct err err = {0};
        if (deploy_next_status(c, app, &seen, QUIET_MS / 2, &a, &status, &err) < 0) {
            render_message("Serving now: unknown (%s)", err.text);
            return;
        }
        const char *changing = find_unsettled_service(status);
        int64_t now_ms = clock_mono_ms();
        if (changing) changed_ms = now_ms;
        if (now_ms - changed_ms >= QUIET_MS || now_ms - start_ms >= REVERT_TIMEOUT_MS) {
            print_serving(status);
            return;
        }
        if (!changing || announced || now_ms - start_ms < NOTICE_MS) continue;
        render_message("Waiting up to %d s for %s to settle", REVERT_TIMEOUT_MS / 1000, changing);
        announced = true;
    }
}

static void print_next_step(const struct failed_up *up, const Orlop__AppStatusAnswer *now) {
    const char *cause = NULL;
    bool can_roll_back = false;
    for (size_t i = 0; i < now->n_services; i++) {
        const Orlop__ServiceStatus *s = now->services[i];
        if (!strv_has(up->services, s->service)) continue;
        if (!cause && deploy_caused_failure(s)) cause = s->service;
        const bool returns_by_itself =
            now->accepted_revision && s->update != ORLOP__UPDATE_PHASE__UPDATE_PAUSED;
        can_roll_back |= s->good_revision && !returns_by_itself;
    }
    if (!cause) {
        render_message("Next: '%s -p %s why' has the details", hint_command(), up->app);
        return;
    }
    auto_free char *rollback =
        need(mem_printf(", or run '%s app rollback %s --code-only'", hint_command(), up->app));
    render_message("Next: '%s -p %s why %s' has the details. Fix the cause and deploy again%s",
                   hint_command(), up->app, cause, can_roll_back ? rollback : "");
}

void failure_print_summary(struct cli *cli, struct client *c, const struct failed_up *up) {
    Orlop__AppStatusRequest q = ORLOP__APP_STATUS_REQUEST__INIT;
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    const Orlop__AppStatusAnswer *now;
    q.app = up->app;
    if (client_try(c, ORLOP__METHOD__APP_STATUS, &q, &a, &now, NULL) < 0) return;
    if (!now->exists || now->removing) return;
    print_failed_container_logs(cli, up, now);
    if (may_revert(now))
        print_serving_after_revert(c, up->app);
    else
        print_serving(now);
    print_next_step(up, now);
}
