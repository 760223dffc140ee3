// SPDX-License-Identifier: Apache-2.0
/* Sorts instead of hashing, because tenants could choose colliding names. */
#include "agent/prepare/env.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/mem.h"

struct variable {
    const char *text;
    size_t name_len, index;
};

static int compare_names(const struct variable *a, const struct variable *b) {
    if (a->name_len != b->name_len) return a->name_len < b->name_len ? -1 : 1;
    return memcmp(a->text, b->text, a->name_len);
}

static int by_name_and_index(const void *x, const void *y) {
    const struct variable *a = x, *b = y;
    int names = compare_names(a, b);
    return names ? names : (a->index > b->index) - (a->index < b->index);
}

int env_unique(const char **env, size_t *n) {
    if (*n == 0) return 0;
    auto_free struct variable *v = mem_array(*n, sizeof *v);
    if (!v) return -ENOMEM;
    for (size_t i = 0; i < *n; i++) v[i] = (struct variable){env[i], strcspn(env[i], "="), i};
    qsort(v, *n, sizeof *v, by_name_and_index);
    memset(env, 0, *n * sizeof *env);
    for (size_t i = 0, first = 0; i < *n; i++) {
        if (compare_names(&v[first], &v[i]) != 0) first = i;
        env[v[first].index] = v[i].text;
    }
    size_t kept = 0;
    for (size_t i = 0; i < *n; i++)
        if (env[i]) env[kept++] = env[i];
    memset(env + kept, 0, (*n - kept) * sizeof *env);
    *n = kept;
    return 0;
}
