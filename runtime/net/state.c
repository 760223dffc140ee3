// SPDX-License-Identifier: Apache-2.0
#include "state_int.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "compare.h"
#include "proto/base/mem.h"

struct net__state *net__state_new(void) {
    return mem_zalloc(sizeof(struct net__state));
}

void net__state_free(struct net__state *s) {
    if (!s) return;
    for (size_t i = 0; i < s->n_forwards; i++) mem_free(s->forwards[i].slots);
    mem_free(s->forwards);
    mem_free(s->left);
    mem_free(s->networks);
    mem_free(s->shares);
    mem_free(s->selfs);
    mem_free(s->crosses);
    mem_free(s->peers);
    mem_free(s->machines);
    mem_free(s->remotes);
    mem_free(s->places);
    mem_free(s->opens);
    mem_free(s->statics);
    mem_free(s->machines6);
    ipv6_map_free(s->owned_ipv6);
    mem_free(s);
}

static int compare_words(const void *a, const void *b, size_t words) {
    const uint32_t *x = a, *y = b;
    for (size_t i = 0; i < words; i++)
        if (x[i] != y[i]) return x[i] < y[i] ? -1 : 1;
    return 0;
}

int net__by_key(const void *a, const void *b) {
    const struct net__forward *x = a, *y = b;
    return compare_words(&x->key, &y->key, sizeof x->key / 4);
}

static int by_id(const void *a, const void *b) {
    return compare_words(a, b, 1);
}

int net__by_pair(const void *a, const void *b) {
    return compare_words(a, b, 2);
}

int net__by_open(const void *a, const void *b) {
    return compare_words(a, b, sizeof(struct net__open) / 4);
}

const struct net__forward *net__state_find(const struct net__state *s, const struct net__key *key) {
    if (s->n_forwards == 0) return NULL;
    struct net__forward probe = {.key = *key};
    return bsearch(&probe, s->forwards, s->n_forwards, sizeof probe, net__by_key);
}

const struct net__network *net__state_network(const struct net__state *s, uint32_t id) {
    if (s->n_networks == 0) return NULL;
    return bsearch(&id, s->networks, s->n_networks, sizeof *s->networks, by_id);
}

/* --- slots --- */

/* Slots that keep their place, then the others into the holes, then what becomes or stays stale. */
static int settle_forward(struct net__forward *w, const struct net__forward *old, int64_t now) {
    uint32_t total = old->n_loaded > w->n_live ? old->n_loaded : w->n_live;
    auto_free net__target *slots = mem_array(total + 1, sizeof *slots);
    auto_free bool *filled = mem_array(total + 1, sizeof *filled);
    auto_free bool *used = mem_array(w->n_live + 1, sizeof *used);
    if (!slots || !filled || !used) return -ENOMEM;
    for (uint32_t i = 0; i < old->n_loaded; i++) {
        slots[i] = old->slots[i];
        if (i >= w->n_live) continue;
        const net__target *at = bsearch(&slots[i], w->slots, w->n_live, sizeof *at, compare_u64);
        if (!at || used[at - w->slots]) continue;
        used[at - w->slots] = filled[i] = true;
    }
    for (uint32_t i = 0, next = 0; i < w->n_live; i++) {
        if (filled[i]) continue;
        while (used[next]) next++;
        slots[i] = w->slots[next++];
    }
    w->stale_since_mono_ms = w->n_live < old->n_live ? now : old->stale_since_mono_ms;
    w->n_loaded = total;
    mem_free(w->slots);
    w->slots = steal_ptr(&slots);
    return 0;
}

/* A forward that nobody wants any more: everything of it is stale. */
static int keep_stale(struct net__forward *w, const struct net__forward *old, int64_t now) {
    *w = (struct net__forward){.key = old->key, .service = old->service, .n_loaded = old->n_loaded};
    w->slots = mem_dup(old->slots, old->n_loaded * sizeof *old->slots);
    w->stale_since_mono_ms = old->n_live > 0 ? now : old->stale_since_mono_ms;
    return w->slots ? 0 : -ENOMEM;
}

int net__state_settle(struct net__state *wanted, const struct net__state *loaded,
                      int64_t now_mono_ms) {
    size_t n = wanted->n_forwards;
    struct net__forward *all =
        mem_resize(wanted->forwards, n + loaded->n_forwards + 1, sizeof *wanted->forwards);
    if (!all) return -ENOMEM;
    wanted->forwards = all;
    for (size_t i = 0; i < loaded->n_forwards; i++) {
        const struct net__forward *old = &loaded->forwards[i];
        struct net__forward *w = n ? bsearch(old, all, n, sizeof *w, net__by_key) : NULL;
        int r = 0;
        if (w) {
            r = settle_forward(w, old, now_mono_ms);
        } else if (old->n_loaded > 0) {
            r = keep_stale(&all[wanted->n_forwards], old, now_mono_ms);
            if (r == 0) wanted->n_forwards++;
        }
        if (r < 0) return r;
    }
    qsort(all, wanted->n_forwards, sizeof *all, net__by_key);
    memcpy(wanted->chains, loaded->chains, sizeof wanted->chains);
    return 0;
}

int64_t net__state_trim_due(const struct net__state *s) {
    int64_t due = -1;
    for (size_t i = 0; i < s->n_forwards; i++) {
        const struct net__forward *f = &s->forwards[i];
        int64_t at = f->stale_since_mono_ms + NET__STALE_MS;
        if (f->n_loaded > f->n_live && (due < 0 || at < due)) due = at;
    }
    return due;
}

bool net__forward_due(const struct net__forward *f, int64_t now_mono_ms) {
    return f->n_loaded > f->n_live && f->stale_since_mono_ms <= now_mono_ms - NET__STALE_MS;
}

void net__state_trimmed(struct net__state *s, int64_t now_mono_ms) {
    size_t n = 0;
    for (size_t i = 0; i < s->n_forwards; i++) {
        struct net__forward *f = &s->forwards[i];
        if (net__forward_due(f, now_mono_ms)) f->n_loaded = f->n_live;
        if (f->n_loaded > 0) {
            s->forwards[n++] = *f;
        } else {
            mem_free(f->slots);
        }
    }
    s->n_forwards = n;
}
