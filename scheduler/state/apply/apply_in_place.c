// SPDX-License-Identifier: Apache-2.0
/* Compare-and-set on an app's revision, and in-place updates, in which containers keep their files and IDs. A
 * running container can be updated in place only if it is its app's only container. */
#include <errno.h>
#include <stdio.h>

#include "apply_internal.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/model/microvm.h"
#include "scheduler/state/network/blocks.h"
#include "scheduler/state/network/net.h"
#include "scheduler/state/network/net_ipv6.h"
#include "scheduler/state/network_admin/net_standalone.h"
#include "scheduler/state/release/release.h"
#include "scheduler/state/release/update.h"
#include "scheduler/state/slots.h"

/* Omits the settings that are applied at each start. The rest determine the container's files, and
 * cannot change in place. */
static uint8_t *pack_immutable_fields(const Orlop__Service *def, size_t *ret_len) {
    Orlop__Resources room = ORLOP__RESOURCES__INIT;
    Orlop__Service bare = *def;
    room.root_bytes = def->resources ? def->resources->root_bytes : 0;
    bare.resources = &room;
    bare.restart = NULL;
    bare.n_networks = bare.n_external_links = bare.n_annotations = 0;
    if (str_eq(def->network_mode, "none")) bare.network_mode = "";
    return pb_pack(&bare.base, ret_len);
}

/* --- addresses of a running container --------------------------------------------------------- */

static uint32_t address_in(const struct task *t, uint32_t network) {
    for (size_t i = 0; i < t->n_addresses; i++)
        if (t->addresses[i].network == network) return t->addresses[i].address;
    return 0;
}

static bool is_aux_address(const Orlop__Network *def, uint32_t address) {
    uint32_t aux;
    for (size_t i = 0; def && i < def->n_aux_addresses; i++)
        if (str_to_ipv4(def->aux_addresses[i], &aux) == 0 && aux == address) return true;
    return false;
}

/* Skips recently released addresses, because apply cannot know whether all nodes have dropped them.
 * Returns 0 if none is free. */
static uint32_t unused_address(const struct state *s, const struct network *n) {
    const Orlop__Network *def = net_definition(n);
    uint32_t first = n->subnet, len = n->prefix_len;
    if (def && *def->ip_range && str_to_cidr4(def->ip_range, &first, &len) < 0) return 0;
    for (uint64_t i = 0; i <= ~net_mask(len); i++) {
        uint32_t address = first + ((n->next_host + (uint32_t) i) & ~net_mask(len));
        if (!state_holding(s, n->id, address) && net_address_free(s, n, address, NULL, NULL) == 0 &&
            !is_aux_address(def, address) && net_ipv6_automatic_is_free(n, address))
            return address;
    }
    return 0;
}

/* Chooses T's address in network number I of its definition in P. */
static int choose_address(const struct state *s, const struct task *t, const struct spec *p,
                          size_t i, Orlop__TaskAddress *ret, struct err *why) {
    const Orlop__ServiceNetwork *sn = spec_find(p, t->service->name)->def->networks[i];
    const struct network *n = state_network_of(s, p, sn->network);
    uint32_t fixed;
    if (!n || n->retired) return err_say(why, -ENOENT, "network %s not found", sn->network);
    bool is_fixed = str_to_ipv4(sn->ipv4_address, &fixed) == 0;
    orlop__task_address__init(ret);
    ret->network = n->id;
    ret->address = address_in(t, n->id);
    if (ret->address && ((is_fixed && fixed != ret->address) ||
                         !net_ipv6_matches_static_setting(n, ret->address, sn)))
        return err_say(why, -EBUSY,
                       "cannot change the container's address while it is connected to network %s",
                       n->name);
    if (ret->address) return 0;
    ret->address = is_fixed ? fixed : unused_address(s, n);
    if (!ret->address) return err_say(why, -ENOSPC, "network %s has no free address", n->name);
    if (n->ipv6 && !t->node->inventory->ipv6)
        return err_say(why, -ENOTSUP, "network %s needs IPv6, which node %s lacks", n->name,
                       t->node->name);
    int r = net_ipv6_check_free(n, ret->address, sn, why);
    if (r < 0) return r;
    const struct holding *h = state_holding(s, n->id, ret->address);
    const struct service *owner = index_get(&n->reserved, ret->address);
    if (h && !blocks_holder(n, ret->address) && (!owner || owner == t->service))
        return 0; /* a static address can be reused at once */
    return net_address_free(s, n, ret->address, t->service, why);
}

