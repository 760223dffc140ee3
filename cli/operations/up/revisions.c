// SPDX-License-Identifier: Apache-2.0
#include "revisions.h"

#include "up.h"

uint64_t revisions_find_last_good(const Orlop__AppStatusAnswer *now,
                                  const Orlop__AppSpecAnswer *newest, const struct args *names) {
    uint64_t good = 0;
    for (size_t i = 0; i < now->n_services; i++) {
        const Orlop__ServiceStatus *s = now->services[i];
        bool meant = !names->n || up_is_service_in_args(names, s->service);
        if (s->good_revision && meant && (!good || s->good_revision < good))
            good = s->good_revision;
    }
    for (size_t i = 0; i < newest->n_kept; i++)
        if (newest->kept[i] == good) return good;
    return 0;
}

bool revisions_is_rollback_target(const Orlop__AppSpecAnswer *newest,
                                  const Orlop__AppSpecAnswer *old, const struct args *names) {
    for (size_t i = 0; i < old->n_failed; i++)
        if (!names->n || up_is_service_in_args(names, old->failed[i])) return false;
    return !old->passed_over &&
           revisions_differ(newest->app, old->app, names->operands, (size_t) names->n);
}
