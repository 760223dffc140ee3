// SPDX-License-Identifier: Apache-2.0
#include "view_shared.h"

#include <errno.h>
#include <string.h>

#include "proto/base/mem.h"
#include "proto/model/endpoints.h"
#include "proto/model/value.h"
#include "scheduler/state/network/blocks.h"
#include "scheduler/state/rules.h"
#include "serving.h"

enum { BYTES_MAX = 64 << 20, LOG_SLACK_BYTES = 256, ENDPOINT_BYTES = 20, PLACE_BITS = 27 };
static_assert(BYTES_MAX < 1 << PLACE_BITS, "a position holds a log number and a byte offset");

/* --- endpoints ------------------------------------------------------------------------------- */

struct told {
    uint32_t address;
    bool serving, leaving;
};

struct log {
    uint64_t id, number;
    uint64_t idx;      /* changes are complete up to this index */
    struct told *told; /* as of IDX, in the order of the service's tasks */
    size_t n_told;
    struct buf changes;
    struct buf all; /* the endpoints as of IDX; empty: not made yet */
};

static void free_log(struct log *l) {
    if (!l) return;
    buf_fini(&l->changes);
    buf_fini(&l->all);
    mem_free(l->told);
    mem_free(l);
}

/* A current endpoint. */
struct listing {
    Orlop__Endpoint e;
    bool is_new; /* since the log's idx */
};

static struct listing *list_endpoints(const struct service *svc, uint32_t network, uint64_t since,
                                      size_t *ret_n) {
    size_t n = 0;
    list_each (it, &svc->tasks) n++;
    struct listing *all = mem_resize(NULL, n + 1, sizeof *all);
    if (!all) return NULL;
    const struct serving v = serving_summarize_service(svc, NULL);
    n = 0;
    list_each_entry (const struct task, t, &svc->tasks, service_link) {
        all[n].is_new = t->assigned_idx > since;
        n += serving_endpoint(&v, t, network, &all[n].e);
    }
    *ret_n = n;
    return all;
}

/* Tasks keep their order and only become endpoints when assigned, so one pass matches the old
 * endpoints. Removals are written before additions, which may reuse the address. Returns false if
 * the change cannot be encoded as a delta. */
static bool encode_endpoint_changes(struct log *l, const struct listing *now, size_t n) {
    struct endpoints_writer w = {.to = &l->changes};
    size_t at = 0;
    for (size_t i = 0; i < n; i++) {
        const Orlop__Endpoint *e = &now[i].e;
        if (now[i].is_new) continue;
        while (at < l->n_told && l->told[at].address != e->address)
            endpoints_encode_removed(&w, l->told[at++].address);
        if (at == l->n_told) return false;
        if (l->told[at].serving != e->serving || l->told[at].leaving != e->leaving)
            endpoints_encode_updated(&w, e);
        at++;
    }
    while (at < l->n_told) endpoints_encode_removed(&w, l->told[at++].address);
    for (size_t i = 0; i < n; i++)
        if (now[i].is_new) endpoints_encode_added(&w, &now[i].e);
    return !buf_error(&l->changes);
}

static int update_endpoint_log(struct view_shared *v, struct log *l, const struct service *svc,
                               uint32_t network) {
    size_t n;
    auto_free struct listing *now = list_endpoints(svc, network, l->idx, &n);
    struct told *told = now ? mem_array(n, sizeof *told) : NULL;
    if (!told) return -ENOMEM;
    if (!l->number || !encode_endpoint_changes(l, now, n) ||
        l->changes.len > LOG_SLACK_BYTES + 2 * ENDPOINT_BYTES * n) {
        buf_reset(&l->changes);
        l->number = ++v->n_logs;
    }
    for (size_t i = 0; i < n; i++)
        told[i] = (struct told){now[i].e.address, now[i].e.serving, now[i].e.leaving};
    mem_free(l->told);
    l->told = told;
    l->n_told = n;
    l->idx = svc->app->state->applied_idx;
    buf_fini(&l->all);
    return 0;
}

static int encode_all_endpoints(struct log *l, const struct service *svc, uint32_t network) {
    struct endpoints_writer w = {.to = &l->all};
    const struct serving v = serving_summarize_service(svc, NULL);
    Orlop__Endpoint e;
    buf_init(&l->all, BYTES_MAX);
    list_each (it, &svc->tasks)
        if (serving_endpoint(&v, list_entry(it, struct task, service_link), network, &e))
            endpoints_encode_added(&w, &e);
    if (!buf_error(&l->all)) return 0;
    buf_fini(&l->all);
    return -ENOMEM;
}

