// SPDX-License-Identifier: Apache-2.0
#include "agent/store/tables.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "proto/base/mem.h"
#include "proto/model/egress.h"
#include "proto/model/endpoints.h"
#include "proto/model/limits.h"
#include "proto/model/revision.h"
#include "proto/model/tenant.h"
#include "runtime/linux/storelog.h"
#include "store.pb-c.h"

enum { KEY_MAX = 160 };

/* What comes here is on the disk already: a budget would refuse this start and each later one. It may take twenty
 * times its bytes as structs, and the session has bounded those. */
#define NO_BUDGET SIZE_MAX

static void task_free(struct astore_task *t) {
    if (!t) return;
    arena_fini(&t->arena);
    arena_fini(&t->end_arena);
    mem_free(t);
}

static void object_free(struct astore_object *o) {
    if (!o) return;
    o->dropped = true;
    if (o->held) return;
    arena_fini(&o->arena);
    mem_free(o);
}

void astore_hold(struct astore_object *o) {
    o->held++;
}

void astore_release(struct astore_object *o) {
    if (--o->held == 0 && o->dropped) object_free(o);
}

static void clear_objects(struct map *m) {
    void *value;
    for (size_t i = 0; map_next(m, &i, NULL, &value);) object_free(value);
    map_fini(m);
    *m = (struct map){0};
}

void store_tables_fini(struct store_tables *t) {
    void *value;
    for (size_t i = 0; map_next(&t->tasks, &i, NULL, &value);) task_free(value);
    map_fini(&t->tasks);
    clear_objects(&t->networks);
    clear_objects(&t->services);
    clear_objects(&t->peers);
    clear_objects(&t->facts);
    clear_objects(&t->own_routes);
    object_free(steal_ptr(&t->syslog));
    strv_fini(&t->volumes_gone);
    store_changes_fini(&t->changes);
}

static int put_object(struct map *m, const char *key, const ProtobufCMessage *msg) {
    struct astore_object *o = mem_zalloc(sizeof *o);
    if (!o) return -ENOMEM;
    arena_init(&o->arena, NO_BUDGET);
    o->message = arena_copy(&o->arena, msg);
    struct astore_object *old = map_get(m, key);
    int r = o->message ? map_set(m, key, o) : -ENOMEM;
    object_free(r < 0 ? o : old);
    return r;
}

static void drop_object(struct map *m, const char *key) {
    object_free(map_del(m, key));
}

/* Numbers only, and nothing that a newer scheduler may have added. */
static void take_orders(struct astore_task *k, const Orlop__TaskSpec *spec) {
    static const Orlop__TaskOrders none = ORLOP__TASK_ORDERS__INIT;
    k->orders = spec->orders ? *spec->orders : none;
    k->orders.base = none.base;
}

static void *copy_all(struct arena *a, void *list, size_t n) {
    ProtobufCMessage **from = list, **to = arena_alloc(a, (n + 1) * sizeof *to);
    for (size_t i = 0; to && i < n; i++)
        if (!(to[i] = arena_copy(a, from[i]))) return NULL;
    return to;
}

/* AppApplyRequest.in_place. Jobs may have the spec of before, so what is new is put beside it. */
static int amend(struct store_tables *t, struct astore_task *k, const Orlop__TaskSpec *to) {
    struct arena *a = &k->arena;
    Orlop__TaskSpec *spec = arena_alloc(a, sizeof *spec);
    Orlop__Service *s = arena_alloc(a, sizeof *s);
    if (!spec || !s) return -ENOMEM;
    *spec = *k->spec;
    *s = *spec->spec;
    spec->spec = s;
    spec->n_addresses = to->n_addresses;
    spec->addresses = copy_all(a, to->addresses, to->n_addresses);
    s->n_networks = to->spec->n_networks;
    s->networks = copy_all(a, to->spec->networks, s->n_networks);
    s->network_mode = arena_strdup(a, to->spec->network_mode);
    s->resources = to->spec->resources ? arena_copy(a, &to->spec->resources->base) : NULL;
    s->restart = to->spec->restart ? arena_copy(a, &to->spec->restart->base) : NULL;
    if (!spec->addresses || !s->networks || !s->network_mode ||
        !s->resources != !to->spec->resources || !s->restart != !to->spec->restart)
        return -ENOMEM;
    store_changes_whole(&t->changes);
    k->spec = spec;
    return 0;
}

