// SPDX-License-Identifier: Apache-2.0
#include "nearest.h"

#include <string.h>

/* Edit distance, where swapping adjacent characters is one edit. Returns LIMIT + 1 for long
 * strings. */
static unsigned edit_distance(const char *a, const char *b, unsigned limit) {
    enum { MAX = 40 };
    size_t n = strlen(a), m = strlen(b);
    if (n > MAX || m > MAX) return limit + 1;
    unsigned rows[3][MAX + 1];
    unsigned *before = rows[0], *last = rows[1], *row = rows[2];
    memset(rows, 0, sizeof rows);
    for (unsigned j = 0; j <= m; j++) last[j] = j;
    for (unsigned i = 1; i <= n; i++) {
        row[0] = i;
        for (unsigned j = 1; j <= m; j++) {
            unsigned best = last[j - 1] + (a[i - 1] != b[j - 1]);
            if (last[j] + 1 < best) best = last[j] + 1;
            if (row[j - 1] + 1 < best) best = row[j - 1] + 1;
            if (i > 1 && j > 1 && a[i - 1] == b[j - 2] && a[i - 2] == b[j - 1] &&
                before[j - 2] + 1 < best)
                best = before[j - 2] + 1;
            row[j] = best;
        }
        unsigned *spare = before;
        before = last;
        last = row;
        row = spare;
    }
    return last[m];
}

const char *nearest_name(const char *key, const char *const *names, size_t n) {
    size_t len = strlen(key);
    unsigned limit = len <= 3 ? 1 : len <= 7 ? 2 : 3;
    const char *best = NULL;
    for (size_t i = 0; i < n; i++) {
        unsigned d = edit_distance(key, names[i], limit);
        if (d > limit) continue;
        best = names[i];
        limit = d - (d > 0);
        if (!d) break;
    }
    return best;
}
