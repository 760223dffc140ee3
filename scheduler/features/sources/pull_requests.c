// SPDX-License-Identifier: Apache-2.0
/* A tracker lists, proposes what the plan says, and waits until that is applied. The steps never overlap, so each listing
 * knows all previews that exist when it ends. */
#include "pull_requests.h"

#include <errno.h>
#include <inttypes.h>

#include "proto/base/clock.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/ipc/fetch_job_protocol.h"
#include "proto/model/preview.h"
#include "proto/platform/os.h"
#include "proto/validate/source_status.h"
#include "pull_request_plan.h"
#include "retry_policy.h"
#include "scheduler/core/fetch_job.h"
#include "scheduler/state/apply/apply.h"
#include "scheduler/state/previews.h"
#include "scheduler/state/rows.h"
#include "sources_data.h"
#include "state/preview_sources.h"
#include "state/sources.h"

enum { LISTINGS_MAX = 4, ARENA_BYTES = 16 * FETCH_JOB_BYTES_MAX };

/* The state takes PREVIEW_OPEN and PREVIEW_CLOSE as a client's writes, which have an ID and increasing numbers. */
struct writer {
    uint8_t client[16];
    uint64_t number;
};

enum phase { IDLE, LISTING, PROPOSING };

/* Times are monotonic. */
struct tracker {
    struct sched *sched;
    uint64_t changed_idx; /* of the source */
    enum phase phase;
    bool orphaned; /* only the callback of a proposal still refers to it */
    struct fetch_job *job;
    bool triggered;
    int64_t due_ms;
    unsigned failures;              /* consecutive ones */
    Orlop__PullRequestResult *list; /* a row (rows.h); NULL unless the last listing has succeeded */
    uint64_t planned_idx;           /* the log index at which LIST was last compared; 0: never */
    struct writer writer;
    struct err error;
    char app[];
};

static struct pull_requests *pull_requests_of(const struct sched *s) {
    return &sources_data_of(s)->pull_requests;
}

static void set_error(struct tracker *t, const struct err *error) {
    if (*error->text && !str_eq(error->text, t->error.text))
        log_warn("source.pull_requests", "app=%s error=\"%s\"", t->app, error->text);
    t->error = *error;
}

/* NULL: the source was changed or paused, or previews no longer follow it. */
static const Orlop__StoredSource *source_of(const struct tracker *t) {
    const struct state *s = &t->sched->state;
    const Orlop__StoredSource *m = sources_find(s, t->app);
    const bool is_current = m && m->changed_idx == t->changed_idx;
    return is_current && preview_sources_are_wanted(s, t->app) ? m : NULL;
}

/* NULL: out of memory. */
static const Orlop__Preview **previews_of(const struct tracker *t, struct arena *a, size_t *ret_n) {
    size_t n;
    const Orlop__Preview **all = rows_list(a, &t->sched->state.previews, &n);
    *ret_n = 0;
    for (size_t i = 0; all && i < n; i++)
        if (str_eq(all[i]->original, t->app)) all[(*ret_n)++] = all[i];
    return all;
}

/* --- opening and closing previews ------------------------------------------------------------ */

static void on_applied(void *ctx, int status, uint64_t idx) {
    struct tracker *t = ctx;
    if (t->orphaned) {
        mem_free(t);
        return;
    }
    t->phase = IDLE;
    t->planned_idx = status < 0 ? 0 : idx;

    /* A rejected entry would be rejected again, so it waits for the next listing. */
    const struct client *last = state_client(&t->sched->state, t->writer.client);
    if (status < 0 || !last || !last->error) return;
    struct err error = {0};
    (void) err_say(&error, last->error, "cannot change the previews: %.200s", last->error_text);
    set_error(t, &error);
    row_free(steal_ptr(&t->list));
}

static void set_request_id(struct writer *w, Orlop__PreviewRequest *r, Orlop__RequestId *id) {
    orlop__request_id__init(id);
    id->client = (ProtobufCBinaryData){sizeof w->client, w->client};
    id->number = ++w->number;
    r->request = id;
}

