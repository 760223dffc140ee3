// SPDX-License-Identifier: Apache-2.0
#include "view.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "claims.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/model/template.h"
#include "scheduler/core/feature.h"
#include "scheduler/state/data/volname.h"
#include "scheduler/state/network/net_ipv6.h"
#include "scheduler/state/network_admin/net_standalone.h"
#include "scheduler/state/nodes/devices.h"
#include "scheduler/state/placement/rules_place.h"
#include "scheduler/state/policy.h"
#include "scheduler/state/release/interim.h"
#include "scheduler/state/rules.h"
#include "scheduler/state/tables.h"
#include "serving.h"

enum { PART_BUDGET = 64 << 20, PART_ITEMS = 4096, LEFT_OVER_BYTES = 512 };
enum { FEW_SLOTS = 2 }; /* with slot 0: one replica is not worth a log of its changes */

/* One message under way. Objects are borrowed from the state until it is packed. */
struct build {
    const struct view_request *r;
    uint64_t since; /* delta: the node has all changes up to this index that concern it */
    struct view_scope_change scope;
    struct list *parts;
    struct arena arena;
    Orlop__Wanted w;
    Orlop__Version from, to;
    Orlop__Pools pools;
    size_t bytes, items;
    bool any, first;
    struct index sent_services; /* view ids in this set: not gone, whatever the tombstones say */
    int error;
};

static void open_part(struct build *b) {
    arena_fini(&b->arena);
    arena_init(&b->arena, PART_BUDGET);
    orlop__wanted__init(&b->w);
    orlop__version__init(&b->from);
    orlop__version__init(&b->to);
    b->from.inc = b->to.inc = b->r->s->inc;
    b->to.idx = b->r->s->applied_idx;
    b->from.idx = b->first ? b->r->from : b->to.idx; /* later parts go on from the first */
    b->w.to = &b->to;
    b->w.full = b->first && b->r->full;
    b->w.number = map_len(&b->r->s->nodes) > 1 ? b->r->node->number : 0;
    pools_to_pb(&b->r->s->pools, &b->pools);
    if (b->r->s->pools.chosen) b->w.pools = &b->pools;
    feature_each (f, view_node) {
        if (f->view_node(b->r->node, &b->arena, &b->w) < 0) b->error = -ENOMEM;
    }
    if (b->w.number) {
        b->w.address = b->r->node->inventory->address;
        b->w.address6 = b->r->node->inventory->address6;
        b->w.nat = b->r->node->inventory->nat;
    }
    if (b->w.full)
        b->w.store = (ProtobufCBinaryData){sizeof b->r->node->store,
                                           (uint8_t *) (uintptr_t) b->r->node->store};
    else
        b->w.from = &b->from;
    b->bytes = b->items = 0;
}

static void close_part(struct build *b, bool more) {
    if (b->error) return;
    Orlop__AgentDown down = ORLOP__AGENT_DOWN__INIT;
    b->w.more = more;
    down.inc = b->r->s->inc;
    down.session = b->r->session;
    down.what_case = ORLOP__AGENT_DOWN__WHAT_WANTED;
    down.wanted = &b->w;
    size_t len = orlop__agent_down__get_packed_size(&down);
    struct view_part *p = mem_alloc(sizeof *p + len);
    if (!p) {
        b->error = -ENOMEM;
        return;
    }
    p->len = len;
    orlop__agent_down__pack(&down, p->data);
    p->link = (struct list){0};
    list_add_tail(b->parts, &p->link);
    b->first = false;
}

static void *fresh(struct build *b, const ProtobufCMessageDescriptor *desc) {
    void *m = pb_new_untyped(&b->arena, desc);
    if (!m) b->error = -ENOMEM;
    return m;
}