/* What `amend` takes of T, but for the aliases: the view has those. */
static uint8_t *pack_amendable(const Orlop__TaskSpec *t, size_t *ret_len) {
    Orlop__ServiceNetwork networks[LIMIT_NETWORKS], *list[LIMIT_NETWORKS];
    Orlop__TaskSpec bare = ORLOP__TASK_SPEC__INIT;
    Orlop__Service s = ORLOP__SERVICE__INIT;
    for (size_t i = 0; i < t->spec->n_networks && i < LIMIT_NETWORKS; i++) {
        networks[i] = *t->spec->networks[i];
        networks[i].n_aliases = 0;
        list[s.n_networks++] = &networks[i];
    }
    s.networks = list;
    s.network_mode = t->spec->network_mode;
    s.resources = t->spec->resources;
    s.restart = t->spec->restart;
    bare.spec = &s;
    bare.addresses = t->addresses;
    bare.n_addresses = t->n_addresses;
    return pb_pack(&bare.base, ret_len);
}

/* Another name is a revision, too, and a tenant makes as many as it likes: nothing may stay of those. */
static int take_revision(struct store_tables *t, struct astore_task *k, const Orlop__TaskSpec *to) {
    size_t n = 0, m = 0;
    auto_free uint8_t *before = pack_amendable(k->spec, &n);
    auto_free uint8_t *after = pack_amendable(to, &m);
    if (!before || !after) return -ENOMEM;
    int r = n == m && memcmp(before, after, n) == 0 ? 0 : amend(t, k, to);
    if (r < 0) return r;
    k->revision = to->revision;
    k->amended = t->info.amended = true;
    return 0;
}

/* From then on its addresses may be another task's: whatever becomes of it touches them no more. */
static bool is_gone(const struct astore_task *k) {
    return k->end && k->end->gone;
}

static bool is_beyond_share(const struct store_tables *t, const struct tenant_id *owner,
                            size_t own) {
    size_t all = own;
    void *value;
    if (!own || !owner->set) return false;
    for (size_t i = 0; map_next(&t->tasks, &i, NULL, &value);) {
        const struct astore_task *k = value;
        if (is_gone(k) || astore_task_has_no_room(k) || !k->owner.set) continue;
        all += k->spec->n_addresses;
        if (tenant_eq(&k->owner, owner)) own += k->spec->n_addresses;
    }
    return own > ASTORE_TENANT_ADDRESSES || all > ASTORE_TENANTS_ADDRESSES;
}

/* The policy has a buffer of EGRESS_POLICY_MAX, because a tenant can change it any number of times. */
static void take_sandbox_orders(Orlop__SandboxOrders *to, const Orlop__SandboxOrders *m) {
    to->pausing = m->pausing;
    snprintf(str_writable(to->egress), EGRESS_POLICY_MAX, "%s",
             strlen(m->egress) < EGRESS_POLICY_MAX ? m->egress : EGRESS_NONE);
}

static const Orlop__TaskSpec *copy_spec(struct arena *a, const Orlop__TaskSpec *spec) {
    Orlop__TaskSpec *copy = arena_copy(a, &spec->base);
    if (!copy || !copy->sandbox) return copy;
    if (!(copy->sandbox->egress = arena_alloc(a, EGRESS_POLICY_MAX))) return NULL;
    take_sandbox_orders(copy->sandbox, spec->sandbox);
    return copy;
}

