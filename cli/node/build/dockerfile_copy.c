// SPDX-License-Identifier: Apache-2.0
/* Translates COPY and ADD. Buildah treats matched names as patterns again, so a COPY that matches names like "[id]",
 * or has exclusions, reads from a view that contains only the wanted files. */
#include <errno.h>
#include <jansson.h>
#include <string.h>
#include <strings.h>

#include "cli/images/ignore.h"
#include "dockerfile_lines.h"
#include "staged_files.h"

struct copy {
    const struct instruction *in;
    struct buf options, checksum; /* as Buildah gets them */
    struct strv words, less;      /* expanded sources and target; --exclude */
    char *from;                   /* NULL: the context */
    char *symbolic_mode;          /* NULL: none */
    bool add, owner, mode, parents, keep_archives, unpack_urls;
};

static const char *target_of(const struct copy *c) {
    return c->words.v[c->words.n - 1];
}

/* False if the target's type depends on the image's files. BuildKit then copies the sources one by one, so that a
 * file may replace the previous one. Buildah would create a directory for several sources. */
static bool targets_directory(const struct reader *r, const struct copy *c) {
    const char *target = target_of(c),
               *workdir = json_string_value(json_object_get(r->stage->config, "WorkingDir"));
    return str_ends(target, "/") || str_ends(target, "/.") || str_eq(target, ".") ||
           (workdir && str_eq(target, workdir));
}

/* BuildKit applies --exclude only inside directories, although its reference says otherwise.
 * Following either would surprise those who rely on the other. */
static int refuse_excluded_source(const struct reader *r, const char *source, struct err *err) {
    return dockerfile__error(r, err,
                             "Docker does not apply --exclude to the files that %.100s names "
                             "directly; copy their directory, or name only the files to copy",
                             source);
}

/* ---- options and words ---- */

/* NAME must not use the variables of an untrusted base image: Buildah reads "tarball:/path" from the host. */
static int parse_from_option(const struct reader *r, struct copy *c, const char *name,
                             struct err *err) {
    auto_free char *meant = dockerfile__expand_safe_option(r, name, false);
    if (!meant) return dockerfile__error(r, err, "--from=%.100s " NO_PLAIN_VALUE, name);
    mem_free(c->from);
    c->from = dockerfile__find_stage_name(r, meant);
    if (!c->from) c->from = steal_ptr(&meant);
    return dockerfile__load_source_image(r, c->from);
}

/* Rejects "--" in the value, because Buildah parses any option that contains "--from" as --from. */
static int forward_option_to_buildah(const struct reader *r, struct copy *c, const char *name,
                                     const char *text, struct err *err) {
    auto_free char *value = dockerfile__expand_safe_option(r, text, true);
    if (!value || strstr(value, "--"))
        return dockerfile__error(r, err, "%s=%.100s " NO_PLAIN_VALUE, name, text);
    if (!*value) return 0;
    c->mode |= str_eq(name, "--chmod");
    c->owner |= str_eq(name, "--chown");
    buf_printf(str_eq(name, "--checksum") ? &c->checksum : &c->options, " %s=%s", name, value);
    return 0;
}

static int parse_chmod_option(const struct reader *r, struct copy *c, const char *text,
                              struct err *err) {
    auto_free char *value = NULL;
    int e = dockerfile__expand(r, text, &value, err);
    if (e < 0) return e;
    if (!value[strspn(value, "01234567")])
        return forward_option_to_buildah(r, c, "--chmod", text, err);
    if (!staged_mode_apply_symbolic(value, &(mode_t){0}))
        return dockerfile__error(r, err, "--chmod=%.40s is invalid; give a mode such as 755 or u+x",
                                 value);
    mem_free(c->symbolic_mode);
    c->symbolic_mode = steal_ptr(&value);
    return 0;
}

/* As in BuildKit, "./var/" means "var", and an absolute pattern matches nothing. */
static int read_exclusion(const struct reader *r, struct copy *c, const char *text,
                          struct err *err) {
    auto_free char *pattern = NULL;
    int e = dockerfile__expand(r, text, &pattern, err);
    if (e < 0) return e;
    const bool negated = *pattern == '!';
    auto_free char *cleaned = ignore_normalize_path(pattern + negated);
    if (*cleaned && pattern[negated] != '/')
        ensure(strv_take(&c->less, need(mem_printf("%s%s", negated ? "!" : "", cleaned))) == 0);
    return 0;
}

