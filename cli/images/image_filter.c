// SPDX-License-Identifier: Apache-2.0
#include "image_filter.h"

#include <fnmatch.h>
#include <string.h>

#include "cli/core/cli.h"
#include "cli/core/duration.h"
#include "proto/base/image_name.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"

enum { NS_PER_MS = 1000000, DIGITS_MIN = 12 };

/* Returns the value if TEXT is "KEY=VALUE", otherwise NULL. */
static const char *value_of(const char *text, const char *key) {
    size_t n = strlen(key);
    return strncmp(text, key, n) == 0 && text[n] == '=' ? text + n + 1 : NULL;
}

static bool is_true(const char *s) {
    return str_eq(s, "true") || str_eq(s, "1");
}

int image_filter_check(const struct usage *u, const struct strv *texts, bool unnamed) {
    static const char *const keys[] = {"label",  "label!", "until",    "dangling",
                                       "before", "since",  "reference"};
    for (size_t i = 0; i < texts->n; i++) {
        const char *text = texts->v[i], *value = NULL;
        int64_t at;
        for (size_t k = 0; k < (unnamed ? 4 : array_len(keys)) && !value; k++)
            value = value_of(text, keys[k]);
        if (str_empty(value))
            return args_error(u, "--filter '%s': valid filters are %s", text,
                              unnamed ? "dangling=true, until=TIME, label=KEY and label=KEY=VALUE"
                                      : IMAGE_FILTER_WORDS);
        if (value_of(text, "until") && duration_parse_time(value, INT64_MAX, &at) < 0)
            return args_error(u, "--filter '%s': invalid time '%s'", text, value);
        if (value_of(text, "dangling") && !is_true(value) && !str_eq(value, "false") &&
            !str_eq(value, "0"))
            return args_error(u, "--filter '%s': expected true or false", text);
    }
    return 0;
}

/* ---- one image ---- */

static bool has_label(const Orlop__ImageInfo *m, const char *label) {
    for (size_t i = 0; i < m->n_labels; i++)
        if (strchr(label, '=') ? str_eq(m->labels[i], label)
                               : value_of(m->labels[i], label) != NULL)
            return true;
    return false;
}

/* A pattern without a tag, such as "nginx", matches all tags. */
static bool matches_reference(const char *name, const char *pattern) {
    const char *tag = strrchr(name, ':');
    if (fnmatch(pattern, name, FNM_PATHNAME) == 0) return true;
    auto_free char *bare = need(mem_strndup(name, tag ? (size_t) (tag - name) : strlen(name)));
    return fnmatch(pattern, bare, FNM_PATHNAME) == 0;
}

/* NAME is NULL for an untagged image, which no pattern matches. */
static bool passes_reference_filters(const struct strv *texts, const char *name) {
    bool any = true;
    for (size_t i = 0; i < texts->n; i++) {
        const char *pattern = value_of(texts->v[i], "reference");
        if (pattern && name && matches_reference(name, pattern)) return true;
        if (pattern) any = false;
    }
    return any;
}

static void keep_matching_names(const struct strv *texts, Orlop__ImageInfo *m) {
    size_t n = 0;
    for (size_t i = 0; i < m->n_names; i++)
        if (passes_reference_filters(texts, m->names[i])) m->names[n++] = m->names[i];
    m->n_names = n;
}

/* ---- the list ---- */

static bool has_name_or_id(const Orlop__ImageInfo *m, const char *text) {
    char hex[IMAGE_HEX_MAX];
    auto_free char *full = NULL;
    const char *digits = str_starts(text, "sha256:") ? text + sizeof "sha256:" - 1 : text;
    size_t n = strlen(digits);
    if (n >= DIGITS_MIN && image_is_hex(digits, n) && str_starts(m->digest, "sha256:") &&
        str_starts(m->digest + sizeof "sha256:" - 1, digits))
        return true;
    if (image_name_parse(text, &full, hex, NULL) < 0) return false;
    for (size_t i = 0; i < m->n_names; i++)
        if (str_eq(m->names[i], image_name_short(full))) return true;
    return false;
}

static int creation_time(const Orlop__ImageListAnswer *list, const char *image, int64_t *ret_ms) {
    for (size_t i = 0; i < list->n_images; i++) {
        if (!has_name_or_id(list->images[i], image)) continue;
        *ret_ms = list->images[i]->created_unix_ms;
        return 0;
    }
    return cli_fail(EXIT_NOT_FOUND, "no such image '%s'", image);
}

/* Exclusive bounds on an image's creation time. */
struct times {
    int64_t before_ms, since_ms;
};

static int resolve_time_bounds(const struct strv *texts, int64_t now_ms,
                               const Orlop__ImageListAnswer *list, struct times *ret) {
    for (size_t i = 0; i < texts->n; i++) {
        const char *before = value_of(texts->v[i], "before"),
                   *since = value_of(texts->v[i], "since"), *until = value_of(texts->v[i], "until");
        int64_t at = 0;
        int r = before || since ? creation_time(list, before ? before : since, &at) : 0;
        if (r) return r;
        if (until && duration_parse_time(until, now_ms * NS_PER_MS, &at) == 0) at /= NS_PER_MS;
        if ((before || until) && at < ret->before_ms) ret->before_ms = at;
        if (since && at > ret->since_ms) ret->since_ms = at;
    }
    return 0;
}

static bool is_selected(const struct strv *texts, const struct times *t,
                        const Orlop__ImageInfo *m) {
    bool is = m->created_unix_ms < t->before_ms && m->created_unix_ms > t->since_ms;
    for (size_t i = 0; i < texts->n && is; i++) {
        const char *with = value_of(texts->v[i], "label"),
                   *without = value_of(texts->v[i], "label!"),
                   *dangling = value_of(texts->v[i], "dangling");
        if (with) is = has_label(m, with);
        if (without) is = !has_label(m, without);
        if (dangling) is = is_true(dangling) == !m->n_names;
    }
    return is;
}

int image_filter_apply(const struct strv *texts, int64_t now_unix_ms,
                       Orlop__ImageListAnswer *list) {
    struct times t = {INT64_MAX, INT64_MIN};
    size_t n = 0;
    int r = resolve_time_bounds(texts, now_unix_ms, list, &t);
    for (size_t i = 0; !r && i < list->n_images; i++) {
        Orlop__ImageInfo *m = list->images[i];
        size_t names = m->n_names;
        if (!is_selected(texts, &t, m)) continue;
        keep_matching_names(texts, m);
        if (names ? m->n_names > 0 : passes_reference_filters(texts, NULL)) list->images[n++] = m;
    }
    if (!r) list->n_images = n;
    return r;
}

void image_filter_fill_prune_request(const Orlop__ImageListAnswer *meant, struct arena *a,
                                     Orlop__ImagePruneRequest *q) {
    q->filtered = true;
    q->only = need(arena_alloc(a, (meant->n_images + 1) * sizeof *q->only));
    for (size_t i = 0; i < meant->n_images; i++)
        if (!meant->images[i]->disputed) q->only[q->n_only++] = meant->images[i]->digest;
}
