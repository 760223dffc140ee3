// SPDX-License-Identifier: Apache-2.0
#include "poller.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <sys/param.h>

#include "commit_release.h"
#include "job.h"
#include "proto/base/clock.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/platform/os.h"
#include "proto/validate/source_settings.h"
#include "retry_policy.h"
#include "scheduler/features/images/distribute.h"
#include "scheduler/features/variables/state/variables.h"
#include "scheduler/state/release/app_history.h"
#include "scheduler/state/release/serving.h"
#include "scheduler/state/rows.h"
#include "sources_data.h"
#include "state/sources.h"

enum {
    POLLS_MIN = 8,
    SOURCES_PER_POLL = 64, /* a poll of one second then fits the default interval */
    DEPLOYMENTS_MAX = 2,
    SYNCS_MAX = 16,         /* waiting clients of one source */
    TRIGGER_PAUSE_MS = 250, /* between the polls of a source, however many webhooks arrive */
    STALE_MIN_MS = 5 * 60 * 1000,
    RETRY_MS =
        15 * 60 * 1000, /* then a commit that keeps failing is rejected, except in an outage */
    ID_MAX = 65,
    REF_MAX = 256,
};

enum phase { IDLE, POLLING, QUEUED, DEPLOYING, LOGGING };

struct sync_wish {
    bool redeploy;
    char approved[ID_MAX];
};

struct sync_client {
    struct list link;
    struct bus_stream *stream;
    struct sync_wish wish;
    struct timer timeout;
    bool reports_waiting;
    bool served;  /* by the current cycle */
    bool parked;  /* its cycle has found that an image is missing; it follows the retries */
    bool saw_run; /* a deployment has ended while it waited */
};

/* A cycle is a poll, and a deployment if the poll finds a new commit. Times are monotonic, except CHECKED_MS. */
struct watch {
    struct sched *sched;
    uint64_t changed_idx;
    enum phase phase;
    struct source_job *job;
    struct sync_wish wish; /* of the current cycle */
    struct list clients;
    bool triggered, orphaned; /* ORPHANED: only the callback of a proposal still refers to it */
    int64_t due_ms, started_ms, ended_ms, checked_ms;
    int64_t failing_ms; /* since when deployments of HEAD have failed; 0: none has */
    int64_t retry_ms;   /* when such a deployment may be repeated; 0: none is postponed */
    int64_t recheck_ms; /* when the registry may be asked again whether an old image is replaced */
    unsigned poll_failures, deploy_failures; /* consecutive ones */
    bool is_recheck;                         /* the cycle deploys only if that has happened */
    bool awaits_image;                       /* ERROR names an image that CI has yet to push */
    bool is_promoted;                        /* HEAD is the commit of the source's promotion */
    char approved[ID_MAX];           /* the commit that an administrator has approved last */
    uint64_t approved_variables_idx; /* the version of the app's variables at that time */
    char polled[ID_MAX];             /* the commit of the ref */
    char head[ID_MAX], full_ref[REF_MAX], error[ERR_TEXT_MAX];
    char app[];
};

static struct poller *poller_of(const struct sched *s) {
    return &sources_data_of(s)->poller;
}

static int64_t interval_ms(const Orlop__StoredSource *m) {
    return source_interval_ms(m->settings);
}

static void start_due_jobs(void *ctx);

static void schedule_due_jobs(struct sched *s, int64_t delay_ms) {
    if (!s->closing) timer_start(&poller_of(s)->soon, s->loop, delay_ms, start_due_jobs, s);
}

/* --- status ---------------------------------------------------------------------------------- */

static bool is_overdue(const struct watch *w, const Orlop__StoredSource *m) {
    const int64_t now_ms = clock_mono_ms();
    const bool backs_off = w->poll_failures && now_ms < w->due_ms + STALE_MIN_MS;
    return !backs_off && now_ms - w->ended_ms > MAX(3 * interval_ms(m), STALE_MIN_MS);
}

static bool is_deploying(const struct watch *w, enum phase phase) {
    return w && w->phase == phase && !w->is_recheck;
}