/* BuildKit accepts only "true" and "false", in any case. TEXT is NULL for a bare option. */
static int read_flag(const struct reader *r, struct copy *c, const char *name, const char *text,
                     struct err *err) {
    const bool unpack = c->add && str_eq(name, "--unpack"),
               keep_git = c->add && str_eq(name, "--keep-git-dir"),
               parents = !c->add && str_eq(name, "--parents");
    if (!unpack && !keep_git && !parents && !str_eq(name, "--link"))
        return dockerfile__error(r, err, "%s has no option %.40s", c->in->keyword, name);
    auto_free char *value = dockerfile__try_expand(r, &(struct variables){0}, text ? text : "true");
    const bool set = value && strcasecmp(value, "true") == 0;
    if (!set && (!value || strcasecmp(value, "false") != 0))
        return dockerfile__error(r, err, "%s must be true or false", name);
    if (keep_git && set)
        return dockerfile__error(r, err, "--keep-git-dir is not supported; use RUN git clone");
    if (parents) c->parents = set;
    if (unpack) {
        c->keep_archives = !set;
        c->unpack_urls = set;
    }
    return 0;
}

static int read_option(struct reader *r, struct copy *c, char *option, struct err *err) {
    char *value = option;
    const char *name = strsep(&value, "=");
    if (value && !c->add && str_eq(name, "--from")) return parse_from_option(r, c, value, err);
    if (value && str_eq(name, "--chown")) return forward_option_to_buildah(r, c, name, value, err);
    if (value && str_eq(name, "--chmod")) return parse_chmod_option(r, c, value, err);
    if (value && str_eq(name, "--exclude")) return read_exclusion(r, c, value, err);
    if (value && c->add && str_eq(name, "--checksum"))
        return r->asks->buildah >= BUILDAH_CHECKSUMS
                   ? forward_option_to_buildah(r, c, name, value, err)
                   : dockerfile__error(
                         r, err,
                         "--checksum needs Buildah 1.33; check the file with RUN sha256sum -c");
    return read_flag(r, c, name, value, err);
}

static int parse_sources_and_target(const struct reader *r, struct copy *c, const char *text,
                                    struct err *err) {
    auto_strv struct strv words = {0};
    dockerfile__split(text, &words);
    if (words.n < 2)
        return dockerfile__error(r, err, "%s needs a source and a destination", c->in->keyword);
    for (size_t i = 0; i < words.n; i++) {
        const bool source = i + 1 < words.n;
        char *value = NULL;
        if (source && c->in->n_docs && str_starts(words.v[i], "<<")) continue;
        int e = dockerfile__expand(r, words.v[i], &value, err);
        if (e < 0) return e;
        ensure(strv_take(&c->words, value) == 0);
        auto_free char *trusted =
            r->untrusted ? NULL : dockerfile__try_expand(r, &r->stage->trusted, words.v[i]);
        if (c->add && source && !trusted && r->asks->open_source) *r->asks->open_source = true;
    }
    return 0;
}

static int read_copy(struct reader *r, const struct instruction *in, struct copy *c,
                     struct err *err) {
    const char *s = in->rest, *next;
    int e = 0;
    *c = (struct copy){.in = in, .add = str_eq(in->keyword, "ADD")};
    buf_init(&c->options, LONGEST);
    buf_init(&c->checksum, LONGEST);
    for (char *option; e == 0 && (next = dockerfile__next_option(r, s, &option)) != NULL;
         s = next) {
        e = read_option(r, c, option, err);
        mem_free(option);
    }
    return e < 0 ? e : parse_sources_and_target(r, c, s, err);
}

static void free_copy(struct copy *c) {
    buf_fini(&c->options);
    buf_fini(&c->checksum);
    mem_free(c->symbolic_mode);
    strv_fini(&c->words);
    strv_fini(&c->less);
    mem_free(c->from);
}

