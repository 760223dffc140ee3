// SPDX-License-Identifier: Apache-2.0
/* Translates COPY and ADD. Buildah treats matched names as patterns again, so a COPY that matches names like "[id]",
 * or has exclusions, reads from a view that contains only the wanted files. */
#include <errno.h>
#include <jansson.h>
#include <string.h>

#include "cli/images/ignore.h"
#include "dockerfile_lines.h"

struct copy {
    const struct instruction *in;
    struct buf options;      /* as Buildah gets them */
    struct strv words, less; /* sources and target; --exclude */
    const char *rest;        /* the words, as they are written */
    bool ours;               /* of the context: a view may do what Buildah does not */
    bool owner, parents;
};

/* ---- what is said ---- */

/* To Buildah an image may set a variable in NAME, and "tarball:/path" is a file of this machine. */
static int read_from(const struct reader *r, struct copy *c, const char *name, struct err *err) {
    auto_free char *meant =
        strchr(name, '$') ? dockerfile__option_value(r, name, false) : need(mem_strdup(name));
    if (!meant) return dockerfile__error(r, err, "--from=%.100s " NO_PLAIN_VALUE, name);
    dockerfile__note_named(r, meant);
    auto_free char *stage = dockerfile__stage(r, meant);
    buf_printf(&c->options, " --from=%s", stage ? stage : meant);
    return 0;
}

static int read_option(struct reader *r, struct copy *c, const char *s, struct err *err) {
    static const char from[] = "--from=", exclude[] = "--exclude=";
    if (str_eq(s, "--link") || str_starts(s, "--link=")) return 0;
    if (str_starts(s, from)) return read_from(r, c, s + sizeof from - 1, err);
    c->owner |= str_starts(s, "--chown=");
    if (c->ours && str_starts(s, exclude)) {
        ensure(strv_add(&c->less, s + sizeof exclude - 1) == 0);
    } else if (c->ours && (str_eq(s, "--parents") || str_eq(s, "--parents=true"))) {
        c->parents = true;
    } else if (!c->ours || !str_eq(s, "--parents=false")) {
        buf_printf(&c->options, " %s", s);
    }
    return 0;
}

/* ["a b", "/c"], or words with blanks between. */
static void read_words(struct copy *c) {
    json_auto_t *list = *c->rest == '[' ? json_loads(c->rest, 0, NULL) : NULL;
    const json_t *one;
    size_t i, n;
    json_array_foreach(list, i, one) if (json_is_string(one))
        ensure(strv_add(&c->words, json_string_value(one)) == 0);
    for (const char *s = c->rest; !json_is_array(list) && *s; s += n + strspn(s + n, " \t")) {
        n = strcspn(s, " \t");
        ensure(strv_take(&c->words, need(mem_strndup(s, n))) == 0);
    }
}

static int read_copy(struct reader *r, const struct instruction *in, struct copy *c,
                     struct err *err) {
    const char *next;
    int e = 0;
    *c = (struct copy){
        .in = in, .rest = in->rest, .ours = str_eq(in->keyword, "COPY") && !in->n_docs};
    buf_init(&c->options, LONGEST);
    for (const char *s = in->rest; str_starts(s, "--"); s += strspn(s, " \t")) {
        c->ours &= !str_starts(s, "--from=");
        s += strcspn(s, " \t");
    }
    for (char *option; (next = dockerfile__option(c->rest, &option)) != NULL; c->rest = next) {
        if (e == 0) e = read_option(r, c, option, err);
        mem_free(option);
    }
    read_words(c);
    return e;
}

static void free_copy(struct copy *c) {
    buf_fini(&c->options);
    strv_fini(&c->words);
    strv_fini(&c->less);
}

/* ---- heredocs ---- */

