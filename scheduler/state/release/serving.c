// SPDX-License-Identifier: Apache-2.0
#include "serving.h"

#include "app_history.h"
#include "proto/model/revision.h"
#include "source.pb-c.h"

static const struct spec *serving_revision(const struct app *a) {
    const struct spec *before_rollout = app_history_before_rollout(a);
    if (before_rollout) return before_rollout;

    const struct spec *newest = app_history_at(a, 0);
    const bool is_unproven = app_history_is_candidate(a, newest) || app_history_is_rejected(a) ||
                             app_history_has_failed(a, newest);
    return is_unproven ? NULL : newest;
}

/* The revision that a source has written, and that P repeats. NULL: none is retained. */
static const struct spec *find_commit_revision(const struct app *a, const struct spec *p) {
    const struct spec *older;
    for (size_t i = 0; !p->commit && (older = app_history_at(a, i)); i++) {
        if (older->revision >= p->revision) continue;
        const bool is_target = older->revision == p->rollback_to;
        const bool leads_on = older->commit || older->rollback_to;
        if (is_target ||
            (!p->rollback_to && leads_on && !revisions_differ(p->app, older->app, NULL, 0)))
            p = older;
    }
    return p->commit ? p : NULL;
}

const Orlop__Commit *serving_commit_of(const struct app *a, const struct spec *p) {
    if (!(p = find_commit_revision(a, p))) return NULL;

    /* A commit that changes nothing writes no revision, so only the source's runs name it. */
    const Orlop__StoredSource *m = map_get(&a->state->sources, a->name);
    for (size_t i = 0; m && i < m->n_runs; i++)
        if (m->runs[i]->revision == p->revision) return m->runs[i]->commit;
    return p->commit;
}

struct serving serving_of(const struct app *a) {
    const struct spec *p = a && !a->removing ? serving_revision(a) : NULL;
    return (struct serving){.revision = p, .commit = p ? serving_commit_of(a, p) : NULL};
}