/* LIST, which has N of SIZE bytes, with room for one more. NULL: no memory. */
static void *with_room(struct build *b, void *list, size_t n, size_t size) {
    if (n & (n - 1)) return list; /* it is full at each power of two */
    void *more = arena_alloc(&b->arena, (n ? 2 * n : 1) * size);
    if (!more) b->error = -ENOMEM;
    return more && n ? memcpy(more, list, n * size) : more;
}

#define PUSH(b, list, n, item)                                                                     \
    do {                                                                                           \
        void *room = with_room(b, (b)->w.list, (b)->w.n, sizeof *(b)->w.list);                     \
        if (room) (b)->w.list = room;                                                              \
        if (room) (b)->w.list[(b)->w.n++] = (item);                                                \
        (b)->any = true;                                                                           \
        (b)->items++;                                                                              \
    } while (0)

/* Before an object is built: begin a new part when the present one is full. */
static void make_room(struct build *b) {
    /* What is short on the wire may have taken much memory to make: the rest of that is for the next object. */
    if (b->bytes < VIEW_PART_BYTES && b->items < PART_ITEMS && b->arena.used < PART_BUDGET / 8)
        return;
    close_part(b, true);
    open_part(b);
}

/* --- tasks ----------------------------------------------------------------------------------- */

static void add_volume(struct build *b, Orlop__TaskSpec *out, const struct task *t,
                       const Orlop__Volume *v) {
    char name[TEMPLATE_VOLUME_MAX];
    Orlop__Volume *own = fresh(b, &orlop__volume__descriptor);
    if (!own) return;
    *own = *v;
    own->name = arena_strdup(&b->arena, volname_of(v, t->def->def, t->slot, name));
    if (own->name)
        out->volumes[out->n_volumes++] = own;
    else
        b->error = -ENOMEM;
}

static void add_contents(struct build *b, Orlop__TaskSpec *out, const struct task *t) {
    const Orlop__Service *def = t->def->def;
    out->contents = arena_alloc(&b->arena, (def->n_secrets + def->n_configs + 1) * sizeof(void *));
    out->volumes = arena_alloc(&b->arena, (def->n_mounts + 1) * sizeof(void *));
    if (!out->contents || !out->volumes) {
        b->error = -ENOMEM;
        return;
    }
    /* What has ended never starts again: its node has them, as long as it needs them. */
    size_t n_secrets = rule_final(t) ? 0 : def->n_secrets;
    size_t n_configs = rule_final(t) ? 0 : def->n_configs;
    for (size_t i = 0; i < n_secrets; i++) {
        const Orlop__Content *c = spec_secret(t->spec, def->secrets[i]->source);
        if (c) out->contents[out->n_contents++] = (Orlop__Content *) (uintptr_t) c;
    }
    for (size_t i = 0; i < n_configs; i++) {
        const Orlop__Content *c = spec_config(t->spec, def->configs[i]->source);
        if (c) out->contents[out->n_contents++] = (Orlop__Content *) (uintptr_t) c;
    }
    for (size_t i = 0; i < def->n_mounts; i++) {
        if (def->mounts[i]->kind != ORLOP__MOUNT__KIND__VOLUME) continue;
        const Orlop__Volume *v = spec_volume(t->spec, def->mounts[i]->source);
        if (v) add_volume(b, out, t, v);
    }
}

/* A node learns the logins that it may need to pull the task's images, and no others. A task that is to end pulls nothing, and
 * may be there for long: it would bring each later login to a node that its service has left. */
static void add_logins(struct build *b, Orlop__TaskSpec *out, const struct task *t) {
    const struct credentials *newest = &t->service->app->logins;
    const Orlop__App *app = t->spec->app; /* has some itself when it is of an older release */
    if (!rule_lives(t) || (!newest->n && !app->n_logins)) return;
    out->logins = arena_alloc(&b->arena, (newest->n + app->n_logins) * sizeof(void *));
    if (!out->logins) b->error = -ENOMEM;
    uint64_t left = credentials_needed_mask(newest->v, newest->n, t->def->def);
    for (size_t i = 0; left && out->logins; left >>= 1, i++)
        if (left & 1) out->logins[out->n_logins++] = newest->v[i];
    left = credentials_needed_mask(app->logins, app->n_logins, t->def->def);
    for (size_t i = 0; left && out->logins; left >>= 1, i++)
        if (left & 1 && !credentials_find(newest->v, newest->n, app->logins[i]->registry))
            out->logins[out->n_logins++] = app->logins[i];
}

