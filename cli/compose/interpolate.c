// SPDX-License-Identifier: Apache-2.0
/* Variable interpolation: $NAME, ${NAME:-word} and so on. Values are not expanded recursively. */
#include <ctype.h>
#include <string.h>

#include "cf.h"

enum { WORDS = 64 }; /* ${A:-${B:-...}} deep */

struct interp {
    struct cf_node *variables; /* those that it has read, with their values */
    struct compose_project *c;
    const struct cf_env *env;
    const struct cf_node *at;
    unsigned depth;
    bool note; /* only note which names are asked for: c->variables */
};

static bool expand(struct interp *x, const char *s, size_t n, struct cf_text *out);

const char *cf_env_get(const struct cf_env *env, const char *name) {
    for (; env; env = env->next) {
        const char *v = cf_get_str(env->vars, name);
        if (v) return v;
    }
    return NULL;
}

/* As Docker has it; but there nobody hears of it. */
const char *cf_utf8(struct compose_project *c, const char *name, const char *s,
                    const struct cf_node *at) {
    size_t len = s ? strlen(s) : 0;
    struct cf_text t = {0};
    if (!s || str_is_utf8(s, len)) return s;
    for (size_t i = 0, n; i < len; i += n ? n : 1) {
        uint32_t ch;
        n = str_utf8(s + i, len - i, &ch);
        cf_text_add(c, &t, n ? s + i : "\xEF\xBF\xBD", n ? n : 3);
    }
    cf_warn(c, at, "encoding", "%.100s contains invalid UTF-8, which is replaced by U+FFFD", name);
    return cf_text_str(c, &t);
}

const struct cf_env *cf_env_append(struct compose_project *c, const struct cf_env *env,
                                   const struct cf_node *vars) {
    struct cf_env *e = cf_alloc(c, sizeof *e);
    e->vars = env ? env->vars : vars;
    e->next = env ? cf_env_append(c, env->next, vars) : NULL;
    return e;
}

/* A variable that was exported for local work must not replace production's, nor one of production reach a preview. Ignoring
 * it could deploy something else than was meant, such as the default in ${TAG:-latest}. */
static void check_shell_agrees(struct compose_project *c, const char *name,
                               const struct cf_node *at) {
    const char *shell = cf_get_str(c->environ, name),
               *stored = cf_get_str(c->env_stored.vars, name);
    const char *named = c->env_files_named ? cf_get_str(c->env_dot.vars, name) : NULL;
    if (!shell || c->shell_overrides || c->is_commit) return;
    if ((stored && str_eq(shell, stored)) || (named && str_eq(shell, named))) return;

    const bool is_path = str_eq(name, "PWD") || str_eq(name, "HOME");
    if (stored || (c->is_preview && !is_path))
        cf_issue(c, at, "variable-conflict",
                 "variable %.100s is set in your shell, %s; unset it, or pass it with --env-file",
                 name,
                 stored ? "and the app stores another value" : "from which a preview gets nothing");
}

const char *cf_variable(struct compose_project *c, const struct cf_env *env, const char *name,
                        const struct cf_node *at) {
    if (!c->used) c->used = cf_new(c, CF_MAP, NULL);
    if (!cf_get(c->used, name)) {
        cf_put(c, c->used, name, cf_new(c, CF_NULL, NULL));
        check_shell_agrees(c, name, at);
    }
    return cf_env_get(env, name);
}

static const char *read_variable(struct interp *x, const char *name) {
    if (x->note) return cf_env_get(x->env, name);
    const char *value = cf_variable(x->c, x->env, name, x->at);
    if (!x->variables) x->variables = cf_new(x->c, CF_MAP, NULL);
    if (!cf_get(x->variables, name))
        cf_put(x->c, x->variables, name,
               value ? cf_new_str(x->c, value, NULL) : cf_new(x->c, CF_NULL, NULL));
    return value;
}

static size_t name_length(const char *s, size_t n) {
    size_t i = 0;
    if (!n || !(isalpha((unsigned char) *s) || *s == '_')) return 0;
    while (i < n && (isalnum((unsigned char) s[i]) || s[i] == '_')) i++;
    return i;
}

static bool is_in_secret_file(const struct interp *x) {
    return x->at && cf_file(x->c, x->at->file)->secret;
}

static bool invalid(struct interp *x, const char *s, size_t n) {
    if (is_in_secret_file(x)) {
        cf_issue(x->c, x->at, "interpolation-invalid",
                 "invalid interpolation format; write $$ for a literal $");
        return false;
    }
    cf_issue(x->c, x->at, "interpolation-invalid",
             "invalid interpolation format: \"%.*s\"; write $$ for a literal $",
             (int) (n < 60 ? n : 60), s);
    return false;
}