void dockerfile__record_source(const struct reader *r, const char *from, const char *glob) {
    struct strv *to = r->asks->sources;
    uint64_t number;
    /* An additional context replaces the stage of that name, also if the stage is given by its number. */
    if (!dockerfile__additional_context(r, from) && str_to_u64(from, r->stages.n - 1, &number) == 0)
        from = r->stages.v[number];
    if (to) ensure(strv_add(to, from) == 0 && strv_add(to, glob) == 0);
}

/* Ends an instruction. Buildah also expands the elements of the JSON form. */
static void put_sources_and_target(struct reader *r, const char *from, const char *const *words,
                                   size_t n) {
    json_auto_t *list = need(json_array());
    bool plain = true;
    for (size_t i = 0; i < n; i++) {
        auto_free char *quoted = dockerfile__quote(*words[i] ? words[i] : ".");
        if (i + 1 < n) dockerfile__record_source(r, from, words[i]);
        plain &= str_eq(quoted, words[i]);
        ensure(json_array_append_new(list, dockerfile__json_string(quoted)) == 0);
    }
    auto_free char *json = need(json_dumps(list, JSON_COMPACT));
    for (size_t i = 0; i < (plain ? n : 1); i++) dockerfile__put(r, " %s", plain ? words[i] : json);
    dockerfile__put(r, "\n");
}

static void put_copy_with_options(struct reader *r, const struct copy *c, const char *from,
                                  bool for_root) {
    uint64_t number;
    if (!dockerfile__additional_context(r, from) && str_to_u64(from, r->stages.n - 1, &number) == 0)
        dockerfile__put(r, "COPY --from=%zu", r->states[number].number);
    else
        dockerfile__put(r, "COPY --from=%s", from);
    dockerfile__put(r, "%s%s%s", for_root && !c->owner ? " --chown=0:0" : "", buf_str(&c->options),
                    buf_str(&c->checksum));
}

/* ---- heredocs ---- */

static int copy_heredoc(struct reader *r, const struct copy *c, const struct heredoc *d,
                        struct err *err) {
    auto_free char *content = NULL,
                   *path = need(mem_printf(DOCKERFILE_INLINED_DIR "/%u/%s", r->n_files++, d->name));
    int e = dockerfile__expand_heredoc(r, d, &content, err);
    if (e < 0) return e;
    put_copy_with_options(r, c, DOCKERFILE_INLINED, true);
    if (!c->mode) dockerfile__put(r, " --chmod=644");
    put_sources_and_target(r, DOCKERFILE_INLINED,
                           (const char *[]){path + sizeof DOCKERFILE_INLINED_DIR, target_of(c)}, 2);
    return r->asks->put_file(r->asks->ctx, path, content, err);
}

/* ---- parts of the context ---- */

static bool is_pattern(const char *s) {
    return strpbrk(s, "*?[\\") != NULL;
}

static const char *base_name(const char *path) {
    const char *slash = strrchr(path, '/');
    return slash ? slash + 1 : path;
}

static void put_copy(struct reader *r, const struct copy *c, const char *from, const char *source,
                     const char *target) {
    put_copy_with_options(r, c, from, true);
    put_sources_and_target(r, from, (const char *[]){source, target}, 2);
}

