// SPDX-License-Identifier: Apache-2.0
#include "install.h"

#include "apply_internal.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "scheduler/state/apps/leftovers.h"
#include "scheduler/state/data/data_unsaved.h"
#include "scheduler/state/data/locality.h"
#include "scheduler/state/data/volname.h"
#include "scheduler/state/network/net.h"
#include "scheduler/state/network_admin/net_standalone.h"
#include "scheduler/state/release/app_history.h"
#include "scheduler/state/state_feature.h"
#include <errno.h>

static int create_networks(struct state *s, struct app *a, bool with_subnet, struct err *why) {
    for (size_t i = 0; i < a->spec->app->n_networks; i++) {
        const Orlop__Network *def = a->spec->app->networks[i];
        struct network *n = net_find_left_by_app(s, a->spec->app, def);
        if (def->external || !*def->subnet == with_subnet || apply__own_network(a, def->key))
            continue;
        int r = 0;
        if (n)
            net_return_to_app(s, a, n);
        else if ((n = net_find_retired(a, def)))
            r = net_reinstate(s, n);
        else
            r = net_create(s, a, a->spec->app->tenant, def, &n, why);
        if (r < 0) return r;
    }
    return 0;
}

static int take_networks(struct state *s, struct app *a, struct err *why) {
    list_each_safe (it, &a->networks) {
        struct network *n = list_entry(it, struct network, app_link);
        const Orlop__Network *def = spec_network(a->spec, n->key);
        if (n->retired || (def && !def->external && net_is_compatible(s, n, def))) continue;
        int r = net_retire(s, n);
        if (r < 0) return r;
    }
    int r = create_networks(s, a, true, why); /* explicit subnets before the pool's choice */
    return r < 0 ? r : create_networks(s, a, false, why);
}

struct taken {
    bool changed; /* its tasks are to be replaced */
    bool forced;  /* the request recreates it */
    bool fresh;
};

/* A replica that was reverted during a failed update has the good revision, but the failed revision's network. */
static void renew_stranded(struct state *s, struct service *svc) {
    if (s->rules < RULES_NETWORK_RETURNS || state_spec_of(svc) != svc->app->spec ||
        rule_is_oneshot(svc))
        return;
    list_each_entry (struct task, t, &svc->tasks, service_link) {
        for (size_t i = 0; i < t->n_addresses && rule_lives(t); i++) {
            const struct network *n = state_network(s, t->addresses[i].network);
            if (n && n->retired && n->app == svc->app && rule_current(t)) t->renew = true;
        }
    }
}

static bool must_stay_stopped(const struct service *svc, const struct spec_service *before,
                              const struct install *how) {
    const bool is_stopped = svc->n_resting && svc->n_resting >= before->def->replicas;
    return is_stopped && how->keeps_stopped;
}

static int take_service(struct state *s, struct app *a, struct spec *old,
                        const struct spec_service *def, const struct install *how,
                        struct taken *ret) {
    struct service *svc = map_get(&a->services, def->def->name);
    ret->fresh = !svc || svc->removed;
    if (!svc) {
        int r = state__add_service(s, a, def->def->name, &svc);
        if (r < 0) return r;
        svc->id = s->next_service++;
    }
    const struct spec_service *before = old ? spec_find(old, svc->name) : NULL;
    bool edited = before && !ret->fresh && !str_eq(before->hash, def->hash);
    bool scaled = before && before->def->replicas != def->def->replicas;
    if (ret->fresh || edited || scaled || a->removing)
        state__bump(&svc->mod, &svc->mod_before, s->applied_idx);
    const bool stays_stopped = scaled && !ret->fresh && must_stay_stopped(svc, before, how);
    if (ret->fresh || scaled || a->removing) apply__clear_stopped(svc);
    for (uint32_t slot = 1; stays_stopped && slot <= def->def->replicas; slot++)
        svc->n_resting += slots_add(&svc->resting, slot);
    if (a->remove_volumes) unsaved__cancel_data_removal(svc);

    const struct service_change change = {svc, old, def, ret->fresh, edited, ret->forced};
    const int restarts = how->switch_service(how, &change);
    if (restarts < 0) return restarts;
    ret->changed = restarts;

    svc->removed = false;
    if (edited) renew_stranded(s, svc);
    state__touch_service(s, svc);
    int r = net_reserve(s, svc);
    return r < 0 ? r : net_settle_vips(s, svc);
}

static int drop_services(struct state *s, struct app *a, struct spec *old,
                         const struct install *how) {
    map_each (struct service, svc, &a->services) {
        if (svc->oneoff || spec_find(a->spec, svc->name)) continue;
        if (!svc->removed) state__bump(&svc->mod, &svc->mod_before, s->applied_idx);
        svc->removed = true;
        int r = how->switch_service(how, &(struct service_change){.svc = svc, .old = old});
        state__touch_service(s, svc);
        if (r >= 0) r = net_settle_vips(s, svc);
        if (r < 0) return r;
    }
    return 0;
}

