// SPDX-License-Identifier: Apache-2.0
#include "redact.h"

#include <ctype.h>
#include <string.h>
#include <strings.h>

#include "cli/core/cli.h"
#include "proto/base/mem.h"
#include "proto/validate/source_settings.h"

/* Messages cut long values, so this much of a value's start counts as the value. A shorter one must be a whole word. */
enum { PREFIX_BYTES = 8, WORD_BYTES = 16 };

struct search {
    const char *text;
    size_t len;
    bool *hidden; /* for each byte of the text */
};

/* Messages replace control characters and invalid UTF-8 with '?'. */
static bool shows_byte(char shown, char original) {
    const unsigned char c = (unsigned char) original;
    return shown == original || (shown == '?' && (c >= 0x7F || c < ' '));
}

static bool is_whole_word(const struct search *s, size_t at, size_t len) {
    return (at == 0 || !isalnum((unsigned char) s->text[at - 1])) &&
           !isalnum((unsigned char) s->text[at + len]);
}

static void hide_value(const struct search *s, const char *value, size_t len) {
    while (len && strchr(" \t\r\"'", value[len - 1])) len--;
    while (len && strchr(" \t\"'", *value)) value++, len--;
    if (len < REDACT_MIN_BYTES) return;

    for (size_t at = 0; at < s->len; at++) {
        size_t n = 0;
        while (n < len && at + n < s->len && shows_byte(s->text[at + n], value[n])) n++;
        if (n >= PREFIX_BYTES || (n == len && is_whole_word(s, at, n)))
            memset(s->hidden + at, true, n);
    }
}

/* A line may also be NAME=VALUE, in a stored env file. */
static void hide_lines(const struct search *s, const char *data, size_t len, bool is_file) {
    for (const char *line = data, *end = data + len; line < end;) {
        const char *newline = memchr(line, '\n', (size_t) (end - line));
        const char *stop = newline ? newline : end;
        const char *equals = is_file ? memchr(line, '=', (size_t) (stop - line)) : NULL;
        hide_value(s, line, (size_t) (stop - line));
        if (equals) hide_value(s, equals + 1, (size_t) (stop - equals - 1));
        line = newline ? newline + 1 : end;
    }
}

/* Shows each occurrence of WORDS again, unless it is part of a longer value. */
static void keep_words(const struct search *s, const char *words) {
    const size_t len = strlen(words);
    for (const char *p = s->text; len && (p = strstr(p, words)); p += len) {
        const size_t at = (size_t) (p - s->text);
        const bool continues = (at > 0 && s->hidden[at - 1]) || s->hidden[at + len];
        if (!continues) memset(s->hidden + at, false, len);
    }
}

static void replace_hidden(char *text, const struct search *s) {
    char *to = text;
    size_t run = 0;
    for (size_t at = 0; at < s->len; at++) {
        run = s->hidden[at] ? run + 1 : 0;
        if (run <= strlen("***")) *to++ = (char) (run ? '*' : text[at]);
    }
    *to = '\0';
}

bool redact_is_public(const Orlop__Variable *v, bool is_used, const struct compose_project *p) {
    static const char *const settings[] = {"true", "false", "none",    "null", "debug",
                                           "info", "warn",  "warning", "error"};
    const size_t len = strspn(v->value, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ-_");
    if (v->file || v->value[len] || len > WORD_BYTES) return false;

    for (size_t i = 0; i < array_len(settings); i++)
        if (strcasecmp(v->value, settings[i]) == 0) return true;
    return !is_used || compose_files_contain(p, v->value);
}

void redact_variables(char *text, const Orlop__AppVariables *m) {
    if (!m || !*text) return;
    auto_free bool *hidden = need(mem_zalloc(strlen(text) + 1));
    const struct search s = {text, strlen(text), hidden};
    for (size_t i = 0; i < m->n_variables; i++) {
        const Orlop__Variable *v = m->variables[i];
        if (v->data.len)
            hide_lines(&s, (const char *) v->data.data, v->data.len, true);
        else
            hide_lines(&s, v->value, strlen(v->value), false);
    }

    /* The remedy of a rejected commit is chosen by the first two, and names the app. */
    keep_words(&s, SOURCE_NEEDS_APPROVAL);
    keep_words(&s, SOURCE_NEEDS_LOGIN);
    keep_words(&s, m->app);
    replace_hidden(text, &s);
}
