// SPDX-License-Identifier: Apache-2.0
/* Checks a revision against the rest of the cluster, then installs it. Ports are in apply_ports.c. */
#include <errno.h>
#include <stdio.h>

#include "apply_internal.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/model/state_version.h"
#include "scheduler/state/accepted.h"
#include "scheduler/state/data/data_unsaved.h"
#include "scheduler/state/data/locality.h"
#include "scheduler/state/data/volname.h"
#include "scheduler/state/leftovers.h"
#include "scheduler/state/net_standalone.h"
#include "scheduler/state/network/net.h"
#include "scheduler/state/network/net_ipv6.h"
#include "scheduler/state/network/net_ipv6_check.h"
#include "scheduler/state/policy.h"
#include "scheduler/state/release/added.h"
#include "scheduler/state/release/app_history.h"
#include "scheduler/state/release/staged.h"
#include "scheduler/state/release/update.h"
#include "scheduler/state/rules.h"
#include "scheduler/state/state_feature.h"

/* --- can it be taken in? --------------------------------------------------------------------- */

static struct network *own_network(const struct app *a, const char *key) {
    if (!a) return NULL;
    list_each (it, &a->networks) {
        struct network *n = list_entry(it, struct network, app_link);
        if (!n->retired && str_eq(n->key, key)) return n;
    }
    return NULL;
}

/* Running tasks have it in their routes, so that it cannot be another one from now on. */
static int check_gateway(const struct network *n, const Orlop__Network *def, struct err *why) {
    uint32_t gateway;
    char text[STR_IPV4_MAX];
    if (!*def->subnet) return 0; /* the pool's: it stays when the network grows */
    if (str_to_ipv4(def->gateway, &gateway) < 0) gateway = n->subnet + 1; /* "": the first one */
    if (gateway == n->gateway) return 0;
    return err_say(why, -EBUSY,
                   "network %s has the gateway %s: to change the gateway, change the subnet too",
                   def->name, str_from_ipv4(n->gateway, text));
}

static int check_external(const struct state *s, const struct app *a, const struct spec *p,
                          const Orlop__Network *def, struct err *why) {
    const struct network *n = state_network_of(s, p, def->key);
    if (!n || n->retired)
        return err_say(why, -ENOENT,
                       "network \"%s\" not found; create it with `orlop network create %s`",
                       def->name, def->name);
    if (n->app && n->app == a)
        return err_say(why, -ENOENT,
                       "network %s belongs to this app: run `orlop down` and `orlop network create "
                       "%s` before making it `external`",
                       def->name, def->name);
    if (n->app && n->app->removing && !n->app->leave_networks)
        return err_say(why, -ENOENT, "network %s belongs to app %s, which is being removed",
                       def->name, tenant_bare(n->app->name));
    return 0;
}

/* The app left it to others, and is back: it goes on as it is, or not at all. */
static int check_left(const struct state *s, const struct network *n, const Orlop__Network *def,
                      struct err *why) {
    if (net_is_compatible(s, n, def)) return check_gateway(n, def, why);
    return err_say(why, -EBUSY,
                   "network %s was kept for other apps with its old settings: to change them, run "
                   "`orlop network rm %s`",
                   n->name, n->name);
}

static int check_network(const struct state *s, const struct app *a, const struct spec *p,
                         const Orlop__Network *def, struct err *why) {
    if (def->external) return check_external(s, a, p, def, why);
    const struct network *named = state_network_of(s, p, def->key);
    if (net_find_left_by_app(s, p->app, def)) return check_left(s, named, def, why);
    if (named && !named->app)
        return err_say(why, -EEXIST, "network %s already exists (external: true joins it)",
                       def->name);
    if (named && named->app != a)
        return err_say(why, -EEXIST, "network %s belongs to app %s (external: true joins it)",
                       def->name, tenant_bare(named->app->name));
    const struct network *own = own_network(a, def->key), *retired = net_find_retired(a, def);
    if (!*def->subnet) return 0;
    if (retired) return check_gateway(retired, def, why);
    if (own && net_is_compatible(s, own, def)) return check_gateway(own, def, why);
    uint32_t subnet, prefix_len;
    if (str_to_cidr4(def->subnet, &subnet, &prefix_len) < 0)
        return err_say(why, -EINVAL,
                       "network %s: invalid subnet %s: use a.b.c.d/n without host bits", def->name,
                       def->subnet);
    int r = net_check_pools(s, subnet, prefix_len, why);
    if (r < 0) return err_wrap(why, r, "network %s", def->key);
    if (own && value_subnets_overlap(own->subnet, own->prefix_len, subnet, prefix_len))
        return err_say(why, -EADDRINUSE,
                       "network %s must be recreated, and subnet %s overlaps its current one: run "
                       "`orlop down` first",
                       def->name, def->subnet);
    return net_subnet_free(s, subnet, prefix_len, p->app->tenant, why);
}

