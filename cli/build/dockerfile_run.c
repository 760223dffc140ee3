// SPDX-License-Identifier: Apache-2.0
/* Translates `RUN --mount`. step.h resolves the targets, because it knows WORKDIR. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cli/images/ignore.h"
#include "dockerfile_lines.h"
#include "step.h"

#define NO_NETWORK "--mount=type=tmpfs,target=" STEP_NO_NETWORK

struct mount {
    char *type, *target, *source, *from, *id, *env; /* NULL: not said */
    bool writes;
    struct buf rest; /* ",ro,sharing=locked" */
};

static void free_mount(struct mount *m) {
    char *const all[] = {m->type, m->target, m->source, m->from, m->id, m->env};
    for (size_t i = 0; i < array_len(all); i++) mem_free(all[i]);
    buf_fini(&m->rest);
}

static bool is_type(const struct mount *m, const char *type) {
    return str_eq(m->type ? m->type : "bind", type);
}

/* Where the value of KEY, N letters, belongs; NULL: to the rest. */
static char **field_of(struct mount *m, const char *key, size_t n) {
    const struct {
        const char *key;
        char **to;
    } known[] = {{"type", &m->type},          {"target", &m->target}, {"dst", &m->target},
                 {"destination", &m->target}, {"source", &m->source}, {"src", &m->source},
                 {"from", &m->from},          {"id", &m->id},         {"env", &m->env}};
    for (size_t i = 0; i < array_len(known); i++)
        if (strlen(known[i].key) == n && strncmp(known[i].key, key, n) == 0) return known[i].to;
    return NULL;
}

static bool says_writes(const char *s, size_t n) {
    static const char *const all[] = {"rw",       "rw=true",       "readwrite", "readwrite=true",
                                      "ro=false", "readonly=false"};
    for (size_t i = 0; i < array_len(all); i++)
        if (strlen(all[i]) == n && strncmp(all[i], s, n) == 0) return true;
    return false;
}

/* PART, "KEY=VALUE", without its variables; false: it cannot be. No image says what is mounted from where. */
static bool put_filled(const struct reader *r, const char *part, struct buf *to) {
    size_t key = strspn(part, "abcdefghijklmnopqrstuvwxyz-");
    if (part[key] != '=') return false;
    bool seen = !str_starts(part, "from=") && !str_starts(part, "type=");
    auto_free char *value = dockerfile__option_value(r, part + key + 1, seen);
    if (value) buf_printf(to, "%.*s=%s", (int) key, part, value);
    return value != NULL;
}

/* OPTION without quotation marks and variables: mem_free. NULL with ERR. */
static char *fill_mount(const struct reader *r, const char *option, struct err *err) {
    auto_free char *bare = need(mem_zalloc(strlen(option) + 1));
    char *rest = bare;
    struct buf b;
    int e = 0;
    for (char *to = bare; *option; option++)
        if (*option != '"' && *option != '\'') *to++ = *option;
    buf_init(&b, LONGEST);
    for (const char *part; e == 0 && (part = strsep(&rest, ",")) != NULL;) {
        if (!strchr(part, '$'))
            buf_puts(&b, part);
        else if (!put_filled(r, part, &b))
            e = dockerfile__error(r, err, "--mount: %.100s " NO_PLAIN_VALUE, part);
        if (rest) buf_putc(&b, ',');
    }
    if (e == 0 && buf_error(&b)) e = dockerfile__error(r, err, "--mount is too long");
    char *filled = e == 0 ? need(mem_strdup(buf_str(&b))) : NULL;
    buf_fini(&b);
    return filled;
}

static void read_mount(const char *s, struct mount *m) {
    buf_init(&m->rest, LONGEST);
    for (size_t n; *s; s += n + (s[n] != 0)) {
        n = strcspn(s, ",");
        size_t key = strcspn(s, "=,");
        char **field = key < n ? field_of(m, s, key) : NULL;
        /* Alone it is too much for Buildah before 1.39. */
        bool required = n == sizeof "required" - 1 && strncmp(s, "required", n) == 0;
        if (field) {
            mem_free(*field);
            *field = need(mem_strndup(s + key + 1, n - key - 1));
        } else if (says_writes(s, n)) {
            m->writes = true;
        } else {
            buf_printf(&m->rest, ",%.*s%s", (int) n, s, required ? "=true" : "");
        }
    }
}

