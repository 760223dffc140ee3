// SPDX-License-Identifier: Apache-2.0
#include "fit_misses.h"

#include <inttypes.h>

#include "fit_query.h"
#include "proto/base/buf.h"
#include "proto/base/mem.h"

enum { MISSES_MAX = 1024, KEY_BYTES = 1024 };

/* NULL if the key is too long, or memory is short. */
static char *requirements_key(const struct place *p) {
    const struct load one = load_of(p->def);
    struct buf b;
    buf_init(&b, KEY_BYTES);
    buf_printf(&b, "%" PRIu64 " %" PRIu64 " ", one.cpu_millis, one.memory_bytes);
    fit_query_write_requirements(p, &b);
    char *key = buf_error(&b) ? NULL : buf_take(&b);
    buf_fini(&b);
    return key;
}

struct fit_miss *fit_misses_find(const struct map *misses, const struct place *p) {
    auto_free char *key = requirements_key(p);
    struct fit_miss *miss = key ? map_get(misses, key) : NULL;
    return miss && p->def->task_bytes >= miss->task_bytes ? miss : NULL;
}

void fit_misses_add(struct map *misses, const struct place *p) {
    auto_free char *key = requirements_key(p);
    struct fit_miss *miss = key ? map_get(misses, key) : NULL;
    if (!miss && key && map_len(misses) < MISSES_MAX) miss = mem_zalloc(sizeof *miss);
    if (!miss) return;
    miss->task_bytes = p->def->task_bytes;
    if (!map_get(misses, key) && map_set(misses, key, miss) < 0) mem_free(miss);
}

void fit_misses_clear(struct map *misses) {
    map_each (struct fit_miss, miss, misses) {
        mem_free(miss->tally);
        mem_free(miss);
    }
    map_fini(misses);
}
