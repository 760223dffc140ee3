// SPDX-License-Identifier: Apache-2.0
/* Tracks ARG and ENV, and expands the words of instructions. */
#include <ctype.h>
#include <errno.h>
#include <string.h>

#include "dockerfile_lines.h"

/* ---- expansion ---- */

char *dockerfile__try_expand(const struct reader *r, const struct variables *v, const char *text) {
    struct variables_text t = {.at = text, .escape = r->escape, .quotes = true};
    char *value = NULL;
    return variables_expand(v, &t, &value, NULL) == 0 ? value : NULL;
}

static int expand_text(const struct reader *r, const struct variables *v, struct variables_text t,
                       char **ret, struct err *err) {
    struct err why = {0};
    if (variables_expand(v, &t, ret, &why) == 0) return 0;
    size_t n = strcspn(t.at, "\n");
    return dockerfile__error(r, err, "%s: %.*s", why.text, n < 40 ? (int) n : 40, t.at);
}

int dockerfile__expand(const struct reader *r, const char *word, char **ret, struct err *err) {
    return expand_text(r, r->stage ? &r->stage->all : &r->global,
                       (struct variables_text){word, r->escape, true}, ret, err);
}

int dockerfile__expand_heredoc(const struct reader *r, const struct heredoc *d, char **ret,
                               struct err *err) {
    if (!d->quoted)
        return expand_text(r, &r->stage->all, (struct variables_text){d->body, '\\', false}, ret,
                           err);
    *ret = need(mem_strdup(d->body));
    return 0;
}

char *dockerfile__expand_safe_option(const struct reader *r, const char *text, bool from_image) {
    auto_free char *value =
        dockerfile__try_expand(r, from_image ? &r->stage->all : &r->stage->trusted, text);
    if (!value && !from_image) value = dockerfile__try_expand(r, &r->global, text);
    if (!value || (!from_image && !*value)) return NULL;
    for (const char *s = value; *s; s++)
        if (!isgraph((unsigned char) *s) || strchr(",\"'\\`$<", *s)) return NULL;
    return steal_ptr(&value);
}

/* ---- NAME=VALUE ---- */

/* TEXT is unexpanded, or NULL. */
static int add_pair(const struct reader *r, const char *key, const char *text, struct pairs *to,
                    struct err *err) {
    auto_free char *name = NULL, *value = NULL;
    int e = dockerfile__expand(r, key, &name, err);
    if (e == 0 && text) e = dockerfile__expand(r, text, &value, err);
    if (e < 0) return e;
    if (str_empty(name)) return dockerfile__error(r, err, "a name cannot be empty");
    auto_free char *own_name = r->stage ? dockerfile__try_expand(r, &r->stage->trusted, key) : NULL,
                   *own_value =
                       own_name ? dockerfile__try_expand(r, &r->stage->trusted, text ? text : "")
                                : NULL;
    ensure(array_grow(&to->v, &to->cap, to->n + 1) == 0);
    to->v[to->n++] = (struct pair){steal_ptr(&name), steal_ptr(&value), own_value && !r->untrusted};
    return 0;
}

int dockerfile__read_pairs(const struct reader *r, const struct instruction *in, struct pairs *ret,
                           struct err *err) {
    int e = 0;
    for (const char *s = in->rest; e == 0 && *s;) {
        size_t n = dockerfile__word_length(r, s);
        auto_free char *name = need(mem_strndup(s, n));
        char *value = strchr(name, '=');
        s += n + strspn(s + n, " \t");
        if (value) *value++ = 0;
        if (value || str_eq(in->keyword, "ARG"))
            e = add_pair(r, name, value, ret, err);
        else if (!ret->n && *s) /* the legacy form: ENV NAME the value */
            return add_pair(r, name, s, ret, err);
        else
            e = dockerfile__error(r, err, "expected NAME=VALUE instead of '%.60s'", name);
    }
    return e;
}

