// SPDX-License-Identifier: Apache-2.0
/* Tells the client of LOGS which lines are missing, and why. The nodes report rotation and expiry; the state shows the
 * rest. Lines from the past are only missed by a request with `history`. */
#include <stdarg.h>
#include <stdio.h>
#include <time.h>

#include "logs_internal.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/base/timestamp.h"
#include "proto/model/logging.h"
#include "scheduler/state/apps/job_state.h"
#include "scheduler/state/rules.h"

enum {
    NOTE_MAX = 2 * ERR_TEXT_MAX,
    SUMMARIES_MAX = 5,
    RUNS_EXAMINED = 256,
    NS_PER_MS = 1000000,
};

/* Rounds up to a second. */
static const char *time_text(int64_t unix_ms, char buf[static TIMESTAMP_MAX]) {
    return timestamp_utc(unix_ms / 1000 + 1, TIMESTAMP_RFC3339, buf);
}

void logs__add_note(struct logs *l, const char *fmt, ...) {
    struct log_gaps *g = &l->gaps;
    char text[NOTE_MAX];
    va_list args;
    va_start(args, fmt);
    (void) vsnprintf(text, sizeof text, fmt, args);
    va_end(args);
    for (size_t i = 0; i < g->n_notes; i++)
        if (str_eq(g->notes[i], text)) return;

    char *note = g->n_notes < LOG_NOTES_MAX ? mem_strdup(text) : NULL;
    if (note)
        g->notes[g->n_notes++] = note;
    else
        g->n_omitted++;
}

void logs__clear_gaps(struct logs *l) {
    for (size_t i = 0; i < l->gaps.n_notes; i++) mem_free(l->gaps.notes[i]);
    l->gaps = (struct log_gaps){0};
}

void logs__record_gaps(struct logs *l, const Orlop__LogBatch *from_node) {
    struct log_gaps *g = &l->gaps;
    int64_t *deleted_ns = from_node->rotated ? &g->rotated_ns : &g->expired_ns;
    if (from_node->expired_unix_ns > *deleted_ns) *deleted_ns = from_node->expired_unix_ns;
    if (from_node->skipped_unix_ns > g->skipped_ns) g->skipped_ns = from_node->skipped_unix_ns;
}

/* ---- gaps that the state shows ---- */

static bool wants_lines_before(const struct logs *l, int64_t unix_ms) {
    return l->req->history && l->req->tail != 0 && l->req->since_unix_ns / NS_PER_MS < unix_ms;
}

static int64_t longest_retention_ms(const struct app *a) {
    int64_t longest = (int64_t) LOGGING_RETENTION_DAYS * LOGGING_DAY_MS;
    for (size_t i = 0; i < a->spec->app->n_services; i++) {
        const Orlop__Logging *logging = a->spec->app->services[i]->logging;
        if (logging && (int64_t) logging->retention_ms > longest)
            longest = (int64_t) logging->retention_ms;
    }
    return longest;
}

/* Without --since, a removal is no longer reported once the logs would have expired anyway. */
static bool misses_removal(const struct logs *l, const struct app *a, int64_t removed_ms) {
    return removed_ms > 0 && wants_lines_before(l, removed_ms) &&
           (l->req->since_unix_ns || removed_ms > clock_unix_ms() - longest_retention_ms(a));
}

static void note_removed_nodes(struct logs *l, const struct app *a) {
    const struct lost_logs *lost = &a->lost_logs;
    char when[TIMESTAMP_MAX];
    if (!lost->node || !misses_removal(l, a, lost->removed_ms)) return;
    logs__add_note(l, "some logs from before %s are missing: node %s was removed with its logs%s",
                   time_text(lost->removed_ms, when), lost->node,
                   misses_removal(l, a, lost->previous_ms) ? ", as were other nodes before it"
                                                           : "");
}

/* Returns a time before which the newest deleted run of JOB began: the creation of the run after it. 0: it has all. */
static int64_t runs_deleted_before_ms(const struct service *job) {
    int64_t created_ms[RUNS_EXAMINED] = {0}; /* from the newest run backwards */
    const int64_t now_ms = clock_unix_ms();
    map_each (const struct service, svc, &job->app->services) {
        const Orlop__OneOff *run = svc->removed ? NULL : jobs_run_of(svc);
        if (!run || !str_eq(run->service, job->name) || job->job.runs - run->run >= RUNS_EXAMINED)
            continue;
        created_ms[job->job.runs - run->run] =
            list_empty(&svc->tasks)
                ? now_ms
                : list_entry(svc->tasks.next, struct task, service_link)->created_ms;
    }

    size_t kept = 0;
    while (kept < RUNS_EXAMINED && created_ms[kept]) kept++;
    if (kept == job->job.runs) return 0;
    return kept ? created_ms[kept - 1] : now_ms;
}

