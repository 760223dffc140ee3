// SPDX-License-Identifier: Apache-2.0
#include "markdown.h"

#include <string.h>

#include "proto/base/buf.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"

enum { PART_MAX = 64 << 10, ROW_INDENT = 24 };

/* --- within a line ---------------------------------------------------------------------------- */

/* Appends a link's TARGET (N bytes) as a URL or an `orlop help` command. */
static void append_link_target(struct buf *b, const char *target, size_t n) {
    const char *end = memmem(target, n, ".md", 3), *name = end;
    if (str_starts(target, "https:")) {
        buf_printf(b, " (%.*s)", (int) n, target);
    } else if (end) {
        while (name > target && name[-1] != '/') name--;
        buf_printf(b, " (orlop help %.*s)", (int) (end - name), name);
    }
}

/* Appends N bytes of TEXT without markup. Code spans are kept, with their backticks. */
static void append_without_markup(struct buf *b, const char *text, size_t n) {
    const char *end = text + n, *words_end = NULL;
    bool code = false;
    for (const char *p = text; p < end; p++) {
        code ^= *p == '`';
        if (p == words_end) {
            size_t len = strcspn(p + 2, ")");
            append_link_target(b, p + 2, len);
            p += 2 + len;
        } else if (!code && *p == '[' && memmem(p, (size_t) (end - p), "](", 2)) {
            words_end = strstr(p, "](");
        } else if (code || *p != '*') {
            buf_putc(b, *p);
        }
    }
}

/* --- parts ------------------------------------------------------------------------------------ */

struct reader {
    void (*each)(void *ctx, const struct markdown_part *part);
    void *ctx;
    bool in_code, in_table, apart;
    enum markdown_kind kind;
    struct buf lead, text; /* the current part, with its markup */
};

static void emit_part(struct reader *r, enum markdown_kind kind, const char *lead,
                      const char *text) {
    r->each(r->ctx, &(struct markdown_part){kind, r->apart, lead, text});
    r->apart = false;
}

static void flush_current_block(struct reader *r) {
    struct buf lead, text;
    if (!r->lead.len && !r->text.len) return;
    buf_init(&lead, PART_MAX);
    buf_init(&text, PART_MAX);
    append_without_markup(&lead, buf_str(&r->lead), r->lead.len);
    append_without_markup(&text, buf_str(&r->text), r->text.len);
    emit_part(r, r->kind, buf_str(&lead), buf_str(&text));
    buf_fini(&lead);
    buf_fini(&text);
    buf_reset(&r->lead);
    buf_reset(&r->text);
}

/* "| a | b | c |"; cells that are empty at its end are left out. */
static void read_row(struct reader *r, const char *line) {
    size_t end = strlen(line), first = 1 + strcspn(line + 1, "|");
    while (end && strchr(" |", line[end - 1])) end--;
    r->kind = r->in_table ? MARKDOWN_ROW : MARKDOWN_HEAD;
    r->in_table = true;
    if (first > 3) buf_add(&r->lead, line + 2, first - 3);
    if (end > first + 2) buf_add(&r->text, line + first + 2, end - first - 2);
    flush_current_block(r);
}

/* The length of LINE's list marker ("-" or "12."), or 0. */
static size_t list_marker_length(const char *line) {
    size_t digits = strspn(line, "0123456789");
    if (str_starts(line, "- ")) return 1;
    return digits && str_starts(line + digits, ". ") ? digits + 1 : 0;
}

static void read_prose(struct reader *r, const char *line) {
    size_t mark = list_marker_length(line), level = strspn(line, "#");
    if (mark || level) flush_current_block(r);
    if (!r->text.len)
        r->kind = mark         ? MARKDOWN_ITEM
                  : level == 1 ? MARKDOWN_TITLE
                  : level      ? MARKDOWN_HEADING
                               : MARKDOWN_TEXT;
    else
        buf_putc(&r->text, ' ');
    if (mark) buf_add(&r->lead, line, mark);
    line += mark + level;
    buf_puts(&r->text, line + strspn(line, " "));
}