/* Only the text of a step counts for Buildah's cache. */
static int digest_of(const struct reader *r, const struct mount *m, char ret[static FILES_HEX],
                     struct err *err) {
    const char *from = m->from ? m->from : "", *source = m->source ? m->source : "";
    snprintf(ret, FILES_HEX, "%s", m->from ? "1" : STEP_FROM_NOTHING);
    if (!is_type(m, "bind")) return 0;
    auto_free char *stage = dockerfile__stage(r, from);
    return r->asks->digest(r->asks->ctx, stage ? stage : from,
                           stage ? buf_str(&r->out->text) : NULL, source, ret, err);
}

/* Of a type that is "bind" nothing is said: Buildah 1.39 would make a digest of its own, with times in it. */
static void put_mount(const struct reader *r, const struct mount *m, const char *target,
                      struct buf *to) {
    auto_free char *stage = m->from ? dockerfile__stage(r, m->from) : NULL;
    buf_puts(to, " --mount=");
    if (!is_type(m, "bind")) buf_printf(to, "type=%s,", m->type);
    buf_printf(to, "target=%s", target);
    if (m->id) buf_printf(to, ",id=%s", m->id);
    if (m->source) buf_printf(to, ",source=%s", m->source);
    if (m->from) buf_printf(to, ",from=%s", stage ? stage : m->from);
    if (m->writes) buf_puts(to, ",rw");
    buf_puts(to, buf_str(&m->rest));
}

/* The number that REST has for KEY, as ",uid=". */
static unsigned long number_of(const struct mount *m, const char *key, int base,
                               unsigned long otherwise) {
    const char *at = strstr(buf_str(&m->rest), key);
    return at ? strtoul(at + strlen(key), NULL, base) : otherwise;
}

/* To an old Buildah the id of a cache is a path, and one cache would lie within another. With BuildKit one of another
 * owner or mode is another cache. Buildah gives those to a new one only, and the mode less its umask: MARK has it for the step. */
static void set_apart(struct mount *m, char mark[static FILES_HEX]) {
    char sum[FILES_HEX];
    bool has_mode = strstr(buf_str(&m->rest), ",mode=") != NULL;
    if (!is_type(m, "cache") || !m->id) return;
    unsigned long uid = number_of(m, ",uid=", 10, 0), gid = number_of(m, ",gid=", 10, 0),
                  mode = number_of(m, ",mode=", 8, 0755);
    auto_free char *id = ignore_clean(m->id),
                   *all = need(mem_printf("/%s,%lu,%lu,%lo", id, uid, gid, mode));
    files_sha256(all, strlen(all), sum);
    mem_free(m->id);
    m->id = need(mem_strndup(sum, 16));
    if (has_mode && !m->from && !m->source) snprintf(mark, FILES_HEX, STEP_MODE "%lo", mode);
}

/* What is not said, as Docker has it. */
static void fill_in(struct mount *m) {
    const char *slash = m->target ? strrchr(m->target, '/') : NULL;
    bool secret = is_type(m, "secret");
    if (secret && !m->id && m->target) m->id = need(mem_strdup(slash ? slash + 1 : m->target));
    if (secret && !m->target && !m->env && m->id)
        m->target = need(mem_printf("/run/secrets/%s", m->id));
    if (is_type(m, "cache") && !m->id && m->target) m->id = need(mem_strdup(m->target));
}