/* NULL: the newest commit is written, so its release decides the state. */
static const char *state_of_jobs(const struct watch *w, const Orlop__StoredSource *m,
                                 const char **ret_detail) {
    const bool rejected = m->n_runs && source_run_is_rejected(m->runs[0]) &&
                          str_eq(m->runs[0]->commit->id, m->handled);
    *ret_detail = "";
    if (m->paused) return "paused";
    if (w && w->awaits_image) {
        *ret_detail = w->error;
        return "waiting";
    }
    if (is_deploying(w, DEPLOYING)) {
        *ret_detail = w->error;
        return "deploying";
    }
    if (w && is_overdue(w, m)) return "stale";
    *ret_detail = w && *w->error ? w->error : rejected ? m->runs[0]->error : "";
    if (w && *w->error) return "failed";
    if (is_deploying(w, QUEUED) || (is_deploying(w, LOGGING) && !str_eq(w->head, m->handled)))
        return "deploying";
    if (rejected) return "rejected";
    if (m->n_runs && str_eq(m->runs[0]->commit->id, m->handled)) return NULL;
    if (!m->settings->promote_only || m->promotion) return "checking";

    *ret_detail = "it deploys only by `orlop promote`";
    return "waiting";
}

/* What the owner should know about a commit that serves, if anything. */
static void describe_serving_commit(const struct state *s, const Orlop__StoredSource *m,
                                    char detail[static ERR_TEXT_MAX]) {
    const char *app = m->settings->app;
    if (m->runs[0]->variables_idx != variables_version(s, app))
        snprintf(detail, ERR_TEXT_MAX,
                 "the app's variables have changed; `orlop source sync --redeploy %s` deploys them",
                 app);
    else if (m->runs[0]->sops_values_differ)
        snprintf(
            detail, ERR_TEXT_MAX,
            "encrypted values differ from their unencrypted reading; see `orlop source logs %s`",
            app);
    else if (str_eq(m->runs[0]->promoted_from, app))
        snprintf(detail, ERR_TEXT_MAX, "it keeps the commit of revision %" PRIu64 " until %s",
                 m->runs[0]->promoted_revision,
                 m->settings->promote_only ? "the next promotion" : "the next push");
    else if (*m->runs[0]->promoted_from)
        snprintf(detail, ERR_TEXT_MAX, "promoted from %s", m->runs[0]->promoted_from);
}

static const char *state_of_release(struct sched *s, const struct watch *w,
                                    const Orlop__StoredSource *m,
                                    char detail[static ERR_TEXT_MAX]) {
    static const char *const states[] = {
        [COMMIT_ROLLING_OUT] = "rolling-out", [COMMIT_SERVES] = "current",
        [COMMIT_OLD_IMAGE] = "old-image",     [COMMIT_DEGRADED] = "degraded",
        [COMMIT_FAILED] = "rollout-failed",   [COMMIT_CHANGED] = "changed"};
    const enum commit_release release = commit_release_of(s, m->settings->app, m->runs[0], detail);
    if (release == COMMIT_SERVES && !*detail) describe_serving_commit(&s->state, m, detail);
    const bool knows_head = w && w->checked_ms;
    return release == COMMIT_SERVES && !knows_head ? "checking" : states[release];
}

static struct watch *current_watch(const struct sched *s, const Orlop__StoredSource *m) {
    struct watch *w = map_get(&poller_of(s)->watches, m->settings->app);
    return w && w->changed_idx == m->changed_idx && poller_of(s)->started_idx == s->started_idx
               ? w
               : NULL;
}

const char *poller_commit_of_ref(const struct sched *s, const Orlop__StoredSource *m) {
    struct watch *w = current_watch(s, m);
    if (w && *w->polled) return w->polled;
    return m->promotion ? m->promotion->replaces : m->handled;
}

struct poller_jobs poller_jobs_of(const struct sched *s, const Orlop__StoredSource *m) {
    const struct watch *w = current_watch(s, m);
    struct poller_jobs jobs = {0};
    jobs.state = state_of_jobs(w, m, &jobs.detail);
    if (is_deploying(w, QUEUED) || is_deploying(w, DEPLOYING) || (w && w->deploy_failures))
        jobs.deploying = w->head;
    return jobs;
}

Orlop__SourceRun *poller_running_deployment(const struct sched *s, const Orlop__StoredSource *m,
                                            struct arena *a) {
    const struct watch *w = current_watch(s, m);
    return is_deploying(w, DEPLOYING) && w->job ? source_job_progress(w->job, a) : NULL;
}

