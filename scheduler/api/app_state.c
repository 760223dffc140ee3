// SPDX-License-Identifier: Apache-2.0
#include "app_state.h"

#include "blocker.h"
#include "proto/base/str.h"
#include "scheduler/state/release/release.h"
#include "scheduler/state/release/update.h"
#include "scheduler/state/rules.h"

static bool is_degraded(struct blockers *b, const struct service *svc,
                        const Orlop__ServiceStatus *st) {
    return st->failed || update_has_failed(svc) || *blocker_of_service(b, svc, st);
}

static const char *app_state_from_services(struct blockers *b, const struct app *a) {
    bool settled = true, rests = false, works = false, empty = true;
    map_each (const struct service, svc, &a->services) {
        empty &= svc->oneoff ? svc->removed || rule_oneoff_over(svc) : !rule_replicas(svc);
        if (svc->oneoff) continue;
        const Orlop__ServiceStatus *st = describe_service(b->d, svc, false);
        if (!st) return "unknown";
        if (is_degraded(b, svc, st)) return "degraded";
        settled &= st->settled;
        rests |= svc->n_resting || svc->job.stopped;
        works |= st->running || (!str_empty(st->schedule) && !svc->job.stopped);
    }
    if (!settled || (works && release_check_no_candidate(a, NULL) < 0)) return "deploying";
    return (rests || empty) && !works ? "stopped" : "running";
}

const char *describe_app_state(struct describe *d, const struct app *a) {
    struct blockers b = {.d = d};
    const char *state = a->removing ? "removing" : app_state_from_services(&b, a);
    blockers_fini(&b);
    return state;
}
