// SPDX-License-Identifier: Apache-2.0
/* Validates scheduled jobs and autoscaling. */
#include <errno.h>

#include "check.h"
#include "check_service.h"
#include "proto/model/autoscale.h"
#include "proto/model/microvm.h"
#include "proto/model/schedule.h"

/* Names a setting that rules out concurrent runs or keeps a run from ending, or returns NULL. */
static const char *find_setting_invalid_for_job(const Orlop__Service *s) {
    if (s->n_ports) return "`ports`";
    if (*s->container_name) return "`container_name`";
    if (s->mode == ORLOP__SERVICE__MODE__GLOBAL || s->mode == ORLOP__SERVICE__MODE__GLOBAL_JOB)
        return "a global mode";
    if (s->replicas || s->autoscale || s->oneoff) return "replicas";
    for (size_t i = 0; i < s->n_networks; i++)
        if (*s->networks[i]->ipv4_address) return "`ipv4_address`";
    for (size_t i = 0; i < s->n_networks; i++)
        if (*s->networks[i]->ipv6_address) return "`ipv6_address`";
    bool again = s->restart && s->restart->condition > ORLOP__RESTART_POLICY__CONDITION__NO &&
                 s->restart->condition != ORLOP__RESTART_POLICY__CONDITION__ON_FAILURE;
    return again ? "a restart policy other than on-failure" : NULL;
}

static int check_schedule(const struct check_refs *refs, const Orlop__Service *s, struct err *err) {
    const Orlop__Schedule *def = s->schedule;
    struct schedule when;
    int r = schedule_parse(def->text, def->zone, &when, err);
    if (r < 0) return r;
    const char *unfit = find_setting_invalid_for_job(s);
    if (unfit) return err_say(err, -EINVAL, "a scheduled job cannot have %s", unfit);
    if ((unsigned) def->overlap > ORLOP__SCHEDULE__OVERLAP__REPLACE || !def->keep ||
        def->keep > SCHEDULE_KEEP_MAX || def->deadline_ms > CHECK_TIME_MAX_MS ||
        def->timeout_ms > CHECK_TIME_MAX_MS)
        return err_say(
            err, -EINVAL,
            "overlap, keep (at most %d), deadline or timeout (at most one day) is out of range",
            SCHEDULE_KEEP_MAX);
    if (!refs->kept && *refs->app->tenant && when.every_s && when.every_s < SCHEDULE_TENANT_EVERY_S)
        return err_say(err, -EINVAL, "tenant %s must not run a job more often than once a minute",
                       refs->app->tenant);
    return 0;
}

static int check_autoscale_targets(const Orlop__Service *s, struct err *err) {
    const Orlop__Autoscale *a = s->autoscale;
    const Orlop__Resources *r = s->resources;
    double above = 1 + AUTOSCALE_TOLERANCE;
    if (!a->cpu_percent && !a->memory_percent && !a->memory_bytes && !a->requests)
        return err_say(err, -EINVAL, "x-orlop.scale needs a target: cpu, memory or requests");
    if (a->memory_percent && !autoscale_whole_memory_bytes(r))
        return err_say(err, -EINVAL,
                       "x-orlop.scale.memory as a percentage needs a memory reservation or limit; "
                       "set one, or give a size");
    bool cpu =
        r && r->cpu_limit_millis && autoscale_cpu_millis(s) * above >= (double) r->cpu_limit_millis;
    if (cpu || (r && r->memory_limit_bytes &&
                autoscale_memory_bytes(s) * above >= (double) r->memory_limit_bytes))
        return err_say(err, -EINVAL,
                       "x-orlop.scale.%s: the limit must be more than 10%% above the target, or "
                       "the service never scales up",
                       cpu ? "cpu" : "memory");
    if (a->requests && (*s->network_mode || *s->network_of || microvm_wanted(s)))
        return err_say(err, -EINVAL,
                       "x-orlop.scale.requests cannot be used with network_mode or in a micro-VM");
    return 0;
}

static int check_autoscale(const Orlop__Service *s, struct err *err) {
    const Orlop__Autoscale *a = s->autoscale;
    if (!a->min || a->min > a->max)
        return err_say(err, -EINVAL, "x-orlop.scale: min is %u; it must be between 1 and max (%u)",
                       a->min, a->max);
    if (s->mode != ORLOP__SERVICE__MODE__REPLICATED || s->oneoff)
        return err_say(err, -EINVAL, "x-orlop.scale requires the mode `replicated`");
    if (s->replicas != a->max) return check_manual_scaling_allowed(s, err);
    if (a->cpu_percent > AUTOSCALE_PERCENT_MAX || a->memory_percent > AUTOSCALE_PERCENT_MAX ||
        a->up_after_ms > CHECK_TIME_MAX_MS || a->down_after_ms > CHECK_TIME_MAX_MS)
        return err_say(err, -EINVAL,
                       "x-orlop.scale: targets are limited to %d%%, and delays to one day",
                       AUTOSCALE_PERCENT_MAX);
    return check_autoscale_targets(s, err);
}

static int check_depends_on_targets(const struct check_refs *refs, const Orlop__Service *s,
                                    struct err *err) {
    for (size_t i = 0; i < s->n_depends_on; i++) {
        const Orlop__Dependency *d = s->depends_on[i];
        const Orlop__Service *of = map_get(&refs->services, d->service);
        if (of && of->schedule)
            return err_say(err, -EINVAL, "cannot depend on %s, which is a scheduled job", of->name);
        if (of && of->autoscale && d->condition == ORLOP__DEPENDENCY__CONDITION__COMPLETED)
            return err_say(err, -EINVAL, "cannot wait for %s to complete: it is autoscaled",
                           of->name);
    }
    return 0;
}

int check__schedule_and_autoscale(const struct check_refs *refs, const Orlop__Service *s,
                                  struct err *err) {
    int r = s->schedule ? check_schedule(refs, s, err) : 0;
    if (!r && s->autoscale) r = check_autoscale(s, err);
    return r ? r : check_depends_on_targets(refs, s, err);
}

int check_manual_scaling_allowed(const Orlop__Service *s, struct err *err) {
    if (s->schedule)
        return err_say(err, -EINVAL,
                       "%s is a scheduled job and has no replicas: `orlop job run %s` runs it now",
                       s->name, s->name);
    if (!s->autoscale) return 0;
    return err_say(err, -EINVAL,
                   "%s is autoscaled from %u to %u replicas: change min and max of x-orlop.scale",
                   s->name, s->autoscale->min, s->autoscale->max);
}