/* A failed poll or deployment is repeated in the next cycle that may do so. 0: none is waiting. */
static int64_t retry_unix_ms(struct sched *s, const struct watch *w) {
    if (!w || w->phase != IDLE || !*w->error) return 0;
    return sched_now_ms(s) + MAX(MAX(w->due_ms, w->retry_ms) - clock_mono_ms(), 0);
}

void poller_describe(struct sched *s, const Orlop__StoredSource *m,
                     struct source_info_storage *storage, Orlop__SourceInfo *out) {
    static const char no_log[] = "", credentials[][8] = {"none", "ssh key", "token"};
    struct watch *w = current_watch(s, m);
    const char *detail, *state = state_of_jobs(w, m, &detail);
    if (!state) {
        state = state_of_release(s, w, m, storage->detail);
        detail = storage->detail;
    }
    orlop__source_info__init(out);
    out->app = m->settings->app;
    out->settings = m->settings;
    out->state = state;
    out->detail = detail;
    out->checked_unix_ms = w ? w->checked_ms : 0;
    out->retry_unix_ms = retry_unix_ms(s, w);
    out->status_error = status_reporter_error(&sources_data_of(s)->reporter, out->app);
    if (w) out->head = w->head;
    out->credential = credentials[*m->credentials->ssh_key ? 1 : *m->credentials->token ? 2 : 0];
    out->user = m->user;
    const struct app *a = state_app(&s->state, out->app);
    out->app_revision = a ? state_revision(a) : 0;
    out->created_unix_ms = m->created_unix_ms;
    out->deployed = (Orlop__Commit *) (uintptr_t) serving_of(a).commit;
    if (!m->n_runs) return;
    storage->last = *m->runs[0];
    storage->last.log = no_log;
    storage->last.n_builds = 0;
    if (s->for_onlooker)
        storage->last.n_consequences = 0; /* they may quote the values of variables */
    out->last = &storage->last;
}

/* --- the end of a cycle ---------------------------------------------------------------------- */

static void on_client_closed(void *ctx, struct bus_stream *, const struct err *err) {
    struct sync_client *k = ctx;
    (void) err;
    timer_stop(&k->timeout);
    list_del(&k->link);
    mem_free(k);
}

/* Detaches K at once, since its stream closes later. */
static struct bus_stream *detach_sync_client(struct sync_client *k) {
    static const struct bus_stream_ops nobody = {0};
    struct bus_stream *stream = k->stream;
    bus_stream_accept(stream, &nobody, NULL);
    on_client_closed(k, NULL, NULL);
    return stream;
}

static void on_client_timeout(void *ctx) {
    bus_fail(detach_sync_client(ctx), -ETIME,
             "timed out; the source continues, as `orlop source ls` shows");
}

/* While a deployment backs off, polls keep their interval, so that a new commit is not delayed. */
static int64_t next_cycle_ms(const struct watch *w, const Orlop__StoredSource *m) {
    /* The jitter spreads the polls of sources that a new leader has started together. */
    const int64_t jitter_ms =
        (int64_t) (os_random_nonblocking() % (uint64_t) (interval_ms(m) / 10));
    const int64_t poll_ms =
        w->ended_ms + source_poll_delay_ms(interval_ms(m), w->poll_failures) - jitter_ms;
    return w->retry_ms ? MIN(poll_ms, w->retry_ms) : poll_ms;
}

static void forget_deploy_failures(struct watch *w) {
    w->failing_ms = w->retry_ms = 0;
    w->deploy_failures = 0;
    w->awaits_image = false;
}

static void end_poll_cycle(struct watch *w, bool attempted) {
    const Orlop__StoredSource *m = sources_find(&w->sched->state, w->app);
    Orlop__SourceInfo info;
    struct source_info_storage storage;
    w->phase = IDLE;
    w->is_recheck = false;
    w->ended_ms = clock_mono_ms();
    schedule_due_jobs(w->sched, 0);
    if (!m || m->changed_idx != w->changed_idx) return; /* sync_watches fails W's clients */
    w->due_ms = next_cycle_ms(w, m);
    if (list_empty(&w->clients)) return;
    poller_describe(w->sched, m, &storage, &info);
    list_each_safe (it, &w->clients) {
        struct sync_client *k = list_entry(it, struct sync_client, link);
        k->saw_run |= attempted;
        info.attempted = k->saw_run && m->n_runs;
        if (m->n_runs) info.last = info.attempted ? m->runs[0] : &storage.last;
        k->parked = w->awaits_image && !k->reports_waiting && (k->served || k->parked);
        if (k->served && !k->parked) bus_respond_pb(detach_sync_client(k), &info.base);
    }
}

