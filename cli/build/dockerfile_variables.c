// SPDX-License-Identifier: Apache-2.0
/* Tracks ARG and ENV to expand what Buildah before 1.33 cannot: modifiers such as `${V%.*}`, and variables in COPY
 * heredocs. Values that the Dockerfile alone does not determine are rejected. */
#include <ctype.h>
#include <errno.h>
#include <string.h>

#include "dockerfile_lines.h"
#include "proto/base/vec.h"

/* ---- where it is written ---- */

static size_t count(const char *s, const char *end, char c) {
    size_t n = 0;
    for (; s < end; s++) n += *s == c;
    return n;
}

/* C for the N-th time, behind the first SKIP lines of IN: joined lines and heredocs have lost what is between. */
static void place(const struct reader *r, const struct instruction *in, unsigned skip, char c,
                  size_t n, struct reader *ret) {
    const char *s = in->raw, *end = in->raw + in->raw_len;
    *ret = *r;
    for (unsigned line = 0; s < end; line++) {
        size_t len = strcspn(s, "\n");
        bool comment = line && line < in->n_lines && dockerfile__is_comment(s, len);
        size_t here = line < skip || comment ? 0 : count(s, s + len, c);
        if (here > n) {
            ret->first_line = r->first_line + line;
            ret->first_column = 1;
            for (; *s != c || n--; s++) ret->first_column += ((unsigned char) *s & 0xc0) != 0x80;
            return;
        }
        n -= here;
        s += len + 1;
    }
}

/* TEXT has it at AT. */
static int refuse(const struct reader *r, const struct instruction *in, unsigned skip,
                  const char *text, const char *at, const struct err *why, struct err *err) {
    struct reader there;
    place(r, in, skip, *at, count(text, at, *at), &there);
    return dockerfile__error(
        &there, err, "%s%s", why->text,
        why->code == -ENODATA
            ? ", and Buildah before 1.33 cannot take it from the image: set it with ARG or ENV"
            : "");
}

/* ---- in the place of what Buildah does not know ---- */

static bool has_variables(const char *keyword) {
    static const char *const all[] = {"ADD",   "ARG",        "COPY", "ENV",    "EXPOSE", "FROM",
                                      "LABEL", "STOPSIGNAL", "USER", "VOLUME", "WORKDIR"};
    for (size_t i = 0; i < array_len(all); i++)
        if (str_eq(all[i], keyword)) return true;
    return false;
}

static bool is_odd(const char *s) {
    if (!str_starts(s, "${")) return false;
    s += 2;
    while (*s == '_' || (*s >= '0' && *s <= '9') || (*s >= 'a' && *s <= 'z') ||
           (*s >= 'A' && *s <= 'Z'))
        s++;
    return *s == '#' || *s == '%' || *s == '/';
}

/* It stands for itself in any instruction, with quotation marks or without. */
static bool is_plain(const char *s) {
    for (; *s; s++)
        if ((unsigned char) *s <= ' ' || strchr("\"'\\`$#*?[]<>", *s)) return false;
    return true;
}

static int put_value(struct reader *r, const struct instruction *in, const char **at,
                     struct buf *to, struct err *err) {
    struct variables_text t = {.at = *at, .escape = r->escape, .quotes = true};
    const struct variables *v = str_eq(in->keyword, "FROM") ? &r->global : &r->own;
    auto_free char *value = NULL;
    struct err why = {0};
    int e = variables_expand_one(v, &t, &value, &why);
    const char *bad = e == -EINVAL ? t.at : *at;
    if (e == 0 && !is_plain(value))
        e = err_say(&why, -EINVAL, "substituting the value '%.60s' requires Buildah 1.33", value);
    if (e < 0) return refuse(r, in, 0, in->joined, bad, &why, err);
    buf_puts(to, value);
    *at = t.at;
    return 0;
}

int dockerfile__expand(struct reader *r, struct instruction *in, struct err *err) {
    struct buf b;
    bool single = false, doubled = false, found = false;
    int e = 0;
    if (r->asks->heredocs || !has_variables(in->keyword)) return 0;
    buf_init(&b, LONGEST);
    for (const char *s = in->rest; e == 0 && *s;) {
        bool escaped = *s == r->escape && s[1] && !single;
        single ^= *s == '\'' && !doubled;
        doubled ^= *s == '"' && !single;
        if (!single && is_odd(s)) {
            found = true;
            e = put_value(r, in, &s, &b, err);
            continue;
        }
        if (escaped) buf_putc(&b, *s++);
        buf_putc(&b, *s++);
    }
    if (e == 0 && found) {
        mem_free(in->joined);
        in->rest = in->joined = need(buf_take(&b));
        in->filled = true;
    } else {
        buf_fini(&b);
    }
    return e;
}