static int put_task(struct store_tables *t, const Orlop__TaskSpec *spec, uint64_t boot,
                    bool in_set) {
    struct astore_task *known = map_get(&t->tasks, spec->task);
    task_journal_add(&t->task_journal, spec->task);
    if (known) {
        known->want = spec->want;
        take_orders(known, spec);
        known->in_set = in_set;
        if (spec->sandbox && known->spec->sandbox && !is_gone(known)) {
            if (!str_eq(spec->sandbox->egress, known->spec->sandbox->egress))
                store_changes_task(&t->changes, known->spec);
            take_sandbox_orders(known->spec->sandbox, spec->sandbox);
        }
        bool newer = spec->revision > known->revision && spec->spec && known->spec->spec;
        return newer && !known->end ? take_revision(t, known, spec) : 0;
    }
    struct astore_task *new = mem_zalloc(sizeof *new);
    if (!new) return -ENOMEM;
    arena_init(&new->arena, NO_BUDGET);
    arena_init(&new->end_arena, NO_BUDGET);
    new->spec = copy_spec(&new->arena, spec);
    new->owner = tenant_of(spec->app);
    new->revision = spec->revision;
    new->want = spec->want;
    take_orders(new, spec);
    new->accept_boot = boot;
    new->in_set = in_set;
    new->beyond_share = is_beyond_share(t, &new->owner, spec->n_addresses);
    int r = new->spec ? map_set(&t->tasks, spec->task, new) : -ENOMEM;
    if (r < 0) {
        task_free(new);
        return r;
    }
    new->id = new->spec->task;
    store_changes_task(&t->changes, new->spec);
    return 0;
}

static void leave_set(struct store_tables *t, const char *id) {
    struct astore_task *k = map_get(&t->tasks, id);
    if (!k) return;
    k->in_set = false;
    task_journal_add(&t->task_journal, id);
}

static const char *service_key(uint64_t id, char key[static KEY_MAX]) {
    snprintf(key, KEY_MAX, "%llu", (unsigned long long) id);
    return key;
}

static void drop_service(struct store_tables *t, const char *key) {
    const struct astore_object *o = map_get(&t->services, key);
    if (o) store_changes_service(&t->changes, o->message);
    t->info.services_dropped += o != NULL;
    drop_object(&t->services, key);
}

/* Noted as it was and as it is: its ports may have gone, or come. */
static int put_service(struct store_tables *t, const char *key, const Orlop__ViewService *s) {
    const struct astore_object *o = map_get(&t->services, key);
    if (o) store_changes_service(&t->changes, o->message);
    Orlop__ViewService whole;
    struct arena a;
    arena_init(&a, NO_BUDGET);
    int r = endpoints_apply_changes(o ? o->message : NULL, s, &a, &whole);
    if (r == 0) r = put_object(&t->services, key, &whole.base);
    arena_fini(&a);
    if (r < 0) return r;
    ((struct astore_object *) map_get(&t->services, key))->serial = ++t->info.services_stored;
    store_changes_service(&t->changes, s);
    return 0;
}

static uint8_t *pack_without_routes(const Orlop__ViewNetwork *n, size_t *ret_len) {
    Orlop__ViewNetwork bare = *n;
    bare.n_routes = 0;
    return pb_pack(&bare.base, ret_len);
}

static bool equal_except_routes(const Orlop__ViewNetwork *a, const Orlop__ViewNetwork *b) {
    size_t a_len = 0, b_len = 0;
    auto_free uint8_t *x = pack_without_routes(a, &a_len);
    auto_free uint8_t *y = pack_without_routes(b, &b_len);
    return x && y && a_len == b_len && memcmp(x, y, a_len) == 0;
}

static int put_network(struct store_tables *t, const char *key, const Orlop__ViewNetwork *n) {
    const struct astore_object *old = map_get(&t->networks, key);
    if (!old || !equal_except_routes(old->message, n))
        store_changes_whole(&t->changes);
    else if (!n->macvlan)
        store_changes_routes(&t->changes, n->id);
    return put_object(&t->networks, key, &n->base);
}

