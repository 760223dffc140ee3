// SPDX-License-Identifier: Apache-2.0
/* Applies autoscaling steps, and carries replica counts over to new revisions. */
#include <errno.h>

#include "apply_internal.h"
#include "proto/base/mem.h"
#include "proto/model/autoscale.h"
#include "scheduler/state/release/scale.h"

int apply__autoscale(struct state *s, const Orlop__EntryAutoscale *e, struct err *why) {
    struct service *svc = state_service(s, e->app, e->service);
    if (!svc || !scale_def_if_autoscaled(svc) || rule_replicas(svc) != e->from)
        return err_say(why, -ESTALE, "service %s has changed meanwhile", e->service);
    int r = scale_may_step(svc, e->to, why);
    if (r < 0) return r;
    char *text = mem_printf("from %u to %u replicas: %s", e->from, e->to, e->reason);
    if (!text) return -ENOMEM;
    mem_free(svc->scale.text);
    svc->scale = (struct scale){.replicas = e->to, .step_ms = s->now_ms, .text = text};
    state__bump(&svc->mod, &svc->mod_before, s->applied_idx);
    state__touch_service(s, svc);
    state__emit(s, CHANGE_AUTOSCALED, svc->app, svc, NULL, text);
    return apply__prune_unwanted(s, svc);
}

static uint32_t replicas_before(const struct service *svc, const struct spec *old) {
    const struct spec_service *was = svc->app->removing ? NULL : spec_find(old, svc->name);
    if (!was) return 0;
    return was->def->autoscale ? autoscale_within(was->def, svc->scale.replicas)
                               : was->def->replicas;
}

/* An autoscaled service keeps its replica count, clamped to the new range. */
void apply__carry_over_replica_counts(struct state *s, struct app *a, const struct spec *old) {
    void *value;
    for (size_t i = 0;
         (old->scales || a->spec->scales) && map_next(&a->services, &i, NULL, &value);) {
        struct service *svc = value;
        const struct spec_service *now = svc->oneoff ? NULL : spec_find(a->spec, svc->name);
        uint32_t before = replicas_before(svc, old);
        bool scales = now && now->def->autoscale;
        uint32_t next = scales ? autoscale_within(now->def, before) : now ? now->def->replicas : 0;
        if (!scales || !before) {
            mem_free(svc->scale.text);
            svc->scale = (struct scale){0};
        }
        if (scales) svc->scale.replicas = next;
        if (!now || next == before) continue;
        state__bump(&svc->mod, &svc->mod_before, s->applied_idx);
        apply__clear_stopped(svc);
    }
}