/* Agents order a replica's tasks by this index. A task that got its node for a copy was never assigned, so it has the
 * index of its creation: the middle part of its ID. */
static uint64_t assignment_index(const struct task *t) {
    const char *dot = t->assigned_idx ? NULL : strchr(t->id, '.');
    return dot ? strtoull(dot + 1, NULL, 10) : t->assigned_idx;
}

/* A service that gets its first routes on acceptance has them here already, so that the node watches their ports. */
static Orlop__Service *definition_for_node(struct build *b, const struct task *t) {
    Orlop__Service *def = (Orlop__Service *) (uintptr_t) t->def->def;
    const Orlop__Service *requested = def->n_routes ? def : interim_requested_def(t);
    if (requested->n_routes == def->n_routes) return def;

    Orlop__Service *routed = fresh(b, &orlop__service__descriptor);
    if (!routed) return def;
    *routed = *def;
    routed->routes = requested->routes;
    routed->n_routes = requested->n_routes;
    return routed;
}

static void add_task(struct build *b, const struct task *t) {
    if (rule_forgotten(t)) return;
    make_room(b);
    Orlop__TaskSpec *out = fresh(b, &orlop__task_spec__descriptor);
    Orlop__TaskAddress **v = net_ipv6_task_addresses(b->r->s, t, &b->arena);
    if (!out || !v) {
        b->error = -ENOMEM;
        return;
    }
    out->task = t->id;
    out->app = t->service->app->name;
    out->service = t->service->name;
    out->slot = t->slot;
    out->node = t->node ? t->node->name : out->node;
    out->revision = t->spec->revision;
    /* What has ended is kept there for its logs; it never starts again. */
    out->want = rule_final(t) ? ORLOP__WANT__WANT_STOP : t->want;
    out->spec = definition_for_node(b, t);
    out->addresses = v;
    out->n_addresses = t->n_addresses;
    out->app_instance = t->service->app->instance;
    out->assigned_idx = assignment_index(t);
    out->root = task_root(t);
    out->orders = (Orlop__TaskOrders *) (uintptr_t) &t->more->orders;
    if (t->more->devices && t->holds) {
        out->devices = t->more->devices->names;
        out->n_devices = t->more->devices->n;
    }
    feature_each (f, view_task)
        if (f->view_task(t, &b->arena, out) < 0) b->error = -ENOMEM;
    add_contents(b, out, t);
    add_logins(b, out, t);
    b->bytes += orlop__task_spec__get_packed_size(out);
    PUSH(b, tasks, n_tasks, out);
}

static void add_tasks(struct build *b) {
    const struct list *head = &b->r->node->tasks;
    struct list *it = head->next;
    if (!b->r->full) { /* the list is ordered by ver: find the first newer one from the end */
        it = head->prev;
        while (it != head && list_entry(it, struct task, node_link)->ver > b->r->from)
            it = it->prev;
        it = it->next;
    }
    for (; it != head && !b->error; it = it->next)
        add_task(b, list_entry(it, struct task, node_link));
}

/* --- networks, services, facts --------------------------------------------------------------- */

