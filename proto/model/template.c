// SPDX-License-Identifier: Apache-2.0
#include "template.h"

#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "proto/base/mem.h"

static const char *const keys[TEMPLATE__COUNT] = {
    [TEMPLATE_SERVICE_NAME] = ".Service.Name",   [TEMPLATE_NODE_ID] = ".Node.ID",
    [TEMPLATE_NODE_HOSTNAME] = ".Node.Hostname", [TEMPLATE_TASK_ID] = ".Task.ID",
    [TEMPLATE_TASK_NAME] = ".Task.Name",         [TEMPLATE_TASK_SLOT] = ".Task.Slot",
};

/* What stands for the placeholder that TEXT begins with, and in *ret_len its length; NULL: none. */
static const char *placeholder(const char *text, const struct template_values *v, size_t *ret_len) {
    if (strncmp(text, "{{", 2) != 0) return NULL;
    const char *from = text + 2 + strspn(text + 2, " ");
    for (size_t i = 0; i < array_len(keys); i++) {
        size_t len = strlen(keys[i]);
        if (strncmp(from, keys[i], len) != 0) continue;
        const char *end = from + len + strspn(from + len, " ");
        if (strncmp(end, "}}", 2) != 0 || !v->of[i]) continue;
        *ret_len = (size_t) (end + 2 - text);
        return v->of[i];
    }
    return NULL;
}

size_t template_expand(const char *text, const struct template_values *v, char *out, size_t size) {
    size_t total = 0;
    while (*text) {
        size_t used = 1, len = 1;
        const char *value = placeholder(text, v, &used), *from = value ? value : text;
        if (value) len = strlen(value);
        for (size_t i = 0; i < len; i++, total++)
            if (total + 1 < size) out[total] = from[i];
        text += used;
    }
    if (size) out[total < size ? total : size - 1] = '\0';
    return total;
}

/* --- names of volumes ------------------------------------------------------------------------- */

bool template_has(const char *text, enum template_key key) {
    struct template_values only = {0};
    size_t used;
    only.of[key] = "";
    for (; *text; text++)
        if (placeholder(text, &only, &used)) return true;
    return false;
}

/* SLOT: its digits. */
static const char *volume_of(const char *name, const char *service, const char *slot,
                             char buf[static TEMPLATE_VOLUME_MAX]) {
    struct template_values v = {0};
    v.of[TEMPLATE_SERVICE_NAME] = service;
    v.of[TEMPLATE_TASK_SLOT] = slot;
    (void) template_expand(name, &v, buf, TEMPLATE_VOLUME_MAX);
    return buf;
}

const char *template_volume(const char *name, const char *service, uint32_t slot,
                            char buf[static TEMPLATE_VOLUME_MAX]) {
    char digits[12];
    snprintf(digits, sizeof digits, "%u", slot);
    return volume_of(name, service, digits, buf);
}

/* What stands in VOLUME where the first number is due may be longer than the number: "data-{{.Task.Slot}}0". */
bool template_gives_volume(const char *name, const char *service, const char *volume) {
    char buf[TEMPLATE_VOLUME_MAX], digits[12] = "";
    size_t at = strcspn(volume_of(name, service, "\n", buf), "\n");
    if (!buf[at]) return strcmp(buf, volume) == 0;
    if (strncmp(buf, volume, at) != 0 || volume[at] == '0') return false;
    for (size_t n = 0; n + 1 < sizeof digits && isdigit((unsigned char) volume[at + n]); n++) {
        digits[n] = volume[at + n];
        digits[n + 1] = '\0';
        if (strcmp(volume_of(name, service, digits, buf), volume) == 0) return true;
    }
    return false;
}

/* --- templates that are said to be some ------------------------------------------------------- */

struct cursor {
    const char *p, *end;
};

static bool begins(const struct cursor *c, const char *s) {
    size_t n = strlen(s);
    return (size_t) (c->end - c->p) >= n && memcmp(c->p, s, n) == 0;
}

static void skip_space(struct cursor *c) {
    while (c->p < c->end && memchr(" \t\r\n", *c->p, 4)) c->p++;
}