static void note_deleted_runs(struct logs *l, const struct service *svc) {
    const Orlop__Schedule *schedule = l->req->history ? jobs_schedule(svc, NULL) : NULL;
    const int64_t before_ms = schedule ? runs_deleted_before_ms(svc) : 0;
    char when[TIMESTAMP_MAX];
    if (!before_ms || !wants_lines_before(l, before_ms)) return;
    logs__add_note(l,
                   "some runs of job %s of app %s from before %s were deleted with their logs; "
                   "raise its schedule's `keep` (now %u) to keep more",
                   svc->name, tenant_bare(svc->app->name), time_text(before_ms, when),
                   schedule->keep);
}

static void note_driver_none(struct logs *l, const struct service *svc) {
    const struct spec_service *wanted = rule_wanted(svc);
    const Orlop__Logging *logging = wanted ? wanted->def->logging : NULL;
    if (!logging || !str_eq(logging->driver, "none")) return;
    logs__add_note(l, "service %s of app %s has no logs: its logging driver is `none`",
                   jobs_service_name(svc), tenant_bare(svc->app->name));
}

static void find_gaps_of_service(struct logs *l, const struct service *svc) {
    note_driver_none(l, svc);
    note_deleted_runs(l, svc);
}

static void find_gaps_of_app(struct logs *l, const struct app *a) {
    void *svc;
    note_removed_nodes(l, a);
    for (size_t i = 0; map_next(&a->services, &i, NULL, &svc);)
        if (!((struct service *) svc)->oneoff) find_gaps_of_service(l, svc);
}

void logs__find_gaps(struct logs *l) {
    const struct state *s = &l->sched->state;
    const Orlop__LogsRequest *q = l->req;
    void *app;
    for (size_t i = 0; !q->n_services && map_next(&s->apps, &i, NULL, &app);)
        if (logs__selects_app(l, app)) find_gaps_of_app(l, app);

    for (size_t i = 0; i < q->n_services; i++) {
        const struct service *svc = state_service(s, q->app, q->services[i]);
        const struct task *t = svc ? NULL : names_find_task(s, q->app, q->services[i]);
        if (t) svc = t->service;
        if (!svc) continue;
        if (!svc->oneoff) note_removed_nodes(l, svc->app);
        find_gaps_of_service(l, svc);
    }
}

/* ---- the report ---- */

/* Returns the number of TEXTS. Expiry is only reported for a search, a time range or a revision. */
static size_t summarize(const struct logs *l, char texts[static SUMMARIES_MAX][NOTE_MAX]) {
    const Orlop__LogsRequest *q = l->req;
    const struct log_gaps *g = &l->gaps;
    const bool is_selective = *q->grep || q->since_unix_ns || q->until_unix_ns || q->revision;
    char when[TIMESTAMP_MAX];
    size_t n = 0;
    if (g->n_omitted)
        snprintf(texts[n++], NOTE_MAX,
                 "logs are missing for %zu more reasons; select an app or a service to see them",
                 g->n_omitted);
    if (g->rotated_ns)
        snprintf(
            texts[n++], NOTE_MAX,
            "some logs from before %s were deleted by rotation; raise `max-size` or `max-file` in "
            "logging.options to keep more",
            time_text(g->rotated_ns / NS_PER_MS, when));
    if (g->expired_ns && q->history && is_selective)
        snprintf(texts[n++], NOTE_MAX, "some logs from before %s have expired",
                 time_text(g->expired_ns / NS_PER_MS, when));
    if (g->skipped_ns)
        snprintf(texts[n++], NOTE_MAX,
                 "too many containers match, so some logs from before %s were skipped; select a "
                 "service, a revision or a shorter period",
                 time_text(g->skipped_ns / NS_PER_MS, when));
    if (g->n_nodes)
        snprintf(texts[n++], NOTE_MAX,
                 "logs of replaced containers may be missing: node %s%s disconnected", g->node,
                 g->n_nodes > 1 ? " and others are" : " is");
    return n;
}

int logs__report_gaps(struct logs *l) {
    char summaries[SUMMARIES_MAX][NOTE_MAX];
    const char *notes[LOG_NOTES_MAX + SUMMARIES_MAX];
    Orlop__LogBatch m = ORLOP__LOG_BATCH__INIT;
    m.notes = notes;
    for (size_t i = 0; i < l->gaps.n_notes; i++) notes[m.n_notes++] = l->gaps.notes[i];
    for (size_t i = 0, n = summarize(l, summaries); i < n; i++) notes[m.n_notes++] = summaries[i];

    const int r = m.n_notes ? bus_send_pb(l->client, &m.base) : 0;
    if (r == 0) logs__clear_gaps(l);
    return r;
}