int dockerfile__expand_heredoc(struct reader *r, const struct instruction *in, size_t i, char **ret,
                               struct err *err) {
    const struct heredoc *d = &in->docs[i];
    struct variables_text t = {.at = d->body, .escape = '\\'};
    struct err why = {0};
    unsigned skip = in->n_lines;
    *ret = NULL;
    int e = d->quoted ? 0 : variables_expand(&r->own, &t, ret, &why);
    if (e == 0) return 0;
    for (size_t k = 0; k < i; k++) {
        const char *body = in->docs[k].body;
        skip += (unsigned) count(body, body + strlen(body), '\n') + 1;
    }
    return refuse(r, in, skip, d->body, t.at, &why, err);
}

/* ---- what the file says ---- */

/* A word as it is written, with its quotation marks; NULL: there is none. */
static char *next_word(const struct reader *r, const char **s) {
    const char *from = *s + strspn(*s, " \t");
    size_t n = dockerfile__word(r, from);
    *s = from + n;
    return n ? need(mem_strndup(from, n)) : NULL;
}

char *dockerfile__value(const struct reader *r, const struct variables *v, const char *text) {
    struct variables_text t = {.at = text, .escape = r->escape, .quotes = true};
    char *value = NULL;
    return variables_expand(v, &t, &value, NULL) == 0 ? value : NULL;
}

char *dockerfile__option_value(const struct reader *r, const char *text, bool seen) {
    auto_free char *value = dockerfile__value(r, &r->own, text);
    if (!value) value = dockerfile__value(r, seen ? &r->seen : &r->global, text);
    if (!value || (!seen && !*value)) return NULL;
    for (const char *s = value; *s; s++)
        if (!isgraph((unsigned char) *s) || strchr(",\"'\\`$<", *s)) return NULL;
    return steal_ptr(&value);
}

static bool is_argument(const struct reader *r, const char *name, size_t n) {
    for (size_t i = 0; i < r->arguments.n; i++)
        if (strncmp(r->arguments.v[i], name, n) == 0 && strchr("=", r->arguments.v[i][n]))
            return true;
    return false;
}

/* `--build-arg` goes before the default, and that before what was said in front of the first FROM. */
static void learn_argument(struct reader *r, const char *word) {
    size_t n = strcspn(word, "=");
    bool global = !r->stages.n;
    struct variables *to = global ? &r->global : &r->own;
    const char *said = NULL, *before = global ? NULL : variables_find(&r->global, word, n);
    for (char *const *a = r->asks->arguments; a && *a; a++)
        if (strncmp(*a, word, n) == 0 && (*a)[n] == '=') said = *a + n + 1;
    bool env = !global && variables_find(to, word, n) && !is_argument(r, word, n);
    auto_free char *own = !said && word[n] ? dockerfile__value(r, to, word + n + 1) : NULL;
    if (!said) said = own;
    if (!said && !word[n] && before && before[n]) said = before + n + 1;
    if (env) said = NULL;
    if (said || word[n] || env || (before && !before[n])) variables_set(to, word, n, said);
    if (global) return;
    auto_free char *seen = !said && word[n] ? dockerfile__value(r, &r->seen, word + n + 1) : NULL;
    if (!env && (said || word[n])) variables_set(&r->seen, word, n, said ? said : seen);
    /* A default as it is now: the variables in it may change before it is said again. */
    char *again =
        own && is_plain(own) ? mem_printf("%.*s=%s", (int) n, word, own) : mem_strdup(word);
    ensure(strv_take(&r->arguments, need(again)) == 0);
}

/* All of them are read with what was set before. */
static void learn_variables(const struct reader *r, struct variables *v, const char *s) {
    struct variables new = {0};
    const char *at = s;
    char *word = next_word(r, &at);
    if (word && !strchr(word, '=')) { /* ENV NAME all of this */
        auto_free char *value = dockerfile__value(r, v, at + strspn(at, " \t"));
        variables_set(&new, word, strlen(word), value);
        mem_free(steal_ptr(&word));
    }
    for (; word; word = next_word(r, &at)) {
        size_t n = strcspn(word, "=");
        auto_free char *value = dockerfile__value(r, v, word + n + (word[n] != 0));
        variables_set(&new, word, n, value);
        mem_free(word);
    }
    for (size_t i = 0; i < new.all.n; i++) {
        const char *entry = new.all.v[i];
        size_t n = strcspn(entry, "=");
        variables_set(v, entry, n, entry[n] ? entry + n + 1 : NULL);
    }
    strv_fini(&new.all);
}

void dockerfile__learn(struct reader *r, const struct instruction *in) {
    const char *s = in->rest;
    if (str_eq(in->keyword, "ENV")) {
        learn_variables(r, &r->own, s);
        learn_variables(r, &r->seen, s);
    }
    if (!str_eq(in->keyword, "ARG")) return;
    for (char *word; (word = next_word(r, &s)) != NULL; mem_free(word)) learn_argument(r, word);
}

