// SPDX-License-Identifier: Apache-2.0
/* Incremental updates: extracts the affected part of the state and merges it back, in one pass over the sorted
 * arrays. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "compare.h"
#include "proto/base/mem.h"
#include "proto/base/vec.h"
#include "proto/model/value.h"
#include "state.h"
#include "state_int.h"

/* What is touched, sorted. */
struct touched {
    uint64_t *ids;
    uint32_t *addresses;
    size_t n_ids, n_addresses;
};

static int touched_init(struct touched *t, const struct net_change *c) {
    *t = (struct touched){.n_ids = c->n_services + c->n_services_gone,
                          .n_addresses = c->n_addresses};
    t->ids = mem_array(t->n_ids + 1, sizeof *t->ids);
    t->addresses = mem_array(t->n_addresses + 1, sizeof *t->addresses);
    if (!t->ids || !t->addresses) return -ENOMEM;
    for (size_t i = 0; i < c->n_services; i++) t->ids[i] = c->services[i]->id;
    for (size_t i = 0; i < c->n_services_gone; i++) t->ids[c->n_services + i] = c->services_gone[i];
    for (size_t i = 0; i < c->n_addresses; i++) t->addresses[i] = c->addresses[i];
    qsort(t->ids, t->n_ids, sizeof *t->ids, compare_u64);
    qsort(t->addresses, t->n_addresses, sizeof *t->addresses, compare_u32);
    return 0;
}

static void touched_fini(struct touched *t) {
    mem_free(t->ids);
    mem_free(t->addresses);
}

/* --- cutting out --- */

/* Forwards of the touched services, and what lies stale under a key that one of them wants now. A
 * live one there means that two services want the same: then everything has to be looked at. */
static int cut_forwards(const struct net__state *loaded, const struct touched *t,
                        const struct net__state *new, struct net__state *old) {
    size_t room = new->n_forwards;
    for (size_t i = 0; i < loaded->n_forwards; i++)
        room += bsearch(&loaded->forwards[i].service, t->ids, t->n_ids, sizeof *t->ids,
                        compare_u64) != NULL;
    old->forwards = mem_array(room + 1, sizeof *old->forwards);
    if (!old->forwards) return -ENOMEM;
    for (size_t i = 0; i < loaded->n_forwards; i++) {
        const struct net__forward *f = &loaded->forwards[i];
        if (!bsearch(&f->service, t->ids, t->n_ids, sizeof *t->ids, compare_u64)) {
            if (f->n_live > 0) old->chains[f->key.kind][f->n_live] |= NET__CHAIN_BUSY;
            if (!net__state_find(new, &f->key)) continue;
            if (f->n_live > 0) return -EAGAIN;
        }
        struct net__forward copy = *f;
        copy.slots = mem_dup(f->slots, f->n_loaded * sizeof *f->slots);
        if (!copy.slots) return -ENOMEM;
        old->forwards[old->n_forwards++] = copy;
    }
    return 0;
}

static uint64_t service_of(const struct net__open *o) {
    return (uint64_t) o->service[1] << 32 | o->service[0];
}

static int cut_opens(const struct net__state *loaded, const struct touched *t,
                     struct net__state *old) {
    size_t n = 0;
    for (int fill = 0; fill < 2; fill++) {
        for (size_t i = 0; i < loaded->n_opens; i++) {
            uint64_t id = service_of(&loaded->opens[i]);
            if (!bsearch(&id, t->ids, t->n_ids, sizeof id, compare_u64)) continue;
            if (fill) old->opens[old->n_opens] = loaded->opens[i];
            *(fill ? &old->n_opens : &n) += 1;
        }
        if (!fill) old->opens = mem_array(n + 1, sizeof *old->opens);
        if (!old->opens) return -ENOMEM;
    }
    return 0;
}

static bool is_touched(const struct touched *t, uint32_t source) {
    return bsearch(&source, t->addresses, t->n_addresses, sizeof source, compare_u32) != NULL;
}