static struct log *get_endpoint_log(struct view_shared *v, uint64_t id) {
    struct log *l = index_get(&v->services, id);
    if (l) return l;
    l = mem_zalloc(sizeof *l);
    if (!l || index_set(&v->services, id, l) < 0) {
        mem_free(l);
        return NULL;
    }
    l->id = id;
    buf_init(&l->changes, BYTES_MAX);
    return l;
}

int view_shared_endpoints(struct view_shared *v, const struct service *svc, uint32_t network,
                          uint64_t *place, Orlop__ViewService *out) {
    struct log *l = get_endpoint_log(v, state_view_id(svc, network));
    if (!l) return -ENOMEM;
    bool has_all = l->idx == svc->app->state->applied_idx ||
                   (l->number && l->idx >= svc->ver && *place >> PLACE_BITS == l->number);
    int r = has_all ? 0 : update_endpoint_log(v, l, svc, network);
    out->keeps_endpoints = *place >> PLACE_BITS == l->number;
    if (!r && !out->keeps_endpoints && !l->all.len) r = encode_all_endpoints(l, svc, network);
    if (r < 0) return r;
    const struct buf *b = out->keeps_endpoints ? &l->changes : &l->all;
    size_t from = out->keeps_endpoints ? *place % (1 << PLACE_BITS) : 0;
    if (b->len > from)
        out->endpoint_changes = (ProtobufCBinaryData){b->len - from, (uint8_t *) b->data + from};
    *place = l->number << PLACE_BITS | l->changes.len;
    return 0;
}

void view_shared_drop_endpoint_log(struct view_shared *v, uint64_t id) {
    free_log(index_del(&v->services, id));
}

void view_shared_drop_unused_logs(struct view_shared *v, const struct state *s) {
    const struct log *l;
    for (size_t i = 0; (l = index_next(&v->services, &i));) {
        const struct network *n = state_network(s, state_view_network(l->id));
        if (n && index_get(&n->services, state_view_service(l->id))) continue;
        view_shared_drop_endpoint_log(v, l->id);
        i--; /* the deletion may have moved another entry here */
    }
}

/* --- networks that all nodes need ------------------------------------------------------------ */

/* Connections through other nodes last until their task stops, even if the service no longer wants the port. */
static bool publishes_ports(const struct service *svc) {
    const struct spec_service *wanted = rule_wanted(svc);
    if (wanted && wanted->def->n_ports) return true;
    list_each_entry (const struct task, t, &svc->tasks, service_link)
        if (t->holds && t->def->def->n_ports) return true;
    return false;
}

/* A service that is being removed can hold a reservation without being in the network. Views do not follow those. */
static bool has_member_with_static_address(const struct network *n) {
    const struct service *owner;
    for (size_t i = 0; (owner = index_next(&n->reserved, &i));)
        if (index_get(&n->services, owner->id)) return true;
    return false;
}

static bool concerns_all_nodes(const struct state *s, const struct network *n) {
    /* A node isolates the whole pool. It would take an unknown subnet outside it for the internet. */
    if (!value_subnets_overlap(n->subnet, n->prefix_len, s->pools.networks, s->pools.networks_len))
        return true;
    /* Nodes report their IPv6 addresses, which tenants must not reach, only if they know such a network. */
    if (n->ipv6) return true;
    /* Any container's `dns` may name a static address. */
    if (has_member_with_static_address(n)) return true;

    /* Every node serves every published port. */
    const struct service *svc;
    for (size_t i = 0; (svc = index_next(&n->services, &i));)
        if (publishes_ports(svc)) return true;
    return false;
}

bool view_shared_concerns_all_nodes(struct view_shared *v, const struct state *s,
                                    const struct network *n) {
    static char all, some;
    if (v->audiences_idx != s->applied_idx) index_fini(&v->audiences);
    v->audiences_idx = s->applied_idx;

    char *audience = index_get(&v->audiences, n->id);
    if (!audience) {
        audience = concerns_all_nodes(s, n) ? &all : &some;
        (void) index_set(&v->audiences, n->id, audience); /* only a cache */
    }
    return audience == &all;
}

/* --- routes ---------------------------------------------------------------------------------- */

