// SPDX-License-Identifier: Apache-2.0
/* Services that run by a schedule, and those that scale by themselves. */
#include <errno.h>

#include "autoscale.h"
#include "check.h"
#include "check_service.h"
#include "microvm.h"
#include "schedule.h"

/* What one container alone can have, or that never ends. NULL: nothing. */
static const char *unfit_for_runs(const Orlop__Service *s) {
    if (s->n_ports) return "`ports`";
    if (*s->container_name) return "`container_name`";
    if (s->mode == ORLOP__SERVICE__MODE__GLOBAL || s->mode == ORLOP__SERVICE__MODE__GLOBAL_JOB)
        return "a global mode";
    if (s->replicas || s->autoscale || s->oneoff) return "replicas";
    for (size_t i = 0; i < s->n_networks; i++)
        if (*s->networks[i]->ipv4_address) return "`ipv4_address`";
    bool again = s->restart && s->restart->condition > ORLOP__RESTART_POLICY__CONDITION__NO &&
                 s->restart->condition != ORLOP__RESTART_POLICY__CONDITION__ON_FAILURE;
    return again ? "another restart policy than on-failure" : NULL;
}

static int check_schedule(const struct check_refs *refs, const Orlop__Service *s, struct err *err) {
    const Orlop__Schedule *def = s->schedule;
    struct schedule when;
    int r = schedule_parse(def->text, def->zone, &when, err);
    if (r < 0) return r;
    const char *unfit = unfit_for_runs(s);
    if (unfit)
        return err_say(
            err, -EINVAL,
            "it has a schedule, and each run is one container that ends: it cannot have %s", unfit);
    if ((unsigned) def->overlap > ORLOP__SCHEDULE__OVERLAP__REPLACE || !def->keep ||
        def->keep > SCHEDULE_KEEP_MAX || def->deadline_ms > CHECK_TIME_MAX_MS ||
        def->timeout_ms > CHECK_TIME_MAX_MS)
        return err_say(err, -EINVAL, "overlap, keep, deadline or timeout is out of its range");
    if (!refs->kept && *refs->app->tenant && when.every_s && when.every_s < SCHEDULE_TENANT_EVERY_S)
        return err_say(err, -EINVAL, "tenant %s must not have a job more often than once a minute",
                       refs->app->tenant);
    return 0;
}

static int check_aims(const Orlop__Service *s, struct err *err) {
    const Orlop__Autoscale *a = s->autoscale;
    const Orlop__Resources *r = s->resources;
    double above = 1 + AUTOSCALE_TOLERANCE;
    if (!a->cpu_percent && !a->memory_percent && !a->memory_bytes && !a->requests)
        return err_say(err, -EINVAL,
                       "x-orlop.scale needs a figure to go by: cpu, memory or requests");
    if (a->memory_percent && !autoscale_whole_memory_bytes(r))
        return err_say(err, -EINVAL,
                       "x-orlop.scale.memory is a part of its reservation or limit of memory, and "
                       "it has neither: give it one, or say a size");
    bool cpu =
        r && r->cpu_limit_millis && autoscale_cpu_millis(s) * above >= (double) r->cpu_limit_millis;
    if (cpu || (r && r->memory_limit_bytes &&
                autoscale_memory_bytes(s) * above >= (double) r->memory_limit_bytes))
        return err_say(
            err, -EINVAL,
            "x-orlop.scale.%s: its limit lets no replica take a tenth more than that, so "
            "none would ever be added",
            cpu ? "cpu" : "memory");
    if (a->requests && (*s->network_mode || *s->network_of || microvm_wanted(s)))
        return err_say(
            err, -EINVAL,
            "x-orlop.scale.requests are counted in the network of a container that has its "
            "own: not with network_mode, nor in a micro-VM");
    return 0;
}

static int check_autoscale(const Orlop__Service *s, struct err *err) {
    const Orlop__Autoscale *a = s->autoscale;
    if (!a->min || a->min > a->max)
        return err_say(err, -EINVAL, "x-orlop.scale: min is %u; 1 to max (%u) are possible", a->min,
                       a->max);
    if (s->mode != ORLOP__SERVICE__MODE__REPLICATED || s->oneoff)
        return err_say(err, -EINVAL, "x-orlop.scale is for the mode `replicated`");
    if (s->replicas != a->max) return check_may_scale(s, err);
    if (a->cpu_percent > AUTOSCALE_PERCENT_MAX || a->memory_percent > AUTOSCALE_PERCENT_MAX ||
        a->up_after_ms > CHECK_TIME_MAX_MS || a->down_after_ms > CHECK_TIME_MAX_MS)
        return err_say(err, -EINVAL, "x-orlop.scale: at most %d%%, and a day to wait",
                       AUTOSCALE_PERCENT_MAX);
    return check_aims(s, err);
}

static int check_awaited(const struct check_refs *refs, const Orlop__Service *s, struct err *err) {
    for (size_t i = 0; i < s->n_depends_on; i++) {
        const Orlop__Dependency *d = s->depends_on[i];
        const Orlop__Service *of = map_get(&refs->services, d->service);
        if (of && of->schedule)
            return err_say(err, -EINVAL,
                           "it depends on %s, which runs by a schedule: nothing can wait for that",
                           of->name);
        if (of && of->autoscale && d->condition == ORLOP__DEPENDENCY__CONDITION__COMPLETED)
            return err_say(err, -EINVAL, "it waits for the end of %s, which scales by itself",
                           of->name);
    }
    return 0;
}

int check__periodic(const struct check_refs *refs, const Orlop__Service *s, struct err *err) {
    int r = s->schedule ? check_schedule(refs, s, err) : 0;
    if (!r && s->autoscale) r = check_autoscale(s, err);
    return r ? r : check_awaited(refs, s, err);
}

int check_may_scale(const Orlop__Service *s, struct err *err) {
    if (s->schedule)
        return err_say(err, -EINVAL,
                       "%s runs by a schedule and has no replicas: `orlop job run %s` runs it now",
                       s->name, s->name);
    if (!s->autoscale) return 0;
    return err_say(
        err, -EINVAL,
        "%s scales by itself, from %u to %u replicas: change min and max of x-orlop.scale", s->name,
        s->autoscale->min, s->autoscale->max);
}
