// SPDX-License-Identifier: Apache-2.0
#include "route_regex.h"

#include <ctype.h>
#include <errno.h>
#include <stdlib.h>

#include "proto/base/mem.h"
#include "proto/base/str.h"

#define DIGITS "0123456789"
#define WORD DIGITS "ABCDEFGHIJKLMNOPQRSTUVWXYZ_abcdefghijklmnopqrstuvwxyz"

enum { GROUPS_MAX = 15, DEPTH_MAX = 32, REPEAT_MAX = 1000, UNBOUNDED = -1 };
enum { SET_SIZE = 129, SET_BYTES = 19, JUMP_BYTES = 3 };

struct compiler {
    const char *at;
    const char *problem; /* the first error; nothing is emitted after it */
    char *code;
    int len, depth, groups;
    bool ignore_case;
    const char *names[GROUPS_MAX + 1]; /* each ends at ">" */
};

static void reject(struct compiler *c, const char *problem) {
    if (!c->problem) c->problem = problem;
}

static bool skip_text(struct compiler *c, const char *text) {
    if (!str_starts(c->at, text)) return false;
    c->at += strlen(text);
    return true;
}

/* --- instructions ---------------------------------------------------------------------------- */

/* Jumps are relative, so a complete fragment can be moved and copied. */
static void insert_code(struct compiler *c, int at, const char *code, int n) {
    if (c->len + n >= ROUTE_REGEX_PROGRAM_MAX) reject(c, "too complex; use smaller repeat counts");
    if (c->problem) return;
    memmove(c->code + at + n, c->code + at, (size_t) (c->len - at));
    memcpy(c->code + at, code, (size_t) n);
    c->len += n;
}

static void insert_jump(struct compiler *c, int at, char op, int offset) {
    unsigned biased = (unsigned) (offset + ROUTE_REGEX_PROGRAM_MAX);
    const char code[] = {op, (char) (0x80 | biased >> 7), (char) (0x80 | biased)};
    insert_code(c, at, code, JUMP_BYTES);
}

/* OPERAND is 0 if the instruction has none. */
static void emit_op(struct compiler *c, char op, int operand) {
    insert_code(c, c->len, (const char[]){op, (char) operand}, operand ? 2 : 1);
}

static void emit_set(struct compiler *c, const bool set[static SET_SIZE], bool negated) {
    unsigned char bits[SET_BYTES];
    memset(bits, 0x80, sizeof bits);
    for (int i = 0; i < SET_SIZE; i++) {
        bool member = set[i] || (c->ignore_case && i < 128 && isalpha(i) && set[i ^ ('a' - 'A')]);
        if (member != negated) bits[i / 7] |= (unsigned char) (1 << i % 7);
    }
    emit_op(c, '[', 0);
    insert_code(c, c->len, (const char *) bits, SET_BYTES);
}

/* --- characters ------------------------------------------------------------------------------ */

/* Adds a class such as \d to SET. Returns false if there is none at this position. */
static bool parse_named_class(struct compiler *c, bool set[static SET_SIZE]) {
    static const struct {
        const char *name, *ranges;
        bool negated;
    } classes[] = {
        {"\\d", "09", false},           {"\\D", "09", true},
        {"\\w", "09AZaz__", false},     {"\\W", "09AZaz__", true},
        {"\\s", "\t\n\f\r  ", false},   {"\\S", "\t\n\f\r  ", true},
        {"[:alnum:]", "09AZaz", false}, {"[:alpha:]", "AZaz", false},
        {"[:digit:]", "09", false},     {"[:lower:]", "az", false},
        {"[:upper:]", "AZ", false},     {"[:xdigit:]", "09AFaf", false},
    };
    for (size_t k = 0; k < array_len(classes); k++) {
        if (!skip_text(c, classes[k].name)) continue;
        for (int i = 0; i < SET_SIZE; i++) {
            bool member = false;
            for (const char *r = classes[k].ranges; *r; r += 2) member |= r[0] <= i && i <= r[1];
            set[i] |= member != classes[k].negated;
        }
        return true;
    }
    return false;
}

static int parse_character(struct compiler *c) {
    bool escaped = skip_text(c, "\\");
    int ch = (unsigned char) *c->at;
    if (!ch) reject(c, escaped ? "it ends with \\" : "missing ]");
    if (ch < ' ' || ch > '~') reject(c, "percent-encode control and non-ASCII characters");
    if (escaped && isalnum(ch)) reject(c, "unsupported escape sequence or backreference");
    if (c->problem) return 0;
    c->at++;
    return ch;
}

