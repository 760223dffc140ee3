// SPDX-License-Identifier: Apache-2.0
#include "agent/network/view.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>

#include "agent/dns/dns.h"
#include "agent/network/avoid.h"
#include "agent/network/desired.h"
#include "agent/network/dns_client.h"
#include "agent/network/egress.h"
#include "agent/network/faults.h"
#include "agent/network/listen_check.h"
#include "agent/network/ports.h"
#include "agent/network/probes.h"
#include "agent/store/changes.h"
#include "proto/base/clock.h"
#include "proto/base/fd.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/timer.h"
#include "proto/model/ipv6.h"
#include "proto/model/macvlan.h"

enum { NAMES_SOON_MS = 20, CROWDED_MS = 60000 };

struct aview {
    struct core *core;
    struct net_thread *kernel;
    struct ports *ports;
    aview_applied_cb *applied;
    void *ctx;
    struct agent_dns *dns;
    struct aegress *egress;
    struct listen_report listeners;
    struct aprobes *probes;
    struct timer retry;
    struct timer names; /* the names alone, again */
    uint64_t applied_idx;
    struct faults faults;                         /* of what was applied */
    enum { LOOK_OLD, LOOK_ASKED, LOOK_NEW } look; /* at them, for a task that wants to start */
    bool failing;
    enum { FIRST_ASKS, FIRST_WAITS, FIRST_OVER } first; /* see waits_for_ports */
    unsigned names_failed;                              /* so many times, one after another */
    struct pools pools; /* as RUN/pools has them, once that is noted */
    bool pools_noted;
    char plain[256];                            /* machines to which nothing is encrypted */
    const char *servers[CHECK_NAMESERVERS_MAX]; /* of the task that asks */
    struct map askers;                          /* dns_client_find_task_by_address's */

    /* On its way to the kernel: the network's thread has these until `applied`. */
    struct net_thread_job job;
    struct wanted wanted;
    struct faults found;
    int status;
    struct err err;
    bool busy, again; /* again: something has changed meanwhile */

    struct net_thread_job crowd_job;
    uint32_t crowd[NET_CROWDED_MAX]; /* of the last look */
    size_t n_crowd;
    int64_t crowd_ms;
    bool crowd_busy;
};

/* ---- names ---- */

static void on_names(void *ctx);

/* A gateway of a network that is refused is an address of somebody else. */
static void leave_out_refused(const struct aview *v, struct wanted *w) {
    size_t n = 0;
    for (size_t i = 0; i < w->n_networks; i++)
        if (!faults_get(&v->faults, FAULT_NETWORK, w->networks[i]->id))
            w->networks[n++] = w->networks[i];
    w->n_networks = n;
}

/* A port 53 that somebody else has makes names fail in one network, not the whole view. Of a network
 * that has just gone, and is there again, it may be the keeper: that one lets go in a moment. */
static void apply_names(struct aview *v, struct wanted *l) {
    struct err err = {0};
    leave_out_refused(v, l);
    int r = agent_dns_apply(v->dns, l->networks, l->n_networks, l->services, l->n_services, &err);
    if (r == -ENOMEM) core_fatal("cannot build the DNS table", r);
    timer_stop(&v->names);
    v->names_failed = r < 0 ? v->names_failed + 1 : 0;
    if (v->names_failed == 2)
        log_error("dns.apply", "err=\"%s\" next=\"retry every %d ms\"", err.text, VIEW_RETRY_MS);
    if (r < 0)
        timer_start(&v->names, v->core->loop, v->names_failed == 1 ? NAMES_SOON_MS : VIEW_RETRY_MS,
                    on_names, v);
}

static void on_names(void *ctx) {
    struct aview *v = ctx;
    struct wanted w;
    if (v->failing) return; /* they come with the whole view */
    if (desired_net_build_full(&w, v->core->store, v->ports) < 0)
        core_fatal("cannot build the DNS table", -ENOMEM);
    avoid_unreachable_endpoints(v->core, w.services, w.n_services, &w.avoided);
    apply_names(v, &w);
    desired_net_fini(&w);
}

