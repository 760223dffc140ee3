// SPDX-License-Identifier: Apache-2.0
#include "claims.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "proto/base/log.h"
#include "proto/base/str.h"
#include "proto/model/limits.h"

/* --- host name and size ---------------------------------------------------------------------- */

/* Case-insensitive, like placement constraints. */
static const struct node *find_other_node_by_hostname(const struct state *s, const struct node *but,
                                                      const char *hostname) {
    map_each (const struct node, n, &s->nodes) {
        if (n != but && (strcasecmp(n->inventory->hostname, hostname) == 0 ||
                         strcasecmp(n->name, hostname) == 0))
            return n;
    }
    return NULL;
}

static void revert_duplicate_hostname(const struct state *s, const struct node *n, struct arena *a,
                                      Orlop__Inventory *said) {
    if (strcasecmp(n->inventory->hostname, said->hostname) == 0) return;
    const struct node *other = find_other_node_by_hostname(s, n, said->hostname);
    if (!other) return;
    log_warn("session.claim",
             "node=\"%s\" what=\"it claims the host name of %s\" next=\"it keeps its own\"",
             n->name, other->name);
    char *own = arena_strdup(a, n->inventory->hostname);
    if (own)
        said->hostname = own;
    else
        *str_writable(said->hostname) = 0;
}

/* Returns the earlier capacity as a cap on the reported one, or 0 if they are equal. */
static uint64_t capacity_limit(uint64_t says, uint64_t said_before, uint64_t believed_before) {
    uint64_t most = believed_before ? believed_before : said_before ? said_before : 1;
    return says == most ? 0 : most;
}

static void cap_reported_capacity(const struct node *n, Orlop__Inventory *said) {
    const Orlop__Inventory *was = n->inventory;
    uint64_t memory =
                 capacity_limit(said->memory_bytes, was->memory_bytes, was->believed_memory_bytes),
             cpu = capacity_limit(said->cpu_millis, was->cpu_millis, was->believed_cpu_millis);
    said->believed_memory_bytes = memory;
    said->believed_cpu_millis = cpu;
    /* The kernel's usable memory varies slightly between boots. */
    if ((memory && said->memory_bytes / 9 * 8 > memory) || (cpu && said->cpu_millis > cpu))
        log_warn("session.claim",
                 "node=\"%s\" what=\"it reports more CPU or memory\" next=\"spreading uses the old "
                 "size until it restarts while cordoned\"",
                 n->name);
}

void claims_sanitize_inventory(const struct state *s, const char *node, bool trusted,
                               struct arena *a, Orlop__Inventory *said) {
    const struct node *n = state_node(s, node);
    said->believed_memory_bytes = said->believed_cpu_millis = 0;
    said->n_known_addresses = 0;
    if (!n || trusted) return;
    revert_duplicate_hostname(s, n, a, said);
    if (n->mode == ORLOP__NODE_MODE__NODE_ACTIVE) cap_reported_capacity(n, said);
}

/* --- the key for WireGuard ------------------------------------------------------------------- */

static bool has_key(const struct node *n, const Orlop__Inventory *inv) {
    const ProtobufCBinaryData *a = &n->inventory->wireguard_key, *b = &inv->wireguard_key;
    return a->len && a->len == b->len && memcmp(a->data, b->data, a->len) == 0;
}

int claims_check_wireguard_key(const struct state *s, const char *node,
                               const Orlop__Inventory *said, struct err *why) {
    const struct node *self = state_node(s, node);
    if (self && has_key(self, said)) return 0;
    map_each (const struct node, other, &s->nodes) {
        if (has_key(other, said))
            return err_say(why, -EEXIST,
                           "this node has the WireGuard key of node %s: if it replaces that node, "
                           "run 'orlop node rm'; otherwise delete cluster/wireguard.key from its "
                           "state directory and restart its agent",
                           other->name);
    }
    return 0;
}

/* --- addresses ------------------------------------------------------------------------------- */

static int by_value(const void *a, const void *b) {
    const uint32_t *x = a, *y = b;
    return (*x > *y) - (*x < *y);
}

static bool is_known(const Orlop__Inventory *inv, uint32_t address) {
    return bsearch(&address, inv->known_addresses, inv->n_known_addresses, sizeof address,
                   by_value);
}

/* Copies INV's IPv4 addresses to RET, which needs n_addresses + 1 elements, and returns their
 * number. The first may be 0. */
static size_t addresses_of(const Orlop__Inventory *inv, uint32_t *ret) {
    size_t n = 0;
    ret[n++] = inv->address;
    for (size_t i = 0; i < inv->n_addresses; i++) n += str_to_ipv4(inv->addresses[i], &ret[n]) == 0;
    return n;
}

/* Known addresses are never dropped, so they survive an interface going down. */
int claims_update_known_addresses(const struct state *s, const char *node, uint32_t from,
                                  struct arena *a, Orlop__Inventory *inv) {
    const struct node *self = state_node(s, node);
    const Orlop__Inventory *was = self ? self->inventory : inv;
    size_t n = was->n_known_addresses;
    uint32_t *v = arena_alloc(a, (n + was->n_addresses + 2) * sizeof *v);
    if (!v) return -ENOMEM;
    if (n)
        memcpy(v, was->known_addresses, n * sizeof *v);
    else
        n = addresses_of(was, v);
    if (from && n < 2 * LIMIT_LIST) v[n++] = from;
    qsort(v, n, sizeof *v, by_value);
    inv->known_addresses = v;
    inv->n_known_addresses = 1;
    for (size_t i = 1; i < n; i++)
        if (v[i] != v[inv->n_known_addresses - 1]) v[inv->n_known_addresses++] = v[i];
    return 0;
}

int claims_list_unverified_addresses(const Orlop__Inventory *inv, struct arena *a, uint32_t **ret,
                                     size_t *ret_n) {
    *ret_n = 0;
    if (!inv->n_known_addresses) return 0;
    uint32_t *v = *ret = arena_alloc(a, (inv->n_addresses + 1) * sizeof *v);
    if (!v) return -ENOMEM;
    for (size_t i = 0, n = addresses_of(inv, v); i < n; i++)
        if (v[i] && !is_known(inv, v[i])) v[(*ret_n)++] = v[i];
    return 0;
}