static void fail_poll_cycle(struct watch *w, const char *text) {
    if (!str_eq(w->error, text) && !w->awaits_image)
        log_warn("source.failed", "app=%s error=\"%s\"", w->app, text);
    snprintf(w->error, sizeof w->error, "%s", text);
    str_make_printable(w->error, "");
    end_poll_cycle(w, false);
}

static bool revision_runs_image(const struct spec *p, const char *digest) {
    for (size_t i = 0; p && i < p->app->n_services; i++)
        if (str_eq(p->app->services[i]->image_digest, digest)) return true;
    return false;
}

/* Whether a new image of the last commit was lost with the node that built it. A later revision is
 * a manual change, which another deployment would undo. */
static bool has_lost_build(struct sched *s, const Orlop__StoredSource *m) {
    const struct app *a = state_app(&s->state, m->settings->app);
    if (!a || !source_builds(m->settings) || m->promotion || !m->n_runs ||
        !str_eq(m->runs[0]->result, "deployed") || m->runs[0]->revision != state_revision(a))
        return false;
    for (size_t i = 0; i < a->spec->app->n_services; i++) {
        const Orlop__Service *def = a->spec->app->services[i];
        if (distribute_image_is_lost(s, def) &&
            !revision_runs_image(app_history_at(a, 1), def->image_digest))
            return true;
    }
    return false;
}

/* Another deployment would undo a manual change. */
static bool is_recheck_due(const struct watch *w, const Orlop__StoredSource *m) {
    char detail[ERR_TEXT_MAX];
    return m->n_runs && m->runs[0]->has_stale_image && clock_mono_ms() >= w->recheck_ms &&
           commit_release_of(w->sched, w->app, m->runs[0], detail) != COMMIT_CHANGED;
}

static void queue_deployment_if_needed(struct watch *w) {
    const Orlop__StoredSource *m = sources_find(&w->sched->state, w->app);
    char text[ERR_TEXT_MAX];
    if (*w->wish.approved && !str_eq(w->wish.approved, w->head)) {
        snprintf(text, sizeof text, "the source is at commit %s, not at the approved one", w->head);
        list_each_safe (it, &w->clients) {
            struct sync_client *k = list_entry(it, struct sync_client, link);
            if (k->served) bus_fail(detach_sync_client(k), -ESTALE, "%s", text);
        }
        w->wish = (struct sync_wish){0};
    }
    if (*w->wish.approved) {
        memcpy(w->approved, w->wish.approved, sizeof w->approved);
        w->approved_variables_idx = variables_version(&w->sched->state, w->app);
    }
    if (clock_mono_ms() < w->retry_ms) {
        end_poll_cycle(w, false);
        return;
    }
    const bool is_needed = m && (!str_eq(w->head, m->handled) || w->wish.redeploy ||
                                 *w->wish.approved || has_lost_build(w->sched, m));
    w->is_recheck = m && !is_needed && is_recheck_due(w, m);
    if (is_needed || w->is_recheck) {
        w->phase = QUEUED;
        w->retry_ms = 0;
        schedule_due_jobs(w->sched, 0);
        return;
    }
    *w->error = '\0';
    forget_deploy_failures(w);
    end_poll_cycle(w, false);
}

/* Returns false if the cycle is over; W may then have been freed. */
static bool handle_proposal_result(struct watch *w, int status) {
    if (w->orphaned)
        mem_free(w);
    else if (status < 0)
        fail_poll_cycle(w, "the result cannot be written to the Raft log");
    else
        return true;
    return false;
}

static void on_host_key_logged(void *ctx, int status, uint64_t) {
    if (handle_proposal_result(ctx, status)) queue_deployment_if_needed(ctx);
}

static void on_run_logged(void *ctx, int status, uint64_t) {
    if (handle_proposal_result(ctx, status)) end_poll_cycle(ctx, true);
}