/* Once for each change of who it is. */
static void tell_plain(struct aview *v, const struct wanted *l) {
    static const uint8_t none[sizeof v->core->wireguard_key];
    bool here = memcmp(v->core->wireguard_key, none, sizeof none) != 0;
    char names[sizeof v->plain] = "";
    for (size_t i = 0, n = 0; i < l->n_peers && n < sizeof names; i++) {
        const Orlop__ViewPeer *p = l->peers[i];
        if (here && p->wireguard_key.len) continue;
        int r = snprintf(names + n, sizeof names - n, "%s%s", n ? " " : "", p->node);
        n += r > 0 ? (size_t) r : 0;
    }
    if (*names && !str_eq(names, v->plain))
        log_warn(
            "net.plain",
            "nodes=\"%s\" what=\"container traffic to these nodes is not encrypted\" why=\"%s\"",
            names, here ? "those nodes have no WireGuard" : "this kernel has no WireGuard");
    memcpy(v->plain, names, sizeof names);
}

/* For `orlop doctor`, which may be asked on a machine that knows no scheduler. */
static void note_pools(struct aview *v, const struct pools *p) {
    char path[PATHS_FULL_MAX], text[2 * POOLS_CIDR_MAX + 2], a[POOLS_CIDR_MAX], b[POOLS_CIDR_MAX];
    if (v->pools_noted && pools_same(&v->pools, p)) return;
    int n =
        snprintf(text, sizeof text, "%s %s\n", pools_format_cidr(p->networks, p->networks_len, a),
                 pools_format_cidr(p->vips, p->vips_len, b));
    int r = fd_replace_file(AT_FDCWD, paths_run(&v->core->paths, "pools", path), text, (size_t) n,
                            0644);
    if (r < 0) log_warn("view.pools", "err=\"%s\"", err_text(r));
    v->pools = *p;
    v->pools_noted = r == 0;
}

static void on_retry(void *ctx);

/* ---- [net] ---- */

static int apply_all(struct net *n, const struct wanted *w, struct err *err) {
    const struct net_view want = {.networks = w->networks,
                                  .n_networks = w->n_routed_networks,
                                  .services = w->services,
                                  .n_services = w->n_routed_services,
                                  .local = w->local,
                                  .n_local = w->n_local,
                                  .own = w->own,
                                  .nat = w->nat,
                                  .peers = w->peers,
                                  .n_peers = w->n_peers,
                                  .egress = w->egress.v,
                                  .n_egress = w->egress.n};
    net_set_pools(n, &w->pools);
    return net_apply(n, &want, err);
}

static int apply_changes(struct net *n, const struct wanted *w, struct err *err) {
    const struct net_view rerouted = {.networks = w->networks,
                                      .n_networks = w->n_networks,
                                      .own = w->own,
                                      .nat = w->nat,
                                      .peers = w->peers,
                                      .n_peers = w->n_peers};
    const struct net_change change = {.rerouted = w->n_networks ? &rerouted : NULL,
                                      .services = w->services,
                                      .n_services = w->n_routed_services,
                                      .services_gone = w->services_gone,
                                      .n_services_gone = w->n_services_gone,
                                      .addresses = w->addresses,
                                      .n_addresses = w->n_addresses,
                                      .local = w->local,
                                      .n_local = w->n_local,
                                      .egress = w->egress.v,
                                      .n_egress = w->egress.n};
    return net_apply_change(n, &change, err);
}

static void run(struct net_thread_job *j, struct net *n) {
    struct aview *v = container_of(j, struct aview, job);
    const struct wanted *w = &v->wanted;
    v->err = (struct err){0};
    v->status = w->whole ? apply_all(n, w, &v->err) : apply_changes(n, w, &v->err);
    if (v->status == 0) v->status = faults_collect_unapplied(&v->found, n, w);
}

bool aview_forwards(const struct aview *v, const Orlop__Port *port) {
    return desired_net_is_port_forwarded(&v->wanted, port);
}

/* ---- [loop] ---- */

static void take_names(struct aview *v, struct wanted *w) {
    if (w->whole) {
        tell_plain(v, w);
        apply_names(v, w);
        return;
    }
    int r =
        agent_dns_change(v->dns, w->services, w->n_services, w->services_gone, w->n_services_gone);
    if (r == -ENOMEM) core_fatal("cannot build the DNS table", r);
}

static void failed(struct aview *v) {
    if (!v->failing)
        log_error("view.apply", "idx=%" PRIu64 " err=\"%s\" next=\"retry\"", v->wanted.idx,
                  v->err.text);
    v->failing = true;
    faults_fini(&v->found);
    desired_net_fini(&v->wanted);
    timer_start(&v->retry, v->core->loop, VIEW_RETRY_MS, on_retry, v);
}

