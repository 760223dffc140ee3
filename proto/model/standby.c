// SPDX-License-Identifier: Apache-2.0
#include "standby.h"

#include <errno.h>

#include "proto/base/str.h"
#include "shared_ns.h"

static const Orlop__Volume *named_volume(const Orlop__App *app, const Orlop__Mount *m) {
    for (size_t i = 0; m->kind == ORLOP__MOUNT__KIND__VOLUME && i < app->n_volumes; i++)
        if (str_eq(app->volumes[i]->key, m->source)) return app->volumes[i];
    return NULL;
}

/* Compares names, because two keys can name one volume. */
static bool has_volume(const struct standby_group *g, const Orlop__Volume *v) {
    for (size_t i = 0; v && i < g->n_volumes; i++)
        if (str_eq(g->volumes[i]->name, v->name)) return true;
    return false;
}

static bool has_service(const struct standby_group *g, const char *name) {
    for (size_t i = 0; i < g->n_services; i++)
        if (str_eq(g->services[i]->name, name)) return true;
    return false;
}

bool standby_service_uses_group_volume(const struct standby_group *g, const Orlop__App *app,
                                       const Orlop__Service *s) {
    for (size_t i = 0; i < s->n_mounts; i++)
        if (has_volume(g, named_volume(app, s->mounts[i]))) return true;
    return false;
}

static bool add_service(struct standby_group *g, const Orlop__App *app, const Orlop__Service *s) {
    if (g->n_services == STANDBY_GROUP_MAX) return false;
    g->services[g->n_services++] = s;
    for (size_t i = 0; i < s->n_mounts; i++) {
        const Orlop__Volume *v = named_volume(app, s->mounts[i]);
        if (!v || has_volume(g, v)) continue;
        if (g->n_volumes == STANDBY_VOLUMES_MAX) return false;
        g->volumes[g->n_volumes++] = v;
    }
    return true;
}

bool standby_group(const Orlop__App *app, const Orlop__Service *owner, struct standby_group *ret) {
    *ret = (struct standby_group){0};
    if (!add_service(ret, app, owner)) return false;
    for (size_t known = 0; known < ret->n_volumes;) {
        known = ret->n_volumes;
        for (size_t i = 0; i < app->n_services; i++) {
            const Orlop__Service *s = app->services[i];
            if (s->oneoff || has_service(ret, s->name)) continue;
            if (standby_service_uses_group_volume(ret, app, s) && !add_service(ret, app, s))
                return false;
        }
    }
    return true;
}

/* --- validation ------------------------------------------------------------------------------ */

static const char *policy_error(const Orlop__StandbyPolicy *p) {
    if (p->every_ms < STANDBY_EVERY_MIN_MS || p->every_ms > STANDBY_EVERY_MAX_MS)
        return "`every` must be between 1s and 24h";
    if (p->after_ms < STANDBY_AFTER_MIN_MS || p->after_ms > STANDBY_AFTER_MAX_MS)
        return "`after` must be between 10s and 1h";
    if (p->max_loss_ms && p->max_loss_ms <= p->every_ms + p->after_ms)
        return "`max_loss` must exceed `every` plus `after` (by default 3m), because an "
               "unreachable node can write until the failover";
    return NULL;
}

static const char *group_member_error(const Orlop__Service *s) {
    const char *joined[SHARED_NS_MAX];
    if (s->mode == ORLOP__SERVICE__MODE__GLOBAL || s->mode == ORLOP__SERVICE__MODE__GLOBAL_JOB)
        return "is global";
    if (s->autoscale) return "has x-orlop.scale";
    if (s->replicas > 1) return "has more than one replica";
    if (s->canary) return "has x-orlop.canary";
    if (s->suspend_after_ms) return "has x-orlop.suspend_after";
    if (s->on_partition == ORLOP__SERVICE__ON_PARTITION__STOP) return "has `on_partition: stop`";
    if (shared_ns_services(s, joined) || shared_ns_any_container(s))
        return "shares a namespace with another container";
    for (size_t i = 0; i < s->n_networks; i++)
        if (*s->networks[i]->ipv4_address || *s->networks[i]->ipv6_address)
            return "has a static address, which an unreachable node would keep";
    for (size_t i = 0; i < s->n_mounts; i++) {
        const Orlop__Mount *m = s->mounts[i];
        if (m->kind == ORLOP__MOUNT__KIND__BIND && !m->read_only)
            return "has a writable bind mount; use a named volume";
        if (m->kind == ORLOP__MOUNT__KIND__VOLUME && !*m->source)
            return "has an anonymous volume; use a named volume";
    }
    return NULL;
}