static int put_peers(struct store_tables *t, const Orlop__Wanted *w) {
    int r = 0;
    struct host_ip own = {.v4 = w->address};
    if (w->address6.len == sizeof own.v6) memcpy(own.v6, w->address6.data, sizeof own.v6);
    struct node_nat nat = node_nat_from_pb(w->nat);
    if (w->n_peers || w->n_peers_gone || memcmp(&t->info.nat, &nat, sizeof nat) != 0 ||
        t->info.number != w->number || memcmp(&t->info.address, &own, sizeof own) != 0)
        store_changes_whole(&t->changes);
    t->info.number = w->number;
    t->info.address = own;
    t->info.nat = nat;
    for (size_t i = 0; i < w->n_peers_gone; i++) drop_object(&t->peers, w->peers_gone[i]);
    for (size_t i = 0; r == 0 && i < w->n_peers; i++)
        r = put_object(&t->peers, w->peers[i]->node, &w->peers[i]->base);
    return r;
}

static void put_pools(struct store_tables *t, const Orlop__Pools *m) {
    struct pools p = pools_from_pb(m);
    if (!pools_same(&p, &t->info.pools)) store_changes_whole(&t->changes);
    t->info.pools = p;
}

static bool has_own_routes(const struct store_tables *t, Orlop__ViewRouteName *const *routes,
                           size_t n) {
    for (size_t i = 0; i < n; i++) {
        const struct astore_object *o =
            routes[i]->route ? map_get(&t->own_routes, routes[i]->route->host) : NULL;
        if (!o || !revisions_messages_equal(o->message, &routes[i]->base)) return false;
    }
    return n == map_len(&t->own_routes);
}

/* Every view repeats them. Unchanged objects are kept, so that the proxy is not synchronised again. */
static int put_own_routes(struct store_tables *t, const Orlop__ViewProxy *proxy) {
    Orlop__ViewRouteName *const *routes = proxy ? proxy->own_routes : NULL;
    const size_t n = proxy ? proxy->n_own_routes : 0;
    int r = 0;
    if (has_own_routes(t, routes, n)) return 0;
    clear_objects(&t->own_routes);
    for (size_t i = 0; r == 0 && i < n; i++)
        if (routes[i]->route)
            r = put_object(&t->own_routes, routes[i]->route->host, &routes[i]->base);
    return r;
}

static int put_syslog_server(struct store_tables *t, const Orlop__SyslogServer *server) {
    object_free(steal_ptr(&t->syslog));
    if (!server) return 0;
    if (!(t->syslog = mem_zalloc(sizeof *t->syslog))) return -ENOMEM;
    arena_init(&t->syslog->arena, NO_BUDGET);
    t->syslog->message = arena_copy(&t->syslog->arena, &server->base);
    return t->syslog->message ? 0 : -ENOMEM;
}

static int put_view(struct store_tables *t, const Orlop__Wanted *w) {
    char key[KEY_MAX];
    put_pools(t, w->pools);
    astore_proxy_from_pb(&t->info.proxy, w->proxy);
    int r = put_peers(t, w);
    if (r == 0) r = put_own_routes(t, w->proxy);
    if (r == 0) r = put_syslog_server(t, w->syslog);
    if (w->n_networks_gone) store_changes_whole(&t->changes);
    for (size_t i = 0; i < w->n_networks_gone; i++)
        drop_object(&t->networks, service_key(w->networks_gone[i], key));
    for (size_t i = 0; i < w->n_services_gone; i++)
        drop_service(t, service_key(w->services_gone[i], key));
    for (size_t i = 0; r == 0 && i < w->n_networks; i++)
        r = put_network(t, service_key(w->networks[i]->id, key), w->networks[i]);
    for (size_t i = 0; r == 0 && i < w->n_services; i++)
        r = put_service(t, service_key(w->services[i]->id, key), w->services[i]);
    for (size_t i = 0; r == 0 && i < w->n_facts; i++) {
        snprintf(key, sizeof key, "%s/%s", w->facts[i]->app, w->facts[i]->service);
        if (str_empty(w->facts[i]->spec_hash))
            drop_object(&t->facts, key);
        else
            r = put_object(&t->facts, key, &w->facts[i]->base);
    }
    for (size_t i = 0; r == 0 && i < w->n_volumes_gone; i++)
        if (!strv_has(&t->volumes_gone, w->volumes_gone[i]))
            r = strv_add(&t->volumes_gone, w->volumes_gone[i]);
    return r;
}