static void add_network(struct build *b, const struct network *n) {
    make_room(b);
    Orlop__ViewNetwork *out = fresh(b, &orlop__view_network__descriptor);
    if (!out) return;
    out->id = n->id;
    if (n->app) out->app = n->app->name;
    out->key = n->key;
    out->name = n->name;
    out->subnet = n->subnet;
    out->prefix_len = n->prefix_len;
    out->gateway = n->gateway;
    out->internal = n->internal;
    out->macvlan = n->macvlan;
    const Orlop__Network *def = net_definition(n);
    if (def) out->mtu = def->mtu;
    out->isolated = def && def->isolated;
    if (net_ipv6_fill_view(n, &b->arena, out) < 0) b->error = -ENOMEM;
    if (n->tenant) out->tenant = n->tenant;
    const Orlop__Tenant *tenant = state_tenant(b->r->s, n->tenant);
    if (tenant) {
        out->connections = tenants_connections(tenant);
        out->link_bytes = tenant->link_bytes;
        out->egress = tenant->egress;
    }
    if (map_len(&b->r->s->nodes) > 1 && !n->macvlan &&
        view_shared_routes(b->r->shared, b->r->s, n, b->r->node, &b->arena, out) < 0)
        b->error = -ENOMEM;
    b->bytes += orlop__view_network__get_packed_size(out);
    PUSH(b, networks, n_networks, out);
}

/* The spec that speaks for a service: the newest, or of a removed one its newest task's. */
static const struct spec_service *speaker(const struct service *svc, const struct spec **ret) {
    *ret = state_spec_of(svc);
    const struct spec_service *def = svc->removed ? NULL : spec_find(*ret, svc->name);
    if (def || list_empty(&svc->tasks)) return def;
    const struct task *t = list_entry(svc->tasks.prev, struct task, service_link);
    *ret = t->spec;
    return t->def;
}

static void list_endpoints(struct build *b, Orlop__ViewService *out, const struct service *svc,
                           uint32_t network) {
    size_t n = 0;
    list_each (it, &svc->tasks) n++;
    out->endpoints = arena_alloc(&b->arena, (n + 1) * sizeof(void *));
    if (!out->endpoints) b->error = -ENOMEM;
    const struct serving v = serving_summarize_service(svc, b->r->node);
    list_each (it, &svc->tasks) {
        Orlop__Endpoint e;
        if (!serving_endpoint(&v, list_entry(it, struct task, service_link), network, &e)) continue;
        Orlop__Endpoint *kept = b->error ? NULL : fresh(b, &orlop__endpoint__descriptor);
        if (!kept) return;
        *kept = e;
        out->endpoints[out->n_endpoints++] = kept;
    }
}

/* A node that is not up sees its own tasks otherwise than all others do. */
static bool sees_as_others(const struct node *n) {
    return n->up;
}

static void add_endpoints(struct build *b, Orlop__ViewService *out, const struct service *svc,
                          uint32_t network) {
    uint64_t place = (uintptr_t) index_get(&b->r->sent->places, out->id);
    if (!sees_as_others(b->r->node) || (!place && svc->n_slots <= FEW_SLOTS)) {
        index_del(&b->r->sent->places, out->id);
        list_endpoints(b, out, svc, network);
    } else if (view_shared_endpoints(b->r->shared, svc, network, &place, out) < 0 ||
               index_set(&b->r->sent->places, out->id, (void *) (uintptr_t) place) < 0) {
        b->error = -ENOMEM;
    }
}

/* Once for a service: a node may have many of its tasks, and few with a port of its own. */
static size_t list_holders(const struct node *n, const struct service *svc,
                           const Orlop__Service **ret) {
    size_t count = 0;
    list_each (it, &n->tasks) {
        const struct task *t = list_entry(it, struct task, node_link);
        if (t->service == svc && t->holds && !rule_final(t) && rule_has_host_port(t->def))
            ret[count++] = t->def->def;
    }
    return count;
}

static bool is_held(const Orlop__Port *port, const Orlop__Service *const *holders, size_t n) {
    for (size_t i = 0; i < n; i++)
        for (size_t k = 0; k < holders[i]->n_ports; k++) {
            const Orlop__Port *p = holders[i]->ports[k];
            if (p->host && p->published == port->published && p->protocol == port->protocol &&
                str_eq(p->host_ip, port->host_ip))
                return true;
        }
    return false;
}