static void emit_network_event(struct state *s, const struct task *t, const char *what,
                               uint32_t network) {
    char text[STATE_NETWORK_KEY_MAX];
    snprintf(text, sizeof text, "%s %s", what, state_network(s, network)->name);
    state__emit(s, CHANGE_TASK_TOLD, t->service->app, t->service, t, text);
}

static int update_task_addresses(struct state *s, struct task *t, const struct spec *p) {
    Orlop__TaskAddress all[LIMIT_NETWORKS], *list[LIMIT_NETWORKS];
    struct task_address before[LIMIT_NETWORKS];
    const Orlop__Service *def = spec_find(p, t->service->name)->def;
    size_t n = def->n_networks, n_before = t->n_addresses;
    bool same = n == n_before;
    int r = 0;
    ensure(n <= LIMIT_NETWORKS && n_before <= LIMIT_NETWORKS);
    for (size_t i = 0; i < n_before; i++) before[i] = t->addresses[i];
    for (size_t i = 0; !r && i < n; i++) {
        r = choose_address(s, t, p, i, list[i] = &all[i], NULL);
        if (r < 0 || address_in(t, all[i].network)) continue;
        struct network *net = state_network(s, all[i].network);
        r = net_hold(s, net, all[i].address, t->node);
        if (!r) r = net_ipv6_reserve_static(s, net, all[i].address, def->networks[i]);
        emit_network_event(s, t, "connected to", all[i].network);
        same = false;
    }
    if (!r) r = task__set_addresses(t, list, n);
    for (size_t i = 0; !r && i < n_before; i++) {
        if (address_in(t, before[i].network)) continue;
        emit_network_event(s, t, "disconnected from", before[i].network);
        r = net_release(s, before[i].network, before[i].address, s->applied_idx);
    }
    if (same) state__emit(s, CHANGE_TASK_TOLD, t->service->app, t->service, t, "updated");
    return r;
}

/* --- validation ------------------------------------------------------------------------------- */

static bool keeps_running(const struct task *t) {
    return !t->newer && t->status.state == ORLOP__TASK_STATE__RUNNING &&
           t->want == ORLOP__WANT__WANT_RUN && rule_current(t);
}

/* In a crash loop, a container spends nearly all its time waiting for its next attempt. */
static bool is_restarting(const struct state *s, const struct task *t) {
    return s->rules >= RULES_IDLE_STANDALONE && !t->newer && t->holds && t->status.restarts &&
           t->status.state < ORLOP__TASK_STATE__RUNNING && t->want == ORLOP__WANT__WANT_RUN &&
           rule_current(t);
}

/* The node may already have prepared the next attempt with T's addresses, so they must stay. */
static int check_same_networks(const struct state *s, const struct task *t, const struct spec *p,
                               struct err *why) {
    const Orlop__Service *def = spec_find(p, t->service->name)->def;
    bool same = def->n_networks == t->n_addresses;
    for (size_t i = 0; same && i < def->n_networks; i++)
        same = address_in(t, state_network_of(s, p, def->networks[i]->network)->id) != 0;
    return same ? 0
                : err_say(why, -EBUSY, "%s is restarting: stop it to change its networks",
                          t->service->name);
}

static bool has_macvlan(const struct state *s, const struct spec *p) {
    for (size_t i = 0; i < p->app->n_networks; i++) {
        const struct network *n = state_network_of(s, p, p->app->networks[i]->key);
        if (n && n->macvlan) return true;
    }
    return false;
}