static void succeeded(struct aview *v) {
    struct wanted w = v->wanted; /* whoever hears of it may have the next one applied */
    v->wanted = (struct wanted){0};
    if (faults_merge_update(&v->faults, &v->found, &w) < 0)
        core_fatal("cannot build the network view", -ENOMEM);
    if (w.whole && v->look == LOOK_ASKED) v->look = LOOK_NEW;
    take_names(v, &w);
    if (w.whole) aprobes_set_peers(v->probes, w.own.number, w.peers, w.n_peers);
    if (w.egress.n) aegress_start_polling_counters(v->egress);
    uint64_t idx = w.idx;
    bool ports = w.ports, whole = w.whole;
    desired_net_fini(&w);
    if (v->look != LOOK_ASKED) timer_stop(&v->retry);
    v->failing = false;
    v->applied_idx = idx;
    if (ports) ports_update(v->ports);
    core_event(v->core, &(struct rec_event){.kind = REC_EV_VIEW, .idx = idx});
    v->applied(v->ctx, idx, whole);
    if (v->look == LOOK_NEW) v->look = LOOK_OLD;
}

uint64_t aview_applying_idx(const struct aview *v) {
    return v->wanted.idx;
}

bool aview_has_rechecked(const struct aview *v) {
    return v->look == LOOK_NEW;
}

static void applied(struct net_thread_job *j) {
    struct aview *v = container_of(j, struct aview, job);
    bool whole = v->wanted.whole;
    v->busy = false;
    if (v->status == 0) {
        succeeded(v);
    } else if (v->status == -EAGAIN && !whole) {
        store_changes_whole(astore_changes(v->core->store));
        desired_net_fini(&v->wanted);
        v->again = true;
    } else {
        failed(v);
    }
    if (v->again && !v->busy) aview_changed(v);
}

/* The whole view is looked at when it must be, and after any failure: then nobody knows how far it
 * came. */
static void take(struct aview *v) {
    struct store_changes *c = astore_changes(v->core->store);
    /* Routes decide which endpoints of unchanged services are avoided. */
    bool whole = c->whole || v->failing || (c->n_rerouted && map_len(&v->core->unreachable));
    int r = whole ? desired_net_build_full(&v->wanted, v->core->store, v->ports)
                  : desired_net_build_incremental(&v->wanted, v->core->store, v->ports, c);
    if (r < 0) core_fatal("cannot build the network view", r);
    avoid_unreachable_endpoints(v->core, v->wanted.services, v->wanted.n_services,
                                &v->wanted.avoided);
    if (whole) note_pools(v, &v->wanted.pools);
    store_changes_reset(c);
}

static void on_retry(void *ctx) {
    struct aview *v = ctx;
    v->first = FIRST_OVER;
    aview_changed(v);
}

/* The first view: until the proxy has said which ports it holds, what an earlier agent left is right. One that
 * is there answers at once. */
static bool waits_for_ports(struct aview *v) {
    if (v->first != FIRST_ASKS) return v->first == FIRST_WAITS;
    ports_update(v->ports);
    v->first = ports_pending(v->ports) ? FIRST_WAITS : FIRST_OVER;
    if (v->first == FIRST_WAITS) timer_start(&v->retry, v->core->loop, VIEW_RETRY_MS, on_retry, v);
    return v->first == FIRST_WAITS;
}

void aview_changed(struct aview *v) {
    v->again = v->busy;
    if (v->busy || waits_for_ports(v)) return;
    take(v);
    v->busy = true;
    net_thread_queue(v->kernel, &v->job);
}

static void on_paths_changed(void *ctx) {
    struct aview *v = ctx;
    store_changes_whole(astore_changes(v->core->store));
    aview_changed(v);
}

void aview_ports_answered(struct aview *v) {
    const struct store_changes *c = astore_changes(v->core->store);
    bool first = v->first == FIRST_WAITS && !ports_pending(v->ports);
    if (first) v->first = FIRST_OVER;
    if (first || (v->first == FIRST_OVER && c->n_services)) aview_changed(v);
}

size_t aview_taken_ports(const struct aview *v, Orlop__TakenPort ret[static PORTS_REPORTED_MAX]) {
    return ports_taken(v->ports, ret);
}

/* ---- tenants with all the connections that they may have ---- */

static const char *tenant_name_of(const struct aview *v, uint32_t owner) {
    const char *key;
    void *value;
    for (size_t i = 0; map_next(astore_networks(v->core->store), &i, &key, &value);) {
        const Orlop__ViewNetwork *n = ((const struct astore_object *) value)->message;
        if (n->connections && net_tenant_conn_limit_key(n) == owner) return n->tenant;
    }
    return NULL;
}