static int put_wanted(struct store_tables *t, const Orlop__StoreWanted *sw) {
    const Orlop__Wanted *w = sw->set;
    if (!w || !w->to) return -EBADMSG;
    if (w->full) {
        void *value;
        for (size_t i = 0; map_next(&t->tasks, &i, NULL, &value);)
            ((struct astore_task *) value)->in_set = false;
        task_journal_add_all(&t->task_journal);
        clear_objects(&t->networks);
        t->info.services_dropped += map_len(&t->services);
        clear_objects(&t->services);
        clear_objects(&t->peers);
        clear_objects(&t->facts);
        store_changes_whole(&t->changes);
    }
    int r = put_view(t, w);
    for (size_t i = 0; i < w->n_tasks_gone; i++) leave_set(t, w->tasks_gone[i]);
    for (size_t i = 0; r == 0 && i < w->n_tasks; i++) r = put_task(t, w->tasks[i], sw->boot, true);
    t->info.inc = w->to->inc;
    t->info.idx = w->to->idx;
    return r;
}

static int put_end(struct store_tables *t, const char *id, const Orlop__TaskStatus *end) {
    struct astore_task *k = map_get(&t->tasks, id);
    if (!k) return 0;
    struct arena a;
    arena_init(&a, NO_BUDGET);
    if (!arena_copy(&a, &end->base)) { /* look before the old one is given up */
        arena_fini(&a);
        return -ENOMEM;
    }
    arena_fini(&a);
    bool was_gone = is_gone(k);
    k->end = NULL;
    arena_fini(&k->end_arena);
    arena_init(&k->end_arena, NO_BUDGET);
    k->end = arena_copy(&k->end_arena, &end->base);
    if (!k->end) return -ENOMEM;
    if (is_gone(k) && !was_gone) store_changes_task(&t->changes, k->spec);
    return 0;
}

static void drop_volume(struct strv *l, const char *name) {
    for (size_t i = 0; i < l->n; i++) {
        if (!str_eq(l->v[i], name)) continue;
        mem_free(str_writable(l->v[i]));
        memmove(&l->v[i], &l->v[i + 1],
                (l->n - i) * sizeof *l->v); /* the NULL behind the last, too */
        l->n--;
        return;
    }
}

static int put_stored_task(struct store_tables *t, const Orlop__StoreTask *st) {
    if (!st->spec) return -EBADMSG;
    int r = put_task(t, st->spec, st->boot, st->in_set);
    if (r == 0 && st->end) r = put_end(t, st->spec->task, st->end);
    return r;
}

static int put_head(struct store_tables *t, const Orlop__StoreHead *h) {
    if (h->store.len != ASTORE_ID_BYTES || strlen(h->node) >= sizeof t->info.node) return -EBADMSG;
    memcpy(t->info.id, h->store.data, ASTORE_ID_BYTES);
    snprintf(t->info.node, sizeof t->info.node, "%s", h->node);
    return 0;
}

static int put_boot(struct store_tables *t, const Orlop__StoreBoot *b) {
    if (strlen(b->boot_id) >= sizeof t->info.boot_id) return -EBADMSG;
    t->info.boot = b->boot;
    snprintf(t->info.boot_id, sizeof t->info.boot_id, "%s", b->boot_id);
    return 0;
}

static void delete_task(struct store_tables *t, const char *id) {
    struct astore_task *k = map_del(&t->tasks, id);
    if (k && !is_gone(k)) store_changes_task(&t->changes, k->spec);
    task_free(k);
}