static int check_live_update_allowed(const struct state *s, const struct task *t,
                                     const struct spec *p, struct err *why) {
    const struct spec_service *def = spec_find(p, t->service->name);
    Orlop__TaskAddress address;
    int r = 0;
    if (!def || p->app->n_services != 1 || rule_replicas(t->service) != 1 ||
        microvm_wanted(def->def))
        return err_say(why, -EBUSY, "%s can be changed only while it is stopped", t->service->name);
    /* The quota would count lower limits at once, although the kernel may reject them. Also, the
     * node stores every change. */
    if (*p->app->tenant)
        return err_say(why, -EBUSY,
                       "%s belongs to a tenant, and can be changed only while it is stopped",
                       t->service->name);
    /* The agent changes interfaces and packet filters separately, so an interface would briefly be unfiltered. */
    if (*def->def->egress && s->rules >= RULES_EGRESS)
        return err_say(why, -EBUSY,
                       "%s has an egress policy, and can be changed only while it is stopped",
                       t->service->name);
    if (has_macvlan(s, p) || has_macvlan(s, t->spec))
        return err_say(why, -EBUSY,
                       "%s uses a macvlan network, and can be changed only while it is stopped",
                       t->service->name);
    for (size_t i = 0; !r && i < p->app->n_networks; i++)
        if (!p->app->networks[i]->external)
            r = err_say(why, -EBUSY, "%s has a network of its own: stop it first",
                        t->service->name);
    for (size_t i = 0; !r && i < def->def->n_networks; i++)
        r = choose_address(s, t, p, i, &address, why);
    return r < 0 || keeps_running(t) ? r : check_same_networks(s, t, p, why);
}

static int check_service(const struct state *s, const struct service *svc, const struct spec *p,
                         struct err *why) {
    const struct spec_service *def = spec_find(p, svc->name);
    list_each_entry (const struct task, t, &svc->tasks, service_link) {
        size_t n = 0, m = 0;
        bool stays_down = t->newer || rule_over(t) || slots_has(&svc->resting, t->slot);
        bool live = keeps_running(t) || is_restarting(s, t);
        int r = live ? check_live_update_allowed(s, t, p, why) : 0;
        if (r < 0) return r;
        if (!live && (!rule_final(t) || t->holds || !stays_down))
            return err_say(why, -EBUSY, "a container of %s is starting or stopping; retry",
                           svc->name);
        auto_free uint8_t *before = pack_immutable_fields(t->def->def, &n);
        auto_free uint8_t *after = pack_immutable_fields(def ? def->def : t->def->def, &m);
        if (!before || !after) return -ENOMEM;
        if (!def || (!t->newer && (n != m || memcmp(before, after, n) != 0)))
            return err_say(why, -EINVAL,
                           "only the limits, restart policy and networks of %s can change in place",
                           svc->name);
    }
    return 0;
}

int apply__check_in_place(const struct state *s, const struct app *a, const struct spec *p,
                          const Orlop__AppApplyRequest *r, struct err *why) {
    uint64_t now = a && !a->removing ? state_revision(a) : 0;
    int e = 0;
    if (r->has_revision && r->revision != now)
        return err_say(why, -EBUSY, "app %s was changed by another request; retry", p->app->name);
    if (r->in_place || r->create) e = release_check_no_candidate(a, why);
    if (e < 0 || !r->in_place) return e;
    if (!now) return err_say(why, -ENOENT, "there is no app %s", p->app->name);
    map_each_while (!e, struct service, svc, &a->services) e = check_service(s, svc, p, why);
    return e;
}

/* --- applying the update ---------------------------------------------------------------------- */

static int update_task(struct state *s, struct task *t, struct spec *p) {
    int r = t->holds ? update_task_addresses(s, t, p) : task__set_addresses(t, NULL, 0);
    state__set_task_spec(t, p);
    t->generation = t->service->generation;
    state__touch_task(s, t);
    return r;
}

int apply__update_tasks_in_place(struct state *s, struct app *a) {
    int r = 0;
    map_each_while (!r, struct service, svc, &a->services) {
        net_unreserve(s, svc); /* a failed update reserved the old revision's addresses */
        update_end(svc);
        if (!svc->removed) r = net_reserve(s, svc);
        list_each_entry (struct task, t, &svc->tasks, service_link)
            if (!r && !t->newer) r = update_task(s, t, a->spec);
        if (!r) r = net_settle_vips(s, svc);
    }
    return r;
}