struct batch {
    Orlop__Entry **entries;
    size_t n;
    struct writer *writer;
    struct arena *arena;
};

static int add_entry(struct batch *b, Orlop__Entry__WhatCase what, Orlop__PreviewRequest *r) {
    Orlop__Entry *e = arena_alloc(b->arena, sizeof *e);
    Orlop__RequestId *id = arena_alloc(b->arena, sizeof *id);
    if (!e || !id) return -ENOMEM;
    set_request_id(b->writer, r, id);
    orlop__entry__init(e);
    e->what_case = what;
    e->preview_open = r; /* the same member of the oneof as preview_close */
    b->entries[b->n++] = e;
    return 0;
}

/* Leaves out the previews that the state would reject, and puts the reason into PLAN. */
static int fill_batch(const struct state *s, struct pull_request_plan *plan, struct batch *b) {
    b->entries = arena_alloc(b->arena, (plan->n_close + plan->n_open + 1) * sizeof *b->entries);
    int r = b->entries ? 0 : -ENOMEM;
    for (size_t i = 0; !r && i < plan->n_close; i++)
        r = add_entry(b, ORLOP__ENTRY__WHAT_PREVIEW_CLOSE, &plan->close[i]);

    for (size_t i = 0; !r && i < plan->n_open; i++) {
        Orlop__PreviewRequest *open = &plan->open[i];
        struct err why = {0};
        if (apply_admits(s, ORLOP__ENTRY__WHAT_PREVIEW_OPEN, &open->base, &why) == 0)
            r = add_entry(b, ORLOP__ENTRY__WHAT_PREVIEW_OPEN, open);
        else
            (void) err_say(&plan->blocked, -EPERM,
                           "pull request %" PRIu64 " has no preview: %.180s", open->pull_request,
                           why.text);
    }
    return r;
}

/* Also runs between listings, because a preview that is gone makes room for another. */
static void propose_changes(struct tracker *t) {
    const struct state *s = &t->sched->state;
    if (t->phase != IDLE || !t->list || t->planned_idx == s->applied_idx) return;

    SCOPED_ARENA(a, ARENA_BYTES);
    struct pull_request_facts facts = {.list = t->list,
                                       .max_previews = state_preview_settings(s, t->app)->max};
    struct pull_request_plan plan;
    struct batch batch = {.writer = &t->writer, .arena = &a};
    facts.previews = previews_of(t, &a, &facts.n_previews);
    if (!facts.previews || pull_requests_plan(t->app, &facts, &a, &plan) < 0 ||
        fill_batch(s, &plan, &batch) < 0) {
        set_error(t, &(struct err){.code = -ENOMEM, .text = "out of memory"});
        return;
    }
    set_error(t, &plan.blocked);
    t->planned_idx = s->applied_idx;
    if (!batch.n) return;

    t->phase = PROPOSING;
    const int r = sched_propose(t->sched, batch.entries, batch.n, on_applied, t);
    if (r < 0) on_applied(t, r, 0);
}

/* The setting was turned off, or the table of sources was full when the copy ended. */
static bool is_abandoned(const struct state *s, const Orlop__Preview *p) {
    if (!p->pull_request || str_eq(p->state, PREVIEW_REMOVING)) return false;
    const bool lacks_source = str_eq(p->state, PREVIEW_READY) && !sources_find(s, p->app);
    return lacks_source || !preview_sources_are_wanted(s, p->original);
}

/* If a proposal fails, the next tick repeats it. */
static void close_abandoned_previews(struct sched *s) {
    struct writer w = {0};
    map_each (const Orlop__Preview, p, &s->state.previews) {
        if (!is_abandoned(&s->state, p)) continue;
        if (!w.number && os_random(w.client, sizeof w.client) < 0) return;

        Orlop__PreviewRequest r = ORLOP__PREVIEW_REQUEST__INIT;
        Orlop__RequestId id;
        set_request_id(&w, &r, &id);
        r.app = p->original;
        r.name = p->name;
        if (sched_propose_one(s, ORLOP__ENTRY__WHAT_PREVIEW_CLOSE, &r, NULL, NULL) < 0) return;
    }
}

