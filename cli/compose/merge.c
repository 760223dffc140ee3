// SPDX-License-Identifier: Apache-2.0
/* Merges values by the schema's rules. The result may share nodes with both inputs, which must not be used again.
 * Source positions are kept. */
#include <string.h>

#include "schema.h"

/* N without what is tagged !reset; the tags have done their work. */
static struct cf_node *strip(struct cf_node *n) {
    if (n->tag == CF_TAG_RESET) return NULL;
    n->tag = CF_TAG_NONE;
    uint32_t kept = 0;
    if (n->kind == CF_MAP) {
        for (uint32_t i = 0; i < n->n; i++)
            if (strip(n->entries[i].value)) n->entries[kept++] = n->entries[i];
    } else if (n->kind == CF_SEQ) {
        for (uint32_t i = 0; i < n->n; i++)
            if (strip(n->items[i])) n->items[kept++] = n->items[i];
    } else {
        return n;
    }
    if (kept != n->n) n->index = NULL;
    n->n = kept;
    return n;
}

/* ---- one form for what has two ---- */

/* ["A=1", "B"] -> {A: "1", B: null} */
static struct cf_node *as_pairs(struct compose_project *c, struct cf_node *n) {
    if (n->kind != CF_SEQ) return n;
    struct cf_node *map = cf_new(c, CF_MAP, n);
    for (uint32_t i = 0; i < n->n; i++) {
        struct cf_node *item = n->items[i];
        const char *s = cf_scalar_text(c, item);
        if (!s) return n; /* the check says so */
        const char *eq = strchr(s, '=');
        struct cf_node *v = eq ? cf_new_str(c, eq + 1, item) : cf_new(c, CF_NULL, item);
        cf_put(c, map, eq ? cf_strndup(c, s, (size_t) (eq - s)) : s, v);
    }
    return map;
}

static struct cf_node *as_list(struct compose_project *c, struct cf_node *n) {
    if (n->kind == CF_SEQ || n->kind == CF_MAP || n->kind == CF_NULL) return n;
    struct cf_node *seq = cf_new(c, CF_SEQ, n);
    cf_push(c, seq, n);
    return seq;
}

/* ["a"] -> {a: null}, or what a dependency in a list means. */
static struct cf_node *as_names(struct compose_project *c, struct cf_node *n,
                                const struct cf_key *k) {
    if (n->kind != CF_SEQ) return n;
    struct cf_node *map = cf_new(c, CF_MAP, n);
    for (uint32_t i = 0; i < n->n; i++) {
        struct cf_node *item = n->items[i];
        if (item->kind != CF_STR) return n;
        struct cf_node *v = cf_new(c, CF_NULL, item);
        if (str_eq(k->name, "depends_on")) {
            v = cf_new(c, CF_MAP, item);
            cf_put(c, v, "condition", cf_new_str(c, "service_started", item));
            cf_put(c, v, "required", cf_new_bool(c, true, item));
        }
        cf_put(c, map, item->s, v);
    }
    return map;
}

static struct cf_node *as_build(struct compose_project *c, struct cf_node *n) {
    if (n->kind != CF_STR) return n;
    struct cf_node *map = cf_new(c, CF_MAP, n);
    cf_put(c, map, "context", n);
    return map;
}

/* {host: ip, host: [ip, ip]} -> ["host=ip", ...] */
static struct cf_node *as_hosts(struct compose_project *c, struct cf_node *n) {
    if (n->kind != CF_MAP) return n;
    struct cf_node *seq = cf_new(c, CF_SEQ, n);
    for (uint32_t i = 0; i < n->n; i++) {
        struct cf_node *v = as_list(c, n->entries[i].value);
        for (uint32_t j = 0; v->kind == CF_SEQ && j < v->n; j++) {
            const char *ip = cf_scalar_text(c, v->items[j]);
            if (!ip) return n;
            cf_push(c, seq,
                    cf_new_str(c, cf_printf(c, "%s=%s", n->entries[i].key, ip), v->items[j]));
        }
    }
    return seq;
}

/* 5 -> {soft: 5, hard: 5} */
static struct cf_node *as_limits(struct compose_project *c, struct cf_node *n) {
    if (n->kind == CF_MAP || n->kind == CF_SEQ) return n;
    struct cf_node *map = cf_new(c, CF_MAP, n);
    cf_put(c, map, "soft", n);
    cf_put(c, map, "hard", n);
    return map;
}

static struct cf_node *one_form(struct compose_project *c, struct cf_node *n,
                                const struct cf_key *k) {
    switch (k->type->merge) {
    case CF_MERGE_KEYVALUE:
        return as_pairs(c, n);
    case CF_MERGE_TEXTS:
        return as_list(c, n);
    case CF_MERGE_NAMES:
        return as_names(c, n, k);
    case CF_MERGE_BUILD:
        return as_build(c, n);
    case CF_MERGE_HOSTS:
        return as_hosts(c, n);
    case CF_MERGE_LIMITS:
        return as_limits(c, n);
    case CF_MERGE_DEEP:
    case CF_MERGE_REPLACE:
    case CF_MERGE_LOGGING:
    case CF_MERGE_SUBNETS:
        return n;
    }
    return n;
}

/* ---- merging ---- */

/* "A" without a value is one of its own: what the environment says. */
static struct cf_node *merge_maps(struct compose_project *c, struct cf_node *base,
                                  struct cf_node *over, const struct cf_key *k) {
    bool pairs = k && k->type->merge == CF_MERGE_KEYVALUE;
    for (uint32_t i = 0; i < over->n; i++) {
        const char *name = over->entries[i].key;
        size_t mark = cf_enter(c, name);
        struct cf_node *v = cf_merge(c, pairs ? NULL : cf_get(base, name), over->entries[i].value,
                                     cf_key_below(k, name));
        cf_leave(c, mark);
        if (v)
            cf_put(c, base, name, v);
        else
            cf_del(base, name);
    }
    return base;
}

