// SPDX-License-Identifier: Apache-2.0
#include "digest.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>

#include "proto/base/buf.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "scheduler/api/deployer.h"
#include "scheduler/state/release/app_history.h"
#include "scheduler/state/release/release.h"
#include "scheduler/state/release/update.h"
#include "scheduler/state/rules.h"

enum { TEXT_MAX = 600, SERVICE_NAME_MAX = 64 };

struct digest {
    uint64_t first_idx, idx, revision;
    int64_t time_ms;
    unsigned events;
    char service[SERVICE_NAME_MAX]; /* "" if the events concern several services */
    char head[TEXT_MAX / 2];
    char failed[SERVICE_NAME_MAX]; /* the first service that failed; "": none */
    char failure[TEXT_MAX / 2];    /* its latest result */
    struct strv done;
};

/* Before state version 10, the acceptance or revert of a release is a revision of its own, without an author. */
static const struct spec *release_spec_of(const struct app *a) {
    const struct spec *newest = app_history_at(a, 0), *before = app_history_at(a, 1);
    return newest->cause >= SPEC_REVERT && before ? before : newest;
}

static void describe_rollback(const struct spec *p, char *to, size_t size) {
    char target[40] = "";
    if (p->rollback_to) snprintf(target, sizeof target, " to revision %" PRIu64, p->rollback_to);
    snprintf(to, size, "revision %" PRIu64 " (rollback%s%s%.80s)", p->revision, target,
             *p->author ? " by " : "", p->author);
}

/* Only sources deploy commits, so any other author has promoted this one. */
static void describe_commit(const struct spec *p, char *to, size_t size) {
    const bool is_promoted = *p->author && !str_starts(p->author, DEPLOYER_SOURCE_USER);
    snprintf(to, size, "revision %" PRIu64 " (commit %.7s by %.60s: %.100s%s%.80s)", p->revision,
             p->commit->id, p->commit->author, p->commit->subject,
             is_promoted ? "; promoted by " : "", is_promoted ? p->author : "");
}

static void describe_release(const struct service *svc, char *to, size_t size) {
    const struct spec *p = release_spec_of(svc->app);
    const struct spec_service *def = spec_find(p, svc->name);
    if (p->cause == SPEC_ROLLBACK)
        describe_rollback(p, to, size);
    else if (p->commit)
        describe_commit(p, to, size);
    else
        snprintf(to, size, "revision %" PRIu64 " (image %.140s%s%.80s)", p->revision,
                 def ? def->def->image : "unknown", *p->author ? ", deployed by " : "", p->author);
}

/* A release does not test a migration that it leaves unchanged, but may repeat it. NULL: SVC is no active migration. */
static const struct task *migration_task(const struct service *svc) {
    const struct task *t = svc->oneoff || svc->removed ? NULL : state_newest(svc, 1);
    return t && t->def->awaited && t->want == ORLOP__WANT__WANT_RUN && rule_current(t) ? t : NULL;
}

static bool has_migration_failed(const struct task *t) {
    const Orlop__TaskState state = t->status.state;
    return state == ORLOP__TASK_STATE__FAILED || state == ORLOP__TASK_STATE__REJECTED ||
           (state != ORLOP__TASK_STATE__COMPLETE && t->status.failures);
}

static const char *find_failed_migration(const struct app *a) {
    map_each_while (a, struct service, svc, &a->services) {
        const struct task *t = migration_task(svc);
        if (t && has_migration_failed(t) && !release_migration_rerun_failed(t))
            return t->service->name;
    }
    return NULL;
}

static bool is_migrating(const struct service *svc) {
    const struct task *t = migration_task(svc);
    return t && !rule_final(t) && !has_migration_failed(t);
}

static bool is_rollout_in_progress(const struct app *a) {
    map_each_while (a && !a->removing, struct service, svc, &a->services)
        if (update_is_under_way(svc) || release_is_pending_for(svc) || is_migrating(svc))
            return true;
    return false;
}

static void format_digest_text(const struct digest *g, struct buf *b) {
    char names[TEXT_MAX / 4];
    str_join(g->done.v, g->done.n, names, sizeof names);
    buf_printf(b, "%s%s", g->head, *g->head ? ": " : "");
    if (*g->service)
        buf_puts(b, *g->failed ? g->failure : "done");
    else if (*g->failed)
        buf_printf(b, "%s %s", g->failed, g->failure);
    else
        buf_printf(b, "done, %zu services: %s", g->done.n, names);
}