/* A network that another app has joined may not go away. */
static int check_joined(const struct state *s, const struct app *a, const struct spec *p,
                        struct err *why) {
    list_each (it, &s->services_changed) {
        const struct service *svc = list_entry(it, struct service, changed);
        for (size_t i = 0; svc->app != a && i < svc->n_vips; i++) {
            const struct network *n = state_network(s, svc->vips[i].network);
            if (!n || n->app != a || n->retired) continue;
            const Orlop__Network *def = spec_network(p, n->key);
            if (!def || def->external || !net_is_compatible(s, n, def))
                return err_say(why, -EBUSY, "network %s cannot change: app %s is joined to it",
                               n->name, tenant_bare(svc->app->name));
        }
    }
    return 0;
}

/* Two of its own networks with overlapping explicit subnets, or one address for two services. */
static int check_inside(const struct spec *p, struct err *why) {
    const Orlop__App *app = p->app;
    for (size_t i = 0; i < app->n_networks; i++)
        for (size_t k = i + 1; k < app->n_networks; k++) {
            uint32_t a, al, b, bl;
            if (str_to_cidr4(app->networks[i]->subnet, &a, &al) < 0 ||
                str_to_cidr4(app->networks[k]->subnet, &b, &bl) < 0)
                continue;
            if (value_subnets_overlap(a, al, b, bl))
                return err_say(why, -EADDRINUSE, "the subnets of networks %s and %s overlap",
                               app->networks[i]->key, app->networks[k]->key);
        }
    return 0;
}

/* As if every network of the revision were new: the retired ones still hold their subnets. */
static int check_pool(const struct state *s, const struct app *a, const struct spec *p,
                      struct err *why) {
    size_t wanted = 0, unnamed = 0;
    for (size_t i = 0; i < p->app->n_networks; i++) {
        const Orlop__Network *def = p->app->networks[i];
        const struct network *own = own_network(a, def->key);
        bool is_new = own ? !net_is_compatible(s, own, def) : !def->external;
        wanted += is_new;
        unnamed += is_new && !def->external && !*def->subnet;
    }
    int r = wanted ? net_check_room(s, wanted + p->app->n_networks, why) : 0;
    if (r < 0 || s->rules < RULES_POOL_IS_LEFT) return r;
    return net_check_room_beside(s, p->app, unnamed, why); /* a named one may take many */
}

/* The names of a job's runs can be foreseen. */
static int check_oneoffs(const struct state *s, const struct app *a, const struct spec *p,
                         struct err *why) {
    for (size_t i = 0; a && s->rules >= RULES_PERIODIC && i < p->app->n_services; i++) {
        const struct service *svc = map_get(&a->services, p->app->services[i]->name);
        if (svc && svc->oneoff)
            return err_say(why, -EEXIST, "service %s: a one-off of the app has that name",
                           svc->name);
    }
    return 0;
}