/* Its file becomes one that a COPY of its own takes to where it belongs. */
static int copy_heredoc(struct reader *r, const struct copy *c, size_t i, struct err *err) {
    const struct heredoc *d = &c->in->docs[i];
    auto_free char *filled = NULL;
    int e = dockerfile__expand_heredoc(r, c->in, i, &filled, err);
    if (e < 0) return e;
    dockerfile__put(r, "COPY --from=" DOCKERFILE_INLINED "%s %u/%s %s\n", buf_str(&c->options),
                    r->n_files, d->name, c->words.v[c->words.n - 1]);
    ensure(strv_take(&r->out->names, need(mem_printf("%u/%s", r->n_files++, d->name))) == 0);
    ensure(strv_add(&r->out->contents, filled ? filled : d->body) == 0);
    return 0;
}

static int copy_heredocs(struct reader *r, const struct copy *c, struct err *err) {
    int e = 0;
    if (c->words.n != c->in->n_docs + 1)
        return dockerfile__error(r, err, "use separate %s instructions for files and heredocs",
                                 c->in->keyword);
    for (size_t i = 0; e == 0 && i < c->in->n_docs; i++) e = copy_heredoc(r, c, i, err);
    return e;
}

/* ---- parts of the context ---- */

static bool is_pattern(const char *s) {
    return strpbrk(s, "*?[\\") != NULL;
}

static void put_copy(struct reader *r, const struct copy *c, const char *from, const char *source,
                     const char *target) {
    json_auto_t *first = json_array();
    dockerfile__put(r, "COPY --from=%s%s%s ", from, c->owner ? "" : " --chown=0:0",
                    buf_str(&c->options));
    if (json_array_append_new(need(first), json_string(source)) == 0) /* a name may be no text */
        dockerfile__put_exec(r, first, target);
    else
        dockerfile__put(r, "%s %s", source, target);
    dockerfile__put(r, "\n");
}

/* All of PART to the target, which is a folder. TAKES what PART has. */
static int copy_part(struct reader *r, const struct copy *c, struct dockerfile_part *part,
                     struct err *err) {
    const char *target = c->words.v[c->words.n - 1];
    bool folder = str_ends(target, "/") || str_ends(target, "/.") || str_eq(target, ".");
    auto_free char *to = need(mem_printf("%s%s", target, folder ? "" : "/"));
    char *name;
    int e = r->asks->show(r->asks->ctx, part, &name, err);
    strv_fini(&part->more);
    if (e < 0) return e;
    put_copy(r, c, name, ".", to);
    mem_free(name);
    return 0;
}

static void add_escaped(struct strv *to, const char *prefix, const char *name) {
    struct buf b;
    buf_init(&b, LONGEST);
    buf_puts(&b, prefix);
    for (; *name; name++) {
        if (strchr("*?[\\", *name)) buf_putc(&b, '\\');
        buf_putc(&b, *name);
    }
    ensure(strv_take(to, need(buf_take(&b))) == 0);
}

/* The files of FOUND that are in one folder with number I go together. */
static int copy_files(struct reader *r, const struct copy *c, const struct strv *found, size_t i,
                      struct err *err) {
    const char *slash = strrchr(found->v[i], '/');
    size_t n = slash ? (size_t) (slash - found->v[i]) : 0, skip = slash ? n + 1 : 0, files = 0;
    auto_free char *root = need(mem_strndup(found->v[i], n));
    struct dockerfile_part part = {.root = root};
    ensure(strv_add(&part.more, "*") == 0);
    for (size_t k = 0; k < found->n; k++) {
        const char *path = found->v[k];
        if (strncmp(path, found->v[i], skip) != 0 || strchr(path + skip, '/') ||
            r->asks->is_dir(r->asks->ctx, path) || ignore_matches(&c->less, path + skip))
            continue;
        if (k < i) { /* done with the first of them */
            strv_fini(&part.more);
            return 0;
        }
        add_escaped(&part.more, "!", path + skip);
        files++;
    }
    if (!files) strv_fini(&part.more);
    return files ? copy_part(r, c, &part, err) : 0;
}

static int copy_dir(struct reader *r, const struct copy *c, const char *path, struct err *err) {
    struct dockerfile_part part = {.root = path};
    for (size_t i = 0; i < c->less.n; i++) ensure(strv_add(&part.more, c->less.v[i]) == 0);
    return copy_part(r, c, &part, err);
}

/* Without quotation marks, escapes and variables: what `find` says of it is what Docker would. */
static bool is_bare(const char *source) {
    return !strpbrk(source, "\"'\\$");
}