/* A node gives a port of mode host to any task of the service that is there, also of an older revision. But only one that was
 * placed with that port has kept others away who have the same: a tenant has no other. */
static void add_ports(struct build *b, Orlop__ViewService *out, const struct service *svc,
                      const struct spec_service *wanted) {
    const Orlop__Service *d = wanted->def;
    out->ports = d->ports;
    out->n_ports = d->n_ports;
    if (!svc->app->owner.set || !rule_has_host_port(wanted)) return;
    auto_free const Orlop__Service **holders = mem_array(b->r->node->n_tasks + 1, sizeof *holders);
    out->ports = arena_alloc(&b->arena, d->n_ports * sizeof *out->ports);
    out->n_ports = 0;
    if (!holders || !out->ports) {
        b->error = -ENOMEM;
        return;
    }
    size_t n = list_holders(b->r->node, svc, holders);
    for (size_t i = 0; i < d->n_ports; i++)
        if (!d->ports[i]->host || is_held(d->ports[i], holders, n))
            out->ports[out->n_ports++] = d->ports[i];
}

/* What only old containers keep in a network counts for no quota (state/quota_nodes.h). */
static void shorten_left_over(Orlop__ViewService *out) {
    if (tenant_of(out->app).set && orlop__view_service__get_packed_size(out) > LEFT_OVER_BYTES)
        out->n_links = out->n_aliases = 0;
}

/* NAME is NULL after an allocation failure. */
static void add_alias(struct build *b, Orlop__ViewService *out, const char *name) {
    const char **all = arena_alloc(&b->arena, (out->n_aliases + 1) * sizeof *all);
    if (!all || !name) {
        b->error = -ENOMEM;
        return;
    }
    for (size_t i = 0; i < out->n_aliases; i++) all[i] = out->aliases[i];
    all[out->n_aliases++] = name;
    out->aliases = all;
}

/* As with Docker, other containers can resolve a `hostname`. Agents expand the slot number for each task
 * (agent/dns/table.h). */
static void add_hostname(struct build *b, Orlop__ViewService *out, const Orlop__Service *d) {
    if (!*d->hostname) return;
    if (strstr(d->hostname, "{{") && !template_has(d->hostname, TEMPLATE_TASK_SLOT)) return;
    if (!out->no_service_name && strcasecmp(d->hostname, out->service) == 0) return;
    for (size_t i = 0; i < out->n_aliases; i++)
        if (strcasecmp(d->hostname, out->aliases[i]) == 0) return;
    add_alias(b, out, d->hostname);
}

/* As with Docker, a standalone container is also known by its short ID. */
static void add_short_id(struct build *b, Orlop__ViewService *out, const struct service *svc) {
    enum { SHORT_ID_LEN = 12 };
    char id[STATE_CONTAINER_MAX];
    const struct task *t = svc->app->spec->app->ports_at_run ? state_newest(svc, 1) : NULL;
    if (t) add_alias(b, out, arena_strndup(&b->arena, task_container(t, id), SHORT_ID_LEN));
}