static int put_item(struct store_tables *t, const Orlop__StoreItem *item) {
    switch (item->what_case) {
    case ORLOP__STORE_ITEM__WHAT_HEAD:
        return put_head(t, item->head);
    case ORLOP__STORE_ITEM__WHAT_BOOT:
        return put_boot(t, item->boot);
    case ORLOP__STORE_ITEM__WHAT_INC:
        if (item->inc > t->info.inc) t->info.idx = 0;
        t->info.inc = item->inc;
        return 0;
    case ORLOP__STORE_ITEM__WHAT_WANTED:
        return put_wanted(t, item->wanted);
    case ORLOP__STORE_ITEM__WHAT_END:
        return put_end(t, item->end->task, item->end);
    case ORLOP__STORE_ITEM__WHAT_DELETED:
        delete_task(t, item->deleted);
        return 0;
    case ORLOP__STORE_ITEM__WHAT_VOLUME_DELETED:
        drop_volume(&t->volumes_gone, item->volume_deleted);
        return 0;
    case ORLOP__STORE_ITEM__WHAT_TASK:
        return put_stored_task(t, item->task);
    case ORLOP__STORE_ITEM__WHAT__NOT_SET:
    case _ORLOP__STORE_ITEM__WHAT__CASE_IS_INT_SIZE:
        break;
    }
    return -EBADMSG; /* written by a later version: to go on without it would lose something */
}

int store_tables_apply(struct store_tables *t, const uint8_t *data, size_t len) {
    struct arena a;
    arena_init(&a, NO_BUDGET);
    Orlop__StoreBatch *b = arena_unpack(&a, &orlop__store_batch__descriptor, data, len);
    int r = b ? 0 : a.exhausted ? -ENOMEM : -EBADMSG;
    for (size_t i = 0; r == 0 && i < b->n_items; i++) r = put_item(t, b->items[i]);
    arena_fini(&a);
    return r;
}

static int dump_item(struct buf *b, Orlop__StoreItem *item) {
    Orlop__StoreItem *items[] = {item};
    Orlop__StoreBatch batch = ORLOP__STORE_BATCH__INIT;
    batch.n_items = 1;
    batch.items = items;
    size_t len;
    auto_free uint8_t *data = pb_pack(&batch.base, &len);
    return data ? storelog_frame(b, data, len) : -ENOMEM;
}

static int dump_head(const struct store_tables *t, struct buf *b) {
    struct astore_info i = t->info;
    Orlop__StoreHead head = ORLOP__STORE_HEAD__INIT;
    head.store = (ProtobufCBinaryData){.data = i.id, .len = sizeof i.id};
    head.node = i.node;
    Orlop__StoreItem item = ORLOP__STORE_ITEM__INIT;
    item.what_case = ORLOP__STORE_ITEM__WHAT_HEAD;
    item.head = &head;
    int r = dump_item(b, &item);
    if (r < 0) return r;
    Orlop__StoreBoot boot = ORLOP__STORE_BOOT__INIT;
    boot.boot = i.boot;
    boot.boot_id = i.boot_id;
    item.what_case = ORLOP__STORE_ITEM__WHAT_BOOT;
    item.boot = &boot;
    return dump_item(b, &item);
}

/* The messages of MAP's objects as an array for a repeated field; the caller's (mem_free). */
static void **messages(const struct map *m, size_t *ret_n) {
    void **v = mem_array(map_len(m) + 1, sizeof *v);
    void *value;
    size_t n = 0;
    for (size_t i = 0; v && map_next(m, &i, NULL, &value);)
        v[n++] = ((struct astore_object *) value)->message;
    *ret_n = n;
    return v;
}