/* S starts behind "${": where its brace closes, or N. */
static size_t closing(const char *s, size_t n) {
    size_t depth = 1;
    for (size_t i = 0; i < n; i++) {
        if (s[i] == '{') depth++;
        if (s[i] == '}' && --depth == 0) return i;
    }
    return n;
}

static bool word(struct interp *x, const char *s, size_t n, const char **ret) {
    struct cf_text t = {0};
    if (x->depth == WORDS) return invalid(x, s, n);
    x->depth++;
    bool good = expand(x, s, n, &t);
    x->depth--;
    if (good) *ret = cf_text_str(x->c, &t);
    return good;
}

/* WORD, LEN bytes, stands behind the operator OP. */
static void note(struct interp *x, const char *name, char op, const char *word, size_t len) {
    struct compose_project *c = x->c;
    struct cf_node *v = cf_get(c->variables, name);
    if (!v) cf_put(c, c->variables, name, v = cf_new(c, CF_MAP, NULL));
    const char *key = op == '-' ? "fallback" : op == '+' ? "alternate" : NULL;
    if (op == '?') cf_put(c, v, "required", cf_new_bool(c, true, NULL));
    if (key && !cf_get(v, key)) cf_put(c, v, key, cf_new_str(c, cf_strndup(c, word, len), NULL));
}

/* Valid as a port, a number, a tag and a word. At the start of a mount it is a host path, which needs an approval. */
static const char *survey_value(const struct interp *x, const struct cf_text *before) {
    const char *path = cf_path(x->c);
    const bool is_mount = str_starts(path, "services.") && strstr(path, ".volumes[");
    return is_mount && !before->len && (str_ends(path, "]") || str_ends(path, ".source")) ? "/unset"
                                                                                          : "1";
}

/* What is empty for want of it may be refused far from here. */
static void say_unset(struct interp *x, const char *name, bool in_braces) {
    struct compose_project *c = x->c;
    c->lacks_variables = true;
    if (!c->unset) c->unset = cf_new(c, CF_MAP, NULL);
    if (x->note || !x->at || cf_get(c->unset, name)) return;
    cf_put(c, c->unset, name, cf_new(c, CF_NULL, NULL));
    /* Without braces, the name is probably the rest of a password. */
    const bool may_be_secret = !in_braces && is_in_secret_file(x);
    if (!may_be_secret) cf_note_missing_variable(c, name);
    if (may_be_secret)
        cf_warn(c, x->at, "unset",
                "the variable after a $ in line %u of %.200s is not set: using an empty string",
                x->at->line, cf_file(c, x->at->file)->path);
    else
        cf_warn(c, x->at, "unset", "variable %.100s is not set: using an empty string", name);
}

static bool missing(struct interp *x, const char *name, const char *message) {
    x->c->lacks_variables = true;
    cf_note_missing_variable(x->c, name);
    if (x->c->survey) return true;
    cf_issue(x->c, x->at, "interpolation-required", "required variable %s is missing a value%s%s",
             name, *message ? ": " : "", message);
    return false;
}

/* What stands between the braces: S, N bytes. */
static bool braced(struct interp *x, const char *s, size_t n, struct cf_text *out) {
    size_t len = name_length(s, n);
    if (!len) return invalid(x, s - 2, n + 3);
    const char *name = cf_strndup(x->c, s, len);
    const char *value = read_variable(x, name);
    const char *w = "";
    if (len < n) {
        bool empty_is_unset = s[len] == ':';
        size_t at = len + (empty_is_unset ? 1 : 0);
        char op = at < n ? s[at] : '\0';
        if ((op != '-' && op != '+' && op != '?') || memchr(s + at, '\n', n - at))
            return invalid(x, s - 2, n + 3);
        bool set = value && !(empty_is_unset && !*value);
        if (x->note) note(x, name, op, s + at + 1, n - at - 1);
        bool wanted =
            op == '+' ? set : !set; /* as a shell: else it may ask for what is not there */
        if ((wanted || x->note) && !word(x, s + at + 1, n - at - 1, &w)) return false;
        if (op == '?' && !set && !x->note && !missing(x, name, w)) return false;
        if (op == '?' && !set && x->c->survey) value = survey_value(x, out);
        if (op != '?' && wanted) value = w;
    } else if (x->note) {
        note(x, name, 0, "", 0);
    } else if (!value) {
        say_unset(x, name, true);
        if (x->c->survey) value = survey_value(x, out);
    }
    value = cf_utf8(x->c, name, value, x->at);
    if (value) cf_text_add(x->c, out, value, strlen(value));
    return true;
}