/* --- listing --------------------------------------------------------------------------------- */

static void fail_listing(struct tracker *t, const Orlop__StoredSource *m, const char *text,
                         int64_t retry_after_s) {
    struct err error = {0};
    (void) err_say(&error, -EIO, "cannot list the pull requests: %.200s", text);
    set_error(t, &error);
    t->due_ms = clock_mono_ms() + source_listing_delay_ms(source_interval_ms(m->settings),
                                                          ++t->failures, retry_after_s);
}

static int keep_list(struct tracker *t, Orlop__PullRequestResult *list, struct err *why) {
    void *row;
    pull_requests_normalize(list);
    for (size_t i = 0; i < list->n_open; i++)
        if (*list->open[i]->title) str_make_printable(str_writable(list->open[i]->title), "");
    const int r = row_new(&list->base, ARENA_BYTES, "list", &row, why);
    if (r == 0) t->list = row;
    return r;
}

static void on_listed(void *ctx, Orlop__FetchJobResult *result) {
    struct tracker *t = ctx;
    const Orlop__StoredSource *m = source_of(t);
    struct err why = {0};
    t->job = NULL;
    t->phase = IDLE;
    if (!m) return;

    if (result->error_code || !result->pull_requests) {
        fail_listing(t, m, result->error, result->retry_after_s);
    } else if (keep_list(t, result->pull_requests, &why) < 0) {
        fail_listing(t, m, why.text, 0);
    } else {
        t->failures = 0;
        t->due_ms = clock_mono_ms() + source_interval_ms(m->settings);
        propose_changes(t);
    }
}

static int start_job(struct tracker *t, const Orlop__StoredSource *m, struct err *err) {
    SCOPED_ARENA(a, ARENA_BYTES);
    Orlop__FetchJob job = ORLOP__FETCH_JOB__INIT;
    Orlop__PullRequestJob q = ORLOP__PULL_REQUEST_JOB__INIT;
    char url[SOURCE_STATUS_URL_MAX];
    size_t n;
    const Orlop__Preview **previews = previews_of(t, &a, &n);
    q.known = arena_alloc(&a, (n + 1) * sizeof *q.known);
    if (!previews || !q.known || !source_api_url(m->settings, url))
        return err_say(err, -ENOMEM, "out of memory");

    for (size_t i = 0; i < n; i++)
        if (previews[i]->pull_request && !str_eq(previews[i]->state, PREVIEW_REMOVING))
            q.known[q.n_known++] = previews[i]->pull_request;
    const Orlop__PreviewSettings *settings = state_preview_settings(&t->sched->state, t->app);
    q.bots = settings && settings->bots;
    q.provider = m->settings->status_provider;
    q.repository_url = url;
    q.token = m->credentials->status_token;
    q.ca = m->credentials->ca;
    job.pull_requests = &q;
    return fetch_job_start(t->sched, &job, on_listed, t, &t->job, err);
}

static void start_listing(struct tracker *t) {
    const Orlop__StoredSource *m = source_of(t);
    struct err err = {0};
    row_free(steal_ptr(&t->list));
    t->planned_idx = 0;
    t->triggered = false;
    if (start_job(t, m, &err) < 0)
        fail_listing(t, m, err.text, 0);
    else
        t->phase = LISTING;
}

static bool is_due(const struct tracker *t) {
    return t->phase == IDLE && (clock_mono_ms() >= t->due_ms || (t->triggered && !t->failures));
}

/* The tracker that has waited longest, so that no app starves. NULL: none is due, or too many are listing. */
static struct tracker *next_to_list(const struct pull_requests *p) {
    struct tracker *first = NULL;
    size_t busy = 0;
    map_each (struct tracker, t, &p->trackers) {
        busy += t->phase == LISTING;
        if (is_due(t) && (!first || t->due_ms < first->due_ms)) first = t;
    }
    return busy < LISTINGS_MAX ? first : NULL;
}