static void parse_brackets(struct compiler *c) {
    bool set[SET_SIZE] = {0}, negated = skip_text(c, "^");
    do {
        if (parse_named_class(c, set)) continue;
        if (str_starts(c->at, "[:") && strstr(c->at, ":]"))
            reject(c, "unsupported character class");
        int first = parse_character(c), last = first;
        if (!str_starts(c->at, "-]") && skip_text(c, "-")) last = parse_character(c);
        if (last < first) reject(c, "invalid character range");
        for (int i = first; i <= last; i++) set[i] = true;
    } while (!c->problem && !skip_text(c, "]"));
    emit_set(c, set, negated);
}

static void parse_literal(struct compiler *c) {
    bool set[SET_SIZE] = {0};
    int ch = parse_character(c);
    set[ch] = true;
    if (c->ignore_case && isalpha(ch))
        emit_set(c, set, false);
    else
        emit_op(c, 'c', ch);
}

/* --- repetition ------------------------------------------------------------------------------ */

struct repeat {
    int min, max;
};

static int parse_count(const char **at) {
    int n = 0;
    if (!isdigit((unsigned char) **at)) return UNBOUNDED;
    for (; isdigit((unsigned char) **at); ++*at)
        if (n <= REPEAT_MAX) n = 10 * n + **at - '0';
    return n;
}

/* A "{" that does not start a count is a literal. */
static bool parse_repeat(struct compiler *c, struct repeat *ret) {
    const char *at = c->at + 1;
    *ret = (struct repeat){*c->at == '+', *c->at == '?' ? 1 : UNBOUNDED};
    if (*c->at != '{') return skip_text(c, "*") || skip_text(c, "+") || skip_text(c, "?");
    ret->min = ret->max = parse_count(&at);
    if (*at == ',') {
        at++;
        ret->max = parse_count(&at);
    }
    if (ret->min == UNBOUNDED || *at != '}') return false;
    if (ret->min > REPEAT_MAX || ret->max > REPEAT_MAX || !ret->max ||
        (ret->max != UNBOUNDED && ret->max < ret->min))
        reject(c, "invalid repeat count");
    c->at = at + 1;
    return true;
}

/* Repeats the code from START on. x{2,4} becomes xx(x(x)?)?, x{2,} becomes xx+, and x* becomes (x+)?. */
static void emit_repeat(struct compiler *c, int start, struct repeat r, bool lazy) {
    int size = c->len - start, copies = r.max != UNBOUNDED ? r.max : r.min ? r.min : 1;
    if (!size) return;
    for (int i = 1; i < copies; i++) insert_code(c, c->len, c->code + start, size);
    if (r.max == UNBOUNDED) insert_jump(c, c->len, lazy ? 'p' : 'q', -size - JUMP_BYTES);
    for (int i = copies - 1; i >= r.min; i--)
        insert_jump(c, start + i * size, lazy ? 'q' : 'p', c->len - start - i * size);
}

/* --- expressions ----------------------------------------------------------------------------- */

static void parse_alternatives(struct compiler *c);

/* The number of the group whose name is the N bytes at NAME, or -1. */
static int find_group(const struct compiler *c, const char *name, size_t n) {
    for (int i = 1; i <= c->groups; i++)
        if (c->names[i] && strncmp(c->names[i], name, n) == 0 && c->names[i][n] == '>') return i;
    return -1;
}

/* Parses what follows "(". Returns the group's number, or 0 if it does not capture. */
static int parse_group_start(struct compiler *c) {
    const char *name = NULL;
    if (skip_text(c, "?:")) return 0;
    if (skip_text(c, "?i:")) {
        c->ignore_case = true;
        return 0;
    }
    if (skip_text(c, "?P<") || skip_text(c, "?<")) {
        size_t n = strspn(name = c->at, WORD);
        c->at += n;
        if (!n || !skip_text(c, ">")) reject(c, "invalid group name, or unsupported lookbehind");
        if (!c->problem && find_group(c, name, n) >= 0) reject(c, "duplicate group name");
    } else if (*c->at == '?') {
        reject(c, "lookahead and flags other than (?i) are not supported");
    }
    if (c->groups == GROUPS_MAX) reject(c, "more than 15 capturing groups");
    if (c->problem) return 0;
    c->names[++c->groups] = name;
    return c->groups;
}