/* S starts with a $. *ret_used: how much of it was read. */
static bool dollar(struct interp *x, const char *s, size_t n, struct cf_text *out,
                   size_t *ret_used) {
    *ret_used = 1;
    if (n > 1 && s[1] == '$') {
        *ret_used = 2;
    } else if (n > 1 && s[1] == '{') {
        size_t end = closing(s + 2, n - 2);
        if (end == n - 2) return invalid(x, s, n);
        *ret_used = end + 3;
        return braced(x, s + 2, end, out);
    } else {
        size_t len = name_length(s + 1, n - 1);
        if (len) {
            const char *name = cf_strndup(x->c, s + 1, len), *v = read_variable(x, name);
            if (x->note) note(x, name, 0, "", 0);
            if (!v) say_unset(x, name, false);
            v = cf_utf8(x->c, name, v, x->at);
            if (v) cf_text_add(x->c, out, v, strlen(v));
            *ret_used = 1 + len;
            return true;
        }
    }
    cf_text_putc(x->c, out, '$');
    return true;
}

static bool expand(struct interp *x, const char *s, size_t n, struct cf_text *out) {
    for (size_t i = 0; i < n;) {
        const char *next = memchr(s + i, '$', n - i);
        size_t plain = next ? (size_t) (next - s) - i : n - i;
        cf_text_add(x->c, out, s + i, plain);
        i += plain;
        size_t used = 0;
        if (next && !dollar(x, next, n - i, out, &used)) return false;
        i += used;
    }
    return true;
}

const char *cf_interpolate(struct compose_project *c, const char *s, const struct cf_env *env,
                           const struct cf_node *at) {
    if (!strchr(s, '$')) return s;
    struct interp x = {.c = c, .env = env, .at = at};
    struct cf_text out = {0};
    return expand(&x, s, strlen(s), &out) ? cf_text_str(c, &out) : NULL;
}

static void set_origin(struct compose_project *c, struct cf_node *n, const char *text,
                       struct cf_node *variables) {
    struct cf_node *origin = cf_new(c, CF_MAP, NULL);
    cf_put(c, origin, "text", cf_new_str(c, text, NULL));
    cf_put(c, origin, "variables", variables);
    if (!c->origins) c->origins = cf_new(c, CF_SEQ, NULL);
    n->has_origin = true;
    n->origin = c->origins->n;
    cf_push(c, c->origins, origin);
}

const struct cf_node *cf_origin_of(const struct compose_project *c, const struct cf_node *n) {
    return n && n->has_origin ? c->origins->items[n->origin] : NULL;
}

const char *cf_interpolate_into(struct compose_project *c, const char *s, const struct cf_env *env,
                                struct cf_node *n) {
    if (!strchr(s, '$')) return s;
    struct interp x = {.c = c, .env = env, .at = n};
    struct cf_text out = {0};
    if (!expand(&x, s, strlen(s), &out)) return NULL;
    if (x.variables) set_origin(c, n, s, x.variables);
    return cf_text_str(c, &out);
}

struct cf_node *cf_pass_variable(struct compose_project *c, const char *name,
                                 const struct cf_node *at) {
    struct interp x = {.c = c, .env = cf_file(c, at->file)->env, .at = at};
    const char *value = cf_utf8(c, name, read_variable(&x, name), at);
    struct cf_node *n = value ? cf_new_str(c, value, at) : cf_new(c, CF_NULL, at);
    set_origin(c, n, cf_printf(c, "${%s}", name), x.variables);
    return n;
}

void cf_interpolate_tree(struct compose_project *c, struct cf_node *n, const struct cf_env *env) {
    if (n->kind == CF_STR) {
        const char *s = cf_interpolate_into(c, n->s, env, n);
        if (s)
            n->s = s;
        else
            n->bad = true;
        return;
    }
    for (uint32_t i = 0; n->kind == CF_MAP && i < n->n; i++) {
        size_t mark = cf_enter(c, n->entries[i].key);
        cf_interpolate_tree(c, n->entries[i].value, env);
        cf_leave(c, mark);
    }
    for (uint32_t i = 0; n->kind == CF_SEQ && i < n->n; i++) {
        size_t mark = cf_enter_item(c, i);
        cf_interpolate_tree(c, n->items[i], env);
        cf_leave(c, mark);
    }
}

void cf_note_variables(struct compose_project *c, const struct cf_node *n) {
    struct interp x = {.c = c, .at = n, .note = true};
    struct cf_text out = {0};
    if (n->kind == CF_STR) (void) expand(&x, n->s, strlen(n->s), &out); /* issues are counted */
    for (uint32_t i = 0; n->kind == CF_MAP && i < n->n; i++) {
        size_t mark = cf_enter(c, n->entries[i].key);
        cf_note_variables(c, n->entries[i].value);
        cf_leave(c, mark);
    }
    for (uint32_t i = 0; n->kind == CF_SEQ && i < n->n; i++) {
        size_t mark = cf_enter_item(c, i);
        cf_note_variables(c, n->items[i]);
        cf_leave(c, mark);
    }
}