static int cut_local(const struct net__state *loaded, const struct touched *t,
                     struct net__state *old) {
    size_t selfs = 0, crosses = 0;
    for (size_t i = 0; i < loaded->n_selfs; i++) selfs += is_touched(t, loaded->selfs[i].source);
    for (size_t i = 0; i < loaded->n_crosses; i++)
        crosses += is_touched(t, loaded->crosses[i].source);
    old->selfs = mem_array(selfs + 1, sizeof *old->selfs);
    old->crosses = mem_array(crosses + 1, sizeof *old->crosses);
    if (!old->selfs || !old->crosses) return -ENOMEM;
    for (size_t i = 0; i < loaded->n_selfs; i++)
        if (is_touched(t, loaded->selfs[i].source)) old->selfs[old->n_selfs++] = loaded->selfs[i];
    for (size_t i = 0; i < loaded->n_crosses; i++)
        if (is_touched(t, loaded->crosses[i].source))
            old->crosses[old->n_crosses++] = loaded->crosses[i];
    return 0;
}

static bool is_in_networks(const struct net_view *view, uint32_t address) {
    for (size_t i = 0; i < view->n_networks; i++) {
        const Orlop__ViewNetwork *n = view->networks[i];
        if (value_subnets_overlap(address, 32, n->subnet, n->prefix_len)) return true;
    }
    return false;
}

/* Accepted networks do not overlap, so an address identifies its network. */
static int cut_routes(const struct net__state *loaded, const struct net_view *rerouted,
                      struct net__state *old) {
    size_t remotes_cap = 0, places_cap = 0;
    for (size_t i = 0; i < loaded->n_remotes; i++) {
        if (!is_in_networks(rerouted, loaded->remotes[i].subnet)) continue;
        if (array_grow(&old->remotes, &remotes_cap, old->n_remotes + 1) < 0) return -ENOMEM;
        old->remotes[old->n_remotes++] = loaded->remotes[i];
    }
    for (size_t i = 0; i < loaded->n_places; i++) {
        if (!is_in_networks(rerouted, loaded->places[i].subnet)) continue;
        if (array_grow(&old->places, &places_cap, old->n_places + 1) < 0) return -ENOMEM;
        old->places[old->n_places++] = loaded->places[i];
    }
    return 0;
}

static int cut(const struct net__state *loaded, const struct net_change *c,
               const struct net__state *new, struct net__state *old) {
    struct touched t;
    int r = touched_init(&t, c);
    if (r == 0) r = cut_forwards(loaded, &t, new, old);
    if (r == 0) r = cut_opens(loaded, &t, old);
    if (r == 0) r = cut_local(loaded, &t, old);
    if (r == 0 && c->rerouted) r = cut_routes(loaded, c->rerouted, old);
    touched_fini(&t);
    return r;
}

static size_t count_slots(const struct net__state *s) {
    size_t n = 0;
    for (size_t i = 0; i < s->n_forwards; i++) n += s->forwards[i].n_loaded;
    return n;
}

int net__state_part(const struct net_config *cfg, const struct net__state *loaded,
                    const struct net_change *change, int64_t now_mono_ms, struct net__part *ret,
                    struct err *err) {
    if (loaded->doubled || loaded->n_left || loaded->n_selfs + change->n_local > NET__LOCAL_MAX)
        return -EAGAIN;
    struct net__part p = {.old = net__state_new()};
    int r = p.old ? net__state_from_change(cfg, loaded, change, &p.new, err)
                  : err_set(err, -ENOMEM, "network state");
    if (r == 0 && (p.new->doubled || count_slots(loaded) + count_slots(p.new) > NET__TARGETS_MAX))
        r = -EAGAIN;
    if (r == 0) {
        memcpy(p.old->chains, loaded->chains, sizeof p.old->chains);
        p.old->own = loaded->own;
        p.old->dual_stack = loaded->dual_stack;
        p.old->ipv6 = loaded->ipv6;
        r = cut(loaded, change, p.new, p.old);
        if (r == 0 && loaded->n_opens - p.old->n_opens + p.new->n_opens > NET__TARGETS_MAX)
            r = -EAGAIN;
        if (r == 0) r = net__state_settle(p.new, p.old, now_mono_ms);
        if (r == -ENOMEM) (void) err_set(err, r, "cannot compare the network with what is loaded");
    }
    if (r < 0) {
        net__part_fini(&p);
        return r;
    }
    *ret = p;
    return 0;
}