/* Copies all of PART into the target directory. Frees PART's patterns. */
static int copy_from_partial_view(struct reader *r, const struct copy *c,
                                  struct dockerfile_part *part, struct err *err) {
    const char *target = target_of(c);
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

static void add_escaped_pattern(struct strv *to, const char *prefix, const char *name) {
    struct buf b;
    buf_init(&b, LONGEST);
    buf_puts(&b, prefix);
    for (; *name; name++) {
        if (strchr("*?[\\", *name)) buf_putc(&b, '\\');
        buf_putc(&b, *name);
    }
    ensure(strv_take(to, need(buf_take(&b))) == 0);
}

/* Copies all files of FOUND that are in the same directory as entry I in one step. */
static int copy_sibling_matches(struct reader *r, const struct copy *c, const struct strv *found,
                                size_t i, struct err *err) {
    const char *slash = strrchr(found->v[i], '/');
    size_t n = slash ? (size_t) (slash - found->v[i]) : 0, skip = slash ? n + 1 : 0, files = 0;
    auto_free char *root = need(mem_strndup(found->v[i], n));
    struct dockerfile_part part = {.root = root};
    ensure(strv_add(&part.more, "*") == 0);
    for (size_t k = 0; k < found->n; k++) {
        const char *path = found->v[k];
        if (strncmp(path, found->v[i], skip) != 0 || strchr(path + skip, '/') ||
            r->asks->is_dir(r->asks->ctx, path))
            continue;
        if (k < i) { /* already copied with an earlier entry */
            strv_fini(&part.more);
            return 0;
        }
        add_escaped_pattern(&part.more, "!", path + skip);
        files++;
    }
    if (!files) strv_fini(&part.more);
    return files ? copy_from_partial_view(r, c, &part, err) : 0;
}

static int copy_dir(struct reader *r, const struct copy *c, const char *path, struct err *err) {
    struct dockerfile_part part = {.root = path};
    for (size_t i = 0; i < c->less.n; i++) ensure(strv_add(&part.more, c->less.v[i]) == 0);
    return copy_from_partial_view(r, c, &part, err);
}

/* Patterns such as "yarn.lock*" and ".en[v]" may match nothing. This excludes "[id]", which is
 * usually a literal name, and patterns in a missing directory. */
static bool glob_may_match_nothing(const struct reader *r, const char *source) {
    size_t n = strcspn(source, "*?[");
    if (!source[n] || strchr(source, '\\')) return false;
    for (const char *at = source; (at = strchr(at, '[')) != NULL; at++)
        if (!at[1] || at[2] != ']') return false;
    while (n && source[n - 1] != '/') n--;
    auto_free char *before = need(mem_strndup(source, n)), *folder = ignore_normalize_path(before);
    return !*folder || r->asks->is_dir(r->asks->ctx, folder);
}

/* COPY --parents: keeps the parent directories, starting at "/./" if SOURCE has it. */
static int copy_parents(struct reader *r, const struct copy *c, const char *source,
                        struct err *err) {
    const char *pivot = strstr(source, "/./");
    auto_free char *before = need(mem_strndup(source, pivot ? (size_t) (pivot - source) : 0)),
                   *root = ignore_normalize_path(before),
                   *path = ignore_normalize_path(pivot ? pivot + 3 : source);
    struct dockerfile_part part = {.root = root};
    if (is_pattern(root)) return dockerfile__error(r, err, "a pattern before /./ is not supported");
    if (*path) ensure(strv_add(&part.more, "*") == 0);
    if (*path) ensure(strv_take(&part.more, need(mem_printf("!%s", path))) == 0);
    for (size_t i = 0; i < c->less.n; i++) ensure(strv_add(&part.more, c->less.v[i]) == 0);
    return copy_from_partial_view(r, c, &part, err);
}

static int copy_glob_matches(struct reader *r, const struct copy *c, const char *source,
                             const struct strv *found, struct err *err) {
    int e = 0;
    if (!targets_directory(r, c) && !r->asks->is_dir(r->asks->ctx, found->v[0]))
        return dockerfile__error(r, err, "several files match: end the target with /");
    for (size_t i = 0; i < found->n; i++)
        if (ignore_matches(&c->less, base_name(found->v[i])) &&
            !r->asks->is_dir(r->asks->ctx, found->v[i]))
            return refuse_excluded_source(r, source, err);
    for (size_t i = 0; e == 0 && i < found->n; i++)
        e = r->asks->is_dir(r->asks->ctx, found->v[i]) ? copy_dir(r, c, found->v[i], err)
                                                       : copy_sibling_matches(r, c, found, i, err);
    return e;
}

/* Reads from a view of the file's directory, which keeps that directory's name out of the pattern. */
static int copy_file_to_new_name(struct reader *r, const struct copy *c, const char *path,
                                 struct err *err) {
    const char *slash = strrchr(path, '/');
    if (!slash || is_pattern(slash + 1))
        return dockerfile__error(
            r, err, "%.100s can only be copied into a directory: end the target with /", path);
    auto_free char *root = need(mem_strndup(path, (size_t) (slash - path))), *view = NULL;
    int e = r->asks->show(r->asks->ctx, &(struct dockerfile_part){.root = root}, &view, err);
    if (e == 0) put_copy(r, c, view, slash + 1, target_of(c));
    return e;
}

/* A file that the COPY renames is copied by name, because a view cannot rename it. */
static int copy_source(struct reader *r, const struct copy *c, const char *source,
                       struct err *err) {
    const char *target = target_of(c);
    struct strv found = {0};
    bool odd = c->less.n > 0;
    auto_free char *cleaned = ignore_normalize_path(source);
    if (!*cleaned && odd) return copy_dir(r, c, "", err);
    int e = r->asks->find(r->asks->ctx, source, &found, err);
    if (e == 0 && !found.n && !c->parents && glob_may_match_nothing(r, source)) return 0;
    if (e == 0 && c->parents) {
        bool missing = !found.n && *cleaned && !is_pattern(source);
        strv_fini(&found);
        return missing ? dockerfile__error(r, err, "%.100s " DOCKERFILE_MISSING, source)
                       : copy_parents(r, c, source, err);
    }
    for (size_t i = 0; i < found.n; i++) odd |= is_pattern(found.v[i]);
    bool renames =
        found.n == 1 && !targets_directory(r, c) && !r->asks->is_dir(r->asks->ctx, found.v[0]);
    /* BuildKit copies such a file, although its reference says otherwise. */
    if (e == 0 && renames && ignore_matches(&c->less, base_name(found.v[0])))
        e = dockerfile__error(r, err, STAGED_ONLY_FILE);
    else if (e == 0 && renames && odd && is_pattern(found.v[0]))
        e = copy_file_to_new_name(r, c, found.v[0], err);
    else if (e == 0 && odd && !renames && found.n)
        e = copy_glob_matches(r, c, source, &found, err);
    else if (e == 0)
        put_copy(r, c, DOCKERFILE_CONTEXT, source, target);
    strv_fini(&found);
    return e;
}

/* Sets *RET if Buildah handles this COPY as Docker does, so that it needs no rewriting. */
static int can_copy_without_rewrite(const struct reader *r, const struct copy *c, bool *ret,
                                    struct err *err) {
    size_t nothing = 0; /* Buildah requires at least one source to match */
    *ret = !c->less.n && !c->parents && targets_directory(r, c);
    for (size_t i = 0; *ret && i + 1 < c->words.n; i++) {
        struct strv found = {0};
        if (!is_pattern(c->words.v[i])) continue;
        int e = r->asks->find(r->asks->ctx, c->words.v[i], &found, err);
        for (size_t k = 0; k < found.n; k++) *ret &= !is_pattern(found.v[k]);
        nothing += !found.n && glob_may_match_nothing(r, c->words.v[i]);
        strv_fini(&found);
        if (e < 0) return e;
    }
    if (nothing && nothing + 1 == c->words.n) *ret = false;
    return 0;
}

static int translate_copy_from_context(struct reader *r, const struct copy *c, struct err *err) {
    bool plain;
    int e = can_copy_without_rewrite(r, c, &plain, err);
    if (e == 0 && plain) {
        put_copy_with_options(r, c, DOCKERFILE_CONTEXT, true);
        put_sources_and_target(r, DOCKERFILE_CONTEXT, (const char *const *) c->words.v, c->words.n);
    }
    for (size_t i = 0; e == 0 && !plain && i + 1 < c->words.n; i++)
        e = copy_source(r, c, c->words.v[i], err);
    return e;
}

/* ---- other sources ---- */

/* WORDS are the sources and the target. */
static void put_copy_from(struct reader *r, const struct copy *c, const char *const *words,
                          size_t n) {
    const char *context = dockerfile__additional_context(r, c->from);
    const size_t start = r->out->text.len;
    bool optional = r->asks->optional;
    put_copy_with_options(r, c, c->from, context && *context == '/');
    if (c->parents) dockerfile__put(r, " --parents");
    put_sources_and_target(r, c->from, words, n);
    for (size_t i = 0; i + 1 < n; i++) optional &= strpbrk(words[i], "*?[") != NULL;
    if (optional) {
        const char *line = buf_str(&r->out->text) + start;
        ensure(strv_take(r->asks->optional, need(mem_strndup(line, strcspn(line, "\n")))) == 0);
    }
}

static int translate_copy_from_option(struct reader *r, const struct copy *c, struct err *err) {
    if (c->parents && r->asks->buildah < BUILDAH_PARENTS)
        return dockerfile__error(r, err,
                                 "--parents with --from needs Buildah 1.40; arrange the files with "
                                 "RUN in the other stage");
    if (targets_directory(r, c))
        put_copy_from(r, c, (const char *const *) c->words.v, c->words.n);
    else
        for (size_t i = 0; i + 1 < c->words.n; i++)
            put_copy_from(r, c, (const char *[]){c->words.v[i], target_of(c)}, 2);
    return 0;
}

static bool is_url(const char *source) {
    return strstr(source, "://") || str_starts(source, "git@");
}

/* ADD ignores --chown for an archive's files, as Debian's Docker does. BuildKit applies it since 0.23. */
static void warn_of_archive_owners(struct reader *r, const char *source) {
    struct err placed = {0};
    (void) dockerfile__error(r, &placed,
                             "--chown does not apply to the files in the archive %.100s, although "
                             "it does in recent versions of Docker; add RUN chown -R",
                             source);
    ensure(strv_add(&r->out->warnings, placed.text) == 0);
}

/* ADD is the same as COPY, unless a source is a URL or an archive. */
static int translate_add_source(struct reader *r, const struct copy *c, const char *source,
                                struct err *err) {
    const bool url = is_url(source);
    auto_strv struct strv found = {0};
    bool special = url;
    int e = url || c->keep_archives ? 0 : r->asks->find(r->asks->ctx, source, &found, err);
    for (size_t i = 0; i < found.n; i++)
        special |= r->asks->may_be_archive(r->asks->ctx, found.v[i]);
    if (e < 0 || !special) return e < 0 ? e : copy_source(r, c, source, err);
    if (c->less.n || (url && c->unpack_urls))
        return dockerfile__error(r, err, "%s is not supported for %.100s; use RUN tar",
                                 c->less.n ? "--exclude" : "--unpack", source);
    if (url && (str_ends(source, ".git") || strstr(source, ".git#")) &&
        r->asks->buildah < BUILDAH_CLONES)
        return dockerfile__error(r, err,
                                 "ADD of a Git repository needs Buildah 1.38; use RUN git clone");
    if (c->owner && !url) warn_of_archive_owners(r, source);
    dockerfile__put(r, "ADD%s%s", buf_str(&c->options), buf_str(&c->checksum));
    put_sources_and_target(r, url ? DOCKERFILE_REMOTE : DOCKERFILE_CONTEXT,
                           (const char *[]){source, target_of(c)}, 2);
    return 0;
}

static int translate_listed_sources(struct reader *r, const struct copy *c, struct err *err) {
    int e = 0;
    for (size_t i = 0; e == 0 && c->add && i + 1 < c->words.n; i++)
        e = translate_add_source(r, c, c->words.v[i], err);
    if (c->add || c->words.n < 2) return e;
    return c->from ? translate_copy_from_option(r, c, err) : translate_copy_from_context(r, c, err);
}

/* ---- through an extra stage (staged_files.h) ---- */

#define STAGED_FILES "files"

/* Writes the extra stage STAGE, which has SOURCE or the heredoc D at PATH. */
static int put_extra_stage(struct reader *r, const struct copy *c, const char *stage,
                           const char *source, const struct heredoc *d, char *path,
                           struct err *err) {
    const size_t start = r->out->text.len;
    auto_free char *cleaned = ignore_normalize_path(path);
    struct copy inner = *c; /* borrows from C */
    inner.words = (struct strv){.v = (const char *[]){source, path}, .n = 2};
    inner.options = (struct buf){0};
    inner.owner = inner.mode = false;
    dockerfile__put(r, "FROM scratch AS %s\n", stage);
    int e = d ? copy_heredoc(r, &inner, d, err) : translate_listed_sources(r, &inner, err);
    /* A view has already applied the exclusions to the context. */
    if (e == 0)
        e = dockerfile__put_exclude_chmod_step(r, base_name(cleaned),
                                               c->from && !d ? &c->less : &(struct strv){0},
                                               c->symbolic_mode ? c->symbolic_mode : "", err);
    if (e == 0) dockerfile__hoist_extra_stage(r, c->in, start);
    return e;
}

/* Unless the target is known to be a directory, the source keeps its name, and may turn out to be a file. */
static int copy_via_extra_stage(struct reader *r, const struct copy *c, const char *source,
                                const struct heredoc *d, struct err *err) {
    const bool url = c->add && is_url(source),
               into_directory = c->parents || targets_directory(r, c);
    auto_free char *bare = need(mem_strndup(source, strcspn(source, url ? "?#" : ""))),
                   *cleaned = ignore_normalize_path(bare);
    if (!into_directory && is_pattern(url ? base_name(cleaned) : cleaned))
        return dockerfile__error(
            r, err,
            "with these options, %.100s can only be copied into a directory: end the target with /",
            source);
    /* The files of another stage are not known yet. */
    if (c->from && c->less.n && into_directory && !d &&
        (is_pattern(base_name(cleaned)) || ignore_matches(&c->less, base_name(cleaned))))
        return refuse_excluded_source(r, source, err);
    const char *name = into_directory || !*cleaned ? STAGED_FILES "/" : base_name(cleaned);
    auto_free char *stage = need(mem_printf("orlop-staged-%u", r->n_extra_stages)),
                   *path = need(mem_printf("/" STAGED_DIR "/%s", name)),
                   *target = need(mem_printf("%s%s", target_of(c), c->parents ? "/" : ""));
    int e = put_extra_stage(r, c, stage, source, d, path, err);
    if (e < 0) return e;
    /* If the source is optional and matches nothing, then so does this pattern. */
    const char *staged = is_pattern(cleaned) && !url ? "/" STAGED_DIR "/" STAGED_FILES "*" : path;
    const struct copy outer = {.in = c->in, .options = c->options, .from = stage};
    put_copy_from(r, &outer, (const char *[]){staged, target}, 2);
    return 0;
}

static int translate_sources_and_heredocs(struct reader *r, const struct copy *c, struct err *err) {
    const bool staged = c->symbolic_mode || (c->from && c->less.n);
    int e = staged ? 0 : translate_listed_sources(r, c, err);
    for (size_t i = 0; e == 0 && staged && i + 1 < c->words.n; i++)
        e = copy_via_extra_stage(r, c, c->words.v[i], NULL, err);
    for (const struct heredoc *d = c->in->docs; e == 0 && d < c->in->docs + c->in->n_docs; d++)
        e = c->symbolic_mode ? copy_via_extra_stage(r, c, d->name, d, err)
                             : copy_heredoc(r, c, d, err);
    return e;
}

/* ---- the instruction ---- */

/* A plain COPY into the working directory creates it as WORKDIR does for root, which saves a step. */
static void create_workdir_before_copy(struct reader *r, struct copy *c) {
    const char *user = json_string_value(json_object_get(r->stage->config, "User"));
    const bool plain = !c->add && !c->from && !c->options.len && !c->symbolic_mode &&
                       !c->in->n_docs && str_empty(user);
    if (r->pending_workdir && plain && (str_eq(target_of(c), ".") || str_eq(target_of(c), "./"))) {
        const char **target = &c->words.v[c->words.n - 1];
        mem_free(str_writable(*target));
        *target = need(mem_strdup("./")); /* Buildah would treat a missing "." as a file */
    } else {
        dockerfile__create_workdir(r);
    }
}

int dockerfile__copy(struct reader *r, const struct instruction *in, struct err *err) {
    struct copy c;
    int e = read_copy(r, in, &c, err);
    if (e == 0) create_workdir_before_copy(r, &c);
    const int repair = e == 0 ? dockerfile__put_setgid_record_step(r, target_of(&c), err) : 0;
    if (repair < 0) e = repair;
    const size_t start = r->out->text.len;
    if (e == 0) e = translate_sources_and_heredocs(r, &c, err);
    if (r->out->text.len > start) r->pending_workdir = 0;
    if (e == 0 && repair) e = dockerfile__put_setgid_repair_step(r, !c.owner, err);
    free_copy(&c);
    return e;
}
