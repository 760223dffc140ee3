// SPDX-License-Identifier: Apache-2.0
/* Hash map from strings to pointers. Not thread-safe. Keys are copied; the caller owns the values.
 * Iteration follows insertion order, so results are reproducible. Hashes are keyed per process against collision
 * attacks. */
#ifndef ORLOP_PROTO_BASE_MAP_H
#define ORLOP_PROTO_BASE_MAP_H

#include <stddef.h>
#include <stdint.h>

#include "err.h"

struct map_entry {
    char *key; /* NULL: deleted */
    void *value;
    uint64_t hash;
};

struct map {
    struct map_entry *entries;
    size_t n; /* used slots of entries, deleted ones too */
    size_t cap;
    size_t live; /* number of keys */
    uint32_t *index;
    size_t index_cap; /* a power of two */
};

void map_fini(struct map *m);                                      /* not the values */
void *map_get(const struct map *m, const char *key);               /* NULL = not there */
void map_prefetch(const struct map *m, const char *key);           /* prefetches for a lookup */
must_use int map_set(struct map *m, const char *key, void *value); /* adds or replaces; -ENOMEM */
void *map_del(struct map *m, const char *key);                     /* the value, NULL = not there */
static inline size_t map_len(const struct map *m) {
    return m->live;
}

/* for (size_t i = 0; map_next(&m, &i, &key, &value);) ...  The body may delete the current key
 * only. */
int map_next(const struct map *m, size_t *pos, const char **ret_key, void **ret_value);
/* The same for the values alone, which must not be NULL. Returns NULL at the end. */
void *map_next_value(const struct map *m, size_t *pos);

/* Declares `TYPE *NAME` for each value of MAP, as map_next_value() returns them. The outer loop only holds the position. */
#define map_each(type, name, map) map_each_while (true, type, name, map)
#define map_each_while(condition, type, name, map)                                                 \
    for (size_t name##__pos = 0; name##__pos != SIZE_MAX; name##__pos = SIZE_MAX)                  \
        for (type * name; (condition) && (name = map_next_value(map, &name##__pos));)

#endif