void net__part_fini(struct net__part *p) {
    net__state_free(p->old);
    net__state_free(p->new);
    *p = (struct net__part){0};
}

/* --- putting back --- */

struct array {
    void *v;
    size_t n;
};

/* ALL without OLD (all of them are in it) and with NEW; each sorted by COMPARE. */
static int merge(struct array all, struct array old, struct array new, size_t size,
                 int (*compare)(const void *, const void *), struct array *ret) {
    char *out = mem_array(all.n + new.n + 1, size), *to = out;
    if (!out) return -ENOMEM;
    const char *a = all.v, *o = old.v, *n = new.v;
    const char *a_end = a + all.n * size, *o_end = o + old.n * size, *n_end = n + new.n *size;
    while (a < a_end || n < n_end) {
        if (n < n_end && (a == a_end || compare(n, a) < 0)) {
            memcpy(to, n, size);
            n += size;
        } else if (o < o_end && compare(o, a) == 0) {
            o += size;
            a += size;
            continue;
        } else {
            memcpy(to, a, size);
            a += size;
        }
        to += size;
    }
    *ret = (struct array){out, (size_t) (to - out) / size};
    return 0;
}

/* The slots of what is cut out; those of PART's copies go with it. */
static void free_cut_slots(struct net__state *loaded, const struct net__state *old) {
    for (size_t i = 0; i < old->n_forwards; i++) {
        struct net__forward *f = bsearch(&old->forwards[i], loaded->forwards, loaded->n_forwards,
                                         sizeof *f, net__by_key);
        if (f) mem_free(f->slots);
    }
}

#define ARRAY(s, what) ((struct array){(s)->what, (s)->n_##what})

#define REPLACE(s, what, with)                                                                     \
    do {                                                                                           \
        mem_free((s)->what);                                                                       \
        (s)->what = (with).v;                                                                      \
        (s)->n_##what = (with).n;                                                                  \
    } while (0)

int net__state_merge(struct net__state *loaded, struct net__part *p) {
    struct array forwards = {0}, selfs = {0}, crosses = {0}, opens = {0}, remotes = {0},
                 places = {0};
    bool rerouted = p->old->n_remotes || p->new->n_remotes;
    int r = merge(ARRAY(loaded, forwards), ARRAY(p->old, forwards), ARRAY(p->new, forwards),
                  sizeof *loaded->forwards, net__by_key, &forwards);
    if (r == 0)
        r = merge(ARRAY(loaded, selfs), ARRAY(p->old, selfs), ARRAY(p->new, selfs),
                  sizeof *loaded->selfs, net__by_pair, &selfs);
    if (r == 0)
        r = merge(ARRAY(loaded, crosses), ARRAY(p->old, crosses), ARRAY(p->new, crosses),
                  sizeof *loaded->crosses, net__by_pair, &crosses);
    if (r == 0)
        r = merge(ARRAY(loaded, opens), ARRAY(p->old, opens), ARRAY(p->new, opens),
                  sizeof *loaded->opens, net__by_open, &opens);
    if (r == 0 && rerouted)
        r = merge(ARRAY(loaded, remotes), ARRAY(p->old, remotes), ARRAY(p->new, remotes),
                  sizeof *loaded->remotes, net__by_pair, &remotes);
    if (r == 0 && rerouted)
        r = merge(ARRAY(loaded, places), ARRAY(p->old, places), ARRAY(p->new, places),
                  sizeof *loaded->places, net__by_pair, &places);
    if (r < 0) {
        mem_free(forwards.v);
        mem_free(selfs.v);
        mem_free(crosses.v);
        mem_free(opens.v);
        mem_free(remotes.v);
        return r;
    }

    free_cut_slots(loaded, p->old);
    REPLACE(loaded, forwards, forwards);
    REPLACE(loaded, selfs, selfs);
    REPLACE(loaded, crosses, crosses);
    REPLACE(loaded, opens, opens);
    if (rerouted) REPLACE(loaded, remotes, remotes);
    if (rerouted) REPLACE(loaded, places, places);
    memcpy(loaded->chains, p->new->chains, sizeof loaded->chains);
    p->new->n_forwards = 0; /* their slots are LOADED's now */
    return 0;
}
