// SPDX-License-Identifier: Apache-2.0
#include "fit_nodes.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/mem.h"
#include "scheduler/state/place_policy.h"

enum {
    QUESTIONS_MAX = 1024,
    QUESTIONS_BYTES = 1 << 20,
    CLASSES_MAX = 1024, /* placement cost grows with the number of classes */
    AHEAD = 8,
    MARKED_MANY = 8, /* if over 1/8 of the rows are marked, rebuild whole trees */
};

static_assert(2 * STATE_NODES_MAX < UINT16_MAX, "rows, leaves and numbers have 16 bits");

/* --- trees ----------------------------------------------------------------------------------- */

static struct fit_vertex leaf_of(const struct fit_row *r, uint64_t key) {
    const struct load *has = &r->filling.has;
    if (key == FIT_OUT) return (struct fit_vertex){FIT_OUT, 0, 0};
    return (struct fit_vertex){
        key, fit_narrow(fit_left(has->cpu_millis, r->cpu_millis)),
        fit_narrow((fit_left(has->memory_bytes, r->memory_bytes) >> 20) + 1)};
}

static struct fit_vertex merge_vertices(struct fit_vertex a, struct fit_vertex b) {
    return (struct fit_vertex){a.key < b.key ? a.key : b.key,
                               a.cpu_millis > b.cpu_millis ? a.cpu_millis : b.cpu_millis,
                               a.memory_mib > b.memory_mib ? a.memory_mib : b.memory_mib};
}

static uint32_t position_of(const struct fit_nodes *x, const struct fit_row *r) {
    return fit_position(&x->classes[r->class]) + r->leaf - x->classes[r->class].n;
}

static inline struct fit_vertex set_leaf(struct fit_nodes *x, const struct fit_row *r,
                                         uint64_t key) {
    const struct fit_vertex leaf = leaf_of(r, key);
    x->twigs[x->classes[r->class].tree + r->leaf] = leaf;
    if (x->columns) {
        uint32_t at = position_of(x, r);
        x->columns->whole_key[at] = key;
        x->columns->key[at] = (uint32_t) (key >> FIT_COLUMN_SHIFT);
        x->columns->cpu_millis[at] = fit_column_value(leaf.cpu_millis);
        x->columns->memory_mib[at] = fit_column_value(leaf.memory_mib);
    }
    return leaf;
}

static void update_leaf_and_ancestors(struct fit_nodes *x, const struct fit_row *r, uint64_t key) {
    struct fit_vertex *tree = &x->twigs[x->classes[r->class].tree], twig = set_leaf(x, r, key);
    for (uint32_t i = r->leaf; i > 1; i /= 2) {
        twig = merge_vertices(twig, tree[i ^ 1]);
        tree[i / 2] = twig;
    }
    x->classes[r->class].lowest = twig.key;
}

static void rebuild_inner_vertices(struct fit_nodes *x) {
    for (uint32_t c = 0; c < x->n_classes; c++) {
        struct fit_vertex *tree = &x->twigs[x->classes[c].tree];
        for (size_t i = x->classes[c].n - 1; i > 0; i--)
            tree[i] = merge_vertices(tree[2 * i], tree[2 * i + 1]);
        x->classes[c].lowest = tree[1].key;
    }
}

static void add_to_marked_rows(struct fit_nodes *x, uint32_t row) {
    if (x->rows[row].marked) return;
    x->rows[row].marked = true;
    x->marked[x->n_marked++] = (uint16_t) row;
}

void fit_nodes_override_key(struct fit_nodes *x, uint32_t row, uint64_t key) {
    add_to_marked_rows(x, row);
    update_leaf_and_ancestors(x, &x->rows[row], key);
}

static void reset_marked_keys(struct fit_nodes *x, bool all_trees) {
    for (uint32_t i = 0; i < x->n_marked; i++) {
        struct fit_row *r = &x->rows[x->marked[i]];
        uint64_t key = fit_plain_key(x, x->marked[i]);
        if (i + AHEAD < x->n_marked) fit_prefetch(x, x->marked[i + AHEAD]);
        r->marked = false;
        if (all_trees)
            set_leaf(x, r, key);
        else
            update_leaf_and_ancestors(x, r, key);
    }
    x->n_marked = 0;
    if (all_trees) rebuild_inner_vertices(x);
}