/* S is any service of the app. */
static const char *service_conflict_with_group(const struct standby_group *g,
                                               const Orlop__Service *s) {
    const char *joined[SHARED_NS_MAX];
    for (size_t i = 0; i < s->n_depends_on; i++)
        if (s->depends_on[i]->condition == ORLOP__DEPENDENCY__CONDITION__COMPLETED &&
            str_eq(s->depends_on[i]->service, g->services[0]->name))
            return "waits for it to complete";
    for (size_t n = shared_ns_services(s, joined); n > 0; n--)
        if (has_service(g, joined[n - 1])) return "shares a namespace with it";
    if (!has_service(g, s->name)) return NULL;
    if (s->standby && s != g->services[0]) return "has a standby for the same volumes";
    return group_member_error(s);
}

static int check_service_can_have_standby(const Orlop__App *app, const Orlop__Service *s,
                                          struct err *err) {
    struct standby_group g;
    size_t owners = 0;
    const char *fault = policy_error(s->standby);
    if (fault) return err_say(err, -EINVAL, "%s", fault);
    for (size_t i = 0; i < app->n_services; i++) owners += app->services[i]->standby != NULL;
    if (owners > STANDBY_OWNERS_MAX)
        return err_say(err, -EINVAL, "an app can have at most %d", STANDBY_OWNERS_MAX);
    if (s->schedule || s->mode == ORLOP__SERVICE__MODE__REPLICATED_JOB)
        return err_say(err, -EINVAL, "it is a job");
    if (!standby_group(app, s, &g))
        return err_say(err, -EINVAL, "more than %d services or %d volumes would fail over together",
                       STANDBY_GROUP_MAX, STANDBY_VOLUMES_MAX);
    for (size_t i = 0; i < app->n_services; i++) {
        const Orlop__Service *other = app->services[i];
        if (other->oneoff || !(fault = service_conflict_with_group(&g, other))) continue;
        if (other == s) return err_say(err, -EINVAL, "it %s", fault);
        return err_say(err, -EINVAL, "%s%s %s", other->name,
                       has_service(&g, other->name) ? " shares its volumes and" : "", fault);
    }
    if (!g.n_volumes) return err_say(err, -EINVAL, "it has no named volume");
    for (size_t i = 0; i < g.n_volumes; i++) {
        const Orlop__Volume *v = g.volumes[i];
        if (v->n_options) return err_say(err, -EINVAL, "volume %s has driver_opts", v->key);
        if (strstr(v->name, "{{"))
            return err_say(err, -EINVAL, "the name of volume %s is a template", v->key);
    }
    return 0;
}

int standby_check(const Orlop__App *app, const Orlop__Service *s, struct err *err) {
    int r = s->standby && !s->oneoff ? check_service_can_have_standby(app, s, err) : 0;
    return r < 0 ? err_wrap(err, r, "%s cannot have a standby", s->name) : 0;
}

/* --- leases ---------------------------------------------------------------------------------- */

void standby_set_lease(Orlop__Service *s, const Orlop__StandbyPolicy *policy) {
    s->start_needs_lease = policy != NULL;
    s->lease_extra_ms =
        policy && policy->max_loss_ms ? standby_lease_extra_ms(policy->after_ms) : 0;
}

void standby_derive_leases(const Orlop__App *app) {
    struct standby_group g;
    if (!app) return;
    for (size_t i = 0; i < app->n_services; i++) standby_set_lease(app->services[i], NULL);
    for (size_t i = 0, owners = 0; i < app->n_services && owners < STANDBY_OWNERS_MAX; i++) {
        const Orlop__Service *owner = app->services[i];
        if (!owner->standby || owner->oneoff) continue;
        owners++;
        if (policy_error(owner->standby) || !standby_group(app, owner, &g)) continue;
        for (size_t k = 0; k < app->n_services; k++)
            if (standby_service_uses_group_volume(&g, app, app->services[k]))
                standby_set_lease(app->services[k], owner->standby);
    }
}