static bool take(struct cursor *c, const char *word) {
    size_t n = strlen(word);
    if (!begins(c, word)) return false;
    char next = c->p + n < c->end ? c->p[n] : '\0';
    if (isalnum((unsigned char) next) || next == '.' || next == '_') return false;
    c->p += n;
    return true;
}

/* "text", without escapes. */
static bool take_text(struct cursor *c, struct template_part *ret) {
    if (!begins(c, "\"")) return false;
    const char *from = ++c->p;
    while (c->p < c->end && !memchr("\"\\\n", *c->p, 3)) c->p++;
    if (!begins(c, "\"")) return false;
    ret->s = from;
    ret->len = (size_t) (c->p++ - from);
    return true;
}

/* What stands between "{{" and "}}". False: C is where that cannot be done. */
static bool take_action(struct cursor *c, struct template_part *ret) {
    static const struct {
        const char *word;
        enum template_kind kind;
    } functions[] = {
        {"env", TEMPLATE_ENV}, {"secret", TEMPLATE_SECRET}, {"config", TEMPLATE_CONFIG}};
    if (take_text(c, ret)) return true;
    for (ret->key = 0; ret->key < TEMPLATE__COUNT; ret->key++) {
        ret->kind = TEMPLATE_VALUE;
        if (take(c, keys[ret->key])) return true;
    }
    for (size_t i = 0; i < array_len(functions); i++) {
        ret->kind = functions[i].kind;
        if (!take(c, functions[i].word)) continue;
        skip_space(c);
        return take_text(c, ret);
    }
    return false;
}

/* Go's name for what begins there. */
static const char *construct(struct cursor c) {
    static const char *const words[] = {
        "if",    "else",  "end",    "range",   "with", "break", "continue", "define", "template",
        "block", "and",   "or",     "not",     "eq",   "ne",    "index",    "slice",  "len",
        "call",  "print", "printf", "println", "html", "js",    "urlquery"};
    static const char *const signs[][2] = {
        {"|", "a pipeline"},      {"-", "trimming of white space"},
        {"$", "a variable"},      {"/*", "a comment"},
        {"\\", "an escape"},      {"`", "a raw string"},
        {"(", "a parenthesis"},   {".", "this field"},
        {"}}", "an empty action"}};
    for (size_t i = 0; i < array_len(words); i++)
        if (take(&c, words[i])) return words[i];
    for (size_t i = 0; i < array_len(signs); i++)
        if (begins(&c, signs[i][0])) return signs[i][1];
    return c.p == c.end ? "an unclosed action" : "this";
}

static int refuse(const char *text, const struct cursor *c, struct err *err) {
    unsigned line = 1;
    const char *start = text;
    for (const char *p = text; p < c->p; p++)
        if (*p == '\n') line++, start = p + 1;
    return err_say(
        err, -EINVAL,
        "line %u, column %u: %s is not supported in templates: use .Service.Name, .Node.ID, "
        ".Node.Hostname, .Task.ID, .Task.Name, .Task.Slot, env, secret or config",
        line, (unsigned) (c->p - start) + 1, construct(*c));
}

int template_next(const char *text, size_t len, size_t *at, struct template_part *ret,
                  struct err *err) {
    if (*at == len) return 0;
    struct cursor c = {text + *at, text + len};
    *ret = (struct template_part){.s = c.p};
    const char *brace = memmem(c.p, len - *at, "{{", 2);
    if (brace != c.p) {
        ret->len = (size_t) ((brace ? brace : c.end) - c.p);
        *at += ret->len;
        return 1;
    }
    c.p += 2;
    skip_space(&c);
    bool done = take_action(&c, ret);
    if (done) skip_space(&c);
    if (!done || !begins(&c, "}}")) return refuse(text, &c, err);
    *at = (size_t) (c.p + 2 - text);
    return 1;
}

int template_check(const char *text, size_t len, struct err *err) {
    struct template_part part;
    size_t at = 0;
    int r;
    do r = template_next(text, len, &at, &part, err);
    while (r > 0);
    return r;
}