void fit_nodes_reset_keys(struct fit_nodes *x) {
    reset_marked_keys(x, x->n_marked > x->n_rows / MARKED_MANY);
}

/* Branch and bound: visits the lower key first, and prunes subtrees that lack capacity or cannot
 * beat the best key. */
uint64_t fit_nodes_search(const struct fit_nodes *x, uint32_t class, const struct load *one) {
    const struct fit_class *c = &x->classes[class];
    const struct fit_vertex *tree = &x->twigs[c->tree];
    const struct fit_vertex least = fit_least(one);
    uint32_t stack[2 * 16], n = 0;
    uint64_t best = FIT_OUT;
    for (stack[n++] = 1; n;) {
        uint32_t i = stack[--n];
        if (tree[i].key >= best || fit_lacks(&tree[i], &least)) continue;
        if (i >= c->n) {
            if (fit_has_room(&x->rows[fit_row_in(tree[i].key)], one)) best = tree[i].key;
            continue;
        }
        uint32_t first = 2 * i + (tree[2 * (size_t) i + 1].key < tree[2 * (size_t) i].key);
        stack[n++] = first ^ 1;
        stack[n++] = first;
    }
    return best;
}

/* --- rows ------------------------------------------------------------------------------------ */

static void update_class_of_node(struct fit_nodes *x, uint32_t row) {
    uint16_t *at = &x->class_of[x->number_of[row]],
             class = x->rows[row].up ? x->rows[row].class : (uint16_t) x->n_classes;
    x->derived->division += *at != class;
    *at = class;
}

static void update_gpu_sharing(struct fit_nodes *x, uint32_t row) {
    const struct fit_row *r = &x->rows[row];
    x->gpu_sharing[row] = (uint8_t) devices_gpu_sharing(r->filling.has.gpus + 1, r->n_gpus);
}

static void refresh_row_from_node(struct fit_nodes *x, uint32_t row) {
    struct fit_row *r = &x->rows[row];
    const struct node *n = r->node;
    r->filling.has = place__has(n);
    update_gpu_sharing(x, row);
    r->rank = place__rank(&r->filling, x->pack);
    if (n->up != r->up) {
        x->n_up += (uint32_t) n->up - r->up;
        r->up = n->up;
        update_class_of_node(x, row);
    }
    r->takes = n->up && n->mode == ORLOP__NODE_MODE__NODE_ACTIVE;
    add_to_marked_rows(x, row);
}

/* Prefetches a batch of loaded rows from FIRST on, so that their cache misses overlap. */
static void prefetch_loaded(const struct fit_nodes *x, uint32_t first) {
    uint32_t end = first + 2 * AHEAD < x->n_loaded ? first + 2 * AHEAD : x->n_loaded;
    for (uint32_t i = first; i < end; i++) fit_prefetch(x, x->loaded[i]);
    for (uint32_t i = first; i < end; i++) {
        const struct node *n = x->rows[x->loaded[i]].node;
        expect(&n->up);
        expect(&n->n_global);
        expect(&n->stirred.prev);
    }
}

void fit_nodes_sync(struct fit_nodes *x, struct state *s) {
    for (uint32_t i = 0; i < x->n_loaded; i++) {
        struct fit_row *r = &x->rows[x->loaded[i]];
        if (i % (2 * AHEAD) == 0) prefetch_loaded(x, i);
        r->loaded = false;
        list_del(&r->node->stirred);
        refresh_row_from_node(x, x->loaded[i]);
    }
    x->n_loaded = 0;
    list_each_safe (it, &s->derived.stirred) {
        list_del(it);
        refresh_row_from_node(x, x->row_of[list_entry(it, struct node, stirred)->number]);
    }
}

void fit_nodes_add_load(struct fit_nodes *x, uint32_t row, const struct load *one, int32_t by) {
    struct fit_row *r = &x->rows[row];
    load_add(&r->filling.has, one, by);
    if (one->gpus) update_gpu_sharing(x, row);
    r->rank = place__rank(&r->filling, x->pack);
    if (!r->loaded) x->loaded[x->n_loaded++] = (uint16_t) row;
    r->loaded = true;
    add_to_marked_rows(x, row);
}

