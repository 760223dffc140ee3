// SPDX-License-Identifier: Apache-2.0
#include "expand.h"

#include <ctype.h>

static size_t name_length(const char *text) {
    size_t len = 0;
    if (isdigit((unsigned char) *text)) return 0;
    while (isalnum((unsigned char) text[len]) || text[len] == '_') len++;
    return len;
}

static const char *value_of(const struct strv *env, const char *name, size_t len) {
    for (size_t i = 0; i < env->n; i++)
        if (strncmp(env->v[i], name, len) == 0 && env->v[i][len] == '=') return env->v[i] + len + 1;
    return "";
}

/* TEXT begins with "$". Returns the length of the reference, or 0 if it is none. */
static size_t expand_reference(const char *text, const struct strv *env, struct buf *to) {
    const bool has_braces = text[1] == '{';
    const char *name = text + 1 + has_braces, *rest = name + name_length(name);
    if (rest == name) return 0;

    const bool has_default = has_braces && str_starts(rest, ":-");
    const char *end = has_default ? rest + strcspn(rest, "$}") : rest;
    if (has_braces && *end != '}') return 0;

    const char *value = value_of(env, name, (size_t) (rest - name));
    if (*value || !has_default)
        buf_puts(to, value);
    else
        buf_add(to, rest + strlen(":-"), (size_t) (end - rest) - strlen(":-"));
    return (size_t) (end - text) + has_braces;
}

void expand_variables(const char *text, const struct strv *env, struct buf *to) {
    while (*text) {
        const size_t used = *text == '$' ? expand_reference(text, env, to) : 0;
        text += used;
        if (used) continue;
        if (str_starts(text, "\\$")) text++;
        buf_putc(to, *text++);
    }
}
