// SPDX-License-Identifier: Apache-2.0
/* The results of revisions, which these versions derive from the services. */
#include "accepted.h"
#include "proto/base/str.h"
#include "proto/model/revision.h"
#include "scheduler/state/release/app_history.h"
#include "versions.h"
#include <errno.h>
#include <stdio.h>

/* DEF is of the revision that A's services were last updated to. */
bool legacy_is_failing(const struct app *a, const struct spec_service *def) {
    const struct service *svc = map_get(&a->services, def->def->name);
    if (!svc || svc->repeats_migration) return false;
    const struct task *t = def->once || def->awaited ? state_newest(svc, 1) : NULL;
    return update_has_failed(svc) ||
           (a->state->rules >= RULES_ACCEPTED && app_history_has_never_worked(svc, def)) ||
           (t && t->status.state == ORLOP__TASK_STATE__FAILED && spec_is_alike(t->def, def));
}

const struct spec *legacy_as_accepted(const struct app *a, const struct spec *p) {
    for (size_t i = a->n_history + 1; p->staged && i-- > 0;) {
        const struct spec *later = app_history_at(a, i);
        if (later->revision <= p->revision) continue;
        if (later->cause == SPEC_ACCEPT) return later;
        if (!later->staged || revisions_differ(p->app, later->app, NULL, 0)) break;
    }
    return p;
}

struct spec *legacy_served_revision(const struct app *a) {
    struct spec *served = NULL;
    map_each (const struct service, svc, &a->services) {
        struct spec *p =
            accepted_has_candidate(svc) && !svc->legacy.withdrawn ? accepted_spec_of(svc) : NULL;
        if (p && (!served || p->revision < served->revision)) served = p;
    }
    for (size_t i = 0; served && i < a->n_history; i++) {
        struct spec *p = a->history[i];
        if (p->revision <= served->revision && !app_history_has_unaccepted(a, p)) return p;
    }
    return served;
}

/* An update or a migration is replaced before it was accepted. */
static bool is_abandoned(const struct service *svc, const struct spec_service *def) {
    const struct spec_service *next = spec_find(svc->app->spec, svc->name);
    if (next && spec_is_alike(next, def)) return false;
    if (!def->def->schedule && svc->legacy.spec) return true;
    return svc->update.phase == ORLOP__UPDATE_PHASE__UPDATE_ROLLING &&
           (svc->app->state->rules >= RULES_ACCEPTED ||
            (def->def->canary && !svc->update.promoted));
}

/* An update can span several revisions with the same definition, as after `scale`. They fail together. */
static void mark_unaccepted(const struct app *a, const struct spec_service *def, bool superseded) {
    for (size_t i = 0; i < a->n_history; i++) {
        struct spec *p = a->history[i];
        const struct spec_service *same = spec_find(p, def->def->name);
        if (!same || !spec_is_alike(same, def)) return;
        struct spec_service *marked = &p->services[same - p->services];
        marked->superseded = superseded && (marked->superseded || !marked->failed);
        marked->failed = true;
    }
}

static void mark_update_failed(const struct app *a, const struct spec_service *def) {
    mark_unaccepted(a, def, false);
}

static void record_result(const struct app *a, struct spec_service *def) {
    const struct service *svc = map_get(&a->services, def->def->name);
    def->failed = svc && (legacy_is_failing(a, def) || is_abandoned(svc, def));
    def->superseded =
        def->failed && a->state->rules >= RULES_ACCEPTED && !legacy_is_failing(a, def);
    if (def->failed && accepted_has_candidate(svc)) mark_unaccepted(a, def, def->superseded);
}

void legacy_record_revert(const struct app *a, const char *service, enum spec_cause cause,
                          const char *reason) {
    a->spec->cause = cause;
    if (cause == SPEC_REVERT)
        snprintf(a->spec->revert_reason, SPEC_REASON_MAX, "%.*s", SPEC_REASON_MAX - 1, reason);
    mark_update_failed(a, spec_find(a->history[0], service));
}

int legacy_record_revision(struct app *a, struct spec *old) {
    if (app_history_push(a, spec_ref(old)) < 0) return -ENOMEM;
    for (size_t i = 0; a->state->rules >= RULES_HISTORY && i < old->app->n_services; i++)
        record_result(a, &old->services[i]);
    return app_history_stamp(a, a->spec);
}