static void propose_source_progress(struct watch *w, const Orlop__SourceResult *result,
                                    sched_cb then) {
    Orlop__SourceProgress e = ORLOP__SOURCE_PROGRESS__INIT;
    e.app = w->app;
    e.changed_idx = w->changed_idx;
    e.known_hosts = result->known_hosts;
    e.run = result->run;
    w->phase = LOGGING;
    const int r = sched_propose_one(w->sched, ORLOP__ENTRY__WHAT_SOURCE_PROGRESS, &e, then, w);
    if (r < 0) then(w, r, 0);
}

/* Chooses between the commit that the poll has found and the promoted one. */
static void choose_head(struct watch *w, const Orlop__StoredSource *m,
                        const Orlop__SourceResult *poll) {
    const bool follows_ref = !m->settings->promote_only;
    w->is_promoted = m->promotion && (!follows_ref || str_eq(poll->commit, m->promotion->replaces));
    const char *head = w->is_promoted ? m->promotion->commit
                       : follows_ref  ? poll->commit
                                      : m->handled;

    if (!str_eq(w->head, head)) forget_deploy_failures(w);
    snprintf(w->polled, sizeof w->polled, "%s", poll->commit);
    snprintf(w->head, sizeof w->head, "%s", head);
    snprintf(w->full_ref, sizeof w->full_ref, "%s", w->is_promoted ? head : poll->full_ref);
}

static void on_polled(void *ctx, Orlop__SourceResult *result) {
    struct watch *w = ctx;
    w->job = NULL;
    w->poll_failures = *result->error ? w->poll_failures + 1 : 0;
    if (*result->error) {
        w->retry_ms = 0; /* the polls back off instead */
        w->awaits_image = false;
        fail_poll_cycle(w, result->error);
        return;
    }
    const Orlop__StoredSource *m = sources_find(&w->sched->state, w->app);
    if (!m || m->changed_idx != w->changed_idx) {
        end_poll_cycle(w, false);
        return;
    }

    w->checked_ms = sched_now_ms(w->sched);
    choose_head(w, m, result);
    if (!w->failing_ms) *w->error = '\0';
    if (*result->known_hosts)
        propose_source_progress(w, result, on_host_key_logged);
    else
        queue_deployment_if_needed(w);
}

static void retry_deployment_later(struct watch *w, const Orlop__StoredSource *m,
                                   const Orlop__SourceResult *result) {
    const unsigned n = ++w->deploy_failures;
    w->awaits_image = result->awaits_image;
    w->retry_ms = clock_mono_ms() + (w->awaits_image ? source_image_delay_ms(interval_ms(m), n)
                                                     : source_deploy_delay_ms(interval_ms(m), n));
    fail_poll_cycle(w, result->error);
}

/* Whether the deployment has failed for a reason that may pass, and not for too long. */
static bool may_retry(const struct watch *w, const Orlop__StoredSource *m,
                      const Orlop__SourceResult *result) {
    const int64_t limit_ms = result->awaits_image ? source_image_wait_ms(m->settings) : RETRY_MS;
    if (!result->run || !result->run->commit) return true;
    return *result->error && clock_mono_ms() - w->failing_ms < limit_ms;
}

/* An approval stays with its commit, so that another obstacle does not need a second one. A changed variable ends it,
* because the commit may ask for other access then. */
static bool is_approved(const struct watch *w, const Orlop__StoredSource *m) {
    const uint64_t variables_idx = variables_version(&w->sched->state, w->app);
    if (str_eq(w->approved, w->head) && w->approved_variables_idx == variables_idx) return true;

    const Orlop__SourceRun *last = m->n_runs ? m->runs[0] : NULL;
    return last && last->approved && source_run_is_rejected(last) &&
           str_eq(last->commit->id, w->head) && last->variables_idx == variables_idx;
}