/* ---- the cache ---- */

static bool mentions_variable(const char *text, const char *name, size_t n) {
    while ((text = strchr(text, '$')) != NULL) {
        text += 1 + (text[1] == '{');
        if (strncmp(text, name, n) == 0 && !isalnum((unsigned char) text[n]) && text[n] != '_')
            return true;
    }
    return false;
}

static uint64_t hash_more(uint64_t hash, const char *text) {
    return hash * 31 + str_hash(text, strlen(text));
}

/* A value that also depends on the base image is not known here, so everything else that can affect it counts. */
static uint64_t hash_all_arguments(const struct reader *r, uint64_t hash) {
    for (char *const *a = r->asks->arguments; a && *a; a++) hash = hash_more(hash, *a);
    for (size_t i = 0; i < r->global.all.n; i++) hash = hash_more(hash, r->global.all.v[i]);
    for (size_t i = 0; i < r->arguments.n; i++) hash = hash_more(hash, r->arguments.v[i]);
    return hash;
}

void dockerfile__put_cache_key(struct reader *r, const struct instruction *in) {
    uint64_t hash = 0;
    bool unknown = false;
    if (!has_variables(in->keyword) || str_eq(in->keyword, "ARG") || str_eq(in->keyword, "FROM") ||
        !strchr(in->rest, '$'))
        return;
    for (size_t i = 0; i < r->arguments.n; i++) {
        const char *name = r->arguments.v[i];
        size_t n = strcspn(name, "=");
        if (!mentions_variable(in->rest, name, n)) continue;
        const char *entry = variables_find(&r->own, name, n);
        hash = hash_more(hash, entry ? entry : name);
        unknown |= entry && !entry[n];
    }
    if (unknown) hash = hash_all_arguments(r, hash);
    if (hash)
        dockerfile__put(r, "ENV PATH=\"$PATH$ORLOP_ARGS_%016llx\"\n", (unsigned long long) hash);
}

/* ---- stages ---- */

void dockerfile__keep_variables(struct reader *r) {
    if (!r->stages.n) return;
    ensure(array_grow(&r->kept, &r->kept_cap, r->stages.n) == 0);
    r->kept[r->stages.n - 1] = (struct kept){r->own, r->seen, r->arguments};
    r->n_kept = r->stages.n;
    r->own = r->seen = (struct variables){0};
    r->arguments = (struct strv){0};
}

static void copy_all(const struct strv *from, struct strv *to) {
    strv_fini(to);
    for (size_t i = 0; i < from->n; i++) ensure(strv_add(to, from->v[i]) == 0);
}

void dockerfile__take_variables(struct reader *r, const char *image, const char *stage) {
    r->own.whole = r->seen.whole = str_eq(image, "scratch");
    if (r->own.whole) variables_set(&r->own, "PATH", 4, NULL); /* that has one by itself */
    for (size_t i = 0; stage && i < r->stages.n; i++) {
        if (!str_eq(r->stages.v[i], stage)) continue;
        r->own.whole = r->kept[i].variables.whole;
        copy_all(&r->kept[i].variables.all, &r->own.all);
        r->seen.whole = r->kept[i].seen.whole;
        copy_all(&r->kept[i].seen.all, &r->seen.all);
        copy_all(&r->kept[i].arguments, &r->arguments);
    }
}

/* What BuildKit sets by itself. */
void dockerfile__begin_variables(struct reader *r) {
    static const char *const sides[] = {"TARGET", "BUILD"};
    const char *architecture = r->asks->architecture;
    r->global.whole = true;
    if (!architecture) return;
    auto_free char *platform = need(mem_printf("linux/%s", architecture));
    for (size_t i = 0; i < array_len(sides); i++) {
        const char *const all[][2] = {
            {"PLATFORM", platform}, {"OS", "linux"}, {"ARCH", architecture}, {"VARIANT", ""}};
        for (size_t k = 0; k < array_len(all); k++) {
            auto_free char *name = need(mem_printf("%s%s", sides[i], all[k][0]));
            variables_set(&r->global, name, strlen(name), all[k][1]);
        }
    }
}

void dockerfile__end_variables(struct reader *r) {
    for (size_t i = 0; r->kept && i < r->n_kept; i++) {
        strv_fini(&r->kept[i].variables.all);
        strv_fini(&r->kept[i].seen.all);
        strv_fini(&r->kept[i].arguments);
    }
    mem_free(r->kept);
    strv_fini(&r->own.all);
    strv_fini(&r->seen.all);
    strv_fini(&r->global.all);
    strv_fini(&r->arguments);
}