static void add_on_network(struct build *b, const struct service *svc, const struct vip *v) {
    const struct state *s = b->r->s;
    const struct spec *spec;
    const struct spec_service *def = speaker(svc, &spec);
    bool joins = false, is_entry = v->network == serving_inbound_network(svc, b->r->node);
    make_room(b);
    Orlop__ViewService *out = fresh(b, &orlop__view_service__descriptor);
    if (!out) return;
    out->id = state_view_id(svc, v->network);
    out->app = svc->app->name;
    out->service = svc->name;
    out->network = v->network;
    const struct network *network = state_network(s, v->network);
    out->vip = (def && def->def->no_vip) || (network && network->macvlan) ? 0 : v->address;
    for (size_t i = 0; def && i < def->def->n_networks; i++) {
        const Orlop__ServiceNetwork *sn = def->def->networks[i];
        const struct network *n = state_network_of(s, spec, sn->network);
        if (!n || n->id != v->network) continue;
        joins = true;
        out->aliases = sn->aliases;
        out->n_aliases = sn->n_aliases;
        out->no_service_name = sn->no_service_name;
        if (!svc->oneoff) add_hostname(b, out, def->def);
        add_short_id(b, out, svc);
        out->cloned_from = def->def->cloned_from;
    }
    out->links = def ? def->def->external_links : NULL;
    out->n_links = def ? def->def->n_external_links : 0;
    if (!joins || (svc->removed && !svc->oneoff)) shorten_left_over(out);
    const struct spec_service *wanted = rule_wanted(svc);
    if (wanted && !rule_oneoff_over(svc) && rule_has_ports(svc) && is_entry)
        add_ports(b, out, svc, wanted);
    feature_each (f, view_service) {
        if (wanted && is_entry && f->view_service(svc, b->r->node, &b->arena, out) < 0)
            b->error = -ENOMEM;
    }
    out->depends_done = wanted && state__has_completed_hash(svc, wanted->hash);
    add_endpoints(b, out, svc, v->network);
    if (!b->error && index_set(&b->sent_services, out->id, b) < 0) b->error = -ENOMEM;
    b->bytes += orlop__view_service__get_packed_size(out);
    PUSH(b, services, n_services, out);
}

/* A fact is sent once a session; taken back (with an empty hash) when the spec or the generation is
 * another. */
static void add_fact(struct build *b, const struct service *svc) {
    char key[STATE_SLOT_KEY_MAX];
    state__slot_key(svc, 0, key);
    const struct spec_service *wanted = rule_wanted(svc);
    bool done = wanted && state__has_completed_hash(svc, wanted->hash);
    bool sent = map_get(&b->r->sent->facts, key) != NULL;
    if (done == sent) return;
    make_room(b);
    Orlop__ViewFact *out = fresh(b, &orlop__view_fact__descriptor);
    if (!out) return;
    out->app = svc->app->name;
    out->service = svc->name;
    if (done) out->spec_hash = wanted->hash;
    if (!done) map_del(&b->r->sent->facts, key);
    if (done && map_set(&b->r->sent->facts, key, b->r->sent) < 0) b->error = -ENOMEM;
    PUSH(b, facts, n_facts, out);
}

static bool is_in_scope(const struct build *b, uint32_t network) {
    return view_scope_has(&b->r->sent->scope, network);
}

static void add_changed_services(struct build *b) {
    const struct list *head = &b->r->s->services_changed;
    struct list *it = head->next;
    if (!b->r->full) {
        it = head->prev;
        while (it != head && list_entry(it, struct service, changed)->ver > b->since) it = it->prev;
        it = it->next;
    }
    for (; it != head && !b->error; it = it->next) {
        const struct service *svc = list_entry(it, struct service, changed);
        for (size_t i = 0; i < svc->n_vips; i++)
            if (is_in_scope(b, svc->vips[i].network)) add_on_network(b, svc, &svc->vips[i]);
        add_fact(b, svc);
    }
}

static void add_unchanged_services(struct build *b, const struct network *n) {
    const struct service *svc;
    for (size_t i = 0; !b->error && (svc = index_next(&n->services, &i));)
        for (size_t k = 0; svc->ver <= b->since && k < svc->n_vips; k++)
            if (svc->vips[k].network == n->id) add_on_network(b, svc, &svc->vips[k]);
}

static void add_services(struct build *b) {
    const struct network *n;
    add_changed_services(b);
    for (size_t i = 0; !b->r->full && (n = index_next(&b->scope.added, &i));)
        add_unchanged_services(b, n);
}

static void add_networks(struct build *b) {
    if (!b->scope.added.n && b->r->s->networks_ver <= b->since) return;
    list_each (it, &b->r->s->networks_changed) {
        const struct network *n = list_entry(it, struct network, changed);
        if (index_get(&b->scope.added, n->id) || (n->ver > b->since && is_in_scope(b, n->id)))
            add_network(b, n);
    }
}

