// SPDX-License-Identifier: Apache-2.0
#include "fit_query.h"

#include <errno.h>
#include <string.h>

#include "proto/base/buf.h"
#include "proto/base/mem.h"
#include "proto/model/microvm.h"
#include "proto/model/userns_mode.h"
#include "scheduler/state/nodes/node_support.h"
#include "scheduler/state/reach.h"

/* The length prefix keeps different lists from producing the same key. */
static void add_key_part(struct buf *b, char kind, const char *text) {
    buf_putc(b, kind);
    for (size_t len = strlen(text); len; len /= 10) buf_putc(b, (char) ('0' + len % 10));
    buf_putc(b, ':');
    buf_puts(b, text);
}

static void add_devices_to_key(struct buf *b, const Orlop__Service *def) {
    for (size_t i = 0; i < def->n_device_requests; i++) {
        const Orlop__DeviceRequest *d = def->device_requests[i];
        add_key_part(b, *d->resource ? 'R' : 'D', d->kind);
        if (!d->any) add_key_part(b, 'N', d->name);
    }
    for (size_t i = 0; i < def->n_generic_resources; i++)
        buf_printf(b, "G%u=%s;", def->generic_resources[i]->count, def->generic_resources[i]->kind);
}

/* Dependencies move without invalidating the cached results, so the key lists the nodes that are cut off from them. */
static void add_blocked_links_to_key(struct buf *b, const struct place *p) {
    const Orlop__BlockedLinks *links = p->s->links->blocked;
    buf_putc(b, p->svc->app->spec->has_routes ? 'r' : 'l');
    for (size_t i = 0; p->def->def->n_depends_on && i < links->n_nodes; i++) {
        const struct node *n = state_node_numbered(p->s, links->nodes[i]->number);
        if (n && reach_lacks_dependency(n, p->svc, p->def, NULL)) buf_printf(b, "x%u;", n->number);
    }
}

/* Writes nothing if the query does not apply to the service. */
static void write_query_key(const struct place *p, const struct affinities *l, size_t which,
                            struct buf *b) {
    const Orlop__Service *def = p->def->def;
    const Orlop__Placement *how = def->placement;
    if (which == FIT_ALLOWS) {
        if (microvm_wanted(def)) buf_putc(b, 'v');
        if (userns_wanted(def)) buf_putc(b, 'u');
        if (node_support_needs_kvm(p->s, p->def)) buf_putc(b, 'k');
        if (node_support_needs_egress(p->s, p->def)) buf_putc(b, 'e');
        if (node_support_needs_ipv6(p->s, p->def)) buf_putc(b, 'i');
        if (p->def->def->start_needs_lease) buf_putc(b, 'l');
        if (p->def->for_managers) buf_putc(b, 'm');
        if (*def->sandbox) buf_putc(b, 's');
        if (*def->kernel) add_key_part(b, 'K', def->kernel);
        add_devices_to_key(b, def);
        for (size_t i = 0; how && i < how->n_constraints; i++)
            add_key_part(b, 'c', how->constraints[i]);
    } else if (which == FIT_TIER) {
        if (def->resources && def->resources->root_bytes && !microvm_wanted(def)) buf_putc(b, 'd');
        if (def->n_device_requests) buf_putc(b, 'g');
        if (p->s->links && def->n_networks) add_blocked_links_to_key(b, p);
        for (size_t i = 0; i < l->n_nodes; i++)
            add_key_part(b, l->nodes[i].avoid ? 'a' : 'p', l->nodes[i].constraint);
    } else if (how && which - FIT_ZONE < how->n_spread) {
        add_key_part(b, 's', how->spread[which - FIT_ZONE]);
    }
}

void fit_query_write_requirements(const struct place *p, struct buf *b) {
    write_query_key(p, NULL, FIT_ALLOWS, b);
}

static int assign_zone_numbers(const struct fit_nodes *x, const char *spread, uint16_t *ret,
                               uint32_t *ret_n) {
    struct map seen = {0};
    int r = 0;
    for (uint32_t i = 0; i < x->n_rows && !r; i++) {
        const char *value = place__spread_label_value(x->rows[i].node, spread);
        uintptr_t zone = value ? (uintptr_t) map_get(&seen, value) : 0;
        if (value && !zone) r = map_set(&seen, value, (void *) (zone = map_len(&seen) + 1));
        ret[i] = (uint16_t) zone;
    }
    *ret_n = (uint32_t) map_len(&seen) + 1;
    map_fini(&seen);
    return r;
}

static int evaluate_query(struct fit_nodes *x, const struct place *p, const struct affinities *l,
                          size_t which, const char *question) {
    enum { MISSES = 2 * LIMIT_AFFINITIES + 1 };
    auto_free uint16_t *values = mem_array(x->n_rows, sizeof *values);
    uint32_t n_values = (uint32_t) PLACE_HANDICAPS * MISSES;
    if (!values) return -ENOMEM;
    if (which >= FIT_ZONE &&
        assign_zone_numbers(x, p->def->def->placement->spread[which - FIT_ZONE], values,
                            &n_values) < 0)
        return -ENOMEM;
    for (uint32_t i = 0; which < FIT_ZONE && i < x->n_rows; i++) {
        const struct node *n = x->rows[i].node;
        if (which == FIT_ALLOWS)
            values[i] = rule_allows(n, p->def, NULL) == 0;
        else
            values[i] = (uint16_t) (place__count_unmet_affinities(l, n) +
                                    place__node_penalty(p, n) * MISSES);
    }
    return fit_nodes_add_query(x, question, values, n_values);
}

static int resolve_queries(struct fit_nodes *x, const struct place *p, const struct affinities *l,
                           struct buf questions[static FIT_QUERIES],
                           const struct fit_results *ret[static FIT_QUERIES]) {
    bool known = true;
    for (size_t i = 0; i < FIT_QUERIES; i++) {
        if (buf_error(&questions[i]) < 0) return -ENOMEM;
        ret[i] = questions[i].len ? fit_nodes_cached_results(x, buf_str(&questions[i])) : NULL;
        known &= ret[i] || !questions[i].len;
    }
    if (known) return 0;
    fit_nodes_reset_cache_if_full(x);
    for (size_t i = 0; i < FIT_QUERIES; i++) {
        if (!questions[i].len) continue;
        const char *text = buf_str(&questions[i]);
        if (!fit_nodes_cached_results(x, text) && evaluate_query(x, p, l, i, text) < 0)
            return -ENOMEM;
        ret[i] = fit_nodes_cached_results(x, text);
    }
    return 0;
}

int fit_query(struct fit_nodes *x, const struct place *p, const struct affinities *l,
              const struct fit_results *ret[static FIT_QUERIES]) {
    struct buf questions[FIT_QUERIES];
    for (size_t i = 0; i < FIT_QUERIES; i++) {
        buf_init(&questions[i], SPEC_BUDGET_BYTES);
        write_query_key(p, l, i, &questions[i]);
    }
    int r = resolve_queries(x, p, l, questions, ret);
    for (size_t i = 0; i < FIT_QUERIES; i++) buf_fini(&questions[i]);
    return r;
}