/* --- classes --------------------------------------------------------------------------------- */

/* Builds one tree for each class. */
static void rebuild_trees(struct fit_nodes *x) {
    uint32_t at = 0;
    x->derived->division++;
    memset(x->classes, 0, x->n_classes * sizeof *x->classes);
    for (uint32_t i = 0; i < x->n_rows; i++) {
        struct fit_row *r = &x->rows[x->by_size[i]];
        r->leaf = (uint16_t) x->classes[r->class].n++;
    }
    for (uint32_t c = 0; c < x->n_classes; c++) {
        x->classes[c].tree = at;
        at += 2 * x->classes[c].n;
    }
    for (uint32_t i = 0; i <= x->last_number; i++) x->class_of[i] = (uint16_t) x->n_classes;
    for (uint32_t i = 0; i < x->n_rows; i++) {
        struct fit_row *r = &x->rows[i];
        r->leaf = (uint16_t) (r->leaf + x->classes[r->class].n);
        if (x->columns) x->columns->position_of[x->number_of[i]] = (uint16_t) position_of(x, r);
        update_class_of_node(x, i);
        add_to_marked_rows(x, i);
    }
    reset_marked_keys(x, true);
}

static void clear_query_cache(struct fit_nodes *x) {
    void *value;
    for (size_t i = 0; map_next(&x->questions, &i, NULL, &value);) {
        mem_free(((struct fit_results *) value)->of_class);
        mem_free(value);
    }
    map_fini(&x->questions);
    x->questions_bytes = 0;
}

void fit_nodes_reset_cache_if_full(struct fit_nodes *x) {
    if (map_len(&x->questions) < QUESTIONS_MAX && x->questions_bytes < QUESTIONS_BYTES &&
        x->n_classes < CLASSES_MAX)
        return;
    clear_query_cache(x);
    for (uint32_t i = 0; i < x->n_rows; i++) x->rows[i].class = 0;
    x->n_classes = 1;
    rebuild_trees(x);
}

const struct fit_results *fit_nodes_cached_results(const struct fit_nodes *x,
                                                   const char *question) {
    return map_get(&x->questions, question);
}

/* Splits classes whose rows have different VALUES. Rows that match the first row of their class
 * stay in it. OF_CLASS and PARENT need one element per row. */
static int split_classes(struct fit_nodes *x, const uint16_t *values, uint16_t *of_class,
                         uint16_t *parent) {
    struct index known = {0};
    int r = 0;
    for (uint32_t i = x->n_rows; i--;) of_class[x->rows[i].class] = values[i];
    for (uint32_t i = 0; i < x->n_rows && !r; i++) {
        struct fit_row *row = &x->rows[i];
        if (of_class[row->class] == values[i]) continue;
        uint64_t key = index_pair(row->class, values[i]);
        uintptr_t class = (uintptr_t) index_get(&known, key);
        if (!class) {
            class = x->n_classes++;
            of_class[class] = values[i];
            parent[class] = row->class;
            r = index_set(&known, key, (void *) class);
        }
        row->class = (uint16_t) class;
    }
    index_fini(&known);
    return r;
}

/* The new classes, from FIRST on, inherit their parents' cached query results. */
static int inherit_results(struct fit_nodes *x, uint32_t first, const uint16_t *parent) {
    map_each (struct fit_results, a, &x->questions) {
        uint16_t *more = mem_resize(a->of_class, x->n_classes, sizeof *more);
        if (!more) return -ENOMEM;
        for (uint32_t c = first; c < x->n_classes; c++) more[c] = more[parent[c]];
        a->of_class = more;
    }
    return 0;
}

int fit_nodes_add_query(struct fit_nodes *x, const char *question, const uint16_t *values,
                        uint32_t n_values) {
    auto_free uint16_t *of_class = mem_array(2 * (size_t) x->n_rows, sizeof *of_class);
    auto_free struct fit_results *a = mem_alloc(sizeof *a);
    uint32_t before = x->n_classes;
    if (!a || !of_class || split_classes(x, values, of_class, of_class + x->n_rows) < 0)
        return -ENOMEM;
    if (x->n_classes > before && inherit_results(x, before, of_class + x->n_rows) < 0)
        return -ENOMEM;
    auto_free uint16_t *kept = mem_dup(of_class, x->n_classes * sizeof *kept);
    if (!kept || map_set(&x->questions, question, a) < 0) return -ENOMEM;
    *steal_ptr(&a) = (struct fit_results){n_values, steal_ptr(&kept)};
    x->questions_bytes += strlen(question);
    if (x->n_classes > before) rebuild_trees(x);
    return 0;
}