static void read_line(struct reader *r, const char *line) {
    bool fence = str_starts(line, "```");
    if (r->in_code && !fence) {
        emit_part(r, MARKDOWN_CODE, "", line);
    } else if (fence || !*line) {
        flush_current_block(r);
        r->in_code ^= fence;
        r->in_table = false;
        r->apart = true;
    } else if (str_starts(line, "| ")) {
        read_row(r, line);
    } else if (!str_starts(line, "|-") && !str_starts(line, "<!--")) {
        read_prose(r, line);
    }
}

void markdown_read(const char *markdown, void (*each)(void *ctx, const struct markdown_part *part),
                   void *ctx) {
    struct reader r = {.each = each, .ctx = ctx};
    buf_init(&r.lead, PART_MAX);
    buf_init(&r.text, PART_MAX);
    for (const char *p = markdown; *p; p += *p == '\n') {
        auto_free char *line = mem_strndup(p, strcspn(p, "\n"));
        ensure(line);
        read_line(&r, line);
        p += strlen(line);
    }
    flush_current_block(&r);
    buf_fini(&r.lead);
    buf_fini(&r.text);
}

/* --- on a terminal ---------------------------------------------------------------------------- */

/* Returns the column after the last word. */
static size_t print_wrapped_words(FILE *out, const char *text, size_t column, size_t indent,
                                  size_t width) {
    for (bool first = true; *text; first = false) {
        size_t len = strcspn(text, " ");
        if (!first && column + 1 + len > width) {
            fprintf(out, "\n%*s", (int) indent, "");
            column = indent;
        } else if (!first) {
            fputc(' ', out);
            column++;
        }
        fprintf(out, "%.*s", (int) len, text);
        column += len;
        text += len + strspn(text + len, " ");
    }
    return column;
}

void markdown_wrap(FILE *out, const char *lead, size_t indent, const char *text, size_t width) {
    size_t margin = strspn(lead, " ");
    fprintf(out, "%*s", (int) margin, "");
    size_t column = print_wrapped_words(out, lead + margin, margin, margin, width);
    if (*text && column && column >= indent) {
        fputc('\n', out);
        column = 0;
    }
    if (*text) fprintf(out, "%*s", (int) (indent - column), "");
    print_wrapped_words(out, text, indent, indent, width);
    fputc('\n', out);
}

struct printer {
    FILE *out;
    size_t width;
};

static void underline(const struct printer *p, size_t margin, size_t end, char c) {
    for (size_t i = 0; i < end && i < p->width; i++) fputc(i < margin ? ' ' : c, p->out);
    fputc('\n', p->out);
}

static void print_part(void *ctx, const struct markdown_part *part) {
    const struct printer *p = ctx;
    auto_free char *lead = mem_printf("  %s", part->lead);
    ensure(lead);
    if (part->apart) fputc('\n', p->out);
    switch (part->kind) {
    case MARKDOWN_TITLE:
    case MARKDOWN_HEADING:
        markdown_wrap(p->out, "", 0, part->text, p->width);
        underline(p, 0, strlen(part->text), part->kind == MARKDOWN_TITLE ? '=' : '-');
        break;
    case MARKDOWN_TEXT:
        markdown_wrap(p->out, "", 0, part->text, p->width);
        break;
    case MARKDOWN_ITEM:
        markdown_wrap(p->out, lead, strlen(lead) + 1, part->text, p->width);
        break;
    case MARKDOWN_CODE:
        fprintf(p->out, "%s%s\n", *part->text ? "    " : "", part->text);
        break;
    case MARKDOWN_HEAD:
    case MARKDOWN_ROW:
        markdown_wrap(p->out, lead, ROW_INDENT, part->text, p->width);
        if (part->kind == MARKDOWN_HEAD) underline(p, 2, p->width, '-');
        break;
    }
}

void markdown_print(FILE *out, const char *markdown, size_t width) {
    markdown_read(markdown, print_part, &(struct printer){out, width});
}
