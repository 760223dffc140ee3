// SPDX-License-Identifier: Apache-2.0
/* Renders the built-in manual from Markdown to plain text: headings, paragraphs, flat lists, fenced code, tables,
 * links, emphasis and one-line comments. Not for untrusted input. */
#ifndef ORLOP_CLI_OUTPUT_MARKDOWN_H
#define ORLOP_CLI_OUTPUT_MARKDOWN_H

#include <stdio.h>

enum markdown_kind {
    MARKDOWN_TITLE,
    MARKDOWN_HEADING,
    MARKDOWN_TEXT, /* a paragraph, in one line */
    MARKDOWN_ITEM, /* LEAD is "-" or "1." */
    MARKDOWN_CODE, /* a line, as it is */
    MARKDOWN_HEAD, /* table header, as MARKDOWN_ROW */
    MARKDOWN_ROW,  /* LEAD is the first cell, TEXT the others with " | " between them */
};

struct markdown_part {
    enum markdown_kind kind;
    bool apart; /* follows a blank line or starts a code block */
    const char *lead, *text;
};

/* Calls EACH with every part (borrowed). Links to pages become `orlop help` commands. */
void markdown_read(const char *markdown, void (*each)(void *ctx, const struct markdown_part *part),
                   void *ctx);

void markdown_print(FILE *out, const char *markdown, size_t width);

/* Prints LEAD, then TEXT wrapped between columns INDENT and WIDTH. A long LEAD gets its own line. */
void markdown_wrap(FILE *out, const char *lead, size_t indent, const char *text, size_t width);

#endif