/* --- lifecycle -------------------------------------------------------------------------------- */

static int by_number(const void *a, const void *b) {
    uint64_t x = *(const uint64_t *) a, y = *(const uint64_t *) b;
    return x < y ? -1 : x > y;
}

/* Groups nodes of equal size, so that a subtree's maximum free CPU and memory often come from the
 * same node, which improves pruning. */
static int sort_by_size(struct fit_nodes *x) {
    auto_free uint64_t *keys = mem_array(x->n_rows, sizeof *keys);
    if (!keys) return -ENOMEM;
    for (uint32_t i = 0; i < x->n_rows; i++)
        keys[i] =
            x->rows[i].cpu_millis << 40 | (x->rows[i].memory_bytes >> 30 & 0xffffff) << 16 | i;
    qsort(keys, x->n_rows, sizeof *keys, by_number);
    for (uint32_t i = 0; i < x->n_rows; i++) x->by_size[i] = (uint16_t) keys[i];
    return 0;
}

static int make_columns(struct fit_nodes *x) {
    if (x->last_number > FIT_COLUMN_NODES || x->n_rows > FIT_COLUMN_NODES) return 0;
    if (!(x->columns = mem_zalloc(sizeof *x->columns))) return -ENOMEM;
    for (uint32_t i = 0; i <= FIT_COLUMN_NODES; i++)
        x->columns->position_of[i] = (uint16_t) x->n_rows;
    return 0;
}

int fit_nodes_init(struct fit_nodes *x, struct state *s) {
    size_t n = map_len(&s->nodes);
    ensure(n);
    x->derived = &s->derived;
    x->pack = s->placing.pack;
    x->rows = mem_array(n, sizeof *x->rows);
    map_each_while (x->rows, struct node, node, &s->nodes) {
        x->rows[x->n_rows++] = (struct fit_row){.filling = place__utilization(node),
                                                .cpu_millis = place_policy_cpu_millis(node),
                                                .memory_bytes = place_policy_memory_bytes(node),
                                                .n_gpus = (uint16_t) devices_gpu_count(node),
                                                .node = node};
        if (node->number > x->last_number) x->last_number = node->number;
    }
    x->row_of = mem_array((size_t) x->last_number + 1, sizeof *x->row_of);
    x->class_of = mem_array((size_t) x->last_number + 1, sizeof *x->class_of);
    s->derived.class_of = x->class_of;
    x->number_of = mem_array(n, sizeof *x->number_of);
    x->gpu_sharing = mem_zalloc(n);
    x->by_size = mem_array(n, sizeof *x->by_size);
    x->loaded = mem_array(n, sizeof *x->loaded);
    x->marked = mem_array(n, sizeof *x->marked);
    x->classes = mem_array(n, sizeof *x->classes);
    x->twigs = mem_array(2 * n, sizeof *x->twigs);
    if (!x->rows || !x->row_of || !x->class_of || !x->number_of || !x->by_size || !x->loaded ||
        !x->marked || !x->classes || !x->twigs || !x->gpu_sharing || sort_by_size(x) < 0 ||
        make_columns(x) < 0)
        return -ENOMEM;
    x->n_classes = 1;
    for (uint32_t i = 0; i < x->n_rows; i++) {
        x->number_of[i] = (uint16_t) x->rows[i].node->number;
        x->row_of[x->number_of[i]] = (uint16_t) i;
        refresh_row_from_node(x, i);
    }
    rebuild_trees(x);
    return 0;
}

void fit_nodes_fini(struct fit_nodes *x) {
    clear_query_cache(x);
    mem_free(x->columns);
    mem_free(x->twigs);
    mem_free(x->classes);
    mem_free(x->marked);
    mem_free(x->loaded);
    mem_free(x->by_size);
    mem_free(x->gpu_sharing);
    mem_free(x->class_of);
    mem_free(x->number_of);
    mem_free(x->row_of);
    mem_free(x->rows);
}