/* --- the trackers ---------------------------------------------------------------------------- */

static void drop_tracker(struct tracker *t) {
    fetch_job_cancel(t->job);
    row_free(t->list);
    t->orphaned = true;
    if (t->phase != PROPOSING) mem_free(t);
}

static void add_tracker(struct sched *s, const Orlop__StoredSource *m) {
    const char *app = m->settings->app;
    struct writer w = {0};
    if (os_random(w.client, sizeof w.client) < 0) return; /* the next tick tries again */

    struct tracker *t = mem_zalloc(sizeof *t + strlen(app) + 1);
    if (!t || map_set(&pull_requests_of(s)->trackers, app, t) < 0) sched_die("out of memory");
    *t = (struct tracker){.sched = s, .changed_idx = m->changed_idx, .writer = w};
    memcpy(t->app, app, strlen(app) + 1);
}

static void sync_trackers(struct sched *s) {
    struct pull_requests *p = pull_requests_of(s);
    const char *app;
    void *value;
    for (size_t i = 0; map_next(&p->trackers, &i, &app, &value);)
        if (!source_of(value)) drop_tracker(map_del(&p->trackers, app));

    for (size_t i = 0; map_next(&s->state.preview_settings, &i, &app, NULL);) {
        const bool is_active = preview_sources_are_wanted(&s->state, app) &&
                               preview_sources_check_original(&s->state, app, NULL) == 0;
        if (is_active && !map_get(&p->trackers, app)) add_tracker(s, sources_find(&s->state, app));
    }
}

void pull_requests_tick(struct sched *s, bool may_plan) {
    struct pull_requests *p = pull_requests_of(s);
    struct tracker *t;
    void *value;
    if (!s->ready || p->started_idx != s->started_idx) pull_requests_stop(s);
    p->started_idx = s->started_idx;
    if (!s->ready) return;

    sync_trackers(s);
    close_abandoned_previews(s);
    if (!may_plan) return; /* a copy needs the node that has the data */
    while ((t = next_to_list(p))) start_listing(t);
    for (size_t i = 0; map_next(&p->trackers, &i, NULL, &value);) propose_changes(value);
}

void pull_requests_stop(struct sched *s) {
    struct pull_requests *p = pull_requests_of(s);
    void *t;
    for (size_t i = 0; map_next(&p->trackers, &i, NULL, &t);) drop_tracker(t);
    map_fini(&p->trackers);
}

void pull_requests_trigger(struct sched *s, const char *app, bool ends_backoff) {
    struct tracker *t = map_get(&pull_requests_of(s)->trackers, app);
    if (!t) return;
    t->triggered = true;
    if (ends_backoff) t->due_ms = 0;
}

int pull_requests_list_errors(const struct sched *s, const char *app, struct arena *a,
                              Orlop__PreviewList *to) {
    to->errors = arena_alloc(a, (map_len(&s->state.preview_settings) + 1) * sizeof *to->errors);
    if (!to->errors) return -ENOMEM;

    map_each (const Orlop__PreviewSettings, settings, &s->state.preview_settings) {
        if (!settings->pull_requests || (*app && !str_eq(app, settings->app))) continue;
        const struct tracker *t = map_get(&pull_requests_of(s)->trackers, settings->app);
        struct err why = {0};
        if (preview_sources_check_original(&s->state, settings->app, &why) == 0 && t)
            why = t->error;
        if (!*why.text) continue;

        Orlop__PullRequestError *e = arena_alloc(a, sizeof *e);
        char *text = arena_strdup(a, why.text);
        if (!e || !text) return -ENOMEM;
        orlop__pull_request_error__init(e);
        e->app = settings->app;
        e->text = text;
        to->errors[to->n_errors++] = e;
    }
    return 0;
}
