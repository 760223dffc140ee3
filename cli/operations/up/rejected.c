// SPDX-License-Identifier: Apache-2.0
#include "rejected.h"

#include "app_changes.h"
#include "cli/output/render.h"
#include "proto/base/str.h"
#include "proto/model/service_diff.h"

/* Whether revision M rejected DEF. A scheduled job is rejected if any service failed; a service, if it or one of its
 * migrations failed. */
static bool is_rejected_in(const Orlop__RevisionInfo *m, const Orlop__Service *def) {
    for (size_t i = 0; i < m->n_failed; i++) {
        if (def->schedule || str_eq(m->failed[i], def->name)) return true;
        for (size_t k = 0; k < def->n_depends_on; k++)
            if (def->depends_on[k]->condition == ORLOP__DEPENDENCY__CONDITION__COMPLETED &&
                str_eq(m->failed[i], def->depends_on[k]->service))
                return true;
    }
    return false;
}

/* Ignores dependencies, which --no-deps removes, and the contents of secrets, which the scheduler redacts. */
static bool revision_has_same_service(struct client *c, char *app, uint64_t revision,
                                      Orlop__Service def) {
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    char list[SERVICE_DIFF_MAX];
    const Orlop__App *stored = app_changes_try_revision(c, app, revision, &a);
    const Orlop__Service *old = stored ? revisions_find_service(stored, def.name) : NULL;
    if (!old) return false;
    def.depends_on = old->depends_on;
    def.n_depends_on = old->n_depends_on;
    def.never_pull = old->never_pull;
    def.start_needs_lease = old->start_needs_lease; /* the scheduler derives both */
    def.lease_extra_ms = old->lease_extra_ms;
    Orlop__Service *services[] = {&def};
    Orlop__App local = ORLOP__APP__INIT;
    local.services = services;
    local.n_services = 1;
    return !service_diff(stored, &local, def.name, list);
}

/* The oldest revision in which DEF was rejected (if REJECTED) or accepted (otherwise), or 0. */
static uint64_t find_rejected_or_accepted_revision(struct client *c, char *app,
                                                   const Orlop__AppHistory *h,
                                                   const Orlop__Service *def, bool rejected) {
    for (size_t i = h->n_revisions; i-- > 0;) {
        const Orlop__RevisionInfo *m = h->revisions[i];
        if (m->n_superseded) continue; /* neither accepted nor rejected */
        if (is_rejected_in(m, def) == rejected &&
            revision_has_same_service(c, app, m->revision, *def))
            return m->revision;
    }
    return 0;
}

void rejected_warn_if_definition_failed(struct client *c, const Orlop__App *file,
                                        const char *service) {
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    Orlop__AppHistoryRequest q = ORLOP__APP_HISTORY_REQUEST__INIT;
    const Orlop__Service *def = revisions_find_service(file, service);
    Orlop__AppHistory *history;
    q.app = file->name;
    if (!def || client_try(c, ORLOP__HISTORY_METHOD__APP_HISTORY, &q, &a, &history, NULL) < 0)
        return;
    const uint64_t revision = find_rejected_or_accepted_revision(c, file->name, history, def, true);
    if (revision && !find_rejected_or_accepted_revision(c, file->name, history, def, false))
        render_message("orlop: warning: running %s as the Compose file defines it, although that "
                       "release (revision %llu) was rejected",
                       service, (unsigned long long) revision);
}