int apply__check_spec(const struct state *s, const struct app *a, const struct spec *p, bool rests,
                      struct err *why) {
    bool later = rests && p->app->ports_at_run && s->rules >= RULES_PORTS_AT_RUN;
    if (a && !str_eq(a->spec->app->tenant, p->app->tenant))
        return err_say(why, -EEXIST, "app %s belongs to another tenant", a->name);
    if ((p->has_jobs || p->scales) && s->rules < RULES_PERIODIC)
        return err_say(why, -ENOTSUP,
                       "x-orlop `schedule` and `scale` require all schedulers to be upgraded");
    if (p->takes_snapshots && s->rules < RULES_SNAPSHOTS)
        return err_say(why, -ENOTSUP, "x-orlop `snapshot` requires all schedulers to be upgraded");
    int r = later ? apply__check_stopped_ports(s, p, why) : apply__check_ports(s, p, why);
    for (size_t i = 0; i < p->app->n_networks && !r; i++)
        r = check_network(s, a, p, p->app->networks[i], why);
    if (!r) r = check_oneoffs(s, a, p, why);
    if (!r && !s->admitted) r = state_policy.check_isolation(s, a, p->app, why);
    if (!r) r = check_inside(p, why);
    if (!r) r = net_ipv6_check_spec(s, a, p, why);
    if (!r) r = check_pool(s, a, p, why);
    return !r && a ? check_joined(s, a, p, why) : r;
}

/* --- taking it in ---------------------------------------------------------------------------- */

