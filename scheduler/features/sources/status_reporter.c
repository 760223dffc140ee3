// SPDX-License-Identifier: Apache-2.0
#include "status_reporter.h"

#include <errno.h>
#include <stdio.h>

#include "poller.h"
#include "proto/base/clock.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/validate/source_status.h"
#include "scheduler/features/ingress/own_routes.h"
#include "scheduler/features/previews/state/hosts.h"
#include "scheduler/features/webhooks/sender.h"
#include "scheduler/state/rows.h"
#include "state/sources.h"
#include "status_tracker.h"

enum { SENDERS_MAX = 4, SENDER_TIMEOUT_MS = 2 * WEBHOOK_ANSWER_MS, LINK_MAX = 512 };

/* One source's reports, which are sent one at a time to keep their order. Times are monotonic. */
struct channel {
    struct status_reporter *reporter;
    struct sched *sched;
    uint64_t changed_idx;
    struct status_tracker tracker;
    struct sender *sender; /* NULL: no request is in progress */
    struct status_report sending;
    int64_t deadline_ms, retry_ms;
    unsigned failures;
    struct err error;
    char app[];
};

static void end_sender(struct channel *c) {
    if (c->sender) c->reporter->n_sending--;
    sender_end(steal_ptr(&c->sender));
}

/* RESULT is NULL if the helper has exited. */
static void finish_report(void *ctx, const struct webhook_result *result) {
    static const struct webhook_result exited = {.err.text = "orlop-fetch exited without a result"};
    struct channel *c = ctx;
    struct err error;
    if (!result) result = &exited;
    end_sender(c);

    status_request_describe_failure(result, &error);
    if (error.code && !str_eq(error.text, c->error.text))
        log_warn("source.status", "app=%s commit=%s error=\"%s\"", c->app, c->sending.commit,
                 error.text);
    c->error = error;

    const int64_t delay_ms = error.code ? status_request_retry_ms(result, c->failures + 1) : -1;
    c->failures = delay_ms < 0 ? 0 : c->failures + 1;
    if (delay_ms < 0)
        status_tracker_mark_done(&c->tracker, &c->sending);
    else
        c->retry_ms = clock_mono_ms() + delay_ms;
}

/* A preview's own URL, or else the source's page in the dashboard, if that is published. */
static const char *link_of(const struct state *s, const char *app, char ret[static LINK_MAX]) {
    char dashboard[HTTP_PUBLISHED_URL_MAX];
    if (!*previews_url(s, app, ret) && *own_routes_api_url(s, dashboard))
        snprintf(ret, LINK_MAX, "%.300s/#/sources/%.64s", dashboard, app);
    return ret;
}

static int start_report(struct channel *c, const Orlop__StoredSource *m, struct err *err) {
    const char *ca = m->credentials->ca;
    int r = sender_start(c->sched->loop, finish_report, c, &c->sender, err);
    if (r < 0) return r;
    c->reporter->n_sending++;
    c->deadline_ms = clock_mono_ms() + SENDER_TIMEOUT_MS;

    auto_free struct webhook_post *post = mem_alloc(sizeof *post);
    if (!post) return err_say(err, -ENOMEM, "out of memory");
    char link[LINK_MAX];
    if (!status_request_build(m, &c->sending, link_of(&c->sched->state, c->app, link), post))
        r = err_say(err, -ENOMEM, "out of memory");
    else if (*ca)
        r = sender_post_with_ca(c->sender, post, ca, err);
    else
        r = sender_post(c->sender, post, err);
    explicit_bzero(post->authorization, sizeof post->authorization);
    return r;
}

static enum commit_release release_of_run(void *ctx, const Orlop__SourceRun *run) {
    struct channel *c = ctx;
    char detail[ERR_TEXT_MAX];
    return commit_release_of(c->sched, c->app, run, detail);
}

static void advance_channel(struct channel *c, const Orlop__StoredSource *m) {
    static const struct webhook_result timed_out = {.err.text = "orlop-fetch timed out"};
    const struct status_facts facts = {.source = m,
                                       .deploying = poller_jobs_of(c->sched, m).deploying,
                                       .release_of = release_of_run,
                                       .ctx = c};
    if (c->sender && clock_mono_ms() > c->deadline_ms) finish_report(c, &timed_out);

    /* The source may have a new token, which can succeed where the old one has failed or will fail. */
    if (c->changed_idx != m->changed_idx && (c->error.code || c->sender)) {
        end_sender(c);
        status_tracker_report_again(&c->tracker);
        c->retry_ms = 0;
    }
    c->changed_idx = m->changed_idx;
    status_tracker_update(&c->tracker, &facts);

    const bool may_send =
        !c->sender && c->reporter->n_sending < SENDERS_MAX && clock_mono_ms() >= c->retry_ms;
    if (!may_send || !status_tracker_next(&c->tracker, &c->sending)) return;
    struct webhook_result failure = {0};
    if (start_report(c, m, &failure.err) < 0) finish_report(c, &failure);
}

static void free_channel(struct channel *c) {
    end_sender(c);
    mem_free(c);
}

/* NULL: out of memory. */
static struct channel *channel_of(struct status_reporter *r, struct sched *s, const char *app) {
    struct channel *c = map_get(&r->channels, app);
    if (c) return c;
    c = mem_zalloc(sizeof *c + strlen(app) + 1);
    if (!c || map_set(&r->channels, app, c) < 0) {
        mem_free(c);
        return NULL;
    }
    c->reporter = r;
    c->sched = s;
    memcpy(c->app, app, strlen(app) + 1);
    return c;
}

static void drop_unused_channels(struct status_reporter *r, const struct state *s) {
    const char *app;
    for (size_t i = 0; map_next(&r->channels, &i, &app, NULL);) {
        const Orlop__StoredSource *m = sources_find(s, app);
        if (!m || !source_reports_statuses(m->settings)) free_channel(map_del(&r->channels, app));
    }
}

void status_reporter_tick(struct status_reporter *r, struct sched *s) {
    if (!s->ready) {
        status_reporter_stop(r);
        return;
    }
    drop_unused_channels(r, &s->state);

    map_each (const Orlop__StoredSource, m, &s->state.sources) {
        /* A restored cluster pauses its sources, and must not report beside the original. */
        const bool is_dormant = m->paused && !map_get(&r->channels, m->settings->app);
        if (!source_reports_statuses(m->settings) || is_dormant) continue;
        struct channel *c = channel_of(r, s, m->settings->app);
        if (c) advance_channel(c, m);
    }
}

void status_reporter_stop(struct status_reporter *r) {
    void *channel;
    for (size_t i = 0; map_next(&r->channels, &i, NULL, &channel);) free_channel(channel);
    map_fini(&r->channels);
}

const char *status_reporter_error(const struct status_reporter *r, const char *app) {
    struct channel *c = map_get(&r->channels, app);
    return c ? c->error.text : "";
}