static void parse_group(struct compiler *c) {
    bool ignore_case = c->ignore_case;
    int group = parse_group_start(c);
    if (++c->depth > DEPTH_MAX) reject(c, "groups are nested too deeply");
    if (group) emit_op(c, 's', 2 * group + 1);
    parse_alternatives(c);
    if (group) emit_op(c, 's', 2 * group + 2);
    if (!skip_text(c, ")")) reject(c, "missing )");
    c->depth--;
    c->ignore_case = ignore_case;
}

static void parse_atom(struct compiler *c) {
    bool set[SET_SIZE] = {0};
    if (parse_repeat(c, &(struct repeat){0}))
        reject(c, "nothing to repeat");
    else if (skip_text(c, "("))
        parse_group(c);
    else if (skip_text(c, "["))
        parse_brackets(c);
    else if (skip_text(c, "."))
        emit_set(c, set, true);
    else if (skip_text(c, "^") || skip_text(c, "\\A"))
        emit_op(c, '^', 0);
    else if (skip_text(c, "$") || skip_text(c, "\\z"))
        emit_op(c, '$', 0);
    else if (skip_text(c, "\\b") || skip_text(c, "\\B"))
        emit_op(c, c->at[-1], 0);
    else if (parse_named_class(c, set))
        emit_set(c, set, false);
    else
        parse_literal(c);
}

static void parse_sequence(struct compiler *c) {
    while (!c->problem && *c->at && *c->at != '|' && *c->at != ')') {
        int start = c->len;
        struct repeat r;
        if (skip_text(c, "(?i)")) {
            c->ignore_case = true;
            continue;
        }
        parse_atom(c);
        if (parse_repeat(c, &r)) emit_repeat(c, start, r, skip_text(c, "?"));
    }
}

static void parse_alternatives(struct compiler *c) {
    int start = c->len;
    parse_sequence(c);
    while (!c->problem && skip_text(c, "|")) {
        int second = c->len;
        parse_sequence(c);
        insert_jump(c, second, 'j', c->len - second);
        insert_jump(c, start, 'p', second + JUMP_BYTES - start);
    }
}

/* --- replacements ---------------------------------------------------------------------------- */

/* Parses what follows "$", and returns the byte that stands for it. */
static char parse_reference(struct compiler *c) {
    bool braces = *c->at == '{';
    const char *name = c->at + braces;
    size_t n = strspn(name, WORD);
    if (skip_text(c, "$") || !n || (braces && name[n] != '}')) return '$';
    c->at = name + n + braces;
    int group = strspn(name, DIGITS) == n ? parse_count(&name) : find_group(c, name, n);
    if (group < 0 || group > c->groups)
        reject(c,
               "the expression has no such group; in a Compose file, write $${1}x instead of $$1x");
    return (char) (group + 1);
}

static void parse_replacement(struct compiler *c, char *out) {
    if (strchr(c->at, '\\'))
        reject(c, "it contains a backslash; in a Compose file, the first group is $${1}");
    if (c->at[strspn(c->at, WORD "-.~:/?#[]@!$&'()*+,;=%{}")])
        reject(c, "percent-encode the characters that a URL cannot contain");
    while (!c->problem && *c->at) *out++ = skip_text(c, "$") ? parse_reference(c) : *c->at++;
    *out = 0;
}

int route_regex_compile(const char *regex, const char *replacement, struct route_regex *ret,
                        struct err *err) {
    struct compiler c = {.at = regex, .code = ret->program};
    if (!*regex) reject(&c, "it is empty");
    if (strlen(regex) > ROUTE_REGEX_TEXT_MAX) reject(&c, "it exceeds 1 KiB");
    parse_alternatives(&c);
    if (*c.at) reject(&c, "unexpected )");
    if (c.problem)
        return err_say(err, -EINVAL, "invalid regular expression \"%.80s\": %s", regex, c.problem);
    ret->program[c.len] = 0;

    c.at = replacement;
    if (strlen(replacement) > ROUTE_REGEX_TEXT_MAX) reject(&c, "it exceeds 1 KiB");
    parse_replacement(&c, ret->replacement);
    if (c.problem)
        return err_say(err, -EINVAL, "invalid replacement \"%.80s\": %s", replacement, c.problem);
    return 0;
}
