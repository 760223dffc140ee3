// SPDX-License-Identifier: Apache-2.0
#include "image_sources.h"

#include <stdio.h>

#include "proto/base/mem.h"
#include "proto/base/str.h"

void image_sources_init(struct image_sources *h) {
    list_init(&h->all);
}

static void free_if_dropped_and_unused(struct holder *h) {
    if (h->users || !h->gone) return;
    list_del(&h->link);
    mem_free(h);
}

void image_sources_fini(struct image_sources *h) {
    list_each_safe (it, &h->all) image_sources_drop(list_entry(it, struct holder, link));
}

struct holder *image_sources_add(struct image_sources *h, const char *node) {
    list_each_entry (struct holder, old, &h->all, link) {
        if (!str_eq(old->node, node)) continue;
        old->gone = false;
        return old;
    }
    struct holder *new = mem_zalloc(sizeof *new);
    if (!new) return NULL;
    snprintf(new->node, sizeof new->node, "%s", node);
    list_add_tail(&h->all, &new->link);
    return new;
}

void image_sources_drop(struct holder *h) {
    h->gone = true;
    free_if_dropped_and_unused(h);
}

size_t image_sources_count(const struct image_sources *h) {
    size_t n = 0;
    list_each (it, &h->all) n += !list_entry(it, struct holder, link)->gone;
    return n;
}

void holder_ref(struct holder *h) {
    h->users++;
}

void holder_unref(struct holder *h) {
    h->users--;
    free_if_dropped_and_unused(h);
}

/* Length of the transfer chain from H to a node with the complete image. Returns
 * IMAGE_SOURCES_CHAIN_MAX if the chain is too long or contains NODE. */
static unsigned chain_length(const struct holder *h, const char *node) {
    unsigned n = 0;
    for (; h && n < IMAGE_SOURCES_CHAIN_MAX; h = h->from, n++)
        if (str_eq(h->node, node)) return IMAGE_SOURCES_CHAIN_MAX;
    return n;
}

/* Lower is better. Penalties, most significant first: being NOT_FROM, needing a relay through the
 * scheduler, failed transfers, active uploads, chain length. */
static unsigned source_selection_cost(const struct holder *h, const char *not_from, unsigned hops) {
    unsigned failed =
        h->failed < IMAGE_SOURCES_FAILED_MAX ? h->failed : IMAGE_SOURCES_FAILED_MAX - 1;
    unsigned c = str_eq(h->node, not_from) * 2u + h->by_scheduler;
    c = c * IMAGE_SOURCES_FAILED_MAX + failed;
    c = c * IMAGE_SOURCES_UPLOADS_MAX + h->gives;
    return c * IMAGE_SOURCES_CHAIN_MAX + hops;
}

struct holder *image_sources_choose(const struct image_sources *h, const char *node,
                                    const char *not_from, int64_t now_ms, bool *ret_busy) {
    struct holder *best = NULL;
    unsigned least = 0;
    *ret_busy = false;
    list_each_entry (struct holder, v, &h->all, link) {
        unsigned hops = chain_length(v, node);
        if (v->gone || hops == IMAGE_SOURCES_CHAIN_MAX) continue;
        *ret_busy = true;
        if (v->gives >= IMAGE_SOURCES_UPLOADS_MAX || now_ms < v->not_before_ms) continue;
        unsigned c = source_selection_cost(v, not_from, hops);
        if (best && c >= least) continue;
        best = v;
        least = c;
    }
    if (best) *ret_busy = false;
    return best;
}
