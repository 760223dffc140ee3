// SPDX-License-Identifier: Apache-2.0
#include "status_tracker.h"

#include <stdio.h>

#include "proto/base/str.h"
#include "state/sources.h"

static bool is_final(enum commit_status status) {
    return status != STATUS_NONE && status != STATUS_PENDING;
}

static struct tracked_commit *find_commit(struct status_tracker *t, const char *id) {
    for (size_t i = 0; i < t->n; i++)
        if (str_eq(t->commits[i].id, id)) return &t->commits[i];
    return NULL;
}

static void forget_commit(struct status_tracker *t, size_t index) {
    t->n--;
    memmove(&t->commits[index], &t->commits[index + 1], (t->n - index) * sizeof *t->commits);
}

/* A commit that is deployed again loses its final status. */
static void track_commit(struct status_tracker *t, const char *id, bool inherited) {
    struct tracked_commit *c = find_commit(t, id);
    if (!c) {
        if (t->n == STATUS_TRACKED_MAX) forget_commit(t, 0);
        c = &t->commits[t->n++];
        *c = (struct tracked_commit){0};
        snprintf(c->id, sizeof c->id, "%s", id);
    }
    c->wanted = STATUS_NONE;
    c->inherited = inherited;
}

static void track_new_runs(struct status_tracker *t, const Orlop__StoredSource *m) {
    if (!t->started && m->n_runs) track_commit(t, m->runs[0]->commit->id, true);
    for (size_t i = m->n_runs; t->started && i-- > 0;)
        if (m->runs[i]->time_unix_ms > t->seen_run_ms)
            track_commit(t, m->runs[i]->commit->id, false);
    t->seen_run_ms = m->n_runs ? m->runs[0]->time_unix_ms : 0;
    t->started = true;
}

static const Orlop__SourceRun *newest_run_of(const Orlop__StoredSource *m, const char *id) {
    for (size_t i = 0; i < m->n_runs; i++)
        if (str_eq(m->runs[i]->commit->id, id)) return m->runs[i];
    return NULL;
}

static enum commit_status status_of_commit(const struct tracked_commit *c,
                                           const struct status_facts *facts) {
    if (facts->deploying && str_eq(facts->deploying, c->id)) return STATUS_PENDING;

    const Orlop__SourceRun *run = newest_run_of(facts->source, c->id);
    if (!run) return STATUS_CANCELED;
    if (source_run_is_rejected(run)) return STATUS_REJECTED;

    const enum commit_release release = facts->release_of(facts->ctx, run);
    if (release == COMMIT_SERVES) return STATUS_SUCCESS;
    if (release == COMMIT_FAILED) return STATUS_FAILED;

    /* A later outage or manual change must not replace the success that an earlier leader has reported. */
    if (c->inherited) return STATUS_NONE;
    const bool is_replaced = release == COMMIT_OLD_IMAGE && run != facts->source->runs[0];
    return release == COMMIT_CHANGED || is_replaced ? STATUS_CANCELED : STATUS_PENDING;
}

/* Steps: track the commits of new runs and deployments; decide their statuses; forget those that are finished. */
void status_tracker_update(struct status_tracker *t, const struct status_facts *facts) {
    track_new_runs(t, facts->source);
    if (facts->deploying) track_commit(t, facts->deploying, false);

    for (size_t i = 0; i < t->n; i++) {
        struct tracked_commit *c = &t->commits[i];
        if (!is_final(c->wanted)) c->wanted = status_of_commit(c, facts);
    }

    for (size_t i = t->n; i-- > 0;) {
        const struct tracked_commit *c = &t->commits[i];
        const bool is_reported = is_final(c->wanted) && c->wanted == c->reported;
        const bool is_obsolete = c->wanted == STATUS_NONE && i + 1 < t->n;
        if (is_reported || is_obsolete) forget_commit(t, i);
    }
}

bool status_tracker_next(const struct status_tracker *t, struct status_report *ret) {
    for (size_t i = 0; i < t->n; i++) {
        const struct tracked_commit *c = &t->commits[i];
        if (c->wanted == STATUS_NONE || c->wanted == c->reported) continue;
        memcpy(ret->commit, c->id, sizeof ret->commit);
        ret->status = c->wanted;
        return true;
    }
    return false;
}

void status_tracker_mark_done(struct status_tracker *t, const struct status_report *report) {
    struct tracked_commit *c = find_commit(t, report->commit);
    if (c) c->reported = report->status;
}

void status_tracker_report_again(struct status_tracker *t) {
    for (size_t i = 0; i < t->n; i++) t->commits[i].reported = STATUS_NONE;
    t->started = false;
}
