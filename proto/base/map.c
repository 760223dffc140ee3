// SPDX-License-Identifier: Apache-2.0
#include "map.h"

#include <errno.h>
#include <string.h>

#include "mem.h"
#include "siphash.h"
#include "str.h"

/* index[] holds 1 + the entry's number, 0 = free; and in the bits that this leaves, more of its hash: in a large map
 * each look at another entry is a wait for memory. A deleted entry keeps its place in the index
 * until the next rebuild, so probing never has to move anything. */

static uint32_t tag_of(uint64_t hash, size_t index_cap) {
    return (uint32_t) (hash & ~(index_cap - 1));
}

static uint64_t hash_of(const char *key) {
    return siphash_with_process_key(key, strlen(key));
}

void map_fini(struct map *m) {
    for (size_t i = 0; i < m->n; i++) mem_free(m->entries[i].key);
    mem_free(m->entries);
    mem_free(m->index);
    *m = (struct map){0};
}

static struct map_entry *find(const struct map *m, const char *key, uint64_t hash) {
    if (!m->index_cap) return NULL;
    for (size_t i = hash & (m->index_cap - 1);; i = (i + 1) & (m->index_cap - 1)) {
        if (!m->index[i]) return NULL;
        uint32_t number = m->index[i] ^ tag_of(hash, m->index_cap);
        if (number >= m->index_cap) continue;
        struct map_entry *e = &m->entries[number - 1];
        if (e->key && e->hash == hash && str_eq(e->key, key)) return e;
    }
}

static void index_entry(uint32_t *index, size_t cap, uint64_t hash, uint32_t number) {
    size_t i = hash & (cap - 1);
    while (index[i]) i = (i + 1) & (cap - 1);
    index[i] = tag_of(hash, cap) | number;
}

/* Make room for one more: drop deleted entries, grow, index anew. */
static int rebuild(struct map *m) {
    size_t cap = 8;
    while (cap < m->live + m->live / 2 + 2) cap *= 2;
    uint32_t *index = mem_array(cap * 2, sizeof *index);
    /* In place, if it grows: the pages of a large one are moved, not copied. */
    struct map_entry *from = m->entries, *entries = NULL;
    bool grows = cap >= m->cap;
    if (index) entries = mem_resize(grows ? from : NULL, cap, sizeof *entries);
    if (!entries) {
        mem_free(index);
        return -ENOMEM;
    }
    if (grows) from = entries;
    size_t n = 0;
    for (size_t i = 0; i < m->n; i++) {
        if (!from[i].key) continue;
        entries[n++] = from[i];
        index_entry(index, cap * 2, from[i].hash, (uint32_t) n);
    }
    if (!grows) mem_free(from);
    mem_free(m->index);
    *m = (struct map){entries, n, cap, n, index, cap * 2};
    return 0;
}

void *map_get(const struct map *m, const char *key) {
    struct map_entry *e = find(m, key, hash_of(key));
    return e ? e->value : NULL;
}

void map_prefetch(const struct map *m, const char *key) {
    if (m->index_cap) __builtin_prefetch(&m->index[hash_of(key) & (m->index_cap - 1)]);
}

int map_set(struct map *m, const char *key, void *value) {
    uint64_t hash = hash_of(key);
    struct map_entry *e = find(m, key, hash);
    if (e) {
        e->value = value;
        return 0;
    }
    char *copy = mem_strdup(key);
    if (!copy) return -ENOMEM;
    if (m->n == m->cap && rebuild(m) < 0) {
        mem_free(copy);
        return -ENOMEM;
    }
    m->entries[m->n++] = (struct map_entry){copy, value, hash};
    index_entry(m->index, m->index_cap, hash, (uint32_t) m->n);
    m->live++;
    return 0;
}

void *map_del(struct map *m, const char *key) {
    struct map_entry *e = find(m, key, hash_of(key));
    if (!e) return NULL;
    void *value = e->value;
    mem_free(e->key);
    e->key = NULL;
    m->live--;
    return value;
}

int map_next(const struct map *m, size_t *pos, const char **ret_key, void **ret_value) {
    while (*pos < m->n) {
        const struct map_entry *e = &m->entries[(*pos)++];
        if (!e->key) continue;
        if (ret_key) *ret_key = e->key;
        if (ret_value) *ret_value = e->value;
        return 1;
    }
    return 0;
}

void *map_next_value(const struct map *m, size_t *pos) {
    void *value;
    return map_next(m, pos, NULL, &value) ? value : NULL;
}