static void update_scope(struct build *b) {
    const struct view_scope_query q = {.node = b->r->node,
                                       .shared = b->r->shared,
                                       .runs_proxy = b->w.proxy != NULL,
                                       .full = b->r->full,
                                       .since = b->since};
    if (view_scope_update(&b->r->sent->scope, &q, &b->scope) < 0) b->error = -ENOMEM;
}

/* --- peers ----------------------------------------------------------------------------------- */

static void add_addresses(struct build *b, Orlop__ViewPeer *out, const Orlop__Inventory *inv) {
    out->addresses = arena_alloc(&b->arena, (inv->n_addresses + 1) * sizeof *out->addresses);
    if (!out->addresses) b->error = -ENOMEM;
    for (size_t i = 0; out->addresses && i < inv->n_addresses; i++)
        if (str_to_ipv4(inv->addresses[i], &out->addresses[out->n_addresses]) == 0)
            out->n_addresses++;
    out->addresses6 = inv->addresses6;
    out->n_addresses6 = inv->n_addresses6;
    if (claims_list_unverified_addresses(inv, &b->arena, &out->unproven, &out->n_unproven) < 0)
        b->error = -ENOMEM;
}

/* I21: nothing leads to who is down until it is up again. */
static void add_peer(struct build *b, const struct node *n) {
    if (n == b->r->node) { /* its number and address are in every part */
        b->any = b->any || b->w.number;
        return;
    }
    make_room(b);
    Orlop__ViewPeer *out = fresh(b, &orlop__view_peer__descriptor);
    if (!out) return;
    out->node = n->name;
    out->down = !n->up;
    out->wireguard_key = n->inventory->wireguard_key;
    if (n->up) {
        out->number = n->number;
        out->address = n->inventory->address;
        out->address6 = n->inventory->address6;
        out->nat = n->inventory->nat;
        out->answers_probes = n->inventory->answers_probes;
    }
    add_addresses(b, out, n->inventory);
    b->bytes += orlop__view_peer__get_packed_size(out);
    PUSH(b, peers, n_peers, out);
}

static void add_peers(struct build *b) {
    const struct list *head = &b->r->s->nodes_changed;
    for (struct list *it = head->prev; it != head && !b->error; it = it->prev) { /* newest first */
        const struct node *n = list_entry(it, struct node, changed);
        if (!b->r->full && n->ver <= b->since) return;
        add_peer(b, n);
    }
}

/* --- what is gone ---------------------------------------------------------------------------- */

static void add_service_gone(struct build *b, uint64_t view_id) {
    index_del(&b->r->sent->places, view_id);
    make_room(b);
    PUSH(b, services_gone, n_services_gone, view_id);
}

static void add_network_gone(struct build *b, uint32_t id) {
    make_room(b);
    PUSH(b, networks_gone, n_networks_gone, id);
}

/* To the node, a network that it no longer needs is the same as a deleted one. */
static void add_dropped_networks(struct build *b) {
    const struct network *n;
    const struct service *svc;
    for (size_t i = 0; (n = index_next(&b->scope.dropped, &i));) {
        for (size_t k = 0; (svc = index_next(&n->services, &k));)
            add_service_gone(b, state_view_id(svc, n->id));
        add_network_gone(b, n->id);
    }
}

static bool was_in_scope(const struct build *b, uint32_t network) {
    return index_get(&b->scope.dropped, network) ||
           (is_in_scope(b, network) && !index_get(&b->scope.added, network));
}