static int create_networks(struct state *s, struct app *a, bool with_subnet, struct err *why) {
    for (size_t i = 0; i < a->spec->app->n_networks; i++) {
        const Orlop__Network *def = a->spec->app->networks[i];
        struct network *n = net_find_left_by_app(s, a->spec->app, def);
        if (def->external || !*def->subnet == with_subnet || own_network(a, def->key)) continue;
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
    bool forced;  /* so it was asked for, whether they are or not */
    bool fresh;
    bool on_trial;  /* added.h */
    bool revocable; /* a failure of its update undoes the settings of this revision */
};

/* True: its tasks are to be replaced. */
static bool take_update(struct state *s, struct service *svc, struct spec *old,
                        const struct spec_service *def, bool edited, bool forced) {
    if (svc->removed || svc->app->removing) update_end(svc);
    if (forced && !edited && (update_has_failed(svc) || update_is_blocked(svc)))
        update_begin(s, svc, NULL);
    if (edited && update_cancel_if_reverted(svc, def)) return false;
    /* What is being removed may still serve, but others may have its ports by now. */
    bool given_up = svc->app->removing && s->rules >= RULES_NO_WAY_BACK;
    if (edited) update_begin(s, svc, given_up ? NULL : old);
    if (edited || state_spec_of(svc) == svc->app->spec || update_can_roll_back(s, svc, NULL))
        return edited;
    update_end(svc); /* what the one before needs has gone with this revision */
    return true;
}

/* A replica that was reverted during a failed update has the good revision, but the failed revision's network. */
static void renew_stranded(struct state *s, struct service *svc) {
    if (s->rules < RULES_NETWORK_RETURNS || state_spec_of(svc) != svc->app->spec ||
        rule_is_oneshot(svc))
        return;
    list_each (it, &svc->tasks) {
        struct task *t = list_entry(it, struct task, service_link);
        for (size_t i = 0; i < t->n_addresses && rule_lives(t); i++) {
            const struct network *n = state_network(s, t->addresses[i].network);
            if (n && n->retired && n->app == svc->app && rule_current(t)) t->renew = true;
        }
    }
}

static int take_service(struct state *s, struct app *a, struct spec *old,
                        const struct spec_service *def, struct taken *ret) {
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
    if (ret->fresh || scaled || a->removing) apply__clear_stopped(svc);
    if (a->remove_volumes) unsaved__cancel_data_removal(svc);
    accepted__on_new_revision(svc, old);
    if (ret->on_trial) svc->acceptance.spec = spec_ref(old);
    const bool updated = edited || ret->forced;
    if (updated && (!ret->revocable || update_has_failed(svc))) svc->update.first_revision = 0;
    ret->changed = take_update(s, svc, old, def, edited, ret->forced);
    if (updated && ret->revocable && svc->update.good && !svc->update.first_revision)
        svc->update.first_revision = a->spec->revision;
    svc->removed = false;
    if (edited) renew_stranded(s, svc);
    state__touch_service(s, svc);
    int r = net_reserve(s, svc);
    return r < 0 ? r : net_settle_vips(s, svc);
}

static int drop_services(struct state *s, struct app *a, struct spec *old) {
    void *value;
    for (size_t i = 0; map_next(&a->services, &i, NULL, &value);) {
        struct service *svc = value;
        if (svc->oneoff || spec_find(a->spec, svc->name)) continue;
        if (!svc->removed) state__bump(&svc->mod, &svc->mod_before, s->applied_idx);
        svc->removed = true;
        accepted__on_new_revision(svc, old);
        update_end(svc);
        state__touch_service(s, svc);
        int r = net_settle_vips(s, svc);
        if (r < 0) return r;
    }
    return 0;
}

/* A removal is taken back: wanted again, they would run a second time. */
static int drop_oneoffs(struct state *s, struct app *a) {
    void *value;
    int r = 0;
    for (size_t i = 0; !r && map_next(&a->services, &i, NULL, &value);) {
        struct service *svc = value;
        if (svc->oneoff && !svc->removed) r = apply__drop_oneoff(s, svc);
    }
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
    list_each (it, &a->networks) {
        struct network *n = list_entry(it, struct network, app_link);
        const Orlop__Network *was = spec_network(old, n->key), *is = spec_network(a->spec, n->key);
        if (was && is && was->mtu != is->mtu) state__touch_network(s, n);
    }
}

/* Docker's clients name the revision that they edit, and expect the previous one to stay their rollback target. */
static bool is_revocable(const struct state *s, const struct spec *p,
                         const Orlop__AppApplyRequest *asked) {
    return s->rules >= RULES_ACCEPTED && asked && !asked->has_revision && p->cause == SPEC_DEPLOY;
}

int apply__take_spec(struct state *s, struct app *a, struct spec *p,
                     const Orlop__AppApplyRequest *asked, struct err *why) {
    struct spec *old = a->spec == p ? NULL : a->spec;
    void *value;
    p->cause = app_history_cause(a, asked);
    /* A scaled release that is still staged takes over its removals, and so its authority. */
    const bool restricted =
        old && !a->owner.set && (asked ? asked->restricted : old->restricted || !p->requested);
    if (s->rules >= RULES_SOURCES &&
        app_history_set_origin(p, restricted, asked ? asked->commit : NULL) < 0)
        return -ENOMEM;
    leftovers_clear_completions(a);
    for (size_t i = 0; old && map_next(&a->services, &i, NULL, &value);) net_unreserve(s, value);
    if (old) {
        staged_discard(old);
        a->spec = spec_ref(p);
        derived_index_container_names(a, p);
        apply__update_quota_usage(a);
        apply__carry_over_replica_counts(s, a, old);
        if (s->rules >= RULES_LEADER_ADMITS) touch_changed_mtus(s, a, old);
        int r = state__push_history(a, old);
        if (!r) r = app_history_record_revision(a);
        if (!r) r = STATE_FEATURES_CALL(revision_installed, s, a, old);
        if (!r && a->removing && s->rules >= RULES_ONEOFFS_STAY_GONE) r = drop_oneoffs(s, a);
        if (r < 0) return r;
    }
    int r = asked || s->rules < RULES_NETWORKS_IN_USE ? take_networks(s, a, why) : 0;
    auto_free struct taken *taken = mem_array(p->app->n_services + 1, sizeof *taken);
    if (!taken) r = -ENOMEM;
    for (size_t i = 0; i < p->app->n_services && !r; i++) {
        for (size_t k = 0; asked && k < asked->n_force_recreate; k++)
            taken[i].forced |= str_eq(asked->force_recreate[k], p->app->services[i]->name);
        taken[i].revocable = is_revocable(s, p, asked);
        taken[i].on_trial = old && asked && (p->staged || staged_may_defer_removals(a, asked)) &&
                            added_service_needs_probation(a, old, p, &p->services[i]);
        r = take_service(s, a, old, &p->services[i], &taken[i]);
    }
    if (r < 0) return r;
    replace_more(s, a, taken, asked && asked->only_failed);
    a->removing = a->remove_volumes = a->leave_networks = false;
    a->updated_ms = s->now_ms;
    a->mod = s->applied_idx;
    keep_volumes(s, a);
    for (size_t i = 0; i < p->app->n_services && !r;
         i++) /* those of an app that was being removed */
        r = net_settle_vips(s, map_get(&a->services, p->app->services[i]->name));
    if (!r) r = drop_services(s, a, old);
    for (size_t i = 0; !r && map_next(&a->services, &i, NULL, &value);)
        r = apply__prune_unwanted(s, value);
    state__trim_history(a);
    return r;
}
