// SPDX-License-Identifier: Apache-2.0
/* The fast path compares three bytes of the pattern at 16 positions at once, and verifies the candidates. Repetitive
 * data would make that quadratic, so after too many false candidates memmem() takes over. memmem() alone is several
 * times slower than grep for short patterns. */
#include "logfile_pattern.h"

#include <stdint.h>
#include <string.h>

#include "proto/base/err.h"

typedef uint8_t bytes16 __attribute__((vector_size(16)));
typedef uint64_t words2 __attribute__((vector_size(16)));

enum {
    LANES = sizeof(bytes16),
    CASE_BIT = 'a' - 'A',
    FOLD_CHUNK = 4096,
    VERIFY_ALLOWANCE = 1024, /* bytes that false candidates may cost, beyond those scanned */
};

static char fold(char c) {
    return (char) (c >= 'A' && c <= 'Z' ? c + CASE_BIT : c);
}

void log_pattern_init(struct log_pattern *p, const char *text, bool ignore_case) {
    *p = (struct log_pattern){.len = strlen(text), .ignore_case = ignore_case};
    ensure(p->len > 0 && p->len <= sizeof p->text);
    memcpy(p->text, text, p->len);
    for (size_t i = 0; ignore_case && i < p->len; i++) p->text[i] = fold(p->text[i]);
}

static const char *find_with_memmem(const struct log_pattern *p, const char *data, size_t len) {
    char folded[FOLD_CHUNK];
    if (!p->ignore_case) return memmem(data, len, p->text, p->len);
    for (size_t at = 0; at + p->len <= len; at += FOLD_CHUNK - (p->len - 1)) {
        const size_t n = len - at < FOLD_CHUNK ? len - at : FOLD_CHUNK;
        for (size_t i = 0; i < n; i++) folded[i] = fold(data[at + i]);
        const char *match = memmem(folded, n, p->text, p->len);
        if (match) return data + at + (match - folded);
    }
    return NULL;
}

/* The number of leading bytes of the pattern that DATA has. */
static size_t common_prefix(const struct log_pattern *p, const char *data) {
    size_t n = 0;
    while (n < p->len && (p->ignore_case ? fold(data[n]) : data[n]) == p->text[n]) n++;
    return n;
}

/* One byte of the pattern, in every lane. */
struct probe {
    size_t offset;
    bytes16 value, ignored_bits;
};

static struct probe probe_at(const struct log_pattern *p, size_t offset) {
    const uint8_t c = (uint8_t) p->text[offset];
    const uint8_t ignored = p->ignore_case && c >= 'a' && c <= 'z' ? CASE_BIT : 0;
    return (struct probe){offset, (bytes16){0} + c, (bytes16){0} + ignored};
}

static bytes16 probe_hits(const struct probe *probe, const char *data) {
    bytes16 v;
    memcpy(&v, data + probe->offset, sizeof v);
    return (bytes16) ((v | probe->ignored_bits) == probe->value);
}

const char *log_pattern_find(const struct log_pattern *p, const char *data, size_t len) {
    if (len < p->len) return NULL;
    const struct probe first = probe_at(p, 0), middle = probe_at(p, p->len / 2),
                       last = probe_at(p, p->len - 1);
    const size_t positions = len - p->len + 1;
    size_t at = 0, wasted = 0;

    for (; at + LANES <= positions; at += LANES) {
        const bytes16 hits = probe_hits(&first, data + at) & probe_hits(&middle, data + at) &
                             probe_hits(&last, data + at);
        if (!(((words2) hits)[0] | ((words2) hits)[1])) continue;
        for (size_t i = 0; i < LANES; i++) {
            const size_t n = hits[i] ? common_prefix(p, data + at + i) : 0;
            if (n == p->len) return data + at + i;
            wasted += n;
        }
        if (wasted > at + VERIFY_ALLOWANCE) return find_with_memmem(p, data + at, len - at);
    }

    for (; at < positions; at++)
        if (common_prefix(p, data + at) == p->len) return data + at;
    return NULL;
}