static void look_for_crowd(struct net_thread_job *j, struct net *n) {
    struct aview *v = container_of(j, struct aview, crowd_job);
    v->n_crowd = net_over_quota(n, v->crowd);
}

static void crowd_found(struct net_thread_job *j) {
    container_of(j, struct aview, crowd_job)->crowd_busy = false;
}

size_t aview_crowded(struct aview *v, const char *ret[static NET_CROWDED_MAX]) {
    size_t n = 0;
    int64_t now = clock_mono_ms();
    if (v->crowd_busy) return 0;
    for (size_t i = 0; i < v->n_crowd; i++)
        if ((ret[n] = tenant_name_of(v, v->crowd[i]))) n++;
    v->n_crowd = 0;
    if (now - v->crowd_ms < CROWDED_MS) return n;
    v->crowd_ms = now;
    v->crowd_busy = true;
    net_thread_queue(v->kernel, &v->crowd_job);
    return n;
}

void aview_report(struct aview *v, Orlop__Heartbeat *h) {
    aegress_add_denials_to_heartbeat(v->egress, h);
    aprobes_add_faults_to_heartbeat(v->probes, h);
    listen_check_report_ipv4_only(v->core, &v->listeners, h);
}

uint64_t aview_applied_idx(const struct aview *v) {
    return v->applied_idx;
}

/* What the file says of the link to the network at PLACE; addresses are in the same order. */
static void take_link(const Orlop__Service *s, size_t place, struct prepare_network *ret) {
    const Orlop__ServiceNetwork *n = place < s->n_networks ? s->networks[place] : NULL;
    if (!n) return;
    if (*n->mac_address && str_to_mac(n->mac_address, &ret->mac) < 0) ret->mac = 0; /* checked */
    snprintf(ret->interface, sizeof ret->interface, "%s", n->interface_name);
}

static void take_ipv6(const Orlop__ViewNetwork *n, const Orlop__TaskAddress *a,
                      struct prepare_network *ret) {
    struct ipv6_network v6;
    if (!ipv6_network_parse(n->ipv6, &v6) || !ipv6_parse(a->address6, &ret->address6)) return;
    ret->gateway6 = v6.gateway;
    ret->prefix_len6 = v6.subnet.prefix_len;
}

size_t aview_task_networks(const struct aview *v, const Orlop__TaskSpec *task,
                           struct prepare_network ret[static LIMIT_NETWORKS]) {
    const struct pools *pools = &astore_info(v->core->store)->pools;
    size_t n = 0;
    for (size_t i = 0; i < task->n_addresses && i < LIMIT_NETWORKS; i++) {
        const Orlop__ViewNetwork *network =
            desired_net_find_network(v->core->store, task->addresses[i]->network);
        if (!network) continue;
        ret[n] = (struct prepare_network){.id = network->id,
                                          .address = task->addresses[i]->address,
                                          .gateway = network->gateway,
                                          .prefix_len = network->prefix_len,
                                          .internal = network->internal,
                                          .mtu = network->mtu,
                                          .bytes = network->link_bytes,
                                          .vips = pools->vips,
                                          .vips_len = pools->vips_len};
        if (network->macvlan) {
            snprintf(ret[n].macvlan_parent, IF_NAMESIZE, "%s", network->macvlan->parent);
            ret[n].macvlan_mode = macvlan_mode(network->macvlan->mode);
        }
        take_ipv6(network, task->addresses[i], &ret[n]);
        take_link(task->spec, i, &ret[n++]);
    }
    return n;
}

/* What is left out of the kernel is a service by itself. */
static int check_service(const struct aview *v, const Orlop__TaskSpec *task, struct err *err) {
    const char *key;
    void *value;
    for (size_t i = 0;
         v->faults.n && map_next(astore_services(v->core->store), &i, &key, &value);) {
        const Orlop__ViewService *s = ((struct astore_object *) value)->message;
        if (!str_eq(s->service, task->service) || !str_eq(s->app, task->app)) continue;
        const struct fault *f = faults_get(&v->faults, FAULT_SERVICE, s->id);
        if (f)
            return err_say(err, -EADDRINUSE, "cannot forward traffic to service %s: %s", s->service,
                           f->why);
    }
    return 0;
}