static void on_deployed(void *ctx, Orlop__SourceResult *result) {
    struct watch *w = ctx;
    const Orlop__StoredSource *m = sources_find(&w->sched->state, w->app);
    w->job = NULL;
    if (!m) {
        end_poll_cycle(w, false);
        return;
    }
    if (w->is_recheck && m->n_runs && (*result->error || !result->run || !result->run->commit)) {
        const int64_t age_ms = sched_now_ms(w->sched) - m->runs[0]->time_unix_ms;
        w->recheck_ms = clock_mono_ms() + source_recheck_delay_ms(age_ms);
        end_poll_cycle(w, false);
        return;
    }
    if (!w->failing_ms || result->outage) w->failing_ms = clock_mono_ms();
    if (may_retry(w, m, result)) {
        retry_deployment_later(w, m, result);
        return;
    }
    forget_deploy_failures(w);
    w->recheck_ms = 0;
    /* The worker reports no commit ID if the download exceeded the size limit. */
    if (!*result->run->commit->id) result->run->commit->id = w->head;
    memmove(w->head, result->run->commit->id, strnlen(result->run->commit->id, ID_MAX - 1) + 1);
    w->head[ID_MAX - 1] = *w->error = '\0';

    /* Once the commit is written, a later deployment of it may meet another app. */
    result->run->approved = is_approved(w, m);
    *w->approved = '\0';
    log_info("source.run", "app=%s commit=%s result=%s", w->app, w->head, result->run->result);
    propose_source_progress(w, result, on_run_logged);
}

/* --- starting jobs --------------------------------------------------------------------------- */

static void start_job(struct watch *w, enum phase phase) {
    struct err err = {0};
    const Orlop__StoredSource *m = sources_find(&w->sched->state, w->app);
    const struct source_job_options o = {
        .source = m,
        .full_ref = phase == DEPLOYING ? w->full_ref : NULL,
        .head = w->head,
        .approved = is_approved(w, m) ? w->head : "",
        .promotion = phase == DEPLOYING && w->is_promoted ? m->promotion : NULL,
        .is_recheck = phase == DEPLOYING && w->is_recheck,
        .done = phase == DEPLOYING ? on_deployed : on_polled,
        .ctx = w};
    w->phase = phase;
    if (source_job_start(w->sched, &o, &w->job, &err) < 0) fail_poll_cycle(w, err.text);
}

/* The first client that needs a cycle at once, or NULL. */
static const struct sync_client *first_active_client(const struct watch *w) {
    list_each_entry (const struct sync_client, k, &w->clients, link)
        if (!k->parked) return k;
    return NULL;
}

/* One cycle serves all waiting clients that have the same options as the first. */
static void start_poll_cycle(struct watch *w) {
    const struct sync_client *first = first_active_client(w);
    if (first) w->retry_ms = 0; /* `source sync` ends the backoff */
    if (first || w->triggered) w->recheck_ms = 0;
    if (!first && !list_empty(&w->clients))
        first = list_entry(w->clients.next, struct sync_client, link);
    w->wish = first ? first->wish : (struct sync_wish){0};
    list_each_entry (struct sync_client, k, &w->clients, link)
        k->served =
            k->wish.redeploy == w->wish.redeploy && str_eq(k->wish.approved, w->wish.approved);
    w->triggered = false;
    w->started_ms = clock_mono_ms();
    start_job(w, POLLING);
}

static int64_t next_poll_ms(const struct watch *w) {
    return w->triggered || first_active_client(w) ? w->started_ms + TRIGGER_PAUSE_MS : w->due_ms;
}

static void drop_watch(struct watch *w, int code, const char *why) {
    source_job_cancel(w->job);
    list_each_safe (it, &w->clients)
        bus_fail(detach_sync_client(list_entry(it, struct sync_client, link)), code, "%s", why);
    w->orphaned = true;
    if (w->phase != LOGGING) mem_free(w);
}

static void drop_all_watches(struct poller *p) {
    void *w;
    for (size_t i = 0; map_next(&p->watches, &i, NULL, &w);)
        drop_watch(w, -EAGAIN, "the leader has changed; retry");
    map_fini(&p->watches);
    p->synced_idx = 0;
    timer_stop(&p->soon);
}