/* A full set without tasks: those follow one by one, each with the boot of its acceptance. */
static int dump_view(const struct store_tables *t, struct buf *b) {
    Orlop__Wanted w = ORLOP__WANTED__INIT;
    Orlop__Version to = ORLOP__VERSION__INIT;
    to.inc = t->info.inc;
    to.idx = t->info.idx;
    w.full = true;
    w.to = &to;
    auto_free void **networks = messages(&t->networks, &w.n_networks);
    auto_free void **services = messages(&t->services, &w.n_services);
    auto_free void **peers = messages(&t->peers, &w.n_peers);
    auto_free void **facts = messages(&t->facts, &w.n_facts);
    if (!networks || !services || !peers || !facts) return -ENOMEM;
    w.networks = (Orlop__ViewNetwork **) networks;
    w.services = (Orlop__ViewService **) services;
    w.peers = (Orlop__ViewPeer **) peers;
    w.number = t->info.number;
    w.address = t->info.address.v4;
    if (host_is_v6(&t->info.address))
        w.address6 = (ProtobufCBinaryData){sizeof t->info.address.v6,
                                           (uint8_t *) (uintptr_t) t->info.address.v6};
    Orlop__NodeNat nat;
    w.nat = node_nat_to_pb(&t->info.nat, &nat);
    Orlop__Pools pools;
    pools_to_pb(&t->info.pools, &pools);
    if (t->info.pools.chosen) w.pools = &pools;
    struct astore_proxy_message proxy;
    w.proxy = astore_proxy_to_pb(&t->info.proxy, &proxy);
    auto_free void **own_routes = messages(&t->own_routes, &proxy.m.n_own_routes);
    if (!own_routes) return -ENOMEM;
    proxy.m.own_routes = (Orlop__ViewRouteName **) own_routes;
    w.syslog = t->syslog ? t->syslog->message : NULL;
    w.facts = (Orlop__ViewFact **) facts;
    w.n_volumes_gone = t->volumes_gone.n;
    w.volumes_gone = t->volumes_gone.v;
    Orlop__StoreWanted sw = ORLOP__STORE_WANTED__INIT;
    sw.set = &w;
    Orlop__StoreItem item = ORLOP__STORE_ITEM__INIT;
    item.what_case = ORLOP__STORE_ITEM__WHAT_WANTED;
    item.wanted = &sw;
    return dump_item(b, &item);
}

static int dump_task(const struct astore_task *k, struct buf *b) {
    Orlop__TaskSpec spec = *k->spec;
    Orlop__TaskOrders orders = k->orders;
    spec.revision = k->revision;
    spec.want = k->want;
    spec.orders = &orders;
    Orlop__StoreTask st = ORLOP__STORE_TASK__INIT;
    union {
        const Orlop__TaskStatus *in;
        Orlop__TaskStatus *out;
    } unconst = {.in = k->end};
    st.spec = &spec;
    st.boot = k->accept_boot;
    st.in_set = k->in_set;
    st.end = unconst.out;
    Orlop__StoreItem item = ORLOP__STORE_ITEM__INIT;
    item.what_case = ORLOP__STORE_ITEM__WHAT_TASK;
    item.task = &st;
    return dump_item(b, &item);
}

int store_tables_dump(const struct store_tables *t, struct buf *b) {
    int r = dump_head(t, b);
    if (r == 0) r = dump_view(t, b);
    void *value;
    for (size_t i = 0; r == 0 && map_next(&t->tasks, &i, NULL, &value);) r = dump_task(value, b);
    return r;
}

uint8_t *store_tables_pack_attempt(const struct astore_task *t, size_t *ret_len) {
    Orlop__StoreAttempt a = ORLOP__STORE_ATTEMPT__INIT;
    a.task = t->spec->task;
    a.boot = t->last.boot;
    a.attempt = t->last.attempt;
    a.restarts = t->last.restarts;
    a.failures = t->last.failures;
    a.health = t->last.health;
    a.halted = t->last.halted;
    a.frozen = t->last.frozen;
    a.signals = t->last.signals;
    return pb_pack(&a.base, ret_len);
}

int store_tables_dump_attempts(const struct store_tables *t, struct buf *b) {
    void *value;
    int r = 0;
    for (size_t i = 0; r == 0 && map_next(&t->tasks, &i, NULL, &value);) {
        const struct astore_task *k = value;
        if (!k->last.boot) continue;
        size_t len;
        auto_free uint8_t *data = store_tables_pack_attempt(k, &len);
        r = data ? storelog_frame(b, data, len) : -ENOMEM;
    }
    return r;
}