/* The same for equal trees. Lists may be long: each is compared with one item at most. */
static uint64_t hash_of(const struct cf_node *n) {
    uint64_t h = n->kind;
    if (n->kind == CF_STR) return str_hash(n->s, strlen(n->s));
    if (n->kind == CF_BOOL) return h + n->b;
    if (n->kind == CF_INT) return h + n->u;
    for (uint32_t i = 0; n->kind == CF_SEQ && i < n->n; i++) h = h * 31 + hash_of(n->items[i]);
    for (uint32_t i = 0; n->kind == CF_MAP && i < n->n; i++)
        h += str_hash(n->entries[i].key, strlen(n->entries[i].key)) ^
             hash_of(n->entries[i].value) * 31;
    return h;
}

static const char *hash_text(struct compose_project *c, const struct cf_node *n) {
    return cf_printf(c, "%llx", (unsigned long long) hash_of(n));
}

/* What BASE has already is not said twice. Where items have an identity, the last one counts:
 * cf_unify() sees to that. */
static struct cf_node *append(struct compose_project *c, struct cf_node *base, struct cf_node *over,
                              const struct cf_key *k) {
    struct cf_node *known = cf_new(c, CF_MAP, NULL);
    for (uint32_t i = 0; k && !k->identity && i < base->n; i++)
        cf_put(c, known, hash_text(c, base->items[i]), base->items[i]);
    for (uint32_t i = 0; i < over->n; i++) {
        struct cf_node *item = strip(over->items[i]);
        const struct cf_node *same = item && known->n ? cf_get(known, hash_text(c, item)) : NULL;
        if (item && !(same && cf_equal(same, item))) cf_push(c, base, item);
    }
    return base;
}

/* The subnets of OVER, each with what BASE says of the same one: the others would stay beside what
 * was to replace them. */
static struct cf_node *merge_subnets(struct compose_project *c, const struct cf_node *base,
                                     struct cf_node *over, const struct cf_key *k) {
    struct cf_node *known = cf_new(c, CF_MAP, NULL), *merged = cf_new(c, CF_SEQ, over);
    for (uint32_t i = 0; i < base->n; i++) {
        const char *subnet = cf_get_str(base->items[i], "subnet");
        if (subnet) cf_put(c, known, subnet, base->items[i]);
    }
    for (uint32_t i = 0; i < over->n; i++) {
        const char *subnet = cf_get_str(over->items[i], "subnet");
        struct cf_node *old = subnet ? cf_get(known, subnet) : NULL;
        struct cf_node *item = cf_merge(c, old, over->items[i], k->item);
        if (old) cf_put(c, known, subnet, cf_new(c, CF_NULL, NULL)); /* said twice it is two */
        if (item) cf_push(c, merged, item);
    }
    return merged;
}

static bool same_driver(const struct cf_node *a, const struct cf_node *b) {
    const char *x = cf_get_str(a, "driver"), *y = cf_get_str(b, "driver");
    return !x || !y || str_eq(x, y);
}

struct cf_node *cf_merge(struct compose_project *c, struct cf_node *base, struct cf_node *over,
                         const struct cf_key *k) {
    enum cf_merge how = k ? k->type->merge : CF_MERGE_DEEP;
    if (over->tag == CF_TAG_RESET) return NULL;
    if (over->tag == CF_TAG_OVERRIDE || !base || base->kind == CF_NULL) return strip(over);
    if (how == CF_MERGE_REPLACE) return strip(over); /* null, too: the image's own command */
    if (over->kind == CF_NULL) return base;
    if (k) {
        base = one_form(c, base, k);
        over = one_form(c, over, k);
    }
    if (how == CF_MERGE_LOGGING && !same_driver(base, over)) return strip(over);
    if (base->kind == CF_MAP && over->kind == CF_MAP) return merge_maps(c, base, over, k);
    if (base->kind == CF_SEQ && over->kind == CF_SEQ) {
        if (how == CF_MERGE_SUBNETS) return merge_subnets(c, base, over, k);
        return append(c, base, over, k);
    }
    return strip(over); /* another form of it, or wrong: the check says so */
}

/* ---- one item per identity ---- */

static void unify_list(struct compose_project *c, struct cf_node *n, const struct cf_key *k) {
    struct cf_node *places =
        cf_new(c, CF_MAP, NULL); /* identity -> its place, 1-based, as a number */
    uint32_t kept = 0;
    for (uint32_t i = 0; i < n->n; i++) {
        const char *id = k->identity(c, n->items[i]);
        const struct cf_node *place = id ? cf_get(places, id) : NULL;
        if (place) {
            n->items[place->u] = n->items[i];
            continue;
        }
        if (id) cf_put(c, places, id, cf_new_int(c, kept, NULL));
        n->items[kept++] = n->items[i];
    }
    n->n = kept;
}

void cf_unify(struct compose_project *c, struct cf_node *n, const struct cf_key *k) {
    if (!k) return;
    if (n->kind == CF_MAP)
        for (uint32_t i = 0; i < n->n; i++)
            cf_unify(c, n->entries[i].value, cf_key_below(k, n->entries[i].key));
    if (n->kind == CF_SEQ && k->identity && n->n > 1) unify_list(c, n, k);
    if (n->kind == CF_SEQ && k->item)
        for (uint32_t i = 0; i < n->n; i++) cf_unify(c, n->items[i], k->item);
}
