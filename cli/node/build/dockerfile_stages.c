// SPDX-License-Identifier: Apache-2.0
/* Finds the stages that the target needs. As in Docker, other stages' base images are not pulled, and their sources
 * need not exist. */
#include <errno.h>
#include <stdint.h>
#include <string.h>
#include <strings.h>

#include "dockerfile_lines.h"
#include "proto/base/vec.h"

struct stage_use {
    const char *begin; /* its FROM line */
    struct strv takes; /* stage names or numbers in FROM, COPY --from and mounts */
    bool takes_any;    /* a dependency is named by an unknown variable */
    bool needed;
};

struct survey {
    struct reader reader; /* has the stages' names */
    struct stage_use *stages;
    size_t stages_cap;
    bool only_unseen; /* ignore FROM and plain COPY dependencies */
};

static void add_dependency(struct survey *s, const struct variables *v, const char *word,
                           size_t n) {
    struct stage_use *stage = &s->stages[s->reader.stages.n - 1];
    auto_free char *text = need(mem_strndup(word, n));
    char *name = dockerfile__try_expand(&s->reader, v, text);
    if (name) ensure(strv_take(&stage->takes, name) == 0);
    stage->takes_any |= !name;
}

static void begin_stage(struct survey *s, const struct instruction *in) {
    struct from from;
    size_t n = s->reader.stages.n;
    dockerfile__read_from(&s->reader, in->rest, &from);
    ensure(array_grow(&s->stages, &s->stages_cap, n + 1) == 0);
    s->stages[n] = (struct stage_use){.begin = in->raw};
    ensure(strv_add(&s->reader.stages, from.name) == 0);
    if (!s->only_unseen) add_dependency(s, &s->reader.global, from.image, strlen(from.image));
    dockerfile__free_from(&from);
}

/* "--from=X" and "--mount=type=bind,from=X" among the words of REST, which may be those of ONBUILD. */
static void scan_from_options(struct survey *s, const char *rest) {
    static const struct variables unknown = {0};
    static const char key[] = "from=";
    for (const char *at = rest; (at = strcasestr(at, key)) != NULL;) {
        at += sizeof key - 1;
        add_dependency(s, &unknown, at, strcspn(at, ", \t"));
    }
}

/* A newer Buildah tracks mounts itself, and the extra ARG (end_stage) would defeat its cache. */
static bool has_untracked_mount(const struct survey *s, const struct instruction *in) {
    return s->reader.asks->buildah < BUILDAH_SEES_MOUNTS && strstr(in->rest, "--mount=");
}

static int survey(struct survey *s, struct err *err) {
    struct instruction in;
    int e;
    while ((e = dockerfile__next(&s->reader, &in, err)) > 0) {
        if (s->reader.stages.n > STAGES_MAX)
            e = dockerfile__error(&s->reader, err, "there are more than %d stages", STAGES_MAX);
        else if (str_eq(in.keyword, "FROM"))
            begin_stage(s, &in);
        else if (!s->reader.stages.n)
            e = str_eq(in.keyword, "ARG") ? dockerfile__global_arg(&s->reader, &in, err) : 0;
        else if (!s->only_unseen || has_untracked_mount(s, &in))
            scan_from_options(s, in.rest);
        dockerfile__free_instruction(&in);
        if (e < 0) break;
    }
    return e;
}

static void free_stage_dependencies(struct survey *s) {
    for (size_t i = 0; i < s->reader.stages.n; i++) strv_fini(&s->stages[i].takes);
    mem_free(s->stages);
    dockerfile__reader_fini(&s->reader);
}

static bool depends_on(const struct survey *s, const struct stage_use *by, size_t i) {
    for (size_t k = 0; k < by->takes.n; k++) {
        const char *name = by->takes.v[k];
        uint64_t number;
        if (strcasecmp(name, s->reader.stages.v[i]) == 0) return true;
        if (str_to_u64(name, UINT64_MAX, &number) == 0 && number == i) return true;
    }
    return by->takes_any;
}

/* Marks TARGET (NULL: the last stage) and its dependencies, which are always earlier stages. */
static bool mark_needed_stages(struct survey *s, const char *target) {
    const struct strv *names = &s->reader.stages;
    bool found = false;
    for (size_t i = names->n; i-- > 0;) {
        struct stage_use *stage = &s->stages[i];
        stage->needed |= target ? strcasecmp(names->v[i], target) == 0 : i + 1 == names->n;
        found |= stage->needed;
        for (size_t k = 0; stage->needed && k < i; k++)
            s->stages[k].needed |= depends_on(s, stage, k);
    }
    return found;
}

/* Unneeded stages become empty ones, which preserves stage and line numbers. */
static char *render_only_needed_stages(const struct survey *s, const char *text) {
    const struct strv *names = &s->reader.stages;
    struct buf b;
    buf_init(&b, 4 * DOCKERFILE_MAX);
    buf_add(&b, text, (size_t) (s->stages[0].begin - text));
    for (size_t i = 0; i < names->n; i++) {
        const char *at = s->stages[i].begin,
                   *end = i + 1 < names->n ? s->stages[i + 1].begin : at + strlen(at);
        if (s->stages[i].needed) {
            buf_add(&b, at, (size_t) (end - at));
            continue;
        }
        buf_printf(&b, "FROM scratch%s%s", *names->v[i] ? " AS " : "", names->v[i]);
        for (; at < end; at++)
            if (*at == '\n') buf_putc(&b, '\n');
    }
    return need(buf_take(&b));
}

int dockerfile_blank_unused_stages(const char *text, const struct dockerfile_ops *asks, char **ret,
                                   struct err *err) {
    const char *target = asks->target;
    struct survey s = {0};
    struct reader *r = &s.reader;
    dockerfile__reader_init(r, text, asks, NULL);
    int e = survey(&s, err);
    if (e == 0 && !r->stages.n) e = err_say(err, -EINVAL, "no FROM instruction");
    if (e == 0 && !mark_needed_stages(&s, str_empty(target) ? NULL : target))
        e = err_say(err, -EINVAL, "target stage '%.80s' not found", target);
    if (e == 0) *ret = render_only_needed_stages(&s, text);
    free_stage_dependencies(&s);
    return e;
}

void dockerfile__find_mounted_stages(const char *text, const struct dockerfile_ops *asks,
                                     struct strv *ret) {
    struct survey s = {.only_unseen = true};
    struct err err = {0};
    const struct strv *names = &s.reader.stages;
    dockerfile__reader_init(&s.reader, text, asks, NULL);
    (void) survey(&s, &err); /* the translation reports the same error */
    for (size_t i = 0; i < names->n; i++) {
        size_t by = i + 1;
        while (by < names->n && !depends_on(&s, &s.stages[by], i)) by++;
        ensure(strv_add(ret, by < names->n ? "taken" : "") == 0);
    }
    free_stage_dependencies(&s);
}