/* "yarn.lock*" and ".en[v]", which may mean nothing. Not so "[id]", by which people mean a name, nor what lies in no
 * folder. */
static bool is_optional(const struct reader *r, const char *source) {
    size_t n = strcspn(source, "*?[");
    if (!source[n] || !is_bare(source)) return false;
    for (const char *at = source; (at = strchr(at, '[')) != NULL; at++)
        if (!at[1] || at[2] != ']') return false;
    while (n && source[n - 1] != '/') n--;
    auto_free char *before = need(mem_strndup(source, n)), *folder = ignore_clean(before);
    return !*folder || r->asks->is_dir(r->asks->ctx, folder);
}

/* With the folders on the way, from "/./" on if there is one. */
static int copy_parents(struct reader *r, const struct copy *c, const char *source,
                        struct err *err) {
    const char *pivot = strstr(source, "/./");
    auto_free char *before = need(mem_strndup(source, pivot ? (size_t) (pivot - source) : 0)),
                   *root = ignore_clean(before), *path = ignore_clean(pivot ? pivot + 3 : source);
    struct dockerfile_part part = {.root = root};
    if (is_pattern(root)) return dockerfile__error(r, err, "a pattern before /./ is not supported");
    if (*path) ensure(strv_add(&part.more, "*") == 0);
    if (*path) ensure(strv_take(&part.more, need(mem_printf("!%s", path))) == 0);
    for (size_t i = 0; i < c->less.n; i++) ensure(strv_add(&part.more, c->less.v[i]) == 0);
    return copy_part(r, c, &part, err);
}

static int copy_found(struct reader *r, const struct copy *c, const struct strv *found,
                      struct err *err) {
    int e = 0;
    for (size_t i = 0; e == 0 && i < found->n; i++)
        e = r->asks->is_dir(r->asks->ctx, found->v[i]) ? copy_dir(r, c, found->v[i], err)
                                                       : copy_files(r, c, found, i, err);
    return e;
}

/* Reads from a view of the file's directory, which keeps that directory's name out of the pattern. */
static int copy_renamed(struct reader *r, const struct copy *c, const char *path, struct err *err) {
    const char *slash = strrchr(path, '/');
    if (!slash || is_pattern(slash + 1))
        return dockerfile__error(
            r, err, "%.100s can only be copied into a directory: end the target with /", path);
    auto_free char *root = need(mem_strndup(path, (size_t) (slash - path))), *view = NULL;
    int e = r->asks->show(r->asks->ctx, &(struct dockerfile_part){.root = root}, &view, err);
    if (e == 0) put_copy(r, c, view, slash + 1, c->words.v[c->words.n - 1]);
    return e;
}

/* A file that gets another name is copied as it is: no part of the context can rename. */
static int copy_source(struct reader *r, const struct copy *c, const char *source,
                       struct err *err) {
    const char *target = c->words.v[c->words.n - 1];
    struct strv found = {0};
    bool odd = c->less.n > 0;
    if (strchr(source, '$') && (odd || c->parents))
        return dockerfile__error(r, err, "--exclude and --parents need a source without variables");
    auto_free char *cleaned = ignore_clean(source);
    if (!*cleaned && odd) return copy_dir(r, c, "", err);
    int e = strchr(source, '$') ? 0 : r->asks->find(r->asks->ctx, source, &found, err);
    if (e == 0 && !found.n && !c->parents && is_optional(r, source)) return 0;
    if (e == 0 && c->parents) {
        bool missing = !found.n && *cleaned && !is_pattern(source);
        strv_fini(&found);
        return missing ? dockerfile__error(r, err, "%.100s " DOCKERFILE_MISSING, source)
                       : copy_parents(r, c, source, err);
    }
    for (size_t i = 0; i < found.n; i++) odd |= is_pattern(found.v[i]);
    bool renames = found.n == 1 && !str_ends(target, "/") && !str_eq(target, ".") &&
                   !str_ends(target, "/.") && !r->asks->is_dir(r->asks->ctx, found.v[0]);
    if (e == 0 && renames && odd && is_pattern(found.v[0]))
        e = copy_renamed(r, c, found.v[0], err);
    else if (e == 0 && odd && !renames && found.n)
        e = copy_found(r, c, &found, err);
    else if (e == 0)
        put_copy(r, c, DOCKERFILE_CONTEXT, source, target);
    strv_fini(&found);
    return e;
}

