// SPDX-License-Identifier: Apache-2.0
#include "scale.h"

#include <errno.h>

#include "proto/base/mem.h"
#include "proto/model/autoscale.h"
#include "scheduler/state/policy.h"
#include "scheduler/state/rules.h"
#include "update.h"

const Orlop__Service *scale_def_if_autoscaled(const struct service *svc) {
    if (!svc->app->spec->scales || svc->oneoff || svc->removed || svc->app->removing) return NULL;
    const struct spec_service *now = spec_find(svc->app->spec, svc->name);
    return now && now->def->autoscale ? now->def : NULL;
}

int scale_may_step(const struct service *svc, uint32_t to, struct err *why) {
    const struct app *a = svc->app;
    if (autoscale_within(scale_def_if_autoscaled(svc), to) != to)
        return err_say(why, -ERANGE, "%u replicas is outside the service's autoscaling range", to);
    if (update_is_under_way(svc)) return err_say(why, -EBUSY, "it is being updated");
    if (svc->n_resting) return err_say(why, -EBUSY, "some replicas have been stopped");
    /* The maximum was within the quota at deployment, but the quota may have been lowered since. */
    return to > rule_replicas(svc) ? state_policy.check_quota(a->state, a, a->spec->app, NULL, why)
                                   : 0;
}

int scale_save_to_snapshot(struct arena *a, const struct service *svc,
                           Orlop__SnapshotService *out) {
    if (!svc->scale.replicas) return 0;
    Orlop__SnapshotScale *m = out->scale = pb_new(a, snapshot_scale);
    if (!m) return -ENOMEM;
    m->replicas = svc->scale.replicas;
    m->step_unix_ms = svc->scale.step_ms;
    if (svc->scale.text) m->text = svc->scale.text;
    return 0;
}

int scale_load_from_snapshot(struct service *svc, const Orlop__SnapshotScale *m) {
    if (!m) return 0;
    svc->scale = (struct scale){.replicas = m->replicas,
                                .step_ms = m->step_unix_ms > 0 ? m->step_unix_ms : 0};
    return *m->text && !(svc->scale.text = mem_strdup(m->text)) ? -ENOMEM : 0;
}