static void add_tomb(struct build *b, const struct tomb *t) {
    switch (t->kind) {
    case TOMB_TASK:
        if (!str_eq(t->node, b->r->node->name)) return;
        make_room(b);
        PUSH(b, tasks_gone, n_tasks_gone, t->name);
        break;
    case TOMB_SERVICE:
        if (index_get(&b->sent_services, t->id)) return; /* it is back */
        view_shared_drop_endpoint_log(b->r->shared, t->id);
        if (was_in_scope(b, state_view_network(t->id))) add_service_gone(b, t->id);
        break;
    case TOMB_NETWORK:
        if (state_network(b->r->s, (uint32_t) t->id)) return;
        /* The tombstones of its services came earlier. */
        if (index_del(&b->r->sent->scope.networks, t->id)) add_network_gone(b, (uint32_t) t->id);
        break;
    case TOMB_NODE:
        if (state_node(b->r->s, t->name)) return;
        make_room(b);
        PUSH(b, peers_gone, n_peers_gone, t->name);
        break;
    case TOMB_VOLUME:
        make_room(b);
        PUSH(b, volumes_gone, n_volumes_gone, t->name);
        break;
    }
}

static void add_gone(struct build *b) {
    uint64_t since = b->r->full ? b->r->acked : b->since;
    const struct list *head = &b->r->s->tombs;
    struct list *at = head->prev;
    while (!b->r->full && at != head && list_entry(at, struct tomb, link)->idx > since)
        at = at->prev;
    for (at = at->next; at != head; at = at->next) add_tomb(b, list_entry(at, struct tomb, link));
    list_each (it, &b->r->s->volumes_gone) {
        const struct tomb *t = list_entry(it, struct tomb, link);
        if (t->idx > since) add_tomb(b, t);
    }
}

static bool features_changed(const struct state *s, uint64_t since) {
    bool changed = false;
    feature_each (f, view_version) changed |= f->view_version(s) > since;
    return changed;
}

#define LAST_IS_NEWER(list, type, link, member, since)                                             \
    (!list_empty(list) && list_entry((list)->prev, type, link)->member > (since))

enum view_news view_news(const struct state *s, const struct node *node, uint64_t since) {
    if (LAST_IS_NEWER(&node->tasks, struct task, node_link, ver, since)) return VIEW_NEWS_OWN;
    bool any = s->networks_ver > since || since < s->tombs_since || features_changed(s, since) ||
               LAST_IS_NEWER(&s->services_changed, struct service, changed, ver, since) ||
               LAST_IS_NEWER(&s->nodes_changed, struct node, changed, ver, since) ||
               LAST_IS_NEWER(&s->tombs, struct tomb, link, idx, since) ||
               LAST_IS_NEWER(&s->volumes_gone, struct tomb, link, idx, since);
    return any ? VIEW_NEWS_OTHERS : VIEW_NEWS_NONE;
}

int view_build(const struct view_request *r, struct list *parts, bool *ret_any) {
    uint64_t since = r->checked > r->from ? r->checked : r->from;
    if (!r->full && since < r->s->tombs_since) return -ESTALE;
    struct build b = {.r = r,
                      .since = since,
                      .parts = parts,
                      .first = true,
                      .any = features_changed(r->s, since)};
    if (r->full) view_sent_fini(r->sent);
    arena_init(&b.arena, PART_BUDGET);
    open_part(&b);
    update_scope(&b);
    add_peers(&b);
    add_networks(&b); /* before what refers to them, should the set come in parts */
    add_services(&b);
    add_tasks(&b);
    add_gone(&b);
    add_dropped_networks(&b);
    if (b.any || r->full) close_part(&b, false);
    if (r->full) view_shared_drop_unused_logs(r->shared, r->s);
    arena_fini(&b.arena);
    index_fini(&b.sent_services);
    index_fini(&b.scope.added);
    index_fini(&b.scope.dropped);
    if (b.error) view_free_parts(parts);
    *ret_any = b.any || r->full;
    return b.error;
}

void view_free_parts(struct list *parts) {
    list_each_safe (it, parts) {
        list_del(it);
        mem_free(list_entry(it, struct view_part, link));
    }
}