/* Concatenated routes, each encoded as an element of ViewNetwork.routes. */
struct routes {
    struct buf packed;
    size_t n;
    struct {
        uint32_t node, end;
    } each[];
};

enum { ROUTES_FIELD = 160, ROUTES_TAG_BYTES = 2, ROUTE_BYTES_MAX = 128 };

static void forget_routes(struct view_shared *v) {
    struct routes *r;
    for (size_t i = 0; (r = index_next(&v->networks, &i));) {
        buf_fini(&r->packed);
        mem_free(r);
    }
    index_fini(&v->networks);
}

static void add_route(struct routes *r, const struct state *s, uint32_t address,
                      uint32_t prefix_len, uint32_t node) {
    Orlop__ViewRoute m = ORLOP__VIEW_ROUTE__INIT, *list[] = {&m};
    Orlop__ViewNetwork alone = ORLOP__VIEW_NETWORK__INIT;
    uint8_t bytes[ROUTE_BYTES_MAX];
    m.address = address;
    m.prefix_len = prefix_len;
    m.node = state_node_numbered(s, node)->name;
    alone.routes = list;
    alone.n_routes = 1;
    ensure(orlop__view_network__get_packed_size(&alone) <= sizeof bytes);
    (void) buf_add(&r->packed, bytes, orlop__view_network__pack(&alone, bytes));
    r->each[r->n].node = node;
    r->each[r->n++].end = (uint32_t) r->packed.len;
}

/* One route per block to its owner, plus a /32 route for each address in it that another node
 * holds. */
static const struct routes *routes_of(struct view_shared *v, const struct state *s,
                                      const struct network *n) {
    const struct block *k;
    if (v->routes_idx != s->applied_idx) forget_routes(v);
    v->routes_idx = s->applied_idx;
    struct routes *r = index_get(&v->networks, n->id);
    if (r) return r;
    r = mem_alloc(sizeof *r + blocks_count_upper_bound(n) * BLOCK_SIZE * sizeof r->each[0]);
    if (!r || index_set(&v->networks, n->id, r) < 0) {
        mem_free(r);
        return NULL;
    }
    r->n = 0;
    buf_init(&r->packed, BYTES_MAX);
    for (struct blocks_walk w = {0}; (k = blocks_next(n, &w));) {
        if (n->prefix_len <= BLOCK_PREFIX)
            add_route(r, s, k->address, BLOCK_PREFIX, k->owner);
        else
            add_route(r, s, n->subnet, n->prefix_len, k->owner);
        for (uint32_t at = 0; at < BLOCK_SIZE; at++)
            if (k->holders[at] && k->holders[at] != k->owner)
                add_route(r, s, k->address + at, 32, k->holders[at]);
    }
    return r;
}

/* protobuf-c writes an unknown field as its tag and raw bytes, so the pre-encoded routes are
 * attached as one such field, minus the first tag. */
int view_shared_routes(struct view_shared *v, const struct state *s, const struct network *n,
                       const struct node *self, struct arena *a, Orlop__ViewNetwork *out) {
    const struct routes *r = routes_of(v, s, n);
    if (!r || buf_error(&r->packed)) return -ENOMEM;
    ProtobufCMessageUnknownField *field = arena_alloc(a, sizeof *field + r->packed.len);
    if (!field) return -ENOMEM;
    uint8_t *to = (uint8_t *) (field + 1);
    size_t len = 0, from = 0;
    for (size_t i = 0; i <= r->n; i++) {
        if (i < r->n && r->each[i].node != self->number) continue;
        size_t end = i ? r->each[i - 1].end : 0;
        memcpy(to + len, buf_str(&r->packed) + from, end - from);
        len += end - from;
        if (i < r->n) from = r->each[i].end;
    }
    if (!len) return 0;
    *field = (ProtobufCMessageUnknownField){ROUTES_FIELD, PROTOBUF_C_WIRE_TYPE_LENGTH_PREFIXED,
                                            len - ROUTES_TAG_BYTES, to + ROUTES_TAG_BYTES};
    out->base.unknown_fields = field;
    out->base.n_unknown_fields = 1;
    return 0;
}

void view_shared_fini(struct view_shared *v) {
    struct log *l;
    for (size_t i = 0; (l = index_next(&v->services, &i));) free_log(l);
    index_fini(&v->services);
    index_fini(&v->audiences);
    forget_routes(v);
}