/* Whether Buildah does all of it as Docker does. */
static int is_plain(const struct reader *r, const struct copy *c, bool *ret, struct err *err) {
    size_t nothing = 0; /* Buildah wants one of them to mean something */
    *ret = !c->less.n && !c->parents;
    for (size_t i = 0; *ret && i + 1 < c->words.n; i++) {
        struct strv found = {0};
        if (!is_pattern(c->words.v[i]) || strchr(c->words.v[i], '$')) continue;
        int e = r->asks->find(r->asks->ctx, c->words.v[i], &found, err);
        for (size_t k = 0; k < found.n; k++) *ret &= !is_pattern(found.v[k]);
        nothing += !found.n && is_optional(r, c->words.v[i]);
        strv_fini(&found);
        if (e < 0) return e;
    }
    if (nothing && nothing + 1 == c->words.n) *ret = false;
    return 0;
}

static int copy_context(struct reader *r, const struct copy *c, struct err *err) {
    bool plain;
    int e = is_plain(r, c, &plain, err);
    if (e == 0 && plain)
        dockerfile__put(r, "COPY --from=" DOCKERFILE_CONTEXT "%s%s %s\n",
                        c->owner ? "" : " --chown=0:0", buf_str(&c->options), c->rest);
    for (size_t i = 0; e == 0 && !plain && i + 1 < c->words.n; i++)
        e = copy_source(r, c, c->words.v[i], err);
    return e;
}

/* ---- sources of ADD ---- */

/* What the file alone makes of SOURCE, as a word that Buildah takes as it is: mem_free. NULL: there is none. */
static char *settled(const struct reader *r, const char *source) {
    auto_free char *value = dockerfile__value(r, &r->own, source);
    bool plain = !str_empty(value) && *value != '-' && !strpbrk(value, "\"'\\`$<") &&
                 str_is_utf8(value, strlen(value));
    return plain ? steal_ptr(&value) : NULL;
}

/* True: one of them has changed. */
static bool settle_sources(const struct reader *r, struct copy *c) {
    bool changed = false, is_text = str_is_utf8(c->rest, strlen(c->rest));
    for (size_t i = 0; i + 1 < c->words.n; i++) {
        if (!strchr(c->words.v[i], '$')) continue;
        char *value = c->in->n_docs || !is_text ? NULL : settled(r, c->words.v[i]);
        if (!value) {
            dockerfile__note_open_source(r);
            continue;
        }
        mem_free(c->words.v[i]);
        c->words.v[i] = value;
        changed = true;
    }
    return changed;
}

static void put_words(struct reader *r, const struct copy *c) {
    json_auto_t *sources = need(json_array());
    for (size_t i = 0; i + 1 < c->words.n; i++)
        ensure(json_array_append_new(sources, json_string(c->words.v[i])) == 0);
    dockerfile__put(r, "%s%s ", c->in->keyword, buf_str(&c->options));
    dockerfile__put_exec(r, sources, c->words.v[c->words.n - 1]);
    dockerfile__put(r, "\n");
}

int dockerfile__copy(struct reader *r, const struct instruction *in, struct err *err) {
    struct copy c;
    int e = read_copy(r, in, &c, err);
    if (e < 0) {
        free_copy(&c);
        return e;
    }
    if (in->n_docs && !r->asks->heredocs) {
        e = copy_heredocs(r, &c, err);
    } else if (r->asks->heredocs && str_eq(in->keyword, "ADD") && settle_sources(r, &c)) {
        put_words(r, &c);
    } else if (!c.ours) {
        dockerfile__put(r, "%s%s %s\n", in->keyword, buf_str(&c.options), c.rest);
        dockerfile__put_docs(r, in);
    } else {
        e = copy_context(r, &c, err);
    }
    free_copy(&c);
    return e;
}