static void sync_watches(struct sched *s) {
    struct poller *p = poller_of(s);
    const Orlop__StoredSource *m;
    const char *app;
    void *value;
    if (p->started_idx != s->started_idx) {
        drop_all_watches(p);
        p->may_deploy = false;
    }
    if (p->synced_idx && p->synced_idx == s->state.applied_idx) return;
    p->synced_idx = s->state.applied_idx;
    p->started_idx = s->started_idx;
    for (size_t i = 0; map_next(&p->watches, &i, &app, &value);) {
        m = sources_find(&s->state, app);
        if (!m || m->changed_idx != ((struct watch *) value)->changed_idx)
            drop_watch(map_del(&p->watches, app), -ECANCELED,
                       "the source was paused, changed or removed meanwhile");
    }
    for (size_t i = 0; (m = map_next_value(&s->state.sources, &i));) {
        app = m->settings->app;
        if (m->paused || map_get(&p->watches, app)) continue;
        struct watch *w = mem_zalloc(sizeof *w + strlen(app) + 1);
        if (!w || map_set(&p->watches, app, w) < 0) sched_die("out of memory");
        *w = (struct watch){.sched = s, .changed_idx = m->changed_idx, .ended_ms = clock_mono_ms()};
        memcpy(w->app, app, strlen(app) + 1);
        list_init(&w->clients);
    }
}

/* The watch that has waited longest in PHASE, so that no source starves. *RET_BUSY counts the watches in phase BUSY. */
static struct watch *longest_waiting_watch(const struct poller *p, enum phase phase,
                                           enum phase busy, size_t *ret_busy) {
    struct watch *first = NULL;
    *ret_busy = 0;
    map_each (struct watch, w, &p->watches) {
        *ret_busy += w->phase == busy;
        if (w->phase != phase) continue;
        if (!first || (phase == IDLE ? next_poll_ms(w) < next_poll_ms(first)
                                     : w->started_ms < first->started_ms))
            first = w;
    }
    return first;
}

static void start_due_jobs(void *ctx) {
    struct sched *s = ctx;
    struct poller *p = poller_of(s);
    struct watch *w;
    size_t busy;
    if (!s->ready) {
        drop_all_watches(p);
        return;
    }
    sync_watches(s);
    const size_t polls_max = MAX(POLLS_MIN, map_len(&p->watches) / SOURCES_PER_POLL);
    while (p->may_deploy && (w = longest_waiting_watch(p, QUEUED, DEPLOYING, &busy)) &&
           busy < DEPLOYMENTS_MAX)
        start_job(w, DEPLOYING);
    while ((w = longest_waiting_watch(p, IDLE, POLLING, &busy)) && busy < polls_max) {
        const int64_t wait_ms = next_poll_ms(w) - clock_mono_ms();
        if (wait_ms > 0) {
            schedule_due_jobs(s, wait_ms);
            return;
        }
        start_poll_cycle(w);
    }
}

/* Builds and pulls need the nodes, which reconnect after an election. */
void poller_tick(struct sched *s, bool may_plan) {
    struct poller *p = poller_of(s);
    p->may_deploy = may_plan;
    if (map_len(&s->state.sources) || map_len(&p->watches)) start_due_jobs(s);
}

void poller_stop(struct sched *s) {
    drop_all_watches(poller_of(s));
}

void poller_trigger(struct sched *s, const char *app) {
    sync_watches(s);
    struct watch *w = map_get(&poller_of(s)->watches, app);
    if (w) w->triggered = true;
    schedule_due_jobs(s, 0);
}

void poller_add_sync_client(struct sched *s, const Orlop__SourceSyncRequest *r,
                            struct bus_stream *stream) {
    static const struct bus_stream_ops ops = {.closed = on_client_closed};
    size_t waiting = 0;
    sync_watches(s);
    struct watch *w = map_get(&poller_of(s)->watches, r->app);
    ensure(w);
    list_each (it, &w->clients) waiting++;
    struct sync_client *k = waiting < SYNCS_MAX ? mem_zalloc(sizeof *k) : NULL;
    if (!k) {
        bus_fail(stream, -EBUSY, "%zu clients are already waiting for this source", waiting);
        return;
    }
    k->stream = stream;
    k->reports_waiting = r->report_waiting;
    k->wish.redeploy = r->redeploy;
    snprintf(k->wish.approved, sizeof k->wish.approved, "%s", r->approve);
    list_add_tail(&w->clients, &k->link);
    bus_stream_accept(stream, &ops, k);
    if (r->timeout_seconds)
        timer_start(&k->timeout, s->loop, (int64_t) r->timeout_seconds * 1000, on_client_timeout,
                    k);
    schedule_due_jobs(s, 0);
}