static void free_digest(struct digest *g) {
    strv_fini(&g->done);
    mem_free(g);
}

/* FAILED_MIGRATION may be NULL. */
static void send_digest(struct digests *d, const char *app, const char *failed_migration,
                        digest_send *send, void *ctx) {
    struct digest *g = map_get(&d->apps, app);
    Orlop__Event e = ORLOP__EVENT__INIT;
    struct buf text;
    buf_init(&text, (size_t) 2 * TEXT_MAX);
    format_digest_text(g, &text);
    if (failed_migration && !*g->failed)
        buf_printf(&text, ", but its migration %s has failed", failed_migration);
    e.kind = "service.update";
    e.app = app;
    e.service = g->service;
    e.text = buf_str(&text);
    e.idx = g->idx;
    e.time_unix_ms = g->time_ms;
    send(ctx, &e, g->first_idx);
    buf_fini(&text);
    free_digest(map_del(&d->apps, app));
}

static bool has_succeeded(const struct service *svc) {
    const enum spec_cause cause = app_history_at(svc->app, 0)->cause;
    const bool is_revert = cause == SPEC_REVERT || cause == SPEC_REVERT_SETTINGS;
    return svc->update.phase == ORLOP__UPDATE_PHASE__UPDATE_DONE && !is_revert;
}

/* SVC is NULL if the rejection has removed the service. */
static void record_failure(struct digest *g, const struct service *svc, const Orlop__Event *e) {
    if (*g->failed && !str_eq(g->failed, e->service)) return;
    snprintf(g->failed, sizeof g->failed, "%s", e->service);

    /* The event at the end of a revert does not repeat the reason. */
    const bool is_back = svc && svc->update.phase == ORLOP__UPDATE_PHASE__UPDATE_ROLLED_BACK;
    if (is_back && !str_empty(svc->update.reason))
        snprintf(g->failure, sizeof g->failure, "rolled back: %.280s", svc->update.reason);
    else
        snprintf(g->failure, sizeof g->failure, "%s", e->text);
}

int digests_add(struct digests *d, const struct state *s, const Orlop__Event *e, digest_send *send,
                void *ctx) {
    const struct service *svc = state_service(s, e->app, e->service);
    const bool has_no_result = svc && svc->update.phase == ORLOP__UPDATE_PHASE__UPDATE_ROLLING;
    if (has_no_result) return 0;

    struct digest *g = map_get(&d->apps, e->app);
    const bool is_new_release = g && svc && g->revision != release_spec_of(svc->app)->revision;
    if (is_new_release) {
        send_digest(d, e->app, NULL, send, ctx);
        g = NULL;
    }
    if (!g && (!(g = mem_zalloc(sizeof *g)) || map_set(&d->apps, e->app, g) < 0)) {
        mem_free(g);
        return -ENOMEM;
    }

    if (!g->events++) {
        g->first_idx = e->idx;
        snprintf(g->service, sizeof g->service, "%s", e->service);
        if (svc) describe_release(svc, g->head, sizeof g->head);
        if (svc) g->revision = release_spec_of(svc->app)->revision;
    }
    if (!str_eq(g->service, e->service)) *g->service = '\0';
    g->idx = e->idx;
    g->time_ms = e->time_unix_ms;

    /* A new leader reads the start of an update when that has already ended, so a service can appear twice. */
    if (svc && has_succeeded(svc))
        return strv_has(&g->done, e->service) ? 0 : strv_add(&g->done, e->service);
    record_failure(g, svc, e);
    return 0;
}

void digests_flush(struct digests *d, const struct state *s, digest_send *send, void *ctx) {
    const char *app;
    for (size_t i = 0; map_next(&d->apps, &i, &app, NULL);) {
        const struct app *a = state_app(s, app);
        if (!is_rollout_in_progress(a)) send_digest(d, app, find_failed_migration(a), send, ctx);
    }
}

void digests_fini(struct digests *d) {
    void *value;
    for (size_t i = 0; map_next(&d->apps, &i, NULL, &value);) free_digest(value);
    map_fini(&d->apps);
}