/* A removal is taken back: wanted again, they would run a second time. */
static int drop_oneoffs(struct state *s, struct app *a) {
    int r = 0;
    map_each_while (!r, struct service, svc, &a->services)
        if (svc->oneoff && !svc->removed) r = apply__drop_oneoff(s, svc);
    return r;
}

/* Changed services take those along that ask for it by depends_on.restart; forced ones are
 * replaced. */
static void replace_more(struct state *s, struct app *a, const struct taken *taken,
                         bool only_failed) {
    for (size_t i = 0; i < a->spec->app->n_services; i++) {
        struct service *svc = map_get(&a->services, a->spec->app->services[i]->name);
        if (taken[i].fresh || svc->restarted_idx == s->applied_idx) continue;
        if (taken[i].forced || taken[i].changed) apply__restart_service(s, a, svc, only_failed);
        if (taken[i].forced && !only_failed) svc->fresh_from = svc->generation;
    }
}

/* The old volumes' removal is off when the app wants them again. */
static void keep_volumes(struct state *s, const struct app *a) {
    list_each_safe (it, &s->volumes_gone) {
        const struct tomb *t = list_entry(it, struct tomb, link);
        if (!locality_removal_is_final(s, t->name) && volname_is_in_spec(a->spec, t->name))
            state__drop_volume_tombstone(s, t->name);
    }
}

/* A network is kept when its MTU changes, so the nodes must be sent it again. */
static void touch_changed_mtus(struct state *s, struct app *a, const struct spec *old) {
    list_each_entry (struct network, n, &a->networks, app_link) {
        const Orlop__Network *was = spec_network(old, n->key), *is = spec_network(a->spec, n->key);
        if (was && is && was->mtu != is->mtu) state__touch_network(s, n);
    }
}

static int replace_manifest(struct app *a, struct spec *p, const struct install *how) {
    struct state *s = a->state;
    struct spec *old = a->spec;
    map_each (struct service, svc, &a->services) net_unreserve(s, svc);

    a->spec = spec_ref(p);
    derived_index_container_names(a, p);
    apply__update_quota_usage(a);
    apply__carry_over_replica_counts(s, a, old);
    if (s->rules >= RULES_LEADER_ADMITS) touch_changed_mtus(s, a, old);

    int r = how->replaced ? how->replaced(a, old) : 0;
    if (!r) r = STATE_FEATURES_CALL(revision_installed, s, a, old);
    if (!r && a->removing && s->rules >= RULES_ONEOFFS_STAY_GONE) r = drop_oneoffs(s, a);
    return r;
}

static int take_services(struct app *a, struct spec *old, const struct install *how) {
    const struct spec *p = a->spec;
    const Orlop__AppApplyRequest *request = how->request;
    auto_free struct taken *taken = mem_array(p->app->n_services + 1, sizeof *taken);
    if (!taken) return -ENOMEM;

    for (size_t i = 0; i < p->app->n_services; i++) {
        for (size_t k = 0; request && k < request->n_force_recreate; k++)
            taken[i].forced |= str_eq(request->force_recreate[k], p->app->services[i]->name);
        const int r = take_service(a->state, a, old, &p->services[i], how, &taken[i]);
        if (r < 0) return r;
    }
    replace_more(a->state, a, taken, request && request->only_failed);
    return 0;
}

static int cancel_removal(struct state *s, struct app *a) {
    a->removing = a->remove_volumes = a->leave_networks = false;
    keep_volumes(s, a);

    int r = 0;
    for (size_t i = 0; !r && i < a->spec->app->n_services; i++)
        r = net_settle_vips(s, map_get(&a->services, a->spec->app->services[i]->name));
    return r;
}

int install_manifest(struct app *a, struct spec *p, const struct install *how) {
    struct state *s = a->state;
    struct spec *old = a->spec == p ? NULL : a->spec;
    leftovers_clear_completions(a);

    int r = old ? replace_manifest(a, p, how) : 0;
    if (!r && !how->keeps_networks) r = take_networks(s, a, NULL);
    if (!r) r = take_services(a, old, how);
    a->updated_ms = s->now_ms;
    a->mod = s->applied_idx;
    if (!r) r = cancel_removal(s, a);
    if (!r) r = drop_services(s, a, old, how);

    map_each_while (!r, struct service, svc, &a->services) r = apply__prune_unwanted(s, svc);
    spec_unref(old);
    app_history_trim(a);
    return r < 0 ? -ENOMEM : 0; /* the checks have ruled out other errors */
}