void dockerfile__free_pairs(struct pairs *p) {
    for (size_t i = 0; i < p->n; i++) {
        mem_free(p->v[i].name);
        mem_free(p->v[i].value);
    }
    mem_free(p->v);
}

static void set_stage_variable(struct stage *s, const char *name, const char *value, bool trusted) {
    variables_set(&s->all, name, strlen(name), value);
    variables_set(&s->trusted, name, strlen(name), trusted ? value : NULL);
}

int dockerfile__env(struct reader *r, const struct instruction *in, struct err *err) {
    auto_pairs struct pairs pairs = {0};
    int e = dockerfile__read_pairs(r, in, &pairs, err);
    for (size_t i = 0; e == 0 && i < pairs.n; i++) {
        const struct pair *p = &pairs.v[i];
        if (strchr(p->name, '=')) return dockerfile__error(r, err, "a name cannot contain '='");
        set_stage_variable(r->stage, p->name, p->value, p->trusted);
        variables_set(&r->stage->env, p->name, strlen(p->name), p->value);
    }
    return e;
}

static const char *find_assignment(const char *const *list, const char *name) {
    const char *value = NULL;
    size_t n = strlen(name);
    for (; list && *list; list++)
        if (strncmp(*list, name, n) == 0 && (*list)[n] == '=') value = *list + n + 1;
    return value;
}

const char *dockerfile__build_arg_value(const struct reader *r, const char *name) {
    const char *value = find_assignment(r->asks->arguments, name);
    return value ? value : "";
}

/* `--build-arg` has precedence over the default, and that over an ARG before the first FROM. */
int dockerfile__arg(struct reader *r, const struct instruction *in, struct err *err) {
    auto_pairs struct pairs pairs = {0};
    int e = dockerfile__read_pairs(r, in, &pairs, err);
    for (size_t i = 0; e == 0 && i < pairs.n; i++) {
        const struct pair *p = &pairs.v[i];
        if (strchr(p->name, '=')) return dockerfile__error(r, err, "a name cannot contain '='");
        const char *value = find_assignment(r->asks->arguments, p->name);
        if (!value) value = p->value ? p->value : find_assignment(r->global.all.v, p->name);
        if (value && r->stage) set_stage_variable(r->stage, p->name, value, p->trusted);
        if (value && !r->stage) variables_set(&r->global, p->name, strlen(p->name), value);
    }
    return e;
}

/* ARG before the first FROM. Unlike in a stage, a default can use an earlier argument on the same line. */
int dockerfile__global_arg(struct reader *r, const struct instruction *in, struct err *err) {
    int e = 0;
    for (const char *s = in->rest; e == 0 && *s; s += strspn(s, " \t")) {
        auto_free char *word = need(mem_strndup(s, dockerfile__word_length(r, s)));
        e = dockerfile__arg(r, &(struct instruction){.keyword = in->keyword, .rest = word}, err);
        s += strlen(word);
    }
    return e;
}

/* ---- predefined arguments ---- */

void dockerfile__set_platform_args(struct reader *r) {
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
            const char *given = find_assignment(r->asks->arguments, name);
            variables_set(&r->global, name, strlen(name), given ? given : all[k][1]);
        }
    }
}

void dockerfile_proxy_variables(const char *const *arguments, struct strv *ret) {
    static const char *const names[][2] = {{"HTTP_PROXY", "http_proxy"},
                                           {"HTTPS_PROXY", "https_proxy"},
                                           {"FTP_PROXY", "ftp_proxy"},
                                           {"NO_PROXY", "no_proxy"},
                                           {"ALL_PROXY", "all_proxy"}};
    for (size_t i = 0; i < array_len(names); i++) {
        for (size_t k = 0; k < 2; k++) {
            const char *value = find_assignment(arguments, names[i][k]);
            if (!value) value = find_assignment(arguments, names[i][!k]);
            if (value) ensure(strv_take(ret, need(mem_printf("%s=%s", names[i][k], value))) == 0);
        }
    }
}