static int write_mount(struct reader *r, const char *option, struct buf *binds, struct buf *others,
                       struct err *err) {
    char digest[FILES_HEX];
    struct mount m = {0};
    auto_free char *filled = fill_mount(r, option, err);
    if (!filled) return -EINVAL;
    read_mount(filled, &m);
    fill_in(&m);
    dockerfile__note_named(r, m.from);
    struct buf *to = is_type(&m, "bind") ? binds : others;
    int e = digest_of(r, &m, digest, err);
    set_apart(&m, digest);
    if (e == -ENOENT && !m.from && m.source)
        e = dockerfile__error(r, err, "%.100s " DOCKERFILE_MISSING, m.source);
    if (e == 0 && m.writes && !m.from && is_type(&m, "bind"))
        e = r->asks->show(r->asks->ctx, &(struct dockerfile_part){.root = ""}, &m.from, err);
    auto_free char *target =
                       need(mem_printf(STEP_MOUNT "%s/t=%s", digest, m.target ? m.target : "")),
                   *variable = need(mem_printf(STEP_MOUNT "0/e=%s", m.env ? m.env : ""));
    if (e == 0 && m.env && !is_type(&m, "secret"))
        e = dockerfile__error(r, err, "--mount: env= requires type=secret");
    if (e == 0 && m.env) put_mount(r, &m, variable, to);
    if (e == 0 && m.target) put_mount(r, &m, target, to);
    if (e == 0 && !m.env && !m.target) { /* an ssh agent has a place of its own */
        if (is_type(&m, "ssh"))
            buf_printf(to, " --mount=type=ssh%s%s%s", m.id ? ",id=" : "", m.id ? m.id : "",
                       buf_str(&m.rest));
        else
            e = dockerfile__error(r, err, "--mount=%.100s lacks a target", option);
    }
    free_mount(&m);
    return e;
}

static int write_network(const struct reader *r, const char *which, struct buf *to,
                         struct err *err) {
    bool none = str_eq(which, "none");
    if (none) buf_puts(to, " " NO_NETWORK);
    if (none || str_eq(which, "default") || (str_eq(which, "host") && r->asks->host_network))
        return 0;
    return dockerfile__error(
        r, err, "--network=%.40s: a step can only use the build's network, or none", which);
}

/* Binds first: to Buildah 1.28 a mount without a type is of that of the one before. */
int dockerfile__run_options(struct reader *r, const char *s, const char **ret, struct err *err) {
    static const char is_mount[] = "--mount=", is_network[] = "--network=";
    struct buf binds, others;
    const char *next;
    int e = 0;
    buf_init(&binds, LONGEST);
    buf_init(&others, LONGEST);
    for (char *option; e == 0 && (next = dockerfile__option(s, &option)) != NULL; s = next) {
        if (str_starts(option, is_mount))
            e = write_mount(r, option + sizeof is_mount - 1, &binds, &others, err);
        else if (str_starts(option, is_network))
            e = write_network(r, option + sizeof is_network - 1, &others, err);
        else
            buf_printf(&others, " %s", option);
        mem_free(option);
    }
    dockerfile__put(r, "RUN%s%s", buf_str(&binds), buf_str(&others));
    buf_fini(&binds);
    buf_fini(&others);
    *ret = s;
    return e;
}

/* FROM of LINE goes, up to the end of UNTIL; TO takes its place, which is no longer. */
static void cut(char *line, const char *from, const char *until, const char *to) {
    for (char *at = line; (at = strstr(at, from)) != NULL;) {
        char *end = strstr(at, until);
        if (!end) return;
        memcpy(at, to, strlen(to));
        at += strlen(to);
        memmove(at, end + strlen(until), strlen(end + strlen(until)) + 1);
    }
}

void dockerfile_clean_output(char *line) {
    static const char owned[] = " --from=" DOCKERFILE_CONTEXT " --chown=0:0",
                      taken[] = " --from=" DOCKERFILE_CONTEXT;
    cut(line, NO_NETWORK, NO_NETWORK, "--network=none");
    cut(line, "target=" STEP_MOUNT "0/e=", "e=", "env=");
    cut(line, STEP_MOUNT, "/t=", "");
    cut(line, owned, owned, "");
    cut(line, taken, taken, "");
}