/* What took its subnet may have gone since somebody looked. */
static int check_subnet(struct aview *v, const Orlop__ViewNetwork *n, struct err *err) {
    const struct fault *f = faults_get(&v->faults, FAULT_NETWORK, n->id);
    if (!f) return 0;
    if (v->look == LOOK_NEW && *f->why)
        return err_say(err, -EADDRINUSE, "network %s: %s", n->name, f->why);
    v->look = LOOK_ASKED;
    store_changes_whole(astore_changes(v->core->store));
    timer_start(&v->retry, v->core->loop, 0, on_retry, v);
    return -EINPROGRESS;
}

int aview_check_networks(struct aview *v, const Orlop__TaskSpec *task, struct err *err) {
    const struct astore_task *stored = astore_task(v->core->store, task->task);
    int r = 0;
    if (stored && astore_task_has_no_room(stored))
        return err_say(err, -EADDRINUSE,
                       "too many container addresses on this node (one per container and network): "
                       "the limit is %d per tenant and %d for all tenants",
                       ASTORE_TENANT_ADDRESSES, ASTORE_TENANTS_ADDRESSES);
    for (size_t i = 0; r == 0 && i < task->n_addresses; i++) {
        const Orlop__ViewNetwork *n =
            desired_net_find_network(v->core->store, task->addresses[i]->network);
        if (!n) continue;
        if (faults_get(&v->faults, FAULT_ADDRESS, task->addresses[i]->address))
            return err_say(err, -EADDRINUSE,
                           "this node has reached its limit of container addresses");
        r = check_subnet(v, n, err);
    }
    return r < 0 ? r : check_service(v, task, err);
}

/* ---- links ---- */

static size_t count_links(const Orlop__TaskSpec *task, const char *sandbox) {
    size_t n = 0;
    for (size_t i = 0; i < task->n_addresses; i++) {
        char name[NET_IFNAME_MAX];
        net_link_name(sandbox, task->addresses[i]->network, name);
        n += net_link_exists(name);
    }
    return n;
}

bool aview_links_exist(const Orlop__TaskSpec *task, const char *sandbox) {
    return count_links(task, sandbox) > 0;
}

int aview_cut_links(const Orlop__TaskSpec *task, const char *sandbox, struct err *err) {
    int r = 0;
    for (size_t i = 0; r == 0 && i < task->n_addresses; i++) {
        char name[NET_IFNAME_MAX];
        net_link_name(sandbox, task->addresses[i]->network, name);
        r = net_link_delete(name, err);
    }
    return r;
}

bool aview_all_links_exist(const Orlop__TaskSpec *task, const char *sandbox) {
    return count_links(task, sandbox) == task->n_addresses;
}

/* ---- */

static void describe(void *arg, uint32_t address, struct agent_dns_task *ret) {
    struct aview *v = arg;
    const struct astore *s = v->core->store;
    const Orlop__TaskSpec *t =
        dns_client_find_task_by_address(astore_tasks(s), &v->askers, address);
    if (address) ret->filter = aegress_dns_filter(v->egress); /* 0 is the host */
    if (!t) return;
    ret->app = t->app;
    ret->servers = v->servers;
    ret->n_servers =
        dns_client_allowed_servers(t, astore_networks(s), &astore_info(s)->pools, v->servers);
}

int aview_new(struct core *core, struct net_thread *kernel, struct ports *ports,
              aview_applied_cb *on_applied, void *ctx, struct aview **ret) {
    struct aview *v = mem_zalloc(sizeof *v);
    if (!v) return -ENOMEM;
    *v = (struct aview){.core = core,
                        .kernel = kernel,
                        .ports = ports,
                        .applied = on_applied,
                        .ctx = ctx,
                        .job = {.run = run, .after = applied},
                        .crowd_job = {.run = look_for_crowd, .after = crowd_found}};
    char keeper[PATHS_FULL_MAX];
    paths_run(&core->paths, "names.sock", keeper);
    int e = agent_dns_new(core->loop, "/etc/resolv.conf", keeper, &v->dns, NULL);
    if (e == 0) e = aegress_new(core, kernel, &v->egress);
    if (e < 0) return e; /* the process ends */
    v->probes = aprobes_new(core, kernel, on_paths_changed, v);
    agent_dns_set_tasks(v->dns, describe, v);
    *ret = v;
    return 0;
}

void aview_close(struct aview *v) {
    if (!v) return;
    ensure(!v->busy && !v->crowd_busy);
    faults_fini(&v->faults);
    map_fini(&v->askers);
    agent_dns_close(v->dns, NULL, NULL);
    aprobes_close(v->probes);
    aegress_free(v->egress);
    timer_stop(&v->retry);
    timer_stop(&v->names);
    mem_free(v);
}
